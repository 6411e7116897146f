//! Latency of unrelated work while one actor per worker is flooded.

use std::time::{Duration, Instant};

use akt::prelude::*;
use akt_benches::suite::figures::Figures;
use akt_benches::suite::frame::WORKERS;
use akt_benches::{now, percentile};
use tokio::sync::mpsc::unbounded_channel;

use crate::workload::{Bench, Results, Workload, one, workload};

pub(crate) fn workloads() -> Vec<Workload> {
    vec![
        workload("flood: ask of an idle actor", idle_actor),
        workload("flood: wake-up of a task", foreign_task),
    ]
}

/// Sends itself another message for each that it gets.
#[actor]
struct Flooded {
    seen: u64,
}

#[handlers]
impl Flooded {
    #[handler]
    pub fn again(&mut self, ctx: &Ctx<Self>) {
        self.seen += 1;
        ctx.this().again().tell().unwrap();
    }

    #[handler]
    pub fn seen(&self) -> u64 {
        self.seen
    }
}

/// The pause between samples, which keeps them from affecting each other.
const PAUSE: Duration = Duration::from_micros(100);

fn flood(bench: &Bench) -> Vec<FloodedRef> {
    let flooded: Vec<_> = (0..WORKERS)
        .map(|_| bench.spawn(Flooded { seen: 0 }))
        .collect();
    for _ in 0..1000 {
        for one in &flooded {
            one.again().tell().unwrap();
        }
    }
    flooded
}

/// Checks that the flood lasted for the whole measurement.
fn went_on(bench: &Bench, flooded: Vec<FloodedRef>, took: Duration) {
    for one in flooded {
        let seen = bench.finish(async move { one.seen().await.unwrap() });
        assert!(seen as f64 / took.as_secs_f64() > 1e5, "{seen} in {took:?}");
    }
}

fn latencies(times: &[f64]) -> Figures {
    Figures {
        p50_ns: Some(percentile(times, 50)),
        p99_ns: Some(percentile(times, 99)),
        ..Figures::default()
    }
}

/// Asks an idle actor from an external thread. A runtime thread could run the actor inline and
/// bypass the run queues.
fn idle_actor(bench: &Bench) -> Results {
    let flooded = flood(bench);
    let idle = bench.spawn(Flooded { seen: 7 });
    let start = now();
    let time = bench.time;
    let mut times = Vec::new();
    while start.elapsed() < time {
        let asked = now();
        let seen = bench.akt.runtime.block_on(idle.seen().into_future());
        times.push(asked.elapsed().as_nanos() as f64);
        assert_eq!(seen, Ok(7));
        std::thread::sleep(PAUSE);
    }
    went_on(bench, flooded, start.elapsed());
    one("flood: ask of an idle actor", latencies(&times))
}

/// Wakes an unrelated tokio task from an external thread.
fn foreign_task(bench: &Bench) -> Results {
    let flooded = flood(bench);
    let (sender, mut receiver) = unbounded_channel::<Instant>();
    let start = now();
    let woken = bench.akt.runtime.spawn(async move {
        let mut times = Vec::new();
        while let Some(sent) = receiver.recv().await {
            times.push(sent.elapsed().as_nanos() as f64);
        }
        times
    });
    let mut sent = 0;
    while start.elapsed() < bench.time {
        sender.send(now()).unwrap();
        sent += 1;
        std::thread::sleep(PAUSE);
    }
    drop(sender);
    let times = bench.akt.runtime.block_on(woken).unwrap();
    assert_eq!(times.len(), sent);
    went_on(bench, flooded, start.elapsed());
    one("flood: wake-up of a task", latencies(&times))
}
