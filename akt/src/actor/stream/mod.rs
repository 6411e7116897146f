//! Streaming replies with credit-based backpressure.
//!
//! Each value uses one credit until it is read, on any node, and the sender waits when none is
//! left. The reader can distinguish a finished stream from a failed one.

pub(super) mod adapter;
pub(crate) mod loopback;
mod open;

use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll, ready};
use std::{fmt, mem};

use futures_core::Stream;
use parking_lot::Mutex;
use tokio::sync::{Semaphore, TryAcquireError, mpsc};

use self::open::OpenStream;
use crate::actor::step::ticket::{Barrier, Ticket};
use crate::actor::undo::UndoFlag;
use crate::base::limits::STREAM_CREDIT;

/// A streaming reply, which the caller reads while the actor handles other messages.
///
/// Values arrive in order. Dropping the stream makes the sender's next send fail.
///
/// # Between nodes
/// A stream of serializable values works the same for a remote caller: each value arrives once, in
/// order, with the same credit. If the connection is lost, the stream
/// [fails](StreamError::Disconnected) and the sender sees it as dropped. The same happens if the
/// caller gives up and reading does not begin within 30 seconds.
///
/// A stream can be part of any message, including one sent to an actor. If the message is returned
/// because serialization failed, its stream has failed too.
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
///         // A slow reader misses a tick, and a closed stream is removed.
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
    /// A mutex, because serialization takes the source through a shared reference.
    source: Mutex<Source<T>>,
}

/// Where values come from.
enum Source<T> {
    Here(Here<T>),
    Elsewhere(Box<dyn Values<T>>),
    /// The stream has ended, possibly with an error that the reader has not yet seen.
    Over(Option<StreamError>),
}

/// A source of values other than a local sender.
pub(crate) trait Values<T>: Send {
    /// Polls for the next value, which holds its credit until [`give_back`](Self::give_back). Not
    /// called after the end.
    ///
    /// A wakeup is not guaranteed until credit is returned, so poll again after returning it.
    fn poll_take(&mut self, cx: &mut Context<'_>) -> Poll<Option<Result<T, StreamError>>>;

    /// Returns the credit for `count` values.
    fn give_back(&mut self, count: usize);
}

/// The receiving half of a channel. The sender marks the end with `None`.
struct Here<T> {
    values: mpsc::UnboundedReceiver<Item<T>>,
    /// The next value, while it waits for its barrier.
    held: Option<Box<(Option<T>, Box<Commit>)>>,
    /// Bounds the values, since each takes one permit with it.
    credit: Arc<Semaphore>,
    _open: Option<OpenStream>,
}

/// A value or the end of the stream, and the durable step that it must wait for.
type Item<T> = (Option<T>, Option<Box<Commit>>);

impl<T> Here<T> {
    fn poll_take(&mut self, cx: &mut Context<'_>) -> Poll<Option<Result<T, StreamError>>> {
        let unfinished = Poll::Ready(Some(Err(StreamError::Unfinished)));
        loop {
            let held = match &mut self.held {
                Some(held) => held,
                None => match ready!(self.values.poll_recv(cx)) {
                    Some((value, None)) => return Poll::Ready(value.map(Ok)),
                    Some((value, Some(commit))) => self.held.insert(Box::new((value, commit))),
                    None => return unfinished,
                },
            };
            match (ready!(held.1.barrier.as_mut().poll(cx)), self.held.take()) {
                (Ok(()), Some(held)) => return Poll::Ready(held.0.map(Ok)),
                // The sender continues as if it had not sent the value.
                (Err(_), Some(held)) if held.1.undone.is_set() => self.credit.add_permits(1),
                _ => return unfinished,
            }
        }
    }
}

/// The outcome of the durable step that sent a value.
struct Commit {
    barrier: Barrier,
    undone: UndoFlag,
}

impl Commit {
    fn of(step: Ticket) -> Box<Self> {
        Box::new(Self {
            undone: step.undo_flag().clone(),
            barrier: step.barrier(),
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
    /// The sender was dropped, for example because its actor stopped or restarted.
    #[error("the stream's sender was dropped before finishing; request the stream again")]
    Unfinished,
    /// The node that it comes from, or the connection to it, was lost. Values may have been lost
    /// with it.
    #[error("the stream's connection was lost; request the stream again: {0}")]
    Disconnected(Arc<str>),
    /// A value cannot be sent between nodes: it is too large, or serialization or deserialization
    /// failed.
    #[error(
        "a stream value cannot be sent between nodes; check its size and its type on both \
             nodes: {0}"
    )]
    Transfer(Arc<str>),
}

impl StreamError {
    /// Returns `true` if requesting the stream again may succeed.
    #[must_use]
    pub fn is_transient(&self) -> bool {
        matches!(self, Self::Unfinished | Self::Disconnected(_))
    }
}

/// The stream's reader was dropped. Holds the unsent value.
#[derive(Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[error("the stream's reader was dropped; stop sending")]
pub struct StreamClosed<T>(pub T);

impl<T> fmt::Debug for StreamClosed<T> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("StreamClosed")
    }
}

