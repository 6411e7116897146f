//! Goodput, latency and memory under overload.
//!
//! `cargo bench --bench overload --no-default-features --features durable -- [SCENARIO…]` runs on
//! SQLite, and on PostgreSQL too under `.ci/services`. Each scenario has a process of its own.
//!
//! A scenario first measures its capacity with closed-loop callers. It then sends calls with a
//! timeout on a fixed schedule, at several multiples of that capacity.
#![allow(
    clippy::cast_possible_truncation,
    clippy::cast_precision_loss,
    clippy::cast_sign_loss,
    clippy::disallowed_methods,
    clippy::print_stdout,
    clippy::unwrap_used,
    unreachable_pub,
    reason = "a benchmark uses tokio directly and prints"
)]

use std::process::Command;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant, SystemTime};

use akt::actor::SendFault;
use akt::grain::{GrainKind, MemoryThreshold};
use akt::prelude::*;
use akt::{Client, Node};
use akt_benches::{percentile, resident_bytes};
use tokio::task::JoinSet;

const CALLERS: usize = 256;
const TIMEOUT: Duration = Duration::from_secs(1);
const PHASE: Duration = Duration::from_secs(8);
const LOADS: [f64; 5] = [0.5, 1.0, 2.0, 5.0, 0.5];

/// The number of keys in the `warm` scenario, and the limit on active grains in all but `keys`.
const WARM_KEYS: u64 = 100_000;
const MANY_KEYS: u64 = 5_000_000;
/// The default threshold of a node that is limited to 512 MB.
const MANY_KEYS_THRESHOLD: MemoryThreshold = MemoryThreshold::Bytes((512 << 20) * 8 / 10);
const REMINDERS: u64 = 1_000_000;

const DEFAULT_SCENARIOS: [&str; 2] = ["new", "cluster"];
const SCENARIOS: [&str; 7] = [
    "new",
    "warm",
    "hot",
    "cluster",
    "client",
    "keys",
    "reminders",
];

static RUNG: AtomicU64 = AtomicU64::new(0);

#[grain(key = u64, name = "Counter", durable)]
#[derive(Default)]
struct Counter(u64);

#[handlers]
impl Counter {
    #[handler]
    pub fn add(&mut self) {
        self.0 += 1;
    }

    /// Keeps its thread busy, so that one grain can be overloaded.
    #[handler]
    pub fn add_slowly(&mut self) {
        let began = Instant::now();
        while began.elapsed() < Duration::from_micros(100) {}
        self.0 += 1;
    }

    #[handler]
    pub fn remind(&mut self, due_in: Duration, ctx: &mut Ctx<Self>) {
        ctx.reminder("ring").once(due_in, |me| me.ring());
    }

    #[handler]
    pub fn ring(&mut self) {
        RUNG.fetch_add(1, Ordering::Relaxed);
    }
}

/// The nodes of a scenario, and how it calls them.
struct Target {
    scenario: String,
    nodes: Vec<Node>,
    client: Option<Client>,
    calls: AtomicU64,
}

impl Target {
    async fn start(scenario: &str, store: &str) -> Self {
        let identity = Identity::development("bench").unwrap();
        let is_networked = matches!(scenario, "cluster" | "client");
        let mut nodes: Vec<Node> = Vec::new();
        let address = |node: &Node| node.cluster().local_node().addr;
        for _ in 0..if scenario == "cluster" { 3 } else { 1 } {
            let mut kind = GrainKind::<Counter>::default();
            if scenario != "keys" {
                kind = kind.max_active(WARM_KEYS as usize);
            }
            let builder = Node::builder("bench").read_env(false).handle_signals(false);
            let mut builder = builder.store(store).grain_kind(kind);
            if scenario == "keys" {
                builder = builder.grains(|grains| grains.memory_threshold(MANY_KEYS_THRESHOLD));
            }
            if is_networked {
                let seeds = nodes.first().map(address);
                builder = builder
                    .listen("127.0.0.1:0")
                    .seeds(seeds)
                    .identity(identity.clone());
            }
            nodes.push(builder.start().await.unwrap());
        }
        let mut client = None;
        if scenario == "client" {
            let builder = Client::builder("bench").contacts(nodes.iter().map(address));
            client = Some(builder.identity(identity).start().await.unwrap());
        }
        Self {
            scenario: scenario.to_owned(),
            nodes,
            client,
            calls: AtomicU64::new(0),
        }
    }

