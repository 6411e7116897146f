//! A grain's side of its durable tasks: it starts and cancels them, and judges their reports.
//!
//! A report counts only if the task's record names its attempt. An activation reads that record when
//! the first report arrives. It waits for its own writes first, and handles no message meanwhile, so
//! the store is current. The same read serves the reports that wait behind that one, or else each claim
//! would need a commit of its own.
//!
//! A handler that starts or cancels a task may be undone, so it only drops the copy in memory, and a task
//! that it has claimed is known only after the commit. The step of a report cannot be undone without ending
//! the activation, so it updates the copy.
//!
//! The result is an ordinary reminder with the task's name. It takes effect exactly once, and canceling or
//! replacing the task still removes it. At first it is only put in the inbox, since the step that handles it
//! deletes the task's record. If that takes long or fails, the attempt has it stored.

use std::collections::BTreeMap;
use std::time::Duration;

use bytes::Bytes;

use super::{Context, Core};
use crate::actor::call::kind::DueToken;
use crate::actor::{AskFault, InboundCall, StoreError};
use crate::base::limits::TASK_CHECK_INTERVAL;
use crate::persistence::records::format::is_same_value;
use crate::persistence::records::stored_call::StoredCall;
use crate::persistence::records::task::{Action, Report, StoredTask};
use crate::persistence::store::{Record, millis};
use crate::persistence::task_failure::Failure;

/// What an activation knows of its tasks, by the names of their records.
#[derive(Default)]
pub(super) struct Tasks {
    known: BTreeMap<Bytes, StoredTask>,
    /// The keys of the tasks that uncommitted steps have started and claimed.
    starting: BTreeMap<Bytes, String>,
    /// The task that the next report waits for.
    wanted: Option<Bytes>,
    /// That task, if it does not exist or could not be read. One report is then refused.
    missing: Option<Missing>,
    /// The tasks of the reports behind it, which the last lookup has read too.
    ahead: BTreeMap<Bytes, Ahead>,
}

enum Ahead {
    Wanted,
    /// It is `None` if the task does not exist.
    Read(Option<Box<StoredTask>>),
}

/// The result of reading a task's record.
pub(crate) type TaskRead = Result<Option<StoredTask>, AskFault>;

struct Missing {
    name: Bytes,
    /// It is `false` if the read has failed.
    is_gone: bool,
}

impl Tasks {
    pub(super) fn is_empty(&self) -> bool {
        self.known.is_empty()
            && self.starting.is_empty()
            && self.wanted.is_none()
            && self.missing.is_none()
            && self.ahead.is_empty()
    }

    pub(super) fn forget(&mut self, name: &Bytes) {
        self.known.remove(name);
        self.starting.remove(name);
        self.wanted.take_if(|wanted| *wanted == *name);
        self.missing.take_if(|missing| missing.name == *name);
        self.ahead.remove(name);
    }

    /// Precedes the check of a task, which can change its record.
    pub(super) fn forget_ahead(&mut self, name: &Bytes) {
        self.ahead.remove(name);
    }

    /// Returns the names that a lookup must read. A lookup of keys alone reads none.
    pub(super) fn wanted_names(&self) -> Vec<Bytes> {
        let Some(wanted) = &self.wanted else {
            return Vec::new();
        };
        let names = [wanted].into_iter().chain(self.ahead.keys());
        names.cloned().collect()
    }

    /// Keeps the task of the next report.
    fn keep(&mut self, name: Bytes, read: TaskRead) {
        let is_gone = read.is_ok();
        match read {
            Ok(Some(task)) => drop(self.known.insert(name, task)),
            _ => self.missing = Some(Missing { name, is_gone }),
        }
    }

    fn missing(&self, name: &Bytes) -> Option<&Missing> {
        self.missing.as_ref().filter(|task| task.name == *name)
    }

