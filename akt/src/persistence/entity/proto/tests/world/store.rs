//! The fake store, which has one entity.

use std::collections::BTreeMap;

use bytes::Bytes;

use crate::persistence::store::{Activation, DuePage, Record, Snapshot, Write};

#[derive(Default, Hash)]
pub(super) struct Store {
    pub(super) epoch: u64,
    pub(super) sequence: u64,
    pub(super) snapshot: Snapshot,
    /// The deleted events stay here, because the rules need the whole history.
    pub(super) events: Vec<u8>,
    pub(super) deleted_events: u64,
    pub(super) last_event: u64,
    pub(super) summary: Option<Bytes>,
    pub(super) records: BTreeMap<Bytes, Record>,
}

impl Store {
    pub(super) fn raise(&mut self) -> Activation {
        self.epoch += 1;
        Activation {
            epoch: self.epoch,
            sequence: self.sequence,
            last_event: self.last_event,
            ..Activation::default()
        }
    }

    pub(super) fn put(&mut self, record: Record) {
        self.records.insert(record.name.clone(), record);
    }

    pub(super) fn due_by(&self, time: u64) -> DuePage {
        let is_due = |record: &&Record| record.due.is_some_and(|due| due <= time);
        DuePage {
            records: self.records.values().filter(is_due).cloned().collect(),
            ..DuePage::default()
        }
    }

    pub(super) fn commit(&mut self, write: &Write) -> bool {
        let has_calls = write.require.iter().all(|it| self.records.contains_key(it));
        if write.epoch != self.epoch || write.sequence != self.sequence || !has_calls {
            return false;
        }
        self.sequence += 1;
        if let Some(snapshot) = &write.snapshot {
            self.snapshot = snapshot.clone();
        }
        self.events.extend(write.events.iter().flatten());
        self.deleted_events = self.deleted_events.max(write.delete_events_to);
        self.last_event = write.last_event;
        self.summary.clone_from(&write.summary);
        for name in &write.delete {
            self.records.remove(name);
        }
        for record in &write.put {
            self.put(record.clone());
        }
        true
    }
}
