//! Tells a shutdown how much accepted work an actor has left, without messaging the actor.

use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};

use crate::actor::call::message_context::{MessageContext, Scope, is_in_tick};
use crate::actor::cell::Base;
use crate::actor::cell::services::Tally;
use crate::actor::refs::any::AnyRef;

/// How far a queue of work has come. It is read while the queue changes, so it is approximate.
#[derive(Debug, Clone, Copy, Default)]
pub(crate) struct Progress {
    /// Grows with each item, at the latest when it ends.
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

        // A start hook that waits is no accepted work, unless messages wait for it.
        let is_starting = begun == 0 && self.is_busy() == Some(true);
        Progress {
            finished: begun,
            unfinished: queued + u64::from(is_busy && !is_starting),
        }
    }

    /// Returns `true` if an idle durable grain has yet to commit, or to send what its handlers sent.
    fn has_unflushed_steps(&self) -> bool {
        let gate = self.base().grain_gate();
        gate.is_some_and(|gate| !gate.poll(crate::actor::step::Until::Flushed))
    }
}

/// What happens to the ticks of repeating timers and schedules.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum TickMode {
    Normal,
    /// A shutdown waits for accepted work. A tick gets a mark in its context, which all work that it
    /// causes inherits.
    Marked,
    /// A shutdown waits only for marked work.
    Skipped,
}

impl TickMode {
    /// Returns the mode for the ticks that `recipient` gets. Marked work may wait for one of them.
    pub(crate) fn for_recipient(self, recipient: &Base) -> Self {
        let is_asked = |marks: &TickMarks| marks.is_asked.load(Ordering::Relaxed);
        if self == Self::Skipped && recipient.tick_marks_if_any().is_some_and(is_asked) {
            return Self::Marked;
        }
        self
    }

    /// Marks what this thread sends until the result is dropped, unless the mode is normal.
    pub(crate) fn enter(self) -> Option<Scope> {
        (self != Self::Normal).then(|| Scope::enter(Some(MessageContext::new().for_tick())))
    }
}

/// What an actor has seen of [marked](TickMode::Marked) work.
pub(super) struct TickMarks {
    /// The actor's count of messages when it last began such work.
    processed: AtomicU64,
    /// Such work has asked the actor, which may leave the reply to a tick of its own.
    is_asked: AtomicBool,
}

impl Base {
    /// Returns `true` if the actor's latest work is [marked](TickMode::Marked).
    pub(crate) fn is_on_tick(&self) -> bool {
        let marks = self.tick_marks_if_any();
        marks.is_some_and(|marks| marks.processed.load(Ordering::Relaxed) == self.processed())
    }

    /// Precedes a tick that is marked or skipped.
    pub(super) fn note_tick(&self) {
        let marks = self.tick_marks();
        marks.processed.store(self.processed(), Ordering::Relaxed);
    }

    /// Precedes the handler of a marked message.
    #[cold]
    pub(super) fn note_marked_message(&self, is_ask: bool) {
        let marks = self.tick_marks();
        let processed = self.processed() + 1;
        marks.processed.store(processed, Ordering::Relaxed);
        marks.is_asked.fetch_or(is_ask, Ordering::Relaxed);
    }
}

impl Default for TickMarks {
    fn default() -> Self {
        Self {
            processed: AtomicU64::new(u64::MAX),
            is_asked: AtomicBool::new(false),
        }
    }
}

/// Counts a pipe, a deferred reply or a stream's retry as unfinished work of the system, until it is dropped.
pub(crate) struct Background {
    actor: AnyRef,
    is_of_tick: bool,
}

impl Background {
    pub(crate) fn begin(actor: AnyRef) -> Self {
        let services = actor.base().services();
        services.tally(actor.uid(), Tally::BackgroundBegun);
        let is_of_tick = is_in_tick();
        if is_of_tick {
            services.tally(actor.uid(), Tally::TickWorkBegun);
        }
        Self { actor, is_of_tick }
    }

    pub(crate) fn actor(&self) -> &AnyRef {
        &self.actor
    }
}

impl Drop for Background {
    fn drop(&mut self) {
        let services = self.actor.base().services();
        if self.is_of_tick {
            services.tally(self.actor.uid(), Tally::TickWorkEnded);
        }
        services.tally(self.actor.uid(), Tally::BackgroundEnded);
    }
}
