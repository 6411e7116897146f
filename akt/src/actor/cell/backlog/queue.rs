//! One queue of the backlog.

use std::collections::VecDeque;

use super::{Deferred, Position, Trigger};

/// The capacity that a queue keeps after a burst.
const KEPT: usize = 64;

/// Deferred messages, sorted by position. Those with the same position stay in the order of arrival.
pub(super) struct Queue<M> {
    entries: VecDeque<Entry<M>>,
}

struct Entry<M> {
    kept: Deferred<M>,
    /// It applies whenever the trigger of this message or of a later one does, so the first entry's covers the queue.
    trigger: Trigger,
}

impl<M> Entry<M> {
    fn position(&self) -> Position {
        self.kept.origin.position
    }
}

impl<M> Default for Queue<M> {
    fn default() -> Self {
        Self {
            entries: VecDeque::new(),
        }
    }
}

impl<M> Queue<M> {
    pub(super) fn len(&self) -> usize {
        self.entries.len()
    }

    pub(super) fn first_position(&self) -> Option<Position> {
        self.entries.front().map(Entry::position)
    }

    pub(super) fn positions(&self) -> impl Iterator<Item = Position> {
        self.entries.iter().map(Entry::position)
    }

    pub(super) fn messages_mut(&mut self) -> impl Iterator<Item = &mut M> {
        self.entries.iter_mut().map(|entry| &mut entry.kept.message)
    }

    pub(super) fn origins_mut(&mut self) -> impl Iterator<Item = &mut super::Origin> {
        self.entries.iter_mut().map(|entry| &mut entry.kept.origin)
    }

    /// Returns a trigger that applies whenever that of any message does, or `None` if there are no messages.
    pub(super) fn trigger(&self) -> Option<Trigger> {
        self.entries.front().map(|entry| entry.trigger)
    }

    /// Inserts a message, usually at the back.
    pub(super) fn push(&mut self, kept: Deferred<M>, trigger: Trigger) {
        let position = kept.origin.position;
        let at = self
            .entries
            .partition_point(|other| other.position() <= position);
        self.insert(at, Entry { kept, trigger });
    }

    fn insert(&mut self, at: usize, mut entry: Entry<M>) {
        if let Some(next) = self.entries.get(at) {
            entry.trigger = entry.trigger.or(next.trigger);
        }
        for earlier in self.entries.range_mut(..at).rev() {
            let trigger = earlier.trigger.or(entry.trigger);
            // The entries before it cover its trigger already.
            if trigger == earlier.trigger {
                break;
            }
            earlier.trigger = trigger;
        }
        self.entries.insert(at, entry);
    }

    pub(super) fn pop(&mut self) -> Option<Deferred<M>> {
        if self.entries.capacity() > KEPT && self.entries.len() < self.entries.capacity() / 8 {
            self.entries.shrink_to(KEPT.max(2 * self.entries.len()));
        }
        self.entries.pop_front().map(|entry| entry.kept)
    }

    /// Adds the messages of `other`. Unless the two queues interleave, it moves only those of the shorter one.
    pub(super) fn merge(&mut self, mut other: Self) {
        if other.entries.is_empty() {
            return;
        }
        if other.precedes(self) {
            std::mem::swap(self, &mut other);
        }
        if !self.precedes(&other) {
            self.interleave(other);
        } else if self.len() < other.len() {
            let older = std::mem::replace(self, other);
            older
                .entries
                .into_iter()
                .rev()
                .for_each(|entry| self.insert(0, entry));
        } else {
            other
                .entries
                .into_iter()
                .for_each(|entry| self.insert(self.len(), entry));
        }
    }

    /// Returns `true` if every message is older than all those of `other`.
    fn precedes(&self, other: &Self) -> bool {
        let last = self.entries.back().map(Entry::position);
        last.zip(other.first_position())
            .is_none_or(|(last, first)| last < first)
    }

    fn interleave(&mut self, mut other: Self) {
        self.entries.append(&mut other.entries);
        // The sort merges two sorted runs in linear time.
        let all = self.entries.make_contiguous();
        all.sort_by_key(Entry::position);

        let mut later: Option<Trigger> = None;
        for entry in all.iter_mut().rev() {
            entry.trigger = later.map_or(entry.trigger, |later| later.or(entry.trigger));
            later = Some(entry.trigger);
        }
    }

    /// Removes and returns the selected messages.
    pub(super) fn extract(&mut self, mut selects: impl FnMut(&Deferred<M>) -> bool) -> Self {
        let (selected, rest) = std::mem::take(&mut self.entries)
            .into_iter()
            .partition(|entry| selects(&entry.kept));
        self.entries = rest;
        Self { entries: selected }
    }

    pub(super) fn into_messages(self) -> VecDeque<Deferred<M>> {
        self.entries.into_iter().map(|entry| entry.kept).collect()
    }
}
