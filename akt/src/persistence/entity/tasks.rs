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
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;

use super::Entity;
use crate::actor::durable::output::{Output, Verdict};
use crate::actor::durable::{Gate, OutputGate};
use crate::actor::{AskFault, InboundCall, SendFault, StoreError};
use crate::base::limits::{TASK_CHECK_INTERVAL, TASK_WAITING_CHECK_INTERVAL};
use crate::base::rng::Rng;
use crate::persistence::format::{Envelope, MALFORMED_ENVELOPE, OnDone, named_call};
use crate::persistence::journal::millis;
use crate::persistence::store::Record;
use crate::persistence::stored_call::StoredCall;
use crate::persistence::task::{Action, Report, StoredTask, TaskEvent, name_in, record_name};

/// What an activation knows of its tasks, by the names of their records.
#[derive(Default)]
pub(super) struct Tasks {
    known: BTreeMap<Bytes, StoredTask>,
    /// The task that the next report waits for.
    wanted: Option<Bytes>,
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

    fn forget(&mut self, name: &Bytes) {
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

/// An outdated attempt ends at this reply. After a fault, an attempt continues.
fn refuse_report(mut envelope: InboundCall, is_outdated: bool) {
    if !is_outdated {
        envelope.refuse(AskFault::Refused("the task could not be read".into()));
    } else if let Some(sink) = envelope.sink.take() {
        sink.reply(&mut |buffer| {
            buffer.align();
            buffer.extend_from_slice(Report::OUTDATED);
            Ok(())
        });
    }
}

impl Entity {
    /// Starts or replaces a task in the running step. An error fails the step.
    pub(crate) fn start_task(
        self: &Arc<Self>,
        name: &str,
        kind: &str,
        input: Result<Bytes, StoreError>,
    ) {
        let Some(name) = self.state.lock().open.accept(record_name(name)) else {
            return;
        };
        let Some(input) = self.state.lock().open.accept(input) else {
            return;
        };
        let random = || Rng::fresh().next_u64();
        let task = StoredTask {
            kind: kind.to_owned(),
            key: format!("{:016x}{:016x}", random(), random()),
            attempt: 0,
            node: None,
            input,
            failures: 0,
        };
        self.put_task_record(self.task_record(&name, task.clone()));
        self.announce_task(name, TaskEvent::Started(task));
    }

    /// Ends a start hook that has left the stored fields unchanged. Unless it has emitted an event, the
    /// next activation sees the same state, and starts the same tasks. Warns once for each kind.
    pub(super) fn warn_of_repeated_task(&self) {
        let state = self.state.lock();
        let changes = state.open.changes();
        let is_repeated = changes.events().is_empty()
            && changes
                .record_names()
                .any(|name| name_in(name).is_some() && changes.record(name).is_some());
        drop(state);
        if is_repeated && self.system.is_first_warning("repeated task", &self.id.kind) {
            tracing::warn!(
                entity = ?self.path(),
                "a start hook starts a task without changing the state, so each activation replaces \
                 the task; note in a stored field that it has started"
            );
        }
    }

    pub(crate) fn cancel_task(self: &Arc<Self>, name: &str) {
        // No task has an invalid name.
        if let Ok(name) = record_name(name) {
            self.state.lock().tasks.forget(&name);
            self.cancel_reminder(name.clone());
            self.announce_task(name, TaskEvent::Canceled);
        }
    }

    /// Handles a task's due record, and returns the record of the next check.
    pub(super) fn check_task(
        self: &Arc<Self>,
        record: &Record,
        call: &StoredCall,
    ) -> Result<Record, String> {
        let task = StoredTask::from_call(call)?;
        let interval = match task.node {
            Some(_) => TASK_CHECK_INTERVAL,
            None => TASK_WAITING_CHECK_INTERVAL,
        };
        self.announce_task(record.name.clone(), TaskEvent::Due(task));
        Ok(Record {
            due: Some(self.now() + millis(interval)),
            ..record.clone()
        })
    }

    /// An event may be lost, because the next check makes up for it.
    fn announce_task(self: &Arc<Self>, name: Bytes, event: TaskEvent) {
        let Some(grains) = self.journal.grains.get().cloned() else {
            return;
        };
        let entity = self.id.clone();
        let announce = move |verdict: Verdict| {
            if verdict.is_ok() {
                grains.task_changed(&entity, &name, event);
            }
        };
        let undone = self.state.lock().open.undo_flag().cloned();
        let output = Output::Run(Box::new(announce));
        Arc::clone(self).hold_unless_undone(self.step(), &undone.unwrap_or_default(), output);
    }

    /// Returns `false` if `envelope` is a report that must wait for [`Self::read_wanted_task`].
    pub(super) fn is_task_known(&self, envelope: &InboundCall) -> bool {
        if !envelope.is_task_report() || envelope.is_late() {
            return true;
        }
        let Some(Envelope::Task(report)) = Envelope::decode(envelope) else {
            return true;
        };
        let Some(name) = Report::decode(&report).map(|report| report.attempt.name) else {
            return true;
        };
        let tasks = &mut self.state.lock().tasks;
        let is_known = tasks.known.contains_key(&name) || tasks.missing(&name).is_some();
        if !is_known {
            tasks.wanted = Some(name);
        }
        is_known
    }

    pub(super) async fn read_wanted_task(self: &Arc<Self>) {
        let Some(name) = self.state.lock().tasks.wanted.clone() else {
            return;
        };
        let last_step = self.state.lock().steps.last_ended();
        let mut found = None;
        let mut is_gone = false;
        if self.ticket(last_step).barrier().await.is_ok() {
            let _permit = self.journal.admission.force(None);
            let read = Box::pin(StoredTask::read(&self.journal, &self.id, &name));
            if let Ok(task) = read.await {
                is_gone = task.is_none();
                found = task;
            }
        }
        let tasks = &mut self.state.lock().tasks;
        // A stop hook may have changed the task in the meantime.
        if tasks.wanted.take().is_some() {
            match found {
                Some(task) => drop(tasks.known.insert(name, task)),
                None => tasks.missing = Some(Missing { name, is_gone }),
            }
        }
    }

    /// Returns the call in a valid report of progress.
    pub(super) fn peek_report(&self, report: &[u8]) -> Option<InboundCall> {
        let report = Report::decode(report)?;
        self.state.lock().tasks.addressed_by(&report)?;
        match report.action {
            Action::Progress { method, body } => Some(named_call(method, body, None)),
            _ => None,
        }
    }

    /// Applies a report. The reply to any but progress follows the commit.
    pub(super) fn admit_report(
        self: Arc<Self>,
        report: &[u8],
        mut envelope: InboundCall,
        decode: &mut dyn FnMut(InboundCall) -> bool,
    ) {
        let missing = self.state.lock().tasks.missing.take();
        if !envelope.outsider.is_internal() {
            return envelope.refuse(SendFault::Unauthorized.into());
        }
        let Some(report) = Report::decode(report) else {
            return envelope.refuse(AskFault::Decode(MALFORMED_ENVELOPE.into()));
        };
        let task = self.state.lock().tasks.addressed_by(&report).cloned();
        let Some(mut task) = task else {
            let name = &report.attempt.name;
            let is_gone = missing.is_some_and(|task| task.is_gone && task.name == *name);
            let is_outdated = is_gone || self.state.lock().tasks.known.contains_key(name);
            return refuse_report(envelope, is_outdated);
        };
        let name = report.attempt.name;
        match report.action {
            Action::Progress { method, body } => {
                // This sink discards the handler's reply, even an error.
                decode(named_call(method, body, Some(Box::new(OnDone(|| ())))));
                if let Some(sink) = envelope.sink.take() {
                    sink.reply(&mut |_| Ok(()));
                }
                return;
            }
            Action::Claim => {
                task.attempt = report.attempt.number;
                task.node = Some(report.attempt.node);
                self.update_task(name, task);
            }
            Action::Checkpoint(input) => {
                // An attempt that only repeats its checkpoint must not reset the backoff.
                if input != task.input {
                    task.failures = 0;
                }
                task.input = input;
                self.update_task(name, task);
            }
            Action::Finish { method, body } => {
                let result = StoredCall::new(method, body);
                self.put_task_record(self.record_due_in(&name, result, Duration::ZERO));
            }
            Action::Fail(reason) => {
                task.node = None;
                let record = self.task_record(&name, task);
                self.put_task_record(record.map(|record| self.postponed(record, &reason)));
            }
        }
        self.probe(envelope.sink.take());
    }

    fn update_task(&self, name: Bytes, task: StoredTask) {
        self.put_task_record(self.task_record(&name, task.clone()));
        self.state.lock().tasks.known.insert(name, task);
    }

    fn task_record(&self, name: &Bytes, task: StoredTask) -> Result<Record, StoreError> {
        self.record_due_in(name, task.into_call()?, TASK_CHECK_INTERVAL)
    }

    fn record_due_in(
        &self,
        name: &Bytes,
        call: StoredCall,
        delay: Duration,
    ) -> Result<Record, StoreError> {
        Ok(Record {
            entity: self.id.clone(),
            name: name.clone(),
            data: call.encode()?,
            due: Some(self.now() + millis(delay)),
        })
    }

    /// Also voids a check that is in the mailbox, which would write the old record back.
    fn put_task_record(&self, record: Result<Record, StoreError>) {
        let state = &mut *self.state.lock();
        if let Some(record) = state.open.accept(record) {
            state.tasks.forget(&record.name);
            state.set_reminder(record, None);
        }
    }
}
