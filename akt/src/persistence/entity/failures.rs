//! Reminders and durable sends that fail, and have no caller to tell.
//!
//! | The handler | Its step | The call |
//! |---|---|---|
//! | returns `Err` | is committed or [discarded](super::discard) | is logged, counted and kept as a [`FailedCall`] |
//! | claims a unique value that is taken | is undone | the same |
//! | panics, or cannot be called | is rolled back | is postponed, longer each time |
//! | claims a value of an incomplete index | is undone | the same |

use std::fmt::Display;
use std::sync::Arc;

use bytes::Bytes;

use super::stash::ReplyTracker;
use super::{Entity, State};
use crate::actor::durable::OutputGate;
use crate::actor::durable::output::{Output, Verdict};
use crate::actor::meter::Measure;
use crate::actor::reply::Handover;
use crate::actor::{AskFault, ReplySink, StoreError};
use crate::base::backoff::Backoff;
use crate::base::limits::{
    IDEMPOTENCY_REPLY_BYTES, REMINDER_FAILURE_DELAY, REMINDER_FAILURE_DELAY_MAX,
};
use crate::base::text::Sanitized;
use crate::persistence::journal::millis;
use crate::persistence::record_kind::RecordKind;
use crate::persistence::store::Record;
use crate::persistence::stored_call::{CallFailure, Callback, ReplyTo, StoredCall};
use crate::persistence::{FailedCall, expiry};
use crate::wire::inspect::{Composite, TEXT_BYTES, describe};
use crate::wire::{AlignedBuffer, EncodeError, MethodId};

const BACKOFF: Backoff = Backoff::exponential(REMINDER_FAILURE_DELAY, REMINDER_FAILURE_DELAY_MAX);

fn reminder_name(record: &Record) -> Option<String> {
    let name = RecordKind::Reminder.strip(&record.name)?;
    Some(String::from_utf8_lossy(name).into_owned())
}

impl Entity {
    pub(super) fn method_name(&self, method: MethodId) -> String {
        let handler = self.methods.find(method);
        handler.map_or_else(|| format!("{method:?}"), |handler| handler.name.to_owned())
    }

    /// Deals with a due record whose step was rolled back.
    pub(super) fn not_handled(&self, state: &mut State, record: Record, fault: &AskFault) {
        let reason = match fault {
            AskFault::NoReply | AskFault::Panicked => "the handler panicked or failed".to_owned(),
            fault => fault.to_string(),
        };
        // The rollback also discards the envelopes of the other due records.
        state.pipeline.request_successor_wakeup();
        state.pipeline.pending_mut().require_call(&record.name);
        match StoredCall::decode(&record.data).map(|call| call.reply_to) {
            Ok(ReplyTo::Requester(to)) => {
                let response =
                    self.response_record(state, to, Err(CallFailure::NotHandled(reason)));
                state.pipeline.pending_mut().delete(record.name);
                state.pipeline.pending_mut().put(response);
            }
            _ => state
                .pipeline
                .pending_mut()
                .put(self.postponed(record, &reason)),
        }
    }

    /// Ends the stored call of a step that has lost its claim. Postponing it would hide the failure
    /// from its sender for as long as the value is taken.
    pub(super) fn fail_stored_call(&self, record: &Record, error: &StoreError) {
        let Ok(mut call) = StoredCall::decode(&record.data) else {
            unreachable!("invariant: a call is decoded before its handler runs");
        };
        let next = self.next_tick(record, &mut call).ok().flatten();
        let failure = FailedCall {
            grain: self.path().to_string(),
            method: self.method_name(call.method),
            arguments: self.shown_arguments(call.method, &call.body),
            reminder: reminder_name(record),
            time: self.now(),
            text: error.to_string(),
            error: None,
        };
        if !matches!(call.reply_to, ReplyTo::Requester(_)) {
            self.report_failure(&failure);
        }
        let repeat = StoredCall::new(call.method, call.body);
        let state = &mut *self.state.lock();
        let records = match call.reply_to {
            ReplyTo::Requester(to) => {
                let response = Err(CallFailure::NotHandled(failure.text));
                StoredCall::respond(to.token, response).and_then(|mut call| {
                    call.taken_index = error.taken_index().map(str::to_owned);
                    Ok(vec![self.send_record(state, to.sender, call)?])
                })
            }
            ReplyTo::Callback(callback) => {
                self.failure_records(state, failure, repeat, Some(callback))
            }
            ReplyTo::Nobody => self.failure_records(state, failure, repeat, None),
        };
        let Ok(records) = records else {
            unreachable!("invariant: a record has room for a call and an error");
        };
        state.pipeline.pending_mut().require_call(&record.name);
        state.pipeline.pending_mut().delete(record.name.clone());
        for record in records.into_iter().chain(next) {
            state.pipeline.pending_mut().put(record);
        }
    }

    fn shown_arguments(&self, method: MethodId, body: &Bytes) -> String {
        let mut arguments = self.methods.show(method, body).unwrap_or_default();
        arguments.truncate(arguments.floor_char_boundary(TEXT_BYTES));
        arguments
    }

    fn report_failure(&self, failure: &FailedCall) {
        tracing::error!(
            entity = failure.grain,
            method = failure.method,
            reminder = failure.reminder,
            error = %Sanitized(&failure.text),
            "a reminder or durable send returned an error"
        );
        self.system
            .count(Measure::CALL_ERROR, self.actor.type_name(), 1);
    }

