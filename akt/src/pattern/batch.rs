//! Batches of concurrent asks or ordered tells.
//!
//! A batch is no faster than the same calls in a loop. It preserves order, limits concurrency and
//! returns unsent messages.

use std::error::Error;
use std::fmt;
use std::future::{Future, IntoFuture};
use std::pin::Pin;
use std::task::{Context, Poll, ready};
use std::time::Duration;

use crate::actor::{AskError, Call, Protocol, Recipient, SendFault, TellError};
use crate::base::limits::BATCH_ASKS;
use crate::pattern::gather::{Gather, Limit, Next};

/// Sends asks concurrently and returns their replies in input order.
///
/// The calls may target different actors and methods, provided the reply type is the same. They are
/// sent in order, with at most 1024 in flight; see [`concurrency`](AskAll::concurrency).
///
/// ```
/// # use akt::prelude::*;
/// # use std::time::Duration;
/// # use akt::pattern::batch::ask_all;
/// # struct Account<P>(ActorRef<P>, fn(&ActorRef<P>) -> akt::actor::Call<'_, P, u64>);
/// # impl<P: Protocol + Send> Account<P> { fn balance(&self) -> akt::actor::Call<'_, P, u64> { (self.1)(&self.0) } }
/// # async fn example<P: Protocol + Send>(accounts: Vec<Account<P>>) {
/// let balances: Vec<Result<u64, AskError>> = ask_all(accounts.iter().map(|account| account.balance()))
///     .timeout(Duration::from_secs(1))
///     .await;
/// assert_eq!(balances.len(), accounts.len());
/// # }
/// ```
///
/// # Ordering
///
/// Calls to one actor are handled in batch order unless its bounded mailbox fills up. Calls that
/// wait for capacity keep their relative order, but a call sent after capacity frees up may
/// overtake them.
///
/// # Cancellation
///
/// Dropping the future discards all replies and unsent calls. Messages already sent may still be
/// handled.
///
/// # Panics
///
/// Panics if awaited with a [`timeout`](AskAll::timeout) outside a tokio runtime.
pub fn ask_all<I, T, E>(calls: I) -> AskAll<I::Item, T, E>
where
    I: IntoIterator,
    I::Item: IntoFuture<Output = Result<T, AskError<E>>>,
{
    let calls: Vec<_> = calls.into_iter().collect();
    AskAll {
        answers: calls.iter().map(|_| None).collect(),
        gather: Gather::new(calls),
        concurrency: BATCH_ASKS,
        timeout: None,
    }
}

/// The future returned by [`ask_all`]. Nothing is sent until it is polled.
#[must_use = "futures do nothing unless awaited"]
pub struct AskAll<C: IntoFuture, T, E> {
    gather: Gather<C>,
    answers: Vec<Option<Result<T, AskError<E>>>>,
    concurrency: usize,
    timeout: Option<Limit>,
}

impl<C: IntoFuture, T, E> AskAll<C, T, E> {
    /// Sets the maximum number of asks in flight (at least 1). Defaults to 1024.
    pub fn concurrency(mut self, asks: usize) -> Self {
        self.concurrency = asks.max(1);
        self
    }

    /// Sets a timeout for the whole batch, measured from the first poll.
    ///
    /// When it expires, all remaining asks, sent or not, fail with [`Timeout`](AskError::Timeout).
    /// By default, only each ask's own timeout applies.
    pub fn timeout(mut self, limit: Duration) -> Self {
        self.timeout = Some(Limit::new(limit));
        self
    }
}

/// All pinned state is boxed.
impl<C: IntoFuture, T, E> Unpin for AskAll<C, T, E> {}

impl<C, T, E> Future for AskAll<C, T, E>
where
    C: IntoFuture<Output = Result<T, AskError<E>>>,
{
    type Output = Vec<Result<T, AskError<E>>>;

    fn poll(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<Self::Output> {
        let this = &mut *self;
        loop {
            match ready!(
                this.gather
                    .poll(this.concurrency, this.timeout.as_mut(), cx)
            ) {
                Next::Ended(place, answer) => {
                    if let Some(slot) = this.answers.get_mut(place) {
                        *slot = Some(answer);
                    }
                }
                Next::All => break,
                Next::Deadline => {
                    this.gather.abandon();
                    break;
                }
            }
        }
        let answers = std::mem::take(&mut this.answers).into_iter();
        Poll::Ready(
            answers
                .map(|answer| answer.unwrap_or(Err(AskError::Timeout)))
                .collect(),
        )
    }
}

impl<C: IntoFuture, T, E> fmt::Debug for AskAll<C, T, E> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("AskAll")
            .field("asks", &self.answers.len())
            .field("at_most", &self.concurrency)
            .finish_non_exhaustive()
    }
}

