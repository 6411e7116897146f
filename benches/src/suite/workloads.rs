//! Workloads that are generic over the framework. Each scales up to the target duration and reports
//! its last run.

#![allow(
    clippy::cast_precision_loss,
    clippy::cast_possible_truncation,
    reason = "the figures of a run are small"
)]

use std::future::poll_fn;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::sync::mpsc::channel;
use std::task::Poll;
use std::time::Duration;

use crate::suite::count::{BRANCHES, DONE, ENDED, STARTED, TOTAL, Tally};
use crate::suite::figures::Figures;
use crate::suite::fill::{fill, repeat};
use crate::{now, per_second, percentile, resident_bytes};

use crate::suite::frame::{Framework, WORKERS};

/// The burst size per actor in `many`.
const IN_A_ROW: u64 = 10;
/// The number of actors in `fan-out`.
const FAN: u64 = 10_000;
/// The number of actors in the ring.
const RING: u64 = 1000;
/// The maximum number of latency samples.
const TIMED_MAX: u64 = 200_000;

/// Starts the framework and runs a workload for about `time`. Returns `None` for an unknown
/// workload.
#[must_use]
pub fn run<F: Framework>(workload: &str, time: Duration, actors: u64) -> Option<Figures> {
    run_on(&F::start(), workload, time, actors)
}

/// Like [`run`], on a framework that is already started.
#[must_use]
pub fn run_on<F: Framework>(f: &F, workload: &str, time: Duration, actors: u64) -> Option<Figures> {
    Some(match workload {
        "tell-thread" => Figures::rate(tell(f, time, 1, from_thread::<F>)),
        "tell-task" => Figures::rate(tell(f, time, 1, from_task::<F>)),
        "tell-8-threads" => Figures::rate(tell(f, time, 8, from_thread::<F>)),
        "tell-8-tasks" => Figures::rate(tell(f, time, 8, from_task::<F>)),
        "ping-pong-1" => Figures::rate(circles(f, time, 1, 2, 1)),
        "ping-pong-8" => Figures::rate(circles(f, time, 8, 2, 1)),
        "ping-pong-1000" => Figures::rate(circles(f, time, 1000, 2, 1)),
        "ring-1" => Figures::rate(circles(f, time, 1, RING, 1)),
        "ring-100" => Figures::rate(circles(f, time, 1, RING, 100)),
        "many" => Figures::rate(spread(f, time, actors, WORKERS, IN_A_ROW)),
        "fan-out" => Figures::rate(spread(f, time, FAN, 1, 1)),
        "ask" => ask(f, time, false),
        "ask-actors" => ask(f, time, true),
        "ask-64" => Figures::rate(ask_at_once(f, time, 64)),
        "skynet" => Figures::rate(skynet(f, actors)),
        "spawn" => spawn_and_stop(f, actors).0,
        "stop" => spawn_and_stop(f, actors).1,
        _ => return None,
    })
}

/// Spawns a task and blocks until it completes.
///
/// # Panics
/// Panics if the task panics.
pub fn finish<F: Framework, T: Send + 'static>(
    f: &F,
    lane: usize,
    work: impl Future<Output = T> + Send + 'static,
) -> T {
    let (sender, receiver) = channel();
    f.task(lane, async move {
        let _ = sender.send(work.await);
    });
    receiver.recv().expect("the task ends")
}

fn counter<F: Framework>(f: &F, numbers: u64) -> F::Counter {
    let owned = f.clone();
    finish(
        f,
        0,
        async move { owned.counter(Tally::every(numbers)).await },
    )
}

fn from_thread<F: Framework>(_: &F, to: F::Counter, messages: u64) {
    let send = move || (0..messages).for_each(|value| F::hit(&to, value));
    std::thread::Builder::new()
        .spawn(send)
        .expect("a thread starts");
}

fn from_task<F: Framework>(f: &F, to: F::Counter, messages: u64) {
    f.task(0, async move {
        for first in (0..messages).step_by(BEFORE_REST) {
            let next = (first + BEFORE_REST as u64).min(messages);
            (first..next).for_each(|value| F::hit(&to, value));
            give_way().await;
        }
    });
}

/// Messages that a task sends before it yields. The receiver may need the same thread.
const BEFORE_REST: usize = 1000;

async fn give_way() {
    let mut is_back = false;
    poll_fn(|cx| {
        if std::mem::replace(&mut is_back, true) {
            return Poll::Ready(());
        }
        cx.waker().wake_by_ref();
        Poll::Pending
    })
    .await;
}