    /// Delays a record that cannot be handled, so that it does not block the others.
    pub(super) fn postponed(&self, mut record: Record, reason: &dyn Display) -> Record {
        let mut method = None;
        let mut failures = 1;
        if let Ok(mut call) = StoredCall::decode(&record.data) {
            call.failures = call.failures.saturating_add(1);
            call.keep_phase(record.due);
            method = Some(self.method_name(call.method));
            failures = call.failures;
            record.data = call.encode().unwrap_or(record.data);
        }
        let delay = BACKOFF.delay(failures - 1, 0);
        tracing::error!(
            entity = ?self.path(),
            method,
            reminder = reminder_name(&record),
            failures,
            retry_in = ?delay,
            reason = %Sanitized(&reason),
            "postponing a reminder or durable send"
        );
        self.system
            .count(Measure::CALL_POSTPONED, self.actor.type_name(), 1);
        record.due = Some(self.now() + millis(delay));
        record
    }

    /// Returns the destination of the reply to the call that the running step handles.
    pub(super) fn error_sink(
        self: &Arc<Self>,
        record: &Record,
        call: &StoredCall,
        callback: Option<Callback>,
    ) -> Box<dyn ReplySink> {
        Box::new(ErrorSink {
            tracker: ReplyTracker::new(self, call.method),
            body: call.body.clone(),
            reminder: reminder_name(record),
            callback,
        })
    }

    /// Returns the failure that the running step's call reports, if it is a sender's callback.
    pub(crate) fn failed_call(&self) -> Option<FailedCall> {
        let data = self.state.lock().open.record()?.data.clone();
        FailedCall::decode(&StoredCall::decode(&data).ok()?.cause?).ok()
    }

    /// Returns the name of the index, if the running step handles a response that reports a taken value.
    #[cfg(feature = "saga")]
    pub(crate) fn reported_taken_index(&self) -> Option<String> {
        let data = self.state.lock().open.record()?.data.clone();
        StoredCall::decode(&data).ok()?.taken_index
    }

    /// Returns the records that keep a failure and tell its sender.
    fn failure_records(
        &self,
        state: &mut State,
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
            records.push(self.send_record(state, callback.sender, call)?);
        } else {
            // A sender that is told may make up for the call, which must then not be repeated.
            data = FailedCall::with_call(&data, &call.encode()?);
        }
        // Only an indexed store can delete the record again.
        if self.journal.is_indexed() {
            let unique = [state.row.loaded_epoch().get(), state.inbox.next()];
            records.extend(expiry::failure_records(&self.id, unique, time, data));
        }
        Ok(records)
    }
}

/// Receives the error of a reminder or durable send.
struct ErrorSink {
    tracker: ReplyTracker,
    body: Bytes,
    reminder: Option<String>,
    callback: Option<Callback>,
}

impl ReplySink for ErrorSink {
    fn wants_only_errors(&self) -> bool {
        true
    }

    fn reply(
        self: Box<Self>,
        encode: &mut dyn FnMut(&mut AlignedBuffer) -> Result<(), EncodeError>,
    ) {
        let Self {
            tracker,
            body,
            reminder,
            callback,
        } = *self;
        let entity = Arc::clone(&tracker.entity);
        let step = tracker.step;
        let method = tracker.method;
        let mut buffer = AlignedBuffer::new();
        let encoded = entity.system.enter(|| encode(&mut buffer));
        let result = Composite::parse(buffer.as_slice());
        let error = result.and_then(|result| result.field("0"));
        let failure = FailedCall {
            grain: entity.path().to_string(),
            method: entity.method_name(method),
            arguments: entity.shown_arguments(method, &body),
            reminder,
            time: entity.now(),
            text: match encoded {
                Ok(()) => describe(error.unwrap_or_default()),
                Err(reason) => format!("an error that cannot be serialized: {reason}"),
            },
            error: error
                .filter(|error| error.len() <= IDEMPOTENCY_REPLY_BYTES)
                .map(Bytes::copy_from_slice),
        };
        // These are committed with the handler's changes, so the sender is told exactly once.
        entity.write_with_reply(step, &tracker.claim, |state| {
            let call = StoredCall::new(method, body);
            let Ok(records) = entity.failure_records(state, failure.clone(), call, callback) else {
                unreachable!("invariant: a record has room for a call and an error");
            };
            records
        });
        let reporter = Arc::downgrade(&entity);
        let claim = tracker.claim.clone();
        // After a rollback, the call is delivered again.
        let report = move |verdict: Verdict| {
            if claim.check().and(verdict).is_ok()
                && let Some(entity) = reporter.upgrade()
            {
                entity.report_failure(&failure);
            }
        };
        entity.hold(step, Output::Run(Box::new(report)));
    }

    fn passes(&self, handover: Handover) {
        self.tracker.passes(handover);
    }

    fn fault(self: Box<Self>, fault: AskFault) {
        let mut state = self.tracker.entity.state.lock();
        // Any other fault belongs to a handler that ran, and its step decides about the call.
        if !state.steps.has_ended(self.tracker.step)
            && !matches!(fault, AskFault::NoReply | AskFault::Panicked)
        {
            state.open.set_refusal(fault.to_string());
        }
    }
}
