//! Reminders and durable sends whose handler returns before the work is done.
//!
//! A call that the handler stashes stays in the store, and the stash holds only its envelope. So it
//! is handled exactly once, like a call that waits for a behavior state. Work that is left to a
//! deferred reply cannot be stored, so it is reported.

use std::sync::Arc;

use super::{Entity, State};
use crate::actor::durable::output::ClaimOutcome;
use crate::actor::durable::{Gate, OutputGate, StepNumber};
use crate::actor::reply::Handover;
use crate::actor::{AskFault, InboundCall};
use crate::base::limits::{DURABLE_PENDING_BYTES, DURABLE_RECORD_BYTES};
use crate::persistence::record_kind::RecordKind;
use crate::persistence::store::Record;
use crate::persistence::stored_call::{ReplyTo, StoredCall};
use crate::wire::MethodId;

/// What the running step has done with the reply to its stored call.
#[derive(Default, Clone, Copy, PartialEq, Eq)]
pub(super) enum ReplyUse {
    #[default]
    Held,
    /// It is attached to the call that is being stashed.
    Attached,
    /// That call's record now names the reply's destination.
    Stashed,
}

/// Follows the reply to a stored call until it is sent or dropped.
pub(super) struct ReplyTracker {
    pub(super) entity: Arc<Entity>,
    pub(super) step: StepNumber,
    pub(super) claim: ClaimOutcome,
    pub(super) method: MethodId,
}

impl ReplyTracker {
    pub(super) fn new(entity: &Arc<Entity>, method: MethodId) -> Self {
        Self {
            entity: Arc::clone(entity),
            step: entity.step(),
            claim: entity.claim_outcome(),
            method,
        }
    }

    pub(super) fn passes(&self, handover: Handover) {
        if matches!(handover, Handover::Away) {
            let mut state = self.entity.state.lock();
            if !state.steps.has_ended(self.step) {
                state.open.set_reply_use(ReplyUse::Attached);
            }
        }
    }

    pub(super) fn is_stashed(&self) -> bool {
        let state = self.entity.state.lock();
        !state.steps.has_ended(self.step) && state.open.reply_use() == ReplyUse::Stashed
    }
}

impl Drop for ReplyTracker {
    fn drop(&mut self) {
        if self.entity.step() > self.step {
            self.entity.warn_of_unstored_work(self.method);
        }
    }
}

impl Entity {
    /// Implements [`EnvelopeGate::stash`](crate::actor::durable::EnvelopeGate::stash).
    pub(super) fn stash_stored(self: &Arc<Self>, call: InboundCall) -> InboundCall {
        let has_reply = call.sink.is_some();
        if let Some(sink) = &call.sink {
            // The handover reaches this step's tracker only if the reply is that of its stored call.
            self.state.lock().open.set_reply_use(ReplyUse::Held);
            sink.passes(Handover::Away);
        }
        let mut state = self.state.lock();
        let Some(record) = self.stashed_record(&mut state, &call) else {
            drop(state);
            self.warn_of_unstored_work(call.method);
            return call;
        };
        if has_reply {
            state.open.set_reply_use(ReplyUse::Stashed);
        }
        let token = state.inbox.stash(record);
        let activation = state.inbox.activation();
        drop(state);
        // This runs user destructors and the sink, so the state must be unlocked.
        call.refuse(AskFault::NoReply);
        self.due_envelope(activation, token)
    }

    /// Makes the running step leave a record of `call` in the store, and returns it.
    fn stashed_record(&self, state: &mut State, call: &InboundCall) -> Option<Record> {
        let has_reply = call.sink.is_some();
        // Any other reply belongs to a caller that only this process can reach.
        if has_reply && state.open.reply_use() != ReplyUse::Attached {
            return None;
        }
        let handled = state.open.record()?;
        let original = StoredCall::decode(&handled.data).ok()?;
        let mut stashed = StoredCall::new(call.method, call.body.clone());

        // A store orders sends by insertion, so only an untouched record keeps its place.
        let is_send = RecordKind::Send.matches(&handled.name);
        let is_deleted = state.open.changes().deletes(&handled.name);
        let has_same_reply = has_reply || matches!(original.reply_to, ReplyTo::Nobody);
        if is_send && is_deleted && has_same_reply && original.is_same_call(&stashed) {
            let handled = handled.clone();
            // The step still writes, which starts the next read.
            state.open.changes_mut().revert(&handled.name);
            return Some(handled);
        }

        stashed.cause = original.cause;
        if has_reply {
            stashed.reply_to = original.reply_to;
        }
        // Failing the step instead would postpone its call forever. Half of the step's limit is
        // left for the handler's own events and messages.
        let bytes = call.body.len();
        let step_bytes = state.open.changes().bytes() + bytes;
        if bytes > DURABLE_RECORD_BYTES || step_bytes > DURABLE_PENDING_BYTES / 2 {
            return None;
        }
        let record = self.send_record(state, self.id.clone(), stashed).ok()?;
        state.open.changes_mut().put(record.clone());
        Some(record)
    }

    /// Warns once for each handler.
    pub(super) fn warn_of_unstored_work(&self, method: MethodId) {
        let handler = (Arc::clone(&self.id.kind), method.0);
        if self.journal.unstored_work.lock().insert(handler) {
            tracing::warn!(
                entity = ?self.path(),
                method = self.method_name(method),
                "a reminder or durable send counts as handled, but its work continues in memory, \
                 where a crash would lose it; keep the work in a stored field"
            );
        }
    }
}
