//! Stream pipelines beside the same work done with `futures` and tokio channels.
//!
//! Prints the median of nine interleaved rounds, and the bytes that akt allocates in one run.
#![allow(
    clippy::disallowed_methods,
    clippy::print_stdout,
    clippy::unwrap_used,
    reason = "a benchmark uses tokio directly and prints"
)]

use std::alloc::System;
use std::future::ready;
use std::hint::black_box;
use std::time::Instant;

use akt::prelude::*;
use akt::stream::{Elements, Source, sink};
use akt_benches::{median, per_second};
use cap::Cap;
use futures_util::{StreamExt, stream};
use tokio::sync::mpsc;

#[global_allocator]
static ALLOCATOR: Cap<System> = Cap::new(System, usize::MAX);

/// The capacity of a buffer between two of akt's stages, which the channels get too.
const STREAM_BUFFER: usize = 512;

/// `black_box` keeps the compiler from replacing a pipeline with a formula.
fn numbers(count: u64) -> impl Iterator<Item = u64> {
    (0..count).map(black_box)
}

async fn through_channel(count: u64) -> u64 {
    let (sender, mut receiver) = mpsc::channel(STREAM_BUFFER);
    tokio::spawn(async move {
        for item in numbers(count) {
            sender.send(item).await.unwrap();
        }
    });
    let mut sum = 0;
    while let Some(item) = receiver.recv().await {
        sum += item;
    }
    sum
}

async fn channel_diamond(count: u64) -> u64 {
    let (to_left, mut left) = mpsc::channel(STREAM_BUFFER);
    let (to_right, mut right) = mpsc::channel(STREAM_BUFFER);
    tokio::spawn(async move {
        for n in numbers(count) {
            to_left.send(n).await.unwrap();
            to_right.send(n).await.unwrap();
        }
    });
    let left = stream::poll_fn(|cx| left.poll_recv(cx));
    let right = stream::poll_fn(|cx| right.poll_recv(cx));
    stream::select(left, right)
        .fold(0, |sum, n| ready(sum + n))
        .await
}

async fn compare<S: Elements<u64>, F: Future<Output = u64> + Send + 'static>(
    system: &ActorSystem,
    name: &str,
    count: u64,
    source: impl Fn(u64) -> Source<u64, S>,
    baseline: impl Fn(u64) -> F,
) {
    let mut ours = Vec::new();
    let mut theirs = Vec::new();
    let mut allocated = 0;
    for _ in 0..9 {
        let before = ALLOCATOR.total_allocated();
        let start = Instant::now();
        let sum = source(count)
            .run(system, sink::fold(0, |sum, n| sum + n))
            .await;
        allocated = ALLOCATOR.total_allocated() - before;
        ours.push(per_second(count, start.elapsed()) / 1e6);

        let start = Instant::now();
        let expected = tokio::spawn(baseline(count)).await;
        theirs.push(per_second(count, start.elapsed()) / 1e6);
        assert_eq!(sum.unwrap(), expected.unwrap());
    }
    let ours = median(&ours);
    let theirs = median(&theirs);
    println!(
        "{name:18} akt {ours:7.2} M/s, baseline {theirs:7.2} M/s, ratio {:.2}, \
         {allocated} bytes for {count} elements",
        ours / theirs
    );
}

#[tokio::main(worker_threads = 2)]
async fn main() {
    let system = ActorSystem::new("bench").unwrap();

    let source = |count| {
        Source::iter(numbers(count))
            .map(|n| n * 3)
            .filter(|n| n % 2 == 0)
    };
    let baseline = |count| {
        stream::iter(numbers(count))
            .map(|n| n * 3)
            .filter(|n| ready(n % 2 == 0))
            .fold(0, |sum, n| ready(sum + n))
    };
    compare(&system, "fused", 10_000_000, source, baseline).await;

    let source = |count| Source::iter(numbers(count)).async_boundary();
    compare(&system, "async boundary", 500_000, source, through_channel).await;

    let source = |count| {
        let [left, right] = Source::iter(numbers(count)).broadcast();
        left.merge(right)
    };
    compare(
        &system,
        "broadcast, merge",
        500_000,
        source,
        channel_diamond,
    )
    .await;

    system.shutdown().await;
}
