//! Discards the messages of asks that failed with a deadlock error.
//!
//! The message is already queued, and only the mailbox's owner can remove it. The callee is
//! notified and inspects each message, like an [observed](crate::actor::cell::metrics) actor, until
//! it finds the message or the mailbox is empty. Asks that were merely dropped or timed out are not
//! affected.
//!
//! An actor that asks itself through a router records the refusal immediately, because it may
//! dequeue the message before it next reads its system queue.

use crate::actor::cell::deadlock::Cycle;
use crate::actor::cell::message::AnyMessage;
use crate::actor::cell::turn::Turn;
use crate::actor::cell::{Engine, OwnedExtras};
use crate::actor::context::Ctx;

impl Engine {
    /// Enables per-message inspection.
    pub(in crate::actor::cell) fn start_observing(&mut self) {
        self.is_observed = true;
    }
}

impl OwnedExtras {
    /// Records that one more queued message must be discarded.
    fn expect_refused(&mut self) {
        self.observer.get_or_insert_default().refused += 1;
    }
}

impl<A> Ctx<A> {
    /// Makes the callee discard the already sent message that closed `cycle`.
    pub(crate) fn have_dropped(&mut self, cycle: &Cycle) {
        if cycle.asks(self.base().uid) {
            let (mut engine, mut extras) = self.extras_of_cell();
            extras.expect_refused();
            engine.start_observing();
        } else {
            cycle.drop_message();
        }
    }
}

impl Turn<'_> {
    /// Records that one more queued message must be discarded.
    pub(in crate::actor::cell) fn expect_refused(&mut self) {
        self.extras().expect_refused();
        self.engine().start_observing();
    }

    /// Returns `true` if a queued message has yet to be discarded.
    pub(in crate::actor::cell) fn expects_refused(&mut self) -> bool {
        self.extras_if_any()
            .and_then(|extras| extras.observer.as_ref())
            .is_some_and(|observer| observer.refused > 0)
    }

    /// Returns `true` if `message` is one of the expected refused messages.
    pub(in crate::actor::cell) fn match_refused(&mut self, message: &dyn AnyMessage) -> bool {
        let observer = self
            .extras_if_any()
            .and_then(|extras| extras.observer.as_mut());
        let Some(observer) = observer.filter(|observer| observer.refused > 0) else {
            return false;
        };
        if !message.is_refused() {
            return false;
        }
        observer.refused -= 1;
        self.observe_less();
        true
    }

    /// Ends the search if no messages remain. Any not found were dequeued before their asks failed.
    pub(in crate::actor::cell) fn forget_refused(&mut self) {
        if self.observer().is_none() {
            return;
        }
        let is_kept = self
            .work_if_any()
            .is_some_and(|work| work.backlog.in_stash() + work.backlog.waiting() > 0);
        if is_kept || !self.claim.is_queue_empty() {
            return;
        }
        if let Some(observer) = self
            .extras_if_any()
            .and_then(|extras| extras.observer.as_mut())
        {
            observer.refused = 0;
            self.observe_less();
        }
    }

    /// Returns to the fast path if inspection is no longer needed.
    pub(in crate::actor::cell) fn observe_less(&mut self) {
        let Some(extras) = self.extras_if_any() else {
            return;
        };
        if extras
            .observer
            .take_if(|observer| observer.is_idle())
            .is_some()
        {
            self.engine().is_observed = self.base().is_instrumented();
        }
    }
}
