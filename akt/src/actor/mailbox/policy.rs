//! The state of non-default mailboxes: capacity permits or a locked queue.

use std::fmt;
use std::sync::Arc;

use tokio::sync::{Semaphore, TryAcquireError};

use crate::actor::error::SendFault;
use crate::actor::mailbox::kind::{MailboxKind, Overflow};
use crate::actor::mailbox::locked::{AnySide, LockedMailbox};
use crate::actor::remoting::codec::WireProtocol;
use crate::actor::remoting::loopback::{self, Travel, Travelled};
use crate::actor::traits::Protocol;
use crate::base::panic::in_line;
use crate::base::sync::{AtomicBool, AtomicUsize, Ordering};

/// The capacity permits of a mailbox.
///
/// A sender acquires a permit before enqueuing, and the actor releases it on dequeue. Waiters are
/// served in FIFO order.
pub(crate) struct MailboxPolicy {
    room: Semaphore,
    overflow: Overflow,
    /// The mailbox itself, if it is one with a lock: a `LockedMailbox<P>` for the protocol `P` of
    /// the actor.
    side: Option<AnySide>,
    /// The `Travel<P>` that round-trips messages through serialization in test systems.
    travel: Option<AnySide>,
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
    pub(crate) fn new<P: Protocol + Send>(kind: MailboxKind) -> Option<Arc<Self>> {
        if kind == MailboxKind::Unbounded {
            return None;
        }
        Self::parts::<P>(kind).map(Arc::new)
    }

    /// Like [`MailboxPolicy::new`], but serializes and deserializes each message before queuing it.
    /// An unbounded mailbox gets a capacity that it never reaches.
    pub(crate) fn serialising<P: WireProtocol + Send>(kind: MailboxKind) -> Option<Arc<Self>> {
        let kind = match kind {
            MailboxKind::Unbounded => MailboxKind::bounded(Semaphore::MAX_PERMITS),
            bounded => bounded,
        };
        let travel: Travel<P> = loopback::travel;
        Self::parts::<P>(kind).map(|mut bound| {
            bound.travel = Some(Box::new(travel));
            Arc::new(bound)
        })
    }

    fn parts<P: Protocol + Send>(kind: MailboxKind) -> Option<Self> {
        let (capacity, overflow) = match kind {
            MailboxKind::Unbounded => return None,
            MailboxKind::Bounded { capacity, overflow } => (capacity, overflow),
            MailboxKind::Priority { .. } | MailboxKind::Fair { .. } => (0, Overflow::Reject),
        };
        let side = LockedMailbox::<P>::new(kind).map(|side| Box::new(side) as AnySide);
        let capacity = capacity.clamp(1, Semaphore::MAX_PERMITS);
        let batch = u8::try_from(capacity / 2).unwrap_or(u8::MAX).clamp(1, 16);
        Some(Self {
            room: Semaphore::new(capacity),
            overflow,
            batch: if side.is_some() { 0 } else { batch },
            side,
            debt: AtomicUsize::new(0),
            drains: AtomicBool::new(false),
            travel: None,
        })
    }

    /// Returns `true` if loopback serialization is enabled.
    #[inline]
    pub(crate) fn travels(&self) -> bool {
        self.travel.is_some()
    }

    /// Applies loopback serialization, if enabled.
    pub(crate) fn travel<P: Protocol>(&self, message: P) -> Travelled<P> {
        let travel = self.travel.as_ref();
        match travel.and_then(|travel| travel.downcast_ref::<Travel<P>>()) {
            Some(travel) => travel(message),
            None => Travelled::Here(message),
        }
    }

    /// The policy for a message sent to a full mailbox.
    pub(crate) fn overflow(&self) -> Overflow {
        self.overflow
    }

    /// The mailbox itself, if it is one with a lock.
    #[inline]
    pub(crate) fn side<P: Protocol>(&self) -> Option<&LockedMailbox<P>> {
        self.side.as_ref()?.downcast_ref()
    }

    /// Takes a permit if there is one.
    pub(crate) fn try_take(&self) -> Result<(), SendFault> {
        match self.room.try_acquire() {
            Ok(permit) => {
                permit.forget();
                Ok(())
            }
            Err(TryAcquireError::NoPermits) => Err(SendFault::MailboxFull),
            Err(TryAcquireError::Closed) => Err(SendFault::Stopped),
        }
    }

    /// Waits for a permit. Dropping the future loses its position in the queue.
    pub(crate) async fn take(&self) -> Result<(), SendFault> {
        match in_line(self.room.acquire()).await {
            Ok(permit) => {
                permit.forget();
                Ok(())
            }
            Err(_) => Err(SendFault::Stopped),
        }
    }

    /// Marks the actor as draining. Must be called before it releases another permit.
    pub(crate) fn drain(&self) {
        self.drains.store(true, Ordering::Release);
    }

    /// Returns `true` if the message for an [acquired](Self::take) permit would not be handled. The
    /// permit then passes to the next waiter, which makes the same check.
    pub(crate) fn is_in_vain<P: Protocol>(&self, message: &P) -> bool {
        let in_vain = self.drains.load(Ordering::Acquire)
            // The drain may be waiting for a reply that depends on this message.
            && !(P::MANNERS && message.manner().reentrant);
        if in_vain {
            self.room.add_permits(1);
        }
        in_vain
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
            self.room.add_permits(permits - paid);
        }
    }

    /// Fails all current and future waiters.
    pub(crate) fn close(&self) {
        self.room.close();
    }
}

impl fmt::Debug for MailboxPolicy {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Bound")
            .field("room", &self.room.available_permits())
            .field("overflow", &self.overflow)
            .finish_non_exhaustive()
    }
}
