//! Sets and cancels reminders.
//!
//! A grain often sets a reminder that it already has, typically in its start hook. Replacing it
//! would put it off on every activation, including the one that it causes, so it keeps its due time.
//! An activation does not load its reminders, so it compares them when it next reads or writes.
//!
//! A reminder whose schedule has ended has no due time. Unless it takes over the last tick of the same
//! schedule, it becomes a deletion.

use std::collections::{BTreeMap, BTreeSet};
use std::mem::take;

use bytes::Bytes;

use super::Core;
use super::changes::Changes;
use super::inbox::Inbox;
use super::pipeline::Submission;
use super::step::StepOrigin;
use crate::actor::StoreError;
use crate::base::catch_up::next_tick_millis;
use crate::persistence::records::record_kind::RecordKind;
use crate::persistence::records::stored_call::{Repeat, StoredCall};
use crate::persistence::records::task::{self, StoredTask};
use crate::persistence::store::{Record, Write};

/// How far the clock of the node that found a reminder due may be ahead of this node's.
pub(crate) const CLOCK_SKEW_MILLIS: u64 = 1000;

/// The condition under which a new reminder takes over the due time of the one that it replaces.
#[derive(Clone, Copy, Hash)]
pub(crate) enum KeepsTick {
    /// Both repeat in the same way.
    SameTiming,
    /// The old one was due by this time, when the start hook replaced it.
    DueBy(u64),
    /// The new record is a task that the start hook starts. One of its type continues instead, and so does a result.
    SameTask,
}

impl KeepsTick {
    /// Returns the record to store, or `None` if `new` simply replaces `old`.
    pub(crate) fn merge(self, old: &Record, new: &Record) -> Option<Record> {
        let old_call = StoredCall::decode(&old.data).ok()?;
        let mut new_call = StoredCall::decode(&new.data).ok()?;
        let has_same_timing = old_call.repeat == new_call.repeat;
        let applies = match self {
            Self::SameTiming => has_same_timing,
            // A call that has failed was due, and waits for its retry or for an operator.
            Self::DueBy(time) => old_call.failures > 0 || old.due.is_some_and(|due| due <= time),
            Self::SameTask => {
                let kind = |call| StoredTask::from_call(call).ok().map(|task| task.kind);
                let continues = old_call.result_of.is_some() || kind(&old_call) == kind(&new_call);
                return continues.then(|| old.clone());
            }
        };
        // The old record also counts the call's failures, on which its backoff depends.
        let is_unchanged = has_same_timing && old_call.is_same_call(&new_call);
        if !applies || is_unchanged {
            return applies.then(|| old.clone());
        }
        new_call.tick = old_call.tick.filter(|_| has_same_timing);
        Some(Record {
            due: old.due,
            data: new_call.encode().ok()?,
            ..new.clone()
        })
    }
}

/// The reminders that a transaction's write sets and cancels.
pub(crate) struct ReminderChanges {
    set: Vec<Record>,
    canceled: Vec<Bytes>,
}

impl ReminderChanges {
    pub(crate) fn of(write: &Write) -> Self {
        let set = write
            .put
            .iter()
            .filter(|record| RecordKind::Reminder.matches(&record.name));
        let canceled = write
            .delete
            .iter()
            .filter(|name| RecordKind::Reminder.matches(name));
        Self {
            set: set.cloned().collect(),
            canceled: canceled.cloned().collect(),
        }
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.set.is_empty() && self.canceled.is_empty()
    }

    /// Updates the ticks that are already in the mailbox, once the write is committed.
    pub(super) fn apply(&self, inbox: &mut Inbox) {
        for name in &self.canceled {
            inbox.forget(name);
        }
        for new in &self.set {
            match inbox.queued_record(&new.name) {
                Some(old) if old.due == new.due => inbox.update(new),
                _ => inbox.forget(&new.name),
            }
        }
    }
}

impl Submission {
    /// Deletes the reminders among the `stored` records, unless the write names them.
    pub(crate) fn cancel_reminders(&mut self, stored: Vec<Record>) {
        let write = &mut self.write;
        let put = write.put.iter().map(|record| &record.name);
        let named: BTreeSet<Bytes> = put.chain(&write.delete).cloned().collect();
        let canceled = stored.into_iter().filter(is_reminder).map(|it| it.name);
        write
            .delete
            .extend(canceled.filter(|it| !named.contains(it)));
    }

    /// Gives the unsettled reminders the due times of the `stored` ones that they continue.
    pub(crate) fn keep_ticks(&mut self, stored: &[Record]) {
        let unsettled = take(&mut self.unsettled);
        let write = &mut self.write;
        let stored: BTreeMap<_, _> = stored.iter().map(|old| (&old.name, old)).collect();
        for new in &mut write.put {
            if let Some(keeps_tick) = unsettled.get(&new.name)
                && let Some(old) = stored.get(&new.name)
                && let Some(merged) = keeps_tick.merge(old, new)
            {
                *new = merged;
            }
        }
        let ended = write.put.extract_if(.., |new| {
            unsettled.contains_key(&new.name) && has_ended(new)
        });
        write.delete.extend(ended.map(|record| record.name));
    }
}

impl Core {
    pub(crate) fn is_starting(&self) -> bool {
        matches!(self.step.origin, StepOrigin::StartHook { .. })
    }

