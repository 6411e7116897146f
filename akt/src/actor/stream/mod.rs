//! Answers that are many values: a stream with credit.
//!
//! So many values may be on their way, and the sender waits when its credit is used up: a value gives its credit back when it is
//! read, wherever that is. A stream that ends says how: it was finished, or it broke off, and why.

pub(super) mod adapter;
pub(crate) mod loopback;

use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll, ready};
use std::{fmt, mem};

use futures_core::Stream;
use parking_lot::Mutex;
use tokio::sync::{Semaphore, TryAcquireError, mpsc};

use crate::base::limits::STREAM_CREDIT;

/// A stream as the answer of a handler: the asker reads it while the actor goes on.
///
/// Values come in the order in which they were sent. Dropping the stream tells the sender, whose next send fails.
///
/// # Between nodes
/// A stream of values that can travel is the same for an asker on another node: in order, each value once, with the same credit.
/// It lives as long as the connection, at most; with that it [breaks off](StreamError::Disconnected), and the sender is told as if
/// it was dropped. So it is when an asker gives up and nobody begins to read within
/// [`REMOTE_STREAM_CLAIM`](crate::base::limits::REMOTE_STREAM_CLAIM). A stream can be a part of any message, also one to an actor:
/// whoever gets it reads it. When such a message is given back because it could not be written, its stream has broken off.
///
/// ```
/// # #[cfg(feature = "macros")] {
/// use std::time::Duration;
/// use akt::prelude::*;
///
/// #[actor]
/// struct Clock { watchers: Vec<StreamSender<u32>>, time: u32 }
///
/// #[handlers]
/// impl Clock {
///     #[handler]
///     pub fn watch(&mut self) -> Streaming<u32> {
///         let (sender, stream) = Streaming::channel(8);
///         self.watchers.push(sender);
///         stream
///     }
///
///     #[handler]
///     pub fn tick(&mut self) {
///         self.time += 1;
///         // Who reads too slowly misses a tick; who has gone is forgotten.
///         self.watchers.retain(|watcher| {
///             let _ = watcher.try_send(self.time);
///             !watcher.is_closed()
///         });
///     }
/// }
///
/// # tokio::runtime::Builder::new_current_thread().enable_all().build().unwrap().block_on(async {
/// let system = ActorSystem::new("example")?;
/// let clock = system.spawn(Clock { watchers: Vec::new(), time: 0 }).await?;
/// let mut ticks = clock.watch().await?;
/// clock.tick().await?;
/// clock.tick().await?;
/// assert_eq!(ticks.next().await, Some(Ok(1)));
/// assert_eq!(ticks.next().await, Some(Ok(2)));
/// clock.stop();
/// assert!(matches!(ticks.next().await, Some(Err(_))), "it was not finished");
/// assert_eq!(ticks.next().await, None);
/// system.shutdown().await;
/// # Ok::<(), Box<dyn std::error::Error>>(()) }).unwrap();
/// # }
/// ```
pub struct Streaming<T> {
    /// Locked by those who write it into a message, who do not own it.
    source: Mutex<Source<T>>,
}

/// Where values come from.
enum Source<T> {
    Here(Here<T>),
    Elsewhere(Box<dyn Values<T>>),
    /// Nothing comes any more; it may be that the reader is still to be told why.
    Over(Option<StreamError>),
}