    /// Returns the task, unless the report is from an attempt that no longer counts.
    fn addressed_by(&self, report: &Report) -> Option<&StoredTask> {
        let task = self.known.get(&report.attempt.name)?;
        let is_valid = match report.action {
            Action::Claim | Action::Unclaim => task.can_be_claimed_by(&report.attempt),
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
    /// This placeholder must be queued, and the reply follows the commit of its step.
    Queued(DueToken),
    /// The reply follows the commit.
    Stored,
    /// The same, once the task is postponed or ended.
    Failed {
        name: Bytes,
        task: StoredTask,
        failure: Failure,
    },
}

/// Returns the record of a task that is next checked after `delay`.
pub(crate) fn task_record(
    cx: &Context<'_>,
    name: &Bytes,
    task: StoredTask,
    delay: Duration,
) -> Result<Record, StoreError> {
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
    /// Notes that the running step starts and claims the task with this key.
    pub(crate) fn claim_task(&mut self, name: Bytes, key: String) {
        self.tasks.starting.insert(name, key);
    }

    /// Takes the outcome of that step. Returns `true` if the store has `task`, and no step has changed it since.
    pub(crate) fn task_claimed(
        &mut self,
        name: &Bytes,
        task: &StoredTask,
        is_committed: bool,
    ) -> bool {
        if self.tasks.starting.get(name) != Some(&task.key) {
            return false;
        }
        self.tasks.starting.remove(name);
        if is_committed {
            self.tasks.known.insert(name.clone(), task.clone());
        }
        is_committed
    }

    /// Returns `true` if the next report's task is known. Otherwise, a lookup must read it.
    pub(crate) fn pin_task(&mut self, name: Bytes) -> bool {
        let tasks = &mut self.tasks;
        let ahead = tasks.ahead.remove(&name);
        if tasks.known.contains_key(&name) || tasks.missing(&name).is_some() {
            return true;
        }
        if let Some(Ahead::Read(task)) = ahead {
            tasks.keep(name, Ok(task.map(|task| *task)));
            return true;
        }
        // The results of the last lookup are dropped, which bounds the memory for reports that were
        // never handled.
        tasks.ahead.clear();
        tasks.wanted = Some(name);
        false
    }

    /// Adds the task of a later report to that lookup.
    pub(crate) fn want_task(&mut self, name: Bytes) {
        let tasks = &mut self.tasks;
        let joins_lookup = tasks.wanted.as_ref().is_some_and(|next| *next != name);
        if joins_lookup && !tasks.known.contains_key(&name) {
            tasks.ahead.insert(name, Ahead::Wanted);
        }
    }

    /// Takes the result for one task of that lookup, unless a stop hook has changed the task in the meantime.
    pub(crate) fn task_read(&mut self, name: Bytes, read: TaskRead) {
        let tasks = &mut self.tasks;
        if tasks.wanted.take_if(|wanted| *wanted == name).is_some() {
            return tasks.keep(name, read);
        }
        // After an error, a later report gets a lookup of its own.
        if tasks.ahead.remove(&name).is_some()
            && let Ok(task) = read
        {
            tasks.ahead.insert(name, Ahead::Read(task.map(Box::new)));
        }
    }

    /// Returns the call in a valid report of progress.
    pub(crate) fn peek_report(&self, report: &[u8]) -> Option<InboundCall> {
        let report = Report::decode(report)?;
        self.tasks.addressed_by(&report)?;
        match report.action {
            Action::Progress { method, body } | Action::Restart { method, body } => {
                Some(InboundCall::plain(method, body))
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
        let is_delivery = matches!(report.action, Action::Deliver { .. });
        match report.action {
            Action::Progress { method, body } => {
                return Reported::Progress(InboundCall::plain(method, body));
            }
            Action::Restart { method, body } => {
                return Reported::Restart(InboundCall::plain(method, body));
            }
            Action::Postpone(delay) => {
                task.release(cx.now + millis(delay));
                task.place = None;
                self.put_task_record(task_record(cx, &name, task, delay));
                return Reported::Stored;
            }
            Action::Release => {
                task.keep_place();
                task.release(cx.now);
            }
            Action::Unclaim => {
                task.attempt = report.attempt.number.wrapping_sub(1);
                task.node = None;
            }
            Action::Claim => {
                task.keep_place();
                task.since = Some(cx.now);
                task.attempt = report.attempt.number;
                task.node = Some(report.attempt.node);
            }
            Action::Checkpoint { input, is_repeated } => {
                // An attempt that only repeats its checkpoint must not reset the backoff.
                if !is_repeated && !is_same_value(&input, &task.input) {
                    task.failures = 0;
                    task.crashes = 0;
                    task.error = None;
                }
                task.input = input;
            }
            Action::Finish { method, body } | Action::Deliver { method, body } => {
                let mut result = StoredCall::new(method, body);
                result.result_of = Some(task.kind);
                return self.finish_task(result_record(cx, &name, result), is_delivery);
            }
            Action::Fail(failure) => {
                return Reported::Failed {
                    name,
                    task,
                    failure,
                };
            }
        }
        self.put_task_record(task_record(cx, &name, task.clone(), TASK_CHECK_INTERVAL));
        if task.node.is_some() {
            self.tasks.known.insert(name, task);
        }
        Reported::Stored
    }

    fn finish_task(&mut self, result: Result<Record, StoreError>, is_delivery: bool) -> Reported {
        match result {
            Ok(record) if is_delivery => {
                self.inbox.forget(&record.name);
                Reported::Queued(self.inbox.stash(record))
            }
            result => {
                self.put_task_record(result);
                Reported::Stored
            }
        }
    }

    /// Follows the opening of a result, after which its task accepts no report.
    pub(crate) fn forget_task(&mut self, name: &Bytes) {
        self.tasks.forget(name);
    }

    /// Also voids a check that is in the mailbox, which would write the old record back.
    pub(crate) fn put_task_record(&mut self, record: Result<Record, StoreError>) {
        if let Some(record) = self.accept(record) {
            self.tasks.forget(&record.name);
            self.put_reminder(record, None);
        }
    }
}
