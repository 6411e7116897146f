//! Work that a stage has begun continues without demand, and after an upstream failure.

use std::time::Duration;

use akt::pattern::retry::RetryPolicy;
use akt::prelude::*;
use akt::stream::{Error, ErrorKind, Overflow, Source, sink};
use akt_tests::support::Log;
use futures_util::TryStreamExt;
use futures_util::future::{BoxFuture, FutureExt};
use tokio::time::{sleep, timeout};

use crate::stream::support::*;

/// The work for one element.
type Work = Box<dyn Fn(u64) -> BoxFuture<'static, u64> + Send + Sync>;
type Stage = fn(Source<u64>, Work) -> Source<u64>;

const STAGES: [(&str, Stage); 6] = [
    ("map_async", |source, work| {
        source.map_async(8, work).boxed()
    }),
    ("map_async_unordered", |source, work| {
        source.map_async_unordered(8, work).boxed()
    }),
    ("buffered", |source, work| {
        source.map_async(8, work).buffer(4, Overflow::Backpressure)
    }),
    ("map_retry", |source, work| {
        let attempt = move |n| work(n).map(Ok::<_, Error>);
        let retried = source.map_retry(8, RetryPolicy::new(), attempt);
        retried.map(Result::unwrap).boxed()
    }),
    ("group_by", |source, work| {
        let work = std::sync::Arc::new(work);
        source.group_by(
            4,
            |n| n % 4,
            move |_, group| {
                let work = work.clone();
                group.map_async(2, move |n| work(n))
            },
        )
    }),
    ("group_by_reopening", |source, work| {
        let work = std::sync::Arc::new(work);
        source.group_by_reopening(
            4,
            |n| n % 4,
            move |_, group| {
                let work = work.clone();
                group.map_async(2, move |n| work(n))
            },
        )
    }),
];

/// Yields 1 if a call with two steps of 0.1 s finishes within 5 s, and otherwise 0.
fn timed_call(_: u64) -> BoxFuture<'static, u64> {
    let call = async {
        sleep(SECOND / 10).await;
        sleep(SECOND / 10).await;
    };
    timeout(5 * SECOND, call)
        .map(|result| u64::from(result.is_ok()))
        .boxed()
}

/// Adds up the elements, and takes 6 s for each ten.
fn slow_sum() -> impl sink::Sink<u64, Output = u64> {
    sink::from_fn(|source: Source<u64>| async move {
        let mut batches = source.batch(10).boxed();
        let mut sum = 0;
        while let Some(batch) = batches.try_next().await? {
            sleep(6 * SECOND).await;
            sum += batch.iter().sum::<u64>();
        }
        Ok(sum)
    })
}

/// Takes a second longer for each element, and then logs it.
fn logged_write(log: &Log) -> Work {
    let log = log.clone();
    Box::new(move |n| {
        let log = log.clone();
        Box::pin(async move {
            sleep(Duration::from_secs(n + 1)).await;
            log.add("written");
            n
        })
    })
}

#[test]
fn a_slow_sink_makes_no_call_time_out() {
    check(async |kit| {
        for (name, stage) in STAGES {
            let calls = stage(of(0..200), Box::new(timed_call));
            let in_time = calls.run(kit.system(), slow_sum()).await;
            assert_eq!(in_time.unwrap(), 200, "{name}");
        }
    });
}

#[actor]
struct Service;

#[handlers]
impl Service {
    #[handler(timeout = "5s")]
    pub async fn call(&self) -> u64 {
        sleep(SECOND / 5).await;
        1
    }
}

#[test]
fn a_slow_sink_makes_no_ask_time_out() {
    check(async |kit| {
        let service = kit.spawn(Service).await.unwrap();
        let replies = of(0..200).ask(8, service, |service, _| service.call());
        assert_eq!(replies.run(kit.system(), slow_sum()).await.unwrap(), 200);
    });
}

#[test]
fn an_upstream_failure_follows_the_begun_work() {
    check(async |kit| {
        for (name, stage) in STAGES {
            for input in [failing_after(2), of(0..).map(panicky).boxed()] {
                let log = Log::default();
                let output = stage(input, logged_write(&log));
                let read = sink::from_fn(|mut source: Source<u64>| async move {
                    let emitted = [source.try_next().await?, source.try_next().await?];
                    Ok((emitted, source.try_next().await.is_err()))
                });
                let result = output.run(kit.system(), read).await.unwrap();
                assert_eq!(result, ([Some(0), Some(1)], true), "{name}");
                assert_eq!(log.count("written"), 2, "{name}");
            }
        }
    });
}

#[test]
fn an_abort_drops_the_begun_work() {
    check(async |kit| {
        for (name, stage) in STAGES {
            let log = Log::default();
            let handle = collect(kit.system(), stage(of(0..4), logged_write(&log)));
            kit.time().advance(SECOND / 2).await;
            handle.abort();
            let error = handle.await.unwrap_err();
            assert!(matches!(error.kind(), ErrorKind::Aborted), "{name}");
            kit.time().advance(60 * SECOND).await;
            assert_eq!(log.count("written"), 0, "{name}");
        }
    });
}

#[test]
fn a_failing_substream_does_not_wait_for_the_others() {
    check(async |kit| {
        let input = of(0..4).concat(Source::from_stream(futures_util::stream::pending()));
        let groups = input.group_by(4, |n| *n, |_, group| group.map(panicky));
        let error = error(&kit, groups).await;
        assert!(matches!(error.kind(), ErrorKind::Panicked(_)), "{error}");
    });
}
