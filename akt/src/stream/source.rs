//! The [`Source`] type. Its constructors and operators are defined in sibling modules.

use std::any::type_name;
use std::fmt;
use std::marker::PhantomData;
use std::pin::Pin;
use std::task::{Context, Poll};

use futures_util::stream::{BoxStream, FusedStream, Stream};
use pin_project_lite::pin_project;

use crate::stream::engine::operator::{Applied, Operator, Upstream};
use crate::stream::engine::stop::StopSignals;
use crate::stream::error::{Error, check_size};
use crate::stream::metrics::Recorder;

/// A [`Stream`] of `T` that can fail. Use it to name a source's type:
/// `Source<T, impl Elements<T>>`.
pub trait Elements<T>: Stream<Item = Result<T, Error>> + Send + 'static {}

impl<T, S: Stream<Item = Result<T, Error>> + Send + 'static> Elements<T> for S {}

pin_project! {
    /// A pipeline that produces elements of type `T` on demand.
    ///
    /// `S` is the type of the fused stages. `Source<T>` is the [boxed](Self::boxed) form.
    ///
    /// A source is also a [`Stream`], which you can poll on a tokio runtime instead of calling
    /// [`run`](Self::run). It then takes no part in shutdown or metrics, and a panic in a stage can
    /// reach the caller.
    #[must_use = "a source does nothing until it is run or polled"]
    pub struct Source<T, S = BoxStream<'static, Result<T, Error>>> {
        #[pin]
        pub(super) stream: Upstream<S>,
        pub(super) links: Links,
        element: PhantomData<fn() -> T>,
    }
}

/// The state that each operator passes on to the next while a pipeline is built.
#[derive(Clone, Default)]
pub(super) struct Links {
    /// The signals of all sources that feed the pipeline.
    pub(super) stops: StopSignals,
    /// The enclosing named stage.
    pub(super) recorder: Recorder,
}

impl Links {
    /// Combines the links of a junction's inputs.
    pub(super) fn join(mut self, other: Self) -> Self {
        self.stops.extend(other.stops);
        self.recorder = self.recorder.or(other.recorder);
        self
    }
}

impl<T: Send + 'static, S: Elements<T>> Source<T, S> {
    pub(super) fn new(stream: S, links: Links) -> Self {
        Self {
            stream: Upstream::Open { stream },
            links,
            element: PhantomData,
        }
    }

    /// Erases the type of the stages, at the cost of a virtual call per element.
    pub fn boxed(self) -> Source<T> {
        Source::<T>::new(Box::pin(self.stream), self.links)
    }

    /// Applies any [`Stream`] adapter, such as those of `futures` and `tokio-stream`.
    ///
    /// Unlike wrapping the result in a new source, this keeps a graceful stop at the original one.
    pub fn transform<U: Send + 'static, R: Elements<U>>(
        self,
        adapter: impl FnOnce(Self) -> R,
    ) -> Source<U, R> {
        let links = self.links.clone();
        Source::new(adapter(self), links)
    }

    pub(super) fn apply<O: Operator<T>>(self, operator: O) -> Source<O::Output, Applied<S, O>> {
        Source::new(Applied::new(self.stream, operator), self.links)
    }

    /// Cancels the source and makes it fail when polled.
    pub(super) fn fail(&mut self, error: Error) {
        self.stream = Upstream::Closed { error: Some(error) };
    }

    /// Returns `size` if it is valid. Otherwise, fails the source and returns 1, so that the
    /// operator can still be built and pass the error on.
    pub(super) fn checked(&mut self, name: &'static str, size: usize) -> usize {
        check_size(name, size).unwrap_or_else(|error| {
            self.fail(error);
            1
        })
    }
}

impl<T, S: Elements<T>> Stream for Source<T, S> {
    type Item = Result<T, Error>;

    #[inline]
    fn poll_next(self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<Option<Self::Item>> {
        self.project().stream.poll_next(cx)
    }
}

impl<T, S: Elements<T>> FusedStream for Source<T, S> {
    fn is_terminated(&self) -> bool {
        matches!(self.stream, Upstream::Closed { error: None })
    }
}

impl<T, S> fmt::Debug for Source<T, S> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "Source<{}>", type_name::<T>())
    }
}
