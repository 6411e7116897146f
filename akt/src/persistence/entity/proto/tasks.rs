//! A grain's side of its durable tasks: it starts and cancels them, and judges their reports.
//!
//! A report counts only if the task's record names its attempt. An activation reads that record when
//! the first report arrives. It waits for its own writes first, and handles no message meanwhile, so
//! the store is current.
//!
//! A handler that starts or cancels a task may be undone, so it only drops the copy in memory. The
//! step of a report cannot be undone without ending the activation, so it updates the copy.
//!
//! The result replaces the record with an ordinary reminder of the same name. That reminder takes
//! effect exactly once, and canceling or replacing the task still removes it.

use std::collections::BTreeMap;
use std::time::Duration;

use bytes::Bytes;

use super::{Context, Core};
use crate::actor::{AskFault, InboundCall, StoreError};
use crate::base::limits::TASK_CHECK_INTERVAL;
use crate::persistence::format::named_call;
use crate::persistence::journal::millis;
use crate::persistence::store::Record;
use crate::persistence::stored_call::StoredCall;
use crate::persistence::task::{Action, Report, StoredTask};
use crate::persistence::task_failure::Failure;

/// What an activation knows of its tasks, by the names of their records.
#[derive(Default)]
pub(super) struct Tasks {
    known: BTreeMap<Bytes, StoredTask>,
    /// The task that the next report waits for.
    pub(super) wanted: Option<Bytes>,
    /// That task, if it does not exist or could not be read. One report is then refused.
    missing: Option<Missing>,
}

struct Missing {
    name: Bytes,
    /// It is `false` if the read has failed.
    is_gone: bool,
}

impl Tasks {
    pub(super) fn is_empty(&self) -> bool {
        self.known.is_empty() && self.wanted.is_none() && self.missing.is_none()
    }

    pub(super) fn forget(&mut self, name: &Bytes) {
        self.known.remove(name);
        self.wanted.take_if(|wanted| *wanted == *name);
        self.missing.take_if(|missing| missing.name == *name);
    }

    fn missing(&self, name: &Bytes) -> Option<&Missing> {
        self.missing.as_ref().filter(|task| task.name == *name)
    }

    /// Returns the task, unless the report is from an attempt that no longer counts.
    fn addressed_by(&self, report: &Report) -> Option<&StoredTask> {
        let task = self.known.get(&report.attempt.name)?;
        let is_valid = match report.action {
            Action::Claim => task.can_be_claimed_by(&report.attempt),
            _ => task.is_run_by(&report.attempt),
        };
        is_valid.then_some(task)
    }
}

/// What must follow a task's report.
pub(crate) enum Reported {
    /// The attempt continues after this fault.
    Refused(AskFault),
    /// The attempt must end.
    Outdated,
    /// This call's handler must run.
    Progress(InboundCall),
    /// The same, and the reply follows the commit.
    Restart(InboundCall),
    /// The reply follows the commit.
    Stored,
    /// The same, once the task is postponed or ended.
    Failed {
        name: Bytes,
        task: StoredTask,
        failure: Failure,
    },
}

pub(crate) fn task_record(
    cx: &Context<'_>,
    name: &Bytes,
    task: StoredTask,
) -> Result<Record, StoreError> {
    record_due_in(cx, name, task.into_call()?, TASK_CHECK_INTERVAL)
}

/// Returns the record of a task whose next attempt is queued after `delay`.
pub(crate) fn delayed_task_record(
    cx: &Context<'_>,
    name: &Bytes,
    mut task: StoredTask,
    delay: Duration,
) -> Result<Record, StoreError> {
    task.since = Some(cx.now + millis(delay));
    record_due_in(cx, name, task.into_call()?, delay)
}

/// Returns the reminder that tells the grain how its task has ended.
pub(crate) fn result_record(
    cx: &Context<'_>,
    name: &Bytes,
    call: StoredCall,
) -> Result<Record, StoreError> {
    record_due_in(cx, name, call, Duration::ZERO)
}

