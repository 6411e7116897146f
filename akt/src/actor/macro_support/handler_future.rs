//! A future wrapper that lets a handler check whether its caller is still waiting.

use std::future::Future;
use std::pin::Pin;
use std::task::{Context, Poll};

use crate::actor::cell::current;
use crate::actor::reply::Reply;

/// Exposes the reply to the context while polling a handler. Generated code uses it for async
/// handlers that take a context.
#[must_use = "a handler does nothing until it is polled"]
#[derive(Debug)]
pub struct Answering<'a, T, E, F> {
    reply: &'a Reply<T, E>,
    handler: Pin<&'a mut F>,
}

impl<'a, T, E, F: Future> Answering<'a, T, E, F> {
    /// The future `handler`, whose output will be sent by `reply`.
    pub fn new(reply: &'a Reply<T, E>, handler: Pin<&'a mut F>) -> Self {
        Self { reply, handler }
    }
}

impl<T, E, F: Future> Future for Answering<'_, T, E, F> {
    type Output = F::Output;

    #[inline]
    fn poll(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<F::Output> {
        let this = &mut *self;
        current::answering(this.reply, || this.handler.as_mut().poll(cx))
    }
}
