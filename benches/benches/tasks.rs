//! The cost of durable tasks on the store in `STORE`: `tasks [live] [idle] [BACKLOG...]`.
//!
//! `GRAPHILE` names the script that runs the same workloads on Graphile Worker. Figures are medians of
//! three interleaved rounds.
#![allow(
    clippy::disallowed_methods,
    clippy::print_stdout,
    clippy::unwrap_used,
    unreachable_pub,
    reason = "a benchmark uses tokio directly and prints"
)]

use std::sync::atomic::{AtomicU32, Ordering};
use std::time::{Duration, Instant};

use akt::Node;
use akt::grain::{Finished, Task, TaskContext, TaskLimit};
use akt::prelude::*;
use akt_benches::{percentile, resident_bytes};
use tokio::sync::RwLock;
use tokio::task::JoinSet;

const GRAINS: u32 = 1000;
const CALLERS: u32 = 256;
const LIVE_TASKS: u32 = 20_000;
const PEER_LIVE_JOBS: u32 = 2000;
const PEER_BACKLOG: u32 = 5000;
const IDLE_BACKLOG: u32 = 50_000;
const IDLE_TIME: Duration = Duration::from_secs(65);

/// While it is locked, the running tasks keep all others waiting.
static GATE: RwLock<()> = RwLock::const_new(());
static RESULTS: AtomicU32 = AtomicU32::new(0);

#[message]
#[derive(Debug, Clone, Copy)]
enum Work {
    Write,
    Task,
    LimitedTask,
    /// Two calls, which add and delete a record as a task does.
    Record,
}

#[message]
struct Empty;

impl Task for Empty {
    type Owner = Tally;
    const NAME: &'static str = "Empty";

    async fn run(self, task: TaskContext<Self>) -> Finished<Self> {
        drop(GATE.read().await);
        task.finish(|tally| tally.add(Work::Write))
    }
}

#[message]
struct Limited;

impl Task for Limited {
    type Owner = Tally;
    const NAME: &'static str = "Limited";
    const KEY_LIMIT: TaskLimit = TaskLimit::new()
        .running(8)
        .rate(1000, Duration::from_secs(1));

    async fn run(self, task: TaskContext<Self>) -> Finished<Self> {
        task.finish(|tally| tally.add(Work::Write))
    }
}

#[grain(key = u32, name = "Tally", durable, idle = "20s")]
#[derive(Default)]
struct Tally(u64);

#[handlers]
impl Tally {
    #[handler]
    pub fn add(&mut self, work: Work, ctx: &mut Ctx<Self>) -> u64 {
        self.0 += 1;
        match work {
            Work::Write => drop(RESULTS.fetch_add(1, Ordering::Relaxed)),
            Work::Task => ctx.start_task(&self.0.to_string(), Empty),
            Work::LimitedTask => ctx.start_task(&self.0.to_string(), Limited),
            Work::Record => ctx
                .reminder(&self.0.to_string())
                .once(IDLE_TIME, |tally| tally.total()),
        }
        self.0
    }

    #[handler]
    pub fn cancel(&mut self, reminder: u64, ctx: &mut Ctx<Self>) {
        ctx.cancel_reminder(&reminder.to_string());
        self.add(Work::Write, ctx);
    }

    #[handler]
    pub fn total(&self) -> u64 {
        self.0
    }
}

async fn add_all(node: &'static Node, work: Work, count: u32) {
    RESULTS.store(0, Ordering::Relaxed);
    let callers = (0..CALLERS).map(|first| async move {
        for number in (first..count).step_by(CALLERS as usize) {
            let tally = node.grain::<Tally>(number % GRAINS);
            let total = tally.add(work).await.unwrap();
            if let Work::Record = work {
                tally.cancel(total).await.unwrap();
            }
        }
    });
    JoinSet::from_iter(callers).join_all().await;
}

/// Waits until `count` results are committed, and returns their rate.
async fn rate_since(node: &Node, began: Instant, count: u32) -> f64 {
    while RESULTS.load(Ordering::Relaxed) < count {
        tokio::time::sleep(Duration::from_millis(2)).await;
    }
    // A reply follows the commits of the grain's earlier handlers.
    let reads = (0..GRAINS).map(|key| node.grain::<Tally>(key).total().into_future());
    futures_util::future::try_join_all(reads).await.unwrap();
    assert_eq!(RESULTS.load(Ordering::Relaxed), count);
    f64::from(count) / began.elapsed().as_secs_f64()
}

