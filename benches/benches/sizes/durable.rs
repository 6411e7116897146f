//! Backlogs, collections, the stash, sagas and the schema check, on SQLite.

use std::time::{Duration, Instant};

use akt::Node;
use akt::grain::{Finished, Task, TaskContext};
use akt::node::NodeBuilder;
use akt::persistence::DurableLog;
use akt::prelude::*;
use akt::saga::{Saga, SagaCtx};
use futures_util::{StreamExt, stream};

use crate::Workload;

pub(crate) const WORKLOADS: &[Workload] = &[
    Workload::new("backlog_tasks", 500, |items| backlog(Work::Tasks, items)),
    Workload::new("backlog_reminders", 500, |items| {
        backlog(Work::Reminders, items)
    }),
    Workload::new("backlog_sends", 500, |items| backlog(Work::Sends, items)),
    Workload::new("log_pop", 500, |entries| pop(entries, 0)),
    Workload::new("log_pop_second", 500, |entries| pop(entries, 1)),
    Workload::new("stash_durable", 100, state_change),
    Workload::new("saga_compensation", 100, compensation),
    Workload::new("check_schema", 1_000, check_schema),
];

#[message]
#[derive(Clone, Copy)]
enum Work {
    Tasks,
    Reminders,
    Sends,
}

#[grain(key = u32, name = "Shop", durable)]
#[derive(Default)]
struct Shop {
    #[index]
    total: u32,
    queue: DurableLog<u32>,
    /// Waits until the total has reached the number.
    #[transient(keep)]
    waiter: Option<(u32, Reply<()>)>,
}

#[handlers]
impl Shop {
    #[handler]
    pub fn add(&mut self, amount: u32) -> u32 {
        self.total += amount;
        if let Some((_, reply)) = self.waiter.take_if(|(total, _)| *total == self.total) {
            reply.ok(());
        }
        self.total
    }

    /// Replies once all `items` have added to the total.
    #[handler]
    pub fn work(&mut self, work: Work, items: u32, reply: Reply<()>, ctx: &mut Ctx<Self>) {
        self.waiter = Some((self.total + items, reply));
        let this = ctx.this();
        for id in 0..items {
            let name = id.to_string();
            match work {
                Work::Tasks => ctx.start_task(&name, Job),
                Work::Reminders => ctx.reminder(&name).once(Duration::ZERO, |me| me.add(1)),
                Work::Sends => ctx.send_durable(this.add(1)),
            }
        }
    }

    #[handler]
    pub fn push(&mut self, entries: u32) {
        for value in 0..entries {
            self.queue.push(value);
        }
    }

    /// Removes entries one at a time, from behind the first `kept`.
    #[handler]
    pub async fn pop(&mut self, entries: u32, kept: u32) {
        let kept = kept as usize;
        for _ in 0..entries {
            let (position, _) = self.queue.range(.., kept + 1).await[kept];
            self.queue.remove(position).await;
        }
    }
}

#[grain(key = u32, name = "Lock", durable, states(Held, Free))]
#[derive(Default)]
struct Lock {
    grants: u32,
}

#[handlers]
impl Lock {
    #[handler(in = Free)]
    pub fn acquire(&mut self, ctx: &mut Ctx<Self>) {
        self.grants += 1;
        ctx.become_(LockState::Held);
    }

    #[handler]
    pub fn release(&mut self, ctx: &mut Ctx<Self>) {
        ctx.become_(LockState::Free);
    }

    #[handler]
    pub fn grants(&self) -> u32 {
        self.grants
    }
}

#[message]
struct Job;

impl Task for Job {
    type Owner = Shop;
    const NAME: &'static str = "Job";

    async fn run(self, task: TaskContext<Self>) -> Finished<Self> {
        task.finish(|shop| shop.add(1))
    }
}

/// Takes this many steps, and then waits to be canceled.
#[message]
struct Order(u32);

