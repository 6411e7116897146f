//! Sources of values, ticks, channels and I/O.

use std::time::Duration;

use futures_util::{Stream, StreamExt, TryStreamExt, stream};
use tokio::io::AsyncRead;
use tokio::sync::mpsc;
use tokio_util::codec::{Decoder, FramedRead};

use crate::base::time::{self, Instant};
use crate::stream::engine::stop::{StopSignal, Stoppable};
use crate::stream::error::{BoxError, Error, ErrorKind};
use crate::stream::source::{Elements, Links, Source};

impl<T: Send + 'static> Source<T> {
    /// Emits the items of an iterator, which must not block.
    pub fn iter<I>(items: I) -> Source<T, impl Elements<T>>
    where
        I: IntoIterator<Item = T, IntoIter: Send + 'static>,
    {
        Self::from_stream(stream::iter(items))
    }

    /// Emits the items of a stream.
    pub fn from_stream(
        items: impl Stream<Item = T> + Send + 'static,
    ) -> Source<T, impl Elements<T>> {
        Self::stoppable(items.map(Ok))
    }

    /// Emits the values of a fallible stream, such as a handler's
    /// [`Streaming`](crate::actor::Streaming) reply, and fails on its first error.
    pub fn try_from_stream<E: Into<BoxError> + 'static>(
        items: impl Stream<Item = Result<T, E>> + Send + 'static,
    ) -> Source<T, impl Elements<T>> {
        Self::stoppable(items.map_err(Error::new))
    }

    fn stoppable(items: impl Elements<T>) -> Source<T, impl Elements<T>> {
        let (signal, links) = StopSignal::new();
        Source::new(items, links).apply(Stoppable::new(signal))
    }

    /// Fails without emitting anything.
    pub fn failed(error: impl Into<BoxError>) -> Self {
        Self::new(
            stream::iter([Err(Error::new(error))]).boxed(),
            Links::default(),
        )
    }

    /// Calls `next` for each element and the following state, until it returns `None`.
    pub fn unfold<A, F>(
        state: A,
        next: impl FnMut(A) -> F + Send + 'static,
    ) -> Source<T, impl Elements<T>>
    where
        A: Send + 'static,
        F: Future<Output = Option<(T, A)>> + Send + 'static,
    {
        Self::from_stream(stream::unfold(state, next))
    }

    /// Emits the values of a channel until all senders are dropped. A graceful stop closes the
    /// channel and emits the values that it still holds.
    pub fn channel(receiver: mpsc::Receiver<T>) -> Source<T, impl Elements<T>> {
        Self::draining(receiver, mpsc::Receiver::close)
    }

    /// Reads a channel to its end. On a graceful stop, `close` must make it end.
    pub(super) fn draining(
        mut receiver: mpsc::Receiver<T>,
        close: impl Fn(&mut mpsc::Receiver<T>) + Send + 'static,
    ) -> Source<T, impl Elements<T>> {
        let (signal, links) = StopSignal::new();
        let mut closing = false;
        let values = stream::poll_fn(move |cx| {
            if !closing && !receiver.is_closed() && signal.poll_stopped(cx) {
                closing = true;
                close(&mut receiver);
            }
            receiver.poll_recv(cx)
        });
        Source::new(values.map(Ok), links)
    }

    /// Decodes frames from a socket, file or other reader. The decoder sets the frame size limit.
    pub fn framed<D>(
        reader: impl AsyncRead + Send + 'static,
        decoder: D,
    ) -> Source<T, impl Elements<T>>
    where
        D: Decoder<Item = T, Error: Into<BoxError>> + Send + 'static,
    {
        Self::try_from_stream(FramedRead::new(reader, decoder))
    }
}

impl Source<Instant> {
    /// Emits the current time every `period`, starting one period after the first demand. Ticks
    /// that pass without demand are skipped. A zero period fails with [`ErrorKind::ZeroPeriod`].
    pub fn tick(period: Duration) -> Self {
        if period.is_zero() {
            return Self::failed(ErrorKind::ZeroPeriod);
        }
        let ticks = Self::unfold(None, move |start: Option<Instant>| async move {
            let now = time::now();
            let start = start.unwrap_or(now);
            let phase = Duration::from_nanos_u128((now - start).as_nanos() % period.as_nanos());
            time::sleep(period - phase).await;
            Some((time::now(), Some(start)))
        });
        ticks.boxed()
    }
}
