//! Ask and tell throughput for each routing strategy, with four routees.

use std::time::Duration;

use akt::pattern::router::{Router, Routing};
use akt::prelude::*;
use akt_benches::now;
use akt_benches::suite::fill::fill;

use crate::workload::{Bench, Results, Workload, rate, workload};

pub(crate) fn workloads() -> Vec<Workload> {
    vec![
        workload("router: round robin", |b| {
            tells(b, "router: round robin", Routing::RoundRobin)
        }),
        workload("router: random", |b| {
            tells(b, "router: random", Routing::Random)
        }),
        workload("router: least mailbox", |b| {
            tells(b, "router: least mailbox", Routing::LeastMailbox)
        }),
        workload("router: consistent hash", |b| {
            tells(b, "router: consistent hash", Routing::ConsistentHash)
        }),
        workload("router: bounded hash", |b| {
            tells(
                b,
                "router: bounded hash",
                Routing::BoundedHash { factor: 1.25 },
            )
        }),
        workload("router: broadcast", |b| {
            tells(b, "router: broadcast", Routing::Broadcast)
        }),
        workload("router: scatter-gather, ask", |b| {
            let routing = Routing::ScatterGather { within: LIMIT };
            asks(b, "router: scatter-gather, ask", routing)
        }),
        workload("router: tail chopping, ask", |b| {
            let routing = Routing::TailChopping {
                interval: Duration::from_secs(1),
                within: LIMIT,
            };
            asks(b, "router: tail chopping, ask", routing)
        }),
    ]
}

/// A timeout that should never expire.
const LIMIT: Duration = Duration::from_secs(10);
const ROUTEES: usize = 4;
/// Messages sent before waiting for the routees.
const ROW: u64 = 1000;

#[actor]
struct Worker {
    done: u64,
}

#[handlers]
impl Worker {
    #[handler]
    pub fn work(&mut self, _value: u64) {
        self.done += 1;
    }

    #[handler]
    pub fn done(&self) -> u64 {
        self.done
    }
}

async fn pool(
    system: &ActorSystem,
    routing: Routing,
) -> Router<Worker, akt::pattern::router::Pool> {
    let builder = Router::<Worker, _>::pool(system)
        .size(ROUTEES)
        .routing(routing);
    builder.spawn_with(|| Worker { done: 0 }).await.unwrap()
}

/// Tells a router from one task, with a distinct key per message for hashing strategies. Counts
/// messages sent, not copies delivered.
fn tells(bench: &Bench, name: &str, routing: Routing) -> Results {
    let keyed = matches!(
        routing,
        Routing::ConsistentHash | Routing::BoundedHash { .. }
    );
    let copies = if routing == Routing::Broadcast {
        ROUTEES as u64
    } else {
        1
    };
    let per_second = fill(bench.time, ROW, |messages| {
        let system = bench.system().clone();
        bench.finish(async move {
            let router = pool(&system, routing).await;
            let workers = router.routees();
            let reference = router.reference();
            let start = now();
            for row in 1..=messages / ROW {
                for value in 0..ROW {
                    if keyed {
                        router.keyed(&value).work(value).tell().unwrap();
                    } else {
                        reference.work(value).tell().unwrap();
                    }
                }
                let mut done = 0;
                for worker in &workers {
                    done += worker.done().await.unwrap();
                }
                assert_eq!(done, row * ROW * copies);
            }
            let took = start.elapsed();
            router.kill();
            router.stopped().await;
            took
        })
    });
    rate(name, per_second)
}

/// Sends sequential asks through a router that gathers replies.
fn asks(bench: &Bench, name: &str, routing: Routing) -> Results {
    let system = bench.system().clone();
    let router = bench.finish(async move { pool(&system, routing).await });
    let reference = router.reference();
    let per_second = fill(bench.time, 1, |asks| {
        let reference = reference.clone();
        bench.finish(async move {
            let start = now();
            for _ in 0..asks {
                assert_eq!(reference.done().await, Ok(0));
            }
            start.elapsed()
        })
    });
    rate(name, per_second)
}
