//! The rate of short sagas, and the time of long ones.
//!
//! Runs on SQLite, and on PostgreSQL too under `.ci/services`. Prints the median of three
//! interleaved rounds. With the argument `waiting`, it measures the memory of a million sagas that
//! wait for a signal instead.
#![allow(
    clippy::disallowed_methods,
    clippy::print_stdout,
    clippy::unwrap_used,
    unreachable_pub,
    reason = "a benchmark uses tokio directly and prints"
)]

use std::sync::atomic::{AtomicU64, Ordering};
use std::time::{Duration, Instant};

use akt::Node;
use akt::prelude::*;
use akt::saga::{Saga, SagaCtx, SagaSignal};
use akt_benches::{percentile, resident_bytes};
use tokio::task::JoinSet;

const WAITING: u64 = 1_000_000;
const GRAINS: u64 = 1000;
const CALLERS: u64 = 256;
const PERIOD: Duration = Duration::from_secs(2);

#[grain(key = u64, name = "Tally", durable)]
#[derive(Default)]
struct Tally(u64);

#[handlers]
impl Tally {
    #[handler]
    pub fn add(&mut self, amount: u64) -> u64 {
        self.0 += amount;
        self.0
    }
}

#[message(name = "Steps")]
struct Steps {
    first: u64,
    count: u64,
}

impl Saga for Steps {
    const NAME: &'static str = "Steps";
    type Output = ();
    type Error = String;

    async fn run(self, ctx: &mut SagaCtx) -> Result<(), String> {
        for key in self.first..self.first + self.count {
            ctx.call(ctx.grain::<Tally>(key % GRAINS).add(1)).await;
        }
        Ok(())
    }
}

#[message(name = "Approval")]
struct Approval;

impl SagaSignal for Approval {
    const NAME: &'static str = "approval";
}

impl Saga for Approval {
    const NAME: &'static str = "Approval";
    type Output = ();
    type Error = String;

    async fn run(self, ctx: &mut SagaCtx) -> Result<(), String> {
        let approval = ctx.receive_within::<Self>(Duration::from_hours(72)).await;
        approval.map(drop).ok_or_else(|| "timed out".to_owned())
    }
}

fn next() -> u64 {
    static NEXT: AtomicU64 = AtomicU64::new(0);
    NEXT.fetch_add(1, Ordering::Relaxed)
}

async fn write(node: &Node) {
    node.grain::<Tally>(next() % GRAINS).add(1).await.unwrap();
}

async fn saga(node: &Node, count: u64) {
    let first = next();
    let saga = node.saga(first.to_string());
    saga.start(Steps { first, count }).await.unwrap();
    saga.result().await.unwrap();
}

/// Returns how often closed-loop callers complete `work` in a second.
async fn rate<F>(work: impl Fn() -> F + Copy + Send + 'static) -> f64
where
    F: Future<Output = ()> + Send,
{
    let began = Instant::now();
    let callers = (0..CALLERS).map(|_| async move {
        let mut count = 0.0;
        while began.elapsed() < PERIOD {
            work().await;
            count += 1.0;
        }
        count
    });
    let count: f64 = JoinSet::from_iter(callers).join_all().await.iter().sum();
    count / began.elapsed().as_secs_f64()
}

async fn seconds(node: &Node, steps: u64) -> f64 {
    let began = Instant::now();
    saga(node, steps).await;
    began.elapsed().as_secs_f64()
}

async fn measure(database: &str, store: String) {
    let builder = Node::builder("bench").read_env(false).store(store);
    let node = builder.grain::<Tally>().saga::<Steps>().start().await;
    let node = &*Box::leak(Box::new(node.unwrap()));
    let mut figures: [Vec<f64>; 4] = Default::default();
    for _ in 0..3 {
        let [writes, sagas, short, long] = &mut figures;
        writes.push(rate(move || write(node)).await);
        sagas.push(rate(move || saga(node, 3)).await);
        short.push(seconds(node, 100).await);
        long.push(seconds(node, 1000).await);
    }
    let [writes, sagas, short, long] = figures.map(|figures| percentile(&figures, 50));
    let share = 100.0 * sagas / writes;
    println!("{database}: {sagas:.0} sagas/s of 3 steps, {share:.1} % of {writes:.0} writes/s");
    let ratio = long / short;
    println!(
        "{database}: 100 steps in {short:.2} s, 1,000 in {long:.2} s, {ratio:.1} times as long"
    );
    node.shutdown().await;
}

async fn measure_waiting(store: String) {
    let builder = Node::builder("bench").read_env(false).store(store);
    let node = builder.saga::<Approval>().start().await;
    let node = &*Box::leak(Box::new(node.unwrap()));
    let report = |sagas: u64| {
        let active = node.grains().count_by_kind().values().sum::<usize>();
        let megabytes = resident_bytes() >> 20;
        println!("{sagas} waiting: {active} in memory, {megabytes} MB resident");
        active
    };
    let callers = (0..CALLERS).map(|_| async move {
        while let id @ ..WAITING = next() {
            node.saga(id.to_string()).start(Approval).await.unwrap();
            if id % (WAITING / 4) == 0 {
                report(id);
            }
        }
    });
    JoinSet::from_iter(callers).join_all().await;
    while report(WAITING) > 0 {
        tokio::time::sleep(5 * PERIOD).await;
    }
    node.shutdown().await;
}

#[tokio::main(worker_threads = 2)]
async fn main() {
    let folder = tempfile::tempdir_in(env!("CARGO_TARGET_TMPDIR")).unwrap();
    let path = folder.path().join("akt.db");
    let sqlite = format!("sqlite:{}", path.display());
    if std::env::args().any(|argument| argument == "waiting") {
        return measure_waiting(sqlite).await;
    }
    measure("SQLite", sqlite).await;
    if let Ok(url) = std::env::var("AKT_TEST_POSTGRES") {
        measure("PostgreSQL", format!("{url}?sslmode=disable")).await;
    }
}
