//! The cost of metrics: asks and tells with and without them, and a scrape of a million actors.
//!
//! Prints the median of five interleaved rounds.
#![allow(
    clippy::disallowed_methods,
    clippy::print_stdout,
    clippy::unwrap_used,
    clippy::indexing_slicing,
    unreachable_pub,
    reason = "a benchmark uses tokio directly and prints"
)]

use std::time::{Duration, Instant};

use akt::prelude::*;
use akt::telemetry::Metrics;

const CALLS: u32 = 1_000_000;
const ACTORS: u32 = 1_000_000;

#[actor(name = "Counter")]
struct Counter(u64);

#[handlers]
impl Counter {
    #[handler]
    pub fn add(&mut self) -> u64 {
        self.0 += 1;
        self.0
    }
}

/// Returns the nanoseconds per ask and per tell.
async fn round(has_metrics: bool) -> [f64; 2] {
    let system = ActorSystem::new("bench").unwrap();
    if has_metrics {
        drop(Metrics::of(&system));
    }
    let counter = system.spawn(Counter(0)).await.unwrap();
    let began = Instant::now();
    for _ in 0..CALLS {
        counter.add().await.unwrap();
    }
    let asks = began.elapsed();
    let began = Instant::now();
    for _ in 0..CALLS {
        counter.add().tell().unwrap();
    }
    assert_eq!(counter.add().await.unwrap(), 2 * u64::from(CALLS) + 1);
    let tells = began.elapsed();
    system.shutdown().await;
    [asks, tells].map(|time| time.as_secs_f64() * 1e9 / f64::from(CALLS))
}

async fn scrapes() {
    let system = ActorSystem::new("bench").unwrap();
    let metrics = Metrics::of(&system);
    for _ in 0..ACTORS {
        let counter = system.spawn(Counter(0)).await.unwrap();
        counter.add().await.unwrap();
    }
    let complete = format!("akt_actors{{kind=\"Counter\"}} {ACTORS}\n");
    let first = Instant::now();
    let mut scanned = None;
    let mut times = Vec::new();
    while times.len() < 200 || scanned.is_none() {
        let began = Instant::now();
        let text = metrics.prometheus();
        times.push(began.elapsed());
        if scanned.is_none() && text.contains(&complete) {
            scanned = Some(first.elapsed());
        }
        tokio::time::sleep(Duration::from_millis(10)).await;
    }
    times.sort();
    let median = times[times.len() / 2];
    let longest = times[times.len() - 1];
    println!("scrape with {ACTORS} actors: median {median:?}, longest {longest:?}");
    println!("background scan: {:?}", scanned.unwrap());
    system.shutdown().await;
}

async fn run() {
    let mut rounds = Vec::new();
    for _ in 0..5 {
        rounds.push([round(false).await, round(true).await]);
    }
    for (column, name) in ["ask", "tell"].into_iter().enumerate() {
        let [off, on] = [0, 1].map(|side| {
            let mut times: Vec<f64> = rounds.iter().map(|round| round[side][column]).collect();
            times.sort_by(f64::total_cmp);
            times[times.len() / 2]
        });
        println!("{name}: {off:.1} ns without metrics, {on:.1} ns with");
    }
    scrapes().await;
}

#[tokio::main(worker_threads = 2)]
async fn main() {
    tokio::spawn(run()).await.unwrap();
}
