//! Enqueues messages and signals for every kind of mailbox.
//!
//! # Soundness
//!
//! This code runs on sender threads, concurrently with the actor's turns, and accesses only the
//! cell's head. The sender must hold a counted reference throughout: once the message is queued,
//! another thread may handle it, terminate the actor and release the actor's own reference before
//! the sender has finished scheduling or waking it.
//!
//! `signal` and `inbound` get the actor type from their vtable, and the other functions from a
//! typed reference's protocol. A mismatch would write a message of the wrong type into the queue.
//! Only the push that finds the actor idle may schedule it, and only once. A rejected message is
//! dropped when nothing is locked or partly written, so its destructor may panic.

use std::ptr::NonNull;

use super::{Base, Head};
use crate::actor::cell::current;
use crate::actor::dead_letter::{DeadLetter, DeadLetterReason};
use crate::actor::error::{AskFault, SendFault, Unsent};
use crate::actor::mailbox::kind::Overflow;
use crate::actor::mailbox::locked::{LockedMailbox, Offered};
use crate::actor::mailbox::policy::MailboxPolicy;
use crate::actor::message::Signal;
use crate::actor::remoting::loopback::Travelled;
use crate::actor::remoting::transport::InboundCall;
use crate::actor::remoting::transport::WhenFull;
use crate::actor::reply::refused;
use crate::actor::traits::{Actor, Protocol};
use crate::queue::Push;

/// # Safety
/// `base` is the start of a live `Cell<A>`.
#[allow(unsafe_code)]
pub(super) unsafe fn signal<A: Actor>(base: NonNull<Base>, signal: Signal) -> bool {
    // SAFETY: guaranteed by the caller.
    let shared = unsafe { base.as_ref() };
    if let Some(side) = shared
        .bound
        .as_ref()
        .and_then(|bound| bound.side::<A::Protocol>())
    {
        let taken = side.signal(signal, shared.uid).is_ok();
        // SAFETY: guaranteed by the caller.
        unsafe { Base::wake(base) };
        return taken;
    }
    // SAFETY: guaranteed by the caller.
    unsafe { Head::push_unbounded(base.cast(), A::Protocol::from_signal(signal)) }.is_ok()
}

/// # Safety
/// `base` is the start of a live `Cell<A>`.
#[allow(unsafe_code)]
pub(super) unsafe fn inbound<A: Actor>(
    base: NonNull<Base>,
    call: InboundCall,
) -> Result<(), (SendFault, InboundCall)> {
    // SAFETY: guaranteed by the caller.
    let head = unsafe { base.cast::<Head<A::Protocol>>().as_ref() };
    if head.base.gate.is_dead() {
        return Err((SendFault::Stopped, call));
    }
    if let Some(bound) = &head.base.bound
        && bound.overflow() == Overflow::Backpressure
        && call.when_full != WhenFull::Reject
    {
        if call.when_full == WhenFull::Accept {
            bound.take_or_owe();
        } else if bound.try_take() == Err(SendFault::MailboxFull) {
            return Err((SendFault::Backpressure, call));
        }
        let message = A::Protocol::from_inbound(Box::new(call));
        // SAFETY: the cell is live and has this protocol.
        let rejected = unsafe { Head::push_unbounded(base.cast(), message) }.err();
        let call = rejected.and_then(|message| message.into_inbound().ok());
        return call.map_or(Ok(()), |call| Err((SendFault::Stopped, *call)));
    }
    // SAFETY: guaranteed by the caller.
    let offered = unsafe { Head::offer(base.cast(), A::Protocol::from_inbound(Box::new(call))) };
    // A rejected call is returned unchanged. If the protocol cannot return it, dropping it fails
    // the ask with `Stopped`.
    match offered {
        Ok(()) => Ok(()),
        Err(Unsent { fault, message }) => match message.into_inbound() {
            Ok(call) => Err((fault, *call)),
            Err(_) => Ok(()),
        },
    }
}

#[allow(unsafe_code)]
impl<P: Protocol> Head<P> {
    /// Enqueues a message in a mailbox of any kind.
    ///
    /// # Safety
    /// `head` is the start of a live cell.
    #[cfg_attr(not(debug_assertions), inline(always))]
    pub(crate) unsafe fn offer(head: NonNull<Self>, message: P) -> Result<(), Unsent<P>> {
        // SAFETY: guaranteed by the caller.
        if let Some(bound) = unsafe { &(*head.as_ptr()).base.bound } {
            // SAFETY: guaranteed by the caller.
            return unsafe { Self::offer_bound(head, bound, message) };
        }
        // SAFETY: guaranteed by the caller.
        unsafe { Self::push_unbounded(head, message) }.map_err(|message| Unsent {
            fault: SendFault::Stopped,
            message,
        })
    }

