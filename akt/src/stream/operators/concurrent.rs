//! Operators that run a future, a blocking job or an inner source for each element.

use std::sync::Arc;
use std::task::{Context, Poll, ready};

use futures_util::stream::{FuturesOrdered, FuturesUnordered};
use futures_util::{Stream, StreamExt, TryStreamExt};

use crate::stream::engine::operator::{Input, Next, Operator};
use crate::stream::engine::task::{blocking, started};
use crate::stream::error::Error;
use crate::stream::operators::failure::poll_catching;
use crate::stream::source::{Elements, Source};

impl<T: Send + 'static, S: Elements<T>> Source<T, S> {
    /// Runs up to `concurrency` futures at a time, and emits their outputs in element order.
    ///
    /// A future is created only on demand, but then keeps running during a slow later stage. For
    /// that, it moves to its own task once it waits. Only in a source that is polled directly, without
    /// [`run`](Self::run) or a later [`buffer`](Self::buffer), does it depend on the polls of its reader.
    ///
    /// An upstream failure follows the outputs of the futures that have begun. They are dropped if the
    /// stream is aborted, or if a later stage fails or ends early.
    pub fn map_async<U, F>(
        self,
        concurrency: usize,
        f: impl FnMut(T) -> F + Send + 'static,
    ) -> Source<U, impl Elements<U>>
    where
        U: Send + 'static,
        F: Future<Output = U> + Send + 'static,
    {
        self.map(f).map(started).in_order(concurrency)
    }

    /// Like [`map_async`](Self::map_async), but emits each output as soon as it is ready.
    pub fn map_async_unordered<U, F>(
        self,
        concurrency: usize,
        f: impl FnMut(T) -> F + Send + 'static,
    ) -> Source<U, impl Elements<U>>
    where
        U: Send + 'static,
        F: Future<Output = U> + Send + 'static,
    {
        self.map(f).map(started).in_any_order(concurrency)
    }

    /// Calls `f` on up to `concurrency` threads of tokio's blocking pool, and emits the results in
    /// element order. Each call changes threads, so [`batch`](Self::batch) cheap work first.
    pub fn par_map<U: Send + 'static>(
        self,
        concurrency: usize,
        f: impl Fn(T) -> U + Send + Sync + 'static,
    ) -> Source<U, impl Elements<U>> {
        self.map(paired_with(Arc::new(f)))
            .map(call_blocking)
            .in_order(concurrency)
    }

    /// Like [`par_map`](Self::par_map), but emits each result as soon as it is ready.
    pub fn par_map_unordered<U: Send + 'static>(
        self,
        concurrency: usize,
        f: impl Fn(T) -> U + Send + Sync + 'static,
    ) -> Source<U, impl Elements<U>> {
        self.map(paired_with(Arc::new(f)))
            .map(call_blocking)
            .in_any_order(concurrency)
    }

    /// Replaces each element with the elements of a source, one source after another.
    pub fn flat_map_concat<U: Send + 'static, R: Elements<U>>(
        self,
        f: impl FnMut(T) -> Source<U, R> + Send + 'static,
    ) -> Source<U, impl Elements<U>> {
        Source::new(self.stream.map_ok(f).try_flatten(), self.links)
    }

    /// Replaces each element with the elements of a source, merging up to `concurrency` sources.
    ///
    /// An upstream failure cancels those sources, because they may never end.
    pub fn flat_map_merge<U: Send + 'static, R: Elements<U>>(
        mut self,
        concurrency: usize,
        f: impl FnMut(T) -> Source<U, R> + Send + 'static,
    ) -> Source<U, impl Elements<U>> {
        let concurrency = self.checked("concurrency", concurrency);
        let sources = self.stream.map_ok(f).map_ok(Box::pin);
        Source::new(sources.try_flatten_unordered(concurrency), self.links)
    }
}

impl<U, F, S> Source<F, S>
where
    U: Send + 'static,
    F: Future<Output = Result<U, Error>> + Send + 'static,
    S: Elements<F>,
{
    /// Awaits up to `concurrency` elements at a time, and keeps their order.
    pub(crate) fn in_order(mut self, concurrency: usize) -> Source<U, impl Elements<U>> {
        let limit = self.checked("concurrency", concurrency);
        self.apply(Concurrent::new(FuturesOrdered::<F>::new(), limit))
    }

    fn in_any_order(mut self, concurrency: usize) -> Source<U, impl Elements<U>> {
        let limit = self.checked("concurrency", concurrency);
        self.apply(Concurrent::new(FuturesUnordered::<F>::new(), limit))
    }
}

/// Awaits its elements concurrently. The end or failure of its input follows all their outputs.
struct Concurrent<Q> {
    /// Decides the order of the outputs.
    futures: Q,
    /// The number of futures whose output has not been emitted.
    pending: usize,
    limit: usize,
    input_outcome: Option<Result<(), Error>>,
}

impl<Q> Concurrent<Q> {
    fn new(futures: Q, limit: usize) -> Self {
        Self {
            futures,
            pending: 0,
            limit,
            input_outcome: None,
        }
    }
}

impl<U, F, Q> Operator<F> for Concurrent<Q>
where
    U: Send + 'static,
    F: Future<Output = Result<U, Error>>,
    Q: Stream<Item = Result<U, Error>> + Extend<F> + Unpin + Send + 'static,
{
    type Output = U;

    fn poll(&mut self, mut input: Input<'_, impl Elements<F>>, cx: &mut Context<'_>) -> Next<U> {
        while self.input_outcome.is_none() && self.pending < self.limit {
            match poll_catching(input.as_mut(), cx) {
                Poll::Ready(Some(Ok(future))) => {
                    self.futures.extend([future]);
                    self.pending += 1;
                }
                Poll::Ready(Some(Err(error))) => {
                    // After a panic, the input is still open.
                    input.as_mut().close(None);
                    self.input_outcome = Some(Err(error));
                }
                Poll::Ready(None) => self.input_outcome = Some(Ok(())),
                Poll::Pending => break,
            }
        }

        if self.pending > 0 {
            let output = ready!(self.futures.poll_next_unpin(cx));
            self.pending -= 1;
            return Poll::Ready(output);
        }
        match self.input_outcome.take() {
            Some(outcome) => Poll::Ready(outcome.err().map(Err)),
            None => Poll::Pending,
        }
    }
}

/// Returns a function that gives each element a clone of `value`.
pub(super) fn paired_with<T, V: Clone>(value: V) -> impl FnMut(T) -> (T, V) {
    move |element| (element, value.clone())
}

async fn call_blocking<T, U, F>((element, f): (T, Arc<F>)) -> Result<U, Error>
where
    T: Send + 'static,
    U: Send + 'static,
    F: Fn(T) -> U + Send + Sync + 'static,
{
    blocking(move || f(element)).await
}
