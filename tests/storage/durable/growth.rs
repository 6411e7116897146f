//! The store requests per operation do not grow with the size of a grain's work.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use std::time::Duration;

use akt::grain::{Finished, Task, TaskContext};
use akt::persistence::store::{
    EntityId, IndexChange, IndexUpdate, RecordPage, RecordRange, StoreFuture, Write, WriteOutcome,
};
use akt::persistence::{DurableLog, DurableMap};
use akt::wire::KeyBytes;
use akt_tests::support::Seeded;
use akt_tests::wrapper::{Hooks, Observer, Wrapper};

use crate::durable::fixtures::*;

#[message]
struct Job(u64);

impl Task for Job {
    type Owner = Workshop;
    const NAME: &'static str = "Job";

    async fn run(self, task: TaskContext<Self>) -> Finished<Self> {
        let log = task.system().extension::<Log>().unwrap();
        log.add(format!("job {}", self.0));
        task.finish(|workshop| workshop.finish(self.0))
    }
}

/// How a handler takes the entries of a collection, one at a time.
#[message]
#[derive(Debug, Clone, Copy)]
struct Drain {
    pattern: Pattern,
    is_log: bool,
    is_reversed: bool,
}

#[message]
#[derive(Debug, Clone, Copy)]
enum Pattern {
    First,
    /// The first entry stays.
    Second,
    /// Each entry takes one from the middle of the collection with it.
    FirstAndDistant,
}

#[grain(key = u64, name = "Workshop", durable, states(Held, Free))]
#[derive(Default)]
struct Workshop {
    #[index]
    sum: u64,
    #[index]
    last_job: Option<u64>,
    queue: DurableLog<u64>,
    shelves: DurableMap<u64, String>,
}

impl Workshop {
    async fn first_keys(&self, drain: Drain, limit: usize) -> Vec<u64> {
        fn keys<T>(entries: Vec<(u64, T)>) -> Vec<u64> {
            entries.into_iter().map(|(key, _)| key).collect()
        }
        match (drain.is_log, drain.is_reversed) {
            (true, false) => keys(self.queue.range(.., limit).await),
            (true, true) => keys(self.queue.range_rev(.., limit).await),
            (false, false) => keys(self.shelves.range(.., limit).await),
            (false, true) => keys(self.shelves.range_rev(.., limit).await),
        }
    }

    async fn remove(&mut self, drain: Drain, key: u64) {
        if drain.is_log {
            self.queue.remove(key).await.unwrap();
        } else {
            self.shelves.remove(&key).await.unwrap();
        }
    }
}

#[handlers]
impl Workshop {
    /// A delayed task is not claimed by the commit that starts it, like one that has to queue.
    #[handler]
    pub fn order(&mut self, jobs: u64, ctx: &mut Ctx<Self>) {
        for id in 0..jobs {
            ctx.start_task_after(&id.to_string(), secs(1), Job(id));
        }
    }

    #[handler]
    pub fn cancel(&mut self, id: u64, ctx: &mut Ctx<Self>) {
        ctx.cancel_task(&id.to_string());
    }

    #[handler]
    pub fn finish(&mut self, id: u64) {
        self.sum += id;
        self.last_job = (id > 0).then_some(id);
    }

    #[handler]
    pub fn sum(&self) -> u64 {
        self.sum
    }

    /// Appends a digit to the sum.
    #[handler(in = Free)]
    pub fn acquire(&mut self, digit: u64, ctx: &mut Ctx<Self>) {
        self.sum = 10 * self.sum + digit;
        ctx.become_(WorkshopState::Held);
    }

    #[handler]
    pub fn release(&mut self, ctx: &mut Ctx<Self>) {
        ctx.become_(WorkshopState::Free);
    }

    #[handler]
    pub fn fill(&mut self, count: u64) {
        for value in 0..count {
            self.queue.push(value);
        }
        self.shelves = (0..count).map(|key| (key, String::new())).collect();
    }

    /// Takes `count` entries from each end of the queue, one at a time.
    #[handler]
    pub async fn pop(&mut self, count: u64) {
        let end = self.queue.next_position();
        for taken in 0..count {
            assert_eq!(self.queue.range(.., 1).await, [(taken, taken)]);
            self.queue.remove(taken).await;
            let last = end - 1 - taken;
            assert_eq!(self.queue.range_rev(.., 1).await, [(last, last)]);
            self.queue.remove(last).await;
        }
    }

