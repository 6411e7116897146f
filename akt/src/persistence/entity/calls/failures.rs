//! Reminders and durable sends that fail, and have no caller to tell.
//!
//! | The handler | Its step | The call |
//! |---|---|---|
//! | returns `Err` | is committed or discarded | is logged, counted and kept as a [`FailedCall`] |
//! | claims a unique value that is taken | is undone | the same |
//! | panics, or cannot be called | is rolled back | is postponed, longer each time |
//! | claims a value of an incomplete index | is undone | the same |
//! | returns an internal or retryable error | is discarded | the same |
//! | returns one after an ask that is not safe to repeat | is discarded | waits for an operator, or skips this tick |
//! | defers its reply, which is then lost or a fault | is committed | waits for an operator |

use std::fmt::Display;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;

use super::stored::ReplyTracker;
use super::tasks::result_refused;
use crate::actor::meter::Measure;
use crate::actor::reply::Handover;
use crate::actor::step::output::{Output, Verdict};
use crate::actor::undo::UndoFlag;
use crate::actor::{AskFault, ReplySink, StoreError, StoreErrorKind};
use crate::base::backoff::Backoff;
use crate::base::limits::{
    FAILED_CALL_ERROR_BYTES, PARKED_CALL_DELAY, REMINDER_FAILURE_DELAY, REMINDER_FAILURE_DELAY_MAX,
};
use crate::base::text::Sanitized;
use crate::persistence::FailedCall;
use crate::persistence::entity::Entity;
use crate::persistence::entity::env::Env;
use crate::persistence::entity::proto::{Changes, Claimant, Context, Core, next_tick};
use crate::persistence::records::record_kind::RecordKind;
use crate::persistence::records::stored_call::{
    CallFailure, Callback, Repeat, ReplyTo, StoredCall,
};
use crate::persistence::store::{Record, millis};
use crate::persistence::task_failure::count_rollback;
use crate::wire::inspect::{Composite, TEXT_BYTES, describe};
use crate::wire::{AlignedBuffer, EncodeError, MethodId};

const BACKOFF: Backoff = Backoff::exponential(REMINDER_FAILURE_DELAY, REMINDER_FAILURE_DELAY_MAX);

fn reminder_name(record: &Record) -> Option<String> {
    let name = RecordKind::Reminder.strip(&record.name)?;
    Some(String::from_utf8_lossy(name).into_owned())
}

/// Returns the changes that replace a due record with `records`.
fn replace(due: Bytes, records: Vec<Record>) -> Changes {
    let mut changes = Changes::default();
    changes.require_call(&due);
    changes.delete(due);
    records.into_iter().for_each(|record| changes.put(record));
    changes
}

/// Returns what becomes of a due record whose step is rolled back.
pub(crate) fn not_handled(
    entity: &Env,
    core: &mut Core,
    record: Record,
    fault: &AskFault,
) -> Changes {
    let reason = match fault {
        AskFault::NoReply | AskFault::Panicked => "the handler panicked or failed".to_owned(),
        fault => fault.to_string(),
    };
    let name = record.name.clone();
    let instead = match StoredCall::decode(&record.data).map(|call| call.reply_to) {
        Ok(ReplyTo::Requester(to)) => {
            core.response_record(&entity.context(), to, Err(CallFailure::NotHandled(reason)))
        }
        _ => postponed(entity, count_rollback(record), &reason),
    };
    replace(name, vec![instead])
}

/// Reports that the store has refused a step's claim, and returns what becomes of its due record.
pub(crate) fn claim_refused(entity: &Entity, error: &StoreError) -> Changes {
    const REFUSED: &str = "undoing a handler, because its claim was refused";
    let claimant = entity.core().claimant();
    if matches!(claimant, Claimant::Caller | Claimant::Stored(_)) {
        tracing::info!(entity = ?entity.path(), %error, "{REFUSED}");
    } else {
        // Nothing else reports the lost changes of a tell, a timer or a callback.
        tracing::warn!(entity = ?entity.path(), %error, "{REFUSED}");
    }
    let is_incomplete = error.kind() == StoreErrorKind::IndexIncomplete;
    if is_incomplete {
        entity.request_index_builds();
    }
    match claimant {
        Claimant::Stored(record) if is_incomplete => {
            replace(record.name.clone(), vec![postponed(entity, record, error)])
        }
        Claimant::Stored(record) => fail_stored_call(entity, &record, error),
        Claimant::Caller | Claimant::Nobody => Changes::default(),
    }
}

