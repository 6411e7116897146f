//! Workloads shared with the `peers` benchmark.

use akt::prelude::*;
use akt_benches::suite::akt::Akt;
use akt_benches::suite::figures::Figures;
use akt_benches::suite::workloads::run;
use akt_benches::{now, per_second, resident_bytes};

use crate::workload::{Bench, Results, Workload, one, workload};

/// The number of idle actors and of Skynet leaves.
const MILLION: u64 = 1_000_000;

pub(crate) fn workloads() -> Vec<Workload> {
    vec![
        workload("tell 1→1", |b| common(b, "tell 1→1", "tell-thread")),
        workload("tell 1→1, task", |b| {
            common(b, "tell 1→1, task", "tell-task")
        }),
        workload("tell 8→1", |b| common(b, "tell 8→1", "tell-8-threads")),
        workload("tell 8→1, tasks", |b| {
            common(b, "tell 8→1, tasks", "tell-8-tasks")
        }),
        workload("ping-pong, 1 pair", |b| {
            common(b, "ping-pong, 1 pair", "ping-pong-1")
        }),
        workload("ping-pong, 8 pairs", |b| {
            common(b, "ping-pong, 8 pairs", "ping-pong-8")
        }),
        workload("ask sequential", |b| common(b, "ask sequential", "ask")),
        workload("ask between actors", |b| {
            common(b, "ask between actors", "ask-actors")
        }),
        workload("ask, 64 in flight", |b| {
            common(b, "ask, 64 in flight", "ask-64")
        }),
        workload("fan-out 1→10 k", |b| {
            common(b, "fan-out 1→10 k", "fan-out")
        }),
        workload("100 k actors × 10", |b| {
            common(b, "100 k actors × 10", "many")
        }),
        workload("ring of 1000, 1 token", |b| {
            common(b, "ring of 1000, 1 token", "ring-1")
        }),
        workload("ring of 1000, 100 tokens", |b| {
            common(b, "ring of 1000, 100 tokens", "ring-100")
        }),
        workload("skynet 1 M", |b| common(b, "skynet 1 M", "skynet")),
        workload("spawn 1 M idle", |b| common(b, "spawn 1 M idle", "spawn")),
        workload("stop 1 M", |b| common(b, "stop 1 M", "stop")),
        workload("spawn 1 M named", spawn_named),
    ]
}

fn common(bench: &Bench, name: &str, workload: &str) -> Results {
    let actors = if workload == "many" {
        MILLION / 10
    } else {
        MILLION
    };
    one(name, run::<Akt>(workload, bench.time, actors).unwrap())
}

#[actor]
struct Idle(u64);

#[handlers]
impl Idle {
    #[handler]
    pub fn get(&self) -> u64 {
        self.0
    }
}

/// Measures the spawn rate and memory of named actors.
fn spawn_named(bench: &Bench) -> Results {
    let system = bench.system().clone();
    let figures = bench.finish(async move {
        let before = resident_bytes();
        let start = now();
        for state in 0..MILLION {
            let named = system.spawn(Idle(state)).name(format!("idle-{state}"));
            named.await.unwrap();
        }
        let rate = per_second(MILLION, start.elapsed());
        let bytes = resident_bytes().saturating_sub(before) as f64 / MILLION as f64;
        let last = system.find::<Idle>("idle-999999").unwrap();
        assert_eq!(last.get().await, Ok(MILLION - 1));
        Figures {
            bytes_per_actor: Some(bytes),
            ..Figures::rate(rate)
        }
    });
    one("spawn 1 M named", figures)
}
