//! Counts instructions and allocations per operation:
//! `cargo bench --profile cost -p akt-benches --bench cost [-- --check]`.
//!
//! Unlike timings, these counts do not depend on machine load or CPU topology. Each workload runs
//! twice on a single-threaded runtime under valgrind, with different numbers of operations. Taking
//! the difference cancels out process startup and shutdown.
//!
//! The baseline is in `benches/cost.json`. `--check` fails if a cost exceeds it by more than
//! [`MARGIN`], and `--write` updates it. Other arguments select workloads by substring. Without
//! valgrind, the benchmark prints a notice and measures nothing.

#![allow(
    missing_docs,
    unreachable_pub,
    reason = "a bench has no public interface; handlers are `pub` by their meaning"
)]
#![allow(
    clippy::panic,
    clippy::print_stdout,
    clippy::unwrap_used,
    clippy::cast_precision_loss,
    reason = "a bench reports on stdout and stops at the first failure"
)]

use std::collections::BTreeMap;
use std::process::{Command, ExitCode};
use std::time::Duration;

use akt::prelude::*;
use serde::{Deserialize, Serialize};
use tokio::sync::{mpsc, oneshot};

/// The relative increase over the baseline that `--check` allows.
const MARGIN: f64 = 0.05;
/// Absolute instruction tolerance. Hash seeds and page order vary between runs.
const SLACK: f64 = 3.0;

/// Absolute allocation tolerance. The amount of timer-driven work varies between runs.
const RARE: f64 = 0.1;
/// Tolerance for allocation-free workloads, low enough to catch a mailbox that stops reusing
/// blocks.
const NEVER: f64 = 0.01;

/// The cost of one operation.
#[derive(Debug, Clone, Copy, Serialize, Deserialize)]
struct Cost {
    instructions: f64,
    allocations: f64,
}

#[actor]
struct Counter {
    sum: u64,
}

#[handlers]
impl Counter {
    #[handler]
    pub fn add(&mut self, value: u64) {
        self.sum += value;
    }

    #[handler]
    pub fn sum(&self) -> u64 {
        self.sum
    }

    #[handler]
    pub async fn sum_later(&self) -> u64 {
        self.sum
    }

    #[handler(inline)]
    pub fn sum_inline(&self) -> u64 {
        self.sum
    }
}

/// Asks a counter repeatedly from a handler.
#[actor]
struct Asker {
    counter: CounterRef,
}

#[handlers]
impl Asker {
    #[handler]
    pub async fn ask(&mut self, times: u64) -> u64 {
        let mut last = 0;
        for _ in 0..times {
            last = self.counter.sum().await.unwrap();
        }
        last
    }

    #[handler]
    pub async fn ask_inline(&mut self, times: u64) -> u64 {
        let mut last = 0;
        for _ in 0..times {
            last = self.counter.sum_inline().await.unwrap();
        }
        last
    }
}

#[actor]
struct Player {
    done: Option<oneshot::Sender<()>>,
}

#[handlers]
impl Player {
    #[handler]
    pub fn ball(&mut self, back: PlayerRef, hops: u64, ctx: &mut Ctx<Self>) {
        if hops > 0 {
            back.ball(ctx.this(), hops - 1).tell().unwrap();
        } else if let Some(done) = self.done.take() {
            done.send(()).unwrap();
        }
    }
}

async fn counter(system: &ActorSystem) -> CounterRef {
    system.spawn(Counter { sum: 0 }).await.unwrap()
}

async fn tell(system: ActorSystem, times: u64) {
    let counter = counter(&system).await;
    for _ in 0..times / 1000 {
        for value in 0..1000 {
            counter.add(value).tell().unwrap();
        }
        counter.sum().await.unwrap();
    }
}

async fn ask(system: ActorSystem, times: u64) {
    let counter = counter(&system).await;
    for _ in 0..times {
        counter.sum().await.unwrap();
    }
}

/// The baseline for `ask`: a task with a channel, and a `oneshot` for each reply.
#[allow(
    clippy::disallowed_methods,
    reason = "the baseline is a plain tokio task"
)]
async fn ask_tokio(_: ActorSystem, times: u64) {
    let (sender, mut requests) = mpsc::unbounded_channel::<oneshot::Sender<u64>>();
    tokio::spawn(async move {
        while let Some(reply) = requests.recv().await {
            reply.send(0).unwrap();
        }
    });
    for _ in 0..times {
        let (reply, response) = oneshot::channel();
        sender.send(reply).unwrap();
        response.await.unwrap();
    }
}