/// Ends the stored call of a step that has lost its claim. Postponing it would hide the failure
/// from its sender for as long as the value is taken.
fn fail_stored_call(entity: &Entity, record: &Record, error: &StoreError) -> Changes {
    let Ok(mut call) = StoredCall::decode(&record.data) else {
        unreachable!("invariant: a call is decoded before its handler runs");
    };
    if let Some(instead) = result_refused(entity, &record.name, &call, error) {
        return replace(record.name.clone(), vec![instead]);
    }
    let cx = entity.context();
    let next = next_tick(record, &mut call, cx.now).ok().flatten();
    let records = if let ReplyTo::Requester(to) = call.reply_to {
        let response = Err(CallFailure::NotHandled(error.to_string()));
        StoredCall::respond(to.token, response).and_then(|mut call| {
            call.taken_index = error.taken_index().map(str::to_owned);
            Ok(vec![entity.core().send_record(&cx, to.sender, call)?])
        })
    } else {
        let unheard = Unheard::new(record, &call);
        let failure = unheard.failure(entity, error.to_string());
        report_failure(entity, &failure);
        unheard.records(&mut entity.core(), &cx, failure)
    };
    let Ok(mut records) = records else {
        unreachable!("invariant: a record has room for a call and an error");
    };
    records.extend(next);
    replace(record.name.clone(), records)
}

fn report_failure(entity: &Env, failure: &FailedCall) {
    tracing::error!(
        entity = failure.grain,
        method = failure.method,
        reminder = failure.reminder,
        error = %Sanitized(&failure.text),
        "a reminder or durable send returned an error"
    );
    entity
        .system
        .count(Measure::CALL_ERROR, entity.actor.type_name(), 1);
}

/// Delays a record that cannot be handled, so that it does not block the others.
pub(super) fn postponed(entity: &Env, record: Record, reason: &dyn Display) -> Record {
    delayed(entity, record, reason, |failures| {
        BACKOFF.delay(failures - 1, 0)
    })
}

fn delayed(
    entity: &Env,
    mut record: Record,
    reason: &dyn Display,
    delay_after: fn(u32) -> Duration,
) -> Record {
    let mut method = None;
    let mut failures = 1;
    if let Ok(mut call) = StoredCall::decode(&record.data) {
        call.failures = call.failures.saturating_add(1);
        call.keep_phase(record.due);
        method = Some(entity.method_name(call.method));
        failures = call.failures;
        record.data = call.encode().unwrap_or(record.data);
    }
    let delay = delay_after(failures);
    if let Some(line) = entity.line_for_failure("postponed call") {
        tracing::error!(
            entity = ?entity.path(),
            method,
            reminder = reminder_name(&record),
            failures,
            retry_in = ?delay,
            reason = %Sanitized(&reason),
            omitted = line.omitted,
            "postponing a reminder or durable send"
        );
    }
    entity
        .system
        .count(Measure::CALL_POSTPONED, entity.actor.type_name(), 1);
    record.due = Some(entity.now() + millis(delay));
    record
}

/// A stored call whose sender gets no response.
struct Unheard {
    method: MethodId,
    body: Bytes,
    reminder: Option<String>,
    repeats: bool,
    callback: Option<Callback>,
}

impl Unheard {
    fn new(record: &Record, call: &StoredCall) -> Self {
        Self {
            method: call.method,
            body: call.body.clone(),
            reminder: reminder_name(record),
            repeats: call.repeat != Repeat::Never,
            callback: match &call.reply_to {
                ReplyTo::Callback(callback) => Some(callback.clone()),
                _ => None,
            },
        }
    }

    /// This formats the arguments, which runs user code.
    fn failure(&self, env: &Env, text: String) -> FailedCall {
        let mut arguments = env
            .methods
            .show(self.method, &self.body)
            .unwrap_or_default();
        arguments.truncate(arguments.floor_char_boundary(TEXT_BYTES));
        FailedCall {
            grain: env.path().to_string(),
            method: env.method_name(self.method),
            arguments,
            reminder: self.reminder.clone(),
            time: env.now(),
            text,
            error: None,
        }
    }

    fn records(
        self,
        core: &mut Core,
        cx: &Context<'_>,
        failure: FailedCall,
    ) -> Result<Vec<Record>, StoreError> {
        let call = StoredCall::new(self.method, self.body);
        core.failure_records(cx, failure, call, self.callback)
    }
}

