//! Messages that are not handled, since their askers were told that they would wait in a circle for ever.
//!
//! The message of such an ask lies here already, and nobody but the owner of the mailbox can take it out. So the actor that was
//! asked is told as well: it looks at its messages one by one, as one that is [observed](crate::actor::cell::metrics), until it has met
//! the message, or has none left. Who just dropped its ask, or did not want to wait longer, is not meant: such messages are
//! handled.
//!
//! An actor may have asked itself, by way of a router. It notes that at once: the message may be the next one that it takes, before it
//! reads its system lane again.
//!
//! # Soundness
//!
//! The lane is asked whether it is empty between two messages, by the turn that owns the actor.

use crate::actor::cell::deadlock::Cycle;
use crate::actor::cell::metrics::{Observation, Observer};
use crate::actor::cell::turn::Turn;
use crate::actor::cell::{Engine, OwnedExtras};
use crate::actor::context::Ctx;
use crate::actor::traits::{Actor, Protocol};
use crate::base::panic::contain;

impl Engine {
    /// Messages are looked at one by one from now on.
    fn observes(&mut self) {
        self.observed = true;
        self.attention = true;
    }
}

impl<A: Actor> OwnedExtras<A> {
    /// One more message is not to be handled.
    fn expect_refused(&mut self) {
        self.observer
            .get_or_insert_with(|| Observer::new(Observation::default()))
            .refused += 1;
    }
}

impl<A: Actor> Ctx<A> {
    /// Has the one that was asked drop a message that closes a circle, though it was sent.
    pub(crate) fn have_dropped(&mut self, cycle: &Cycle) {
        if cycle.asks(self.base().uid) {
            let (engine, rare) = self.rare_of_cell();
            rare.expect_refused();
            engine.observes();
        } else {
            cycle.drop_message();
        }
    }
}

#[allow(unsafe_code)]
impl<A: Actor> Turn<A> {
    /// Looks for one more message that is not to be handled.
    pub(in crate::actor::cell) fn expect_refused(&mut self) {
        self.rare().expect_refused();
        self.engine().observes();
    }

    /// Whether this is one of them.
    pub(in crate::actor::cell) fn is_refused(&mut self, message: &A::Protocol) -> bool {
        let observer = self.rare_if_any().and_then(|rare| rare.observer.as_mut());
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

    /// The mailbox shows no message. Those that were not met by now had been taken before their askers were told.
    pub(in crate::actor::cell) fn forget_refused(&mut self) {
        let is_kept = self
            .work_if_any()
            .is_some_and(|work| !work.messages.is_empty());
        let head = self.head();
        // SAFETY: this turn owns the actor.
        if is_kept || !unsafe { head.lane.is_empty(&head.base.gate) } {
            return;
        }
        if let Some(observer) = self.rare_if_any().and_then(|rare| rare.observer.as_mut()) {
            observer.refused = 0;
            self.observe_less();
        }
    }

    /// Takes messages where others do again, if there is nothing more to look for.
    fn observe_less(&mut self) {
        let Some(rare) = self.rare_if_any() else {
            return;
        };
        if rare
            .observer
            .take_if(|observer| observer.is_idle())
            .is_some()
        {
            self.engine().observed = false;
        }
    }
}

/// Nobody is told of it: the asker was before.
pub(in crate::actor::cell) fn drop_refused<P>(message: P) {
    // A value of a user: its drop may panic.
    contain(|| drop(message));
}