    fn next_grain(&self) -> CounterRef {
        let number = self.calls.fetch_add(1, Ordering::Relaxed);
        let key = match &*self.scenario {
            "warm" => number % WARM_KEYS,
            "hot" => 0,
            _ => number,
        };
        match (
            &self.client,
            self.nodes.get(number as usize % self.nodes.len()),
        ) {
            (Some(client), _) => client.grain::<Counter>(key),
            (None, node) => node.unwrap().grain::<Counter>(key),
        }
    }

    async fn call(&self) -> Result<(), AskError> {
        let grain = self.next_grain();
        if self.scenario == "hot" {
            grain.add_slowly().timeout(TIMEOUT).await
        } else {
            grain.add().timeout(TIMEOUT).await
        }
    }
}

/// Returns the successful calls per second of callers that each make one call at a time.
async fn capacity(target: &'static Target, period: Duration) -> f64 {
    let began = Instant::now();
    let callers = (0..CALLERS).map(|_| async move {
        let mut calls = 0.0;
        while began.elapsed() < period {
            calls += f64::from(target.call().await.is_ok());
        }
        calls
    });
    let calls: f64 = JoinSet::from_iter(callers).join_all().await.iter().sum();
    calls / began.elapsed().as_secs_f64()
}

/// The results of the calls that were sent in one phase.
#[derive(Default)]
struct Results {
    /// Of the successful calls, in milliseconds.
    latencies: Vec<f64>,
    refused: u64,
    failed: u64,
    /// When the last unsuccessful call was sent, from the start of the phase.
    last_error: Duration,
    peak_bytes: u64,
}

/// Sends calls on schedule for one phase, and returns without waiting for them.
async fn offer(target: &'static Target, rate: f64) -> Arc<Mutex<Results>> {
    let results = Arc::new(Mutex::new(Results::default()));
    let began = Instant::now();
    let mut sent = 0;
    while began.elapsed() < PHASE {
        let due = (began.elapsed().as_secs_f64() * rate) as u64;
        for _ in sent..due {
            let results = Arc::clone(&results);
            let scheduled = began.elapsed();
            tokio::spawn(async move {
                let result = target.call().await;
                let mut results = results.lock().unwrap();
                let latency = began.elapsed().saturating_sub(scheduled);
                match result {
                    Ok(()) => return results.latencies.push(latency.as_secs_f64() * 1e3),
                    Err(AskError::NotSent(SendFault::Overloaded)) => results.refused += 1,
                    Err(_) => results.failed += 1,
                }
                results.last_error = results.last_error.max(scheduled);
            });
        }
        if due / 4096 > sent / 4096 {
            let mut results = results.lock().unwrap();
            results.peak_bytes = results.peak_bytes.max(resident_bytes());
        }
        sent = due;
        tokio::time::sleep(Duration::from_millis(1)).await;
    }
    results
}

async fn spike(target: &'static Target) {
    capacity(target, PHASE / 2).await;
    let before = capacity(target, PHASE / 2).await;
    let mut phases = Vec::new();
    for load in LOADS {
        phases.push(offer(target, load * before).await);
    }
    let after = capacity(target, PHASE / 2).await;
    println!("capacity: {before:.0} calls/s before, {after:.0} after");
    println!("load  goodput  refused  failed  p99 ms  last error s  peak MB");
    for (load, results) in LOADS.iter().zip(phases) {
        while Arc::strong_count(&results) > 1 {
            tokio::time::sleep(TIMEOUT / 10).await;
        }
        let results = results.lock().unwrap();
        let share = |calls: f64| calls / PHASE.as_secs_f64() / before;
        println!(
            "{load:4.1} {:8.2} {:8.2} {:7.2} {:7.0} {:13.1} {:8}",
            share(results.latencies.len() as f64),
            share(results.refused as f64),
            share(results.failed as f64),
            percentile(&results.latencies, 99),
            results.last_error.as_secs_f64(),
            results.peak_bytes >> 20,
        );
    }
}