/// Values that come from somewhere else than a sender of this process.
pub(crate) trait Values<T>: Send {
    /// The next value, whose credit stays used until [`give_back`](Self::give_back). Not called after the end.
    ///
    /// While nothing of what came was given back, nobody may be woken for the next: poll again after that.
    fn poll_take(&mut self, cx: &mut Context<'_>) -> Poll<Option<Result<T, StreamError>>>;

    /// So many of the values were read.
    fn give_back(&mut self, count: usize);
}

/// The reader's side of a channel. `None` is the end, as the sender says it.
struct Here<T> {
    values: mpsc::UnboundedReceiver<Option<T>>,
    /// Bounds the values, since each takes one permit with it.
    credit: Arc<Semaphore>,
}

impl<T> Here<T> {
    fn poll_take(&mut self, cx: &mut Context<'_>) -> Poll<Option<Result<T, StreamError>>> {
        self.values.poll_recv(cx).map(|value| match value {
            Some(value) => value.map(Ok),
            None => Some(Err(StreamError::Unfinished)),
        })
    }
}

impl<T> Drop for Here<T> {
    fn drop(&mut self) {
        self.credit.close();
    }
}

/// The stream ended before its sender finished it.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum StreamError {
    /// Its sender went away: the actor stopped, was restarted or forgot it.
    #[error("the stream broke off before it was finished; ask for it again")]
    Unfinished,
    /// The node that it comes from, or the connection to it, was lost. Values may have been lost with it.
    #[error("the stream was lost with its connection; ask for it again: {0}")]
    Disconnected(Arc<str>),
    /// A value did not make its way between two nodes: it is too large, or cannot be written there or read here.
    #[error("a value of the stream cannot travel; look at its type on both nodes: {0}")]
    Transfer(Arc<str>),
}

/// The reader of a stream has gone; holds the value that was not sent.
#[derive(Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[error("the reader of the stream has gone; stop sending")]
pub struct StreamClosed<T>(pub T);

impl<T> fmt::Debug for StreamClosed<T> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("StreamClosed")
    }
}

/// Why a value was not taken at once; holds the value.
#[derive(Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum TrySendError<T> {
    /// The reader has not read enough; `send` waits until it has.
    #[error("the reader has not read enough; wait with `send`, or leave the value out")]
    NoCredit(T),
    /// The reader has gone.
    #[error("the reader of the stream has gone; stop sending")]
    Closed(T),
}

impl<T> fmt::Debug for TrySendError<T> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::NoCredit(_) => "NoCredit",
            Self::Closed(_) => "Closed",
        })
    }
}

impl<T> Streaming<T> {
    fn of(source: Source<T>) -> Self {
        Self {
            source: Mutex::new(source),
        }
    }

    /// A stream and its sender. Up to `credit` values wait unread, 1 to [`STREAM_CREDIT`].
    #[must_use]
    pub fn channel(credit: usize) -> (StreamSender<T>, Self) {
        let credit = Arc::new(Semaphore::new(credit.clamp(1, STREAM_CREDIT)));
        let (sender, values) = mpsc::unbounded_channel();
        let stream = Self::of(Source::Here(Here {
            values,
            credit: Arc::clone(&credit),
        }));
        (StreamSender { sender, credit }, stream)
    }

    /// A stream of values from elsewhere.
    pub(crate) fn elsewhere(values: impl Values<T> + 'static) -> Self {
        Self::of(Source::Elsewhere(Box::new(values)))
    }

    /// One that has broken off.
    #[cfg_attr(
        not(feature = "remote"),
        allow(dead_code, reason = "between nodes only")
    )]
    pub(crate) fn broken(why: StreamError) -> Self {
        Self::of(Source::Over(Some(why)))
    }

    /// The stream itself, for whoever writes it into a message. What stays has broken off.
    pub(crate) fn take(&self) -> Self {
        let gone = Source::Over(Some(StreamError::Unfinished));
        Self::of(mem::replace(&mut *self.source.lock(), gone))
    }

    /// As [`poll_next`](Stream::poll_next), but the value keeps its credit until [`give_back`](Self::give_back).
    pub(crate) fn poll_take(
        &mut self,
        cx: &mut Context<'_>,
    ) -> Poll<Option<Result<T, StreamError>>> {
        let source = self.source.get_mut();
        let next = match source {
            Source::Here(values) => ready!(values.poll_take(cx)),
            Source::Elsewhere(values) => ready!(values.poll_take(cx)),
            Source::Over(why) => why.take().map(Err),
        };
        if !matches!(next, Some(Ok(_))) {
            // With the source its sender is told.
            *source = Source::Over(None);
        }
        Poll::Ready(next)
    }

    /// So many of the values that were [taken](Self::poll_take) were read.
    pub(crate) fn give_back(&mut self, count: usize) {
        match self.source.get_mut() {
            Source::Here(values) => values.credit.add_permits(count),
            Source::Elsewhere(values) => values.give_back(count),
            Source::Over(_) => {}
        }
    }

    /// The next value; an error if the stream broke off; `None` after its end.
    ///
    /// # Cancellation
    /// Dropping the future loses nothing.
    pub async fn next(&mut self) -> Option<Result<T, StreamError>> {
        std::future::poll_fn(|cx| Pin::new(&mut *self).poll_next(cx)).await
    }

    /// All values until the end.
    ///
    /// # Errors
    /// [`StreamError`] if it broke off; what was read is lost.
    pub async fn collect(mut self) -> Result<Vec<T>, StreamError> {
        let mut all = Vec::new();
        while let Some(value) = self.next().await {
            all.push(value?);
        }
        Ok(all)
    }
}

