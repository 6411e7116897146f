//! The sender's side of the lock-free mailbox: pushing a message, and scheduling the actor.
//!
//! # Soundness
//!
//! This code runs on sender threads, concurrently with the actor's turns, and accesses only the
//! cell's head. The sender holds a counted reference throughout: once the message is queued,
//! another thread may handle it, terminate the actor and release the actor's own reference before
//! the sender has finished scheduling or waking it.
//!
//! [`Head::push_unbounded`] gets the message type from a typed reference's protocol, and a mismatch
//! would write a message of the wrong type into the queue. The other path checks the type. Only the
//! push that finds the actor idle may schedule it, and only once.
//!
//! The queue's length is computed from the state word and the consumer's position, without
//! dereferencing the word's block pointer, which may dangle.

use std::ptr::NonNull;

use super::{Base, Head};
use crate::actor::cell::message::AnyMessage;
use crate::actor::error::SendFault;
use crate::actor::refs::any::Counted;
use crate::queue::Push;

#[allow(unsafe_code)]
impl<P> Head<P> {
    /// Enqueues a message without acquiring a permit. `may_flood` is `false` if the sender yields
    /// regularly, so that a backlog does not call for another worker.
    ///
    /// Inlined so that the message is constructed in its queue slot. Passing it through the stack
    /// causes a store-forwarding stall that costs as much as the rest of the send.
    ///
    /// # Safety
    /// `head` is the start of a cell that lives until this returns.
    #[cfg_attr(not(debug_assertions), inline(always))]
    pub(crate) unsafe fn push_unbounded(
        head: NonNull<Self>,
        message: P,
        may_flood: bool,
    ) -> Result<(), P> {
        // SAFETY: guaranteed by the caller.
        let shared = unsafe { head.as_ref() };
        match shared.lane.push(&shared.base.gate, message) {
            Ok(Push::Crowded) if !may_flood => {}
            // SAFETY: as above, and `push` is this thread's result.
            Ok(push) => unsafe { pushed(head.cast(), push) },
            Err(message) => return Err(message),
        }
        Ok(())
    }
}

/// # Safety
/// `base` is the start of a cell that lives until this returns, and `push` is the result of this
/// thread's last push to its queue.
#[cfg_attr(not(debug_assertions), inline(always))]
#[allow(unsafe_code)]
unsafe fn pushed(base: NonNull<Base>, push: Push) {
    match push {
        Push::Queued => {}
        // SAFETY: the push said that this caller must schedule.
        Push::First => unsafe { Base::schedule(base) },
        // SAFETY: guaranteed by the caller.
        Push::Crowded => unsafe { base.as_ref() }.home().dispatcher.press(),
    }
}

#[allow(unsafe_code)]
impl Counted {
    /// Enqueues a message in the lock-free queue without acquiring a permit.
    #[inline]
    pub(in crate::actor::cell) fn push(
        &self,
        message: &mut dyn AnyMessage,
    ) -> Result<(), SendFault> {
        // SAFETY: our count keeps the cell alive.
        let queue = unsafe { Base::queue(self.as_ptr()) };
        let Some(push) = queue.push(&self.base().gate, message) else {
            return Err(SendFault::Stopped);
        };
        // SAFETY: as above.
        unsafe { pushed(self.as_ptr(), push) };
        Ok(())
    }

    /// Wakes the actor to read its system queue and its locked mailbox, and to poll its future.
    #[inline]
    pub(in crate::actor) fn wake(&self) {
        // SAFETY: our count keeps the cell alive.
        unsafe { Base::wake(self.as_ptr()) };
    }

    /// Returns the number of messages in the lock-free queue.
    pub(in crate::actor::cell) fn queue_len(&self) -> usize {
        // SAFETY: our count keeps the cell alive.
        unsafe { Base::queue(self.as_ptr()) }.len(&self.base().gate)
    }
}
