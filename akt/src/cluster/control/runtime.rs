//! The environment of openraft's tasks: akt's task spawner, random numbers and log levels.

use std::time::Duration;

use futures_util::FutureExt;
use futures_util::future::Either;
use openraft::AsyncRuntime;
use openraft::rt::deterministic_rng::DeterministicRng;
use tracing::instrument::{WithDispatch, WithSubscriber};
use tracing::level_filters::LevelFilter;
use tracing::span::{Attributes, Id, Record};
use tracing::subscriber::{Interest, NoSubscriber};
use tracing::{Dispatch, Event, Level, Metadata, Subscriber, dispatcher};

use crate::base::rng::Rng;
use crate::dispatch::task;

type Tokio = openraft::impls::TokioRuntime;
type Seeded = DeterministicRng<Tokio>;

/// openraft's tokio runtime, with tasks and randomness that a simulation controls.
#[derive(Debug)]
pub(super) struct Runtime(Tokio);

impl AsyncRuntime for Runtime {
    type JoinError = <Tokio as AsyncRuntime>::JoinError;
    type JoinHandle<T: Send + 'static> = task::JoinHandle<T>;
    type Sleep = <Tokio as AsyncRuntime>::Sleep;
    type Instant = <Tokio as AsyncRuntime>::Instant;
    type TimeoutError = <Tokio as AsyncRuntime>::TimeoutError;
    type Timeout<R, T: Future<Output = R> + Send> = <Tokio as AsyncRuntime>::Timeout<R, T>;
    type ThreadLocalRng = <Seeded as AsyncRuntime>::ThreadLocalRng;
    type Mpsc = <Tokio as AsyncRuntime>::Mpsc;
    type Watch = <Tokio as AsyncRuntime>::Watch;
    type Oneshot = <Tokio as AsyncRuntime>::Oneshot;
    type Mutex<T: Send + 'static> = <Tokio as AsyncRuntime>::Mutex<T>;

    fn spawn<T>(future: T) -> Self::JoinHandle<T::Output>
    where
        T: Future + Send + 'static,
        T::Output: Send + 'static,
    {
        let future = future.boxed();
        let current = dispatcher::get_default(Dispatch::clone);
        task::spawn(if current.is::<Quiet>() {
            future.with_subscriber(current).boxed()
        } else {
            future
        })
    }

    fn sleep(duration: Duration) -> Self::Sleep {
        Tokio::sleep(duration)
    }

    fn sleep_until(deadline: Self::Instant) -> Self::Sleep {
        Tokio::sleep_until(deadline)
    }

    fn timeout<R, F: Future<Output = R> + Send>(limit: Duration, future: F) -> Self::Timeout<R, F> {
        Tokio::timeout(limit, future)
    }

    fn timeout_at<R, F: Future<Output = R> + Send>(
        deadline: Self::Instant,
        future: F,
    ) -> Self::Timeout<R, F> {
        Tokio::timeout_at(deadline, future)
    }

    fn is_panic(error: &Self::JoinError) -> bool {
        error.is_panic()
    }

    fn thread_rng() -> Self::ThreadLocalRng {
        Seeded::scope(Rng::from_os().next_u64(), async { Seeded::thread_rng() })
            .now_or_never()
            .unwrap_or_else(|| unreachable!("invariant: the future does not wait"))
    }

    fn new(threads: usize) -> Self {
        Self(Tokio::new(threads))
    }

    fn block_on<F: Future<Output = T>, T>(&mut self, future: F) -> T {
        self.0.block_on(future)
    }
}

/// Hides openraft's warnings and info events, unless it logs at debug level.
///
/// openraft warns about events that occur in every election and voter change, such as a vote that
/// arrives after the majority, and dumps its state at info level. akt logs an unresponsive voter
/// itself, and errors are not affected.
#[derive(Clone)]
pub(super) struct LogFilter(Option<Dispatch>);

impl LogFilter {
    /// Wraps the current subscriber. This is slow, because `tracing` revisits every callsite.
    pub(super) fn new() -> Self {
        let current = dispatcher::get_default(Dispatch::clone);
        Self(if current.is::<Quiet>() {
            Some(current)
        } else if current.is::<NoSubscriber>()
            || tracing::enabled!(target: "openraft", Level::DEBUG)
        {
            None
        } else {
            Some(Dispatch::new(Quiet(current)))
        })
    }

    /// Filters the events of `future` and of the Raft tasks that it spawns.
    pub(super) fn apply<F: Future>(&self, future: F) -> Either<WithDispatch<F>, F> {
        match &self.0 {
            Some(quiet) => Either::Left(future.with_subscriber(quiet.clone())),
            None => Either::Right(future),
        }
    }
}

/// Forwards everything else to the application's subscriber.
struct Quiet(Dispatch);

fn is_hidden(metadata: &Metadata<'_>) -> bool {
    metadata.is_event()
        && matches!(*metadata.level(), Level::WARN | Level::INFO)
        && metadata.target().starts_with("openraft")
}

impl Subscriber for Quiet {
    fn register_callsite(&self, metadata: &'static Metadata<'static>) -> Interest {
        self.0.register_callsite(metadata)
    }

    /// The global maximum already includes the hint of the application's subscriber.
    fn max_level_hint(&self) -> Option<LevelFilter> {
        Some(LevelFilter::OFF)
    }

    fn enabled(&self, metadata: &Metadata<'_>) -> bool {
        !is_hidden(metadata) && self.0.enabled(metadata)
    }

    fn event(&self, event: &Event<'_>) {
        if !is_hidden(event.metadata()) {
            self.0.event(event);
        }
    }

    fn new_span(&self, span: &Attributes<'_>) -> Id {
        self.0.new_span(span)
    }

    fn record(&self, span: &Id, values: &Record<'_>) {
        self.0.record(span, values);
    }

    fn record_follows_from(&self, span: &Id, follows: &Id) {
        self.0.record_follows_from(span, follows);
    }

    fn enter(&self, span: &Id) {
        self.0.enter(span);
    }

    fn exit(&self, span: &Id) {
        self.0.exit(span);
    }

    fn clone_span(&self, span: &Id) -> Id {
        self.0.clone_span(span)
    }

    fn try_close(&self, span: Id) -> bool {
        self.0.try_close(span)
    }
}
