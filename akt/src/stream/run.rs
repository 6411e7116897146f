//! Running a stream, and its handle.

use std::fmt;
use std::pin::{Pin, pin};
use std::task::{Context, Poll, ready};

use futures_util::FutureExt;
use futures_util::future::{BoxFuture, Either, select};
use tokio::sync::{oneshot, watch};
use tokio_util::sync::CancellationToken;
use tracing::Instrument;

use crate::actor::call::reading::inherit;
use crate::base::text::Sanitized;
use crate::dispatch::task;
use crate::stream::engine::shutdown::{self, State};
use crate::stream::engine::stop::{StopCause, StopSignals, Truncation};
use crate::stream::engine::task::{catch_panic, scoped};
use crate::stream::error::{Error, ErrorKind};
use crate::stream::metrics::Registry;
use crate::stream::sink::Sink;
use crate::stream::source::{Elements, Source};
use crate::system::ActorSystem;

impl<T: Send + 'static, S: Elements<T>> Source<T, S> {
    /// Starts running the source into `sink`, in a task on the system's runtime.
    ///
    /// In the `drain` phase of shutdown, the stream is [stopped](StreamControl::stop), and aborted
    /// if it exceeds the shutdown timeout. If that cuts it short, or it starts later, its result is
    /// [`ErrorKind::Shutdown`].
    pub fn run<K: Sink<T>>(mut self, system: &ActorSystem, sink: K) -> StreamHandle<K::Output> {
        let truncation = Truncation::new(&mut self.links);
        let stops = self.links.stops.clone();
        start(system, stops, truncation, Box::pin(sink.consume(self)))
    }
}

fn start<R: Send + 'static>(
    system: &ActorSystem,
    stops: StopSignals,
    truncation: Truncation,
    stream: BoxFuture<'static, Result<R, Error>>,
) -> StreamHandle<R> {
    let control = StreamControl {
        stops,
        truncation: truncation.clone(),
        abort: CancellationToken::new(),
    };
    let (sender, result) = oneshot::channel();
    let handle = StreamHandle {
        control: control.clone(),
        result,
    };
    let mut state = shutdown::register(system);
    let too_late = *state.borrow() != State::Running;
    let metrics = system.extension_or(Registry::default);
    let run = async move {
        let controlled = catch_panic(async {
            if too_late {
                return Err(ErrorKind::Shutdown.into());
            }
            match select(pin!(control.interrupted(&mut state)), stream).await {
                Either::Left((error, _)) => Err(error.into()),
                Either::Right((result, _)) => result,
            }
        });
        let result = scoped(metrics, truncation.scope(controlled)).await;
        let result = result.and_then(|output| control.stops.check_complete().map(|()| output));
        if let Err(result) = sender.send(result)
            && let Err(error) = control.checked(result)
        {
            log_unobserved(&error);
        }
    };
    task::spawn_on(system.runtime(), inherit(run.boxed()).in_current_span());
    handle
}

fn log_unobserved(error: &Error) {
    match error.kind() {
        ErrorKind::Aborted | ErrorKind::SinkClosed => {}
        // This is no warning, because it is also the normal end of an endless source.
        ErrorKind::Shutdown => tracing::info!("shutdown ended a detached stream before its source"),
        ErrorKind::Stopped => tracing::info!("another stream stopped a detached stream's source"),
        _ => tracing::warn!(error = %Sanitized(&error), "detached stream failed"),
    }
}

/// Stops or aborts a running stream. Cheap to clone.
#[derive(Clone)]
pub struct StreamControl {
    stops: StopSignals,
    truncation: Truncation,
    abort: CancellationToken,
}

impl StreamControl {
    /// Ends the stream's sources. Elements that they have emitted still reach the sink, which then
    /// completes normally.
    ///
    /// This also ends other streams that share those sources through a fan-out. Each of them fails
    /// with [`ErrorKind::Stopped`] after its last element, unless you stop it too before you await it.
    /// The inner sources of a flat-map run to their end.
    pub fn stop(&self) {
        // This is first, because the stream can end as soon as its sources are signaled.
        self.truncation.expect_stop();
        self.stops.stop(StopCause::Request);
    }

    /// Cancels the stream when it next yields, discarding elements in flight. Its result is
    /// [`ErrorKind::Aborted`]. Other outputs of a fan-out continue.
    pub fn abort(&self) {
        self.abort.cancel();
    }

    /// Fails a result that another stream's stop has cut short. The check is made when the result is
    /// taken, so that a program can stop several outputs of a fan-out one after another.
    fn checked<R>(&self, result: Result<R, Error>) -> Result<R, Error> {
        result.and_then(|output| self.truncation.check_shared_stop().map(|()| output))
    }

    /// Stops the stream on shutdown, and completes when it must be aborted.
    async fn interrupted(&self, state: &mut watch::Receiver<State>) -> ErrorKind {
        let shutdown = async {
            // An error means that the system is gone, which counts as both states.
            let _ = state.wait_for(|state| *state != State::Running).await;
            self.stops.stop(StopCause::Shutdown);
            let _ = state.wait_for(|state| *state == State::Aborting).await;
            ErrorKind::Shutdown
        };
        self.abort
            .run_until_cancelled(shutdown)
            .await
            .unwrap_or(ErrorKind::Aborted)
    }
}

impl fmt::Debug for StreamControl {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("StreamControl").finish_non_exhaustive()
    }
}

/// A running stream. Await it for the sink's result, which is ready once all stages are dropped.
///
/// Dropping the handle detaches the stream: it keeps running, and a failure is logged.
pub struct StreamHandle<R> {
    control: StreamControl,
    result: oneshot::Receiver<Result<R, Error>>,
}

impl<R> StreamHandle<R> {
    /// Stops the stream gracefully. See [`StreamControl::stop`].
    pub fn stop(&self) {
        self.control.stop();
    }

    /// Cancels the stream. See [`StreamControl::abort`].
    pub fn abort(&self) {
        self.control.abort();
    }

    /// Returns a control that can stop the stream while the handle is awaited elsewhere.
    #[must_use]
    pub fn control(&self) -> StreamControl {
        self.control.clone()
    }

    /// Returns `true` if the stream has produced its result.
    #[must_use]
    pub fn is_finished(&self) -> bool {
        !self.result.is_empty() || self.result.is_terminated()
    }
}

impl<R> Future for StreamHandle<R> {
    type Output = Result<R, Error>;

    fn poll(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<Self::Output> {
        let result = ready!(self.result.poll_unpin(cx));
        let result = result.unwrap_or_else(|_| Err(ErrorKind::Aborted.into()));
        Poll::Ready(self.control.checked(result))
    }
}

impl<R> Drop for StreamHandle<R> {
    fn drop(&mut self) {
        self.result.close();
        if let Ok(result) = self.result.try_recv()
            && let Err(error) = self.control.checked(result)
        {
            log_unobserved(&error);
        }
    }
}

impl<R> fmt::Debug for StreamHandle<R> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("StreamHandle")
            .field("finished", &self.is_finished())
            .finish()
    }
}
