//! Operator fusion: each stage owns its upstream and polls it directly.
//!
//! Inlining is forced in optimized builds, because a call costs more than a cheap stage does.

use std::pin::Pin;
use std::task::{Context, Poll, ready};

use futures_util::Stream;
use pin_project_lite::pin_project;
use tokio::task::coop;

use crate::stream::error::Error;
use crate::stream::source::Elements;

/// The result of polling a stage.
pub(crate) type Next<T> = Poll<Option<Result<T, Error>>>;

/// A stage's handle to its upstream.
pub(crate) type Input<'a, S> = Pin<&'a mut Upstream<S>>;

pin_project! {
    /// Drops a stream as soon as it ends or fails, which cancels its own upstream. It can still be
    /// polled afterwards.
    #[project = UpstreamProjection]
    pub(crate) enum Upstream<S> {
        Open { #[pin] stream: S },
        Closed { error: Option<Error> },
    }
}

impl<S> Upstream<S> {
    /// Drops the stream. The next poll returns `error`, if any.
    #[cold]
    pub(crate) fn close(mut self: Pin<&mut Self>, error: Option<Error>) {
        self.set(Self::Closed { error });
    }
}

impl<T, S: Stream<Item = Result<T, Error>>> Stream for Upstream<S> {
    type Item = Result<T, Error>;

    #[cfg_attr(not(debug_assertions), inline(always))]
    fn poll_next(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Next<T> {
        let error = match self.as_mut().project() {
            UpstreamProjection::Open { stream } => match ready!(stream.poll_next(cx)) {
                Some(Ok(element)) => return Poll::Ready(Some(Ok(element))),
                Some(Err(error)) => Some(error),
                None => None,
            },
            UpstreamProjection::Closed { error } => error.take(),
        };
        self.close(None);
        Poll::Ready(error.map(Err))
    }
}

/// A stage with one input and one output.
pub(crate) trait Operator<T>: Send + 'static {
    type Output: Send + 'static;

    /// Polls for the next output. Not called after the end or an error.
    fn poll(
        &mut self,
        input: Input<'_, impl Elements<T>>,
        cx: &mut Context<'_>,
    ) -> Next<Self::Output>;
}

pin_project! {
    /// An operator and its upstream.
    pub(crate) struct Applied<S, O> {
        #[pin]
        input: Upstream<S>,
        operator: O,
    }
}

impl<S, O> Applied<S, O> {
    pub(crate) fn new(input: Upstream<S>, operator: O) -> Self {
        Self { input, operator }
    }
}

impl<T, S, O> Stream for Applied<S, O>
where
    S: Stream<Item = Result<T, Error>> + Send + 'static,
    O: Operator<T>,
{
    type Item = Result<O::Output, Error>;

    #[cfg_attr(not(debug_assertions), inline(always))]
    fn poll_next(self: Pin<&mut Self>, cx: &mut Context<'_>) -> Next<O::Output> {
        let this = self.project();
        this.operator.poll(this.input, cx)
    }
}

/// Charges elements to tokio's cooperative budget. Without it, a source that is always ready would
/// starve other tasks and could not be aborted.
#[derive(Default)]
pub(crate) struct Cooperative {
    elements: u32,
}

impl Cooperative {
    /// A task has 128 units, so it yields about every 4,096 elements.
    const ELEMENTS_PER_UNIT: u32 = 32;

    #[cold]
    fn charge(&mut self, cx: &mut Context<'_>) -> Poll<()> {
        ready!(coop::poll_proceed(cx)).made_progress();
        self.elements = 0;
        Poll::Ready(())
    }
}

impl<T: Send + 'static> Operator<T> for Cooperative {
    type Output = T;

    #[cfg_attr(not(debug_assertions), inline(always))]
    fn poll(&mut self, input: Input<'_, impl Elements<T>>, cx: &mut Context<'_>) -> Next<T> {
        if self.elements == Self::ELEMENTS_PER_UNIT {
            ready!(self.charge(cx));
        }
        let next = ready!(input.poll_next(cx));
        self.elements += 1;
        Poll::Ready(next)
    }
}
