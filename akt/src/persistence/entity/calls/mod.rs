//! Opens the envelopes of keyed calls, stored calls, reports and transactions, and receives their replies.

pub(super) mod failures;
pub(super) mod keyed;
pub(super) mod stored;
pub(super) mod tasks;

use std::sync::Arc;

use self::keyed::admit_keyed;
use self::stored::{admit_due, wake_at};
use self::tasks::admit_report;
use super::Entity;
use super::proto::{DueToken, Key, ReplyStep};
use super::transaction::join::admit_transaction;
use crate::actor::durable::StepNumber;
use crate::actor::durable::output::{ClaimOutcome, Output, Verdict};
use crate::actor::remoting::transport::SAVE;
use crate::actor::{AskFault, InboundCall, ReplySink, Ticket};
use crate::persistence::format::{Envelope, MALFORMED_ENVELOPE, named_call};
use crate::persistence::key_scope::KeyScope;
use crate::persistence::stored_call::StoredCall;
use crate::persistence::task::Report;

/// Returns the idempotency key in `opened`, which is the decoded `envelope`, as a key of its caller.
fn key_of(entity: &Entity, envelope: &InboundCall, opened: &Envelope) -> Option<Key> {
    if !matches!(opened, Envelope::Keyed { .. } | Envelope::Transaction(_)) {
        return None;
    }
    let scope = KeyScope::of(envelope);
    entity.core().key_in(entity.methods, opened, scope.as_ref())
}

/// Returns `false` if the store must be read before `envelope` can be opened.
pub(super) fn is_known(entity: &Entity, envelope: &InboundCall) -> bool {
    let Some(opened) = Envelope::decode(envelope).filter(|_| !envelope.is_late()) else {
        return true;
    };
    let key = key_of(entity, envelope, &opened);
    let mut core = entity.core();
    if let Envelope::Task(report) = &opened {
        return Report::record_name(report).is_none_or(|name| core.pin_task(name));
    }
    key.is_none_or(|key| core.pin_key(key))
}

/// Adds the key in `envelope` to the next lookup.
pub(super) fn want_key(entity: &Entity, envelope: &InboundCall) {
    if let Some(opened) = Envelope::decode(envelope).filter(|_| !envelope.is_late())
        && let Some(key) = key_of(entity, envelope, &opened)
    {
        entity.core().want_key(key);
    }
}

/// Returns `true` if `envelope` has a transaction that may extend the entity's chain now.
pub(super) fn poll_chain(entity: &Entity, envelope: &InboundCall) -> bool {
    // Without an index, an entity can neither recognize a write nor forget an aborted key.
    let opened = Envelope::decode(envelope).filter(|_| entity.journal.is_indexed());
    let Some(opened @ Envelope::Transaction(_)) = opened else {
        return false;
    };
    let key = key_of(entity, envelope, &opened);
    let mut core = entity.core();
    !core.waits().turn.is_queued() && core.poll_chain(key.as_ref(), entity.contests())
}

/// Returns the call in `envelope`, if its handler would run.
pub(super) fn peek(entity: &Entity, envelope: &InboundCall) -> Option<InboundCall> {
    let opened = Envelope::decode(envelope)?;
    let key = key_of(entity, envelope, &opened);
    let mut core = entity.core();
    if let Some(key) = key
        && !matches!(core.earlier_call(&entity.context(), &key), Ok(None))
    {
        return None;
    }
    match opened {
        Envelope::Keyed { method, body, .. } => Some(named_call(method, body, None)),
        Envelope::Transaction(call) => Some(named_call(call.method, call.body, None)),
        Envelope::Due { activation, token } => {
            let record = core.peek_due(DueToken { activation, token })?;
            let call = StoredCall::decode(&record.data).ok()?;
            Some(named_call(call.method, call.body, None))
        }
        Envelope::Task(report) => core.peek_report(&report),
        Envelope::Wake { .. }
        | Envelope::Save
        | Envelope::EraseDropped { .. }
        | Envelope::Load { .. } => None,
    }
}