/// Receives the error of a reminder or durable send.
pub(super) struct ErrorSink {
    tracker: ReplyTracker,
    call: Unheard,
}

impl ErrorSink {
    pub(super) fn new(tracker: ReplyTracker, record: &Record, call: &StoredCall) -> Self {
        let call = Unheard::new(record, call);
        Self { tracker, call }
    }

    /// Puts the call back for later, as `delay` returns it.
    fn keep(&self, delay: impl FnOnce(Record) -> Record) {
        let step = &self.tracker.step;
        let Some(record) = step.entity.core().stored_call().cloned() else {
            return;
        };
        let record = delay(record);
        let replying = step.replying();
        step.entity.core().put_with_reply(&replying, record);
    }

    /// Ends the call, keeps its failure, and tells its sender.
    fn fail(self, text: String, error: Option<&[u8]>) {
        let Self { tracker, call } = self;
        let entity = &tracker.step.entity;
        let mut failure = call.failure(entity, text);
        let kept = error.filter(|error| error.len() <= FAILED_CALL_ERROR_BYTES);
        failure.error = kept.map(Bytes::copy_from_slice);

        let step = tracker.step.replying();
        let mut core = entity.core();
        let Ok(records) = call.records(&mut core, &entity.context(), failure.clone()) else {
            unreachable!("invariant: a record has room for a call and an error");
        };
        // These are committed with the handler's changes, so the sender is told exactly once.
        for record in records {
            core.put_with_reply(&step, record);
        }
        if let Some(name) = tracker.take_parked(&mut core) {
            core.delete_with_reply(&step, name);
        }
        let reporter = Arc::downgrade(entity);
        let claim = step.claim;
        // After a rollback, the call is delivered again.
        let report = move |verdict: Verdict| {
            if claim.check().and(verdict).is_ok()
                && let Some(entity) = reporter.upgrade()
            {
                report_failure(&entity, &failure);
            }
        };
        core.hold(
            step.number,
            &UndoFlag::default(),
            Output::Run(Box::new(report)),
        );
    }
}

impl ReplySink for ErrorSink {
    fn wants_only_errors(&self) -> bool {
        true
    }

    fn reply(
        self: Box<Self>,
        encode: &mut dyn FnMut(&mut AlignedBuffer) -> Result<(), EncodeError>,
    ) {
        let entity = &self.tracker.step.entity;
        let mut buffer = AlignedBuffer::new();
        let encoded = entity.system.enter(|| encode(&mut buffer));
        let result = Composite::parse(buffer.as_slice());
        let error = result.and_then(|result| result.field("0"));
        let text = match encoded {
            Ok(()) => describe(error.unwrap_or_default(), buffer.value_type),
            Err(reason) => format!("an error that cannot be serialized: {reason}"),
        };
        self.fail(text, error);
    }

    fn passes(&self, handover: Handover) {
        self.tracker.passes(handover);
    }

    fn fault(self: Box<Self>, fault: AskFault) {
        let step = &self.tracker.step;
        let entity = &step.entity;
        if step.is_undone_by(&fault) {
            return self.keep(|mut record| {
                // A task's result outlasts any outage, but not a handler that keeps failing.
                if !fault.is_transient() {
                    record = count_rollback(record);
                }
                postponed(entity, record, &fault)
            });
        }

        let is_unsafe_to_repeat =
            matches!(fault, AskFault::ReplyNotSent(_)) && entity.core().is_discarding(step.number);
        let reuses_saga_id =
            matches!(&fault, AskFault::Store(error) if error.kind() == StoreErrorKind::KeyReused);
        // The fallback of a call that may have had an effect must not run, because it would make up for none.
        if (is_unsafe_to_repeat && self.call.repeats)
            || (reuses_saga_id && self.call.callback.is_some())
        {
            return self.fail(fault.to_string(), None);
        }
        if self.tracker.abandon(&fault) {
            return;
        }
        if is_unsafe_to_repeat || reuses_saga_id {
            return self.keep(|record| delayed(entity, record, &fault, |_| PARKED_CALL_DELAY));
        }

        // Any other fault belongs to a handler that ran, and its step decides about the call.
        if !matches!(fault, AskFault::NoReply | AskFault::Panicked)
            && let Some(call) = step.entity.core().due_call(step.number)
        {
            call.refusal = Some(fault.to_string());
        }
    }
}
