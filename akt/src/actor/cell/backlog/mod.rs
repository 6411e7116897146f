//! The messages that have left the mailbox and wait to be handled, and the order in which they are.
//!
//! ```text
//!   mailbox ──┬──▶ handler ◀─┬── Ready ◀─┬── Stashed      by `ctx.unstash()`
//!             │              │           ├── WrongState   when the behavior state changes
//!             │              │           └── StoredCall   when the behavior state changes
//!             │              ├── BehindExclusive          when no exclusive request remains
//!             │              └── InFlightLimit            when the actor is below the limit
//!             └──▶ AfterDrain                             never handled
//! ```
//!
//! There is one queue for each [`Reason`]. A message gets a [`Position`] when it is first deferred,
//! which preserves the order however often it is deferred again. The backlog sees neither the cell nor
//! the inside of a message, and runs no user code.
//!
//! A state change makes all of `WrongState` ready. If the actor changes its state again before it has
//! handled them, and the rest can only wait, they [return at once](Backlog::defer_ready). A message's
//! [`Trigger`] says when it can do more than wait.
//!
//! `Stashed` and `WrongState` share the stash limit. Other messages from the mailbox keep their
//! permits, so the mailbox's capacity, if any, bounds them. A deferred reminder or durable send is
//! never dropped while the actor runs: it would be read from the store again, after later ones. Only
//! the oldest are read, which bounds their number.

mod origin;
mod queue;
#[cfg(test)]
mod tests;
mod trigger;

use std::collections::{BTreeSet, VecDeque};

use super::message::AnyMessage;
use crate::base::time::Instant;
use queue::Queue;

pub(super) use origin::{Deferred, Origin, Position};
pub(super) use trigger::Trigger;

/// Why a message is in the backlog.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Reason {
    /// It is handled before the mailbox.
    Ready,
    /// It was passed to `ctx.stash(…)`.
    Stashed,
    /// Its handler does not run in the current behavior state.
    WrongState,
    /// Like `WrongState`, for a stored call that waits outside the stash, because that is full or its
    /// handler does not use it. It remains in the store, so it does not prevent passivation.
    StoredCall,
    /// An exclusive request is in flight.
    BehindExclusive,
    /// Its handler defers the reply, and the actor is at its in-flight limit.
    InFlightLimit,
    /// It arrived after a drain began.
    AfterDrain,
}

pub(super) struct Backlog<M = Box<dyn AnyMessage>> {
    ready: Queue<M>,
    stashed: Queue<M>,
    wrong_state: Queue<M>,
    stored_calls: Queue<M>,
    behind_exclusive: Queue<M>,
    at_in_flight_limit: Queue<M>,
    after_drain: Queue<M>,
}

impl<M> Default for Backlog<M> {
    fn default() -> Self {
        Self {
            ready: Queue::default(),
            stashed: Queue::default(),
            wrong_state: Queue::default(),
            stored_calls: Queue::default(),
            behind_exclusive: Queue::default(),
            at_in_flight_limit: Queue::default(),
            after_drain: Queue::default(),
        }
    }
}

impl<M> Backlog<M> {
    #[inline]
    fn queue(&self, reason: Reason) -> &Queue<M> {
        match reason {
            Reason::Ready => &self.ready,
            Reason::Stashed => &self.stashed,
            Reason::WrongState => &self.wrong_state,
            Reason::StoredCall => &self.stored_calls,
            Reason::BehindExclusive => &self.behind_exclusive,
            Reason::InFlightLimit => &self.at_in_flight_limit,
            Reason::AfterDrain => &self.after_drain,
        }
    }

    #[inline]
    fn queue_mut(&mut self, reason: Reason) -> &mut Queue<M> {
        match reason {
            Reason::Ready => &mut self.ready,
            Reason::Stashed => &mut self.stashed,
            Reason::WrongState => &mut self.wrong_state,
            Reason::StoredCall => &mut self.stored_calls,
            Reason::BehindExclusive => &mut self.behind_exclusive,
            Reason::InFlightLimit => &mut self.at_in_flight_limit,
            Reason::AfterDrain => &mut self.after_drain,
        }
    }

    #[inline]
    pub(super) fn count(&self, reason: Reason) -> usize {
        self.queue(reason).len()
    }

    #[inline]
    pub(super) fn has(&self, reason: Reason) -> bool {
        self.count(reason) > 0
    }

    /// Returns the number of messages that count against the stash limit.
    pub(super) fn in_stash(&self) -> usize {
        self.stashed.len() + self.wrong_state.len()
    }

    /// Returns the number of messages that count as part of the mailbox.
    pub(super) fn waiting(&self) -> usize {
        self.ready.len()
            + self.behind_exclusive.len()
            + self.at_in_flight_limit.len()
            + self.after_drain.len()
    }

    /// Returns `true` if a message will be handled without a handler having to release it. A drain
    /// waits for those.
    pub(super) fn has_unhandled(&self) -> bool {
        self.has(Reason::Ready)
            || self.has(Reason::BehindExclusive)
            || self.has(Reason::InFlightLimit)
    }

