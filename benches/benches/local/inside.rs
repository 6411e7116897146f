//! Throughput of stashing and of handlers that sleep.

use std::time::Duration;

use akt::prelude::*;
use akt_benches::now;
use akt_benches::suite::count::DONE;
use akt_benches::suite::fill::fill;

use crate::workload::{Bench, Results, Workload, rate, workload};

pub(crate) fn workloads() -> Vec<Workload> {
    vec![
        workload("stash + unstash", stash),
        workload("10 k actors await timers", naps),
    ]
}

/// Messages stashed per batch, which is the default stash capacity.
const STASH: u64 = 1024;

/// Stashes messages while it is closed.
#[actor]
struct Gate {
    open: bool,
    handled: u64,
}

#[handlers]
impl Gate {
    #[handler]
    pub fn pass(&mut self, value: u64, ctx: &mut Ctx<Self>) {
        if self.open {
            self.handled += 1;
        } else {
            let me = ctx.this();
            assert!(ctx.stash(me.pass(value)).is_ok(), "there is room");
        }
    }

    #[handler]
    pub fn open(&mut self, ctx: &mut Ctx<Self>) -> usize {
        self.open = true;
        ctx.unstash_all()
    }

    #[handler]
    pub fn close(&mut self) -> u64 {
        self.open = false;
        self.handled
    }
}

/// Stashes, unstashes and handles messages.
fn stash(bench: &Bench) -> Results {
    let per_second = fill(bench.time, STASH, |messages| {
        let gate = bench.spawn(Gate {
            open: false,
            handled: 0,
        });
        bench.finish(async move {
            let start = now();
            for round in 1..=messages / STASH {
                for value in 0..STASH {
                    gate.pass(value).tell().unwrap();
                }
                assert_eq!(gate.open().await, Ok(STASH as usize));
                assert_eq!(gate.close().await, Ok(round * STASH));
            }
            start.elapsed()
        })
    });
    rate("stash + unstash", per_second)
}

/// Sleeps in its handler.
#[actor]
struct Sleeper;

#[handlers]
impl Sleeper {
    #[handler]
    #[allow(
        clippy::disallowed_methods,
        reason = "any future may stand here, and tokio's timer is what most wait for"
    )]
    pub async fn nap(&mut self) {
        tokio::time::sleep(Duration::from_millis(1)).await;
        DONE.add();
    }
}

/// Counts one-millisecond sleeps in the handlers of many concurrent actors.
fn naps(bench: &Bench) -> Results {
    const ACTORS: u64 = 10_000;
    let system = bench.system().clone();
    let sleepers = bench.finish(async move {
        let mut sleepers = Vec::new();
        for _ in 0..ACTORS {
            sleepers.push(system.spawn(Sleeper).await.unwrap());
        }
        sleepers
    });
    let per_second = fill(bench.time, ACTORS, |naps| {
        let goal = DONE.now() + naps;
        let sleepers = sleepers.clone();
        let start = now();
        bench.task(async move {
            for _ in 0..naps / ACTORS {
                for sleeper in &sleepers {
                    sleeper.nap().tell().unwrap();
                }
            }
        });
        DONE.wait(goal);
        start.elapsed()
    });
    rate("10 k actors await timers", per_second)
}
