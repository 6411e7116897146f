//! What handlers and hooks do to the running step. An invalid change fails the step.

use std::time::Duration;

use bytes::Bytes;

use super::Entity;
use super::calls::tasks::announce_task;
use super::proto::{Changes, task_record};
use crate::actor::StoreError;
use crate::base::limits::TASK_CHECK_INTERVAL;
use crate::persistence::FailedCall;
use crate::persistence::records::stored_call::{Repeat, StoredCall};
use crate::persistence::records::task::{EarlyClaim, StoredTask, TaskEvent, record_name};
use crate::persistence::store::{EntityId, Record, millis};
use crate::persistence::task_failure::Policy;

/// A reminder that a handler sets.
pub(crate) struct NewReminder {
    /// `None` if its schedule has ended.
    pub(crate) due: Option<u64>,
    pub(crate) call: StoredCall,
}

impl Entity {
    pub(in crate::persistence) fn emit(&self, event: Result<Bytes, StoreError>) {
        self.core().stage(event, Changes::push_event);
    }

    pub(crate) fn delete_state(&self) {
        self.core().delete_state();
    }

    pub(in crate::persistence) fn cancel_earlier_reminders(&self) {
        self.core().cancel_earlier_reminders();
        #[cfg(feature = "cluster")]
        self.announce_kept(false);
    }

    /// Precedes a durable send to a handler that is not idempotent.
    pub(crate) fn note_send(&self, method: &'static str) {
        self.core().note_send(method);
    }

    /// Adds a durable send.
    pub(crate) fn send(&self, call: Result<(EntityId, StoredCall), StoreError>) {
        let mut core = self.core();
        let record = call.and_then(|(to, call)| core.send_record(&self.context(), to, call));
        core.stage(record, Changes::put);
    }

    #[cfg(all(feature = "cluster", feature = "cron"))]
    pub(crate) fn is_starting(&self) -> bool {
        self.core().is_starting()
    }

    pub(crate) fn set_reminder(&self, name: Bytes, reminder: Result<NewReminder, StoreError>) {
        let repeats = reminder
            .as_ref()
            .is_ok_and(|it| it.call.repeat != Repeat::Never);
        let record = reminder.and_then(|reminder| {
            Ok(Record {
                entity: self.id.clone(),
                name,
                data: reminder.call.encode()?,
                due: reminder.due,
            })
        });
        self.core().set_reminder(record, repeats, self.now());
    }

    pub(crate) fn cancel_reminder(&self, name: Bytes) {
        self.core().cancel_reminder(name);
    }

    /// Starts or replaces a task.
    pub(crate) fn start_task(
        &self,
        name: &str,
        kind: &str,
        delay: Duration,
        input: Result<Bytes, StoreError>,
        claim: Option<EarlyClaim>,
    ) {
        let next_check = match claim {
            Some(_) => TASK_CHECK_INTERVAL,
            None if delay.is_zero() => Policy::of(&self.journal, &self.id, kind).waiting_check,
            None => delay,
        };
        let mut core = self.core();
        let Some(name) = core.accept(record_name(name)) else {
            return;
        };
        let Some(input) = core.accept(input) else {
            return;
        };
        let cx = self.context();
        // A start hook runs at each activation. Its task is not announced, because the store may keep another, so
        // the first check of its record starts it.
        if core.is_starting() {
            let task = StoredTask::new(kind, input, cx.now + millis(delay), None);
            core.ensure_task(task_record(&cx, &name, task, delay));
            drop(core);
            return drop(claim);
        }
        let task = StoredTask::new(kind, input, cx.now + millis(delay), claim.as_ref());
        core.put_task_record(task_record(&cx, &name, task.clone(), next_check));
        let event = match claim {
            Some(claim) => {
                core.claim_task(name.clone(), task.key.clone());
                TaskEvent::Claimed {
                    task,
                    claim,
                    is_current: false,
                }
            }
            None if delay.is_zero() => TaskEvent::Started(task),
            None => TaskEvent::Canceled,
        };
        announce_task(self, &mut core, name, event);
    }

    pub(crate) fn cancel_task(&self, name: &str) {
        // No task has an invalid name.
        if let Ok(name) = record_name(name) {
            let mut core = self.core();
            core.cancel_reminder(name.clone());
            announce_task(self, &mut core, name, TaskEvent::Canceled);
        }
    }

    /// Returns the reminder or durable send that the step handles.
    pub(super) fn stored_call(&self) -> Option<StoredCall> {
        StoredCall::decode(&self.core().stored_call()?.data).ok()
    }

    /// Returns the failure that the running step's call reports, if it is a sender's callback.
    pub(crate) fn failed_call(&self) -> Option<FailedCall> {
        FailedCall::decode(&self.stored_call()?.cause?).ok()
    }
}