    /// Returns `true` if a message at `position` would overtake one that waits for `reason`.
    pub(super) fn has_older(&self, reason: Reason, position: Position) -> bool {
        let first = self.queue(reason).first_position();
        first.is_some_and(|first| position.is_new() || first < position)
    }

    /// Returns the positions of the messages that count against the stash limit.
    pub(super) fn positions_in_stash(&self) -> BTreeSet<Position> {
        let all = self.stashed.positions().chain(self.wrong_state.positions());
        all.collect()
    }

    pub(super) fn defer(&mut self, message: Deferred<M>, reason: Reason) {
        debug_assert!(
            !message.origin.position.is_new(),
            "a deferred message has a position"
        );
        self.queue_mut(reason).push(message, Trigger::ALWAYS);
    }

    /// Defers a message for [`Reason::WrongState`] whose delivery has no effect unless `trigger` applies.
    pub(super) fn defer_until(&mut self, message: Deferred<M>, trigger: Trigger) {
        self.wrong_state.push(message, trigger);
    }

    /// Returns `true` if the next messages are ready ones that all wait for other states than `state`, and
    /// have not expired.
    pub(super) fn can_defer_ready(&self, state: u8, now: impl FnOnce() -> Instant) -> bool {
        let trigger = self.ready.trigger();
        trigger.is_some_and(|trigger| !trigger.applies(state, now))
            && !self.has(Reason::BehindExclusive)
    }

    /// Has the effect of delivering those messages. Returns `false`, and moves none, if the stash would exceed `limit`.
    pub(super) fn defer_ready(&mut self, limit: usize) -> bool {
        let fits = self.in_stash() + self.ready.len() <= limit;
        if fits {
            self.wrong_state.merge(std::mem::take(&mut self.ready));
        }
        fits
    }

    /// Makes all messages ready that wait for `reason`, and returns their number.
    pub(super) fn release(&mut self, reason: Reason) -> usize {
        let released = std::mem::take(self.queue_mut(reason));
        let count = released.len();
        self.ready.merge(released);
        count
    }

    /// Makes the oldest stashed message ready. Returns `false` if there is none.
    pub(super) fn unstash_oldest(&mut self) -> bool {
        let Some(oldest) = self.stashed.pop() else {
            return false;
        };
        self.ready.push(oldest, Trigger::ALWAYS);
        true
    }

    /// Removes the oldest message that is ready, or that only waited for an exclusive request which
    /// has ended.
    pub(super) fn next(&mut self, is_exclusive: bool) -> Option<Deferred<M>> {
        if !is_exclusive
            && let Some(resumed) = self.behind_exclusive.first_position()
            && self
                .ready
                .first_position()
                .is_none_or(|ready| resumed < ready)
        {
            return self.behind_exclusive.pop();
        }
        self.ready.pop()
    }

    /// Removes the oldest message that waits at the in-flight limit.
    pub(super) fn next_at_in_flight_limit(&mut self) -> Option<Deferred<M>> {
        self.at_in_flight_limit.pop()
    }

    /// Removes the messages that wait for `reason`, and returns them in order.
    pub(super) fn take(&mut self, reason: Reason) -> VecDeque<Deferred<M>> {
        std::mem::take(self.queue_mut(reason)).into_messages()
    }

    /// Makes every message ready for a new state, unless it came after a drain. Removes and returns
    /// the ticks, because timers end with the state that set them.
    pub(super) fn reset(&mut self) -> VecDeque<Deferred<M>> {
        for reason in [
            Reason::BehindExclusive,
            Reason::InFlightLimit,
            Reason::WrongState,
            Reason::StoredCall,
            Reason::Stashed,
        ] {
            self.release(reason);
        }
        let ticks = self.ready.extract(|entry| entry.origin.timer != 0);
        ticks.into_messages()
    }
}

/// What a durable actor needs to look ahead, and to undo a step.
impl<M> Backlog<M> {
    /// Returns the ready messages in order.
    pub(super) fn ready_mut(&mut self) -> impl Iterator<Item = &mut M> {
        self.ready.messages_mut()
    }

    /// Precedes a check of the store, which then serves all ready messages.
    pub(super) fn mark_ready_as_verified(&mut self) {
        self.ready
            .origins_mut()
            .for_each(|origin| origin.is_verified = true);
    }

    /// Returns the IDs of the messages that wait for `reason`.
    pub(super) fn ids(&self, reason: Reason) -> impl Iterator<Item = u64> {
        self.queue(reason).positions().filter_map(Position::id)
    }

    /// Goes back to when the messages `stashed` were stashed, and `last_id` was the latest ID. Removes
    /// and returns those that have been stashed or made ready since.
    pub(super) fn restore_stash(
        &mut self,
        stashed: &BTreeSet<u64>,
        last_id: u64,
    ) -> VecDeque<Deferred<M>> {
        let id = |entry: &Deferred<M>| entry.origin.position.id();
        let unstashed = self
            .ready
            .extract(|entry| id(entry).is_some_and(|id| stashed.contains(&id) || id > last_id));
        self.stashed.merge(unstashed);
        let added = self
            .stashed
            .extract(|entry| id(entry).is_some_and(|id| id > last_id));
        added.into_messages()
    }
}
