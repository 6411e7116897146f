//! Deliveries in flight. Each is an ask whose reply confirms the message.

use std::fmt;
use std::future::{Future, IntoFuture};
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll};

use futures_util::stream::{FuturesUnordered, StreamExt};

use crate::actor::{Accepts, ActorRef, Ask, AskError, AskFault, Call, SendFault};
use crate::base::limits::DELIVERY_REASON_BYTES;
use crate::base::panic::{Contained, catch, discard};
use crate::pattern::delivery::Delivery;
use crate::pattern::delivery::proto::Outcome;
use crate::pattern::delivery::session::Session;

/// The result of an ask.
pub(super) enum Answer {
    /// The handler ran, or the message is known not to have been handled.
    Outcome(Outcome),
    /// The actor terminated without handling the message.
    Stopped,
}

/// Pending asks, each with a key. Only woken asks are polled.
pub(super) struct Asks<K, E> {
    asks: FuturesUnordered<Asked<K, E>>,
    /// Takes the place of `asks` for a remote actor.
    remote: Option<Session<K, E>>,
    /// The remote actor has stopped or its node is lost.
    pub(super) is_gone: bool,
}

/// An ask with its key. It may hold the message, or the error of the handler.
struct Asked<K, E> {
    key: K,
    ask: Contained<Ask<(), E>>,
}

impl<K: Copy + Unpin, E> Future for Asked<K, E> {
    type Output = (K, Result<(), AskError<E>>);

    fn poll(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<Self::Output> {
        let key = self.key;
        let answered = Pin::new(&mut *self.ask).poll(cx);
        answered.map(|result| (key, result))
    }
}

impl<K: Copy + Unpin, E: fmt::Display + Send + 'static> Asks<K, E> {
    pub(super) fn new() -> Self {
        Self {
            asks: FuturesUnordered::new(),
            remote: None,
            is_gone: false,
        }
    }

    pub(super) fn is_empty(&self) -> bool {
        self.asks.is_empty() && self.remote.as_ref().is_none_or(Session::is_empty)
    }

    /// Sends a message to the actor. If the mailbox is full, it is sent during a later poll.
    pub(super) fn ask<M, P>(&mut self, key: K, actor: &ActorRef<P>, message: Delivery<M>)
    where
        M: Send + Sync + 'static,
        P: Accepts<Delivery<M>, Ok = (), Err = E> + Send,
    {
        if self.remote.is_some() || actor.is_remote_actor() {
            let actor = actor.clone();
            let send = move || {
                let copy = Delivery::new(
                    Contained::new(Arc::clone(message.message())),
                    message.id().clone(),
                    message.attempt(),
                );
                Call::new(&actor, P::wrap(copy), P::reply).into_future()
            };
            return self
                .remote
                .get_or_insert_with(Session::new)
                .push(key, Box::new(send));
        }
        let call = Call::new(actor, P::wrap(message), P::reply);
        // New futures are first polled in insertion order, so they get mailbox capacity in order.
        let ask = Contained::new(call.into_future());
        self.asks.push(Asked { key, ask });
    }

    /// Polls for the next reply. If there are no asks, returns `Pending` without a wakeup.
    pub(super) fn poll_answer(&mut self, cx: &mut Context<'_>) -> Poll<(K, Answer)> {
        if let Some(session) = &mut self.remote {
            return session
                .poll(cx, self.is_gone)
                .map(|(key, result)| (key, answer(result)));
        }
        match self.asks.poll_next_unpin(cx) {
            Poll::Ready(Some((key, result))) => Poll::Ready((key, answer(result))),
            Poll::Ready(None) | Poll::Pending => Poll::Pending,
        }
    }
}

fn answer<E: fmt::Display>(result: Result<(), AskError<E>>) -> Answer {
    let Err(error) = result else {
        return Answer::Outcome(Outcome::Confirmed);
    };
    let gone = matches!(
        error,
        AskError::Stopped | AskError::NotSent(SendFault::NoSuchActor)
    );
    if gone {
        return Answer::Stopped;
    }
    // Permanent errors count as failed attempts, so that retries eventually stop.
    Answer::Outcome(if error.not_delivered() && error.is_transient() {
        Outcome::NotHandled
    } else {
        let reason = reason(error);
        Outcome::Failed { reason }
    })
}

/// Formats and truncates the error. Its `Display` and `Drop` are user code and may panic.
fn reason<E: fmt::Display>(error: AskError<E>) -> Arc<str> {
    let text = match error.into_handler() {
        Ok(own) => {
            let own = Contained::new(own);
            catch(|| own.to_string()).unwrap_or_else(|payload| {
                discard(payload);
                "panic while formatting the handler's error".to_owned()
            })
        }
        Err(fault @ (AskFault::Panicked | AskFault::NoReply)) => match fault {
            AskFault::Panicked => "the handler panicked".to_owned(),
            _ => "the handler finished without replying".to_owned(),
        },
        Err(fault) => fault.to_string(),
    };
    let end = text.floor_char_boundary(DELIVERY_REASON_BYTES);
    Arc::from(text.get(..end).unwrap_or_default())
}
