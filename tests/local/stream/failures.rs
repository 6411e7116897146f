//! Errors, panics, retries and restarts.

use std::num::TryFromIntError;
use std::time::Duration;

use akt::base::backoff::Backoff;
use akt::pattern::retry::RetryPolicy;
use akt::stream::{ErrorKind, Flow, Overflow, Source};
use akt_tests::limits::STREAM_STABLE_AFTER;
use akt_tests::support::{Bomb, Log};

use crate::stream::model::CASES;
use crate::stream::support::*;

const BACKOFF: Backoff = Backoff::exponential(SECOND, Duration::from_secs(8));

#[test]
fn an_error_cancels_upstream_and_keeps_its_type() {
    check(async |kit| {
        let tracker = Tracker::default();
        let bytes = tracker
            .endless()
            .async_boundary()
            .try_map(|n| u8::try_from(n).map(u64::from));
        assert!(
            error(&kit, bytes)
                .await
                .downcast_ref::<TryFromIntError>()
                .is_some()
        );
        assert!(tracker.is_dropped());
    });
}

#[test]
fn a_panic_passes_through_every_operator() {
    check(async |kit| {
        for case in CASES {
            let tracker = Tracker::default();
            let source = tracker.endless().async_boundary().map(panicky).boxed();
            let error = error(&kit, (case.apply)(source, 2)).await;
            assert!(
                matches!(error.kind(), ErrorKind::Panicked(text) if text == "planned: two"),
                "{}: {error}",
                case.name
            );
            assert!(tracker.is_dropped(), "{}", case.name);
        }
        let parallel = of(0..).par_map(2, panicky);
        assert!(matches!(
            error(&kit, parallel).await.kind(),
            ErrorKind::Panicked(_)
        ));
    });
}

#[test]
fn a_panic_in_a_destructor_reaches_the_handle() {
    check(async |kit| {
        let bomb = Bomb;
        let source = of([1]).map(move |n| {
            let _ = &bomb;
            n
        });
        assert!(matches!(
            error(&kit, source).await.kind(),
            ErrorKind::Panicked(_)
        ));
    });
}

#[test]
fn invalid_arguments_fail_the_stream() {
    check(async |kit| {
        let sized = [
            "batch",
            "sliding",
            "buffer",
            "map_async",
            "par_map",
            "flat_map_merge",
            "broadcast_zip",
            "partition",
        ];
        for name in sized {
            let case = CASES.iter().find(|case| case.name == name).unwrap();
            for size in [0, usize::MAX] {
                let error = error(&kit, (case.apply)(of(0..), size)).await;
                assert!(
                    matches!(error.kind(), ErrorKind::InvalidSize(_)),
                    "{name}: {error}"
                );
            }
        }
        let message = error(&kit, of(0..).buffer(0, Overflow::Fail))
            .await
            .to_string();
        assert_eq!(message, "buffer capacity must be between 1 and 1048576");
        assert!(matches!(
            error(&kit, of(0..).throttle(1, Duration::ZERO))
                .await
                .kind(),
            ErrorKind::ZeroPeriod
        ));
        assert!(matches!(
            error(&kit, Source::tick(Duration::ZERO).map(|_| 0))
                .await
                .kind(),
            ErrorKind::ZeroPeriod
        ));
    });
}

#[test]
fn retries_back_off_until_their_limit() {
    check(async |kit| {
        let attempts = Log::default();
        let policy = RetryPolicy::new().attempts(3).backoff(BACKOFF);
        // Element `n` succeeds on attempt `n`.
        let retried = of([3, 4, 1]).map_retry(1, policy, move |n| {
            attempts.add(n.to_string());
            let succeeds = attempts.count(&n.to_string()) == n as usize;
            std::future::ready(succeeds.then_some(n).ok_or("planned"))
        });
        assert_eq!(all(&kit, retried.skip_errors()).await, [3, 1]);
        assert_eq!(kit.time().elapsed(), 6 * SECOND);
    });
}

#[test]
fn recover_ends_the_stream_with_a_last_element() {
    check(async |kit| {
        for source in [failing_after(2), of(0..).map(panicky).boxed()] {
            assert_eq!(all(&kit, source.recover(|_| Some(9))).await, [0, 1, 9]);
        }
    });
}

#[test]
fn a_source_restarts_with_backoff_until_its_limit() {
    check(async |kit| {
        let mut output = probe(&kit, Source::restart(2, BACKOFF, || failing_after(1)));
        for seconds in [0, 1, 3] {
            output.expect_next(0).await;
            assert_eq!(kit.time().elapsed(), seconds * SECOND);
        }
        kit.time().advance(STREAM_STABLE_AFTER).await;
        output.expect_next(0).await;
        output.expect_next(0).await;
        assert_eq!(output.expect_error().await.to_string(), "planned");
    });
}

#[test]
fn a_restarting_source_stops_while_running_or_backing_off() {
    check(async |kit| {
        for source in [
            failing_after(1),
            of(0..)
                .take(1)
                .concat(Source::from_stream(futures_util::stream::pending()))
                .boxed(),
        ] {
            let mut source = Some(source);
            let handle = collect(
                kit.system(),
                Source::restart(9, BACKOFF, move || source.take().unwrap()),
            );
            kit.settle().await;
            handle.stop();
            assert_eq!(handle.await.unwrap(), [0]);
            assert_eq!(kit.time().elapsed(), Duration::ZERO);
        }
    });
}

#[test]
fn a_flow_restarts_with_fresh_state() {
    check(async |kit| {
        let sums = Flow::new(|input| input.map(panicky).scan(0, |sum, n| sum + n));
        let restarting = of(0..5).via_restarting(1, BACKOFF, &sums);
        assert_eq!(all(&kit, restarting).await, [0, 1, 3, 7]);
    });
}

#[test]
fn stop_and_shutdown_reach_the_sources_of_a_restarting_flow() {
    check(async |kit| {
        let heartbeats =
            Flow::new(|input: Source<u64>| input.merge(Source::tick(SECOND).map(|_| 0_u64)));
        let start = || {
            collect(
                kit.system(),
                of([7]).via_restarting(1, BACKOFF, &heartbeats),
            )
        };
        let stopped = start();
        let truncated = start();
        kit.settle().await;
        stopped.stop();
        kit.settle().await;
        assert!(stopped.is_finished());
        assert_eq!(stopped.await.unwrap(), [7]);

        kit.system().shutdown().await;
        assert!(matches!(
            truncated.await.unwrap_err().kind(),
            ErrorKind::Shutdown
        ));
        assert!(kit.time().elapsed() < SECOND);
    });
}

#[test]
fn a_flow_does_not_restart_after_its_input_has_ended() {
    check(async |kit| {
        let sum = Flow::new(|input: Source<u64>| input.fold(0_u64, |sum, n| sum + n).map(panicky));
        let restarting = of([1, 1]).via_restarting(1, BACKOFF, &sum);
        assert!(matches!(
            error(&kit, restarting).await.kind(),
            ErrorKind::Panicked(_)
        ));
    });
}
