//! Keeps an `http(get)` handler from writing through others.
//!
//! The macro refuses `&mut self` and `&mut Ctx`, so such a handler cannot change its own grain. But any code can hold a
//! reference, so the thread is marked while the handler runs, and whatever writes elsewhere checks that mark.

use std::pin::Pin;
use std::task::{Context, Poll};

use super::message_context::{is_reading, set_reading};
use crate::actor::traits::Protocol;

/// Sets whether this thread runs a read, until it is dropped.
#[doc(hidden)]
#[derive(Debug)]
pub struct Reading {
    was_reading: bool,
}

impl Reading {
    #[must_use]
    pub fn enter() -> Self {
        Self::set(true)
    }

    /// Lifts the mark for akt's own work, which may pass on the messages of other senders.
    pub(crate) fn suspend() -> Self {
        Self::set(false)
    }

    fn set(reads: bool) -> Self {
        let was_reading = is_reading();
        set_reading(reads);
        Self { was_reading }
    }

    /// Like [`enter`](Self::enter), for each poll of `future`.
    pub fn around<F: Future>(future: F) -> Marked<F> {
        Marked {
            future: Box::pin(future),
            reads: true,
        }
    }

    /// Like [`suspend`](Self::suspend), for each poll of `future`.
    pub(crate) fn suspend_around<F: Future>(future: F) -> Marked<F> {
        Marked {
            future: Box::pin(future),
            reads: false,
        }
    }
}

impl Drop for Reading {
    fn drop(&mut self) {
        set_reading(self.was_reading);
    }
}

/// A future that is polled as a read, or as none.
#[doc(hidden)]
#[derive(Debug)]
pub struct Marked<F> {
    future: Pin<Box<F>>,
    reads: bool,
}

impl<F: Future> Future for Marked<F> {
    type Output = F::Output;

    fn poll(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<F::Output> {
        let _reading = Reading::set(self.reads);
        self.future.as_mut().poll(cx)
    }
}

/// Makes a future that moves to another task keep the current origin, and stay a read if this code is one.
#[cfg(feature = "stream")]
pub(crate) fn inherit<'a, T: 'a>(
    future: futures_util::future::BoxFuture<'a, T>,
) -> impl Future<Output = T> + Send + 'a {
    let reads = is_reading();
    let mut future = super::origin::Origin::current().around(future);
    std::future::poll_fn(move |cx| {
        let _reading = reads.then(Reading::enter);
        Pin::new(&mut future).poll(cx)
    })
}

/// Returns `true` unless a read may send `message`. A special message is akt's own, or wraps one that was checked.
pub(crate) fn may_write<P: Protocol>(message: &P) -> bool {
    !message.is_special() && !message.only_reads()
}