async fn ask_async(system: ActorSystem, times: u64) {
    let counter = counter(&system).await;
    for _ in 0..times {
        counter.sum_later().await.unwrap();
    }
}

async fn ask_between(system: ActorSystem, times: u64) {
    let counter = counter(&system).await;
    let asker = system.spawn(Asker { counter }).await.unwrap();
    asker.ask(times).await.unwrap();
}

async fn ask_between_inline(system: ActorSystem, times: u64) {
    let counter = counter(&system).await;
    let asker = system.spawn(Asker { counter }).await.unwrap();
    asker.ask_inline(times).await.unwrap();
}

async fn hop(system: ActorSystem, times: u64) {
    let (done, finished) = oneshot::channel();
    let one = system.spawn(Player { done: Some(done) }).await.unwrap();
    let other = system.spawn(Player { done: None }).await.unwrap();
    // After an even number of hops, the ball is back at the first actor.
    one.ball(other.clone(), times).tell().unwrap();
    finished.await.unwrap();
}

async fn spawn(system: ActorSystem, times: u64) {
    let mut kept = Vec::with_capacity(usize::try_from(times).unwrap());
    for _ in 0..times {
        kept.push(counter(&system).await);
    }
    // Exit now to exclude teardown from the cost of a spawn.
    std::process::exit(0);
}

async fn spawn_named(system: ActorSystem, times: u64) {
    let mut kept = Vec::with_capacity(usize::try_from(times).unwrap());
    for number in 0..times {
        let named = system.spawn(Counter { sum: 0 }).name(number.to_string());
        kept.push(named.await.unwrap());
    }
    std::process::exit(0);
}

async fn spawn_and_stop(system: ActorSystem, times: u64) {
    for _ in 0..times {
        let counter = counter(&system).await;
        counter.stop();
        counter.stopped().await;
    }
}

/// Waits only for the last actor to stop.
async fn spawn_then_stop(system: ActorSystem, times: u64) {
    let mut counters = Vec::with_capacity(usize::try_from(times).unwrap());
    for _ in 0..times {
        counters.push(counter(&system).await);
    }
    let last = counters.last().unwrap().clone();
    counters.into_iter().for_each(|counter| counter.stop());
    last.stopped().await;
}

async fn timer(system: ActorSystem, times: u64) {
    let counter = counter(&system).await;
    let scheduler = system.scheduler();
    for _ in 0..times {
        let hour = Duration::from_secs(3600);
        scheduler
            .once(hour, counter.add(1))
            .start()
            .unwrap()
            .cancel();
    }
}

type Workload = fn(&str, u64) -> bool;

/// Runs a workload as a spawned task, because `block_on` would poll the I/O driver on each wakeup.
#[allow(
    clippy::disallowed_methods,
    reason = "a foreign task is what is measured"
)]
async fn on_a_task(work: impl Future<Output = ()> + Send + 'static) {
    tokio::spawn(work).await.unwrap();
}

/// Defines the named workloads, which run on a single thread.
macro_rules! workloads {
    ($($name:literal => $work:ident),* $(,)?) => {
        const NAMES: &[&str] = &[$($name),*];
        const RUN: Workload = |name, times| {
            let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().unwrap();
            runtime.block_on(async {
                // Programs run about fifty times slower under valgrind.
                let builder = ActorSystem::builder("cost").slice(Duration::from_secs(60)).watchdog(None);
                let system = builder.start().unwrap();
                match name {
                    $($name => on_a_task($work(system.clone(), times)).await,)*
                    _ => return false,
                }
                system.shutdown().await;
                true
            })
        };
    };
}

workloads! {
    "tell" => tell,
    "ask" => ask,
    "ask, tokio baseline" => ask_tokio,
    "ask, async handler" => ask_async,
    "ask between actors" => ask_between,
    "ask between actors, inline" => ask_between_inline,
    "ping-pong hop" => hop,
    "spawn" => spawn,
    "spawn named" => spawn_named,
    "spawn and stop" => spawn_and_stop,
    "spawn, and stop later" => spawn_then_stop,
    "timer set and cancelled" => timer,
}

