//! Turns a handler's [failure](Failure) into [`AskError::Unavailable`] or [`AskError::Internal`].
//!
//! Every result passes through the call's reply, however the handler replies. So the reply of a handler
//! whose error type has such a variant is wrapped, even for a tell. Other handlers pay nothing.

use std::convert::Infallible;

use crate::actor::cell::current;
use crate::actor::error::{AskError, AskFault};
use crate::actor::reply::{Handover, Outcome, Reply, ReplyPort};
use crate::actor::step::error_watch::report_error;
use crate::actor::step::ticket::Ticket;
use crate::actor::traits::Protocol;
use crate::wire::{Failure, Schema};

/// The reply of a handler that can fail.
pub trait FailingReply {
    /// Converts a failure that is sent through this reply.
    fn watch(&mut self, method: &'static str);
}

/// Precedes the handler of `message`.
#[inline]
pub fn watch_failure<P: Protocol>(message: &mut P) {
    if message.failing_reply().is_some() {
        let method = message.method();
        if let Some(reply) = message.failing_reply() {
            reply.watch(method);
        }
    }
}

impl<T: Send + 'static, E: Schema> FailingReply for Reply<T, E> {
    fn watch(&mut self, method: &'static str) {
        wrap(self, method, |outcome| match outcome {
            Err(AskError::Handler(error)) => E::failure(error),
            _ => None,
        });
    }
}

/// The macro takes a handler that returns an alias of `Result` for an infallible one.
impl<T: Send + 'static, E: Schema> FailingReply for Reply<Result<T, E>, Infallible> {
    fn watch(&mut self, method: &'static str) {
        wrap(self, method, |outcome| match outcome {
            Ok(Err(error)) => E::failure(error),
            _ => None,
        });
    }
}

/// Detects whether a reply can hold a failure. If an inherent method applies, rustc prefers it to the
/// one from [`NeverFails`].
#[derive(Debug)]
pub struct FailureProbe<'a, T, E>(pub &'a mut Reply<T, E>);

impl<'a, T: Send + 'static, E: Schema> FailureProbe<'a, T, E> {
    /// Returns the reply, if its error type has a variant with the status 500 or 503.
    #[inline]
    #[must_use]
    pub fn failing(self) -> Option<&'a mut dyn FailingReply> {
        if E::MAY_FAIL { Some(self.0) } else { None }
    }
}

impl<'a, T: Send + 'static, E: Schema> FailureProbe<'a, Result<T, E>, Infallible> {
    /// Returns the reply, if the error type in its alias has such a variant.
    #[inline]
    #[must_use]
    pub fn failing(self) -> Option<&'a mut dyn FailingReply> {
        if E::MAY_FAIL { Some(self.0) } else { None }
    }
}

/// The fallback of [`FailureProbe`] for all other replies.
pub trait NeverFails<'a>: Sized {
    /// Returns `None`.
    #[inline]
    fn failing(self) -> Option<&'a mut dyn FailingReply> {
        None
    }
}

impl<'a, T, E> NeverFails<'a> for FailureProbe<'a, T, E> {}

type FindFailure<T, E> = fn(&Outcome<T, E>) -> Option<Failure>;

struct FailureWatch<T, E> {
    reply: Reply<T, E>,
    find: FindFailure<T, E>,
    method: &'static str,
    ticket: Option<Ticket>,
}

fn wrap<T: Send + 'static, E: Send + 'static>(
    reply: &mut Reply<T, E>,
    method: &'static str,
    find: FindFailure<T, E>,
) {
    *reply = Reply::to_port(Box::new(FailureWatch {
        reply: std::mem::replace(reply, Reply::none()),
        find,
        method,
        ticket: Ticket::current(),
    }));
}

#[cold]
fn log(method: &str, failure: &Failure) {
    let path = current::actor().map(|actor| tracing::field::debug(actor.base().log_path()));
    let error = failure.text.as_str();
    if failure.is_retryable {
        tracing::warn!(
            actor.path = path,
            method,
            error,
            "a handler returned a retryable error"
        );
    } else {
        tracing::error!(
            actor.path = path,
            method,
            error,
            "a handler returned an internal error"
        );
    }
}

impl<T: Send + 'static, E: Send + 'static> ReplyPort<T, E> for FailureWatch<T, E> {
    fn complete(self: Box<Self>, outcome: Outcome<T, E>) {
        let fault = match ((self.find)(&outcome), outcome) {
            (Some(failure), _) => {
                log(self.method, &failure);
                AskFault::from(failure)
            }
            // The actor to which the handler has forwarded the ask has logged it.
            (None, Err(AskError::Unavailable(why))) => AskFault::Unavailable(why),
            (None, outcome) => return self.reply.complete(outcome),
        };
        let exempt = self.ticket.as_ref().map(report_error);
        // The step has ended, so nothing undoes its changes, and a retry would repeat them.
        if let (Some(None), AskFault::Unavailable(why)) = (&exempt, &fault) {
            return self
                .reply
                .complete(Err(AskError::ReplyNotSent(why.clone())));
        }
        self.reply.complete(Err(fault.widen()));
    }

    /// `Ctx::is_abandoned` must stay `false` for a tell.
    fn is_abandoned(&self) -> bool {
        self.reply.is_some() && self.reply.is_abandoned()
    }

    fn is_tell(&self) -> bool {
        self.reply.is_tell()
    }

    fn is_refused(&self) -> bool {
        self.reply.is_refused()
    }

    fn passes(&self, handover: Handover) {
        self.reply.passes(handover);
    }
}

impl From<Failure> for AskFault {
    fn from(failure: Failure) -> Self {
        if failure.is_retryable {
            Self::Unavailable(failure.text.into())
        } else {
            Self::Internal(failure.text.into())
        }
    }
}
