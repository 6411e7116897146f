//! Graceful stop. A signal ends each source, and the end follows the elements to the sink.
//!
//! A stream that shutdown cut short must fail. Its links list the sources that were known when it
//! was built. A fan-out can also be read through a source that they omit, such as the inner source
//! of a flat-map, so each task has a [`Truncation`] flag that the queues that it reads can set.
//!
//! So must a stream whose source another stream has stopped. A fan-out marks the end of its queues if a
//! request has ended its source, and each task that reads up to such an end passes the mark on.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU8, Ordering};
use std::task::{Context, Poll};

use futures_util::task::AtomicWaker;

use crate::stream::engine::operator::{Cooperative, Input, Next, Operator};
use crate::stream::error::{Error, ErrorKind};
use crate::stream::source::{Elements, Links};

const RUNNING: u8 = 0;

/// The reason for a stop.
#[derive(Clone, Copy)]
pub(crate) enum StopCause {
    Request = 1,
    Shutdown,
}

/// The stop signal of one source.
#[derive(Default)]
pub(crate) struct StopSignal {
    /// `RUNNING`, or the first `StopCause`.
    state: AtomicU8,
    /// Whether the source saw the signal before it ended by itself.
    observed: AtomicBool,
    waker: AtomicWaker,
}

impl StopSignal {
    /// Creates a signal and the links of its source.
    pub(crate) fn new() -> (Arc<Self>, Links) {
        let signal = Arc::<Self>::default();
        let stops = StopSignals([(Arc::as_ptr(&signal).addr(), Arc::clone(&signal))].into());
        (
            signal,
            Links {
                stops,
                ..Links::default()
            },
        )
    }

    #[inline]
    fn observe(&self) -> bool {
        let stopped = self.state.load(Ordering::Relaxed) != RUNNING;
        if stopped {
            self.observed.store(true, Ordering::Relaxed);
        }
        stopped
    }

    /// Returns `true` if the source must stop. Otherwise, the task is woken when it must.
    pub(crate) fn poll_stopped(&self, cx: &Context<'_>) -> bool {
        self.waker.register(cx.waker());
        self.observe()
    }

    /// Passes a stop on to sources that were created at run time, and records whether shutdown
    /// ended one of them early. Call it after each poll of those sources.
    pub(crate) fn forward(&self, inner: &StopSignals, cx: &Context<'_>) {
        self.waker.register(cx.waker());
        inner.stop(match self.state.load(Ordering::Relaxed) {
            RUNNING => return,
            state if state == StopCause::Shutdown as u8 => StopCause::Shutdown,
            _ => StopCause::Request,
        });
        if inner.check_complete().is_err() || inner.has_ended_by(StopCause::Request) {
            self.observed.store(true, Ordering::Relaxed);
        }
    }
}

/// A set of signals, keyed by address because the branches of a fan-out can rejoin.
#[derive(Clone, Default)]
pub(crate) struct StopSignals(BTreeMap<usize, Arc<StopSignal>>);

impl StopSignals {
    pub(crate) fn extend(&mut self, other: Self) {
        self.0.extend(other.0);
    }

    pub(crate) fn stop(&self, cause: StopCause) {
        for signal in self.0.values() {
            // `AtomicWaker` orders this write before the source's next check.
            if signal
                .state
                .compare_exchange(RUNNING, cause as u8, Ordering::Release, Ordering::Relaxed)
                .is_ok()
            {
                signal.waker.wake();
            }
        }
    }

    /// Fails if shutdown ended a source early, so that a partial result is not taken as complete.
    pub(crate) fn check_complete(&self) -> Result<(), Error> {
        if self.has_ended_by(StopCause::Shutdown) {
            Err(ErrorKind::Shutdown.into())
        } else {
            Ok(())
        }
    }

    /// Returns `true` if `cause` has ended a source early.
    pub(crate) fn has_ended_by(&self, cause: StopCause) -> bool {
        self.0.values().any(|signal| {
            signal.observed.load(Ordering::Relaxed)
                && signal.state.load(Ordering::Acquire) == cause as u8
        })
    }
}