/// The reason a value could not be sent immediately. Holds the value.
#[derive(Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum TrySendError<T> {
    /// The stream has no credit. Use `send` to wait for it.
    #[error("the stream has no credit; wait with `send` or skip the value")]
    NoCredit(T),
    /// The reader was dropped.
    #[error("the stream's reader was dropped; stop sending")]
    Closed(T),
}

impl<T> TrySendError<T> {
    /// Returns `true` if a retry may succeed.
    #[must_use]
    pub fn is_transient(&self) -> bool {
        matches!(self, Self::NoCredit(_))
    }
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

    /// Creates a sender and a stream that buffers up to `credit` values, clamped between 1 and
    /// 65,536.
    #[must_use]
    pub fn channel(credit: usize) -> (StreamSender<T>, Self) {
        let credit = Arc::new(Semaphore::new(credit.clamp(1, STREAM_CREDIT)));
        let (sender, values) = mpsc::unbounded_channel();
        let (reading, sending) = OpenStream::pair().unzip();
        let stream = Self::of(Source::Here(Here {
            values,
            held: None,
            credit: Arc::clone(&credit),
            _open: reading,
        }));
        (
            StreamSender {
                sender,
                credit,
                _open: sending,
            },
            stream,
        )
    }

    /// Creates a stream from a custom source.
    pub(crate) fn elsewhere(values: impl Values<T> + 'static) -> Self {
        Self::of(Source::Elsewhere(Box::new(values)))
    }

    /// Creates a stream that has already failed.
    pub(crate) fn broken(why: StreamError) -> Self {
        Self::of(Source::Over(Some(why)))
    }

    /// Takes the stream for serialization and leaves a failed one behind.
    pub(crate) fn take(&self) -> Self {
        let gone = Source::Over(Some(StreamError::Unfinished));
        Self::of(mem::replace(&mut *self.source.lock(), gone))
    }

    /// As [`poll_next`](Stream::poll_next), but the value keeps its credit until
    /// [`give_back`](Self::give_back).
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
            // Dropping the source notifies the sender.
            *source = Source::Over(None);
        }
        Poll::Ready(next)
    }

    /// Returns the credit for `count` values that were [taken](Self::poll_take).
    pub(crate) fn give_back(&mut self, count: usize) {
        match self.source.get_mut() {
            Source::Here(values) => values.credit.add_permits(count),
            Source::Elsewhere(values) => values.give_back(count),
            Source::Over(_) => {}
        }
    }

    /// Returns the next value, an error if the stream failed, or `None` after the end.
    ///
    /// # Cancellation
    /// This method is cancel safe.
    pub async fn next(&mut self) -> Option<Result<T, StreamError>> {
        std::future::poll_fn(|cx| Pin::new(&mut *self).poll_next(cx)).await
    }

    /// Collects all remaining values.
    ///
    /// # Errors
    /// Returns [`StreamError`] if the stream fails. Values read so far are discarded.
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

/// The sending half of a [`Streaming`]. Dropping it without calling [`finish`](Self::finish) fails
/// the stream.
pub struct StreamSender<T> {
    sender: mpsc::UnboundedSender<Item<T>>,
    credit: Arc<Semaphore>,
    _open: Option<OpenStream>,
}

impl<T> StreamSender<T> {
    /// Sends a value, waiting for credit if necessary.
    ///
    /// # Errors
    /// Returns the value if the reader is dropped before or during the wait.
    ///
    /// # Cancellation
    /// If the future is dropped before it completes, nothing is sent.
    pub async fn send(&self, value: T) -> Result<(), StreamClosed<T>> {
        if Ticket::check_wait().is_err() {
            return Err(StreamClosed(value));
        }
        match self.credit.acquire().await {
            Ok(credit) => {
                credit.forget();
                self.push(value, Ticket::previous());
                Ok(())
            }
            Err(_) => Err(StreamClosed(value)),
        }
    }

    /// Sends a value without waiting.
    ///
    /// # Errors
    /// Returns the value if there is no credit or the reader was dropped.
    pub fn try_send(&self, value: T) -> Result<(), TrySendError<T>> {
        match self.credit.try_acquire() {
            Ok(credit) => {
                credit.forget();
                self.push(value, Ticket::current());
                Ok(())
            }
            Err(TryAcquireError::NoPermits) => Err(TrySendError::NoCredit(value)),
            Err(TryAcquireError::Closed) => Err(TrySendError::Closed(value)),
        }
    }

    fn push(&self, value: T, step: Option<Ticket>) {
        // A concurrent drop of the reader is equivalent to a drop just after the send.
        let _ = self.sender.send((Some(value), step.map(Commit::of)));
    }

    /// Finishes the stream. The reader still receives all values already sent.
    pub fn finish(self) {
        // The reader may already have been dropped.
        let _ = self.sender.send((None, Ticket::current().map(Commit::of)));
    }

    /// Returns the number of values that can be sent without waiting.
    #[must_use]
    pub fn credit(&self) -> usize {
        self.credit.available_permits()
    }

    /// Returns `true` if the reader was dropped.
    #[must_use]
    pub fn is_closed(&self) -> bool {
        self.sender.is_closed()
    }

    /// Waits until the reader is dropped.
    ///
    /// # Cancellation
    /// This method is cancel safe.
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
