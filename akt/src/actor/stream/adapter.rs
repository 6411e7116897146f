//! Pull-based streams built from other streams or iterators.

use std::pin::Pin;
use std::task::{Context, Poll};

use futures_core::Stream;
use futures_util::stream;

use crate::actor::stream::{StreamError, Streaming, Values};
use crate::base::panic::{Contained, catch, discard};

/// The maximum number of values prefetched for a remote reader.
const CREDIT: usize = 32;

impl<T> Streaming<T> {
    /// Wraps a stream, which is polled on demand. The result finishes when `values` ends.
    ///
    /// Up to 32 values are prefetched for a remote reader. Dropping the reader on any node drops
    /// `values`. If `values` panics, the stream [fails](StreamError::Unfinished).
    ///
    /// ```
    /// # #[cfg(feature = "macros")] {
    /// use akt::prelude::*;
    /// use futures_util::{StreamExt, stream};
    ///
    /// #[actor]
    /// struct Log { lines: Vec<String> }
    ///
    /// #[handlers]
    /// impl Log {
    ///     #[handler]
    ///     pub fn lines(&self) -> Streaming<String> {
    ///         self.lines.iter().cloned().collect()
    ///     }
    ///
    ///     #[handler]
    ///     pub fn loudly(&self) -> Streaming<String> {
    ///         let lines = stream::iter(self.lines.clone());
    ///         Streaming::from_stream(lines.map(|line| line.to_uppercase()))
    ///     }
    /// }
    ///
    /// # tokio::runtime::Builder::new_current_thread().enable_all().build().unwrap().block_on(async {
    /// let system = ActorSystem::new("example")?;
    /// let log = system.spawn(Log { lines: vec!["up".into(), "down".into()] }).await?;
    /// assert_eq!(log.lines().await?.collect().await?, ["up", "down"]);
    /// assert_eq!(log.loudly().await?.collect().await?, ["UP", "DOWN"]);
    /// system.shutdown().await;
    /// # Ok::<(), Box<dyn std::error::Error>>(()) }).unwrap();
    /// # }
    /// ```
    #[must_use]
    pub fn from_stream<S>(values: S) -> Self
    where
        S: Stream<Item = T> + Send + 'static,
    {
        Self::elsewhere(Pulled {
            values: Contained::new(Box::pin(values)),
            unread: 0,
        })
    }
}

/// Collects the values eagerly and yields them in order.
impl<T: Send + 'static> FromIterator<T> for Streaming<T> {
    fn from_iter<I: IntoIterator<Item = T>>(values: I) -> Self {
        let values: Vec<T> = values.into_iter().collect();
        Self::from_stream(stream::iter(values))
    }
}

struct Pulled<S> {
    values: Contained<Pin<Box<S>>>,
    /// The number of values taken whose credit has not been returned.
    unread: usize,
}

impl<S: Stream + Send> Values<S::Item> for Pulled<S> {
    fn poll_take(&mut self, cx: &mut Context<'_>) -> Poll<Option<Result<S::Item, StreamError>>> {
        if self.unread >= CREDIT {
            return Poll::Pending;
        }
        // A panic here must not reach the reader, which may be an actor or a connection.
        let next = match catch(|| self.values.as_mut().poll_next(cx)) {
            Ok(next) => next,
            Err(payload) => {
                discard(payload);
                return Poll::Ready(Some(Err(StreamError::Unfinished)));
            }
        };
        if let Poll::Ready(Some(_)) = next {
            self.unread += 1;
        }
        next.map(|value| value.map(Ok))
    }

    fn give_back(&mut self, count: usize) {
        self.unread = self.unread.saturating_sub(count);
    }
}

#[cfg(test)]
mod tests {
    use std::panic::panic_any;
    use std::pin::Pin;
    use std::task::{Context, Poll, Waker};

    use futures_core::Stream;

    use crate::actor::stream::{StreamError, Streaming};

    /// A panic payload that also panics on drop.
    struct Bomb;

    impl Drop for Bomb {
        fn drop(&mut self) {
            panic!("planned: a drop");
        }
    }

    impl Stream for Bomb {
        type Item = u32;

        fn poll_next(self: Pin<&mut Self>, _: &mut Context<'_>) -> Poll<Option<u32>> {
            panic_any(Self)
        }
    }

    #[test]
    fn repeatedly_panicking_stream_does_not_affect_reader() {
        let mut stream = Streaming::from_stream(Bomb);
        let mut cx = Context::from_waker(Waker::noop());
        let mut next = || Pin::new(&mut stream).poll_next(&mut cx);
        assert_eq!(next(), Poll::Ready(Some(Err(StreamError::Unfinished))));
        assert_eq!(next(), Poll::Ready(None));
        drop(Streaming::from_stream(Bomb));
    }
}