    #[handler]
    pub async fn take_entries(&mut self, drain: Drain, count: u64) {
        let size = self.queue.len();
        let key = |place: u64| {
            if drain.is_reversed {
                size - 1 - place
            } else {
                place
            }
        };
        for taken in 0..count {
            let (expected, removed) = match drain.pattern {
                Pattern::First => (vec![key(taken)], vec![key(taken)]),
                Pattern::Second => (vec![key(0), key(taken + 1)], vec![key(taken + 1)]),
                Pattern::FirstAndDistant => {
                    (vec![key(taken)], vec![key(taken), key(size / 2 + taken)])
                }
            };
            assert_eq!(self.first_keys(drain, expected.len()).await, expected);
            for key in removed {
                self.remove(drain, key).await;
            }
        }
    }

    /// Compares the map with a plain set while it loses runs of entries, and gets some back.
    #[handler]
    pub async fn thin_out(&mut self, seed: u64, size: u64) {
        let mut random = Seeded::from(seed);
        let stored = self.shelves.range(.., usize::MAX).await;
        let mut model: BTreeSet<u64> = stored.into_iter().map(|(key, _)| key).collect();
        for _ in 0..40 {
            let start = random.below(size);
            let run = start..start + random.below(80);
            let removed = self.shelves.remove_range(run.clone(), usize::MAX).await;
            assert_eq!(removed, model.extract_if(run, |_| true).count());
            let added = random.below(size);
            self.shelves.insert(added, String::new()).await;
            model.insert(added);

            for limit in [1, 3, 20, 200] {
                let start = random.below(size);
                let keys = start..start + random.below(size);
                let found = self.shelves.range(keys.clone(), limit).await;
                let expected = model.range(keys.clone()).take(limit);
                assert!(found.iter().map(|(key, _)| key).eq(expected));
                let found = self.shelves.range_rev(keys.clone(), limit).await;
                let expected = model.range(keys).rev().take(limit);
                assert!(found.iter().map(|(key, _)| key).eq(expected));
            }
        }
    }

    /// Compares the map with a plain set under random changes, of which many remove what a range has found.
    #[handler]
    pub async fn rearrange(&mut self, seed: u64) {
        let mut random = Seeded::from(seed);
        let stored = self.shelves.range(.., usize::MAX).await;
        let mut model: BTreeSet<u64> = stored.into_iter().map(|(key, _)| key).collect();
        for _ in 0..200 {
            for added in [random.below(60), random.below(60)] {
                // The cache holds only a part of the map.
                self.shelves.insert(added, "x".repeat(20_000)).await;
                model.insert(added);
            }

            let bound = random.below(60);
            let (found, expected) = match random.below(4) {
                0 => (self.shelves.range(.., 1).await, model.first()),
                1 => (self.shelves.range_rev(.., 1).await, model.last()),
                2 => (
                    self.shelves.range(bound.., 1).await,
                    model.range(bound..).next(),
                ),
                _ => (
                    self.shelves.range_rev(..=bound, 1).await,
                    model.range(..=bound).next_back(),
                ),
            };
            assert_eq!(found.first().map(|(key, _)| key), expected);
            if let Some((key, _)) = found.first() {
                assert!(self.shelves.remove(key).await.is_some());
                model.remove(key);
            }
            assert_eq!(
                self.shelves.contains_key(&bound).await,
                model.contains(&bound)
            );
        }
    }
}