/// Sends numbers to one actor from each sender, and checks the sum.
fn tell<F: Framework>(f: &F, time: Duration, senders: u64, send: fn(&F, F::Counter, u64)) -> f64 {
    fill(time, senders, |messages| {
        let goal = DONE.now() + 1;
        let to = counter(f, messages);
        let each = messages / senders;
        let start = now();
        (0..senders).for_each(|_| send(f, to.clone(), each));
        DONE.wait(goal);
        let took = start.elapsed();
        let sum = finish(f, 0, async move { F::sum(&to).await });
        assert_eq!(sum, senders * (each * (each - 1) / 2), "numbers got lost");
        took
    })
}

/// Counts token hops around rings of actors. A ring of two is ping-pong.
fn circles<F: Framework>(f: &F, time: Duration, circles: u64, size: u64, tokens: u64) -> f64 {
    let lanes: Vec<Arc<Vec<F::Node>>> = (0..WORKERS)
        .map(|lane| {
            let owned = f.clone();
            let own = (0..circles).filter(move |circle| *circle as usize % WORKERS == lane);
            finish(f, lane, async move {
                let mut starts = Vec::new();
                for _ in own {
                    let mut nodes = Vec::new();
                    for _ in 0..size {
                        nodes.push(owned.node().await);
                    }
                    let next = nodes.iter().cycle().skip(1);
                    nodes
                        .iter()
                        .zip(next)
                        .for_each(|(one, next)| F::link(one, next));
                    let apart = (size / tokens) as usize;
                    starts.extend(nodes.iter().step_by(apart).take(tokens as usize).cloned());
                }
                Arc::new(starts)
            })
        })
        .collect();
    let all = circles * tokens;
    fill(time, all, |hops| {
        let goal = DONE.now() + all;
        let start = now();
        for (lane, starts) in lanes.iter().enumerate() {
            let starts = Arc::clone(starts);
            f.task(lane, async move {
                starts
                    .iter()
                    .for_each(|node| F::token(node, hops / all - 1));
            });
        }
        DONE.wait(goal);
        start.elapsed()
    })
}

/// Each sender cycles through its share of the actors, sending a burst to each.
fn spread<F: Framework>(f: &F, time: Duration, actors: u64, senders: usize, row: u64) -> f64 {
    const REPORT: u64 = 10;
    let share = actors / senders as u64;
    let shares: Vec<Arc<Vec<F::Counter>>> = (0..senders)
        .map(|lane| {
            let owned = f.clone();
            finish(f, lane, async move {
                let mut counters = Vec::new();
                for _ in 0..share {
                    counters.push(owned.counter(Tally::every(REPORT)).await);
                }
                Arc::new(counters)
            })
        })
        .collect();
    let all = share * senders as u64;
    let run = |messages| {
        let goal = DONE.now() + messages / REPORT;
        let rounds = messages / all / row;
        let start = now();
        for (lane, counters) in shares.iter().enumerate() {
            let counters = Arc::clone(counters);
            f.task(lane, async move {
                for _ in 0..rounds {
                    for some in counters.chunks(BEFORE_REST / row as usize) {
                        for counter in some {
                            (0..row).for_each(|value| F::hit(counter, value));
                        }
                        give_way().await;
                    }
                }
            });
        }
        DONE.wait(goal);
        start.elapsed()
    };
    if row == REPORT {
        // Use a fixed size, or faster frameworks would get longer backlogs.
        return repeat(time, all * REPORT, run);
    }
    fill(time, all * REPORT, run)
}

/// The expected reply.
const ANSWER: u64 = 7;

fn answerer<F: Framework>(f: &F) -> F::Counter {
    let goal = DONE.now() + 1;
    let asked = counter(f, 1);
    F::hit(&asked, ANSWER);
    DONE.wait(goal);
    asked
}

async fn ask_times<F: Framework>(asked: &F::Counter, asks: u64) -> Duration {
    let start = now();
    for _ in 0..asks {
        assert_eq!(F::sum(asked).await, ANSWER);
    }
    start.elapsed()
}

