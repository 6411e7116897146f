//! Finds the calls that a retry of an [HTTP request](crate::actor::call::request_attempt) must not repeat.
//!
//! The recipient does this, because only it knows what its handler does, and every way to call it ends here.

use crate::actor::call::kind::CallKind;
use crate::actor::call::message_context::MessageContext;
use crate::actor::call::request_attempt::AttemptNote;
use crate::actor::call::request_keys::TRANSACTION;
use crate::actor::cell::Base;
use crate::actor::cell::message::AnyMessage;
use crate::actor::remoting::transport::InboundCall;
use crate::actor::step::Incoming;
use crate::base::panic::contain;

/// Calls `inspect` unless the gate has nothing to do for `message` before its step.
pub(super) fn with_incoming<T>(
    message: &mut dyn AnyMessage,
    base: &Base,
    inspect: impl FnOnce(Incoming<'_>) -> T,
) -> Option<T> {
    if !message.is_special() {
        return None;
    }
    let context = message.take_context();
    let note = attempt_note(message, context.as_deref(), base);
    let call = message.take_inbound();

    let incoming = Incoming {
        call: call.as_deref().filter(|call| call.kind().needs_gate()),
        note: note.as_ref(),
    };
    let result = (incoming.call.is_some() || note.is_some()).then(|| inspect(incoming));

    if let Some(call) = call {
        message.set_inbound(call);
    }
    if let Some(context) = context {
        message.set_context(context);
    }
    result
}

/// Returns what the step of `message` must store if its handler runs. No context may wrap the message.
pub(super) fn attempt_note(
    message: &mut dyn AnyMessage,
    context: Option<&MessageContext>,
    base: &Base,
) -> Option<AttemptNote> {
    let Some(mut call) = message.take_inbound() else {
        let attempt = context?.request_attempt()?;
        let method = (base.vtable().durable.as_ref()?.changing_method)(message)?;
        return Some(attempt.after(&[]).note(method));
    };
    let note = note_of_call(&mut call, context, base);
    message.set_inbound(call);
    note
}

/// Also takes the route's key off a call that is safe to repeat, which a caller with only a protocol cannot know.
fn note_of_call(
    call: &mut InboundCall,
    context: Option<&MessageContext>,
    base: &Base,
) -> Option<AttemptNote> {
    let context = context.or(call.extras.as_ref().and_then(|it| it.context.as_ref()));
    let inherited = context.and_then(MessageContext::request_attempt);
    let attempt = match call.kind() {
        CallKind::Plain => inherited?.after(&[]),
        CallKind::Keyed(key) => key.attempt.clone()?,
        CallKind::Transaction(_) if !has_own_key(call, context) => inherited?.clone(),
        _ => return None,
    };

    let changing_call = base.vtable().durable.as_ref()?.changing_call;
    let mut method = None;
    // Decoding runs user code.
    contain(|| {
        let mut decode = || method = call.copy_of_arguments().and_then(changing_call);
        base.services().enter(&mut decode);
    });
    match method {
        // The coordinator may differ between two attempts, so each grain takes a note.
        Some(_) if call.kind().is_transaction() => Some(attempt.note(TRANSACTION)),
        Some(method) => Some(attempt.note(method)),
        None => {
            call.drop_route_key();
            None
        }
    }
}

/// Returns `true` for the first call of a transaction whose key the application has chosen.
pub(super) fn has_own_key(call: &InboundCall, context: Option<&MessageContext>) -> bool {
    let attempt = context.and_then(MessageContext::request_attempt);
    matches!(call.kind(), CallKind::Transaction(part) if part.key.is_some())
        && !attempt.is_some_and(|attempt| attempt.history().is_numbered())
}
