//! Priority and fair queues. They are not synchronized, so sharing one requires a lock.
//!
//! | Queue | Order |
//! |---|---|
//! | [`Priority`] | Highest priority first; FIFO or unspecified within a priority |
//! | [`Fair`] | Round-robin across senders; FIFO for each sender |
//!
//! Both can also hold *marks*, which do not count toward capacity. A mark is dequeued after all
//! earlier entries with the same priority or sender.
//!
//! An entry that was dequeued but cannot be handled yet can be returned to its original position.

use std::cmp::Ordering;
use std::collections::{BTreeSet, BinaryHeap, VecDeque};

use crate::base::numbered::Numbered;

/// A message with its sort key.
struct Ranked<T> {
    priority: u8,
    /// Decreases for new entries, since this is a max-heap, and increases for returned ones.
    age: u64,
    is_mark: bool,
    value: T,
}

impl<T> PartialEq for Ranked<T> {
    fn eq(&self, other: &Self) -> bool {
        self.cmp(other) == Ordering::Equal
    }
}

impl<T> Eq for Ranked<T> {}

impl<T> PartialOrd for Ranked<T> {
    fn partial_cmp(&self, other: &Self) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

impl<T> Ord for Ranked<T> {
    fn cmp(&self, other: &Self) -> Ordering {
        (self.priority, self.age).cmp(&(other.priority, other.age))
    }
}

/// A dequeued value that is being returned to its queue.
pub(crate) struct Returned<T> {
    pub(crate) value: T,
    pub(crate) is_mark: bool,
    /// Used by the priority queue.
    pub(crate) priority: u8,
    /// Used by the fair queue.
    pub(crate) sender: u64,
}

/// The age of the first message, which leaves ample range in both directions.
const MIDDLE: u64 = u64::MAX / 2;

/// A queue that yields the message with the highest priority first.
pub(crate) struct Priority<T> {
    heap: BinaryHeap<Ranked<T>>,
    /// Whether messages of equal priority keep their order.
    stable: bool,
    next_age: u64,
    /// The greatest age, which belongs to the most recently returned entry.
    oldest: u64,
    marks: usize,
}

impl<T> Priority<T> {
    pub(crate) fn new(stable: bool) -> Self {
        Self {
            heap: BinaryHeap::new(),
            stable,
            next_age: MIDDLE,
            oldest: MIDDLE,
            marks: 0,
        }
    }

    pub(crate) fn push(&mut self, priority: u8, value: T) {
        self.insert(priority, self.next_age, value, false);
        if self.stable {
            self.next_age -= 1;
        }
    }

    /// Pushes a mark. Later messages of that priority follow it, even if the queue is not stable.
    pub(crate) fn push_mark(&mut self, priority: u8, value: T) {
        self.next_age -= 1;
        self.insert(priority, self.next_age, value, true);
        self.next_age -= 1;
    }

    /// Returns dequeued entries, in order, ahead of queued entries of the same priority.
    pub(crate) fn take_back(&mut self, returned: Vec<Returned<T>>) {
        for back in returned.into_iter().rev() {
            self.oldest += 1;
            self.insert(back.priority, self.oldest, back.value, back.is_mark);
        }
    }

    fn insert(&mut self, priority: u8, age: u64, value: T, is_mark: bool) {
        self.marks += usize::from(is_mark);
        self.heap.push(Ranked {
            priority,
            age,
            is_mark,
            value,
        });
    }

    pub(crate) fn pop(&mut self) -> Option<T> {
        let first = self.heap.pop()?;
        self.marks -= usize::from(first.is_mark);
        give_memory_back(self.heap.len(), self.heap.capacity(), |room| {
            self.heap.shrink_to(room);
        });
        Some(first.value)
    }

    /// Returns the number of messages, excluding marks.
    pub(crate) fn len(&self) -> usize {
        self.heap.len() - self.marks
    }
}

/// The pseudo-sender of entries that precede all senders. No actor has this ID.
const FIRST: u64 = u64::MAX;

/// A queue that serves senders round-robin.
pub(crate) struct Fair<T> {
    /// Entries that precede those of all senders.
    first: Marked<T>,
    /// Holds only senders with queued entries, so past senders use no memory.
    senders: Numbered<Waiting<T>>,
    /// The same senders, in round-robin order.
    turns: VecDeque<u64>,
}

/// Messages in the order of their arrival, each with whether it is a mark.
pub(crate) type Marked<T> = VecDeque<(T, bool)>;

/// The queued entries of one sender.
struct Waiting<T> {
    queue: Marked<T>,
    marks: usize,
}

impl<T> Default for Waiting<T> {
    fn default() -> Self {
        Self {
            queue: VecDeque::new(),
            marks: 0,
        }
    }
}

impl<T> Fair<T> {
    pub(crate) fn new() -> Self {
        Self {
            first: VecDeque::new(),
            senders: Numbered::default(),
            turns: VecDeque::new(),
        }
    }

