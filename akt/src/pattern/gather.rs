//! Runs calls with bounded concurrency and tags each result with its input index.
//!
//! Used by [`batch`](crate::pattern::batch) and [`aggregate`](crate::pattern::aggregate). All calls
//! run in the polling task, and only woken calls are polled again.

use std::future::{Future, IntoFuture, Ready, ready};
use std::pin::Pin;
use std::task::{Context, Poll, ready};
use std::time::Duration;

use futures_util::future::{Join, join};
use futures_util::stream::{FuturesUnordered, StreamExt};

use crate::base::time::{Sleep, sleep};

/// The number of completions after which the task yields, so ready calls cannot starve other tasks.
const SLICE: u32 = 128;

/// A set of running and queued calls.
pub(super) struct Gather<C: IntoFuture> {
    calls: std::iter::Enumerate<std::vec::IntoIter<C>>,
    /// Running calls, paired with their indices.
    running: FuturesUnordered<Join<Ready<usize>, C::IntoFuture>>,
    /// Completions since the last yield.
    ended: u32,
    /// The task has just yielded, and more calls may be ready.
    gave_way: bool,
    /// The deadline expired before all calls had started.
    cut_short: bool,
}

/// The result of polling a `Gather`.
pub(super) enum Next<T> {
    /// The call with this index completed.
    Ended(usize, T),
    /// All calls have completed.
    All,
    /// The deadline expired. All results that were ready have been returned.
    Deadline,
}

impl<C: IntoFuture> Gather<C> {
    pub(super) fn new(calls: Vec<C>) -> Self {
        Self {
            calls: calls.into_iter().enumerate(),
            running: FuturesUnordered::new(),
            ended: 0,
            gave_way: false,
            cut_short: false,
        }
    }

    /// Polls for the next result or the deadline. Starts calls in order, at most `concurrency` at a
    /// time.
    pub(super) fn poll(
        &mut self,
        concurrency: usize,
        limit: Option<&mut Limit>,
        cx: &mut Context<'_>,
    ) -> Poll<Next<C::Output>> {
        match self.poll_next(concurrency, cx) {
            Poll::Ready(Some((place, output))) => Poll::Ready(Next::Ended(place, output)),
            Poll::Ready(None) if self.cut_short => Poll::Ready(Next::Deadline),
            Poll::Ready(None) => Poll::Ready(Next::All),
            Poll::Pending => {
                let Some(limit) = limit else {
                    return Poll::Pending;
                };
                ready!(limit.poll(cx));
                if self.gave_way {
                    // Collect results that are already ready, but start no more calls.
                    self.cut_short |= self.calls.len() > 0;
                    self.calls = Vec::new().into_iter().enumerate();
                    return Poll::Pending;
                }
                Poll::Ready(Next::Deadline)
            }
        }
    }

    fn poll_next(
        &mut self,
        concurrency: usize,
        cx: &mut Context<'_>,
    ) -> Poll<Option<(usize, C::Output)>> {
        self.gave_way = self.ended >= SLICE;
        if self.gave_way {
            self.ended = 0;
            cx.waker().wake_by_ref();
            return Poll::Pending;
        }
        while self.running.len() < concurrency
            && let Some((place, call)) = self.calls.next()
        {
            self.running.push(join(ready(place), call.into_future()));
        }
        let next = self.running.poll_next_unpin(cx);
        self.ended = if next.is_ready() { self.ended + 1 } else { 0 };
        next
    }

    /// Drops all running and queued calls.
    pub(super) fn abandon(&mut self) {
        self.running.clear();
        self.calls = Vec::new().into_iter().enumerate();
    }
}

/// A timeout that starts on its first poll, so calls that are immediately ready need no timer.
pub(super) struct Limit {
    after: Duration,
    sleep: Option<Pin<Box<Sleep>>>,
}

impl Limit {
    pub(super) fn new(after: Duration) -> Self {
        Self { after, sleep: None }
    }

    /// Polls until the timeout expires.
    pub(super) fn poll(&mut self, cx: &mut Context<'_>) -> Poll<()> {
        let after = self.after;
        let sleep = self.sleep.get_or_insert_with(|| Box::pin(sleep(after)));
        sleep.as_mut().poll(cx)
    }
}
