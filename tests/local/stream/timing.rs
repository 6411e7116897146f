//! Ticks, batches, throttles and concurrency limits.

use std::sync::Barrier;

use akt::pattern::throttle::Throttle;
use akt::stream::Source;
use futures_util::FutureExt;
use tokio::time::{advance, timeout};

use crate::stream::support::*;

#[test]
fn ticks_without_demand_are_skipped() {
    check(async |kit| {
        let start = kit.now();
        let mut ticks = probe(
            &kit,
            Source::tick(2 * SECOND).map(move |at| (at - start).as_secs()),
        );
        ticks.expect_next(2).await;
        ticks.expect_next(4).await;
        kit.time().advance(7 * SECOND).await;
        ticks.expect_next(12).await;
    });
}

#[test]
fn a_batch_times_out_from_its_first_element() {
    check(async |kit| {
        let (mut input, source) = kit.source_probe::<u64>();
        let mut output = probe(&kit, source.batch_within(3, 2 * SECOND));
        for round in 1..3 {
            output.expect_none_within(8 * SECOND).await;
            input.send(1).await;
            output.expect_none_within(SECOND).await;
            input.send(2).await;
            output.expect_next(vec![1, 2]).await;
            assert_eq!(kit.time().elapsed(), round * 10 * SECOND);
        }
        input.fail("planned");
        assert_eq!(output.expect_error().await.to_string(), "planned");
    });
}

#[test]
fn a_batch_times_out_while_its_source_is_always_ready() {
    check(async |kit| {
        // The first poll moves the clock, so each element takes a second without waiting.
        let slow = of(0..6).map(|n| {
            advance(SECOND).now_or_never();
            n
        });
        let batches = slow.boxed().batch_within(100, 2 * SECOND);
        assert_eq!(all(&kit, batches).await, [[0, 1, 2], [3, 4, 5]]);
    });
}

#[test]
fn throttle_spaces_elements_evenly() {
    check(async |kit| {
        let clock = kit.clone();
        let times = of(0..4)
            .throttle(2, 10 * SECOND)
            .map(move |_| clock.time().elapsed().as_secs());
        assert_eq!(all(&kit, times).await, [0, 5, 10, 15]);
    });
}

#[test]
fn concurrent_operators_use_exactly_their_limit() {
    async fn wait(seconds: u64) -> u64 {
        let _ = timeout(SECOND * seconds as u32, std::future::pending::<()>()).await;
        seconds
    }
    check(async |kit| {
        let input = || of([4, 3, 2]);
        for (source, order, seconds) in [
            (input().map_async(2, wait).boxed(), [4, 3, 2], 6),
            (input().map_async_unordered(2, wait).boxed(), [3, 4, 2], 5),
            (
                input()
                    .flat_map_merge(2, |n| of([n]).map_async(1, wait))
                    .boxed(),
                [3, 4, 2],
                5,
            ),
        ] {
            let start = kit.now();
            assert_eq!(all(&kit, source).await, order);
            assert_eq!((kit.now() - start).as_secs(), seconds);
        }
    });
}

#[test]
fn par_map_uses_several_threads() {
    check(async |kit| {
        let barrier = Barrier::new(3);
        let together = of(0..3).par_map(3, move |n| {
            barrier.wait();
            n
        });
        assert_eq!(all(&kit, together).await, [0, 1, 2]);
    });
}

#[test]
fn a_stage_without_demand_does_not_block_a_shared_throttle() {
    check(async |kit| {
        let throttle = Throttle::new(1, SECOND, 1).unwrap();
        let merged = of(0..3).throttle_with(throttle.clone()).merge(of(3..6));
        let seen = all(&kit, merged.boxed().throttle_with(throttle));
        assert_eq!(timeout(60 * SECOND, seen).await.unwrap().len(), 6);
    });
}