/// Sends to many keys as fast as backpressure allows.
async fn many_keys(target: &'static Target) {
    let began = Instant::now();
    let mut peak_bytes = 0;
    for number in 0..MANY_KEYS {
        target.next_grain().add().send().await.unwrap();
        if number % 4096 == 0 {
            peak_bytes = peak_bytes.max(resident_bytes());
        }
    }
    target.next_grain().add().await.unwrap();
    let seconds = began.elapsed().as_secs_f64();
    println!(
        "{MANY_KEYS} keys in {seconds:.0} s, peak {} MB",
        peak_bytes >> 20
    );
}

/// Makes many reminders fall due together, while calls arrive at half the capacity.
async fn reminders(target: &'static Target) {
    let capacity = capacity(target, PHASE / 2).await;
    let due = SystemTime::now() + Duration::from_secs_f64(2.5 * REMINDERS as f64 / capacity);
    let left = || due.duration_since(SystemTime::now()).unwrap_or_default();
    for _ in 0..REMINDERS {
        target.next_grain().remind(left()).send().await.unwrap();
    }
    tokio::time::sleep(left()).await;
    println!("capacity: {capacity:.0} calls/s\nreminders  goodput  p99 ms  peak MB");
    while RUNG.load(Ordering::Relaxed) < REMINDERS {
        let results = offer(target, capacity / 2.0).await;
        let results = results.lock().unwrap();
        println!(
            "{:9} {:8.2} {:7.0} {:8}",
            RUNG.load(Ordering::Relaxed),
            results.latencies.len() as f64 / PHASE.as_secs_f64() / capacity,
            percentile(&results.latencies, 99),
            results.peak_bytes >> 20,
        );
    }
}

#[tokio::main(worker_threads = 2)]
async fn run(scenario: &str, store: &str) {
    let target = &*Box::leak(Box::new(Target::start(scenario, store).await));
    let scenario = match scenario {
        "keys" => tokio::spawn(many_keys(target)),
        "reminders" => tokio::spawn(reminders(target)),
        _ => tokio::spawn(spike(target)),
    };
    scenario.await.unwrap();
    // Shutting down would only measure how fast grains stop.
    std::process::exit(0);
}

/// Creates an empty schema, and returns a URL that selects it.
#[tokio::main(flavor = "current_thread")]
async fn empty_schema(url: &str) -> String {
    let (client, connection) = tokio_postgres::connect(url, tokio_postgres::NoTls)
        .await
        .unwrap();
    tokio::spawn(connection);
    let statements = "DROP SCHEMA IF EXISTS overload CASCADE; CREATE SCHEMA overload";
    client.batch_execute(statements).await.unwrap();
    format!("{url}?sslmode=disable&options=-csearch_path%3Doverload")
}

fn main() {
    let arguments: Vec<String> = std::env::args().skip(1).collect();
    if let [flag, scenario, store] = arguments.as_slice()
        && flag == "--run"
    {
        return run(scenario, store);
    }
    let is_named = |scenario: &&str| arguments.iter().any(|argument| argument == scenario);
    let mut scenarios: Vec<_> = SCENARIOS.into_iter().filter(is_named).collect();
    if scenarios.is_empty() {
        scenarios.extend(DEFAULT_SCENARIOS);
    }
    for scenario in scenarios {
        let start = |database: &str, store: String| {
            println!("\n{scenario}, {database}");
            let mut child = Command::new(std::env::current_exe().unwrap());
            assert!(
                child
                    .args(["--run", scenario, &store])
                    .status()
                    .unwrap()
                    .success()
            );
        };
        let folder = tempfile::tempdir_in(env!("CARGO_TARGET_TMPDIR")).unwrap();
        start(
            "SQLite",
            format!("sqlite:{}/akt.db", folder.path().display()),
        );
        if let Ok(url) = std::env::var("AKT_TEST_POSTGRES") {
            start("PostgreSQL", empty_schema(&url));
        }
    }
}
