//! Grain calls and ask timeouts beside a tokio task with a channel, and the memory of idle grains.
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

use akt::Node;
use akt::prelude::*;
use tokio::sync::{mpsc, oneshot};

const CALLS: u64 = 300_000;
const TIMEOUT: Duration = Duration::from_secs(5);

#[grain(key = u64)]
#[derive(Default)]
struct Counter(u64);

#[handlers]
impl Counter {
    #[handler]
    pub fn add(&mut self) -> u64 {
        self.0 += 1;
        self.0
    }
}

/// Runs `$call` for each index, one after the other, and returns millions per second.
macro_rules! rate {
    (|$index:pat_param| $call:expr) => {{
        let began = Instant::now();
        for $index in 0..CALLS {
            $call.await.unwrap();
        }
        CALLS as f64 / began.elapsed().as_secs_f64() / 1e6
    }};
}

async fn round() -> Vec<(&'static str, f64)> {
    let node = start().await;
    let system = node.system();
    let (sender, mut requests) = mpsc::unbounded_channel::<oneshot::Sender<u64>>();
    tokio::spawn(async move {
        let mut counter = Counter(0);
        while let Some(reply) = requests.recv().await {
            reply.send(counter.add()).unwrap();
        }
    });
    let ask_task = || {
        let (reply, receiver) = oneshot::channel();
        sender.send(reply).unwrap();
        receiver
    };
    let actor = system.spawn(Counter(0)).await.unwrap();
    let kept = system.grain::<Counter>(0);
    let rows = vec![
        ("tokio task", rate!(|_| ask_task())),
        (
            "tokio task, timeout",
            rate!(|_| async { tokio::time::timeout(TIMEOUT, ask_task()).await.unwrap() }),
        ),
        ("actor ask", rate!(|_| actor.add())),
        (
            "actor ask, timeout",
            rate!(|_| actor.add().timeout(TIMEOUT)),
        ),
        ("grain, kept reference", rate!(|_| kept.add())),
        (
            "grain by key, 1,000 keys",
            rate!(|key| system.grain::<Counter>(key % 1000).add()),
        ),
        (
            "cold activation",
            rate!(|key| system.grain::<Counter>(key + 1000).add()),
        ),
    ];
    node.shutdown().await;
    rows
}

async fn start() -> Node {
    let builder = Node::builder("bench").read_env(false).handle_signals(false);
    builder.grain::<Counter>().start().await.unwrap()
}

async fn idle_bytes() -> u64 {
    let node = start().await;
    let system = node.system();
    let before = akt_benches::resident_bytes();
    for key in 0..CALLS {
        system.grain::<Counter>(key).add().await.unwrap();
    }
    let bytes = (akt_benches::resident_bytes() - before) / CALLS;
    node.shutdown().await;
    bytes
}

#[tokio::main(worker_threads = 2)]
async fn main() {
    println!(
        "{:28}{} B",
        "idle grain",
        tokio::spawn(idle_bytes()).await.unwrap()
    );
    let mut rounds = Vec::new();
    for _ in 0..5 {
        rounds.push(tokio::spawn(round()).await.unwrap());
    }
    for (row, (name, _)) in rounds[0].iter().enumerate() {
        let mut rates: Vec<_> = rounds.iter().map(|round| round[row].1).collect();
        rates.sort_by(f64::total_cmp);
        println!("{name:28}{:.2} M/s", rates[2]);
    }
}
