//! Microbenchmarks from the Savina actor suite.
//!
//! They use the standard sizes, except that message counts scale to the target duration. Those with
//! a shared resource are in `savina_shared.rs`.

use akt::prelude::*;
use akt_benches::now;
use akt_benches::suite::akt::Node;
use akt_benches::suite::count::DONE;
use akt_benches::suite::fill::fill;
use tokio::sync::oneshot;

use crate::workload::{Bench, Results, Workload, rate, workload};

pub(crate) fn workloads() -> Vec<Workload> {
    vec![
        workload("savina: ping-pong", ping_pong),
        workload("savina: thread-ring", thread_ring),
        workload("savina: counting actor", counting),
        workload("savina: fork-join throughput", fork_join_throughput),
        workload("savina: fork-join create", fork_join_create),
        workload("savina: big", big),
    ]
}

/// Sends a ping for each pong, up to a limit.
#[actor]
struct Ping {
    pong: PongRef,
    left: u64,
    done: Option<oneshot::Sender<()>>,
}

#[handlers]
impl Ping {
    #[handler]
    pub fn ponged(&mut self, ctx: &Ctx<Self>) {
        if self.left > 0 {
            self.left -= 1;
            self.pong.ping(ctx.this()).tell().unwrap();
        } else if let Some(done) = self.done.take() {
            done.send(()).unwrap();
        }
    }
}

#[actor]
struct Pong {
    pings: u64,
}

#[handlers]
impl Pong {
    #[handler]
    pub fn ping(&mut self, from: PingRef) {
        self.pings += 1;
        from.ponged().tell().unwrap();
    }

    #[handler]
    pub fn pings(&self) -> u64 {
        self.pings
    }
}

/// Counts round trips.
fn ping_pong(bench: &Bench) -> Results {
    let per_second = fill(bench.time, 1, |pings| {
        let pong = bench.spawn(Pong { pings: 0 });
        let (done, end) = oneshot::channel();
        let ping = bench.spawn(Ping {
            pong: pong.clone(),
            left: pings,
            done: Some(done),
        });
        bench.finish(async move {
            let start = now();
            ping.ponged().tell().unwrap();
            end.await.unwrap();
            let took = start.elapsed();
            assert_eq!(pong.pings().await, Ok(pings));
            took
        })
    });
    rate("savina: ping-pong", per_second)
}

/// Counts the hops of one token around a ring of 100 actors.
fn thread_ring(bench: &Bench) -> Results {
    let nodes: Vec<_> = (0..100).map(|_| bench.spawn(Node(None))).collect();
    for (one, next) in nodes.iter().zip(nodes.iter().cycle().skip(1)) {
        one.link(next.clone()).tell().unwrap();
    }
    let first = nodes[0].clone();
    let per_second = fill(bench.time, 1, |hops| {
        let goal = DONE.now() + 1;
        let first = first.clone();
        let start = now();
        bench.task(async move { first.token(hops).tell().unwrap() });
        DONE.wait(goal);
        start.elapsed()
    });
    rate("savina: thread-ring", per_second)
}

#[actor]
struct Counting {
    count: u64,
}

#[handlers]
impl Counting {
    #[handler]
    pub fn increment(&mut self) {
        self.count += 1;
    }

    #[handler]
    pub fn retrieve(&mut self) -> u64 {
        std::mem::take(&mut self.count)
    }
}

/// Sends increments to a counter, then asks for the total.
#[actor]
struct Producing {
    counting: CountingRef,
}

#[handlers]
impl Producing {
    #[handler]
    pub async fn produce(&mut self, messages: u64) -> u64 {
        for _ in 0..messages {
            self.counting.increment().tell().unwrap();
        }
        self.counting.retrieve().await.unwrap()
    }
}

fn counting(bench: &Bench) -> Results {
    let counting = bench.spawn(Counting { count: 0 });
    let producing = bench.spawn(Producing { counting });
    let per_second = fill(bench.time, 1, |messages| {
        let producing = producing.clone();
        bench.finish(async move {
            let start = now();
            assert_eq!(producing.produce(messages).await, Ok(messages));
            start.elapsed()
        })
    });
    rate("savina: counting actor", per_second)
}

