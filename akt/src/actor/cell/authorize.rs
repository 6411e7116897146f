//! Runs an actor's `#[on(call)]` hook.

use std::ops::ControlFlow;

use super::message::AnyMessage;
use super::turn::Turn;
use crate::actor::call::caller::{CallInfo, Caller};
use crate::actor::call::message_context::MessageContext;
use crate::actor::call::origin::Origin;
use crate::actor::dead_letter::{DeadLetter, DeadLetterReason};
use crate::actor::error::SendFault;
use crate::actor::remoting::codec::decode_into;
use crate::actor::reply::refused;

/// What becomes of a message after the hook has seen it.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Authorization {
    Granted,
    /// The message has been rejected.
    Refused,
    /// A durable send or reminder was refused. Its gate must learn that, to retry it later.
    Postponed,
}

impl Turn<'_> {
    /// Offers a message to the hook. This precedes the gate, so that a refused caller cannot get the
    /// stored reply of an idempotency key.
    #[inline(never)]
    pub(super) fn authorize(&mut self, message: &mut dyn AnyMessage) -> Authorization {
        if message.signal().is_some() {
            return Authorization::Granted;
        }
        if let Some(call) = message.take_inbound() {
            let call = match self.intercept_authorization(message, call) {
                ControlFlow::Break(authorization) => return authorization,
                ControlFlow::Continue(call) => call,
            };
            if !decode_into(message, *call, self.base()) {
                return Authorization::Refused;
            }
        }
        let method = message.method();
        if self.ask_hook(method) {
            return Authorization::Granted;
        }
        if !refused(SendFault::Unauthorized.into(), || message.clear()) {
            self.note_refused(method);
        }
        Authorization::Refused
    }

    /// Returns the message's context with its origin. That of a serialized call counts, whichever context has
    /// wrapped it on its way, and a message without one is unknown.
    pub(super) fn with_origin(
        &self,
        message: &mut dyn AnyMessage,
        context: Option<MessageContext>,
    ) -> Option<MessageContext> {
        let checks_caller = self.vtable().checks_caller;
        let has_origin = context.as_ref().is_some_and(|it| it.origin().is_some());
        match message.serialized_origin() {
            Some(origin) => origin.attach(context, checks_caller),
            None if checks_caller && !has_origin => Origin::Unknown.attach(context, true),
            None => context,
        }
    }

    pub(super) fn caller(&mut self) -> Caller {
        let context = self.extras_if_any().and_then(|own| own.context.as_ref());
        let origin = context.and_then(MessageContext::origin);
        origin.map_or(Caller::UNKNOWN, Origin::caller)
    }

    /// A panic in the hook fails the message and the actor, like one in a handler.
    pub(super) fn ask_hook(&mut self, method: &'static str) -> bool {
        let Some(hook) = self.vtable().call_hook else {
            return true;
        };
        let kind = (self.vtable().name)().text;
        let path = self.base().log_path();
        let grain_key = path.as_str().strip_prefix("/grain/");
        let grain_key = grain_key.and_then(|rest| rest.strip_prefix(kind)?.strip_prefix('/'));
        let key = grain_key.unwrap_or(path.as_str());
        let call = CallInfo::new(self.caller(), kind, key, method);
        self.claim.parts().is_some_and(|parts| hook(parts, &call))
    }

    pub(super) fn note_refused(&self, method: &'static str) {
        let base = self.base();
        let letter = DeadLetter::new(base.path(), base.uid, method, DeadLetterReason::Refused);
        base.services().dead_letter(letter);
    }
}
