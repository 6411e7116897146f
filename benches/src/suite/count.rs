//! Process-wide counters and actor state that let workloads verify that the work completed.

use std::cell::Cell;
use std::sync::atomic::{AtomicU64, AtomicUsize, Ordering};
use std::time::Duration;

/// Children of each inner actor of the tree in `skynet`.
pub const BRANCHES: u64 = 10;

/// An event counter, sharded to avoid contention.
#[derive(Debug)]
pub struct Count([Shard; 16]);

/// A cache-padded counter.
#[derive(Debug)]
#[repr(align(128))]
struct Shard(AtomicU64);

/// Actors that have started.
pub static STARTED: Count = Count::new();
/// Completed goals: a full batch, a token's last hop, or a finished caller.
pub static DONE: Count = Count::new();
/// Actors that have stopped.
pub static ENDED: Count = Count::new();

impl Count {
    const fn new() -> Self {
        Self([const { Shard(AtomicU64::new(0)) }; 16])
    }

    /// Records one event.
    #[inline]
    pub fn add(&self) {
        static THREADS: AtomicUsize = AtomicUsize::new(0);
        thread_local! {
            static THREAD: Cell<usize> = const { Cell::new(usize::MAX) };
        }
        let thread = THREAD.get();
        let thread = if thread == usize::MAX {
            let next = THREADS.fetch_add(1, Ordering::Relaxed) % 16;
            THREAD.set(next);
            next
        } else {
            thread
        };
        if let Some(shard) = self.0.get(thread) {
            shard.0.fetch_add(1, Ordering::Release);
        }
    }

    /// Returns the current total.
    pub fn now(&self) -> u64 {
        let shards = self.0.iter();
        shards.map(|shard| shard.0.load(Ordering::Acquire)).sum()
    }

    /// Waits until the total reaches `wanted`. If messages were lost, the parent process's timeout
    /// ends the wait.
    ///
    /// # Panics
    /// Panics if the total exceeds `wanted`.
    pub fn wait(&self, wanted: u64) {
        while self.now() < wanted {
            std::thread::sleep(Duration::from_micros(200));
        }
        assert_eq!(self.now(), wanted, "more was done than asked for");
    }
}

/// The state of a counting actor. Sums numbers and increments [`DONE`] after each full batch.
#[derive(Debug)]
pub struct Tally {
    sum: u64,
    left: u32,
    every: u32,
}

impl Tally {
    /// Creates a tally with a batch size of `numbers`.
    pub fn every(numbers: u64) -> Self {
        let every = u32::try_from(numbers).unwrap_or(u32::MAX);
        Self {
            sum: 0,
            left: every,
            every,
        }
    }

    /// Adds a number.
    #[inline]
    pub fn hit(&mut self, value: u64) {
        self.sum = self.sum.wrapping_add(value);
        self.left -= 1;
        if self.left == 0 {
            self.left = self.every;
            DONE.add();
        }
    }

    /// Returns the sum so far.
    #[inline]
    pub fn sum(&self) -> u64 {
        self.sum
    }
}

impl Drop for Tally {
    fn drop(&mut self) {
        ENDED.add();
    }
}

/// The state of a `skynet` actor: its range of leaves and their partial sum.
#[derive(Debug)]
pub struct Branch {
    first: u64,
    leaves: u64,
    sum: u64,
    missing: u64,
}

/// The sum reported by the root.
pub static TOTAL: AtomicU64 = AtomicU64::new(0);

impl Branch {
    /// Creates the node for a range of leaves. A range of one is a leaf.
    pub fn new(first: u64, leaves: u64) -> Self {
        Self {
            first,
            leaves,
            sum: 0,
            missing: BRANCHES,
        }
    }

    /// Returns the leaf's value, or `None` for an inner actor.
    pub fn leaf(&self) -> Option<u64> {
        (self.leaves == 1).then_some(self.first)
    }

    /// Returns the children of an inner actor.
    pub fn children(&self) -> impl Iterator<Item = Self> + Send + use<> {
        let first = self.first;
        let each = self.leaves / BRANCHES;
        (0..BRANCHES).map(move |child| Self::new(first + child * each, each))
    }

    /// Adds a child's sum. Returns the total once all children have reported.
    pub fn add(&mut self, sum: u64) -> Option<u64> {
        self.sum += sum;
        self.missing -= 1;
        (self.missing == 0).then_some(self.sum)
    }

    /// Sends a sum to the parent, or to the workload if this is the root.
    pub fn report<P>(parent: Option<&P>, sum: u64, tell: impl FnOnce(&P, u64)) {
        match parent {
            Some(parent) => tell(parent, sum),
            None => {
                TOTAL.store(sum, Ordering::Release);
                DONE.add();
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::{Branch, Count, Tally};

    #[test]
    fn a_count_sums_up_all_threads() {
        let count = Count::new();
        std::thread::scope(|scope| {
            for _ in 0..20 {
                scope.spawn(|| (0..1000).for_each(|_| count.add()));
            }
        });
        count.wait(20_000);
        assert_eq!(count.now(), 20_000);
    }

    #[test]
    fn a_tally_keeps_the_sum() {
        let mut tally = Tally::every(2);
        (1..=4).for_each(|value| tally.hit(value));
        assert_eq!((tally.sum(), tally.left), (10, 2));
    }

    #[test]
    fn branches_share_all_leaves() {
        let mut top = Branch::new(0, 100);
        let mut sums = top.children().map(|child| {
            let mut child = child;
            let leaves: Vec<_> = child.children().filter_map(|leaf| leaf.leaf()).collect();
            assert_eq!(leaves.len(), 10);
            leaves.into_iter().find_map(|leaf| child.add(leaf))
        });
        let total = sums.find_map(|sum| top.add(sum.expect("ten leaves are all")));
        assert_eq!(total, Some((0..100).sum()));
    }
}
