//! Bounded prefetch and overflow strategies.

use akt::stream::{ErrorKind, Overflow};
use akt_tests::limits::STREAM_BUFFER;

use crate::stream::model::CASES;
use crate::stream::support::*;

#[test]
fn a_stalled_sink_stops_an_endless_source_behind_every_operator() {
    check(async |kit| {
        for case in CASES {
            let tracker = Tracker::default();
            let (mut output, sink) = kit.sink_probe();
            let handle = (case.apply)(tracker.endless(), 2).run(kit.system(), sink);
            output.expect_any().await;
            output.expect_any().await;
            kit.time().advance(3600 * SECOND).await;
            // At most two queues, and the element that waits for them.
            assert!(
                tracker.pulled() <= 2 * STREAM_BUFFER + 1,
                "{}: {}",
                case.name,
                tracker.pulled()
            );

            output.expect_any().await;
            handle.abort();
            assert!(matches!(
                handle.await.unwrap_err().kind(),
                ErrorKind::Aborted
            ));
            assert!(tracker.is_dropped(), "{}", case.name);
        }
    });
}

#[test]
fn fused_stages_do_not_prefetch() {
    check(async |kit| {
        let (mut input, source) = kit.source_probe::<u64>();
        let mut output = probe(&kit, source.map(|n| n * 2));
        input.expect_no_demand_within(SECOND).await;
        output.expect_none_within(SECOND).await;
        input.send(1).await;
        output.expect_next(2).await;
        input.expect_no_demand_within(SECOND).await;
        drop(output);
        input.expect_canceled().await;
    });
}

#[test]
fn a_full_buffer_applies_its_strategy() {
    check(async |kit| {
        for (name, overflow, kept, dropped) in [
            ("wait", Overflow::Backpressure, vec![0, 1, 2, 3], 0),
            ("oldest", Overflow::DropOldest, vec![0, 2, 3], 1),
            ("newest", Overflow::DropNewest, vec![0, 1, 2], 1),
            ("fail", Overflow::Fail, vec![0, 1, 2], 0),
        ] {
            let (mut input, source) = kit.source_probe::<u64>();
            let mut output = probe(&kit, source.named(name, |s| s.buffer(2, overflow)));
            output.expect_none_within(SECOND).await;
            for n in 0..4 {
                input.send(n).await;
                kit.time().advance(SECOND).await;
            }
            match overflow {
                Overflow::Backpressure => input.expect_no_demand_within(SECOND).await,
                Overflow::Fail => input.expect_canceled().await,
                _ => {}
            }
            input.complete();
            for n in kept {
                output.expect_next(n).await;
            }
            match overflow {
                Overflow::Fail => assert!(matches!(
                    output.expect_error().await.kind(),
                    ErrorKind::BufferOverflow(2)
                )),
                _ => output.expect_complete().await,
            }
            assert_eq!(kit.system().stream_metrics()[name].dropped, dropped);
        }
    });
}

#[test]
fn buffer_does_not_overflow_while_consumer_is_unscheduled() {
    check(async |kit| {
        let buffered = of(0..10_000).buffer(4, Overflow::Fail);
        assert_eq!(all(&kit, buffered).await.len(), 10_000);
    });
}

#[test]
#[should_panic(expected = "expected demand, got nothing")]
fn a_source_probe_does_not_send_without_demand() {
    check(async |kit| {
        let (mut input, _source) = kit.source_probe::<u64>();
        input.send(1).await;
    });
}

#[test]
#[should_panic(expected = "expected completion, got Element(1)")]
fn a_sink_probe_reports_what_arrived() {
    check(async |kit| probe(&kit, of([1])).expect_complete().await);
}
