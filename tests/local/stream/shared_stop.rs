//! Stopping one output of a fan-out, whose source the others share.

use akt::stream::{Error, ErrorKind, Source};
use futures_util::TryStreamExt;

use crate::stream::support::*;

type FanOut = fn(Source<u64>) -> [Source<u64>; 2];

const FAN_OUTS: [(&str, FanOut); 6] = [
    ("broadcast", |source| source.broadcast()),
    ("balance", |source| source.balance()),
    ("partition", |source| {
        source.partition(|n| usize::from(n % 2 == 0))
    }),
    ("unzip", |source| source.map(|n| (n, n)).unzip().into()),
    ("behind a boundary", |source| {
        source.broadcast().map(Source::async_boundary)
    }),
    ("as an inner source", |source| {
        let [stopped, other] = source.broadcast();
        let inner = Source::iter([other]).flat_map_concat(|inner| inner);
        [stopped, inner.boxed()]
    }),
];

/// Emits 1,000 elements, ten in a second.
fn slow() -> Source<u64> {
    of(0..1000).throttle(10, SECOND).boxed()
}

fn is_stopped<T>(result: &Result<T, Error>) -> bool {
    matches!(result, Err(error) if matches!(error.kind(), ErrorKind::Stopped))
}

#[test]
fn the_other_output_fails_unless_it_is_stopped_too() {
    check(async |kit| {
        for (name, fan_out) in FAN_OUTS {
            for stops_both in [false, true] {
                let [first, second] = fan_out(slow()).map(|output| collect(kit.system(), output));
                kit.time().advance(10 * SECOND).await;
                first.stop();
                assert!(first.await.is_ok(), "{name}");
                kit.time().advance(SECOND).await;
                if stops_both {
                    second.stop();
                }
                let result = second.await;
                assert_eq!(result.is_ok(), stops_both, "{name}: {result:?}");
                assert_eq!(is_stopped(&result), !stops_both, "{name}: {result:?}");
            }
        }
    });
}

#[test]
fn readers_without_a_handle_see_the_stop() {
    check(async |kit| {
        let [stopped, polled, sent] = slow().broadcast();
        let stopped = collect(kit.system(), stopped);
        let sent = sent.into_streaming(kit.system());
        kit.time().advance(SECOND).await;
        stopped.stop();
        assert!(is_stopped(&polled.try_collect::<Vec<_>>().await));
        assert!(sent.collect().await.is_err());
    });
}

#[test]
fn an_output_that_lacks_nothing_succeeds() {
    check(async |kit| {
        let [stopped, short] = slow().broadcast();
        let stopped = collect(kit.system(), stopped);
        let short = collect(kit.system(), short.take(5).throttle(1, 60 * SECOND));
        kit.time().advance(10 * SECOND).await;
        stopped.stop();
        assert_eq!(short.await.unwrap().len(), 5);

        let [late, whole] = of(0..5).broadcast();
        let late = collect(kit.system(), late);
        let whole = collect(kit.system(), whole.throttle(1, 60 * SECOND));
        kit.time().advance(SECOND).await;
        late.stop();
        assert_eq!(whole.await.unwrap().len(), 5);

        let [aborted, whole] = slow()
            .broadcast()
            .map(|output| collect(kit.system(), output));
        kit.time().advance(10 * SECOND).await;
        aborted.abort();
        assert_eq!(whole.await.unwrap().len(), 1000);
    });
}