/// Configures a node that adds the name of each request to `log`.
fn observed(store: &MemoryStore, log: &Log) -> akt::node::NodeBuilder {
    let requests = log.clone();
    let observer = Observer(move |request: &'static str| requests.add(request));
    let store = Wrapper::new(Arc::new(store.clone()), observer);
    builder(store)
        .system(|system| system.extension(log.clone()))
        .grain::<Workshop>()
        .task::<Job>()
}

#[tokio::test(start_paused = true)]
async fn claims_of_queued_tasks_share_commits() {
    const JOBS: u64 = 400;
    const CANCELED: u64 = 7;
    let store = MemoryStore::new();
    let log = Log::default();
    let node = observed(&store, &log).start().await.unwrap();
    let workshop = node.grain::<Workshop>(0);
    workshop.order(JOBS).await.unwrap();
    workshop.cancel(CANCELED).await.unwrap();
    store.inject(Fault::SlowCommits(Duration::from_millis(1)));
    let before = store.commits();
    pass(5).await;

    let commits = store.commits() - before;
    assert!(commits < JOBS / 5, "{commits} commits");
    let expected = (0..JOBS).sum::<u64>() - CANCELED;
    assert_eq!(workshop.sum().await.unwrap(), expected);
    for id in 0..JOBS {
        assert_eq!(log.count(&format!("job {id}")), usize::from(id != CANCELED));
    }
}

#[tokio::test(start_paused = true)]
async fn attempts_of_one_grain_share_their_reads() {
    const JOBS: u64 = 400;
    let store = MemoryStore::new();
    let log = Log::default();
    let node = observed(&store, &log).start().await.unwrap();
    let workshop = node.grain::<Workshop>(0);
    workshop.order(JOBS).await.unwrap();
    store.inject(Fault::Slow(Duration::from_millis(1)));
    pass(5).await;

    let reads = log.count("find") as u64;
    assert!(reads < JOBS / 2, "{reads} reads");
    assert_eq!(workshop.sum().await.unwrap(), (0..JOBS).sum::<u64>());
}

#[tokio::test(start_paused = true)]
async fn stash_keeps_its_order_and_does_not_hold_a_repeat() {
    let node = observed(&MemoryStore::new(), &Log::default());
    let node = node.start().await.unwrap();
    let workshop = node.grain::<Workshop>(0);
    workshop.acquire(1).tell().unwrap();
    let keyed = [2, 2].map(|digit| workshop.acquire(digit).idempotency_key("k").into_future());
    let release_twice = async {
        settle().await;
        for digit in 3..6 {
            workshop.acquire(digit).tell().unwrap();
        }
        workshop.release().tell().unwrap();
        workshop.release().tell().unwrap();
    };
    let (replies, ()) = tokio::join!(biased; join_all(keyed), release_twice);
    assert_eq!(replies, [Ok(()), Ok(())]);

    for expected in [12, 123, 1234, 12345] {
        assert_eq!(workshop.sum().await, Ok(expected));
        workshop.release().tell().unwrap();
    }
}

/// Counts the requests for ranges, and the records that they return.
#[derive(Clone, Default)]
struct RangeCounts(Arc<[AtomicUsize; 2]>);

impl Hooks for RangeCounts {
    fn range<'a>(
        &'a self,
        inner: &'a dyn Store,
        range: RecordRange,
    ) -> StoreFuture<'a, RecordPage> {
        Box::pin(async move {
            let page = inner.range(range).await?;
            let [requests, records] = &*self.0;
            requests.fetch_add(1, Ordering::Relaxed);
            records.fetch_add(page.records.len(), Ordering::Relaxed);
            Ok(page)
        })
    }
}

#[tokio::test(start_paused = true)]
async fn range_reads_few_of_the_entries_that_its_handler_has_removed() {
    const TAKEN: usize = 300;
    for pattern in [Pattern::First, Pattern::Second, Pattern::FirstAndDistant] {
        for [is_log, is_reversed] in [[true, true], [true, false], [false, true], [false, false]] {
            let drain = Drain {
                pattern,
                is_log,
                is_reversed,
            };
            let counts = RangeCounts::default();
            let store = Wrapper::new(Arc::new(MemoryStore::new()), counts.clone());
            let node = builder(store).grain::<Workshop>().start().await.unwrap();
            let workshop = node.grain::<Workshop>(0);
            workshop.fill(3 * TAKEN as u64).await.unwrap();
            settle().await;
            workshop.take_entries(drain, TAKEN as u64).await.unwrap();

            let [requests, records] = counts.0.each_ref().map(|it| it.load(Ordering::Relaxed));
            assert!(
                (TAKEN..=2 * TAKEN).contains(&requests),
                "{drain:?}: {requests} requests"
            );
            assert!(records <= 25 * TAKEN, "{drain:?}: {records} records");
        }
    }
}

#[tokio::test(start_paused = true)]
async fn ranges_find_the_entries_between_runs_of_removed_ones() {
    const SIZE: u64 = 1500;
    let node = observed(&MemoryStore::new(), &Log::default());
    let node = node.start().await.unwrap();
    for seed in 1..4 {
        let workshop = node.grain::<Workshop>(seed);
        workshop.fill(SIZE).await.unwrap();
        // The second handler begins before the removals of the first are committed.
        let calls = [seed, seed + 100].map(|seed| workshop.thin_out(seed, SIZE).into_future());
        assert_eq!(join_all(calls).await, [Ok(()), Ok(())]);
    }
}

