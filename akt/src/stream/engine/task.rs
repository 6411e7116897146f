//! Tasks that cannot outlive their stream.
//!
//! Each task has a [`Scope`]. Dropping a [`Task`] aborts it, which takes effect later, so its scope
//! then keeps the dropping task's scope alive. A stream is finished when its root scope is freed.
//! The link is made on drop, not on spawn, because several streams can share a fan-out's task.

use std::panic::AssertUnwindSafe;
use std::sync::{Arc, OnceLock};

use futures_util::FutureExt;
use futures_util::future::{BoxFuture, Either, ready};
use tokio::sync::oneshot;
use tracing::{Instrument, Span};

use crate::actor::call::origin::Origin;
use crate::actor::call::reading::inherit;
use crate::base::panic::catch;
use crate::dispatch::task::{self, JoinHandle};
use crate::stream::engine::stop::Truncation;
use crate::stream::error::{Error, ErrorKind};
use crate::stream::metrics::Registry;

tokio::task_local! {
    static SCOPE: Arc<Scope>;
}

struct Scope {
    metrics: Option<Arc<Registry>>,
    parent: OnceLock<Arc<Self>>,
    /// Set in a root scope, to report that it was freed.
    _alive: Option<oneshot::Sender<()>>,
}

impl Scope {
    fn new(metrics: Option<Arc<Registry>>, alive: Option<oneshot::Sender<()>>) -> Arc<Self> {
        Arc::new(Self {
            metrics,
            parent: OnceLock::new(),
            _alive: alive,
        })
    }
}

/// Returns the metrics of the system that runs the current task's stream.
pub(crate) fn current_metrics() -> Option<Arc<Registry>> {
    SCOPE.try_with(|scope| scope.metrics.clone()).ok()?
}

/// Runs a stream, then waits until the tasks that it canceled have released their state.
pub(crate) async fn scoped<F: Future>(metrics: Arc<Registry>, stream: F) -> F::Output {
    let (alive, freed) = oneshot::channel();
    let output = SCOPE
        .scope(Scope::new(Some(metrics), Some(alive)), stream)
        .await;
    // Nothing is sent; the channel only closes.
    let _ = freed.await;
    output
}

/// Converts a panic in `future` to an error.
pub(crate) fn catch_panic<T>(
    future: impl Future<Output = Result<T, Error>>,
) -> impl Future<Output = Result<T, Error>> {
    let caught = AssertUnwindSafe(future).catch_unwind();
    caught.map(|result| result.map_err(Error::from_panic)?)
}

/// A task that is aborted on drop.
pub(crate) struct Task<T> {
    handle: JoinHandle<T>,
    scope: Arc<Scope>,
}

impl<T: Send + 'static> Task<T> {
    pub(crate) fn spawn(future: BoxFuture<'static, T>) -> Self {
        let scope = Scope::new(current_metrics(), None);
        let handle =
            task::spawn(SCOPE.scope(Arc::clone(&scope), inherit(future).in_current_span()));
        Self { handle, scope }
    }
}

impl<T> Task<Result<T, Error>> {
    async fn join(mut self) -> Result<T, Error> {
        (&mut self.handle)
            .await
            .unwrap_or_else(|_| Err(ErrorKind::Aborted.into()))
    }
}

impl<T> Drop for Task<T> {
    fn drop(&mut self) {
        // There is no scope if the source is polled directly, and then nothing waits.
        let _ = SCOPE.try_with(|scope| self.scope.parent.set(Arc::clone(scope)));
        self.handle.abort();
    }
}

/// Runs `future` in its own task, so that it progresses while there is no demand.
///
/// Use it to wait in a shared FIFO queue, where a waiter that is not polled blocks the others.
pub(crate) async fn spawned<T: Send + 'static>(
    future: impl Future<Output = Result<T, Error>> + Send + 'static,
) -> Result<T, Error> {
    Task::spawn(catch_panic(future).boxed()).join().await
}

/// Starts `future` now, and moves it to its own task if it has to wait. It then progresses without
/// demand, so a slow later stage cannot make it miss its deadlines.
///
/// If the source is polled directly, the future stays in place, because it may depend on the
/// caller's task-locals, such as the context of a message.
pub(crate) fn started<T: Send + 'static>(
    future: impl Future<Output = T> + Send + 'static,
) -> impl Future<Output = Result<T, Error>> + Send + 'static {
    let mut future = catch_panic(future.map(Ok)).boxed();
    let Some(truncation) = Truncation::current() else {
        return Either::Left(future);
    };
    Either::Right(match (&mut future).now_or_never() {
        Some(result) => Either::Left(ready(result)),
        None => Either::Right(Task::spawn(truncation.scope(future).boxed()).join()),
    })
}

/// Runs `job` on the blocking pool. Once it has started, a canceled stream waits for it.
pub(crate) async fn blocking<T: Send + 'static>(
    job: impl FnOnce() -> T + Send + 'static,
) -> Result<T, Error> {
    let scope = Scope::new(None, None);
    // A tuple drops the job before the scope, even if it never runs.
    let parts = (job, Span::current(), Arc::clone(&scope));
    let origin = Origin::current();
    let handle = task::spawn_abortable_blocking(move || {
        let _origin = origin.enter();
        let parts = parts;
        parts
            .1
            .in_scope(|| catch(parts.0).map_err(Error::from_panic))
    });
    Task { handle, scope }.join().await
}