fn record_due_in(
    cx: &Context<'_>,
    name: &Bytes,
    call: StoredCall,
    delay: Duration,
) -> Result<Record, StoreError> {
    Ok(Record {
        entity: cx.id.clone(),
        name: name.clone(),
        data: call.encode()?,
        due: Some(cx.now + millis(delay)),
    })
}

impl Core {
    /// Returns `true` if the next report's task is known. Otherwise, a lookup must read it.
    pub(crate) fn pin_task(&mut self, name: Bytes) -> bool {
        let tasks = &mut self.tasks;
        let is_known = tasks.known.contains_key(&name) || tasks.missing(&name).is_some();
        if !is_known {
            tasks.wanted = Some(name);
        }
        is_known
    }

    /// Takes the result of that read.
    pub(crate) fn task_read(&mut self, read: Result<Option<StoredTask>, AskFault>) {
        // A stop hook may have changed the task in the meantime.
        let Some(name) = self.tasks.wanted.take() else {
            return;
        };
        let is_gone = read.is_ok();
        match read {
            Ok(Some(task)) => drop(self.tasks.known.insert(name, task)),
            _ => self.tasks.missing = Some(Missing { name, is_gone }),
        }
    }

    /// Returns the call in a valid report of progress.
    pub(crate) fn peek_report(&self, report: &[u8]) -> Option<InboundCall> {
        let report = Report::decode(report)?;
        self.tasks.addressed_by(&report)?;
        match report.action {
            Action::Progress { method, body } | Action::Restart { method, body } => {
                Some(named_call(method, body, None))
            }
            _ => None,
        }
    }

    /// Applies a report in the running step.
    pub(crate) fn admit_report(
        &mut self,
        cx: &Context<'_>,
        report: Result<Report, AskFault>,
    ) -> Reported {
        let missing = self.tasks.missing.take();
        let report = match report {
            Ok(report) => report,
            Err(fault) => return Reported::Refused(fault),
        };
        let task = self.tasks.addressed_by(&report).cloned();
        let name = report.attempt.name;
        let Some(mut task) = task else {
            let is_gone = missing.is_some_and(|task| task.is_gone && task.name == name);
            if is_gone || self.tasks.known.contains_key(&name) {
                return Reported::Outdated;
            }
            return Reported::Refused(AskFault::Refused("the task could not be read".into()));
        };
        match report.action {
            Action::Progress { method, body } => {
                return Reported::Progress(named_call(method, body, None));
            }
            Action::Restart { method, body } => {
                return Reported::Restart(named_call(method, body, None));
            }
            Action::Release => {
                task.node = None;
                task.since = Some(cx.now);
            }
            Action::Claim => {
                task.since = Some(cx.now);
                task.attempt = report.attempt.number;
                task.node = Some(report.attempt.node);
            }
            Action::Checkpoint(input) => {
                // An attempt that only repeats its checkpoint must not reset the backoff.
                if input != task.input {
                    task.failures = 0;
                    task.crashes = 0;
                    task.error = None;
                }
                task.input = input;
            }
            Action::Finish { method, body } => {
                let mut result = StoredCall::new(method, body);
                result.result_of = Some(task.kind);
                self.put_task_record(result_record(cx, &name, result));
                return Reported::Stored;
            }
            Action::Fail(failure) => {
                return Reported::Failed {
                    name,
                    task,
                    failure,
                };
            }
        }
        self.put_task_record(task_record(cx, &name, task.clone()));
        self.tasks.known.insert(name, task);
        Reported::Stored
    }

    /// Also voids a check that is in the mailbox, which would write the old record back.
    pub(crate) fn put_task_record(&mut self, record: Result<Record, StoreError>) {
        if let Some(record) = self.accept(record) {
            self.tasks.forget(&record.name);
            self.put_reminder(record, None);
        }
    }
}