    /// Returns the number of messages from `sender`, excluding marks.
    pub(crate) fn len_of(&self, sender: u64) -> usize {
        let waiting = self.senders.get(sender);
        waiting.map_or(0, |waiting| waiting.queue.len() - waiting.marks)
    }

    pub(crate) fn push(&mut self, sender: u64, value: T) {
        self.insert(sender, value, false);
    }

    /// Pushes a mark behind all entries from `sender`.
    pub(crate) fn push_mark(&mut self, sender: u64, value: T) {
        self.insert(sender, value, true);
    }

    /// Pushes an entry ahead of all senders. Such entries keep their order.
    pub(crate) fn push_first(&mut self, value: T) {
        self.first.push_back((value, false));
    }

    /// Returns dequeued entries, in order, to the front of their senders' queues, and restores the
    /// round-robin order.
    pub(crate) fn take_back(&mut self, returned: Vec<Returned<T>>) {
        let mut seen = BTreeSet::new();
        let senders = returned.iter().map(|back| back.sender);
        let mut turns: VecDeque<u64> = senders
            .filter(|sender| *sender != FIRST && seen.insert(*sender))
            .collect();
        turns.extend(self.turns.iter().filter(|sender| !seen.contains(sender)));
        self.turns = turns;
        for back in returned.into_iter().rev() {
            let value = (back.value, back.is_mark);
            if back.sender == FIRST {
                self.first.push_front(value);
            } else if let Some(waiting) = self.waiting(back.sender) {
                waiting.queue.push_front(value);
                waiting.marks += usize::from(back.is_mark);
            }
        }
    }

    fn insert(&mut self, sender: u64, value: T, is_mark: bool) {
        let Some(waiting) = self.waiting(sender) else {
            return;
        };
        let has_turn = !waiting.queue.is_empty();
        waiting.queue.push_back((value, is_mark));
        waiting.marks += usize::from(is_mark);
        if !has_turn {
            self.turns.push_back(sender);
        }
    }

    /// Returns the sender's queue, creating it if necessary.
    fn waiting(&mut self, sender: u64) -> Option<&mut Waiting<T>> {
        if !self.senders.contains(sender) {
            self.senders.insert(sender, Waiting::default());
        }
        self.senders.get_mut(sender)
    }

    /// The next value, and its sender; [`FIRST`] of one that came before all senders.
    pub(crate) fn pop(&mut self) -> Option<(u64, T)> {
        if let Some((first, _)) = self.first.pop_front() {
            if self.first.is_empty() {
                // These entries are few and occur only once in an actor's lifetime.
                self.first = VecDeque::new();
            }
            return Some((FIRST, first));
        }
        let sender = self.turns.pop_front()?;
        let waiting = self.senders.get_mut(sender)?;
        let (value, is_mark) = waiting.queue.pop_front()?;
        waiting.marks -= usize::from(is_mark);
        if waiting.queue.is_empty() {
            self.senders.remove(sender);
        } else {
            self.turns.push_back(sender);
        }
        give_memory_back(self.turns.len(), self.turns.capacity(), |room| {
            self.turns.shrink_to(room);
        });
        Some((sender, value))
    }
}

/// Shrinks a queue that has far more capacity than it needs after a burst.
fn give_memory_back(len: usize, capacity: usize, shrink: impl FnOnce(usize)) {
    /// The capacity that is always retained.
    const KEPT: usize = 64;
    if capacity > KEPT && len < capacity / 8 {
        shrink((len * 2).max(KEPT));
    }
}

#[cfg(test)]
mod tests {
    use super::{Fair, Priority, Returned};

    fn returned<T>(value: T, priority: u8, sender: u64, is_mark: bool) -> Returned<T> {
        Returned {
            value,
            is_mark,
            priority,
            sender,
        }
    }

    #[test]
    fn highest_priority_comes_first_and_ties_keep_order() {
        let mut queue = Priority::new(true);
        for (index, priority) in [0, 2, 1, 2, 0, 1].into_iter().enumerate() {
            queue.push(priority, index);
        }
        let order: Vec<usize> = std::iter::from_fn(|| queue.pop()).collect();
        assert_eq!(order, [1, 3, 2, 5, 0, 4]);
    }

    #[test]
    fn unstable_queue_still_orders_by_priority() {
        let mut queue = Priority::new(false);
        for priority in [3, 1, 2, 3, 0] {
            queue.push(priority, priority);
        }
        let order: Vec<u8> = std::iter::from_fn(|| queue.pop()).collect();
        assert_eq!(order, [3, 3, 2, 1, 0]);
        assert_eq!(queue.len(), 0);
    }

