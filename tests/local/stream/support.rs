//! Sources and helpers for the stream tests. They use boxed types to keep the build short.

use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;

use akt::stream::{Elements, Error, Source, StreamHandle, sink};
use akt::system::ActorSystem;
use akt::testkit::{self, SinkProbe, TestKit};
use akt_tests::support::quiet_planned_panics;
use futures_util::future::LocalBoxFuture;

pub const SECOND: Duration = Duration::from_secs(1);

/// Runs a test in virtual time.
pub fn check(body: impl AsyncFnOnce(TestKit) + 'static) {
    fn run(body: Box<dyn FnOnce(TestKit) -> LocalBoxFuture<'static, ()>>) {
        quiet_planned_panics();
        testkit::run(async |kit| body(kit).await);
    }
    run(Box::new(|kit| Box::pin(body(kit))));
}

pub fn of(items: impl IntoIterator<Item = u64, IntoIter: Send + 'static>) -> Source<u64> {
    let items: Box<dyn Iterator<Item = u64> + Send> = Box::new(items.into_iter());
    Source::iter(items).boxed()
}

/// Emits `0..count`, then fails.
pub fn failing_after(count: u64) -> Source<u64> {
    of(0..count).concat(Source::failed("planned")).boxed()
}

/// Panics on the element 2.
pub fn panicky(n: u64) -> u64 {
    assert!(n != 2, "planned: two");
    n
}

pub fn collect<T: Send + 'static>(
    system: &ActorSystem,
    source: Source<T, impl Elements<T>>,
) -> StreamHandle<Vec<T>> {
    source.boxed().run(system, sink::collect())
}

pub async fn all<T: Send + 'static>(kit: &TestKit, source: Source<T, impl Elements<T>>) -> Vec<T> {
    collect(kit.system(), source).await.unwrap()
}

pub async fn error(kit: &TestKit, source: Source<u64, impl Elements<u64>>) -> Error {
    collect(kit.system(), source).await.unwrap_err()
}

pub fn probe<T: Send + 'static>(
    kit: &TestKit,
    source: Source<T, impl Elements<T>>,
) -> SinkProbe<T> {
    let (probe, sink) = kit.sink_probe();
    source.boxed().run(kit.system(), sink);
    probe
}

/// Counts the elements pulled from a source, and detects when it is dropped.
#[derive(Default)]
pub struct Tracker(Arc<AtomicUsize>);

impl Tracker {
    pub fn track(&self, source: Source<u64>) -> Source<u64> {
        let pulled = Arc::clone(&self.0);
        let counted = source.map(move |n| {
            pulled.fetch_add(1, Ordering::SeqCst);
            n
        });
        counted.boxed()
    }

    pub fn endless(&self) -> Source<u64> {
        self.track(of(0..))
    }

    pub fn pulled(&self) -> usize {
        self.0.load(Ordering::SeqCst)
    }

    pub fn is_dropped(&self) -> bool {
        Arc::strong_count(&self.0) == 1
    }
}
