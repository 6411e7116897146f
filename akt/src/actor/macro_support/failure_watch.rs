//! Turns a handler's [failure](Failure) into [`AskError::Unavailable`] or [`AskError::Internal`].
//!
//! Every result passes through the call's reply, however the handler replies. So the reply of a handler
//! whose error type can hold a failure is wrapped, even for a tell.
//!
//! A failure is *declared* if the error itself is a variant with the status 500 or 503. Any other is found inside
//! the error, and only for a grain or a durable actor, whose calls akt itself may retry. No failure is
//! retried if the handler's [log](HandlerAsks) has a call that would take effect again.

use std::convert::Infallible;
use std::sync::OnceLock;

use crate::actor::call::ask_log::HandlerAsks;
use crate::actor::call::message_context::is_gated;
use crate::actor::cell::current;
use crate::actor::error::{AskError, AskFault};
use crate::actor::reply::{Handover, Outcome, Reply, ReplyPort};
use crate::actor::step::Fact;
use crate::actor::step::error_watch::report_error;
use crate::actor::step::ticket::Ticket;
use crate::actor::traits::Protocol;
use crate::wire::{Failure, Wire, failure_inside, has_failure};

/// The reply of a handler whose error is a wire type.
pub trait FailingReply {
    /// Returns `true` if the error can be a failure. `is_retried` tells whether the actor is a grain or durable.
    fn may_fail(&self, is_retried: fn() -> bool) -> bool;

    /// Converts a failure that is sent through this reply.
    fn watch(&mut self, method: &'static str);
}

#[inline]
fn is_retried() -> bool {
    cfg!(any(feature = "cluster", feature = "persistence")) && (is_gated() || current::is_grain())
}

/// Precedes the handler of `message`.
#[inline]
pub fn watch_failure<P: Protocol>(message: &mut P) {
    let reply = message.failing_reply();
    if reply.is_some_and(|reply| reply.may_fail(is_retried)) {
        let method = message.method();
        if let Some(reply) = message.failing_reply() {
            reply.watch(method);
        }
    }
}

impl<T: Send + 'static, E: Wire> FailingReply for Reply<T, E> {
    #[inline]
    fn may_fail(&self, is_retried: fn() -> bool) -> bool {
        E::DECLARES_FAILURE || (is_retried() && has_failure::<E>())
    }

    fn watch(&mut self, method: &'static str) {
        wrap(self, method, |outcome, is_retried| match outcome {
            Err(AskError::Handler(error)) => find(error, is_retried),
            _ => None,
        });
    }
}

/// The macro takes a handler that returns an alias of `Result` for an infallible one.
impl<T: Send + 'static, E: Wire> FailingReply for Reply<Result<T, E>, Infallible> {
    #[inline]
    fn may_fail(&self, is_retried: fn() -> bool) -> bool {
        E::DECLARES_FAILURE || (is_retried() && has_failure::<E>())
    }

    fn watch(&mut self, method: &'static str) {
        wrap(self, method, |outcome, is_retried| match outcome {
            Ok(Err(error)) => find(error, is_retried),
            _ => None,
        });
    }
}

/// Unless the actor `is_retried`, only a declared failure counts.
fn find<E: Wire>(error: &E, is_retried: bool) -> Option<Failure> {
    let inside = is_retried.then(|| failure_inside(error)).flatten();
    let Some(mut failure) = error.declared_failure() else {
        return inside;
    };
    failure.is_retryable |= inside.is_some_and(|it| it.is_retryable);
    Some(failure)
}

/// Detects whether a reply can hold a failure. If an inherent method applies, rustc prefers it to the
/// one from [`NeverFails`].
#[derive(Debug)]
pub struct FailureProbe<'a, T, E>(pub &'a mut Reply<T, E>);

impl<'a, T: Send + 'static, E: Wire> FailureProbe<'a, T, E> {
    /// Returns the reply.
    #[inline]
    #[must_use]
    #[allow(clippy::unnecessary_wraps, reason = "the fallback has the same form")]
    pub fn failing(self) -> Option<&'a mut dyn FailingReply> {
        Some(self.0)
    }
}

impl<'a, T: Send + 'static, E: Wire> FailureProbe<'a, Result<T, E>, Infallible> {
    /// Returns the reply, whose value is an alias of `Result`.
    #[inline]
    #[must_use]
    #[allow(clippy::unnecessary_wraps, reason = "the fallback has the same form")]
    pub fn failing(self) -> Option<&'a mut dyn FailingReply> {
        Some(self.0)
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

type FindFailure<T, E> = fn(outcome: &Outcome<T, E>, is_retried: bool) -> Option<Failure>;

struct FailureWatch<T, E> {
    reply: Reply<T, E>,
    find: FindFailure<T, E>,
    method: &'static str,
    ticket: Option<Ticket>,
    is_retried: bool,
    asks: Option<HandlerAsks>,
    /// The unsafe ask when the call was forwarded or stashed. The actor's later asks belong to other calls.
    at_handover: OnceLock<Option<&'static str>>,
}

impl<T, E> FailureWatch<T, E> {
    /// Returns the method of an ask that a retry of the call would repeat.
    fn unsafe_ask(&self) -> Option<&'static str> {
        match self.at_handover.get() {
            Some(ask) => *ask,
            None => self.asks.as_ref()?.effective(),
        }
    }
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
        is_retried: is_retried(),
        asks: current::actor().map(|actor| HandlerAsks::begin(actor.base().begin_ask_log())),
        at_handover: OnceLock::new(),
    }));
}

/// Returns the fault of a call that has failed after `ask`, which a retry would repeat.
#[cold]
fn after_ask(method: &str, error: &str, ask: &str) -> AskFault {
    let failure = Failure {
        is_retryable: false,
        text: format!(
            "{error}; it is not retried, because its ask `{ask}` may have taken effect; give that ask an \
             idempotency key, or mark its handler `idempotent`"
        ),
    };
    log(method, &failure);
    AskFault::ReplyNotSent(failure.text.into())
}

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
        let fault = match ((self.find)(&outcome, self.is_retried), outcome) {
            (Some(failure), _) if let Some(ask) = self.unsafe_ask() => {
                after_ask(self.method, &failure.text, ask)
            }
            (None, Err(AskError::Unavailable(why) | AskError::Internal(why)))
                if let Some(ask) = self.unsafe_ask() =>
            {
                after_ask(self.method, &why, ask)
            }
            (Some(failure), _) => {
                log(self.method, &failure);
                failure.into()
            }
            // The actor to which the handler has forwarded the ask has logged it.
            (None, Err(AskError::Unavailable(why))) => AskFault::Unavailable(why),
            (None, outcome) => return self.reply.complete(outcome),
        };
        let exempt = self.ticket.as_ref().map(report_error);
        // The step has ended, so nothing undoes its changes, and a retry would repeat them.
        if let (Some(None), AskFault::Unavailable(why) | AskFault::Internal(why)) =
            (&exempt, &fault)
        {
            return self
                .reply
                .complete(Err(AskError::ReplyNotSent(why.clone())));
        }
        if let Some(ticket) = &self.ticket
            && fault.is_handler_failure()
        {
            ticket.gate.note(Fact::HandlerFailure);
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
        if matches!(handover, Handover::Forwarded | Handover::Back(_)) {
            let ask = self.unsafe_ask();
            self.at_handover.get_or_init(|| ask);
        }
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
