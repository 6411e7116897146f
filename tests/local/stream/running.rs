//! Stop, abort and coordinated shutdown.

use std::time::Duration;

use akt::prelude::*;
use akt::stream::{Error, ErrorKind, Source, sink};
use akt::testkit::TestKit;
use akt_tests::limits::SHUTDOWN_TIMEOUT;
use akt_tests::support::{Log, until};
use futures_util::{StreamExt, TryStreamExt};
use tracing::Level;

use crate::stream::model::CASES;
use crate::stream::support::*;

#[test]
fn stop_reaches_the_source_through_every_operator() {
    check(async |kit| {
        for case in CASES {
            let (mut input, source) = kit.source_probe();
            let handle = collect(kit.system(), (case.apply)(source, 2));
            for n in 0..5 {
                input.send(n).await;
            }
            kit.time().advance(SECOND).await;
            assert!(!handle.is_finished());
            handle.control().stop();
            let mut seen = handle.await.unwrap();
            let mut expected = all(&kit, (case.apply)(of(0..5), 2)).await;
            seen.sort_unstable();
            expected.sort_unstable();
            assert_eq!(seen, expected, "{}", case.name);
        }
    });
}

#[test]
fn stop_drains_queued_elements() {
    check(async |kit| {
        let tracker = Tracker::default();
        let queued = tracker
            .endless()
            .async_boundary()
            .transform(StreamExt::fuse)
            .boxed();
        let handle = collect(kit.system(), queued.throttle(1, SECOND));
        kit.settle().await;
        handle.stop();
        assert_eq!(handle.await.unwrap().len(), tracker.pulled());
        assert!(tracker.pulled() > 100);
    });
}

#[test]
fn a_stream_that_never_waits_can_be_aborted() {
    check(async |kit| {
        for source in [of(0..), of([0]).flat_map(|n| n..).boxed()] {
            let tracker = Tracker::default();
            let handle = tracker.track(source).run(kit.system(), sink::ignore());
            until("the stream runs", || tracker.pulled() > 0).await;
            handle.abort();
            assert!(matches!(
                handle.await.unwrap_err().kind(),
                ErrorKind::Aborted
            ));
        }
    });
}

#[test]
fn shutdown_drains_streams_and_reports_truncation() {
    check(async |kit| {
        let emitted = Tracker::default();
        let received = Tracker::default();
        let slow = |source: Source<u64>| source.async_boundary().throttle(100, SECOND).boxed();
        let endless = collect(kit.system(), received.track(slow(emitted.endless())));
        let finite = collect(kit.system(), slow(of(0..3)));
        kit.settle().await;
        kit.system().shutdown().await;

        assert!(endless.is_finished());
        assert_eq!(received.pulled(), emitted.pulled());
        assert!(matches!(
            endless.await.unwrap_err().kind(),
            ErrorKind::Shutdown
        ));
        assert_eq!(finite.await.unwrap(), [0, 1, 2]);
        assert!(matches!(
            error(&kit, of([1])).await.kind(),
            ErrorKind::Shutdown
        ));
    });
}

#[test]
fn shutdown_is_reported_wherever_a_fan_out_output_is_read() {
    fn inner(source: Source<u64>) -> Source<u64> {
        // `take` ends the outer source, so that shutdown does not cut it short itself.
        Source::iter([source])
            .take(1)
            .flat_map_concat(|inner| inner)
            .boxed()
    }
    let readers: [fn(_) -> _; 6] = [
        inner,
        |source| {
            Source::iter([source])
                .flat_map_merge(2, |inner| inner)
                .boxed()
        },
        |source| inner(inner(source).async_boundary()).async_boundary(),
        |source| {
            inner(inner(source).fold(0, u64::max).async_boundary())
                .take(1)
                .boxed()
        },
        |source| inner(source).group_by(1, |_| (), |(), group| group),
        |source| of([0]).transform(|first| first.chain(source)).boxed(),
    ];
    check(async move |kit| {
        let mut outputs = Source::tick(SECOND)
            .map(|_| 1_u64)
            .broadcast_n(readers.len() + 3);
        let mut output = || outputs.pop().unwrap();
        let mut handles = Vec::from(readers.map(|read| collect(kit.system(), read(output()))));
        handles.push(collect(kit.system(), output()));
        let reference = inner(output()).into_streaming(kit.system());
        let polled = output();
        kit.time().advance(3 * SECOND).await;
        kit.system().shutdown().await;

        for (index, handle) in handles.into_iter().enumerate() {
            let result = handle.await;
            assert!(
                matches!(
                    result.as_ref().map_err(Error::kind),
                    Err(ErrorKind::Shutdown)
                ),
                "{index}: {result:?}"
            );
        }
        assert!(reference.try_collect::<Vec<_>>().await.is_err());
        let error = polled.try_collect::<Vec<_>>().await.unwrap_err();
        assert!(matches!(error.kind(), ErrorKind::Shutdown));
    });
}

