//! Decides when a batch may start while others are running.
//!
//! On a fast store, a transaction costs mostly CPU time, so only a long queue justifies another.
//! On a slow one, it mostly waits for a disk or a standby. There, a batch starts once it is as large
//! as the running ones, or has waited for the commit time divided by the number of connections.
//! Starting at once would spend all connections on the first requests of a burst.
//!
//! # Safety argument
//!
//! - Writes are fenced by epoch and sequence, so the store may apply batches in any order.
//! - A canceled load must not overtake its successor, whose epoch it would supersede. Loads overlap
//!   only on a slow store, where the batcher holds a request while its entity is in a running batch.
//! - A request waits only while a worker of its own batcher lingers or runs a batch, and then returns to
//!   the queue. So a wrong estimate can cost time, but cannot leave a request waiting forever.

use std::collections::HashSet;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;

use crate::base::time::Instant;
use crate::persistence::store::EntityId;

/// The queue length, per running transaction, that justifies the cost of another on a fast store.
const WORKER_THRESHOLD: usize = 32;

/// The commit time from which a store counts as slow.
const SLOW_COMMIT: Duration = Duration::from_millis(2);

/// The commit time is the shortest in the last two such periods that had a batch.
const PERIOD: Duration = Duration::from_millis(100);

/// Generous estimates of a batch's CPU time, so that a large batch does not look like a slow commit.
const NANOS_PER_REQUEST: usize = 50_000;
const NANOS_PER_BYTE: usize = 20;

/// How a batcher uses the store's limit on concurrent commits.
#[derive(Clone)]
pub(in crate::persistence) enum Concurrency {
    /// One batch at a time.
    Serial,
    /// Up to the limit, if the queue is long.
    Reads,
    /// Half of the limit on a slow store, which leaves connections for reads. Otherwise, serial.
    Loads,
    /// Up to the limit. Counts the running batches of all batchers that use the same connections.
    Commits(Arc<AtomicUsize>),
}

/// A batch that the store is working on.
pub(super) struct Running {
    pub(super) entities: HashSet<EntityId>,
    /// A bit for each slice that it appends to.
    pub(super) slices: u64,
    pub(super) bytes: usize,
    pub(super) since: Instant,
}

impl Running {
    pub(super) fn new(since: Instant) -> Self {
        Self {
            entities: HashSet::new(),
            slices: 0,
            bytes: 0,
            since,
        }
    }
}

pub(super) struct Schedule {
    concurrency: Concurrency,
    store_limit: usize,
    running: Vec<Arc<Running>>,
    shortest: Duration,
    previous_shortest: Duration,
    period_end: Instant,
}

impl Schedule {
    pub(super) fn new(concurrency: Concurrency, store_limit: usize, now: Instant) -> Self {
        Self {
            concurrency,
            store_limit,
            running: Vec::new(),
            shortest: Duration::ZERO,
            previous_shortest: Duration::ZERO,
            period_end: now,
        }
    }

    fn commit_time(&self) -> Duration {
        self.shortest.min(self.previous_shortest)
    }

    /// Returns `true` if the store is slow, and the next batch would overlap another.
    pub(super) fn is_pacing(&self) -> bool {
        matches!(
            self.concurrency,
            Concurrency::Loads | Concurrency::Commits(_)
        ) && self.commit_time() >= SLOW_COMMIT
            && !self.running.is_empty()
    }

    fn limit(&self) -> usize {
        let limit = self.store_limit.max(1);
        match self.concurrency {
            Concurrency::Reads | Concurrency::Commits(_) => limit,
            Concurrency::Loads if self.is_pacing() => limit.div_ceil(2),
            Concurrency::Loads | Concurrency::Serial => 1,
        }
    }

    pub(super) fn is_full(&self) -> bool {
        let running = match &self.concurrency {
            Concurrency::Commits(shared) if self.is_pacing() => shared.load(Ordering::Relaxed),
            _ => self.running.len(),
        };
        running >= self.limit()
    }

    /// Returns `true` if another worker would start a batch, or set the timer for one.
    pub(super) fn needs_worker(&self, workers: usize, queued: usize, has_timer: bool) -> bool {
        if workers >= self.limit() {
            false
        } else if self.is_pacing() {
            queued > 0 && !self.is_full() && (!has_timer || self.fills_batch(queued))
        } else {
            queued > workers * WORKER_THRESHOLD
        }
    }

    fn fills_batch(&self, queued: usize) -> bool {
        let requests: usize = self.running.iter().map(|batch| batch.entities.len()).sum();
        queued * self.running.len() >= requests
    }

