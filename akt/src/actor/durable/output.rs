//! Replies and messages that wait for a durable step to commit.

use std::fmt;
use std::marker::PhantomData;

use futures_util::future::BoxFuture;

use super::ticket::Ticket;
use super::{StoreError, StoreErrorKind};
use crate::actor::call::message_context::MessageContext;
use crate::actor::cell::current;
use crate::actor::cell::deadlock::Callee;
use crate::actor::dead_letter::{DeadLetter, DeadLetterReason};
use crate::actor::error::{AskError, AskFault, SendFault, Unsent};
use crate::actor::macro_support::clone_probe::SplitProbe;
use crate::actor::path::ActorPath;
use crate::actor::refs::actor_ref::ActorRef;
use crate::actor::reply::{Handover, Reply, ReplyPort, refused};
use crate::actor::traits::Protocol;

/// `Ok` if a step was committed, and otherwise the error for its callers.
pub(crate) type Verdict = Result<(), AskFault>;

pub(crate) enum Output {
    Run(Box<dyn FnOnce(Verdict) + Send>),
    /// Sends a message when polled. It is dropped if the step does not commit.
    Send(BoxFuture<'static, Result<(), DeadLetter>>),
}

/// A message that has not been sent yet, with its target. See [`Protocol::defer`].
pub struct DeferredSend(
    pub(crate) BoxFuture<'static, Result<Option<Callee>, (SendFault, ActorPath)>>,
);

impl DeferredSend {
    /// Pairs `message` with `target` without sending it.
    pub fn new<P: Protocol + Send>(target: &ActorRef<P>, message: P) -> Self {
        let target = target.clone();
        Self(Box::pin(async move {
            match target.deliver_waiting(message).await {
                Ok(()) => Ok(match target.activations() {
                    Some(slot) => Some(Callee::Slot(slot)),
                    None => target.taker().map(Callee::Actor),
                }),
                Err(Unsent { fault, message }) => {
                    refuse(&fault, Box::new(message));
                    Err((fault, target.path()))
                }
            }
        }))
    }

    fn hold(self, ticket: Ticket, method: &'static str) {
        let (context, sender) = (MessageContext::current(), current::sender());
        let mut sending = self.0;
        let mut send: BoxFuture<'static, _> = Box::pin(std::future::poll_fn(move |cx| {
            let _acting = sender.clone().map(current::Sender::act);
            sending
                .as_mut()
                .poll(cx)
                .map_ok(drop)
                .map_err(|(fault, path)| {
                    let reason = match fault {
                        SendFault::Stopped => DeadLetterReason::Stopped,
                        SendFault::MailboxFull => DeadLetterReason::MailboxFull,
                        _ => DeadLetterReason::Undeliverable,
                    };
                    DeadLetter::new(path, 0, method, reason).sent_here()
                })
        }));
        if let Some(context) = context {
            send = Box::pin(context.scope(send));
        }
        ticket.hold(Output::Send(send));
    }
}

fn refuse(fault: &SendFault, message: Box<dyn Send>) {
    refused(fault.clone().into(), || drop(message));
}

impl fmt::Debug for DeferredSend {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("DeferredSend")
    }
}

/// Sends `message` when the step of `ticket` commits.
#[cold]
pub(crate) fn hold<P: Protocol>(
    ticket: Ticket,
    target: &ActorRef<P>,
    message: P,
) -> Result<(), Unsent<P>> {
    let method = message.method();
    match message.defer(target) {
        Ok(send) => send.hold(ticket, method),
        Err(message) => {
            return Err(Unsent {
                fault: not_deferrable(),
                message,
            });
        }
    }
    Ok(())
}

fn not_deferrable() -> SendFault {
    let detail = "implement `Protocol::defer` to receive messages from durable actors";
    SendFault::Store(StoreError::new(StoreErrorKind::Config, detail))
}

struct GatedReply<T, E> {
    reply: Reply<T, E>,
    ticket: Ticket,
}

impl<T: Send + 'static, E: Send + 'static> ReplyPort<T, E> for GatedReply<T, E> {
    fn complete(self: Box<Self>, outcome: Result<T, AskError<E>>) {
        let Self { reply, ticket } = *self;
        // The caller now waits for the store, so it cannot be part of a deadlock.
        reply.passes(Handover::Away);
        let is_result = matches!(outcome, Ok(_) | Err(AskError::Handler(_)));
        let send = |verdict: Verdict| reply.complete(verdict.map_err(AskFault::widen).and(outcome));
        ticket.hold_reply(is_result, Box::new(send));
    }

    fn is_abandoned(&self) -> bool {
        self.reply.is_abandoned()
    }

    fn is_refused(&self) -> bool {
        self.reply.is_refused()
    }

    fn passes(&self, handover: Handover) {
        self.reply.passes(handover);
    }
}

impl<T: Send + 'static, E: Send + 'static> SplitProbe<'_, T, E> {
    /// Makes the reply wait for the step of `ticket`.
    pub fn gate(self, ticket: &Ticket) {
        if self.0.is_some() {
            let (reply, ticket) = (std::mem::replace(self.0, Reply::none()), ticket.clone());
            *self.0 = Reply::to_port(Box::new(GatedReply { reply, ticket }));
        }
    }
}

/// Probes whether a message is `Send`, to avoid a second error for one that is not.
#[derive(Debug)]
pub struct DeferProbe<P>(pub PhantomData<P>);

impl<P: Protocol + Send> DeferProbe<P> {
    /// Implements [`Protocol::defer`].
    #[allow(clippy::missing_errors_doc, reason = "only the fallback fails")]
    pub fn defer(self, target: &ActorRef<P>, message: P) -> Result<DeferredSend, P> {
        Ok(DeferredSend::new(target, message))
    }
}

/// The probes' fallback for types that are not `Send`, which no actor can receive.
pub trait NotGated: Sized {
    /// Does nothing.
    fn gate(self, _: &Ticket) {}

    /// Returns the message.
    #[allow(clippy::missing_errors_doc, reason = "always fails")]
    fn defer<P>(self, _: &ActorRef<P>, message: P) -> Result<DeferredSend, P> {
        Err(message)
    }
}

impl<P> NotGated for DeferProbe<P> {}
impl<T, E> NotGated for SplitProbe<'_, T, E> {}
