//! Compares random pipelines with an iterator model, under random demand, failure and cancellation.

use std::time::Duration;

use akt::base::backoff::Backoff;
use akt::pattern::retry::RetryPolicy;
use akt::stream::{Error, Flow, Overflow, Source, sink};
use akt::system::ActorSystem;
use akt_tests::support::{Wait, soon, threads, virtual_time};
use futures_util::StreamExt;
use proptest::collection::vec;
use proptest::prelude::*;
use proptest::test_runner::{Config, TestRunner};
use tokio::runtime::Runtime;
use tokio::task::yield_now;

use crate::stream::support::{Tracker, of};

/// An operator with a size parameter, and its model.
#[derive(Clone, Copy)]
pub struct Case {
    pub name: &'static str,
    pub apply: fn(Source<u64>, usize) -> Source<u64>,
    model: fn(Vec<u64>, usize) -> Vec<u64>,
    order: Order,
}

#[derive(Clone, Copy, PartialEq)]
enum Order {
    /// Emits everything before an upstream failure, in order.
    Strict,
    /// Keeps the order, but a failure can overtake elements.
    Prefix,
    /// Can end before it sees a failure.
    Truncating,
    Unordered,
}

impl std::fmt::Debug for Case {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str(self.name)
    }
}

fn mix(hash: u64, n: u64) -> u64 {
    (hash * 31 + n) % 1009
}

fn digest(values: impl AsRef<[u64]>) -> u64 {
    values.as_ref().iter().copied().fold(1, mix)
}

fn odd(n: &u64) -> bool {
    n % 2 == 1
}

fn expand(n: u64) -> std::ops::Range<u64> {
    n..n + n % 3
}

async fn delayed(n: u64) -> u64 {
    for _ in 0..n % 3 {
        yield_now().await;
    }
    n
}

fn same(values: Vec<u64>, _: usize) -> Vec<u64> {
    values
}

fn expanded(values: Vec<u64>, _: usize) -> Vec<u64> {
    values.into_iter().flat_map(expand).collect()
}

fn scanned(values: &[u64]) -> Vec<u64> {
    let mut hash = 1;
    Vec::from_iter(values.iter().map(|n| {
        hash = mix(hash, *n);
        hash
    }))
}

fn scan(source: Source<u64>) -> Source<u64> {
    source.scan(1, mix).boxed()
}

fn digests(source: Source<Vec<u64>>) -> Source<u64> {
    source.map(digest).boxed()
}

macro_rules! cases {
    ($($order:ident $name:ident: |$source:ident, $size:pat_param| $apply:expr => $model:expr;)*) => {
        &[$(Case {
            name: stringify!($name),
            apply: |$source, $size| $apply.boxed(),
            model: $model,
            order: Order::$order,
        }),*]
    };
}

pub const CASES: &[Case] = cases! {
    Strict map: |s, _| s.map(|n| n + 1) => |v, _| v.iter().map(|n| n + 1).collect();
    Strict filter: |s, _| s.filter(odd) => |v, _| v.into_iter().filter(odd).collect();
    Strict try_map: |s, _| s.try_map(Ok::<_, Error>) => same;
    Strict skip_errors: |s, _| s.map(|n| n.checked_sub(1).ok_or("zero")).skip_errors()
        => |v, _| v.iter().filter_map(|n| n.checked_sub(1)).collect();
    Strict flat_map: |s, _| s.flat_map(expand) => expanded;
    Strict flat_map_concat: |s, _| s.flat_map_concat(|n| of(expand(n))) => expanded;
    Strict scan: |s, _| s.pipe(scan) => |v, _| scanned(&v);
    Strict flow: |s, _| s.via(&Flow::new(scan).then(Flow::new(scan)).named("scans"))
        => |v, _| scanned(&scanned(&v));
    Strict via_restarting: |s, _| s.via_restarting(1, Backoff::none(), &Flow::new(scan))
        => |v, _| scanned(&v);
    Strict dedup: |s, _| s.dedup() => |v, _| v.chunk_by(u64::eq).map(|run| run[0]).collect();
    Strict skip: |s, k| s.skip(k) => |v, k| v.into_iter().skip(k).collect();
    Strict batch: |s, k| digests(s.batch(k).boxed()) => |v, k| v.chunks(k).map(digest).collect();
    Strict batch_within: |s, k| s.batch_within(k, Duration::ZERO).flatten() => same;
    Strict sliding: |s, k| digests(s.sliding(k, 2).boxed())
        => |v, k| v.windows(k).step_by(2).map(digest).collect();
    Strict throttle: |s, _| s.throttle(1000, Duration::from_micros(1)) => same;
    Strict buffer: |s, k| s.buffer(k, Overflow::Backpressure) => same;
    Strict async_boundary: |s, _| s.async_boundary() => same;
    Strict map_async: |s, k| s.map_async(k, delayed) => same;
    Strict map_retry: |s, k| s
        .map_retry(k, RetryPolicy::new(), async |n| Ok::<_, Error>(n))
        .fail_on_error() => same;
    Strict par_map: |s, k| s.par_map(k, |n| n) => same;
    Strict concat: |s, _| Source::concat_all([of([7]), s]) => |v, _| [vec![7], v].concat();
    Strict split_when: |s, _| s.split_when(odd, scan)
        => |v, _| v.chunk_by(|_, next| !odd(next)).flat_map(scanned).collect();
    Strict split_after: |s, _| s.split_after(odd, scan)
        => |v, _| v.split_inclusive(odd).flat_map(scanned).collect();
    Truncating take: |s, k| s.take((k - 1) * 9) => |v, k| v.into_iter().take((k - 1) * 9).collect();
    Truncating take_while: |s, _| s.take_while(|n| *n != 9)
        => |v, _| v.into_iter().take_while(|n| *n != 9).collect();
    Prefix broadcast_zip: |s, k| digests(Source::zip_all(s.broadcast_n(k)))
        => |v, k| v.iter().map(|n| digest(vec![*n; k])).collect();
    Prefix unzip: |s, _| { let (a, b) = s.zip(of(0..)).unzip(); a.zip_with(b, mix) }
        => |v, _| v.into_iter().zip(0..).map(|(a, b)| mix(a, b)).collect();
    Prefix balance_sequence: |s, k| {
        Source::merge_sequence(s.zip(of(0..)).balance_n(k), |pair| pair.1).map(|pair| pair.0)
    } => same;
    Strict merge_latest: |s, _| digests(Source::merge_latest([of([7]), s]))
        => |v, _| v.iter().map(|n| digest([7, *n])).collect();
    Unordered map_async_unordered: |s, k| s.map_async_unordered(k, delayed) => same;
    Unordered par_map_unordered: |s, k| s.par_map_unordered(k, |n| n) => same;
    Unordered flat_map_merge: |s, k| s.flat_map_merge(k, |n| of(expand(n))) => expanded;
    Unordered broadcast_merge: |s, _| { let [a, b] = s.broadcast(); a.merge(b) }
        => |v, _| v.repeat(2);
    Unordered merge_preferred: |s, _| { let [a, b] = s.balance(); a.merge_preferred(b) } => same;
    Unordered partition: |s, k| Source::merge_all(s.partition_n(k, move |n| *n as usize % k))
        => same;
    Unordered group_by: |s, _| s.group_by(2, odd, |_, group| scan(group)) => |v, _| {
        let (odd, even): (Vec<_>, Vec<_>) = v.into_iter().partition(odd);
        [scanned(&odd), scanned(&even)].concat()
    };
};

