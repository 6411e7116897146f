//! Passes the reports of durable tasks to their grain, and its changes to the node that runs them.

use std::fmt::Display;
use std::sync::Weak;
use std::time::Duration;

use bytes::Bytes;

use super::{probe, reply_with};
use crate::actor::call::kind::{CallKind, DueToken};
use crate::actor::call::origin::Origin;
use crate::actor::meter::Measure;
use crate::actor::remoting::transport::OnDone;
use crate::actor::step::output::{Output, Verdict};
use crate::actor::{AskFault, InboundCall, ReplySink, SendFault};
use crate::base::limits::TASK_CHECK_INTERVAL;
use crate::base::rng::Rng;
use crate::base::text::Sanitized;
use crate::persistence::entity::Entity;
use crate::persistence::entity::env::Env;
use crate::persistence::entity::proto::{Core, Reported, result_record, task_record};
use crate::persistence::records::stored_call::StoredCall;
use crate::persistence::records::task::{Report, StoredTask, TaskEvent, name_in};
use crate::persistence::store::{Record, millis};
use crate::persistence::task_failure::{Failure, Policy, TaskErrorKind};
use crate::wire::{AlignedBuffer, EncodeError};

/// Handles a task's due record, and returns the record of the next check.
pub(crate) fn check_task(
    entity: &Entity,
    record: &Record,
    call: &StoredCall,
) -> Result<Record, String> {
    let mut task = StoredTask::from_call(call)?;
    let mut data = record.data.clone();
    // An operator has ended the delay, or the record has no time yet.
    if task.since.is_none_or(|since| since > entity.now()) {
        task.since = Some(entity.now());
        data = task
            .clone()
            .into_call()
            .and_then(StoredCall::encode)
            .unwrap_or(data);
    }
    let interval = match task.node {
        Some(_) => TASK_CHECK_INTERVAL,
        None => Policy::of(&entity.journal, &entity.id, &task.kind).waiting_check,
    };
    announce_task(
        entity,
        &mut entity.core(),
        record.name.clone(),
        TaskEvent::Due(task),
    );
    Ok(Record {
        due: Some(entity.now() + millis(interval)),
        data,
        ..record.clone()
    })
}

/// An event may be lost, because a scan or a check makes up for it.
pub(crate) fn announce_task(entity: &Entity, core: &mut Core, name: Bytes, mut event: TaskEvent) {
    let entity = Weak::clone(&entity.this);
    let announce = move |verdict: Verdict| {
        let Some(entity) = entity.upgrade() else {
            return;
        };
        let is_announced = match (&mut event, &verdict) {
            (
                TaskEvent::Claimed {
                    task, is_current, ..
                },
                _,
            ) => {
                *is_current = entity.core().task_claimed(&name, task, verdict.is_ok());
                verdict.is_ok()
            }
            // A queue can take a task that does not exist, and the next scan may be minutes away.
            (TaskEvent::Started(_) | TaskEvent::Due(_), Err(AskFault::Store(error))) => {
                error.may_have_written()
            }
            _ => verdict.is_ok(),
        };
        if is_announced && let Some(grains) = entity.journal.grains.get() {
            grains.task_changed(&entity.id, &name, event);
        }
    };
    core.hold_in_step(Output::Run(Box::new(announce)));
}

/// Applies a report. The reply to any but progress follows the commit.
pub(super) fn admit_report(
    entity: &Entity,
    mut call: InboundCall,
    decode: &mut dyn FnMut(InboundCall) -> bool,
) {
    let report = if call.origin == Origin::Service {
        Report::decode(&call.body).ok_or_else(|| AskFault::Decode("malformed task report".into()))
    } else {
        Err(SendFault::Unauthorized.into())
    };
    let reported = entity.core().admit_report(&entity.context(), report);
    match reported {
        Reported::Refused(fault) => call.refuse(fault),
        Reported::Outdated => {
            if let Some(sink) = call.sink.take() {
                reply_with(sink, Report::OUTDATED);
            }
        }
        Reported::Progress(mut handler_call) => {
            // This sink discards the handler's reply, even an error.
            handler_call.sink = Some(Box::new(OnDone(|| ())));
            decode(handler_call);
            if let Some(sink) = call.sink.take() {
                sink.reply(&mut |_| Ok(()));
            }
        }
        Reported::Queued(due) => {
            let delivery = Delivery {
                entity: Weak::clone(&entity.this),
                due,
                attempt: call.sink.take(),
            };
            let result = InboundCall::bare(CallKind::Stored(due));
            let result = result.with_sink(Some(Box::new(delivery)));
            // If the mailbox drops it, the attempt gets a fault.
            drop(entity.actor.deliver_inbound(result));
        }
        Reported::Stored => probe(entity, call.sink.take()),
        Reported::Restart(mut handler_call) => {
            probe(entity, call.sink.take());
            handler_call.sink = Some(Box::new(OnDone(|| ())));
            decode(handler_call);
        }
        Reported::Failed {
            name,
            task,
            failure,
        } => {
            attempt_failed(entity, &name, task, &failure);
            probe(entity, call.sink.take());
        }
    }
}

