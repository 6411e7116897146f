//! Resident memory per actor, message, timer and watch, and during and after a flood.

use std::time::Duration;

use akt::prelude::*;
use akt_benches::suite::akt::Counter;
use akt_benches::suite::count::{DONE, Tally};
use akt_benches::suite::figures::Figures;
use akt_benches::{now, resident_bytes};
use tokio::sync::oneshot;

use crate::workload::{Bench, Results, Workload, one};

type Entry = (&'static str, fn(&Bench) -> Results);

pub(crate) fn workloads() -> Vec<Workload> {
    let all: [Entry; 7] = [
        ("memory: idle actor", idle),
        ("memory: idle actor, named", named),
        ("memory: queued message", queued),
        ("memory: stashed message", stashed),
        ("memory: pending timer", timer),
        ("memory: watcher", watcher),
        ("memory: flood", flood),
    ];
    let workload = |(name, run)| Workload {
        name,
        run,
        rounds_max: 3,
        long: true,
    };
    all.map(workload).to_vec()
}

#[actor]
struct Thing {
    handled: u64,
}

#[handlers]
impl Thing {
    #[handler]
    pub fn take(&mut self, _value: u64) {
        self.handled += 1;
    }

    #[handler]
    pub fn handled(&self) -> u64 {
        self.handled
    }

    #[handler]
    pub async fn wait(&mut self, until: oneshot::Receiver<()>) {
        until.await.unwrap();
    }

    #[handler]
    pub fn put_aside(&mut self, value: u64, ctx: &mut Ctx<Self>) {
        let me = ctx.this();
        assert!(ctx.stash(me.take(value)).is_ok(), "there is room");
    }

    #[handler]
    pub fn bring_back(&mut self, ctx: &mut Ctx<Self>) {
        ctx.unstash_all();
    }

    #[handler]
    pub fn watch(&mut self, other: ThingRef, ctx: &mut Ctx<Self>) {
        ctx.watch(&other).unwrap();
    }

    #[on(terminated)]
    fn terminated(&mut self, _terminated: Terminated) {
        self.handled += 1;
    }
}

fn count(bench: &Bench) -> u64 {
    if bench.quick { 200_000 } else { 1_000_000 }
}

/// Reports the memory growth since `before`, divided by `things`.
fn each(name: &str, before: u64, things: u64) -> Results {
    let bytes = resident_bytes().saturating_sub(before) as f64 / things as f64;
    one(name, Figures::bytes(bytes))
}

async fn things(system: &ActorSystem, count: u64, named: bool) -> Vec<ThingRef> {
    // Allocate and touch the storage for the references before measuring.
    let mut things = vec![system.spawn(Thing { handled: 0 }).await.unwrap(); count as usize];
    for (number, place) in things.iter_mut().enumerate() {
        let spawn = system.spawn(Thing { handled: 0 });
        let spawn = if named {
            spawn.name(format!("thing-{number}"))
        } else {
            spawn
        };
        *place = spawn.await.unwrap();
    }
    things
}

fn actors(bench: &Bench, name: &str, named: bool) -> Results {
    let system = bench.system().clone();
    let count = count(bench);
    // Exclude one-time initialization from the cost per actor.
    bench.spawn(Thing { handled: 0 });
    let before = resident_bytes();
    let things = bench.finish(async move { things(&system, count, named).await });
    let references = count * size_of::<ThingRef>() as u64;
    let results = each(name, before + references, count);
    assert!(things.iter().all(|thing| !thing.is_stopped()));
    results
}

fn idle(bench: &Bench) -> Results {
    actors(bench, "memory: idle actor", false)
}

fn named(bench: &Bench) -> Results {
    actors(bench, "memory: idle actor, named", true)
}

/// Queues 8-byte messages behind a waiting handler, drains them, and repeats.
fn queued(bench: &Bench) -> Results {
    let thing = bench.spawn(Thing { handled: 0 });
    let count = count(bench);
    let mut results = Vec::new();
    for (round, name) in (1..).zip(["memory: queued message", "memory: the same, again"]) {
        let (open, until) = oneshot::channel();
        thing.wait(until).tell().unwrap();
        let before = resident_bytes();
        (0..count).for_each(|value| thing.take(value).tell().unwrap());
        results.extend(each(name, before, count));
        open.send(()).unwrap();
        handled(bench, thing.clone(), round * count);
    }
    results
}

/// Waits for the actor to drain its mailbox and checks its count.
fn handled(bench: &Bench, thing: ThingRef, count: u64) {
    let handled = bench.finish(async move { thing.handled().await });
    assert_eq!(handled, Ok(count));
}

fn stashed(bench: &Bench) -> Results {
    let system = bench.system().clone();
    let count = count(bench);
    let thing = bench.finish(async move {
        let thing = system.spawn(Thing { handled: 0 });
        thing.stash(count as usize).await.unwrap()
    });
    let before = resident_bytes();
    for value in 0..count {
        thing.put_aside(value).tell().unwrap();
        // Otherwise the mailbox would grow as well.
        if value % 1000 == 0 {
            handled(bench, thing.clone(), 0);
        }
    }
    handled(bench, thing.clone(), 0);
    let results = each("memory: stashed message", before, count);
    thing.bring_back().tell().unwrap();
    handled(bench, thing, count);
    results
}

/// Measures messages scheduled an hour ahead.
fn timer(bench: &Bench) -> Results {
    let thing = bench.spawn(Thing { handled: 0 });
    let count = count(bench);
    let scheduler = bench.system().scheduler();
    let before = resident_bytes();
    let later = Duration::from_secs(3600);
    bench.akt.runtime.block_on(async {
        for value in 0..count {
            let set = scheduler.once(later, thing.take(value));
            set.start().unwrap();
        }
    });
    let results = each("memory: pending timer", before, count);
    assert_eq!(scheduler.cancel_all() as u64, count);
    results
}

/// Measures watches from existing actors on a single target.
fn watcher(bench: &Bench) -> Results {
    let system = bench.system().clone();
    let count = count(bench);
    let watched = bench.spawn(Thing { handled: 0 });
    bench.finish(async move {
        let things = things(&system, count, false).await;
        // Run each actor once to exclude the memory allocated by its first turn.
        for thing in &things {
            thing.handled().await.unwrap();
        }
        let before = resident_bytes();
        for thing in &things {
            thing.watch(watched.clone()).await.unwrap();
        }
        let results = each("memory: watcher", before, count);
        watched.stop();
        watched.stopped().await;
        for thing in &things {
            while thing.handled().await != Ok(1) {
                tokio::task::yield_now().await;
            }
        }
        results
    })
}

/// Floods an actor from two external threads. Measures resident memory at its peak and after the
/// mailbox has drained.
fn flood(bench: &Bench) -> Results {
    let each = count(bench) * 10;
    let goal = DONE.now() + 1;
    let counter = bench.spawn(Counter(Tally::every(2 * each)));
    let before = resident_bytes();
    let mut highest = 0;
    std::thread::scope(|scope| {
        for _ in 0..2 {
            scope.spawn(|| (0..each).for_each(|value| counter.hit(value).tell().unwrap()));
        }
        while DONE.now() < goal {
            highest = highest.max(resident_bytes());
            std::thread::sleep(Duration::from_millis(1));
        }
    });
    let sum = bench.finish(async move { counter.sum().await });
    assert_eq!(sum, Ok(each * (each - 1)), "messages got lost");
    // Memory may be released with a delay.
    let end = now() + Duration::from_millis(100);
    let mut left = resident_bytes();
    highest = highest.max(left);
    while now() < end {
        std::thread::sleep(Duration::from_millis(10));
        left = left.min(resident_bytes());
    }
    let grown = |bytes: u64| Figures::bytes(bytes.saturating_sub(before) as f64);
    vec![
        ("memory: under a flood".to_owned(), grown(highest)),
        ("memory: after a flood".to_owned(), grown(left)),
    ]
}