    /// [`Head::offer`] for a mailbox with a policy.
    ///
    /// # Safety
    /// `head` is the start of a live cell.
    #[inline(never)]
    unsafe fn offer_bound(
        head: NonNull<Self>,
        bound: &MailboxPolicy,
        mut message: P,
    ) -> Result<(), Unsent<P>> {
        if bound.travels() {
            message = match bound.travel(message) {
                Travelled::Here(message) => message,
                Travelled::NotSent(unsent) => return Err(unsent),
                Travelled::Lost(method) => {
                    // SAFETY: guaranteed by the caller.
                    unsafe { head.as_ref() }.base.lost(method);
                    return Ok(());
                }
            };
        }
        if let Some(side) = bound.side::<P>() {
            // SAFETY: guaranteed by the caller.
            return unsafe { Self::offer_side(head, side, message, Some(current::sender_uid())) };
        }
        if let Err(fault) = bound.try_take() {
            if fault == SendFault::MailboxFull && bound.overflow() == Overflow::DropNewest {
                // SAFETY: guaranteed by the caller.
                unsafe { head.as_ref() }.base.throw_away(message, true);
                return Ok(());
            }
            return Err(Unsent { fault, message });
        }
        // SAFETY: guaranteed by the caller.
        unsafe { Self::push_unbounded(head, message) }.map_err(|message| Unsent {
            fault: SendFault::Stopped,
            message,
        })
    }

    /// [`Head::offer`] for a mailbox with a lock.
    ///
    /// # Safety
    /// `head` is the start of a live cell.
    #[cold]
    pub(crate) unsafe fn offer_side(
        head: NonNull<Self>,
        side: &LockedMailbox<P>,
        message: P,
        sender: Option<u64>,
    ) -> Result<(), Unsent<P>> {
        let fault = match side.offer(message, sender) {
            Offered::In => None,
            Offered::InsteadOf(oldest) => {
                // SAFETY: guaranteed by the caller.
                unsafe { head.as_ref() }.base.throw_away(oldest, false);
                None
            }
            Offered::Full(message) => Some((SendFault::MailboxFull, message)),
            Offered::Closed(message) => Some((SendFault::Stopped, message)),
        };
        if let Some((fault, message)) = fault {
            return Err(Unsent { fault, message });
        }
        // SAFETY: guaranteed by the caller.
        unsafe { Base::wake(head.cast()) };
        Ok(())
    }
}

#[allow(unsafe_code)]
impl<P> Head<P> {
    /// Enqueues a message without acquiring a permit.
    ///
    /// Inlined so that the message is constructed in its queue slot. Passing it through the stack
    /// causes a store-forwarding stall that costs as much as the rest of the send.
    ///
    /// # Safety
    /// `head` is the start of a live cell.
    #[cfg_attr(not(debug_assertions), inline(always))]
    pub(crate) unsafe fn push_unbounded(head: NonNull<Self>, message: P) -> Result<(), P> {
        // SAFETY: guaranteed by the caller.
        let shared = unsafe { head.as_ref() };
        match shared.lane.push(&shared.base.gate, message)? {
            Push::Queued => {}
            // SAFETY: the push said that this caller must schedule.
            Push::First => unsafe { Base::schedule(head.cast()) },
            Push::Crowded => shared.base.home().dispatcher.press(),
        }
        Ok(())
    }
}

impl Base {
    /// Dead-letters a message dropped by the overflow policy. `is_new` is `true` if it is the
    /// message being sent.
    #[cold]
    fn throw_away<P: Protocol>(&self, message: P, is_new: bool) {
        let (path, reason) = (self.path(), DeadLetterReason::Dropped);
        let mut letter = DeadLetter::new(path, self.uid, message.method(), reason);
        if is_new {
            letter = letter.sent_here();
        }
        let is_unwritten = current::is_unwritten();
        refused(AskFault::MailboxFull, || drop(message));
        if !is_unwritten {
            self.services().dead_letter(letter);
        }
    }

    /// Reports a message that could not be deserialized.
    #[cold]
    pub(crate) fn lost(&self, method: &'static str) {
        let reason = DeadLetterReason::Undecodable;
        let letter = DeadLetter::new(self.path(), self.uid, method, reason);
        self.services().dead_letter(letter);
    }
}
