//! The store requests per operation do not grow with the size of a grain's work.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use akt::grain::{Finished, Task, TaskContext};
use akt::persistence::{DurableLog, DurableMap};
use akt_tests::support::Seeded;
use akt_tests::wrapper::{Observer, Wrapper};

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

#[grain(key = u64, name = "Workshop", durable)]
#[derive(Default)]
struct Workshop {
    #[index]
    sum: u64,
    queue: DurableLog<u64>,
    shelves: DurableMap<u64, String>,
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
    }

    #[handler]
    pub fn sum(&self) -> u64 {
        self.sum
    }

    #[handler]
    pub fn fill(&mut self, count: u64) {
        for value in 0..count {
            self.queue.push(value);
        }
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

#[tokio::test(start_paused = true)]
async fn schema_check_loads_a_grain_once_for_its_state_and_once_for_its_index() {
    const GRAINS: usize = 100;
    let store = MemoryStore::new();
    let node = observed(&store, &Log::default()).start().await.unwrap();
    // The index is built in the background.
    pass(60).await;
    for key in 0..GRAINS as u64 {
        node.grain::<Workshop>(key).finish(key + 1).await.unwrap();
    }
    node.shutdown().await;

    let log = Log::default();
    observed(&store, &log).check_schema().await.unwrap();
    assert!(log.count("scan_index") > GRAINS, "the index is compared");
    let reads = log.count("read");
    assert!(
        (2 * GRAINS..2 * GRAINS + 20).contains(&reads),
        "{reads} reads"
    );
}
