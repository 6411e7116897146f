//! Tells a shutdown how much accepted work an actor has left, without messaging the actor.

use crate::actor::cell::services::Tally;
use crate::actor::refs::any::AnyRef;

/// How far a queue of work has come. It is read while the queue changes, so it is approximate.
#[derive(Debug, Clone, Copy, Default)]
pub(crate) struct Progress {
    /// The number of items that have ended so far. Only its growth has a meaning.
    pub(crate) finished: u64,
    /// The number of items that are waiting or in progress.
    pub(crate) unfinished: u64,
}

impl AnyRef {
    /// Returns the progress through the mailbox. Stashed messages and those of a suspended actor are
    /// not included, because waiting would not get them handled.
    pub(crate) fn progress(&self) -> Progress {
        if self.is_stopped() || self.is_suspended() {
            return Progress::default();
        }
        // A message that is dequeued between these reads is counted twice, and never missed.
        let queued = self.mailbox_len() as u64;
        let is_busy = !self.is_idle() || self.has_unflushed_steps();
        let begun = self.processed();

        let running = u64::from(is_busy && begun > 0);
        Progress {
            finished: begun - running,
            unfinished: queued + running,
        }
    }

    /// Returns `true` if an idle durable grain has yet to commit, or to send what its handlers sent.
    fn has_unflushed_steps(&self) -> bool {
        let parked = self.base().parked_gate();
        let gate = parked.and_then(|parked| parked.lock().clone());
        gate.is_some_and(|gate| !gate.poll(crate::actor::step::Until::Flushed))
    }
}

/// Counts a pipe or a deferred reply as unfinished work of the system, until it is dropped.
pub(crate) struct Background(AnyRef);

impl Background {
    pub(crate) fn begin(actor: AnyRef) -> Self {
        let services = actor.base().services();
        services.tally(actor.uid(), Tally::BackgroundBegun);
        Self(actor)
    }

    pub(crate) fn actor(&self) -> &AnyRef {
        &self.0
    }
}

impl Drop for Background {
    fn drop(&mut self) {
        let services = self.0.base().services();
        services.tally(self.0.uid(), Tally::BackgroundEnded);
    }
}
