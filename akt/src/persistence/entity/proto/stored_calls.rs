//! The step that handles a reminder or a durable send, and the records that it leaves.
//!
//! A response is itself a durable send, committed with the step that handles the call. So the
//! sender always learns whether its call took effect, without keys or timeouts.
//!
//! A call that the handler stashes stays in the store, and the stash holds only its placeholder. So it
//! is handled exactly once, like a call that waits for a behavior state.
//!
//! A call whose reply outlives its step is parked in that step's commit, and the reply deletes it. It is never
//! delivered again by itself, because the handler's changes are committed.

use bytes::Bytes;

use super::numbers::Epoch;
use super::step::StepOrigin;
use super::{Context, Core, Phase};
use crate::actor::call::kind::DueToken;
use crate::actor::step::StepNumber;
use crate::actor::{InboundCall, StoreError};
use crate::base::limits::{DURABLE_PENDING_BYTES, DURABLE_RECORD_BYTES, PARKED_CALL_DELAY};
use crate::persistence::FailedCall;
use crate::persistence::jobs::expiry;
use crate::persistence::records::record_kind::RecordKind;
use crate::persistence::records::stored_call::{
    CallFailure, Callback, ReplyTo, Requester, Response, StoredCall,
};
use crate::persistence::store::{EntityId, Record, millis};
use crate::wire::stable_id;

/// The stored call that a step handles.
#[cfg_attr(test, derive(Hash))]
pub(crate) struct DueCall {
    record: Record,
    /// Why no handler took it.
    pub(crate) refusal: Option<String>,
    pub(crate) reply: ReplyUse,
    /// Its reply is neither sent nor dropped, and no requester would miss it.
    pub(crate) is_unanswered: bool,
    /// It is a reminder that its own handler has set again.
    is_set_again: bool,
}

/// What the running step has done with the reply to its stored call.
#[derive(Default, Clone, Copy, PartialEq, Eq, Hash)]
pub(crate) enum ReplyUse {
    #[default]
    Held,
    /// It is attached to the call that is being stashed.
    Attached,
    /// That call's record now names the reply's destination.
    Stashed,
}

/// What depends on a claim that is being written.
pub(crate) enum Claimant {
    /// A tell, a timer or a callback.
    Nobody,
    Caller,
    Stored(Record),
}

impl Core {
    /// Makes the running step handle and delete the record of a placeholder, and returns that.
    pub(crate) fn admit_due(&mut self, due: DueToken) -> Option<Record> {
        let Some(record) = self.inbox.take_record(due) else {
            // No step follows, whose end would start a read that was postponed until now.
            if self.inbox.is_woken {
                self.drive();
            }
            return None;
        };
        self.tasks.forget_ahead(&record.name);
        self.step.changes.require_call(&record.name);
        self.step.changes.delete(record.name.clone());
        // The record is empty if the call was sent before this entity was erased.
        if !record.data.is_empty() {
            self.step.origin = StepOrigin::Stored(Box::new(DueCall {
                record: record.clone(),
                refusal: None,
                reply: ReplyUse::Held,
                is_unanswered: false,
                is_set_again: false,
            }));
        }
        Some(record)
    }

    pub(crate) fn stored_call(&self) -> Option<&Record> {
        match &self.step.origin {
            StepOrigin::Stored(call) => Some(&call.record),
            _ => None,
        }
    }

    pub(super) fn note_reminder_set(&mut self, name: &[u8]) {
        if let StepOrigin::Stored(call) = &mut self.step.origin {
            call.is_set_again |= call.record.name == name;
        }
    }

    /// Cancels the next tick of the reminder that the running step handles, unless the handler has set it.
    pub(super) fn cancel_next_tick(&mut self) {
        if let StepOrigin::Stored(call) = &self.step.origin
            && !call.is_set_again
            && super::reminders::is_reminder(&call.record)
        {
            self.step.changes.delete(call.record.name.clone());
        }
    }

    /// Returns the stored call of `step`, if that is running.
    pub(crate) fn due_call(&mut self, step: StepNumber) -> Option<&mut DueCall> {
        match &mut self.step.origin {
            StepOrigin::Stored(call) if step == self.steps.current() => Some(call),
            _ => None,
        }
    }

    /// Returns `true` if the running step has a stored call that would end without an outcome.
    pub(crate) fn has_unanswered_call(&self) -> bool {
        matches!(&self.step.origin, StepOrigin::Stored(call) if call.is_unanswered)
    }

    /// Makes the running step store a copy of its call that only an operator can deliver, and returns its name.
    pub(crate) fn park_call(&mut self, cx: &Context<'_>) -> Option<Bytes> {
        let original = StoredCall::decode(&self.stored_call()?.data).ok()?;
        let mut copy = StoredCall::new(original.method, original.body);
        copy.reply_to = original.reply_to;
        copy.cause = original.cause;

        let record = self.send_record(cx, cx.id.clone(), copy);
        let mut record = self.accept(record)?;
        record.due = Some(cx.now + millis(PARKED_CALL_DELAY));
        let name = record.name.clone();
        self.step.changes.put(record);
        Some(name)
    }

