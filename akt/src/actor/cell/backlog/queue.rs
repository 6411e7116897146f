//! One queue of the backlog.

use std::collections::VecDeque;

use super::{Deferred, Position};

/// The capacity that a queue keeps after a burst.
const KEPT: usize = 64;

/// Deferred messages, sorted by position. Those with the same position stay in the order of arrival.
pub(super) struct Queue<M>(VecDeque<Deferred<M>>);

impl<M> Default for Queue<M> {
    fn default() -> Self {
        Self(VecDeque::new())
    }
}

impl<M> Queue<M> {
    pub(super) fn len(&self) -> usize {
        self.0.len()
    }

    pub(super) fn first_position(&self) -> Option<Position> {
        self.0.front().map(|entry| entry.origin.position)
    }

    pub(super) fn positions(&self) -> impl Iterator<Item = Position> {
        self.0.iter().map(|entry| entry.origin.position)
    }

    pub(super) fn messages_mut(&mut self) -> impl Iterator<Item = &mut M> {
        self.0.iter_mut().map(|entry| &mut entry.message)
    }

    pub(super) fn origins_mut(&mut self) -> impl Iterator<Item = &mut super::Origin> {
        self.0.iter_mut().map(|entry| &mut entry.origin)
    }

    /// Inserts a message, usually at the back.
    pub(super) fn push(&mut self, kept: Deferred<M>) {
        let position = kept.origin.position;
        let at = self
            .0
            .partition_point(|other| other.origin.position <= position);
        self.0.insert(at, kept);
    }

    pub(super) fn pop(&mut self) -> Option<Deferred<M>> {
        if self.0.capacity() > KEPT && self.0.len() < self.0.capacity() / 8 {
            self.0.shrink_to(KEPT.max(2 * self.0.len()));
        }
        self.0.pop_front()
    }

    pub(super) fn merge(&mut self, mut other: Self) {
        if self.0.is_empty() {
            *self = other;
        } else if !other.0.is_empty() {
            self.0.append(&mut other.0);
            // The sort merges two sorted runs in linear time.
            let all = self.0.make_contiguous();
            all.sort_by_key(|entry| entry.origin.position);
        }
    }

    /// Removes and returns the selected messages.
    pub(super) fn extract(&mut self, selects: impl FnMut(&Deferred<M>) -> bool) -> Self {
        let (selected, rest) = std::mem::take(&mut self.0).into_iter().partition(selects);
        self.0 = rest;
        Self(selected)
    }

    pub(super) fn into_messages(self) -> VecDeque<Deferred<M>> {
        self.0
    }
}
