//! Named stages, with their metrics and spans.

use std::collections::BTreeMap;
use std::mem;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, OnceLock};
use std::task::{Context, Poll, ready};
use std::time::Duration;

use parking_lot::{Mutex, MutexGuard};
use tracing::Span;

use crate::base::text::Sanitized;
use crate::base::time::{self, Instant};
use crate::stream::engine::operator::{Input, Next, Operator};
use crate::stream::engine::task::current_metrics;
use crate::stream::operators::failure::poll_catching;
use crate::stream::source::{Elements, Source};
use crate::system::ActorSystem;

/// The totals of all [stages with one name](Source::named) in a system, running or finished.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct StageMetrics {
    /// The number of elements received.
    pub elements_in: u64,
    /// The number of elements emitted.
    pub elements_out: u64,
    /// The number of elements discarded by an overflow, a skipped error, or the cancellation of a
    /// substream or an output of `partition` or `balance`. Filtering does not count.
    pub dropped: u64,
    /// The number of errors that were skipped, recovered or restarted from, or failed the stage.
    pub errors: u64,
    /// The total time between emitting an element and being asked for the next one, including
    /// waits in progress.
    pub backpressure: Duration,
}

impl ActorSystem {
    /// Returns the metrics of the [named stream stages](Source::named) that have run on this
    /// system.
    #[must_use]
    pub fn stream_metrics(&self) -> BTreeMap<&'static str, StageMetrics> {
        let stages = self.extension_or(Registry::default).0.lock().clone();
        let stages = stages.into_iter();
        stages
            .map(|(name, totals)| (name, totals.lock().advance().metrics))
            .collect()
    }
}

/// A system's totals. The names are static, which bounds their number.
#[derive(Default)]
pub(crate) struct Registry(Mutex<BTreeMap<&'static str, Arc<Mutex<Totals>>>>);

#[derive(Default)]
struct Totals {
    metrics: StageMetrics,
    /// The number of stages that have been waiting for demand since `updated`.
    waiting: u32,
    updated: Option<Instant>,
}

impl Totals {
    /// Brings the backpressure time up to date.
    fn advance(&mut self) -> &mut Self {
        let now = time::now();
        let elapsed = now - self.updated.replace(now).unwrap_or(now);
        self.metrics.backpressure += elapsed * self.waiting;
        self
    }
}

/// One use of a name in a pipeline.
struct Stage {
    name: &'static str,
    /// Resolved on first use, since the system is unknown until the stream runs.
    totals: OnceLock<Arc<Mutex<Totals>>>,
    upstream_failed: AtomicBool,
}

impl Stage {
    fn totals(&self) -> MutexGuard<'_, Totals> {
        let totals = self.totals.get_or_init(|| {
            let registry = current_metrics().unwrap_or_default();
            Arc::clone(registry.0.lock().entry(self.name).or_default())
        });
        totals.lock()
    }
}

/// Counts an operator's events in the innermost named stage around it, if any.
#[derive(Clone, Default)]
pub(crate) struct Recorder(Option<Arc<Stage>>);

impl Recorder {
    pub(crate) fn or(self, other: Self) -> Self {
        Self(self.0.or(other.0))
    }

    pub(crate) fn dropped(&self) {
        if let Some(stage) = &self.0 {
            stage.totals().metrics.dropped += 1;
        }
    }

    pub(crate) fn error(&self) {
        if let Some(stage) = &self.0 {
            stage.totals().metrics.errors += 1;
        }
    }
}

impl<T: Send + 'static, S: Elements<T>> Source<T, S> {
    /// Measures the operators that `build` adds as one stage, without adding a task or a queue.
    ///
    /// Read the totals with [`ActorSystem::stream_metrics`]. The stage is polled in an `INFO` span
    /// named `stream_stage`, which also encloses its upstream. It logs elements and demand at
    /// `TRACE`, and its end at `DEBUG`.
    pub fn named<U: Send + 'static, R: Elements<U>>(
        mut self,
        name: &'static str,
        build: impl FnOnce(Source<T>) -> Source<U, R>,
    ) -> Source<U> {
        let stage = Arc::new(Stage {
            name,
            totals: OnceLock::new(),
            upstream_failed: AtomicBool::new(false),
        });
        let outer = mem::replace(&mut self.links.recorder, Recorder(Some(Arc::clone(&stage))));
        let mut output = build(self.apply(Inlet(Arc::clone(&stage))).boxed());
        output.links.recorder = outer;
        output
            .apply(Outlet {
                stage,
                span: None,
                waiting: false,
            })
            .boxed()
    }
}

/// Measures the input of a stage.
struct Inlet(Arc<Stage>);

impl<T: Send + 'static> Operator<T> for Inlet {
    type Output = T;

    fn poll(&mut self, input: Input<'_, impl Elements<T>>, cx: &mut Context<'_>) -> Next<T> {
        let next = ready!(poll_catching(input, cx));
        match next {
            Some(Ok(_)) => self.0.totals().metrics.elements_in += 1,
            Some(Err(_)) => self.0.upstream_failed.store(true, Ordering::Relaxed),
            None => {}
        }
        Poll::Ready(next)
    }
}

/// Measures the output of a stage.
struct Outlet {
    stage: Arc<Stage>,
    span: Option<Span>,
    waiting: bool,
}

impl<T: Send + 'static> Operator<T> for Outlet {
    type Output = T;

    fn poll(&mut self, input: Input<'_, impl Elements<T>>, cx: &mut Context<'_>) -> Next<T> {
        let stage = &self.stage;
        let span = self.span.get_or_insert_with(|| {
            // List the stage even if it never sees an element.
            drop(stage.totals());
            tracing::info_span!("stream_stage", name = stage.name)
        });
        let _entered = span.enter();
        if mem::take(&mut self.waiting) {
            stage.totals().advance().waiting -= 1;
            tracing::trace!("stage received demand");
        }
        let next = ready!(poll_catching(input, cx));
        match &next {
            Some(Ok(_)) => {
                tracing::trace!("stage emitted an element");
                let mut totals = stage.totals();
                totals.metrics.elements_out += 1;
                totals.advance().waiting += 1;
                self.waiting = true;
            }
            Some(Err(error)) => {
                tracing::debug!(error = %Sanitized(&error), "stage failed");
                if !stage.upstream_failed.load(Ordering::Relaxed) {
                    stage.totals().metrics.errors += 1;
                }
            }
            None => tracing::debug!("stage completed"),
        }
        Poll::Ready(next)
    }
}

impl Drop for Outlet {
    fn drop(&mut self) {
        if self.waiting {
            self.stage.totals().advance().waiting -= 1;
        }
    }
}
