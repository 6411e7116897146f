//! Deliveries in flight. Each is an ask whose reply confirms the message.

use std::fmt;
use std::future::{Future, IntoFuture};
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll};

use futures_util::stream::{FuturesUnordered, StreamExt};

use crate::actor::call::origin::Origin;
use crate::actor::{Accepts, ActorRef, Ask, AskError, AskFault, Call, MessageContext, SendFault};
use crate::base::limits::{DELIVERY_PANIC_STREAK, DELIVERY_REASON_BYTES};
use crate::base::panic::{Contained, catch, discard};
use crate::base::text::Sanitized;
use crate::pattern::delivery::Delivery;
use crate::pattern::delivery::blame::is_outage;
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
    asks: FuturesUnordered<Asked<Sent<K>, E>>,
    /// Takes the place of `asks` for a remote actor.
    remote: Option<Session<Sent<K>, E>>,
    /// The remote actor has stopped or its node is lost.
    pub(super) is_gone: bool,
    /// Tells the consumer's supervision that a message is a delivery, and so that its panic is not the
    /// consumer's fault. It is empty during a long streak of panics.
    context: MessageContext,
    /// The messages that have panicked in their first attempt since the last confirmation.
    panic_streak: u32,
    /// The producer's name, for the log.
    producer: Arc<str>,
    /// The start of an outage has been logged, but not its end.
    is_in_outage: bool,
}

/// Identifies a pending ask.
#[derive(Clone, Copy)]
struct Sent<K> {
    key: K,
    is_first_attempt: bool,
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
    pub(super) fn new(producer: Arc<str>) -> Self {
        Self {
            asks: FuturesUnordered::new(),
            remote: None,
            is_gone: false,
            context: MessageContext::of_origin(Origin::Service).for_delivery(),
            panic_streak: 0,
            producer,
            is_in_outage: false,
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
        let key = Sent {
            key,
            is_first_attempt: message.attempt() == 1,
        };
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
        let ask = Contained::new(
            self.context
                .clone()
                .enter(|| call.ask_without_default_timeout()),
        );
        self.asks.push(Asked { key, ask });
    }

    /// Polls for the next reply. If there are no asks, returns `Pending` without a wakeup.
    pub(super) fn poll_answer(&mut self, cx: &mut Context<'_>) -> Poll<(K, Answer)> {
        let polled = match &mut self.remote {
            Some(session) => session.poll(cx, &self.context, self.is_gone).map(Some),
            // An ask that waits for capacity is sent by a poll, and needs the context then.
            None => self.context.clone().enter(|| self.asks.poll_next_unpin(cx)),
        };
        match polled {
            Poll::Ready(Some((sent, result))) => {
                self.track_panics(sent, &result);
                Poll::Ready((sent.key, self.answer(result)))
            }
            Poll::Ready(None) | Poll::Pending => Poll::Pending,
        }
    }

    /// Leaves a consumer that panics on every message to its supervision. It would otherwise restart
    /// without a limit, and reject the whole queue.
    fn track_panics(&mut self, sent: Sent<K>, result: &Result<(), AskError<E>>) {
        match result {
            Ok(()) => {
                if std::mem::take(&mut self.panic_streak) >= DELIVERY_PANIC_STREAK {
                    self.context = MessageContext::of_origin(Origin::Service).for_delivery();
                }
            }
            // The retries of a few bad messages say nothing about the consumer.
            Err(AskError::Panicked) if sent.is_first_attempt => {
                self.panic_streak = self.panic_streak.saturating_add(1);
                if self.panic_streak == DELIVERY_PANIC_STREAK {
                    self.context = MessageContext::of_origin(Origin::Service);
                    tracing::warn!(
                        producer = %self.producer, messages = self.panic_streak,
                        "consumer panics on every message; further panics count against its restart limit"
                    );
                }
            }
            Err(_) => {}
        }
    }

    fn answer(&mut self, result: Result<(), AskError<E>>) -> Answer {
        let error = match result {
            Ok(()) => {
                if std::mem::take(&mut self.is_in_outage) {
                    tracing::info!(producer = %self.producer, "consumer is available again");
                }
                return Answer::Outcome(Outcome::Confirmed);
            }
            Err(AskError::Stopped | AskError::NotSent(SendFault::NoSuchActor)) => {
                return Answer::Stopped;
            }
            // Backpressure is routine, so it is not logged.
            Err(AskError::MailboxFull | AskError::NotSent(SendFault::Backpressure)) => {
                return Answer::Outcome(Outcome::NotHandled);
            }
            Err(error) => error,
        };
        if !is_outage(&error) {
            let reason = reason(error);
            return Answer::Outcome(Outcome::Failed { reason });
        }

        if !std::mem::replace(&mut self.is_in_outage, true) {
            tracing::warn!(
                producer = %self.producer, error = %Sanitized(&error),
                "consumer is unavailable; its messages are retried without a limit"
            );
        }
        Answer::Outcome(if error.not_delivered() {
            Outcome::NotHandled
        } else {
            Outcome::Interrupted
        })
    }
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
