//! One queue of the backlog.

use std::collections::VecDeque;

use super::{Deferred, Position};

/// The capacity that a queue keeps after a burst.
const KEPT: usize = 64;

/// Deferred messages, sorted by position. Those with the same position stay in the order of arrival.
pub(super) struct Queue<M> {
    messages: VecDeque<Deferred<M>>,
    /// A mask of behavior states. In any other state, delivering the messages would only defer them again.
    states: u64,
}

pub(super) const ALL_STATES: u64 = u64::MAX;

impl<M> Default for Queue<M> {
    fn default() -> Self {
        Self {
            messages: VecDeque::new(),
            states: 0,
        }
    }
}

impl<M> Queue<M> {
    pub(super) fn len(&self) -> usize {
        self.messages.len()
    }

    pub(super) fn first_position(&self) -> Option<Position> {
        self.messages.front().map(|entry| entry.origin.position)
    }

    pub(super) fn positions(&self) -> impl Iterator<Item = Position> {
        self.messages.iter().map(|entry| entry.origin.position)
    }

    pub(super) fn messages_mut(&mut self) -> impl Iterator<Item = &mut M> {
        self.messages.iter_mut().map(|entry| &mut entry.message)
    }

    pub(super) fn origins_mut(&mut self) -> impl Iterator<Item = &mut super::Origin> {
        self.messages.iter_mut().map(|entry| &mut entry.origin)
    }

    /// Returns `true` if there are messages, and all of them are known to wait for other behavior states.
    pub(super) fn waits_in(&self, state: u8) -> bool {
        !self.messages.is_empty() && (self.states >> state) & 1 == 0
    }

    /// Inserts a message, usually at the back. It must be delivered in each of `states`.
    pub(super) fn push(&mut self, kept: Deferred<M>, states: u64) {
        if self.messages.is_empty() {
            self.states = 0;
        }
        self.states |= states;
        let position = kept.origin.position;
        let at = self
            .messages
            .partition_point(|other| other.origin.position <= position);
        self.messages.insert(at, kept);
    }

    pub(super) fn pop(&mut self) -> Option<Deferred<M>> {
        if self.messages.capacity() > KEPT && self.messages.len() < self.messages.capacity() / 8 {
            self.messages.shrink_to(KEPT.max(2 * self.messages.len()));
        }
        self.messages.pop_front()
    }

    pub(super) fn merge(&mut self, mut other: Self) {
        if self.messages.is_empty() {
            *self = other;
        } else if !other.messages.is_empty() {
            self.states |= other.states;
            self.messages.append(&mut other.messages);
            // The sort merges two sorted runs in linear time.
            let all = self.messages.make_contiguous();
            all.sort_by_key(|entry| entry.origin.position);
        }
    }

    /// Removes and returns the selected messages.
    pub(super) fn extract(&mut self, selects: impl FnMut(&Deferred<M>) -> bool) -> Self {
        let (selected, rest) = std::mem::take(&mut self.messages)
            .into_iter()
            .partition(selects);
        self.messages = rest;
        Self {
            messages: selected,
            states: self.states,
        }
    }

    pub(super) fn into_messages(self) -> VecDeque<Deferred<M>> {
        self.messages
    }
}
