//! Decides which writes a snapshot accepts, and computes their changes. It does no I/O.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use akt::persistence::StoreError;
use akt::persistence::store::{
    EntityId, Event, IndexChange, IndexId, IndexState, Positions, Write, WriteOutcome,
};
use mongodb::bson::{Bson, Document, Timestamp, doc};
use mongodb::options::{UpdateManyModel, WriteModel};

use crate::backend::Backend;
use crate::catalog;
use crate::layout::{self, Insertion, binary, int};
use crate::query::Documents;
use crate::unique::{self, Holders, UniqueValue};

/// The events that a transaction deletes itself. See [`deletion`](crate::deletion) for the others.
const DELETED_EVENTS: u64 = 8192;

/// What a transaction has read.
pub(super) struct Inputs {
    pub(super) found: Documents,
    pub(super) holders: Holders,
    /// The positions that all projections have read, for each kind whose events are deleted.
    pub(super) read_by_all: BTreeMap<String, Positions>,
    pub(super) time: Timestamp,
}

impl Inputs {
    /// Returns a field of a document, or 0 if either is absent.
    fn number(&self, id: &str, field: &str) -> Result<u64, StoreError> {
        match self.found.get(id) {
            Some(document) => Ok(layout::optional_number(document, field)?.unwrap_or(0)),
            None => Ok(0),
        }
    }

    fn read_position(&self, entity: &EntityId) -> u64 {
        let positions = self.read_by_all.get(&*entity.kind);
        let position = positions.and_then(|positions| positions.get(usize::from(entity.slice())));
        position.copied().unwrap_or(0)
    }

    fn matches(&self, write: &Write) -> Result<bool, StoreError> {
        let Some(row) = self.found.get(&layout::entity_id(&write.entity)) else {
            return Ok(false);
        };
        let mut required = super::required_ids(write);
        Ok(layout::number(row, "epoch")? == write.epoch
            && layout::number(row, "sequence")? == write.sequence
            && required.all(|id| self.found.contains_key(&id)))
    }
}

#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct Slice {
    kind: Arc<str>,
    number: u16,
}

pub(super) struct Plan<'a> {
    store: &'a Backend,
    inputs: &'a Inputs,
    changes: Vec<WriteModel>,
    written: BTreeSet<EntityId>,
    claimed: BTreeSet<UniqueValue>,
    /// The indexes that have missed a write.
    missed: BTreeSet<IndexId>,
    heads: BTreeMap<Slice, u64>,
    insertion: Insertion,
    deleted_events: u64,
}

impl<'a> Plan<'a> {
    pub(super) fn new(store: &'a Backend, inputs: &'a Inputs) -> Self {
        Self {
            store,
            inputs,
            changes: Vec::new(),
            written: BTreeSet::new(),
            claimed: BTreeSet::new(),
            missed: BTreeSet::new(),
            heads: BTreeMap::new(),
            deleted_events: 0,
            insertion: Insertion {
                time: inputs.time,
                ordinal: 0,
            },
        }
    }

    /// Adds all of `writes`, or none.
    pub(super) fn add(&mut self, writes: &[Write]) -> Result<WriteOutcome, StoreError> {
        if !self.accepts(writes)? {
            return Ok(WriteOutcome::Conflict);
        }
        for write in writes {
            self.written.insert(write.entity.clone());
            self.claimed.extend(unique::claims(write));
            self.update_entity(write)?;
            self.append_events(write)?;
            self.write_records(write);
            self.write_index_values(write)?;
        }
        Ok(WriteOutcome::Committed)
    }

    /// Returns the slice whose guard the transaction must write, unless it changes nothing.
    pub(super) fn guarded_slice(&self) -> Option<u16> {
        self.written.first().map(EntityId::slice)
    }

    pub(super) fn into_changes(self) -> Vec<WriteModel> {
        let store = self.store;
        // The shared documents come first, so that a conflict wastes little work.
        let mut changes = Vec::new();
        for (slice, position) in self.heads {
            changes.push(store.put_model(layout::head_document(
                &slice.kind,
                slice.number,
                position,
            )));
        }
        for claim in &self.claimed {
            changes.push(store.lock_model(layout::unique_lock_id(&claim.value)));
        }
        for index in &self.missed {
            changes.extend(store.set_state(index, IndexState::Stale));
        }
        changes.extend(self.changes);
        changes
    }