tokio::task_local! {
    static TRUNCATION: Truncation;
}

/// Records that a task has read from a source that was ended early.
#[derive(Clone)]
pub(crate) struct Truncation {
    /// Set if shutdown has ended the source.
    signal: Arc<StopSignal>,
    shared_stop: Arc<SharedStop>,
}

#[derive(Default)]
struct SharedStop {
    /// The task has read up to the end of a fan-out whose source was stopped.
    is_reached: AtomicBool,
    /// The task's own stream was asked to stop, so it expects such an end.
    is_expected: AtomicBool,
}

impl Truncation {
    /// Creates a flag that [`StopSignals::check_complete`] on `links` includes.
    pub(crate) fn new(links: &mut Links) -> Self {
        let (signal, own) = StopSignal::new();
        links.stops.extend(own.stops);
        Self {
            signal,
            shared_stop: Arc::default(),
        }
    }

    /// Returns the flag of the current task, or `None` outside of a stream's tasks.
    pub(crate) fn current() -> Option<Self> {
        TRUNCATION.try_with(Self::clone).ok()
    }

    /// Records that the task's own stream was asked to stop.
    pub(crate) fn expect_stop(&self) {
        self.shared_stop.is_expected.store(true, Ordering::Relaxed);
    }

    /// Records that the current task has read up to the end of a fan-out whose source was stopped.
    /// Returns the error to end with if there is no such task.
    pub(crate) fn reach_shared_stop() -> Option<Error> {
        let Some(current) = Self::current() else {
            return Some(ErrorKind::Stopped.into());
        };
        current
            .shared_stop
            .is_reached
            .store(true, Ordering::Relaxed);
        None
    }

    /// Fails if the stop of another stream has cut the task's input short.
    pub(crate) fn check_shared_stop(&self) -> Result<(), Error> {
        let stop = &self.shared_stop;
        if stop.is_reached.load(Ordering::Relaxed) && !stop.is_expected.load(Ordering::Relaxed) {
            Err(ErrorKind::Stopped.into())
        } else {
            Ok(())
        }
    }

    /// Makes this the flag of the queues that `future` reads.
    pub(crate) fn scope<F: Future>(self, future: F) -> impl Future<Output = F::Output> {
        TRUNCATION.scope(self, future)
    }
}

/// The signals upstream of a queue. Sets the reading task's [`Truncation`] flag on drop, which
/// comes before the next stage sees the end.
pub(crate) struct UpstreamStops(pub(crate) StopSignals);

impl UpstreamStops {
    /// Returns the error to end with if the queue is polled outside of a stream's tasks.
    pub(crate) fn unreported_error(&self) -> Option<Error> {
        let is_outside = TRUNCATION.try_with(|_| ()).is_err();
        self.0.check_complete().err().filter(|_| is_outside)
    }
}

impl Drop for UpstreamStops {
    fn drop(&mut self) {
        if self.0.check_complete().is_err() {
            let _ = TRUNCATION.try_with(|Truncation { signal, .. }| {
                signal
                    .state
                    .store(StopCause::Shutdown as u8, Ordering::Relaxed);
                signal.observed.store(true, Ordering::Relaxed);
            });
        }
    }
}

/// The first stage of a pipeline, which ends its input on a signal.
pub(crate) struct Stoppable {
    signal: Arc<StopSignal>,
    budget: Cooperative,
}

impl Stoppable {
    pub(crate) fn new(signal: Arc<StopSignal>) -> Self {
        Self {
            signal,
            budget: Cooperative::default(),
        }
    }
}

impl<T: Send + 'static> Operator<T> for Stoppable {
    type Output = T;

    #[cfg_attr(not(debug_assertions), inline(always))]
    fn poll(&mut self, input: Input<'_, impl Elements<T>>, cx: &mut Context<'_>) -> Next<T> {
        if self.signal.observe() {
            return Poll::Ready(None);
        }
        match self.budget.poll(input, cx) {
            Poll::Pending if self.signal.poll_stopped(cx) => Poll::Ready(None),
            next => next,
        }
    }
}
