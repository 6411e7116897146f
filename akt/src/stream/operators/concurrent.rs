//! Operators that run a future, a blocking job or an inner source for each element.

use std::sync::Arc;

use futures_util::{StreamExt, TryStreamExt};

use crate::stream::engine::task::blocking;
use crate::stream::error::Error;
use crate::stream::source::{Elements, Source};

impl<T: Send + 'static, S: Elements<T>> Source<T, S> {
    /// Runs up to `concurrency` futures at a time, and emits their outputs in element order.
    ///
    /// The futures are polled only while there is demand. Add a [`buffer`](Self::buffer) to let
    /// them progress during a slow later stage.
    pub fn map_async<U, F>(
        mut self,
        concurrency: usize,
        f: impl FnMut(T) -> F + Send + 'static,
    ) -> Source<U, impl Elements<U>>
    where
        U: Send + 'static,
        F: Future<Output = U> + Send + 'static,
    {
        let concurrency = self.checked("concurrency", concurrency);
        Source::new(
            self.stream.map_ok(f).map(resolve).buffered(concurrency),
            self.links,
        )
    }

    /// Like [`map_async`](Self::map_async), but emits each output as soon as it is ready.
    pub fn map_async_unordered<U, F>(
        mut self,
        concurrency: usize,
        f: impl FnMut(T) -> F + Send + 'static,
    ) -> Source<U, impl Elements<U>>
    where
        U: Send + 'static,
        F: Future<Output = U> + Send + 'static,
    {
        let concurrency = self.checked("concurrency", concurrency);
        Source::new(
            self.stream
                .map_ok(f)
                .map(resolve)
                .buffer_unordered(concurrency),
            self.links,
        )
    }

    /// Calls `f` on up to `concurrency` threads of tokio's blocking pool, and emits the results in
    /// element order. Each call changes threads, so [`batch`](Self::batch) cheap work first.
    pub fn par_map<U: Send + 'static>(
        self,
        concurrency: usize,
        f: impl Fn(T) -> U + Send + Sync + 'static,
    ) -> Source<U, impl Elements<U>> {
        self.map(paired_with(Arc::new(f)))
            .map_async(concurrency, call_blocking)
            .fail_on_error()
    }

    /// Like [`par_map`](Self::par_map), but emits each result as soon as it is ready.
    pub fn par_map_unordered<U: Send + 'static>(
        self,
        concurrency: usize,
        f: impl Fn(T) -> U + Send + Sync + 'static,
    ) -> Source<U, impl Elements<U>> {
        self.map(paired_with(Arc::new(f)))
            .map_async_unordered(concurrency, call_blocking)
            .fail_on_error()
    }

    /// Replaces each element with the elements of a source, one source after another.
    pub fn flat_map_concat<U: Send + 'static, R: Elements<U>>(
        self,
        f: impl FnMut(T) -> Source<U, R> + Send + 'static,
    ) -> Source<U, impl Elements<U>> {
        Source::new(self.stream.map_ok(f).try_flatten(), self.links)
    }

    /// Replaces each element with the elements of a source, merging up to `concurrency` sources.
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

/// Returns a function that gives each element a clone of `value`.
pub(super) fn paired_with<T, V: Clone>(value: V) -> impl FnMut(T) -> (T, V) {
    move |element| (element, value.clone())
}

/// Makes an upstream error a future too, so that it keeps its place among the outputs.
async fn resolve<F: Future>(future: Result<F, Error>) -> Result<F::Output, Error> {
    Ok(future?.await)
}

async fn call_blocking<T, U, F>((element, f): (T, Arc<F>)) -> Result<U, Error>
where
    T: Send + 'static,
    U: Send + 'static,
    F: Fn(T) -> U + Send + Sync + 'static,
{
    blocking(move || f(element)).await
}