impl<T> Stream for Streaming<T> {
    type Item = Result<T, StreamError>;

    fn poll_next(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<Option<Self::Item>> {
        let next = ready!(self.poll_take(cx));
        if matches!(next, Some(Ok(_))) {
            self.give_back(1);
        }
        Poll::Ready(next)
    }
}

impl<T> fmt::Debug for Streaming<T> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let over = matches!(*self.source.lock(), Source::Over(_));
        f.debug_struct("Streaming")
            .field("over", &over)
            .finish_non_exhaustive()
    }
}

/// The sender of a [`Streaming`]. Dropping it without [`finish`](Self::finish) breaks the stream off.
pub struct StreamSender<T> {
    sender: mpsc::UnboundedSender<Option<T>>,
    credit: Arc<Semaphore>,
}

impl<T> StreamSender<T> {
    /// Sends a value; waits while there is no credit.
    ///
    /// # Errors
    /// Gives the value back when the reader has gone, also while this waits.
    ///
    /// # Cancellation
    /// Dropping the future before it is ready sends nothing.
    pub async fn send(&self, value: T) -> Result<(), StreamClosed<T>> {
        match self.credit.acquire().await {
            Ok(credit) => {
                credit.forget();
                self.push(value);
                Ok(())
            }
            Err(_) => Err(StreamClosed(value)),
        }
    }

    /// Sends a value if there is credit; never waits.
    ///
    /// # Errors
    /// Gives the value back when there is no credit, or the reader has gone.
    pub fn try_send(&self, value: T) -> Result<(), TrySendError<T>> {
        match self.credit.try_acquire() {
            Ok(credit) => {
                credit.forget();
                self.push(value);
                Ok(())
            }
            Err(TryAcquireError::NoPermits) => Err(TrySendError::NoCredit(value)),
            Err(TryAcquireError::Closed) => Err(TrySendError::Closed(value)),
        }
    }

    #[doc(hidden)]
    pub fn offer(&self, value: T) -> Result<(), TrySendError<T>> {
        self.try_send(value)
    }

    fn push(&self, value: T) {
        // A reader that goes in this moment goes before it has read the value.
        let _ = self.sender.send(Some(value));
    }

    /// Ends the stream well: the reader reads what was sent, and then its end.
    pub fn finish(self) {
        // A reader that has gone needs no end.
        let _ = self.sender.send(None);
    }

    /// How many values may be sent before the reader has to read.
    #[must_use]
    pub fn credit(&self) -> usize {
        self.credit.available_permits()
    }

    /// Whether the reader has gone.
    #[must_use]
    pub fn is_closed(&self) -> bool {
        self.sender.is_closed()
    }

    /// Waits until the reader has gone.
    ///
    /// # Cancellation
    /// Dropping the future only stops the waiting.
    pub async fn closed(&self) {
        self.sender.closed().await;
    }
}

impl<T> fmt::Debug for StreamSender<T> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("StreamSender")
            .field("credit", &self.credit())
            .field("closed", &self.is_closed())
            .finish()
    }
}
