//! Reports a handler's `Err` to the gate, if that discards the handler's changes.
//!
//! Every result passes through the call's reply, however the call has arrived and however the
//! handler replies. So even a tell gets a reply here.

use std::convert::Infallible;

use super::Fact;
use super::ticket::{Gated, Ticket};
use crate::actor::error::AskError;
use crate::actor::macro_support::clone_probe::SplitProbe;
use crate::actor::macro_support::defer_probe::NotGated;
use crate::actor::reply::{Handover, Reply, ReplyPort};
use crate::actor::undo::UndoFlag;

struct ErrorWatch<T, E> {
    reply: Reply<T, E>,
    ticket: Ticket,
    is_aliased_error: fn(&T) -> bool,
}

/// Makes an error in `reply` discard the step of `ticket`.
pub(super) fn watch<T: Send + 'static, E: Send + 'static>(
    reply: &mut Reply<T, E>,
    ticket: &Ticket,
    is_aliased_error: fn(&T) -> bool,
) {
    if ticket.gate.allow_discard() {
        *reply = Reply::to_port(Box::new(ErrorWatch {
            reply: std::mem::replace(reply, Reply::none()),
            ticket: ticket.clone(),
            is_aliased_error,
        }));
    }
}

/// If the step is still running, marks it, and exempts outputs from its undo until the guard is dropped.
pub(in crate::actor) fn report_error(ticket: &Ticket) -> Option<Gated> {
    let mut running = ticket
        .running()
        .filter(|running| running.step == ticket.step)?;
    running.gate.note(Fact::HandlerError);
    running.undone = UndoFlag::default();
    Some(Gated::enter(Some(running)))
}

impl<T: Send + 'static, E: Send + 'static> ReplyPort<T, E> for ErrorWatch<T, E> {
    fn complete(self: Box<Self>, outcome: Result<T, AskError<E>>) {
        let Self {
            reply,
            ticket,
            is_aliased_error,
        } = *self;
        let is_error = match &outcome {
            Ok(value) => is_aliased_error(value),
            Err(error) => matches!(error, AskError::Handler(_)),
        };
        let _exempt = is_error.then(|| report_error(&ticket));
        reply.complete(outcome);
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

/// The macro takes a handler that returns an alias of `Result` for an infallible one. This method
/// needs no borrow of the probe, so rustc prefers it to the inherent one.
impl<T: Send + 'static, E: Send + 'static> NotGated for SplitProbe<'_, Result<T, E>, Infallible> {
    fn gate(mut self, ticket: &Ticket) {
        SplitProbe::hold(&mut self, ticket);
        watch(self.0, ticket, Result::is_err);
    }

    fn hold(mut self, ticket: &Ticket) {
        SplitProbe::hold(&mut self, ticket);
    }
}
