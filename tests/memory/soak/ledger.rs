//! The soak test's counters and final invariants.

use std::sync::Arc;
use std::sync::atomic::{AtomicI64, AtomicU64, Ordering};

use akt::actor::{DeadLetter, DeadLetterReason};
use akt::prelude::*;
use akt::system::{Subscribe, Subscription};

/// A monotonic counter.
#[derive(Default)]
pub(crate) struct Count(AtomicU64);

impl Count {
    pub(crate) fn add(&self, more: u64) {
        self.0.fetch_add(more, Ordering::AcqRel);
    }

    pub(crate) fn get(&self) -> u64 {
        self.0.load(Ordering::Acquire)
    }
}

/// Counts callbacks of one kind. Each must run once or be dropped with its actor's state.
#[derive(Default)]
pub(crate) struct Errands {
    begun: Count,
    heard: Count,
    dropped: Count,
}

/// A guard that is moved into a callback to track it.
pub(crate) struct Errand {
    ledger: Arc<Ledger>,
    of: fn(&Ledger) -> &Errands,
    heard: bool,
}

impl Errand {
    pub(crate) fn begin(ledger: &Arc<Ledger>, of: fn(&Ledger) -> &Errands) -> Self {
        of(ledger).begun.add(1);
        Self {
            ledger: Arc::clone(ledger),
            of,
            heard: false,
        }
    }

    pub(crate) fn hear(mut self) {
        self.heard = true;
    }
}

impl Drop for Errand {
    fn drop(&mut self) {
        let of = (self.of)(&self.ledger);
        let end = if self.heard { &of.heard } else { &of.dropped };
        end.add(1);
    }
}

#[derive(Default)]
pub(crate) struct Ledger {
    /// Live member states.
    pub(crate) alive: AtomicI64,
    pub(crate) built: Count,
    pub(crate) failures: Count,
    pub(crate) rang: Count,
    /// Timers that fired after they were canceled or replaced, or their actor state was dropped.
    pub(crate) stale: Count,

    pub(crate) asked: Count,
    pub(crate) answered: Count,
    pub(crate) failed: Count,
    /// Asks that the caller canceled.
    pub(crate) given_up: Count,
    /// Asks rejected because of the actor's state.
    pub(crate) rejected: Count,

    pub(crate) pipes: Errands,
    pub(crate) requests: Errands,
    /// Exclusive requests.
    pub(crate) exclusive: Errands,
    /// Reentrant messages handled during an exclusive request.
    pub(crate) overtakers: Count,
    /// Other messages handled during an exclusive request, which is a bug.
    pub(crate) intruders: Count,

    /// Messages that a mailbox accepted.
    pub(crate) accepted: Count,
    pub(crate) handled: Count,
    /// Messages that were accepted and became dead letters.
    pub(crate) dead: Count,
    /// Dead letters caused by the actor's state.
    pub(crate) wrong_state: Count,
    /// Messages deferred until a state change.
    pub(crate) postponed: Count,

    /// Guest activations. `returns` counts only reactivations.
    pub(crate) visits: Count,
    pub(crate) returns: Count,
    /// Two activations of one guest at once.
    pub(crate) doubles: Count,
    /// Messages to guests that violated per-sender ordering.
    pub(crate) disordered: Count,

    /// Messages that the router accepted. `dismissed` counts killed routees.
    pub(crate) routed: Count,
    pub(crate) dismissed: Count,

    pub(crate) watches: Count,
    pub(crate) unwatched: Count,
    pub(crate) told: Count,
    /// Unexpected or duplicate termination notifications.
    pub(crate) unasked: Count,
}

impl Ledger {
    /// Counts dead letters of tracked messages until the subscription is dropped. It runs
    /// synchronously so that none is missed.
    pub(crate) fn reads(self: &Arc<Self>, system: &ActorSystem) -> Subscription<DeadLetter> {
        let ledger = Arc::clone(self);
        let count = move |letter: &DeadLetter| {
            // A message sent to a stopped actor was never accepted.
            if letter.method.starts_with("take") && letter.reason != DeadLetterReason::Stopped {
                ledger.dead.add(1);
                if letter.reason == DeadLetterReason::WrongState {
                    ledger.wrong_state.add(1);
                }
            }
            false
        };
        let options = Subscribe::<DeadLetter>::lagging(1).filter(count);
        system.events().subscribe(options)
    }

