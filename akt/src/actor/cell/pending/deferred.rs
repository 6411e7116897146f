//! Queues of messages that were dequeued from the mailbox and deferred, in arrival order.

use std::collections::VecDeque;

use slab::Slab;

use crate::base::numbered::give_memory_back;

/// Where a message that reaches the actor comes from.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(in crate::actor::cell) struct Origin {
    /// The sequence number from `OwnedExtras::next_id`, or 0 if the message was never deferred.
    pub(in crate::actor::cell) place: u64,
    /// The sender, if the message still holds a mailbox permit.
    pub(in crate::actor::cell) room: Option<u64>,
    /// The ID of the timer that produced the message, or 0.
    pub(in crate::actor::cell) timer: u64,
}

impl Origin {
    /// Returns the origin of a just-dequeued message with the permit `room`.
    pub(in crate::actor::cell) fn mailbox(room: Option<u64>) -> Self {
        Self {
            room,
            ..Self::default()
        }
    }
}

/// A message that waits, and where it came from.
pub(crate) struct Deferred<P> {
    pub(in crate::actor::cell) message: P,
    pub(in crate::actor::cell) origin: Origin,
}

impl<P> Deferred<P> {
    /// Creates a deferred message with sequence number `place` and no permit.
    pub(in crate::actor::cell) fn new(message: P, place: u64) -> Self {
        let origin = Origin {
            place,
            ..Origin::default()
        };
        Self { message, origin }
    }
}

/// A queue entry that refers to a message in the slab.
#[derive(Debug, Clone, Copy)]
struct Entry {
    origin: Origin,
    /// The message's slab key.
    at: usize,
}

/// A queue of deferred messages, sorted by sequence number to preserve arrival order.
///
/// All of an actor's queues share one slab. Messages therefore do not move when they change queues,
/// and the queue logic is compiled once instead of per actor type.
#[derive(Debug, Default)]
pub(crate) struct Row(VecDeque<Entry>);

impl Row {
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

    /// Inserts a message in sequence order.
    pub(in crate::actor::cell) fn push<P>(&mut self, messages: &mut Slab<P>, kept: Deferred<P>) {
        let at = messages.insert(kept.message);
        self.insert(Entry {
            origin: kept.origin,
            at,
        });
    }

    /// Inserts an entry, usually at the back.
    fn insert(&mut self, entry: Entry) {
        let place = entry.origin.place;
        let at = self.0.partition_point(|other| other.origin.place <= place);
        self.0.insert(at, entry);
    }

    /// Removes the first message.
    pub(in crate::actor::cell) fn pop<P>(&mut self, messages: &mut Slab<P>) -> Option<Deferred<P>> {
        let Entry { origin, at } = self.0.pop_front()?;
        let message = messages.try_remove(at)?;
        give_memory_back(messages);
        Some(Deferred { message, origin })
    }

    /// Moves the first entry of `other` into this queue. Returns `false` if there is none.
    pub(in crate::actor::cell) fn take_first(&mut self, other: &mut Self) -> bool {
        let first = other.0.pop_front();
        first.map(|first| self.insert(first)).is_some()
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

    /// Removes all messages, with their sequence numbers.
    pub(in crate::actor::cell) fn take_placed<P>(
        self,
        messages: &mut Slab<P>,
    ) -> impl Iterator<Item = (u64, P)> {
        self.0
            .into_iter()
            .filter_map(|entry| Some((entry.origin.place, messages.try_remove(entry.at)?)))
    }

    /// Removes all messages.
    pub(in crate::actor::cell) fn take_all<P>(
        self,
        messages: &mut Slab<P>,
    ) -> impl Iterator<Item = P> {
        self.take_placed(messages).map(|(_, message)| message)
    }
}

#[cfg(all(test, not(akt_loom)))]
mod tests {
    use slab::Slab;

    use super::{Deferred, Row};

    fn row(messages: &mut Slab<u64>, places: &[u64]) -> Row {
        let mut row = Row::default();
        for place in places {
            let mut kept = Deferred::new(*place, *place);
            kept.origin.timer = place % 2;
            row.push(messages, kept);
        }
        row
    }

    #[test]
    fn whatever_order_they_come_back_in_they_leave_by_their_places() {
        let all = &mut Slab::new();
        let mut one = row(all, &[5, 1, 4]);
        one.merge(row(all, &[3, 2]));
        one.merge(row(all, &[]));
        assert_eq!(one.pop(all).map(|kept| kept.message), Some(1));
        let mut none = row(all, &[]);
        none.merge(one);
        assert_eq!((none.len(), none.is_empty()), (4, false));
        let mut other = row(all, &[0]);
        assert!(none.take_first(&mut other) && !none.take_first(&mut other));
        assert_eq!(none.take_all(all).collect::<Vec<_>>(), [0, 2, 3, 4, 5]);
        assert!(all.is_empty());
    }

    #[test]
    fn ticks_are_told_from_messages() {
        let all = &mut Slab::new();
        let mut both = row(all, &[1, 2, 3, 4]);
        let messages = both.without_ticks();
        assert_eq!(messages.take_all(all).collect::<Vec<_>>(), [2, 4]);
        assert_eq!(both.take_all(all).collect::<Vec<_>>(), [1, 3]);
    }
}
