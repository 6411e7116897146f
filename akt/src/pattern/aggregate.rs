//! Collects the first `n` replies of several calls, or those that arrive before a deadline.
//!
//! This is the Aggregator pattern (Hohpe and Woolf, *Enterprise Integration Patterns*, 2003). The
//! result lists failed and unfinished calls, so a partial result cannot be mistaken for a complete
//! one.

use std::fmt;
use std::future::{Future, IntoFuture};
use std::pin::Pin;
use std::task::{Context, Poll, ready};
use std::time::Duration;

use crate::base::limits::{AGGREGATE_WITHIN, BATCH_ASKS};
use crate::pattern::gather::{Gather, Limit, Next};

/// Runs calls concurrently and collects their replies.
///
/// A call is anything that converts into a future of a `Result`, such as an actor call. Errors are
/// listed as failures and do not count as replies. By default, waits for every call, for at most 30
/// seconds.
///
/// ```
/// # let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().unwrap();
/// # runtime.block_on(async {
/// use std::future::{pending, ready};
/// use std::pin::Pin;
/// use akt::pattern::aggregate::{AggregateOutcome, aggregate};
///
/// type Price = Pin<Box<dyn Future<Output = Result<u32, &'static str>>>>;
/// let offers: Vec<Price> = vec![
///     Box::pin(ready(Ok(7))), Box::pin(pending()), Box::pin(ready(Err("sold out"))), Box::pin(ready(Ok(5))),
/// ];
/// let prices = aggregate(offers).first(2).await;
/// assert_eq!(prices.replies, [(0, 7), (3, 5)]);
/// assert_eq!(prices.failures, [(2, "sold out")]);
/// assert_eq!(prices.missing, [1]);
/// assert_eq!(prices.ended, AggregateOutcome::Enough);
/// # });
/// ```
///
/// # Cancellation
///
/// Pending calls are dropped when the future completes or is dropped. Messages already sent may
/// still be handled.
///
/// # Panics
///
/// Panics if a call panics, or if awaited outside a tokio runtime.
pub fn aggregate<I, T, E>(calls: I) -> Aggregate<I::Item, T, E>
where
    I: IntoIterator,
    I::Item: IntoFuture<Output = Result<T, E>>,
{
    let calls: Vec<_> = calls.into_iter().collect();
    Aggregate {
        results: calls.iter().map(|_| None).collect(),
        gather: Gather::new(calls),
        replied: 0,
        failed: 0,
        enough: usize::MAX,
        within: Limit::new(AGGREGATE_WITHIN),
        concurrency: BATCH_ASKS,
    }
}

/// The reason an aggregation completed.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub enum AggregateOutcome {
    /// The requested number of replies arrived.
    Enough,
    /// Too many calls failed for the requested number of replies to be reached.
    Unreachable,
    /// The deadline expired.
    Deadline,
    /// Every call completed, and the requested number of replies, if any, was not reached.
    All,
}

/// The result of an aggregation.
///
/// Each call appears in exactly one list, identified by its input index. Lists are sorted by index.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub struct Aggregated<T, E> {
    /// The replies.
    pub replies: Vec<(usize, T)>,
    /// The errors of the failed calls.
    pub failures: Vec<(usize, E)>,
    /// The calls that did not complete.
    pub missing: Vec<usize>,
    /// The reason the aggregation completed.
    pub ended: AggregateOutcome,
}

impl<T, E> Aggregated<T, E> {
    /// Returns `true` if every call replied.
    #[must_use]
    pub fn is_complete(&self) -> bool {
        self.failures.is_empty() && self.missing.is_empty()
    }

    /// Returns the replies without their indices.
    #[must_use]
    pub fn into_replies(self) -> Vec<T> {
        self.replies.into_iter().map(|(_, reply)| reply).collect()
    }
}

/// The future returned by [`aggregate()`]. No call starts until it is polled.
#[must_use = "futures do nothing unless awaited"]
pub struct Aggregate<C: IntoFuture, T, E> {
    gather: Gather<C>,
    results: Vec<Option<Result<T, E>>>,
    replied: usize,
    failed: usize,
    enough: usize,
    within: Limit,
    concurrency: usize,
}

impl<C: IntoFuture, T, E> Aggregate<C, T, E> {
    /// Completes once `replies` replies have arrived, or too many calls have failed to reach that
    /// number.
    ///
    /// If `replies` exceeds the number of calls, waits for all of them regardless of failures. If
    /// it is 0, no call is made.
    pub fn first(mut self, replies: usize) -> Self {
        self.enough = replies;
        self
    }

    /// Sets the timeout, measured from the first poll, after which a partial result is returned.
    /// Defaults to 30 seconds; [`Duration::MAX`] disables it.
    pub fn within(mut self, limit: Duration) -> Self {
        self.within = Limit::new(limit);
        self
    }

    /// Sets the maximum number of concurrent calls (at least 1). Defaults to 1024.
    pub fn concurrency(mut self, calls: usize) -> Self {
        self.concurrency = calls.max(1);
        self
    }

    /// Returns `true` if calls remain, but too few to reach the requested number of replies.
    fn is_unreachable(&self) -> bool {
        let calls = self.results.len();
        let left = calls.saturating_sub(self.replied + self.failed);
        self.enough <= calls && left > 0 && self.replied + left < self.enough
    }

    fn end(&mut self, ended: AggregateOutcome) -> Aggregated<T, E> {
        self.gather.abandon();
        let mut all = Aggregated {
            replies: Vec::new(),
            failures: Vec::new(),
            missing: Vec::new(),
            ended,
        };
        for (place, result) in std::mem::take(&mut self.results).into_iter().enumerate() {
            match result {
                Some(Ok(reply)) => all.replies.push((place, reply)),
                Some(Err(error)) => all.failures.push((place, error)),
                None => all.missing.push(place),
            }
        }
        all
    }
}

/// All pinned state is boxed.
impl<C: IntoFuture, T, E> Unpin for Aggregate<C, T, E> {}

impl<C, T, E> Future for Aggregate<C, T, E>
where
    C: IntoFuture<Output = Result<T, E>>,
{
    type Output = Aggregated<T, E>;

    fn poll(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<Self::Output> {
        let this = &mut *self;
        let ended = loop {
            if this.replied >= this.enough {
                break AggregateOutcome::Enough;
            }
            if this.is_unreachable() {
                break AggregateOutcome::Unreachable;
            }
            match ready!(
                this.gather
                    .poll(this.concurrency, Some(&mut this.within), cx)
            ) {
                Next::Ended(place, result) => {
                    this.replied += usize::from(result.is_ok());
                    this.failed += usize::from(result.is_err());
                    if let Some(slot) = this.results.get_mut(place) {
                        *slot = Some(result);
                    }
                }
                Next::All => break AggregateOutcome::All,
                Next::Deadline => break AggregateOutcome::Deadline,
            }
        };
        Poll::Ready(this.end(ended))
    }
}

impl<C: IntoFuture, T, E> fmt::Debug for Aggregate<C, T, E> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Aggregate")
            .field("calls", &self.results.len())
            .field("enough", &self.enough)
            .finish_non_exhaustive()
    }
}