    /// Sets or replaces a reminder in the running step.
    pub(crate) fn set_reminder(
        &mut self,
        record: Result<Record, StoreError>,
        repeats: bool,
        now: u64,
    ) {
        let keeps_tick = match self.step.origin {
            _ if repeats => Some(KeepsTick::SameTiming),
            StepOrigin::StartHook { .. } => Some(KeepsTick::DueBy(now + CLOCK_SKEW_MILLIS)),
            _ => None,
        };
        if let Some(record) = self.accept(record) {
            self.put_reminder(record, keeps_tick);
        }
    }

    /// Cancels the reminders that earlier steps have set.
    pub(crate) fn cancel_earlier_reminders(&mut self) {
        if let Some(inbox) = self.inbox_for_change() {
            inbox.forget_reminders();
        }
        self.cancel_next_tick();
        self.step.changes.cancel_earlier_reminders();
    }

    /// Stores a task unless it is already stored.
    pub(crate) fn ensure_task(&mut self, record: Result<Record, StoreError>) {
        if let Some(record) = self.accept(record) {
            self.put_reminder(record, Some(KeepsTick::SameTask));
        }
    }

    /// Cancels a reminder or a task in the running step.
    pub(crate) fn cancel_reminder(&mut self, name: Bytes) {
        self.tasks.forget(&name);
        if let Some(inbox) = self.inbox_for_change() {
            inbox.forget(&name);
        }
        self.stage(Ok(name), Changes::delete);
    }

    /// A transaction may be aborted, so it changes the queued ticks only when it commits.
    fn inbox_for_change(&mut self) -> Option<&mut Inbox> {
        self.step.transaction().is_none().then_some(&mut self.inbox)
    }

    pub(super) fn put_reminder(&mut self, new: Record, keeps_tick: Option<KeepsTick>) {
        let name = new.name.clone();
        self.note_reminder_set(&name);
        let latest = [&self.step.changes, &self.pipeline.pending]
            .into_iter()
            .find(|changes| changes.affects(&name));
        let old = match latest {
            Some(changes) if changes.is_unsettled(&name) => None,
            Some(changes) => Some(changes.record(&name)),
            None => self.inbox.queued_record(&name).map(Some),
        };
        match (keeps_tick, old) {
            (Some(keeps_tick), None) => self.step.changes.put_unsettled(new, keeps_tick),
            (Some(keeps_tick), Some(Some(old)))
                if let Some(merged) = keeps_tick.merge(old, &new) =>
            {
                // A tick that is already in the mailbox keeps its place.
                if let Some(inbox) = self.inbox_for_change() {
                    inbox.update(&merged);
                }
                self.step.changes.put(merged);
            }
            _ => {
                if let Some(inbox) = self.inbox_for_change() {
                    inbox.forget(&name);
                }
                if has_ended(&new) {
                    self.step.changes.delete(name);
                } else {
                    self.step.changes.put(new);
                }
            }
        }
    }

    /// Applies the unwritten steps to a due record that was read from the store. Returns `None` if
    /// they have handled, canceled or replaced it.
    pub(super) fn still_due(&mut self, record: Record) -> Option<Record> {
        let record = self.pipeline.pending.still_due(record)?;
        if self.step.transaction().is_some() {
            return Some(record);
        }
        self.step.changes.still_due(record)
    }
}

/// Returns `false` for any other record, including a task and its result, which have the names of reminders.
pub(super) fn is_reminder(record: &Record) -> bool {
    RecordKind::Reminder.matches(&record.name)
        && StoredCall::decode(&record.data)
            .is_ok_and(|call| call.method != task::METHOD && call.result_of.is_none())
}

pub(super) fn has_ended(reminder: &Record) -> bool {
    reminder.due.is_none()
}

/// Returns the record that follows a handled one, if its call repeats.
pub(crate) fn next_tick(
    record: &Record,
    call: &mut StoredCall,
    now: u64,
) -> Result<Option<Record>, String> {
    let moved_from = call.tick.take();
    let tick = moved_from.or(record.due).unwrap_or_default();
    let due = next_due(&call.repeat, tick, now)?;
    if due.is_none() {
        return Ok(None);
    }
    let mut next = Record {
        due,
        ..record.clone()
    };
    if take(&mut call.failures) > 0 || moved_from.is_some() {
        next.data = call.clone().encode().map_err(|error| error.to_string())?;
    }
    Ok(Some(next))
}

/// Returns a repeating reminder's first tick after `now`. Missed ticks are merged into this one.
fn next_due(repeat: &Repeat, due: u64, now: u64) -> Result<Option<u64>, String> {
    match repeat {
        Repeat::Never => Ok(None),
        Repeat::Every { millis } => Ok(Some(next_tick_millis(due, *millis, now))),
        #[cfg(feature = "cron")]
        Repeat::Cron { expression, zone } => {
            let cron = crate::cron::Cron::from_stored(expression, zone)
                .map_err(|error| error.to_string())?;
            Ok(cron.next_millis(now.max(due)))
        }
        #[cfg(not(feature = "cron"))]
        Repeat::Cron { .. } => Err("cron reminders require akt's `cron` feature".to_owned()),
    }
}
