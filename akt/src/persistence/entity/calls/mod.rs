//! Opens keyed calls, stored calls, reports and transactions, and receives their replies.

pub(super) mod attempts;
pub(super) mod failures;
pub(super) mod keyed;
pub(super) mod stored;
pub(super) mod tasks;

use std::sync::Arc;

use self::keyed::admit_keyed;
use self::stored::{admit_due, wake_at};
use self::tasks::admit_report;
use super::Entity;
use super::proto::{Key, ReplyStep};
use super::transaction::join::admit_transaction;
use crate::actor::call::kind::CallKind;
use crate::actor::call::origin::Origin;
use crate::actor::step::output::{ClaimOutcome, Output, Verdict};
use crate::actor::step::{Incoming, StepNumber};
use crate::actor::{AskFault, InboundCall, ReplySink, SendFault, Ticket};
use crate::persistence::keys::key_scope::KeyScope;
use crate::persistence::records::stored_call::StoredCall;
use crate::persistence::records::task::Report;

/// Returns the idempotency key of `call`, as a key of its caller.
fn key_of(entity: &Entity, call: &InboundCall) -> Option<Key> {
    if !call.kind().has_arguments() {
        return None;
    }
    let scope = KeyScope::of(call);
    entity.core().key_in(entity.methods, call, scope.as_ref())
}

/// Returns the key of the message's call together with that of its note.
fn keys_of(entity: &Entity, incoming: Incoming<'_>) -> Option<Key> {
    let key = incoming.call.and_then(|call| key_of(entity, call));
    match incoming.note {
        Some(note) => Some(entity.core().note_key(note).together_with(key)),
        None => key,
    }
}

/// Returns `false` if the store must be read before the message can be opened.
pub(super) fn is_known(entity: &Entity, incoming: Incoming<'_>) -> bool {
    match incoming.call {
        Some(call) if call.is_late() => true,
        Some(call) if *call.kind() == CallKind::TaskReport => {
            Report::record_name(&call.body).is_none_or(|name| entity.core().pin_task(name))
        }
        _ => keys_of(entity, incoming).is_none_or(|key| entity.core().pin_key(key)),
    }
}

/// Adds the keys or the task of the message to the next lookup.
pub(super) fn add_to_lookup(entity: &Entity, incoming: Incoming<'_>) {
    match incoming.call {
        Some(call) if call.is_late() => {}
        Some(call) if *call.kind() == CallKind::TaskReport => {
            if let Some(name) = Report::record_name(&call.body) {
                entity.core().want_task(name);
            }
        }
        _ => {
            if let Some(key) = keys_of(entity, incoming) {
                entity.core().want_key(key);
            }
        }
    }
}

/// Returns `true` if the message is part of a transaction that may extend the entity's chain now.
pub(super) fn poll_chain(entity: &Entity, incoming: Incoming<'_>) -> bool {
    if !incoming
        .call
        .is_some_and(|call| call.kind().is_transaction())
    {
        return false;
    }
    let key = keys_of(entity, incoming);
    let mut core = entity.core();
    !core.waits().turn.is_queued() && core.poll_chain(key.as_ref(), entity.contests())
}

/// Returns the plain call that opening `call` would pass to a handler.
pub(super) fn peek(entity: &Entity, call: &InboundCall) -> Option<InboundCall> {
    let key = key_of(entity, call);
    let mut core = entity.core();
    if let Some(key) = key
        && !core
            .earlier_call(&key)
            .is_ok_and(|earlier| earlier.is_none())
    {
        return None;
    }
    match call.kind() {
        CallKind::Stored(due) => {
            let stored = StoredCall::decode(&core.peek_due(*due)?.data).ok()?;
            Some(InboundCall::plain(stored.method, stored.body))
        }
        CallKind::TaskReport => core.peek_report(&call.body),
        kind if kind.has_arguments() => Some(InboundCall::plain(call.method, call.body.clone())),
        _ => None,
    }
}

/// A grain that was deleted after a migration listed it must not get a state again.
pub(super) fn saves_state(entity: &Entity, call: &InboundCall) -> bool {
    *call.kind() == CallKind::Save
        && call.origin == Origin::Service
        && !entity.options.has_events
        && entity.codec().snapshots().has_state(0)
}

pub(super) fn open(
    entity: &Entity,
    mut call: InboundCall,
    decode: &mut dyn FnMut(InboundCall) -> bool,
) {
    entity.core().note_opened_call();
    if call.is_late() {
        return call.drop_late();
    }
    if call.sink.as_ref().is_some_and(|sink| sink.is_refused()) {
        return;
    }

    let key = key_of(entity, &call);
    match call.kind() {
        CallKind::Keyed(given) => {
            let given = given.clone();
            let sink = call.sink.take();
            admit_keyed(entity, key, &given, call.for_handler(sink), decode);
        }
        CallKind::Transaction(part) => {
            return admit_transaction(entity, part.plan.clone(), key, call, decode);
        }
        CallKind::Stored(due) => admit_due(entity, *due, decode),
        CallKind::TaskReport => return admit_report(entity, call, decode),
        CallKind::Wake { now } => wake_at(entity, *now),
        // The activation and the call hook have done all that these ask for.
        CallKind::Preload | CallKind::AuthorizeEvents => {}
        CallKind::Save
        | CallKind::EraseDropped
        | CallKind::KeepAlive(_)
        | CallKind::Unsubscribed
            if call.origin != Origin::Service =>
        {
            return call.refuse(SendFault::Unauthorized.into());
        }
        #[cfg_attr(not(feature = "cluster"), allow(unused_variables))]
        CallKind::KeepAlive(is_kept) => {
            #[cfg(feature = "cluster")]
            entity.keep_alive(*is_kept);
            return probe(entity, call.sink.take());
        }
        CallKind::Unsubscribed => {
            #[cfg(feature = "cluster")]
            entity.delete_ended_subscription();
            return probe(entity, call.sink.take());
        }
        CallKind::Save => return probe(entity, call.sink.take()),
        CallKind::EraseDropped => {
            entity.carried.lock().request_erasure(call.body.clone());
            return probe(entity, call.sink.take());
        }
        CallKind::Plain | CallKind::ViewRead | CallKind::Subscribe => {
            unreachable!("invariant: the cell passes on only the calls that need the gate")
        }
    }
    if let Some(sink) = call.sink.take() {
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
