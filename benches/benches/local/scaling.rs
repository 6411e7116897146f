//! Speedup from a second worker, for independent actor pairs and for short-lived actors.
//!
//! Pairs share nothing, so their rate should double. Any shortfall comes from shared dispatcher
//! state, or from other processes when every core has a worker. Short-lived actors share the name
//! registry, the list of root actors, and memory that one worker frees and the other reuses.

use akt::prelude::*;
use akt_benches::now;
use akt_benches::suite::akt::Akt;
use akt_benches::suite::figures::Figures;
use akt_benches::suite::fill::fill;
use akt_benches::suite::frame::runtime_of;
use akt_benches::suite::workloads::run_on;

use crate::workload::{Bench, Results, Workload, one, workload};

pub(crate) fn workloads() -> Vec<Workload> {
    vec![
        workload("scaling: 8 pairs, 1 worker", |bench| {
            pairs(bench, "scaling: 8 pairs, 1 worker", "ping-pong-8", 1)
        }),
        workload("scaling: 8 pairs, 2 workers", |bench| {
            pairs(bench, "scaling: 8 pairs, 2 workers", "ping-pong-8", 2)
        }),
        workload("scaling: 1000 pairs, 1 worker", |bench| {
            pairs(bench, "scaling: 1000 pairs, 1 worker", "ping-pong-1000", 1)
        }),
        workload("scaling: 1000 pairs, 2 workers", |bench| {
            pairs(bench, "scaling: 1000 pairs, 2 workers", "ping-pong-1000", 2)
        }),
        workload("scaling: lives, 1 worker", |bench| {
            one("scaling: lives, 1 worker", lives(bench, 1, false))
        }),
        workload("scaling: lives, 2 workers", |bench| {
            one("scaling: lives, 2 workers", lives(bench, 2, false))
        }),
        workload("scaling: named lives, 1 worker", |bench| {
            one("scaling: named lives, 1 worker", lives(bench, 1, true))
        }),
        workload("scaling: named lives, 2 workers", |bench| {
            one("scaling: named lives, 2 workers", lives(bench, 2, true))
        }),
    ]
}

fn pairs(bench: &Bench, name: &str, workload: &str, workers: usize) -> Results {
    let akt = Akt::on(runtime_of(workers));
    one(name, run_on(&akt, workload, bench.time, 0).unwrap())
}

#[actor]
struct Mayfly;

#[handlers]
impl Mayfly {}

/// Spawns and stops actors in batches of 100 from two tasks. Named actors are also looked up.
fn lives(bench: &Bench, workers: usize, named: bool) -> Figures {
    const TASKS: u64 = 2;
    let akt = Akt::on(runtime_of(workers));
    Figures::rate(fill(bench.time, TASKS * SWARM, |all| {
        let start = now();
        let tasks = [0, 1].map(|task| {
            let system = akt.system.clone();
            akt.runtime.spawn(async move {
                for _ in 0..all / (TASKS * SWARM) {
                    swarm(&system, named.then_some(task)).await;
                }
            })
        });
        for task in tasks {
            akt.runtime.block_on(task).unwrap();
        }
        start.elapsed()
    }))
}

const SWARM: u64 = 100;

async fn swarm(system: &ActorSystem, named: Option<u64>) {
    let mut swarm = Vec::with_capacity(SWARM as usize);
    for number in 0..SWARM {
        swarm.push(match named {
            None => system.spawn(Mayfly).await.unwrap(),
            Some(task) => {
                let name = format!("{task}-{number}");
                system.spawn(Mayfly).name(&name).await.unwrap();
                system.find::<Mayfly>(&name).unwrap()
            }
        });
    }
    swarm.iter().for_each(|mayfly| mayfly.stop());
    for mayfly in swarm {
        mayfly.stopped().await;
    }
}
