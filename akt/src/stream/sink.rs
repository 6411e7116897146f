//! Sinks, which consume a stream and produce its result.

use std::pin::pin;

use futures_util::future::{Either, select};
use futures_util::{SinkExt, TryStreamExt};
use tokio::io::AsyncWrite;
use tokio::sync::mpsc;
use tokio_util::codec::{Encoder, FramedWrite};

use crate::actor::{Call, Protocol, SendFault, StreamSender};
use crate::pattern::topic::Topic;
use crate::stream::actors::termination;
use crate::stream::engine::stop::Truncation;
use crate::stream::error::{BoxError, Error, ErrorKind};
use crate::stream::source::{Elements, Source};

/// The last stage of a stream. Pass it to [`Source::run`].
#[must_use = "a sink does nothing until a source is run into it"]
pub trait Sink<T>: Send + 'static {
    /// The result of the stream.
    type Output: Send + 'static;

    /// Reads `source`. Returning early cancels it.
    ///
    /// # Errors
    /// Returns the source's error or the sink's own.
    fn consume<S: Elements<T>>(
        self,
        source: Source<T, S>,
    ) -> impl Future<Output = Result<Self::Output, Error>> + Send;
}

/// Combines all elements into one value.
pub fn fold<T, A>(initial: A, f: impl FnMut(A, T) -> A + Send + 'static) -> impl Sink<T, Output = A>
where
    T: Send + 'static,
    A: Send + 'static,
{
    Fold(initial, f)
}

struct Fold<A, F>(A, F);

impl<T, A, F> Sink<T> for Fold<A, F>
where
    T: Send + 'static,
    A: Send + 'static,
    F: FnMut(A, T) -> A + Send + 'static,
{
    type Output = A;

    async fn consume<S: Elements<T>>(self, source: Source<T, S>) -> Result<A, Error> {
        match pin!(source.fold(self.0, self.1)).try_next().await? {
            Some(result) => Ok(result),
            None => unreachable!("invariant: a fold emits one element or fails"),
        }
    }
}

/// Collects all elements. Use [`take`](Source::take) to limit their number.
pub fn collect<T: Send + 'static>() -> impl Sink<T, Output = Vec<T>> {
    fold(Vec::new(), |mut all, element| {
        all.push(element);
        all
    })
}

/// Calls `f` for each element.
pub fn for_each<T: Send + 'static>(
    mut f: impl FnMut(T) + Send + 'static,
) -> impl Sink<T, Output = ()> {
    fold((), move |(), element| f(element))
}

/// Discards all elements.
pub fn ignore<T: Send + 'static>() -> impl Sink<T, Output = ()> {
    for_each(drop)
}

/// Returns the first element, if any, and cancels the source.
pub fn first<T: Send + 'static>() -> impl Sink<T, Output = Option<T>> {
    from_fn(|mut source| async move { source.try_next().await })
}

/// Creates a sink from an async function that reads the source.
pub fn from_fn<T, R, F>(
    consume: impl FnOnce(Source<T>) -> F + Send + 'static,
) -> impl Sink<T, Output = R>
where
    T: Send + 'static,
    R: Send + 'static,
    F: Future<Output = Result<R, Error>> + Send,
{
    FromFn(consume)
}

struct FromFn<C>(C);

impl<T, R, F, C> Sink<T> for FromFn<C>
where
    T: Send + 'static,
    R: Send + 'static,
    F: Future<Output = Result<R, Error>> + Send,
    C: FnOnce(Source<T>) -> F + Send + 'static,
{
    type Output = R;

    async fn consume<S: Elements<T>>(self, source: Source<T, S>) -> Result<R, Error> {
        (self.0)(source.boxed()).await
    }
}