/// Tells an attempt whether the placeholder of its result was opened and committed.
struct Delivery {
    entity: Weak<Entity>,
    due: DueToken,
    attempt: Option<Box<dyn ReplySink>>,
}

impl ReplySink for Delivery {
    fn reply(self: Box<Self>, _: &mut dyn FnMut(&mut AlignedBuffer) -> Result<(), EncodeError>) {
        // The placeholder is empty if it was voided, or was passed on to the next activation.
        match self
            .entity
            .upgrade()
            .filter(|entity| entity.core().stored_call().is_some())
        {
            Some(entity) => probe(&entity, self.attempt),
            None => self.fault(AskFault::NoReply),
        }
    }

    fn fault(self: Box<Self>, fault: AskFault) {
        if let Some(entity) = self.entity.upgrade() {
            entity.core().release_due(self.due);
        }
        if let Some(attempt) = self.attempt {
            attempt.fault(fault);
        }
    }
}

/// Postpones or ends a task in the running step.
fn attempt_failed(entity: &Entity, name: &Bytes, mut task: StoredTask, failure: &Failure) {
    let cx = entity.context();
    let policy = Policy::of(&entity.journal, &entity.id, &task.kind);
    let delay = policy.count(&mut task, failure, Rng::fresh().next_u64());
    let is_exhausted = policy.is_exhausted(task.failures);
    let call = (is_exhausted || failure.kind == TaskErrorKind::ResultRefused)
        .then(|| policy.failure_call(&entity.system, &entity.id, name, failure));
    match call {
        Some(Ok(Some(call))) => entity
            .core()
            .put_task_record(result_record(&cx, name, call)),
        Some(Ok(None)) if is_exhausted => entity.core().cancel_reminder(name.clone()),
        // This includes a task whose grain cannot be told, so that a deploy can still fix it.
        _ => {
            entity.system.count(Measure::TASK_RETRY, policy.name, 1);
            report_retry(entity, name, &task, failure, delay);
            task.since = Some(cx.now + millis(delay));
            let record = task_record(&cx, name, task, delay);
            return entity.core().put_task_record(record);
        }
    }
    report_end(entity, name, &policy, failure);
}

/// If `call` is a task's result, returns the record that tells the grain that it was refused.
pub(super) fn result_refused(
    entity: &Entity,
    name: &Bytes,
    call: &StoredCall,
    error: &dyn Display,
) -> Option<Record> {
    let policy = Policy::of(&entity.journal, &entity.id, call.result_of.as_ref()?);
    let failure = Failure::new(TaskErrorKind::ResultRefused, error);
    let call = policy.failure_call(&entity.system, &entity.id, name, &failure);
    let record = result_record(&entity.context(), name, call.ok()??).ok()?;
    report_end(entity, name, &policy, &failure);
    Some(record)
}

/// The same for a result whose handler has failed as often as its task may.
pub(super) fn result_exhausted(entity: &Entity, name: &Bytes, call: &StoredCall) -> Option<Record> {
    let rollbacks = call.rollbacks?;
    let kind = call.result_of.as_ref()?;
    if !Policy::of(&entity.journal, &entity.id, kind).is_exhausted(rollbacks) {
        return None;
    }
    let method = entity.method_name(call.method);
    let error = format!("the handler `{method}` keeps failing on the task's result");
    result_refused(entity, name, call, &error)
}

fn report_retry(entity: &Env, name: &[u8], task: &StoredTask, failure: &Failure, delay: Duration) {
    if let Some(line) = entity.line_for_failure("retried task") {
        tracing::warn!(
            entity = ?entity.path(),
            task = task.kind,
            name = name_in(name),
            attempt = task.attempt,
            failures = task.failures,
            retry_in = ?delay,
            error = %Sanitized(&failure.message),
            omitted = line.omitted,
            "retrying a task"
        );
    }
    // An alert fires on this counter, so it leaves out the retries that need no fix.
    if !matches!(
        failure.kind,
        TaskErrorKind::Failed | TaskErrorKind::TimedOut | TaskErrorKind::Crashed
    ) {
        entity
            .system
            .count(Measure::CALL_POSTPONED, entity.actor.type_name(), 1);
    }
}

fn report_end(entity: &Env, name: &[u8], policy: &Policy, failure: &Failure) {
    tracing::error!(
        entity = ?entity.path(),
        task = policy.name,
        name = name_in(name),
        error = %Sanitized(&failure.message),
        "giving up on a task"
    );
    entity.system.count(Measure::TASK_FAILURE, policy.name, 1);
}