/// A grain that was deleted after a migration listed it must not get a state again.
pub(super) fn saves_state(entity: &Entity, envelope: &InboundCall) -> bool {
    // The first test spares all other envelopes a second decoding.
    envelope.body.starts_with(&[SAVE])
        && matches!(Envelope::decode(envelope), Some(Envelope::Save))
        && !entity.options.has_events
        && entity.codec().snapshots().has_state(0)
}

pub(super) fn open(
    entity: &Entity,
    mut envelope: InboundCall,
    decode: &mut dyn FnMut(InboundCall) -> bool,
) {
    entity.core().note_envelope();
    let opened = Envelope::decode(&envelope);
    let key = opened
        .as_ref()
        .and_then(|opened| key_of(entity, &envelope, opened));
    match opened {
        _ if envelope.is_late() => return envelope.drop_late(),
        _ if envelope.sink.as_ref().is_some_and(|sink| sink.is_refused()) => return,
        None => return envelope.refuse(AskFault::Decode(MALFORMED_ENVELOPE.into())),
        Some(Envelope::Keyed { method, body, .. }) => {
            let call =
                named_call(method, body, envelope.sink.take()).with_origin(envelope.origin.clone());
            admit_keyed(entity, key, call, decode);
        }
        Some(Envelope::Due { activation, token }) => {
            admit_due(entity, DueToken { activation, token }, decode)
        }
        Some(Envelope::Wake { now }) => wake_at(entity, now),
        Some(Envelope::Task(report)) => return admit_report(entity, &report, envelope, decode),
        Some(Envelope::Transaction(call)) => {
            return admit_transaction(entity, call, key, envelope, decode);
        }
        Some(Envelope::Load { .. }) => {}
        Some(Envelope::EraseDropped { from }) => {
            entity.carried.lock().request_erasure(from);
            return probe(entity, envelope.sink.take());
        }
        Some(Envelope::Save) => return probe(entity, envelope.sink.take()),
    }
    if let Some(sink) = envelope.sink.take() {
        sink.reply(&mut |_| Ok(()));
    }
}

/// Makes the running step write, and reports the outcome.
pub(super) fn probe(entity: &Entity, sink: Option<Box<dyn ReplySink>>) {
    let mut core = entity.core();
    core.force_write();
    if let Some(sink) = sink {
        let report = move |verdict: Verdict| match verdict {
            Ok(()) => sink.reply(&mut |_| Ok(())),
            Err(fault) => sink.fault(fault),
        };
        core.hold_in_step(Output::Run(Box::new(report)));
    }
}

/// Sends a reply that is already encoded.
pub(super) fn reply_with(caller: Box<dyn ReplySink>, reply: &[u8]) {
    caller.reply(&mut |buffer| {
        buffer.align();
        buffer.extend_from_slice(reply);
        Ok(())
    });
}

/// The step that has opened a call, which its reply may outlive.
pub(super) struct CallStep {
    entity: Arc<Entity>,
    number: StepNumber,
    claim: ClaimOutcome,
}

impl CallStep {
    fn current(entity: &Entity) -> Self {
        let mut core = entity.core();
        Self {
            entity: entity.to_arc(),
            number: core.current(),
            claim: core.claim_outcome(entity.options),
        }
    }

    fn ticket(&self) -> Ticket {
        self.entity.ticket(self.number)
    }

    /// Returns `true` if `fault` is a handler's failure that undoes this step, so that the call does not
    /// count as handled. A deferred reply comes too late for that.
    fn is_undone_by(&self, fault: &AskFault) -> bool {
        fault.is_handler_failure() && self.entity.core().is_discarding(self.number)
    }

    /// Describes a reply that this thread sends now.
    fn replying(&self) -> ReplyStep {
        ReplyStep {
            number: self.number,
            claim: self.claim.clone(),
            is_sent_in_step: self.ticket().running().is_some(),
        }
    }
}