#[test]
fn shutdown_aborts_a_stalled_stream() {
    for timeout in [SHUTDOWN_TIMEOUT, Duration::ZERO] {
        check(async move |kit| {
            let (_stalled, sink) = kit.sink_probe();
            let handle = of(0..).run(kit.system(), sink);
            kit.settle().await;
            if timeout.is_zero() {
                kit.system().shutdown_now().await;
            } else {
                kit.system().shutdown().await;
            }
            assert!(matches!(
                handle.await.unwrap_err().kind(),
                ErrorKind::Shutdown
            ));
            assert_eq!(kit.time().elapsed(), timeout);
        });
    }
}

#[test]
fn a_first_stream_after_shutdown_does_not_start() {
    check(async |kit| {
        kit.system().shutdown().await;
        let tracker = Tracker::default();
        assert!(matches!(
            error(&kit, tracker.endless()).await.kind(),
            ErrorKind::Shutdown
        ));
        assert!(tracker.pulled() == 0 && tracker.is_dropped());
    });
}

#[test]
fn a_detached_stream_logs_its_failure() {
    TestKit::builder().capture_logs().run(async |kit| {
        drop(collect(kit.system(), failing_after(1)));
        kit.expect_log(Level::WARN, "detached stream failed").await;
    });
}

#[test]
fn a_detached_stream_logs_that_shutdown_ended_it() {
    TestKit::builder().capture_logs().run(async |kit| {
        drop(collect(kit.system(), Source::tick(SECOND).map(|_| 1_u64)));
        kit.settle().await;
        kit.system().shutdown().await;
        kit.expect_log(Level::INFO, "shutdown ended a detached stream")
            .await;
    });
}

#[tokio::test]
async fn a_source_can_be_polled_without_a_system() {
    let source = of(0..3).named("plain", Source::async_boundary);
    assert_eq!(source.try_collect::<Vec<_>>().await.unwrap(), [0, 1, 2]);
}

/// The type of a pipeline must grow linearly with its length, or this would not compile.
#[test]
fn a_long_pipeline_needs_no_boxing() {
    macro_rules! lengthen {
        ($source:expr) => {
            $source
                .map(|n| n + 1)
                .filter(|n| *n > 0)
                .dedup()
                .batch(2)
                .flatten()
        };
    }
    check(async |kit| {
        let source = lengthen!(lengthen!(lengthen!(lengthen!(of(0..3)))));
        let handle = source.run(kit.system(), sink::collect());
        assert_eq!(handle.await.unwrap(), [4, 5, 6]);
    });
}

/// Runs a stream from its start hook, without attaching it.
#[actor]
struct Starter(Log);

#[handlers]
impl Starter {
    #[on(start)]
    fn start(&mut self, ctx: &mut Ctx<Self>) {
        let log = self.0.clone();
        let ticks = Source::tick(SECOND).map(move |_| log.add("tick"));
        drop(ticks.run(&ctx.system(), sink::ignore()));
    }
}

#[test]
fn detached_stream_outlives_the_actor_that_ran_it() {
    check(async |kit| {
        let log = Log::default();
        let starter = kit.system().spawn(Starter(log.clone())).await.unwrap();
        starter.stop();
        starter.stopped().await;
        kit.time().advance(SECOND / 2).await;
        let before = log.count("tick");

        kit.time().advance(3 * SECOND).await;
        assert_eq!(log.count("tick") - before, 3);
    });
}
