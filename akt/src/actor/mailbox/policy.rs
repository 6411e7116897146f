//! The state of non-default mailboxes: capacity permits or a locked queue.

use std::fmt;
use std::future::poll_fn;
use std::pin::pin;
use std::sync::Arc;
use std::task::Poll;

use tokio::sync::{Semaphore, TryAcquireError};

use crate::actor::cell::message::AnyMessage;
use crate::actor::error::SendFault;
use crate::actor::mailbox::insistence::exceeds_capacity;
use crate::actor::mailbox::kind::{MailboxKind, Overflow};
use crate::actor::mailbox::locked::LockedMailbox;
use crate::actor::remoting::loopback::RoundTrip;
use crate::base::sync::{AtomicBool, AtomicUsize, Ordering};
use crate::dispatch::{self, in_line};

/// The capacity permits of a mailbox.
///
/// A sender acquires a permit before enqueuing, and the actor releases it on dequeue. Waiters are
/// served in FIFO order.
pub(crate) struct MailboxPolicy {
    capacity: Semaphore,
    overflow: Overflow,
    /// The mailbox itself, if it is one with a lock.
    side: Option<Box<LockedMailbox>>,
    /// Round-trips messages through serialization in test systems.
    round_trip: Option<RoundTrip>,
    /// Permits are given back in batches of this many: a lock per batch, not per message.
    batch: u8,
    /// The number of messages queued without a permit. That many releases are skipped.
    debt: AtomicUsize,
    /// Whether the actor is draining, in which case waiting senders fail.
    drains: AtomicBool,
}

impl MailboxPolicy {
    /// Creates the mailbox's policy, if it needs one.
    #[inline]
    pub(crate) fn new(kind: MailboxKind, round_trip: Option<RoundTrip>) -> Option<Arc<Self>> {
        (kind != MailboxKind::Unbounded || round_trip.is_some())
            .then(|| Self::create(kind, round_trip))
    }

    fn create(kind: MailboxKind, round_trip: Option<RoundTrip>) -> Arc<Self> {
        let (capacity, overflow) = match kind {
            // This capacity is never reached.
            MailboxKind::Unbounded => (usize::MAX, Overflow::Backpressure),
            MailboxKind::Bounded { capacity, overflow } => (capacity, overflow),
            MailboxKind::Priority { .. } | MailboxKind::Fair { .. } | MailboxKind::Custom(_) => {
                (0, Overflow::Reject)
            }
        };
        let side = LockedMailbox::new(kind).map(Box::new);
        let capacity = capacity.clamp(1, Semaphore::MAX_PERMITS);
        let batch = u8::try_from(capacity / 2).unwrap_or(u8::MAX).clamp(1, 16);
        Arc::new(Self {
            capacity: Semaphore::new(capacity),
            overflow,
            batch: if side.is_some() { 0 } else { batch },
            side,
            debt: AtomicUsize::new(0),
            drains: AtomicBool::new(false),
            round_trip,
        })
    }

    /// Returns the loopback serializer, if enabled.
    #[inline]
    pub(crate) fn round_trip(&self) -> Option<RoundTrip> {
        self.round_trip
    }

    /// The policy for a message sent to a full mailbox.
    pub(crate) fn overflow(&self) -> Overflow {
        self.overflow
    }

    /// The mailbox itself, if it is one with a lock.
    #[inline]
    pub(crate) fn side(&self) -> Option<&LockedMailbox> {
        self.side.as_deref()
    }

    /// Takes a permit if there is one.
    #[inline]
    pub(crate) fn try_take(&self) -> Result<(), SendFault> {
        match self.capacity.try_acquire() {
            Ok(permit) => {
                permit.forget();
                Ok(())
            }
            Err(TryAcquireError::NoPermits) => Err(SendFault::MailboxFull),
            Err(TryAcquireError::Closed) => Err(SendFault::Stopped),
        }
    }

    /// Takes a permit for a send, unless that needs more than pushing to the lock-free queue.
    #[inline]
    pub(crate) fn take_now(&self) -> bool {
        self.overflow == Overflow::Backpressure
            && self.round_trip.is_none()
            && !self.drains.load(Ordering::Acquire)
            && dispatch::consume_budget()
            && self.try_take().is_ok()
    }

    /// Waits for a permit. Dropping the future loses its position in the queue.
    pub(crate) async fn take(&self) -> Result<(), SendFault> {
        let mut acquire = pin!(in_line(self.capacity.acquire()));
        poll_fn(move |cx| match acquire.as_mut().poll(cx) {
            Poll::Ready(Ok(permit)) => {
                permit.forget();
                Poll::Ready(Ok(()))
            }
            Poll::Ready(Err(_)) => Poll::Ready(Err(SendFault::Stopped)),
            Poll::Pending if exceeds_capacity() => {
                self.take_or_owe();
                Poll::Ready(Ok(()))
            }
            Poll::Pending => Poll::Pending,
        })
        .await
    }

    /// Marks the actor as draining. Must be called before it releases another permit.
    pub(crate) fn drain(&self) {
        self.drains.store(true, Ordering::Release);
    }

    /// Returns `true` if the message for an [acquired](Self::take) permit would not be handled. The
    /// permit then passes to the next waiter, which makes the same check.
    pub(crate) fn rejects_while_draining(&self, message: &dyn AnyMessage) -> bool {
        let is_rejected = self.drains.load(Ordering::Acquire)
            // The drain may be waiting for a reply that depends on this message.
            && !message.options().reentrant;
        if is_rejected {
            self.capacity.add_permits(1);
        }
        is_rejected
    }

    pub(crate) fn batch(&self) -> u8 {
        self.batch
    }

    /// Acquires a permit for an already accepted message, or records a debt.
    pub(crate) fn take_or_owe(&self) {
        if self.try_take() == Err(SendFault::MailboxFull) {
            self.debt.fetch_add(1, Ordering::Relaxed);
        }
    }

    pub(crate) fn give_back(&self, permits: u32) {
        let permits = usize::try_from(permits).unwrap_or_default();
        // Only the actor decreases the debt, so it cannot shrink concurrently.
        let paid = self.debt.load(Ordering::Relaxed).min(permits);
        if paid > 0 {
            self.debt.fetch_sub(paid, Ordering::Relaxed);
        }
        if permits > paid {
            self.capacity.add_permits(permits - paid);
        }
    }

    /// Fails all current and future waiters.
    pub(crate) fn close(&self) {
        self.capacity.close();
    }
}

impl fmt::Debug for MailboxPolicy {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Bound")
            .field("available", &self.capacity.available_permits())
            .field("overflow", &self.overflow)
            .finish_non_exhaustive()
    }
}
