//! The cost of idempotency keys, in writes and in activations.
//!
//! Runs on SQLite, and on PostgreSQL too under `.ci/services`. Prints the median of five
//! interleaved rounds.
#![allow(
    clippy::disallowed_methods,
    clippy::print_stdout,
    clippy::unwrap_used,
    clippy::indexing_slicing,
    unreachable_pub,
    reason = "a benchmark uses tokio directly and prints"
)]

use std::sync::atomic::{AtomicU64, Ordering};
use std::time::{Duration, Instant};

use akt::Node;
use akt::prelude::*;
use tokio::task::JoinSet;

const GRAINS: u64 = 200;
const CALLERS: u64 = 256;
const PERIOD: Duration = Duration::from_secs(1);

/// The keys that a busy grain has stored before it is measured.
const STORED_KEYS: u64 = 1025;

#[grain(key = String, name = "Till", durable)]
#[derive(Default)]
struct Till(u64);

#[handlers]
impl Till {
    #[handler]
    pub fn charge(&mut self, amount: u64) -> u64 {
        self.0 += amount;
        self.0
    }

    #[handler]
    pub fn stop(&self, ctx: &mut Ctx) {
        ctx.stop();
    }
}

fn next() -> u64 {
    static NEXT: AtomicU64 = AtomicU64::new(0);
    NEXT.fetch_add(1, Ordering::Relaxed)
}

/// Goes through the grains round-robin.
fn grain() -> u64 {
    static NEXT: AtomicU64 = AtomicU64::new(0);
    NEXT.fetch_add(1, Ordering::Relaxed) % GRAINS
}

/// Returns a key that sorts at a random place, as a UUID does.
fn new_key() -> String {
    format!("{:032x}", next().wrapping_mul(0x9e37_79b9_7f4a_7c15))
}

async fn keyed(node: &Node, grain: String) {
    let till = node.grain::<Till>(grain);
    till.charge(1).idempotency_key(new_key()).await.unwrap();
}

async fn fill(node: &Node, grain: String, keys: u64) {
    let till = node.grain::<Till>(grain);
    for _ in 0..keys {
        till.charge(1).idempotency_key(new_key()).tell().unwrap();
    }
    till.charge(1).await.unwrap();
}

/// Returns the calls per second of `callers` tasks that each make one call at a time.
async fn rate<F: Future + Send>(callers: u64, call: impl Fn() -> F + Copy + Send + 'static) -> f64 {
    let began = Instant::now();
    let tasks = (0..callers).map(|_| async move {
        let mut calls = 0.0;
        while began.elapsed() < PERIOD {
            call().await;
            calls += 1.0;
        }
        calls
    });
    let calls: f64 = JoinSet::from_iter(tasks).join_all().await.iter().sum();
    calls / began.elapsed().as_secs_f64()
}

async fn round(node: &'static Node, round: u64) -> Vec<(&'static str, f64)> {
    let full = move || keyed(node, format!("full {}", grain()));
    let young = move || keyed(node, format!("young {round} {}", grain()));
    let hot = move || keyed(node, "hot".to_owned());
    let first = move || keyed(node, format!("first {}", next()));
    let activation = async |grain: &'static str| {
        let stop = move || async move { node.grain::<Till>(grain.into()).stop().await.unwrap() };
        1e6 / rate(1, stop).await
    };
    // A grain that has stayed active since its first key never looks one up.
    for grain in 0..GRAINS {
        let till = node.grain::<Till>(format!("full {grain}"));
        till.stop().await.unwrap();
    }
    vec![
        (
            "writes/s, reactivated busy grains",
            rate(CALLERS, full).await,
        ),
        ("writes/s, new grains", rate(CALLERS, young).await),
        ("writes/s, one grain", rate(CALLERS, hot).await),
        ("writes/s, a grain's first", rate(CALLERS, first).await),
        ("µs, one caller", 1e6 / rate(1, full).await),
        ("µs, activation, no keys", activation("none").await),
        ("µs, activation, 1,025 keys", activation("some").await),
        ("µs, activation, 20,000 keys", activation("many").await),
    ]
}

async fn measure(name: &str, url: String) {
    let builder = Node::builder("bench").read_env(false).handle_signals(false);
    let node = builder.store(url).grain::<Till>().start().await.unwrap();
    let node = &*Box::leak(Box::new(node));
    for grain in 0..GRAINS {
        fill(node, format!("full {grain}"), STORED_KEYS).await;
    }
    for (grain, keys) in [
        ("hot", STORED_KEYS),
        ("none", 0),
        ("some", STORED_KEYS),
        ("many", 20_000),
    ] {
        fill(node, grain.to_owned(), keys).await;
    }
    let mut rounds = Vec::new();
    for number in 0..5 {
        rounds.push(round(node, number).await);
    }
    node.shutdown().await;
    println!("{name}");
    for (row, (name, _)) in rounds[0].iter().enumerate() {
        let mut values: Vec<_> = rounds.iter().map(|round| round[row].1).collect();
        values.sort_by(f64::total_cmp);
        println!("{:9.0} {name}", values[2]);
    }
}

#[tokio::main(worker_threads = 2)]
async fn main() {
    let folder = tempfile::tempdir_in(env!("CARGO_TARGET_TMPDIR")).unwrap();
    measure(
        "SQLite",
        format!("sqlite:{}/akt.db", folder.path().display()),
    )
    .await;
    if let Ok(url) = std::env::var("AKT_TEST_POSTGRES") {
        measure("PostgreSQL", url + "?sslmode=disable").await;
    }
}