    /// Whether every message that was accepted is accounted for.
    pub(crate) fn messages_add_up(&self) -> bool {
        self.accepted.get() == self.handled.get() + self.dead.get()
    }

    /// Checks the invariants after all actors have stopped.
    pub(crate) fn check(&self) {
        assert_eq!(
            self.asked.get(),
            self.answered.get() + self.failed.get() + self.given_up.get(),
            "every ask ends"
        );
        assert_eq!(
            self.accepted.get(),
            self.handled.get() + self.dead.get(),
            "what is accepted is handled or a dead letter"
        );
        assert_eq!(
            self.watches.get(),
            self.unwatched.get() + self.told.get(),
            "every watch is told once"
        );
        assert_eq!(self.unasked.get(), 0, "told twice, or after unwatch");
        assert_eq!(self.stale.get(), 0, "timers that are gone do not ring");
        assert_eq!(self.intruders.get(), 0, "who has to wait waits");
        assert_eq!(self.doubles.get(), 0, "one activation at a time");
        assert_eq!(
            self.disordered.get(),
            0,
            "guests keep the order of each sender"
        );
        for (what, errands) in self.errands() {
            let ends = errands.heard.get() + errands.dropped.get();
            assert_eq!(errands.begun.get(), ends, "{what} end once");
        }
        assert_eq!(self.alive.load(Ordering::Acquire), 0, "states are dropped");
        if let Some(what) = self.lacks() {
            panic!("there were no {what}: nothing was tested");
        }
    }

    /// Returns a kind of event that has not occurred yet, if any.
    pub(crate) fn lacks(&self) -> Option<&'static str> {
        let errands = self.errands().map(|(what, errands)| (what, &errands.heard));
        let others = [
            ("members", &self.built),
            ("failures", &self.failures),
            ("timers", &self.rang),
            ("answers", &self.answered),
            ("failed asks", &self.failed),
            ("dead letters", &self.dead),
            ("ends", &self.told),
            ("rejected asks", &self.rejected),
            ("messages in the wrong state", &self.wrong_state),
            ("messages that waited for another state", &self.postponed),
            ("reentrant messages", &self.overtakers),
            ("guests that came back", &self.returns),
            ("routed messages", &self.routed),
            ("routees that were killed", &self.dismissed),
        ];
        let mut all = errands.into_iter().chain(others);
        all.find_map(|(what, count)| (count.get() == 0).then_some(what))
    }

    fn errands(&self) -> [(&'static str, &Errands); 3] {
        [
            ("pipes", &self.pipes),
            ("requests", &self.requests),
            ("exclusive requests", &self.exclusive),
        ]
    }

    pub(crate) fn summary(&self) -> String {
        let members = format!(
            "{} members built, {} failures, {} timers rang",
            self.built.get(),
            self.failures.get(),
            self.rang.get()
        );
        let asks = format!(
            "{} asks: {} answered, {} failed, {} given up",
            self.asked.get(),
            self.answered.get(),
            self.failed.get(),
            self.given_up.get()
        );
        let messages = format!(
            "{} messages: {} handled, {} dead letters",
            self.accepted.get(),
            self.handled.get(),
            self.dead.get()
        );
        let watches = format!(
            "{} watches: {} told, {} taken back",
            self.watches.get(),
            self.told.get(),
            self.unwatched.get()
        );
        let states = format!(
            "{} rejected, {} in the wrong state, {} waited for another one",
            self.rejected.get(),
            self.wrong_state.get(),
            self.postponed.get()
        );
        let errands = self.errands().map(|(what, errands)| {
            let heard = errands.heard.get();
            let dropped = errands.dropped.get();
            format!("{what}: {heard} heard, {dropped} dropped")
        });
        let others = format!(
            "{} visits of guests, {} of them again; {} messages routed, {} routees killed",
            self.visits.get(),
            self.returns.get(),
            self.routed.get(),
            self.dismissed.get()
        );
        let errands = errands.join("; ");
        [members, asks, messages, watches, states, errands, others].join("\n  ")
    }
}