    fn accepts(&self, writes: &[Write]) -> Result<bool, StoreError> {
        let mut seen = BTreeSet::new();
        for write in writes {
            if self.written.contains(&write.entity) || !self.inputs.matches(write)? {
                return Ok(false);
            }
            for claim in unique::claims(write) {
                let states = catalog::states(&self.inputs.found, &write.entity)?;
                if states.get(&*claim.index.name) != Some(&IndexState::Complete)
                    || self.missed.contains(&claim.index)
                    || self.claimed.contains(&claim)
                    || !unique::is_available(&claim, &self.inputs.holders, writes)
                    || !seen.insert(claim)
                {
                    return Ok(false);
                }
            }
        }
        Ok(true)
    }

    fn update_entity(&mut self, write: &Write) -> Result<(), StoreError> {
        let id = layout::entity_id(&write.entity);
        // Starting after the expired events keeps a projection's backlog from slowing writes.
        let deleted_to = self.inputs.number(&id, "deleted_to")?;
        if write.delete_events_to > deleted_to {
            self.delete_events(write, deleted_to);
        }
        let mut fields = doc! {
            "sequence": int(write.sequence + 1),
            "last_event": int(write.last_event),
            "deleted_to": int(deleted_to.max(write.delete_events_to).min(write.last_event)),
        };
        if let Some(snapshot) = &write.snapshot {
            fields.insert("state", snapshot.state.as_deref().map(binary));
            fields.insert("state_event", int(snapshot.event));
        }
        if let Some(summary) = &write.summary {
            fields.insert("summary", binary(summary));
        }
        self.changes.push(
            self.store
                .update_model(doc! { "_id": id }, doc! { "$set": fields }),
        );
        Ok(())
    }

    fn delete_events(&mut self, write: &Write, after: u64) {
        let to = write.delete_events_to.min(write.last_event);
        // The oldest event always goes at once, because `histories` looks only at that one.
        let allowed = DELETED_EVENTS.saturating_sub(self.deleted_events).max(1);
        let last = to.min(after + allowed);
        self.deleted_events += last.saturating_sub(after);
        if last < to {
            let rest = layout::deletion_document(&write.entity, last, to);
            self.changes.push(self.store.put_model(rest));
        }
        let read = int(self.inputs.read_position(&write.entity));
        let filter = |position: Document| {
            let after = layout::event_id(&write.entity, after);
            let last = layout::event_id(&write.entity, last);
            doc! { "_id": { "$gt": after, "$lte": last }, "position": position }
        };
        self.changes.push(
            self.store
                .delete_many_model(layout::BY_ID, filter(doc! { "$lte": read })),
        );
        let expire = UpdateManyModel::builder()
            .namespace(self.store.data.namespace())
            .filter(filter(doc! { "$gt": read }))
            .update(doc! { "$set": { "is_expired": true } })
            .hint(Bson::from(layout::BY_ID));
        self.changes.push(expire.build().into());
    }

    fn append_events(&mut self, write: &Write) -> Result<(), StoreError> {
        if write.events.is_empty() {
            return Ok(());
        }
        let slice = Slice {
            kind: Arc::clone(&write.entity.kind),
            number: write.entity.slice(),
        };
        let stored = self
            .inputs
            .number(&layout::head_id(&slice.kind, slice.number), "position")?;
        let head = self.heads.entry(slice).or_insert(stored);
        for (number, data) in write.numbered_events() {
            *head += 1;
            let is_expired = number <= write.delete_events_to;
            if is_expired && *head <= self.inputs.read_position(&write.entity) {
                continue;
            }
            let event = Event {
                entity: write.entity.clone(),
                number,
                position: *head,
                time: write.time,
                data: data.clone(),
            };
            self.changes.push(
                self.store
                    .insert_model(layout::event_document(&event, is_expired)),
            );
        }
        Ok(())
    }

    fn write_records(&mut self, write: &Write) {
        for name in &write.delete {
            self.changes.push(
                self.store
                    .delete_model(doc! { "_id": layout::record_id(&write.entity, name) }),
            );
        }
        for record in &write.put {
            self.insertion.ordinal += 1;
            let document = layout::record_document(record, write.wake_time(record), self.insertion);
            self.changes.push(self.store.put_model(document));
        }
    }

    fn write_index_values(&mut self, write: &Write) -> Result<(), StoreError> {
        for (name, state) in catalog::states(&self.inputs.found, &write.entity)? {
            let update = write.indexes.iter().find(|update| *update.name == *name);
            let value = match update.map(|update| &update.change) {
                _ if write.deletes_state() => None,
                None if write.changes_state() && state != IndexState::Stale => {
                    self.missed
                        .insert(IndexId::new(Arc::clone(&write.entity.kind), name));
                    continue;
                }
                None | Some(IndexChange::Keep) => continue,
                Some(change) => change.value().cloned(),
            };
            let document =
                layout::value_document(&write.entity, &name, write.sequence + 1, value.as_deref());
            self.changes.push(self.store.put_model(document));
        }
        Ok(())
    }
}
