//! A broadcast to 5,000 WebSockets, beside plain axum, and the store traffic of idle sockets.
//!
//! Each server is a child process, so that its memory can be measured. The benchmark needs a limit of
//! 8,192 open files. The arguments `broadcast` and `idle` select a part.
#![allow(
    clippy::disallowed_methods,
    clippy::print_stdout,
    clippy::unwrap_used,
    unreachable_pub,
    reason = "a benchmark uses tokio directly and prints"
)]

mod clients;
mod server;
mod with_akt;
mod with_axum;

use std::time::{Duration, Instant};

use akt_benches::{median, per_second, selected};
use tokio::runtime::Builder;
use tokio::time::sleep;

use crate::clients::{Clients, Topic};
use crate::server::{Framework, Request, Server};

const SOCKETS: u32 = 5000;
const BURST: u32 = 16;
const ROUNDS: usize = 3;
const PERIOD: Duration = Duration::from_millis(1500);

/// Longer than a subscription's lease, so it includes a renewal.
const IDLE_PERIOD: Duration = Duration::from_secs(11);

struct Sample {
    framework: Framework,
    single_rate: f64,
    burst_rate: f64,
    idle_bytes: f64,
    loaded_bytes: f64,
}

/// Returns the deliveries per second, with `count` broadcasts in flight.
async fn rate(server: &mut Server, clients: &Clients, count: u32) -> f64 {
    let start = Instant::now();
    let mut deliveries = 0;
    while start.elapsed() < PERIOD {
        server.ask(Request::Broadcast(count)).await;
        clients.wait_for(count * SOCKETS).await;
        deliveries += u64::from(count * SOCKETS);
    }
    per_second(deliveries, start.elapsed())
}

async fn measure(framework: Framework) -> Sample {
    let mut server = Server::start(framework).await;
    let before = server.ask(Request::Memory).await;
    let per_socket = |bytes: u64| bytes.saturating_sub(before) as f64 / f64::from(SOCKETS);
    let topic = match framework {
        Framework::Akt => Topic::Tokens,
        Framework::Axum | Framework::TunedAxum => Topic::Implicit,
    };
    let clients = Clients::connect(server.port, topic).await;
    let sample = Sample {
        framework,
        idle_bytes: per_socket(server.ask(Request::Memory).await),
        single_rate: rate(&mut server, &clients, 1).await,
        burst_rate: rate(&mut server, &clients, BURST).await,
        loaded_bytes: per_socket(server.ask(Request::Memory).await),
    };
    clients.close().await;
    server.stop().await;
    sample
}

fn print_row(name: &str, samples: &[Sample], figure: fn(&Sample) -> f64) {
    let of = |framework: Framework| {
        let own = samples.iter().filter(|one| one.framework == framework);
        median(&own.map(figure).collect::<Vec<_>>())
    };
    let akt = of(Framework::Akt);
    let plain = of(Framework::Axum);
    let tuned = of(Framework::TunedAxum);
    println!(
        "| {name} | {akt:.0} | {plain:.0} | {tuned:.0} | {:.2} | {:.2} |",
        akt / plain,
        akt / tuned
    );
}

async fn broadcast() {
    let mut samples = Vec::new();
    for _ in 0..ROUNDS {
        for framework in [Framework::Akt, Framework::Axum, Framework::TunedAxum] {
            samples.push(measure(framework).await);
        }
    }
    println!("| | akt | axum | Tuned axum | Ratio to axum | Ratio to tuned |");
    println!("|---|--:|--:|--:|--:|--:|");
    print_row(
        "Deliveries per second, one broadcast at a time",
        &samples,
        |one| one.single_rate,
    );
    print_row(&format!("In bursts of {BURST}"), &samples, |one| {
        one.burst_rate
    });
    print_row("Bytes per socket, before the broadcasts", &samples, |one| {
        one.idle_bytes
    });
    print_row("After the broadcasts", &samples, |one| one.loaded_bytes);
}

async fn idle_operations(server: &mut Server) -> u64 {
    // Once the rooms have passivated, any call to them reads the store.
    sleep(Duration::from_secs(3)).await;
    let before = server.ask(Request::StoreOperations).await;
    sleep(IDLE_PERIOD).await;
    server.ask(Request::StoreOperations).await - before
}

/// A node polls for reminders anyway, so one without sockets is the baseline.
async fn idle() {
    let mut empty = Server::start(Framework::Akt).await;
    let mut watched = Server::start(Framework::Akt).await;
    let clients = Clients::connect(watched.port, Topic::View).await;
    clients.wait_for(SOCKETS).await;
    let (without, with) = tokio::join!(idle_operations(&mut empty), idle_operations(&mut watched));
    clients.close().await;
    empty.stop().await;
    watched.stop().await;
    println!("\nStore operations in {IDLE_PERIOD:?}: {with} with idle sockets, {without} without");
}

fn main() {
    if let Some(framework) = Framework::of_this_process() {
        let runtime = Builder::new_multi_thread()
            .worker_threads(2)
            .enable_all()
            .build()
            .unwrap();
        runtime.block_on(server::run(framework));
        return;
    }
    let runtime = Builder::new_current_thread().enable_all().build().unwrap();
    let parts = selected(&["broadcast", "idle"]);
    if parts.contains(&"broadcast") {
        runtime.block_on(broadcast());
    }
    if parts.contains(&"idle") {
        runtime.block_on(idle());
    }
}
