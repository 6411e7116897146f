//! Streams that are made from other streams, or from values that are there: nobody sends, the reader pulls.

use std::pin::Pin;
use std::task::{Context, Poll};

use futures_core::Stream;
use futures_util::stream;

use crate::actor::stream::{StreamError, Streaming, Values};
use crate::base::panic::{Contained, catch, discard};

/// Values that a reader on another node has not read, at most.
const CREDIT: usize = 32;

impl<T> Streaming<T> {
    /// A stream of what another one yields, which is polled only when it is read. It ends with it, and is finished then.
    ///
    /// For a reader on another node it is polled ahead, by up to 32 values. Dropping the result drops `values`, wherever the reader
    /// is. If `values` panics, the stream [breaks off](StreamError::Unfinished).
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

/// The values are gathered first, and read in their order.
impl<T: Send + 'static> FromIterator<T> for Streaming<T> {
    fn from_iter<I: IntoIterator<Item = T>>(values: I) -> Self {
        let values: Vec<T> = values.into_iter().collect();
        Self::from_stream(stream::iter(values))
    }
}

struct Pulled<S> {
    values: Contained<Pin<Box<S>>>,
    /// Values that were taken and not given back.
    unread: usize,
}

impl<S: Stream + Send> Values<S::Item> for Pulled<S> {
    fn poll_take(&mut self, cx: &mut Context<'_>) -> Poll<Option<Result<S::Item, StreamError>>> {
        if self.unread >= CREDIT {
            return Poll::Pending;
        }
        // The reader is not to blame for what happens here; it may be an actor, or the connection to another node.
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

    /// Panics when it is dropped, and is what it panics with before.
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
    fn a_stream_whose_every_panic_panics_again_harms_no_reader() {
        let mut stream = Streaming::from_stream(Bomb);
        let mut cx = Context::from_waker(Waker::noop());
        let mut next = || Pin::new(&mut stream).poll_next(&mut cx);
        assert_eq!(next(), Poll::Ready(Some(Err(StreamError::Unfinished))));
        assert_eq!(next(), Poll::Ready(None));
        drop(Streaming::from_stream(Bomb));
    }
}