    #[test]
    fn marker_keeps_position_and_uses_no_capacity() {
        for stable in [false, true] {
            let mut queue = Priority::new(stable);
            (0..20).for_each(|value| queue.push(0, value));
            queue.push_mark(0, 100);
            (20..40).for_each(|value| queue.push(0, value));
            queue.push_mark(0, 101);
            queue.push(9, 40);
            assert_eq!(queue.len(), 41, "marks are not counted");
            let order: Vec<u32> = std::iter::from_fn(|| queue.pop()).collect();
            assert_eq!((order[0], order[21], order[42]), (40, 100, 101));
            assert!(order[1..21].iter().all(|value| *value < 20));
            assert_eq!(queue.len(), 0);
        }
    }

    #[test]
    fn fair_queue_orders_marks_per_sender_and_front_pushes_first() {
        let mut queue = Fair::new();
        for (sender, value) in [(1, 'a'), (1, 'b'), (2, 'x')] {
            queue.push(sender, value);
        }
        queue.push_mark(1, '1');
        queue.push(1, 'c');
        queue.push_first('F');
        queue.push_first('G');
        assert_eq!((queue.len_of(1), queue.len_of(2)), (3, 1));
        let order: String = std::iter::from_fn(|| queue.pop())
            .map(|(_, value)| value)
            .collect();
        assert_eq!(order, "FGaxb1c");
        assert_eq!(queue.len_of(1), 0);
    }

    #[test]
    fn senders_are_served_round_robin_and_then_removed() {
        let mut queue = Fair::new();
        for (sender, value) in [(1, 'a'), (1, 'b'), (1, 'c'), (2, 'x'), (3, 'y'), (2, 'z')] {
            queue.push(sender, value);
        }
        assert_eq!(
            (queue.len_of(1), queue.len_of(2), queue.len_of(9)),
            (3, 2, 0)
        );
        let order: Vec<(u64, char)> = std::iter::from_fn(|| queue.pop()).collect();
        let turns = [(1, 'a'), (2, 'x'), (3, 'y'), (1, 'b'), (2, 'z'), (1, 'c')];
        assert_eq!(order, turns);
        assert!(queue.senders.is_empty() && queue.turns.is_empty());
    }

    #[test]
    fn requeued_messages_keep_priority_order() {
        for stable in [false, true] {
            let mut queue = Priority::new(stable);
            for (priority, value) in [(0, 'a'), (0, 'b'), (5, 'x')] {
                queue.push(priority, value);
            }
            queue.push_mark(0, '!');
            let taken: Vec<char> = std::iter::from_fn(|| queue.pop()).collect();
            assert_eq!((taken[0], taken[3]), ('x', '!'));
            queue.push(0, 'c');
            queue.push(5, 'y');
            queue.push(9, 'z');
            let back = taken.iter().map(|value| {
                let priority = if *value == 'x' { 5 } else { 0 };
                returned(*value, priority, 0, *value == '!')
            });
            queue.take_back(back.collect());
            assert_eq!(queue.len(), 6, "marks are not counted");
            let order: String = std::iter::from_fn(|| queue.pop()).collect();
            let before: String = taken[1..].iter().collect();
            assert_eq!(order, format!("zxy{before}c"));
        }
    }

    #[test]
    fn requeued_messages_keep_sender_order() {
        let mut queue = Fair::new();
        queue.push_first('F');
        for (sender, value) in [(1, 'a'), (1, 'b'), (2, 'x'), (3, 'p'), (2, 'y')] {
            queue.push(sender, value);
        }
        queue.push_mark(2, '!');
        let taken: Vec<(u64, char)> = (0..5).filter_map(|_| queue.pop()).collect();
        let back = taken
            .iter()
            .map(|(sender, value)| returned(*value, 0, *sender, false));
        queue.push(4, 'n');
        queue.push(1, 'c');
        queue.take_back(back.collect());
        assert_eq!((queue.len_of(1), queue.len_of(2)), (3, 2));
        let order: String = std::iter::from_fn(|| queue.pop())
            .map(|(_, value)| value)
            .collect();
        assert_eq!(order, "Faxpnbyc!");
        assert!(queue.senders.is_empty() && queue.turns.is_empty());
    }

    #[test]
    fn memory_is_released_after_a_burst() {
        let mut fair = Fair::new();
        let mut sorted = Priority::new(true);
        for value in 0..10_000_u64 {
            fair.push(value, value);
            sorted.push(0, value);
        }
        while fair.pop().is_some() && sorted.pop().is_some() {}
        assert!(fair.turns.capacity() <= 1000 && sorted.heap.capacity() <= 1000);
    }
}