/// Runs `times` operations under a valgrind tool and returns the number after `label` in its
/// output, or `None` if valgrind is missing.
fn ask_valgrind(tool: &[&str], label: &str, workload: &str, times: u64) -> Option<f64> {
    let output = Command::new("valgrind")
        .args(tool)
        .arg(std::env::current_exe().unwrap())
        .args(["--run", workload, &times.to_string()])
        .output()
        .ok()?;
    let log = String::from_utf8_lossy(&output.stderr);
    let said = log.lines().find_map(|line| line.split_once(label));
    let number = said.and_then(|(_, rest)| rest.trim_start_matches([' ', ':']).split(' ').next());
    let number = number.and_then(|number| number.replace(',', "").parse().ok());
    Some(number.unwrap_or_else(|| panic!("valgrind said: {log}")))
}

/// Instructions and allocations of a process that does `times` operations.
fn measure(workload: &str, times: u64) -> Option<Cost> {
    let callgrind = ["--tool=callgrind", "--callgrind-out-file=/dev/null"];
    let memcheck = ["--leak-check=no", "--undef-value-errors=no"];
    Some(Cost {
        instructions: ask_valgrind(&callgrind, "Collected", workload, times)?,
        allocations: ask_valgrind(&memcheck, "total heap usage", workload, times)?,
    })
}

fn cost(workload: &str) -> Option<Cost> {
    let few = 10_000;
    let many = 60_000;
    let before = measure(workload, few)?;
    let after = measure(workload, many)?;
    let each = |few_cost: f64, many_cost: f64| (many_cost - few_cost) / (many - few) as f64;
    Some(Cost {
        instructions: each(before.instructions, after.instructions),
        allocations: each(before.allocations, after.allocations),
    })
}

fn agreed_file() -> std::path::PathBuf {
    std::path::Path::new(env!("CARGO_MANIFEST_DIR")).join("cost.json")
}

fn has_grown(agreed: Cost, now: Cost) -> bool {
    let noise = if agreed.allocations < NEVER / 2.0 {
        NEVER
    } else {
        RARE
    };
    now.instructions > agreed.instructions * (1.0 + MARGIN) + SLACK
        || now.allocations > agreed.allocations * (1.0 + MARGIN) + noise
}

fn main() -> ExitCode {
    let arguments: Vec<String> = std::env::args().skip(1).collect();
    if let [run, workload, times] = arguments.as_slice()
        && run == "--run"
    {
        assert!(
            RUN(workload, times.parse().unwrap()),
            "there is no such workload"
        );
        return ExitCode::SUCCESS;
    }
    let has = |flag: &str| arguments.iter().any(|argument| argument == flag);
    let filters: Vec<_> = arguments
        .iter()
        .filter(|argument| !argument.starts_with("--"))
        .collect();
    let text = std::fs::read(agreed_file()).unwrap_or_else(|_| b"{}".to_vec());
    let mut agreed: BTreeMap<String, Cost> = serde_json::from_slice(&text).unwrap();
    println!(
        "{:<26} {:>12} {:>12} {:>10}",
        "operation", "instructions", "agreed on", "allocated"
    );
    let mut grown = Vec::new();
    for &workload in NAMES {
        if !filters.is_empty()
            && !filters
                .iter()
                .any(|filter| workload.contains(filter.as_str()))
        {
            continue;
        }
        let before = agreed.get(workload).copied();
        let Some(now) = cost(workload) else {
            println!("valgrind is not on this machine: nothing was measured");
            return if has("--check") {
                ExitCode::FAILURE
            } else {
                ExitCode::SUCCESS
            };
        };
        let known = before.map_or_else(
            || "–".to_owned(),
            |cost| format!("{:.0}", cost.instructions),
        );
        println!(
            "{workload:<26} {:>12.0} {known:>12} {:>10.2}",
            now.instructions, now.allocations
        );
        if before.is_none_or(|before| has_grown(before, now)) {
            grown.push(workload);
        }
        if has("--write") {
            agreed.insert(workload.to_owned(), now);
        }
    }
    if has("--write") {
        std::fs::write(
            agreed_file(),
            serde_json::to_string_pretty(&agreed).unwrap() + "\n",
        )
        .unwrap();
    } else if has("--check") && !grown.is_empty() {
        println!(
            "costs more than agreed on in benches/cost.json: {}",
            grown.join(", ")
        );
        return ExitCode::FAILURE;
    }
    ExitCode::SUCCESS
}
