//! The changes of one or more steps, merged into one write.

use std::collections::BTreeMap;
use std::ops::{Deref, DerefMut};
use std::sync::LazyLock;

use bytes::Bytes;

use super::numbers::EventNumber;
use super::pipeline::Submission;
use super::reminders::{KeepsTick, has_ended, is_reminder};
use crate::actor::step::StepNumber;
use crate::persistence::records::key_record::KeyRecord;
use crate::persistence::records::record_kind::RecordKind;
use crate::persistence::store::{IndexChange, Record, RecordId, Snapshot, Write};

/// Counted per event or record, so that the size limit also bounds their number.
const OVERHEAD: usize = 64;

/// The first change allocates the contents, so a step that changes nothing has little to move or drop.
#[derive(Default, Clone)]
pub(crate) struct Changes(Option<Box<Contents>>);

#[derive(Default, Clone)]
#[cfg_attr(test, derive(Hash))]
pub(crate) struct Contents {
    snapshot: Option<Snapshot>,
    events: Vec<Bytes>,
    delete_events_to: EventNumber,
    /// The changed values, by the name of the index. There are none without a snapshot or events.
    indexes: BTreeMap<&'static str, IndexChange>,
    /// By name, which is unique among the records that one entity writes. `None` deletes.
    records: BTreeMap<Bytes, Option<Record>>,
    /// The reminders in `records` that must still be compared with the stored ones.
    unsettled: BTreeMap<Bytes, KeepsTick>,
    /// The stored reminders that are not in `records` are canceled.
    cancels_reminders: bool,
    /// The stored sends that the steps have handled.
    required: Vec<Bytes>,
    depends_on: Vec<RecordId>,
    /// The size of the events and records. Snapshots replace each other, so they are not counted.
    bytes: usize,
}

impl Deref for Changes {
    type Target = Contents;

    #[inline]
    fn deref(&self) -> &Contents {
        static NONE: LazyLock<Contents> = LazyLock::new(Contents::default);
        self.0.as_deref().unwrap_or_else(|| &NONE)
    }
}

impl DerefMut for Changes {
    #[inline]
    fn deref_mut(&mut self) -> &mut Contents {
        self.0.get_or_insert_default()
    }
}

/// For the model check, to which empty contents are the same as none.
#[cfg(test)]
impl std::hash::Hash for Changes {
    fn hash<H: std::hash::Hasher>(&self, hasher: &mut H) {
        (**self).hash(hasher);
    }
}

impl Changes {
    pub(crate) fn is_empty(&self) -> bool {
        self.snapshot.is_none() && self.bytes == 0
    }

    /// Returns the size of the events and records.
    pub(crate) fn bytes(&self) -> usize {
        self.bytes
    }

    pub(crate) fn snapshot(&self) -> Option<&Snapshot> {
        self.snapshot.as_ref()
    }

    pub(crate) fn set_snapshot(&mut self, snapshot: Option<Snapshot>) {
        self.snapshot = snapshot;
    }

    pub(crate) fn events(&self) -> &[Bytes] {
        &self.events
    }

    pub(crate) fn delete_events_to(&mut self, last: EventNumber) {
        self.delete_events_to = last;
    }

    pub(crate) fn change_index(&mut self, name: &'static str, change: IndexChange) {
        self.indexes.insert(name, change);
    }

    pub(crate) fn has_claims(&self) -> bool {
        let mut changes = self.indexes.values();
        changes.any(|change| matches!(change, IndexChange::Claim(_)))
    }

    /// Makes the step write even if it changes nothing, so that the store checks its activation.
    pub(crate) fn force_write(&mut self) {
        self.bytes += OVERHEAD;
    }

    pub(crate) fn push_event(&mut self, event: Bytes) {
        self.bytes += event.len() + OVERHEAD;
        self.events.push(event);
    }

    pub(crate) fn put(&mut self, record: Record) {
        self.bytes += record.name.len() + record.data.len() + OVERHEAD;
        self.unsettled.remove(&record.name);
        self.records.insert(record.name.clone(), Some(record));
    }

    /// Gives `data` to the keys that still have a [placeholder](KeyRecord::placeholder).
    pub(super) fn complete_keys(&mut self, data: &Bytes) {
        let placeholder = KeyRecord::placeholder();
        let contents = &mut **self;
        for record in contents.records.values_mut().flatten() {
            if RecordKind::Key.matches(&record.name) && record.data == placeholder {
                record.data = data.clone();
                contents.bytes += data.len();
            }
        }
    }

    pub(crate) fn put_unsettled(&mut self, reminder: Record, keeps_tick: KeepsTick) {
        let name = reminder.name.clone();
        self.put(reminder);
        self.unsettled.insert(name, keeps_tick);
    }

    pub(crate) fn delete(&mut self, name: Bytes) {
        self.bytes += name.len() + OVERHEAD;
        self.unsettled.remove(&name);
        self.records.insert(name, None);
    }

    /// Cancels the reminders that were set before these changes.
    pub(crate) fn cancel_earlier_reminders(&mut self) {
        self.cancels_reminders = true;
        self.force_write();
    }

    pub(crate) fn cancels_reminders(&self) -> bool {
        self.cancels_reminders
    }

    /// Returns the names of the reminders that are set.
    pub(crate) fn reminder_names(&self) -> Vec<Bytes> {
        let set = self.records.values().flatten().filter(|it| is_reminder(it));
        set.map(|record| record.name.clone()).collect()
    }

    /// Returns the names of the records that are put or deleted.
    pub(crate) fn record_names(&self) -> impl Iterator<Item = &Bytes> {
        self.records.keys()
    }

