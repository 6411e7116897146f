//! Tell throughput by payload size, and in batches.

#![allow(
    clippy::result_large_err,
    reason = "a message that is not taken comes back, and large ones are what is measured"
)]

use std::marker::PhantomData;
use std::time::Duration;

use akt::pattern::batch::{ask_all, tell_all};
use akt::prelude::*;
use akt_benches::now;
use akt_benches::suite::fill::fill;

use crate::workload::{Bench, Results, Workload, rate, workload};

pub(crate) fn workloads() -> Vec<Workload> {
    vec![
        workload("payload: 0 B", |b| tell(b, "payload: 0 B", |_| ())),
        workload("payload: 8 B", |b| tell(b, "payload: 8 B", |n| n)),
        workload("payload: 64 B", |b| tell(b, "payload: 64 B", |n| [n; 8])),
        workload("payload: 1 KiB", |b| {
            tell(b, "payload: 1 KiB", |n| [n; 128])
        }),
        // A realistic payload of this size is on the heap.
        workload("payload: 64 KiB", |b| {
            tell(b, "payload: 64 KiB", |n| vec![n; 8192])
        }),
        workload("payload: 8 B beside 1 KiB", beside),
        workload("batch: tell 1000", batch_tell),
        workload("batch: ask 1000", batch_ask),
    ]
}

/// A payload. The receiver reads both ends so that it cannot be optimized away.
trait Carried: Send + 'static {
    fn ends(&self) -> Option<(u64, u64)>;
}

impl Carried for () {
    fn ends(&self) -> Option<(u64, u64)> {
        Some((0, 0))
    }
}

impl Carried for u64 {
    fn ends(&self) -> Option<(Self, Self)> {
        Some((*self, *self))
    }
}

impl<const N: usize> Carried for [u64; N] {
    fn ends(&self) -> Option<(u64, u64)> {
        Some((*self.first()?, *self.last()?))
    }
}

impl Carried for Vec<u64> {
    fn ends(&self) -> Option<(u64, u64)> {
        Some((*self.first()?, *self.last()?))
    }
}

#[actor]
struct Sink<T: Carried> {
    seen: u64,
    _carried: PhantomData<fn(T)>,
}

#[handlers]
impl<T: Carried> Sink<T> {
    #[handler]
    pub fn take(&mut self, carried: T) {
        let (first, last) = carried.ends().unwrap();
        assert_eq!(first, last);
        self.seen += 1;
    }

    #[handler]
    pub fn seen(&self) -> u64 {
        self.seen
    }
}

fn sink<T: Carried>(bench: &Bench, seen: u64) -> SinkRef<T> {
    bench.spawn(Sink {
        seen,
        _carried: PhantomData,
    })
}

/// Messages sent before waiting for the receiver, which bounds memory use.
const ROW: u64 = 1000;

/// A task tells one actor messages of one size.
fn tell<T: Carried>(bench: &Bench, name: &str, carried: fn(u64) -> T) -> Results {
    let per_second = fill(bench.time, ROW, |messages| {
        let sink = sink::<T>(bench, 0);
        bench.finish(async move {
            let start = now();
            for row in 1..=messages / ROW {
                for number in 0..ROW {
                    sink.take(carried(number)).tell().unwrap();
                }
                assert_eq!(sink.seen().await, Ok(row * ROW));
            }
            start.elapsed()
        })
    });
    rate(name, per_second)
}

#[actor]
struct Mixed {
    seen: u64,
}

#[handlers]
impl Mixed {
    #[handler]
    pub fn small(&mut self, _word: u64) {
        self.seen += 1;
    }

    #[handler]
    pub fn large(&mut self, words: [u64; 128]) {
        self.seen += words[0];
    }

    #[handler]
    pub fn seen(&self) -> u64 {
        self.seen
    }
}

/// Sends small messages to an actor that also accepts large ones. Mailbox slots are sized for the
/// largest message.
fn beside(bench: &Bench) -> Results {
    let per_second = fill(bench.time, ROW, |messages| {
        let mixed = bench.spawn(Mixed { seen: 0 });
        bench.finish(async move {
            mixed.large([0; 128]).tell().unwrap();
            let start = now();
            for row in 1..=messages / ROW {
                for number in 0..ROW {
                    mixed.small(number).tell().unwrap();
                }
                assert_eq!(mixed.seen().await, Ok(row * ROW));
            }
            start.elapsed()
        })
    });
    rate("payload: 8 B beside 1 KiB", per_second)
}

/// Calls per batch.
const BATCH: u64 = 1000;

fn batch_tell(bench: &Bench) -> Results {
    let per_second = fill(bench.time, BATCH, |messages| {
        let sink = sink::<u64>(bench, 0);
        bench.finish(async move {
            let start = now();
            for _ in 0..messages / BATCH {
                tell_all((0..BATCH).map(|number| sink.take(number))).unwrap();
            }
            assert_eq!(sink.seen().await, Ok(messages));
            start.elapsed()
        })
    });
    rate("batch: tell 1000", per_second)
}

fn batch_ask(bench: &Bench) -> Results {
    let sink = sink::<u64>(bench, 7);
    let per_second = fill(bench.time, BATCH, |asks| {
        let sink = sink.clone();
        bench.finish(async move { ask_batches(&sink, asks / BATCH).await })
    });
    rate("batch: ask 1000", per_second)
}

async fn ask_batches(sink: &SinkRef<u64>, batches: u64) -> Duration {
    let start = now();
    for _ in 0..batches {
        let answers = ask_all((0..BATCH).map(|_| sink.seen())).await;
        assert_eq!(answers.len() as u64, BATCH);
        assert!(answers.iter().all(|answer| *answer == Ok(7)));
    }
    start.elapsed()
}
