//! Per-stage error handling.
//!
//! A stage that can fail emits `Result` elements, and the next operator decides what an `Err`
//! means. Skipping therefore cannot hide the failure of an earlier stage or a lost connection.

use std::fmt::Display;
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll, ready};

use futures_util::StreamExt;

use crate::base::panic::catch;
use crate::base::text::Sanitized;
use crate::pattern::retry::{RetryError, RetryPolicy, retry};
use crate::stream::engine::operator::{Input, Next, Operator};
use crate::stream::error::{BoxError, Error};
use crate::stream::metrics::Recorder;
use crate::stream::operators::concurrent::paired_with;
use crate::stream::source::{Elements, Source};

/// The outcome of all attempts for one element.
type Retried<U, E> = Result<U, RetryError<E>>;

impl<T: Send + 'static, S: Elements<T>> Source<T, S> {
    /// Transforms each element, and fails the stream on the first error.
    pub fn try_map<U, E>(
        self,
        f: impl FnMut(T) -> Result<U, E> + Send + 'static,
    ) -> Source<U, impl Elements<U>>
    where
        U: Send + 'static,
        E: Into<BoxError> + Send + 'static,
    {
        self.map(f).fail_on_error()
    }

    /// Like [`map_async`](Self::map_async), but retries every error under `policy`, so `f` must be
    /// idempotent. Follow it with [`fail_on_error`](Self::fail_on_error) or
    /// [`skip_errors`](Self::skip_errors).
    ///
    /// To retry only some errors, call [`retry`](fn@retry) in `map_async`.
    pub fn map_retry<U, E, F>(
        self,
        concurrency: usize,
        policy: RetryPolicy,
        f: impl Fn(T) -> F + Send + Sync + 'static,
    ) -> Source<Retried<U, E>, impl Elements<Retried<U, E>>>
    where
        T: Clone,
        U: Send + 'static,
        E: Send + 'static,
        F: Future<Output = Result<U, E>> + Send + 'static,
    {
        fn attempts<T: Clone, U, E, F: Future<Output = Result<U, E>>>(
            (element, (policy, f)): (T, (RetryPolicy, Arc<impl Fn(T) -> F>)),
        ) -> impl Future<Output = Retried<U, E>> {
            retry(policy, move || f(element.clone())).only_if(|_| true)
        }
        self.map(paired_with((policy, Arc::new(f))))
            .map_async(concurrency, attempts)
    }

    /// Turns an upstream failure or panic into a normal end. `f` can supply a last element.
    pub fn recover(
        self,
        f: impl FnOnce(Error) -> Option<T> + Send + 'static,
    ) -> Source<T, impl Elements<T>> {
        let recorder = self.links.recorder.clone();
        self.apply(Recover(Some(f), recorder))
    }
}

impl<T: Send + 'static, E: Send + 'static, S: Elements<Result<T, E>>> Source<Result<T, E>, S> {
    /// Unwraps `Ok` elements, and fails the stream on the first `Err`.
    pub fn fail_on_error(self) -> Source<T, impl Elements<T>>
    where
        E: Into<BoxError>,
    {
        fn flatten<T, E: Into<BoxError>>(item: Result<Result<T, E>, Error>) -> Result<T, Error> {
            item?.map_err(Error::new)
        }
        Source::new(self.stream.map(flatten), self.links)
    }

    /// Unwraps `Ok` elements, and skips the others. Each error is counted and logged at `DEBUG`.
    pub fn skip_errors(self) -> Source<T, impl Elements<T>>
    where
        E: Display,
    {
        fn step<T, E: Display>(recorder: Recorder) -> impl FnMut(Result<T, E>) -> Option<T> {
            move |result| {
                if let Err(error) = &result {
                    tracing::debug!(error = %Sanitized(&error), "skipped a stream element");
                    recorder.error();
                    recorder.dropped();
                }
                result.ok()
            }
        }
        let recorder = self.links.recorder.clone();
        self.filter_map(step(recorder))
    }
}

/// Polls a stream and converts a panic to an error, after which it must not be polled again.
pub(crate) fn poll_catching<T>(input: Pin<&mut impl Elements<T>>, cx: &mut Context<'_>) -> Next<T> {
    catch(|| input.poll_next(cx))
        .unwrap_or_else(|payload| Poll::Ready(Some(Err(Error::from_panic(payload)))))
}

struct Recover<F>(Option<F>, Recorder);

impl<T: Send + 'static, F: FnOnce(Error) -> Option<T> + Send + 'static> Operator<T> for Recover<F> {
    type Output = T;

    fn poll(&mut self, mut input: Input<'_, impl Elements<T>>, cx: &mut Context<'_>) -> Next<T> {
        Poll::Ready(match ready!(poll_catching(input.as_mut(), cx)) {
            Some(Err(error)) => {
                input.close(None);
                self.1.error();
                self.0.take().and_then(|f| f(error)).map(Ok)
            }
            next => next,
        })
    }
}