    /// Returns how much longer `queued` requests should wait for others, if the first has `waited`.
    pub(super) fn delay(&self, queued: usize, waited: Duration) -> Duration {
        if !self.is_pacing() || self.fills_batch(queued) {
            return Duration::ZERO;
        }
        let limit = u32::try_from(self.limit()).unwrap_or(u32::MAX);
        (self.commit_time() / limit).saturating_sub(waited)
    }

    pub(super) fn is_running(&self, entity: &EntityId) -> bool {
        self.running
            .iter()
            .any(|batch| batch.entities.contains(entity))
    }

    pub(super) fn is_appending(&self, slices: u64) -> bool {
        self.running.iter().any(|batch| batch.slices & slices != 0)
    }

    pub(super) fn start(&mut self, batch: Running) -> Arc<Running> {
        debug_assert!(
            !matches!(self.concurrency, Concurrency::Loads)
                || !batch.entities.iter().any(|entity| self.is_running(entity)),
            "two loads of one entity overlap"
        );
        if let Concurrency::Commits(shared) = &self.concurrency {
            shared.fetch_add(1, Ordering::Relaxed);
        }
        let batch = Arc::new(batch);
        self.running.push(Arc::clone(&batch));
        batch
    }

    pub(super) fn finish(&mut self, batch: &Arc<Running>, store_limit: usize, now: Instant) {
        self.running.retain(|other| !Arc::ptr_eq(other, batch));
        if let Concurrency::Commits(shared) = &self.concurrency {
            shared.fetch_sub(1, Ordering::Relaxed);
        }
        self.store_limit = store_limit;
        let work = batch.entities.len() * NANOS_PER_REQUEST + batch.bytes * NANOS_PER_BYTE;
        let sample = (now - batch.since).saturating_sub(Duration::from_nanos(work as u64));
        if now >= self.period_end {
            self.previous_shortest = std::mem::replace(&mut self.shortest, sample);
            self.period_end = now + PERIOD;
        } else {
            self.shortest = self.shortest.min(sample);
        }
    }
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;
    use std::time::Duration;

    use super::{Concurrency, EntityId, PERIOD, Running, Schedule};
    use crate::base::time::{self, Instant};

    fn batch(size: usize, since: Instant) -> Running {
        let mut batch = Running::new(since);
        let entities = (0..size).map(|key| EntityId::new("kind", key.to_string()));
        batch.entities.extend(entities);
        batch
    }

    /// Returns a schedule with one running batch, after two that took these `millis`.
    fn measured(concurrency: Concurrency, size: usize, millis: [u64; 2]) -> Schedule {
        let mut now = time::now();
        let mut schedule = Schedule::new(concurrency, 4, now);
        for duration in millis.map(Duration::from_millis) {
            let running = schedule.start(batch(size, now));
            schedule.finish(&running, 4, now + duration);
            now += 2 * PERIOD;
        }
        schedule.start(batch(size, now));
        schedule
    }

    fn commits() -> Concurrency {
        Concurrency::Commits(Arc::default())
    }

    #[test]
    fn fast_store_needs_a_long_queue() {
        let with_outlier = measured(commits(), 1, [1, 50]);
        let with_large_batches = measured(commits(), 500, [20, 20]);
        for schedule in [with_outlier, with_large_batches] {
            assert!(!schedule.needs_worker(1, 32, false));
            assert!(schedule.needs_worker(1, 33, false));
            assert!(schedule.delay(1, Duration::ZERO).is_zero());
        }
    }

    #[test]
    fn small_batch_waits_for_a_part_of_a_slow_commit() {
        let schedule = measured(commits(), 20, [13, 13]);
        assert_eq!(schedule.delay(19, Duration::ZERO), Duration::from_millis(3));
        assert!(schedule.delay(19, Duration::from_millis(3)).is_zero());
        assert!(schedule.delay(20, Duration::ZERO).is_zero());
    }

    #[test]
    fn loads_overlap_only_on_a_slow_store() {
        assert!(measured(Concurrency::Loads, 1, [1, 1]).is_full());
        assert!(!measured(Concurrency::Loads, 1, [10, 10]).is_full());
    }

    #[test]
    fn batchers_share_the_limit_but_each_may_run_one_batch() {
        let shared = commits();
        let mut writes = measured(shared.clone(), 1, [10, 10]);
        let transactions = measured(shared.clone(), 1, [10, 10]);
        for _ in 0..2 {
            assert!(!transactions.is_full());
            writes.start(batch(1, time::now()));
        }
        assert!(transactions.is_full());
        assert!(!Schedule::new(shared, 4, time::now()).is_full());
    }
}
