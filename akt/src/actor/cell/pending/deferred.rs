//! Queues of messages that were dequeued from the mailbox and deferred, in arrival order.

use std::collections::VecDeque;

use crate::actor::cell::message::AnyMessage;

/// The capacity that a queue keeps after a burst.
const KEPT: usize = 64;

/// The origin of a message that reaches the actor.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(in crate::actor::cell) struct Origin {
    /// A durable actor has checked its state against the store since the message arrived.
    #[cfg_attr(not(feature = "persistence"), allow(dead_code))]
    pub(in crate::actor::cell) is_verified: bool,
    /// The sequence number from `OwnedExtras::next_id`, or 0 if the message was never deferred.
    pub(in crate::actor::cell) place: u64,
    /// The sender, if the message still holds a mailbox permit.
    pub(in crate::actor::cell) permit: Option<u64>,
    /// The ID of the timer that produced the message, or 0.
    pub(in crate::actor::cell) timer: u64,
}

impl Origin {
    /// Places from this one on mark messages that left the mailbox early. They get a real place only
    /// when they are delivered, so that they stay behind everything that is stashed until then.
    pub(in crate::actor::cell) const AHEAD: u64 = u64::MAX - 1;

    /// Returns the origin of a just-dequeued message with its permit.
    pub(in crate::actor::cell) fn mailbox(permit: Option<u64>) -> Self {
        Self {
            permit,
            ..Self::default()
        }
    }
}

/// A message that waits, and where it came from.
pub(crate) struct Deferred<M = Box<dyn AnyMessage>> {
    pub(in crate::actor::cell) message: M,
    pub(in crate::actor::cell) origin: Origin,
}

impl<M> Deferred<M> {
    /// Creates a deferred message with sequence number `place` and no permit.
    pub(in crate::actor::cell) fn new(message: M, place: u64) -> Self {
        let origin = Origin {
            place,
            ..Origin::default()
        };
        Self { message, origin }
    }
}

/// A queue of deferred messages, sorted by sequence number to preserve arrival order.
pub(crate) struct DeferredQueue<M = Box<dyn AnyMessage>>(VecDeque<Deferred<M>>);

impl<M> Default for DeferredQueue<M> {
    fn default() -> Self {
        Self(VecDeque::new())
    }
}

impl<M> DeferredQueue<M> {
    pub(crate) fn len(&self) -> usize {
        self.0.len()
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Returns the first sequence number.
    pub(in crate::actor::cell) fn first_place(&self) -> Option<u64> {
        self.0.front().map(|entry| entry.origin.place)
    }

    /// Inserts a message in sequence order, usually at the back.
    pub(in crate::actor::cell) fn push(&mut self, kept: Deferred<M>) {
        let place = kept.origin.place;
        let at = self.0.partition_point(|other| other.origin.place <= place);
        self.0.insert(at, kept);
    }

    /// Removes the first message.
    pub(in crate::actor::cell) fn pop(&mut self) -> Option<Deferred<M>> {
        if self.0.capacity() > KEPT && self.0.len() < self.0.capacity() / 8 {
            self.0.shrink_to(KEPT.max(2 * self.0.len()));
        }
        self.0.pop_front()
    }

    /// Merges `other` into this queue in sequence order.
    pub(in crate::actor::cell) fn merge(&mut self, mut other: Self) {
        if self.0.is_empty() {
            *self = other;
        } else if !other.0.is_empty() {
            self.0.append(&mut other.0);
            // The sort merges two sorted runs in linear time.
            let all = self.0.make_contiguous();
            all.sort_by_key(|entry| entry.origin.place);
        }
    }

    /// Removes and returns the messages whose sequence numbers are selected.
    #[cfg(feature = "persistence")]
    pub(in crate::actor::cell) fn extract(&mut self, selects: impl Fn(u64) -> bool) -> Self {
        let all = std::mem::take(&mut self.0).into_iter();
        let (selected, rest) = all.partition(|entry| selects(entry.origin.place));
        self.0 = rest;
        Self(selected)
    }

    /// Removes and returns everything except timer ticks.
    pub(in crate::actor::cell) fn without_ticks(&mut self) -> Self {
        let all = std::mem::take(&mut self.0);
        let (messages, ticks) = all.into_iter().partition(|entry| entry.origin.timer == 0);
        self.0 = ticks;
        Self(messages)
    }

    /// Returns the sequence numbers in order.
    pub(in crate::actor::cell) fn places(&self) -> impl Iterator<Item = u64> {
        self.0.iter().map(|entry| entry.origin.place)
    }

    /// Returns the messages in order.
    pub(in crate::actor::cell) fn messages_mut(
        &mut self,
    ) -> impl DoubleEndedIterator<Item = &mut M> + ExactSizeIterator {
        self.0.iter_mut().map(|entry| &mut entry.message)
    }

    /// Removes all messages.
    pub(in crate::actor::cell) fn take_all(self) -> impl Iterator<Item = Deferred<M>> {
        self.0.into_iter()
    }
}

#[cfg(all(test, not(akt_loom)))]
mod tests {
    use super::{Deferred, DeferredQueue};

    fn row(places: &[u64]) -> DeferredQueue<u64> {
        let mut row = DeferredQueue::default();
        for place in places {
            let mut kept = Deferred::new(*place, *place);
            kept.origin.timer = place % 2;
            row.push(kept);
        }
        row
    }

    fn messages(row: DeferredQueue<u64>) -> Vec<u64> {
        row.take_all().map(|kept| kept.message).collect()
    }

    #[test]
    fn requeued_messages_keep_their_original_order() {
        let mut one = row(&[5, 1, 4]);
        one.merge(row(&[3, 2]));
        one.merge(row(&[]));
        assert_eq!(one.pop().map(|kept| kept.message), Some(1));
        let mut none = row(&[]);
        none.merge(one);
        assert_eq!((none.len(), none.is_empty()), (4, false));
        none.push(Deferred::new(0, 0));
        assert_eq!(messages(none), [0, 2, 3, 4, 5]);
    }

    #[test]
    fn ticks_are_distinguished_from_messages() {
        let mut both = row(&[1, 2, 3, 4]);
        assert_eq!(messages(both.without_ticks()), [2, 4]);
        assert_eq!(messages(both), [1, 3]);
    }
}