/// The error returned when part of a batch could not be sent.
///
/// The first [`sent`](Self::sent) messages were sent, and the next was rejected and is in
/// [`first`](Self::first). To preserve order, later messages were not attempted and are in
/// [`rest`](Self::rest).
pub struct BatchError<P, R> {
    /// The number of messages sent, which is also the index of the rejected message.
    pub sent: usize,
    /// The rejected message and its error.
    pub first: TellError<P>,
    /// The remaining messages, in order.
    pub rest: Vec<R>,
}

impl<P, R> BatchError<P, R> {
    /// Returns the reason the first unsent message was rejected.
    #[must_use]
    pub fn fault(&self) -> &SendFault {
        self.first.fault()
    }

    /// Returns the number of unsent messages.
    #[must_use]
    pub fn unsent(&self) -> usize {
        self.rest.len().saturating_add(1)
    }
}

impl<M> BatchError<M, M> {
    /// Returns the unsent messages in order.
    #[must_use]
    pub fn into_messages(self) -> Vec<M> {
        let first = std::iter::once(self.first.into_message());
        first.chain(self.rest).collect()
    }
}

impl<P, R> fmt::Debug for BatchError<P, R> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("BatchError")
            .field("sent", &self.sent)
            .field("unsent", &self.unsent())
            .field("fault", self.fault())
            .finish_non_exhaustive()
    }
}

impl<P, R> fmt::Display for BatchError<P, R> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let unsent = self.unsent();
        write!(
            f,
            "{unsent} messages in the batch were not sent, starting at index {}: {}",
            self.sent,
            self.fault()
        )
    }
}

impl<P, R> Error for BatchError<P, R> {}

/// Sends the calls as tells, in order, stopping at the first error. Never waits.
///
/// ```
/// # use akt::prelude::*;
/// # use akt::pattern::batch::tell_all;
/// # fn example<P: Protocol + Send>(calls: Vec<akt::actor::Call<'_, P, u64>>) {
/// // `calls` is what `amounts.iter().map(|amount| account.deposit(*amount))` gives.
/// if let Err(error) = tell_all(calls) {
///     println!("{} were sent, {} were not", error.sent, error.unsent());
///     let again = tell_all(error.rest);
///     # let _ = again;
/// }
/// # }
/// ```
///
/// # Errors
///
/// Returns the unsent calls if one is rejected.
///
/// # Ordering
///
/// Messages to one actor are handled in batch order.
pub fn tell_all<'a, P, T, E>(
    calls: impl IntoIterator<Item = Call<'a, P, T, E>>,
) -> Result<(), BatchError<P, Call<'a, P, T, E>>>
where
    P: Protocol + Send,
    T: Send + 'static,
    E: Send + 'static,
{
    in_order(calls, Call::tell)
}

/// Sends messages to one recipient, in order, stopping at the first error. Never waits.
///
/// # Errors
///
/// Returns the unsent messages if one is rejected.
///
/// # Ordering
///
/// Messages are handled in batch order.
pub fn tell_each<M: Send + 'static>(
    recipient: &Recipient<M>,
    messages: impl IntoIterator<Item = M>,
) -> Result<(), BatchError<M, M>> {
    in_order(messages, |message| recipient.tell(message))
}

fn in_order<P, R>(
    batch: impl IntoIterator<Item = R>,
    mut tell: impl FnMut(R) -> Result<(), TellError<P>>,
) -> Result<(), BatchError<P, R>> {
    let mut batch = batch.into_iter();
    let mut sent = 0;
    while let Some(next) = batch.next() {
        if let Err(first) = tell(next) {
            let rest = batch.collect();
            return Err(BatchError { sent, first, rest });
        }
        sent += 1;
    }
    Ok(())
}

/// Sends the calls as tells, in order, waiting for capacity and stopping at the first error.
///
/// # Errors
///
/// Returns the unsent calls if one is rejected.
///
/// # Ordering
///
/// See [`tell_all`].
///
/// # Cancellation
///
/// Dropping the future stops sending. The number of messages already sent is not reported.
pub async fn send_all<'a, P, T, E>(
    calls: impl IntoIterator<Item = Call<'a, P, T, E>>,
) -> Result<(), BatchError<P, Call<'a, P, T, E>>>
where
    P: Protocol + Send,
    T: Send + 'static,
    E: Send + 'static,
{
    // Collect first to avoid holding the caller's iterator across an await.
    let calls: Vec<_> = calls.into_iter().collect();
    let mut calls = calls.into_iter();
    let mut sent = 0;
    while let Some(next) = calls.next() {
        if let Err(first) = next.send().await {
            let rest = calls.collect();
            return Err(BatchError { sent, first, rest });
        }
        sent += 1;
    }
    Ok(())
}
