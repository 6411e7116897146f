//! Passes the reports of durable tasks to their grain, and its changes to the node that runs them.

use bytes::Bytes;

use super::failures::postponed;
use super::{probe, reply_with};
use crate::actor::durable::output::{Output, Verdict};
use crate::actor::{AskFault, InboundCall, SendFault};
use crate::base::limits::{TASK_CHECK_INTERVAL, TASK_WAITING_CHECK_INTERVAL};
use crate::persistence::entity::Entity;
use crate::persistence::entity::env::Env;
use crate::persistence::entity::proto::{Core, Reported};
use crate::persistence::format::{MALFORMED_ENVELOPE, OnDone};
use crate::persistence::journal::millis;
use crate::persistence::store::Record;
use crate::persistence::stored_call::StoredCall;
use crate::persistence::task::{Report, StoredTask, TaskEvent, name_in};

/// Ends a start hook that has left the stored fields unchanged. Unless it has emitted an event, the
/// next activation sees the same state, and starts the same tasks. Warns once for each kind.
pub(crate) fn warn_of_repeated_task(entity: &Entity) {
    let core = entity.core();
    let changes = core.changes();
    let is_repeated = changes.events().is_empty()
        && changes
            .record_names()
            .any(|name| name_in(name).is_some() && changes.record(name).is_some());
    drop(core);
    if is_repeated
        && entity
            .system
            .is_first_warning("repeated task", &entity.id.kind)
    {
        tracing::warn!(
            entity = ?entity.path(),
            "a start hook starts a task without changing the state, so each activation replaces \
             the task; note in a stored field that it has started"
        );
    }
}

/// Handles a task's due record, and returns the record of the next check.
pub(crate) fn check_task(
    entity: &Entity,
    record: &Record,
    call: &StoredCall,
) -> Result<Record, String> {
    let task = StoredTask::from_call(call)?;
    let interval = match task.node {
        Some(_) => TASK_CHECK_INTERVAL,
        None => TASK_WAITING_CHECK_INTERVAL,
    };
    announce_task(
        entity,
        &mut entity.core(),
        record.name.clone(),
        TaskEvent::Due(task),
    );
    Ok(Record {
        due: Some(entity.now() + millis(interval)),
        ..record.clone()
    })
}

/// An event may be lost, because the next check makes up for it.
pub(crate) fn announce_task(entity: &Env, core: &mut Core, name: Bytes, event: TaskEvent) {
    let Some(grains) = entity.journal.grains.get().cloned() else {
        return;
    };
    let entity = entity.id.clone();
    let announce = move |verdict: Verdict| {
        if verdict.is_ok() {
            grains.task_changed(&entity, &name, event);
        }
    };
    core.hold_in_step(Output::Run(Box::new(announce)));
}

/// Applies a report. The reply to any but progress follows the commit.
pub(super) fn admit_report(
    entity: &Entity,
    report: &[u8],
    mut envelope: InboundCall,
    decode: &mut dyn FnMut(InboundCall) -> bool,
) {
    let report = if envelope.outsider.is_internal() {
        Report::decode(report).ok_or_else(|| AskFault::Decode(MALFORMED_ENVELOPE.into()))
    } else {
        Err(SendFault::Unauthorized.into())
    };
    let reported = entity.core().admit_report(&entity.context(), report);
    match reported {
        Reported::Refused(fault) => envelope.refuse(fault),
        Reported::Outdated => {
            if let Some(sink) = envelope.sink.take() {
                reply_with(sink, Report::OUTDATED);
            }
        }
        Reported::Progress(mut call) => {
            // This sink discards the handler's reply, even an error.
            call.sink = Some(Box::new(OnDone(|| ())));
            decode(call);
            if let Some(sink) = envelope.sink.take() {
                sink.reply(&mut |_| Ok(()));
            }
        }
        Reported::Stored => probe(entity, envelope.sink.take()),
        Reported::Failed { record, reason } => {
            let record = record.map(|record| postponed(entity, record, &reason));
            entity.core().put_task_record(record);
            probe(entity, envelope.sink.take());
        }
    }
}