/// Writes to a [`futures` sink](futures_util::Sink), flushing whenever the source is idle. The sink
/// is closed when the source ends, and only flushed when it fails.
pub fn from_sink<T, K>(sink: K) -> impl Sink<T, Output = ()>
where
    T: Send + 'static,
    K: futures_util::Sink<T, Error: Into<BoxError>> + Send + 'static,
{
    from_fn(|source| async move {
        let mut sink = pin!(sink.sink_map_err(Error::new));
        let (failure, mut failed) = tokio::sync::oneshot::channel();
        let elements = source.recover(|error| {
            drop(failure.send(error));
            None
        });
        sink.send_all(&mut pin!(elements)).await?;
        match failed.try_recv() {
            Ok(error) => Err(error),
            Err(_) => sink.close().await,
        }
    })
}

/// Encodes frames to a socket, file or other writer. See [`from_sink`].
pub fn framed<T, E>(
    writer: impl AsyncWrite + Send + 'static,
    encoder: E,
) -> impl Sink<T, Output = ()>
where
    T: Send + 'static,
    E: Encoder<T, Error: Into<BoxError>> + Send + 'static,
{
    from_sink(FramedWrite::new(writer, encoder))
}

/// Sends to a channel, waiting for capacity. Fails with [`ErrorKind::SinkClosed`] if it is closed.
pub fn channel<T: Send + 'static>(sender: mpsc::Sender<T>) -> impl Sink<T, Output = ()> {
    from_fn(|mut source| async move {
        while let Some(element) = next_unless(&mut source, sender.closed()).await? {
            sender
                .send(element)
                .await
                .map_err(|_| ErrorKind::SinkClosed)?;
        }
        Ok(())
    })
}

/// Sends to a [`Streaming`](crate::actor::Streaming), waiting for credit. Fails with
/// [`ErrorKind::SinkClosed`] if the reader is dropped or disconnected.
///
/// The reader sees an error if the stream fails, is aborted, or is cut short by shutdown or by the stop
/// of another stream.
pub fn streaming<T: Send + 'static>(sender: StreamSender<T>) -> impl Sink<T, Output = ()> {
    from_fn(|mut source| async move {
        while let Some(element) = next_unless(&mut source, sender.closed()).await? {
            sender
                .send(element)
                .await
                .map_err(|_| ErrorKind::SinkClosed)?;
        }
        source.links.stops.check_complete()?;
        if let Some(truncation) = Truncation::current() {
            truncation.check_shared_stop()?;
        }
        sender.finish();
        Ok(())
    })
}

/// Waits for the next element, or fails if the receiver closes while the source is idle.
async fn next_unless<T: Send + 'static>(
    source: &mut Source<T>,
    closed: impl Future<Output = ()>,
) -> Result<Option<T>, Error> {
    match select(source.try_next(), pin!(closed)).await {
        Either::Left((next, _)) => next,
        Either::Right(_) => Err(ErrorKind::SinkClosed.into()),
    }
}

/// Sends each element to an actor, waiting for mailbox capacity but not for a reply. Fails with the
/// [`SendFault`] of a rejected message.
///
/// If `actor` is the actor's reference, the stream also fails with `SendFault::Stopped` when the actor
/// terminates while the source is idle. That does not apply to a grain or a cluster-wide name, whose
/// reference reaches the next actor. For a router, pass its `reference()`.
///
/// An unbounded mailbox gives no backpressure; use [`ask`](Source::ask) instead.
pub fn actor<T, R, P, U, E>(
    actor: R,
    mut call: impl FnMut(&R, T) -> Call<'_, P, U, E> + Send + 'static,
) -> impl Sink<T, Output = ()>
where
    T: Send + 'static,
    R: Send + 'static,
    P: Protocol + Send,
    U: Send + 'static,
    E: Send + 'static,
{
    from_fn(|source| async move {
        let mut source = source.fail_when(termination::<P>(&actor, SendFault::Stopped));
        while let Some(element) = source.try_next().await? {
            let sent = call(&actor, element).send().await;
            sent.map_err(|error| Error::new(error.fault().clone()))?;
        }
        Ok(())
    })
}

/// Publishes each element to a topic, without backpressure. See [`Topic::publish`].
pub fn topic<T: Clone + Send + 'static>(topic: Topic<T>) -> impl Sink<T, Output = ()> {
    for_each(move |element| {
        topic.publish(element);
    })
}