/// Measures the throughput of sequential asks from a task or a handler, then their latency.
fn ask<F: Framework>(f: &F, time: Duration, inside: bool) -> Figures {
    let asked = answerer(f);
    let asks_in = |work: crate::suite::frame::Work| {
        let owned = f.clone();
        if inside {
            f.task(0, async move { owned.inside(work).await });
        } else {
            f.task(0, work);
        }
    };
    let mut timed = 0;
    let rate = fill(time, 1, |asks| {
        let (sender, receiver) = channel();
        let asked = asked.clone();
        timed = asks.min(TIMED_MAX);
        asks_in(Box::pin(async move {
            let _ = sender.send(ask_times::<F>(&asked, asks).await);
        }));
        receiver.recv().expect("the asks end")
    });
    let (sender, receiver) = channel();
    asks_in(Box::pin(async move {
        let mut times = Vec::with_capacity(timed as usize);
        for _ in 0..timed {
            times.push(ask_times::<F>(&asked, 1).await.as_nanos() as f64);
        }
        let _ = sender.send(times);
    }));
    let times = receiver.recv().expect("the asks end");
    Figures {
        per_second: Some(rate),
        p50_ns: Some(percentile(&times, 50)),
        p99_ns: Some(percentile(&times, 99)),
        ..Figures::default()
    }
}

/// Sends sequential asks to one actor from each of several callers.
fn ask_at_once<F: Framework>(f: &F, time: Duration, tasks: u64) -> f64 {
    let asked = answerer(f);
    fill(time, tasks, |asks| {
        let goal = DONE.now() + tasks;
        let start = now();
        for _ in 0..tasks {
            let asked = asked.clone();
            f.task(0, async move {
                ask_times::<F>(&asked, asks / tasks).await;
                DONE.add();
            });
        }
        DONE.wait(goal);
        start.elapsed()
    })
}

/// Builds a tree with ten children per actor and sums the leaf values. Counts leaves.
fn skynet<F: Framework>(f: &F, actors: u64) -> f64 {
    let leaves = BRANCHES.pow(actors.ilog10());
    let run = |leaves: u64| {
        let goal = DONE.now() + 1;
        let owned = f.clone();
        let start = now();
        f.task(0, async move { owned.tree(leaves).await });
        DONE.wait(goal);
        let took = start.elapsed();
        let total = TOTAL.load(Ordering::Acquire);
        assert_eq!(total, leaves * (leaves - 1) / 2, "leaves got lost");
        took
    };
    run(BRANCHES.pow(3).min(leaves));
    per_second(leaves, run(leaves))
}

/// Every task starts its share of the actors and keeps the references.
fn spawn<F: Framework>(f: &F, actors: u64) -> Vec<Vec<F::Counter>> {
    let share = actors / WORKERS as u64;
    let goal = STARTED.now() + share * WORKERS as u64;
    let (sender, receiver) = channel();
    for lane in 0..WORKERS {
        let owned = f.clone();
        let sender = sender.clone();
        f.task(lane, async move {
            let mut counters = Vec::with_capacity(share as usize);
            for _ in 0..share {
                counters.push(owned.counter(Tally::every(1)).await);
            }
            let _ = sender.send((lane, counters));
        });
    }
    let mut shares: Vec<_> = receiver.iter().take(WORKERS).collect();
    STARTED.wait(goal);
    shares.sort_unstable_by_key(|(lane, _)| *lane);
    shares.into_iter().map(|(_, counters)| counters).collect()
}

/// Spawns idle actors from two workers, then stops them, waiting for each phase to complete.
fn spawn_and_stop<F: Framework>(f: &F, actors: u64) -> (Figures, Figures) {
    // Exclude one-time initialization from the cost per actor.
    let first = spawn(f, 1000);
    let memory = resident_bytes();
    let start = now();
    let shares = spawn(f, actors);
    let spawned = per_second(actors, start.elapsed());
    let own = actors * size_of::<F::Counter>() as u64;
    let bytes = resident_bytes().saturating_sub(memory).saturating_sub(own);
    let goal = ENDED.now() + actors;
    let start = now();
    for (lane, counters) in shares.into_iter().enumerate() {
        let owned = f.clone();
        f.task(lane, async move {
            counters.into_iter().for_each(|actor| owned.stop(actor));
        });
    }
    ENDED.wait(goal);
    let stopped = per_second(actors, start.elapsed());
    drop(first);
    let mut figures = Figures::rate(spawned);
    if bytes > 0 {
        figures.bytes_per_actor = Some(bytes as f64 / actors as f64);
    }
    (figures, Figures::rate(stopped))
}