impl Saga for Order {
    const NAME: &'static str = "Order";
    type Output = ();
    type Error = String;

    async fn run(self, ctx: &mut SagaCtx) -> Result<(), String> {
        let shop = ctx.grain::<Shop>(0);
        for _ in 0..self.0 {
            ctx.call(shop.add(1)).await;
            ctx.compensate(shop.add(1));
        }
        ctx.sleep(Duration::from_hours(1)).await;
        Ok(())
    }
}

/// Runs `measure` with a node on a new store, and with the builder of another node on that store.
fn on_sqlite(measure: impl AsyncFnOnce(&Node, NodeBuilder) -> Duration) -> Duration {
    let folder = tempfile::tempdir().unwrap();
    let url = format!("sqlite:{}", folder.path().join("store.db").display());
    let builder = || {
        let builder = Node::builder("sizes").read_env(false).handle_signals(false);
        let builder = builder.store(url.as_str());
        let builder = builder.grain::<Shop>().grain::<Lock>();
        builder.task::<Job>().saga::<Order>()
    };
    tokio::runtime::Runtime::new().unwrap().block_on(async {
        let node = builder().start().await.unwrap();
        // The index is built in the background.
        while node.index(Shop::by_total()).all().page(1).await.is_err() {
            tokio::time::sleep(Duration::from_millis(10)).await;
        }
        let time = measure(&node, builder()).await;
        node.shutdown().await;
        time
    })
}

/// One handler begins all items, and each ends with a call to the same grain.
fn backlog(work: Work, items: u32) -> Duration {
    on_sqlite(async |node, _| {
        let shop = node.grain::<Shop>(0);
        shop.add(1).await.unwrap();
        let began = Instant::now();
        shop.work(work, items).await.unwrap();
        began.elapsed() / items
    })
}

/// One handler takes half of the entries of a log.
fn pop(entries: u32, kept: u32) -> Duration {
    on_sqlite(async |node, _| {
        let shop = node.grain::<Shop>(0);
        shop.push(2 * entries).await.unwrap();
        let began = Instant::now();
        shop.pop(entries, kept).await.unwrap();
        began.elapsed() / entries
    })
}

/// A lock passes to the oldest of its stashed requests, and gets a new one.
fn state_change(stashed: u32) -> Duration {
    on_sqlite(async |node, _| {
        let lock = node.grain::<Lock>(0);
        assert_eq!(lock.grants().await, Ok(0));
        (0..stashed).for_each(|_| lock.acquire().tell().unwrap());
        assert_eq!(lock.grants().await, Ok(0));

        let changes = 500;
        let began = Instant::now();
        for _ in 0..changes {
            lock.release().tell().unwrap();
            lock.acquire().tell().unwrap();
        }
        assert_eq!(lock.grants().await, Ok(changes));
        began.elapsed() / changes
    })
}

fn compensation(steps: u32) -> Duration {
    on_sqlite(async |node, _| {
        let saga = node.saga::<Order>("order");
        saga.start(Order(steps)).await.unwrap();
        let shop = node.grain::<Shop>(0);
        while shop.add(0).await.unwrap() < steps {
            tokio::time::sleep(Duration::from_millis(10)).await;
        }
        let began = Instant::now();
        saga.cancel().await.unwrap();
        saga.result().await.unwrap_err();
        let time = began.elapsed();
        assert_eq!(shop.add(0).await.unwrap(), 2 * steps);
        time / steps
    })
}

/// The grains have an index, and their node keeps running.
fn check_schema(grains: u32) -> Duration {
    on_sqlite(async |node, other| {
        let create = |key| async move { node.grain::<Shop>(key).add(1 + key % 10).await.unwrap() };
        let created = stream::iter(0..grains).map(create).buffer_unordered(256);
        created.count().await;
        let began = Instant::now();
        other.check_schema().await.unwrap();
        began.elapsed() / grains
    })
}