/// The work per message in both fork-join benchmarks.
fn compute(angle: f64) -> f64 {
    let sine = std::hint::black_box(angle).sin();
    std::hint::black_box(sine * sine)
}

/// Computes for each message and reports when it reaches the expected count.
#[actor]
struct Forked {
    left: u64,
}

#[handlers]
impl Forked {
    #[handler]
    pub fn work(&mut self, ctx: &mut Ctx<Self>) {
        compute(37.2);
        self.left -= 1;
        if self.left == 0 {
            DONE.add();
            ctx.stop();
        }
    }
}

/// Sends to 60 actors round-robin from one sender.
fn fork_join_throughput(bench: &Bench) -> Results {
    const ACTORS: u64 = 60;
    let per_second = fill(bench.time, ACTORS, |messages| {
        let left = messages / ACTORS;
        let actors: Vec<_> = (0..ACTORS).map(|_| bench.spawn(Forked { left })).collect();
        let goal = DONE.now() + ACTORS;
        let start = now();
        bench.task(async move {
            for _ in 0..left {
                for actor in &actors {
                    actor.work().tell().unwrap();
                }
            }
        });
        DONE.wait(goal);
        start.elapsed()
    });
    rate("savina: fork-join throughput", per_second)
}

/// Spawns actors that each handle one message and stop.
fn fork_join_create(bench: &Bench) -> Results {
    let per_second = fill(bench.time, 1, |actors| {
        let goal = DONE.now() + actors;
        let system = bench.system().clone();
        let start = now();
        bench.task(async move {
            for _ in 0..actors {
                let actor = system.spawn(Forked { left: 1 }).await.unwrap();
                actor.work().tell().unwrap();
            }
        });
        DONE.wait(goal);
        start.elapsed()
    });
    rate("savina: fork-join create", per_second)
}

/// Pings a random peer after each pong.
#[actor]
struct Big {
    others: Vec<BigRef>,
    left: u64,
    lot: u64,
}

#[handlers]
impl Big {
    #[handler]
    pub fn start(&mut self, others: Vec<BigRef>, pings: u64, ctx: &Ctx<Self>) {
        self.others = others;
        self.left = pings;
        self.next(ctx);
    }

    #[handler]
    pub fn ping(&mut self, from: BigRef) {
        from.pong().tell().unwrap();
    }

    #[handler]
    pub fn pong(&mut self, ctx: &Ctx<Self>) {
        self.left -= 1;
        if self.left == 0 {
            DONE.add();
        } else {
            self.next(ctx);
        }
    }

    fn next(&mut self, ctx: &Ctx<Self>) {
        self.lot = lot(self.lot);
        let other = (self.lot >> 33) as usize % self.others.len();
        self.others[other].ping(ctx.this()).tell().unwrap();
    }
}

/// Returns the next value of a deterministic pseudorandom sequence.
pub(crate) fn lot(last: u64) -> u64 {
    last.wrapping_mul(6_364_136_223_846_793_005)
        .wrapping_add(1_442_695_040_888_963_407)
}

/// 120 actors ping each other: counts the pings.
fn big(bench: &Bench) -> Results {
    const ACTORS: u64 = 120;
    let actors: Vec<_> = (0..ACTORS)
        .map(|lot| {
            bench.spawn(Big {
                others: Vec::new(),
                left: 0,
                lot,
            })
        })
        .collect();
    let per_second = fill(bench.time, ACTORS, |pings| {
        let goal = DONE.now() + ACTORS;
        let actors = actors.clone();
        let start = now();
        bench.task(async move {
            for actor in &actors {
                let start = actor.start(actors.clone(), pings / ACTORS);
                start.tell().unwrap();
            }
        });
        DONE.wait(goal);
        start.elapsed()
    });
    rate("savina: big", per_second)
}