#[derive(Debug)]
struct Scenario {
    input: Vec<u64>,
    slow_source: bool,
    fails: bool,
    stages: Vec<(Case, usize)>,
    /// The sink's pauses, repeated.
    pauses: Vec<u64>,
    /// The number of elements after which the sink cancels.
    limit: usize,
}

fn scenarios() -> impl Strategy<Value = Scenario> {
    let input = prop_oneof![9 => vec(0..10_u64, 0..40), 1 => vec(0..10_u64, 500..1200)];
    let stages = vec((proptest::sample::select(CASES), 1..5_usize), 1..5);
    let limit = prop_oneof![2 => Just(usize::MAX), 1 => 0..30_usize];
    let parts = (
        input,
        any::<[bool; 2]>(),
        stages,
        vec(0..3_u64, 1..6),
        limit,
    );
    parts.prop_map(|(input, [slow_source, fails], mut stages, pauses, limit)| {
        // Later stages could not be modeled.
        let is_last = |order| order == Order::Unordered || fails && order == Order::Prefix;
        if let Some(index) = stages.iter().position(|(case, _)| is_last(case.order)) {
            stages.truncate(index + 1);
        }
        Scenario {
            input,
            slow_source,
            fails,
            stages,
            pauses,
            limit,
        }
    })
}

async fn verify(system: &ActorSystem, scenario: Scenario) {
    let Scenario {
        input: mut expected,
        slow_source,
        fails,
        stages,
        pauses,
        limit,
    } = scenario;
    let tracker = Tracker::default();
    let mut source = tracker.track(of(expected.clone()));
    if slow_source {
        source = source.map_async(1, delayed).boxed();
    }
    if fails {
        source = source.concat(Source::failed("planned")).boxed();
    }
    for (case, size) in &stages {
        source = (case.apply)(source, *size);
        expected = (case.model)(expected, *size);
    }
    let read = sink::from_fn(async move |mut source: Source<u64>| {
        let mut seen = Vec::new();
        for pause in pauses.into_iter().cycle().take(limit) {
            delayed(pause).await;
            match source.next().await {
                Some(Ok(n)) => seen.push(n),
                end => {
                    assert!(source.next().await.is_none());
                    return Ok((seen, end.and_then(Result::err)));
                }
            }
        }
        Ok((seen, None))
    });
    let (seen, error) = soon(source.run(system, read)).await.unwrap();
    assert!(tracker.is_dropped());

    let has = |order| stages.iter().any(|(case, _)| case.order == order);
    match &error {
        Some(error) => assert!(fails && error.to_string() == "planned", "{error}"),
        None => assert!(!fails || seen.len() == limit || has(Order::Truncating)),
    }
    if error.is_none() || !(has(Order::Prefix) || has(Order::Unordered)) {
        assert_eq!(seen.len(), expected.len().min(limit));
    }
    if has(Order::Unordered) {
        for n in seen {
            expected.remove(expected.iter().position(|other| *other == n).unwrap());
        }
    } else {
        assert_eq!(seen, expected[..seen.len()]);
    }
}

/// A failure prints the minimal scenario.
fn matches_the_model(runtime: &Runtime) {
    let system = runtime.wait(async { ActorSystem::new("model").unwrap() });
    let config = Config {
        failure_persistence: None,
        max_shrink_time: 30_000,
        ..Config::default()
    };
    let mut runner = TestRunner::new(config);
    let result = runner.run(&scenarios(), |scenario| {
        runtime.wait(async { verify(&system, scenario).await });
        Ok(())
    });
    result.unwrap();
    runtime.wait(system.shutdown());
}

#[test]
fn pipelines_match_the_model_on_one_thread() {
    matches_the_model(&virtual_time());
}

#[test]
fn pipelines_match_the_model_on_several_threads() {
    matches_the_model(&threads(3));
}