#[tokio::test(start_paused = true)]
async fn pop_does_not_reread_what_its_handler_has_removed() {
    // The removed entries at each end exceed one page.
    const POPS: usize = 1100;
    let log = Log::default();
    let node = observed(&MemoryStore::new(), &log).start().await.unwrap();
    let workshop = node.grain::<Workshop>(0);
    workshop.fill(3 * POPS as u64).await.unwrap();
    settle().await;
    let before = log.count("range");
    workshop.pop(POPS as u64).await.unwrap();
    assert_eq!(log.count("range") - before, 2 * POPS);
}

#[tokio::test(start_paused = true)]
async fn ranges_find_entries_that_are_inserted_among_removed_ones() {
    let node = observed(&MemoryStore::new(), &Log::default());
    let node = node.start().await.unwrap();
    for seed in 1..5 {
        node.grain::<Workshop>(0).rearrange(seed).await.unwrap();
    }
}

/// More than two pages of grains.
const GRAINS: u64 = 600;

/// Returns a running node whose grains have complete indexes. Grain 0 has no `last_job`.
async fn indexed_workshops(store: &MemoryStore) -> Node {
    let node = observed(store, &Log::default()).start().await.unwrap();
    // The indexes are built in the background.
    pass(60).await;
    for key in 0..GRAINS {
        node.grain::<Workshop>(key).finish(key).await.unwrap();
    }
    node
}

#[tokio::test(start_paused = true)]
async fn schema_check_reads_each_grain_once_and_its_indexes_by_the_page() {
    let store = MemoryStore::new();
    indexed_workshops(&store).await.shutdown().await;

    let log = Log::default();
    observed(&store, &log).check_schema().await.unwrap();
    assert!(log.count("read") >= GRAINS as usize);
    let requests = log.all().len() as u64;
    assert!(requests < GRAINS + GRAINS / 5, "{requests} requests");
}

#[tokio::test(start_paused = true)]
async fn schema_check_finds_one_wrong_entry_among_many() {
    let other_value = || IndexChange::Set(vec![7; 8].into());
    for (key, change) in [
        (0, other_value()),
        (300, other_value()),
        (GRAINS - 1, IndexChange::Remove),
    ] {
        let store = MemoryStore::new();
        indexed_workshops(&store).await.shutdown().await;
        let entity = EntityId::new("Workshop", KeyBytes::of(&key).unwrap().as_slice().to_vec());
        let row = store.read(&entity).await.unwrap().unwrap();
        let mut indexes = store.indexes("Workshop").await.unwrap().into_iter();
        let name = indexes
            .find(|it| it.name.contains("last_job"))
            .unwrap()
            .name;
        let mut write = Write::new(entity, row.epoch, row.sequence);
        write.indexes.push(IndexUpdate { name, change });
        assert_eq!(
            store.commit(vec![write]).await,
            Ok(vec![WriteOutcome::Committed])
        );

        let log = Log::default();
        let error = observed(&store, &log).check_schema().await.unwrap_err();
        let expected = format!("`last_job`, /grain/Workshop/{key} has another value");
        assert!(error.to_string().contains(&expected), "{error}");
        assert!(log.count("read") < GRAINS as usize + 20);
    }
}

/// Changes some grains after a schema check has read their states, and before it reads their entries.
struct WritesBeforeScan {
    node: Node,
    has_written: Arc<AtomicBool>,
}

impl Hooks for WritesBeforeScan {
    fn before(&self, operation: &'static str, _: usize) -> StoreFuture<'_, ()> {
        Box::pin(async move {
            if operation == "scan_index" && !self.has_written.swap(true, Ordering::Relaxed) {
                // A value is added, removed and replaced, and a grain is created.
                for (key, job) in [(0, 5), (1, 0), (2, 5), (GRAINS, 5)] {
                    self.node.grain::<Workshop>(key).finish(job).await.unwrap();
                }
            }
            Ok(())
        })
    }
}

#[tokio::test(start_paused = true)]
async fn schema_check_accepts_entries_that_change_meanwhile() {
    let store = MemoryStore::new();
    let has_written = Arc::<AtomicBool>::default();
    let hooks = WritesBeforeScan {
        node: indexed_workshops(&store).await,
        has_written: Arc::clone(&has_written),
    };
    let checked = builder(Wrapper::new(Arc::new(store), hooks));
    let checked = checked.grain::<Workshop>().task::<Job>();
    checked.check_schema().await.unwrap();
    assert!(has_written.load(Ordering::Relaxed));
}
