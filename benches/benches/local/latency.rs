//! Ask latency under open-loop load.
//!
//! Four tasks ask one actor, first as fast as possible to find the saturation rate, then at fixed
//! fractions of that rate. Latency is measured from each ask's scheduled time to avoid coordinated
//! omission.
//!
//! The same schedule without asks measures the machine's own jitter: other processes can preempt
//! the benchmark for milliseconds.

use std::future::poll_fn;
use std::task::{Context, Poll};
use std::time::{Duration, Instant};

use akt::prelude::*;
use akt_benches::suite::figures::Figures;
use akt_benches::suite::fill::fill;
use akt_benches::suite::open_loop::OpenLoop;
use akt_benches::{now, per_second, percentile, permille};

use crate::workload::{Bench, Results, Workload};

pub(crate) fn workloads() -> Vec<Workload> {
    vec![Workload {
        name: "latency",
        run,
        rounds_max: 3,
        long: true,
    }]
}

const TASKS: u64 = 4;

#[actor]
struct Asked {
    answered: u64,
}

#[handlers]
impl Asked {
    #[handler]
    pub fn ask(&mut self, value: u64) -> u64 {
        self.answered += 1;
        value
    }

    #[handler]
    pub fn answered(&mut self) -> u64 {
        std::mem::take(&mut self.answered)
    }
}

/// Runs `work` on four tasks and collects the results.
fn on_tasks<T, W>(bench: &Bench, work: impl Fn(u64) -> W) -> Vec<T>
where
    T: Send + 'static,
    W: Future<Output = T> + Send + 'static,
{
    let runtime = bench.akt.runtime;
    let tasks: Vec<_> = (0..TASKS).map(|task| runtime.spawn(work(task))).collect();
    let ends = tasks.into_iter().map(|task| runtime.block_on(task));
    ends.map(Result::unwrap).collect()
}

fn run(bench: &Bench) -> Results {
    let asked = bench.spawn(Asked { answered: 0 });
    let saturation = fill(bench.time * 4, TASKS, |asks| {
        let start = now();
        on_tasks(bench, |task| {
            let asked = asked.clone();
            async move { ask_when_due(Some(&asked), OpenLoop::AT_ONCE, start, task, asks / TASKS).await }
        });
        let took = start.elapsed();
        check(bench, &asked, asks);
        took
    });
    let mut results = vec![("latency: saturation".to_owned(), Figures::rate(saturation))];
    let half = saturation / 2.0;
    results.push((
        "latency: nobody asked".to_owned(),
        at_rate(bench, None, half),
    ));
    for percent in [10_u8, 50, 90] {
        let rate = saturation * f64::from(percent) / 100.0;
        let name = format!("latency: at {percent} %");
        results.push((name, at_rate(bench, Some(&asked), rate)));
    }
    results
}

/// Checks that every ask was handled.
fn check(bench: &Bench, asked: &AskedRef, asks: u64) {
    let asked = asked.clone();
    let answered = bench.finish(async move { asked.answered().await });
    assert_eq!(answered, Ok(asks));
}

/// If `asked` is `None`, follows the schedule without sending anything.
fn at_rate(bench: &Bench, asked: Option<&AskedRef>, rate: f64) -> Figures {
    let schedule = OpenLoop::new(rate, TASKS);
    let each = schedule.each(bench.time * 4);
    // Let all tasks start before the first ask is due.
    let start = now() + Duration::from_millis(5);
    let times = on_tasks(bench, |task| {
        let asked = asked.cloned();
        async move { ask_when_due(asked.as_ref(), schedule, start, task, each).await }
    });
    let took = start.elapsed();
    if let Some(asked) = asked {
        check(bench, asked, each * TASKS);
    }
    let times = times.concat();
    Figures {
        p50_ns: Some(percentile(&times, 50)),
        p99_ns: Some(percentile(&times, 99)),
        p999_ns: Some(permille(&times, 999)),
        ..Figures::rate(per_second(each * TASKS, took))
    }
}

async fn ask_when_due(
    asked: Option<&AskedRef>,
    schedule: OpenLoop,
    start: Instant,
    task: u64,
    asks: u64,
) -> Vec<f64> {
    let mut times = Vec::with_capacity(asks as usize);
    for number in 0..asks {
        let due = start + schedule.due(task, number);
        // The one-millisecond timer resolution is too coarse.
        while now() < due {
            let mut waited = false;
            poll_fn(|cx| give_way(&mut waited, cx)).await;
        }
        if let Some(asked) = asked {
            assert_eq!(asked.ask(number).await, Ok(number));
        }
        times.push(due.elapsed().as_nanos() as f64);
    }
    times
}

/// Yields once. tokio's `yield_now` also polls the I/O and timer drivers, which would cost more
/// than the asks.
fn give_way(waited: &mut bool, cx: &Context<'_>) -> Poll<()> {
    if std::mem::replace(waited, true) {
        return Poll::Ready(());
    }
    cx.waker().wake_by_ref();
    Poll::Pending
}
