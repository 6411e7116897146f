//! Enqueues messages and signals for every kind of mailbox.
//!
//! This code runs on sender threads, concurrently with the actor's turns. A rejected message is
//! dropped when nothing is locked or partly written, so its destructor may panic.

use std::any::Any;
use std::time::Duration;

use super::Base;
use super::message::AnyMessage;
use crate::actor::cell::current;
use crate::actor::dead_letter::{DeadLetter, DeadLetterReason};
use crate::actor::error::{AskFault, SendFault};
use crate::actor::mailbox::insistence::{
    Insistence, exceeds_capacity, is_insistent, unless_exceeding,
};
use crate::actor::mailbox::kind::Overflow;
use crate::actor::mailbox::locked::{LockedMailbox, Offered};
use crate::actor::mailbox::policy::MailboxPolicy;
use crate::actor::message::Signal;
use crate::actor::refs::any::Counted;
use crate::actor::remoting::loopback::RoundTripResult;
use crate::actor::remoting::transport::{InboundCall, WhenFull};
use crate::actor::reply::refused;
use crate::base::time;

const LONGEST_OFFER_DELAY: Duration = Duration::from_millis(100);

/// The methods that take a `dyn Any` expect an `Option` of the cell's protocol, and leave a
/// rejected message in it.
impl Counted {
    fn erase<'a>(&self, message: &'a mut dyn Any) -> &'a mut dyn AnyMessage {
        (self.base().vtable().erase)(message)
    }

    /// Enqueues a message with the thread's context, without waiting.
    pub(crate) fn offer(&self, message: &mut dyn Any) -> Result<(), SendFault> {
        let message = self.erase(message);
        message.inherit_context(self.base().vtable().checks_caller);
        self.offer_erased(message)
            .inspect_err(|_| drop(message.take_context()))
    }

    /// Like [`offer`](Self::offer), but waits for capacity if the mailbox applies backpressure.
    pub(crate) async fn send(&self, message: &mut (dyn Any + Send)) -> Result<(), SendFault> {
        let bound = self.base().bound.as_deref();
        let Some(bound) = bound.filter(|bound| bound.overflow() == Overflow::Backpressure) else {
            return match self.offer(message) {
                Err(SendFault::MailboxFull) if is_insistent() && self.returns_when_full() => {
                    Box::pin(self.offer_again(message)).await
                }
                sent => sent,
            };
        };
        let message = self.erase(message);
        if !self.round_trip(bound, message)? {
            return Ok(());
        }
        bound.take().await?;
        if bound.rejects_while_draining(message) {
            return Err(SendFault::Stopped);
        }
        message.inherit_context(self.base().vtable().checks_caller);
        self.push(message)
            .inspect_err(|_| drop(message.take_context()))
    }

    /// Returns `false` if the mailbox is the program's own. That may reject a message for its contents, and so forever.
    fn returns_when_full(&self) -> bool {
        let side = self.base().bound.as_deref().and_then(MailboxPolicy::side);
        !side.is_some_and(LockedMailbox::is_custom)
    }

    /// Repeats an offer until the mailbox has capacity. Such a mailbox has no queue of senders that it could wake.
    async fn offer_again(&self, message: &mut (dyn Any + Send)) -> Result<(), SendFault> {
        let mut delay = Duration::from_millis(1);
        loop {
            unless_exceeding(time::sleep(delay)).await;
            match self.offer(message) {
                Err(SendFault::MailboxFull) => delay = LONGEST_OFFER_DELAY.min(delay * 2),
                sent => return sent,
            }
        }
    }

    /// Enqueues a message that another actor had accepted, ignoring the capacity.
    pub(crate) fn hand_over(&self, message: &mut dyn Any) -> Result<(), SendFault> {
        let message = self.erase(message);
        if message.is_refused() {
            // Its ask failed with a deadlock while the message waited for this activation.
            message.discard();
            return Ok(());
        }
        if let Some(bound) = &self.base().bound {
            if let Some(side) = bound.side() {
                return self.offer_locked(side, message, None);
            }
            bound.take_or_owe();
        }
        self.push(message)
    }

    /// Like [`hand_over`](Self::hand_over), for a call from another node.
    pub(crate) fn hand_over_inbound(&self, call: InboundCall) -> Result<(), InboundCall> {
        let mut unsent = Some(Box::new(call));
        (self.base().vtable().new_message)(None, &mut |message| {
            let Some(call) = unsent.take() else { return };
            message.set_inbound(call);
            if self.hand_over(message).is_err() {
                unsent = message.take_inbound();
            }
        });
        unsent.map_or(Ok(()), |call| Err(*call))
    }

    /// Delivers a signal. Returns `false` if the actor has terminated.
    pub(crate) fn signal(&self, signal: Signal) -> bool {
        let base = self.base();
        let mut is_queued = false;
        (base.vtable().new_message)(Some(signal), &mut |message| {
            let Some(side) = base.bound.as_ref().and_then(|bound| bound.side()) else {
                is_queued = self.push(message).is_ok();
                return;
            };
            is_queued = side.signal(message, base.uid);
            self.wake();
        });
        is_queued
    }

    /// Delivers a call from another node, or returns it.
    pub(crate) fn inbound(&self, call: InboundCall) -> Result<(), (SendFault, InboundCall)> {
        let base = self.base();
        if base.is_dead() {
            return Err((SendFault::Stopped, call));
        }
        let waits = base.bound.as_ref().filter(|bound| {
            bound.overflow() == Overflow::Backpressure && call.when_full != WhenFull::Reject
        });
        if let Some(bound) = waits {
            if call.when_full == WhenFull::Accept {
                bound.take_or_owe();
            } else if bound.try_take() == Err(SendFault::MailboxFull) {
                return Err((SendFault::Backpressure, call));
            }
        }
        // A mailbox that would return a committed tell applies backpressure to it instead.
        let insists = call.is_committed && self.returns_when_full();
        let when_full = call.when_full;
        let mut call = Some(Box::new(call));
        let mut result = Ok(());
        (base.vtable().new_message)(None, &mut |message| {
            let Some(call) = call.take() else { return };
            message.set_inbound(call);
            let queued = match waits {
                Some(_) => self.push(message),
                None => match (self.offer_erased(message), when_full) {
                    (Err(SendFault::MailboxFull), WhenFull::Report) if insists => {
                        Err(SendFault::Backpressure)
                    }
                    (Err(SendFault::MailboxFull), WhenFull::Accept) if insists => {
                        Insistence::Exceeds.apply(|| self.offer_erased(message))
                    }
                    (offered, _) => offered,
                },
            };
            // If the protocol cannot return a rejected call, dropping it fails the ask.
            if let Err(fault) = queued
                && let Some(call) = message.take_inbound()
            {
                result = Err((fault, *call));
            }
        });
        result
    }

    /// Enqueues a message with the context that it has, without waiting.
    #[inline]
    pub(crate) fn offer_erased(&self, message: &mut dyn AnyMessage) -> Result<(), SendFault> {
        let Some(bound) = &self.base().bound else {
            return self.push(message);
        };
        if !self.round_trip(bound, message)? {
            return Ok(());
        }
        if let Some(side) = bound.side() {
            return self.offer_locked(side, message, Some(current::sender_uid()));
        }
        match bound.try_take() {
            Ok(()) => self.push(message),
            Err(SendFault::MailboxFull) if bound.overflow() == Overflow::DropNewest => {
                self.base().throw_away(message, true);
                Ok(())
            }
            Err(SendFault::MailboxFull) if exceeds_capacity() => {
                bound.take_or_owe();
                self.push(message)
            }
            Err(fault) => Err(fault),
        }
    }

    /// Applies loopback serialization, if enabled. Returns `false` if the message was lost.
    #[inline]
    fn round_trip(
        &self,
        bound: &MailboxPolicy,
        message: &mut dyn AnyMessage,
    ) -> Result<bool, SendFault> {
        match bound.round_trip().map(|round_trip| round_trip(message)) {
            None | Some(RoundTripResult::Here(())) => Ok(true),
            Some(RoundTripResult::NotSent(unsent)) => Err(unsent.fault),
            Some(RoundTripResult::Lost(method)) => {
                self.base().undecodable(method);
                Ok(false)
            }
        }
    }

    fn offer_locked(
        &self,
        side: &LockedMailbox,
        message: &mut dyn AnyMessage,
        sender: Option<u64>,
    ) -> Result<(), SendFault> {
        match side.offer(message, sender, self.base().services()) {
            Offered::In => {}
            Offered::InsteadOf(mut oldest) => self.base().throw_away(&mut *oldest, false),
            Offered::Full => return Err(SendFault::MailboxFull),
            Offered::Closed => return Err(SendFault::Stopped),
        }
        self.wake();
        Ok(())
    }
}

impl Base {
    /// Dead-letters a message dropped by the overflow policy. `is_new` is `true` if it is the
    /// message being sent.
    #[cold]
    fn throw_away(&self, message: &mut dyn AnyMessage, is_new: bool) {
        let path = self.path();
        let reason = DeadLetterReason::Dropped;
        let mut letter = DeadLetter::new(path, self.uid, message.method(), reason);
        if is_new {
            letter = letter.sent_here();
        }
        let is_unwritten = current::is_unwritten();
        refused(AskFault::MailboxFull, || message.clear());
        if !is_unwritten {
            self.services().dead_letter(letter);
        }
    }

    /// Reports a message that could not be deserialized.
    #[cold]
    pub(crate) fn undecodable(&self, method: &'static str) {
        let reason = DeadLetterReason::Undecodable;
        let letter = DeadLetter::new(self.path(), self.uid, method, reason);
        self.services().dead_letter(letter);
    }
}