    /// Returns the name of the note of an attempt at an HTTP request. A step puts at most one.
    pub(super) fn attempt_note(&self) -> Option<Bytes> {
        let mut put = self.records.values().flatten().map(|record| &record.name);
        put.find(|name| KeyRecord::is_attempt_note(name)).cloned()
    }

    /// Returns `true` if the record is put or deleted.
    pub(crate) fn affects(&self, name: &Bytes) -> bool {
        self.records.contains_key(name)
    }

    pub(crate) fn deletes(&self, name: &Bytes) -> bool {
        matches!(self.records.get(name), Some(None))
    }

    #[cfg(feature = "cluster")]
    pub(crate) fn puts_any_record(&self) -> bool {
        self.records.values().any(Option::is_some)
    }

    /// Returns the record that is put under `name`.
    pub(crate) fn record(&self, name: &Bytes) -> Option<&Record> {
        self.records.get(name)?.as_ref()
    }

    pub(crate) fn is_unsettled(&self, name: &Bytes) -> bool {
        self.unsettled.contains_key(name)
    }

    /// Leaves a record as it is stored. The changes keep their size, so they are still written.
    pub(crate) fn revert(&mut self, name: &Bytes) {
        self.records.remove(name);
    }

    /// [Reverts](Self::revert) the puts for which `is_reverted` returns `true`.
    pub(crate) fn revert_puts(&mut self, mut is_reverted: impl FnMut(&Record) -> bool) {
        self.records
            .retain(|_, record| !record.as_ref().is_some_and(&mut is_reverted));
    }

    /// Applies the changes to a due record from the store, and settles the reminder of that name.
    /// Returns `None` if they have handled, canceled or replaced it.
    pub(crate) fn still_due(&mut self, stored: Record) -> Option<Record> {
        let Some(contents) = &mut self.0 else {
            return Some(stored);
        };
        let Some(staged) = contents.records.get_mut(&stored.name) else {
            let is_canceled = contents.cancels_reminders && is_reminder(&stored);
            return (!is_canceled).then_some(stored);
        };
        let keeps_tick = contents.unsettled.remove(&stored.name)?;
        let merged = keeps_tick.merge(&stored, staged.as_ref()?);
        staged.take_if(|new| has_ended(new));
        let record = merged?;
        *staged = Some(record.clone());
        Some(record)
    }

    /// Makes the write conflict unless the store still has a call that was read from it.
    ///
    /// A restore can take back a send and its sender's changes, but leave the recipient's row as it
    /// is. A reminder needs no such check, because the write that set it has changed the row.
    pub(crate) fn require_call(&mut self, name: &Bytes) {
        let is_unwritten = matches!(self.records.get(name), Some(Some(_)));
        if RecordKind::Send.matches(name) && !is_unwritten {
            self.required.push(name.clone());
        }
    }

    #[cfg(feature = "saga")]
    pub(crate) fn depend_on(&mut self, record: RecordId) {
        self.depends_on.push(record);
    }

    pub(crate) fn append(&mut self, later: Self) {
        let Some(later) = later.0 else {
            return;
        };
        // Most steps have a write to themselves.
        if self.is_empty() && self.depends_on.is_empty() {
            debug_assert!(
                self.required.is_empty() && self.indexes.is_empty(),
                "these come only with other changes"
            );
            self.0 = Some(later);
            return;
        }
        if later.cancels_reminders {
            self.cancels_reminders = true;
            for name in self.reminder_names() {
                self.delete(name);
            }
        }
        for name in &later.required {
            self.require_call(name);
        }
        self.snapshot = later.snapshot.or(self.snapshot.take());
        self.delete_events_to = self.delete_events_to.max(later.delete_events_to);
        self.depends_on.extend(later.depends_on);
        self.indexes.extend(later.indexes);
        if later.bytes > 0 {
            self.events.extend(later.events);
            self.unsettled
                .retain(|name, _| !later.records.contains_key(name));
            self.unsettled.extend(later.unsettled);
            self.records.extend(later.records);
            self.bytes += later.bytes;
        }
    }

    pub(super) fn into_submission(
        self,
        mut write: Box<Write>,
        last_step: StepNumber,
    ) -> Submission {
        let contents = *self.0.unwrap_or_default();
        write.snapshot = contents.snapshot;
        write.events = contents.events;
        write.delete_events_to = contents.delete_events_to.get();
        write.require = contents.required;
        write.depends_on = contents.depends_on;
        for (name, record) in contents.records {
            match record {
                Some(record) => write.put.push(record),
                None => write.delete.push(name),
            }
        }
        Submission {
            write,
            last_step,
            indexes: contents.indexes,
            unsettled: contents.unsettled,
            cancels_reminders: contents.cancels_reminders,
        }
    }
}

/// Includes the names of records, because they hold the keys of a collection.
pub(crate) fn write_size(write: &Write) -> usize {
    let state = write.snapshot.iter().flat_map(|snapshot| &snapshot.state);
    let records = write.put.iter().flat_map(|it| [&it.name, &it.data]);
    let values = state.chain(&write.events).chain(records);
    let bytes: usize = values.chain(&write.delete).map(Bytes::len).sum();
    bytes + OVERHEAD * (write.events.len() + write.put.len() + write.delete.len())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::persistence::store::EntityId;

    #[test]
    fn size_includes_record_names() {
        let entity = EntityId::new("Room", vec![1]);
        let mut write = Write::new(entity.clone(), 1, 0);
        write.put.push(Record {
            entity,
            name: vec![0_u8; 100].into(),
            data: vec![0_u8; 20].into(),
            due: None,
        });
        write.delete.push(vec![0_u8; 3].into());
        assert_eq!(write_size(&write), 123 + 2 * OVERHEAD);
    }
}
