//! The store requests per operation do not grow with the size of a grain's work.

use std::sync::Arc;
use std::time::Duration;

use akt::grain::{Finished, Task, TaskContext};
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