async fn live(node: &'static Node, work: Work) -> f64 {
    let began = Instant::now();
    add_all(node, work, LIVE_TASKS).await;
    rate_since(node, began, LIVE_TASKS).await
}

async fn drain(node: &'static Node, count: u32) -> f64 {
    let gate = GATE.write().await;
    add_all(node, Work::Task, count).await;
    let began = Instant::now();
    drop(gate);
    rate_since(node, began, count).await
}

fn cpu_seconds() -> f64 {
    let stat = std::fs::read_to_string("/proc/self/stat").unwrap();
    let ticks = stat.split(' ').skip(13).take(2);
    ticks
        .map(|ticks| ticks.parse::<f64>().unwrap() / 100.0)
        .sum()
}

async fn idle(node: &'static Node, url: &str) {
    let (client, connection) = tokio_postgres::connect(url, tokio_postgres::NoTls)
        .await
        .unwrap();
    tokio::spawn(connection);
    let writes = async || -> i64 {
        let query = "SELECT sum(sequence)::bigint FROM akt_entities WHERE kind = 'Tally'";
        client.query_one(query, &[]).await.unwrap().get(0)
    };
    let gate = GATE.write().await;
    add_all(node, Work::Task, IDLE_BACKLOG).await;
    tokio::time::sleep(Duration::from_secs(10)).await;
    let writes_before = writes().await;
    let cpu_before = cpu_seconds();
    tokio::time::sleep(IDLE_TIME).await;
    println!(
        "{IDLE_BACKLOG} tasks, of which {} run, for {IDLE_TIME:?}: {:.3} cores, {} writes, {} active grains, {} MB resident",
        Empty::LIMIT,
        (cpu_seconds() - cpu_before) / IDLE_TIME.as_secs_f64(),
        writes().await - writes_before,
        node.grains().count(),
        resident_bytes() >> 20,
    );
    drop(gate);
    rate_since(node, Instant::now(), IDLE_BACKLOG).await;
}

/// The rates of each row, in the order in which the rows were first measured.
#[derive(Default)]
struct Table(Vec<Row>);

struct Row {
    name: String,
    rates: Vec<f64>,
}

impl Table {
    fn add(&mut self, name: String, rate: f64) {
        match self.0.iter_mut().find(|row| row.name == name) {
            Some(row) => row.rates.push(rate),
            None => self.0.push(Row {
                name,
                rates: vec![rate],
            }),
        }
    }

    fn add_graphile(&mut self, url: &str, workload: &str, jobs: u32) {
        let Ok(script) = std::env::var("GRAPHILE") else {
            return;
        };
        for work in ["empty", "result"] {
            let mut node = std::process::Command::new("node");
            let output = node
                .args([&script, url, workload, work, &jobs.to_string()])
                .output()
                .unwrap();
            assert!(output.status.success(), "{output:?}");
            let rate = String::from_utf8_lossy(&output.stdout)
                .trim()
                .parse()
                .unwrap();
            self.add(format!("Graphile Worker, {workload}, {work}"), rate);
        }
    }
}

#[tokio::main(worker_threads = 2)]
async fn main() {
    let Ok(url) = std::env::var("STORE") else {
        return println!("run this with `benches/slow-postgres`");
    };
    let builder = Node::builder("bench")
        .read_env(false)
        .store(format!("{url}?sslmode=disable"));
    let node = builder
        .grain::<Tally>()
        .task::<Empty>()
        .task::<Limited>()
        .start()
        .await;
    let node = &*Box::leak(Box::new(node.unwrap()));
    let mut table = Table::default();
    for round in 0..3 {
        for argument in std::env::args() {
            add_all(node, Work::Write, GRAINS).await;
            if argument == "live" {
                for work in [Work::Write, Work::Record, Work::Task, Work::LimitedTask] {
                    table.add(format!("{work:?}"), live(node, work).await);
                }
                table.add_graphile(&url, "live", PEER_LIVE_JOBS);
            } else if argument == "idle" && round == 0 {
                idle(node, &url).await;
            } else if let Ok(count) = argument.parse() {
                table.add(format!("Draining {count}"), drain(node, count).await);
                if count == PEER_BACKLOG {
                    table.add_graphile(&url, "drain", count);
                }
            }
        }
    }
    for Row { name, rates } in table.0 {
        println!("{name}: {:.0}/s, of {rates:.0?}", percentile(&rates, 50));
    }
    node.shutdown().await;
}