    pub(crate) fn claimant(&self) -> Claimant {
        match &self.phase {
            Phase::Deciding { step, .. } if let StepOrigin::Stored(call) = &step.origin => {
                Claimant::Stored(call.record.clone())
            }
            Phase::Deciding { step, .. } if step.claim.is_some() => Claimant::Caller,
            _ => Claimant::Nobody,
        }
    }

    pub(crate) fn send_record(
        &mut self,
        cx: &Context<'_>,
        to: EntityId,
        mut call: StoredCall,
    ) -> Result<Record, StoreError> {
        call.sent = Some(cx.now);
        // The names of one sender sort in the order of its sends, and a write inserts its records
        // in the order of their names.
        let first = match self.row.loaded_epoch() {
            // An entity whose row was removed has had such an activation before.
            Epoch::NO_ROW => self.inbox.numbers.activation / 2,
            _ => 0,
        };
        let numbers = [
            stable_id(&cx.id.kind),
            self.row.loaded_epoch().get(),
            first + self.inbox.next(),
        ]
        .map(u64::to_be_bytes);
        let name = RecordKind::Send.name(&[numbers.as_flattened(), &cx.id.key]);
        Ok(Record {
            entity: to,
            name,
            data: call.encode()?,
            due: Record::IMMEDIATE,
        })
    }

    pub(crate) fn response_record(
        &mut self,
        cx: &Context<'_>,
        to: Requester,
        response: Response,
    ) -> Record {
        let is_handled = !matches!(response, Err(CallFailure::NotHandled(_)));
        let mut send = |response| {
            let call = StoredCall::respond(to.token, response)?;
            self.send_record(cx, to.sender.clone(), call)
        };
        let sent = send(response);
        let explain =
            |error: StoreError| send(Err(CallFailure::new(is_handled, error.to_string())));
        let Ok(record) = sent.or_else(explain) else {
            unreachable!("invariant: an encoding error is smaller than a record");
        };
        record
    }

    /// Returns the records that keep a failure and tell its sender.
    pub(crate) fn failure_records(
        &mut self,
        cx: &Context<'_>,
        failure: FailedCall,
        call: StoredCall,
        callback: Option<Callback>,
    ) -> Result<Vec<Record>, StoreError> {
        let time = failure.time;
        let mut data = failure.encode()?;
        let mut records = Vec::new();
        if let Some(callback) = callback {
            let mut call = StoredCall::new(callback.method, callback.body);
            call.cause = Some(data.clone());
            records.push(self.send_record(cx, callback.sender, call)?);
        } else {
            // A sender that is told may make up for the call, which must then not be repeated.
            data = FailedCall::with_call(&data, &call.encode()?);
        }

        let unique = [self.row.loaded_epoch().get(), self.inbox.next()];
        records.extend(expiry::failure_records(cx.id, unique, time, data));
        Ok(records)
    }

    /// Makes the running step leave `call` in the store, and returns the placeholder to stash instead.
    pub(crate) fn stash(&mut self, cx: &Context<'_>, call: &InboundCall) -> Option<DueToken> {
        let record = self.stashed_record(cx, call)?;
        if call.sink.is_some() {
            self.due_call(self.current())?.reply = ReplyUse::Stashed;
        }
        Some(self.inbox.stash(record))
    }

    fn stashed_record(&mut self, cx: &Context<'_>, call: &InboundCall) -> Option<Record> {
        let has_reply = call.sink.is_some();
        // Any other reply belongs to a caller that only this process can reach.
        if has_reply && self.due_call(self.current())?.reply != ReplyUse::Attached {
            return None;
        }
        let handled = self.stored_call()?;
        let original = StoredCall::decode(&handled.data).ok()?;
        let mut stashed = StoredCall::new(call.method, call.body.clone());

        // A store orders sends by insertion, so only an untouched record keeps its place.
        let is_send = RecordKind::Send.matches(&handled.name);
        let is_deleted = self.step.changes.deletes(&handled.name);
        let has_same_reply = has_reply || matches!(original.reply_to, ReplyTo::Nobody);
        if is_send && is_deleted && has_same_reply && original.is_same_call(&stashed) {
            let handled = handled.clone();
            // The step still writes, which starts the next read.
            self.step.changes.revert(&handled.name);
            return Some(handled);
        }

        stashed.cause = original.cause;
        if has_reply {
            stashed.reply_to = original.reply_to;
        }
        // Failing the step instead would postpone its call forever. Half of the step's limit is
        // left for the handler's own events and messages.
        let bytes = call.body.len();
        let step_bytes = self.step.changes.bytes() + bytes;
        if bytes > DURABLE_RECORD_BYTES || step_bytes > DURABLE_PENDING_BYTES / 2 {
            return None;
        }
        let record = self.send_record(cx, cx.id.clone(), stashed).ok()?;
        self.step.changes.put(record.clone());
        Some(record)
    }
}
