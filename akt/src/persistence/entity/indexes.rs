//! Finds the indexed values that a step changes.
//!
//! The values are computed before and after the step, so an idle entity keeps none of them.

use std::collections::BTreeMap;

use bytes::Bytes;

use super::Entity;
use super::changes::Changes;
use crate::actor::durable::Access;
use crate::actor::{StoreError, StoredState};
use crate::persistence::format::{self, rejected};
use crate::persistence::index::{IndexSpec, index_store, maintains_optional};
use crate::persistence::journal::bounded;
use crate::persistence::store::{
    IndexChange, IndexId, IndexScan, IndexState, IndexUpdate, Snapshot, Store, ValueRange,
};

/// By the name of the index. One whose value is unknown is missing.
pub(super) type IndexedValues = BTreeMap<&'static str, Option<Bytes>>;

impl Entity {
    /// Returns `true` if the kind declares indexes, and the fields that were just loaded do not encode as
    /// `snapshot`. A default or a conversion may then have given the build of an index other values.
    pub(super) fn may_differ_from_indexes(
        &self,
        snapshot: &Snapshot,
        fields: &dyn StoredState,
    ) -> bool {
        if snapshot.state.is_none() || self.options.indexes().all(|index| index.is_optional) {
            return false;
        }
        let mut encoded = format::encode_changed_state(fields, None).ok().flatten();
        if let Some(state) = &mut encoded
            && self.options.has_events
        {
            self.snapshots().add_metadata(state);
        }
        encoded != snapshot.state
    }

    /// Makes the next write send the loaded values, even if it does not change them.
    pub(super) async fn resend_indexed_values(
        &self,
        store: &dyn Store,
        snapshot: &Snapshot,
        fields: &mut dyn StoredState,
    ) -> Result<(), StoreError> {
        for index in self.options.indexes() {
            let needs_resend = match index.value(fields) {
                Ok(Some(value)) if index.is_unique => {
                    self.needs_claim(store, index, value, snapshot, fields)
                        .await?
                }
                Ok(_) => true,
                // The build reports an invalid value.
                Err(_) => false,
            };
            if needs_resend {
                self.carried.lock().add_unsent_index(index.name);
            }
        }
        Ok(())
    }

    /// A needless claim would fail the write of a hook, and any write while the index is incomplete.
    async fn needs_claim(
        &self,
        store: &dyn Store,
        index: &IndexSpec,
        value: Bytes,
        snapshot: &Snapshot,
        fields: &mut dyn StoredState,
    ) -> Result<bool, StoreError> {
        let id = IndexId::new(&*self.id.kind, index.stored_name());
        let scan = IndexScan::new(id, ValueRange::Equal(value.clone()), 1);
        let found = bounded(index_store(store)?.scan_index(scan)).await?;
        if found.state == IndexState::Complete {
            return Ok(found.rows.iter().all(|row| row.key != self.id.key));
        }
        // The build may not have read this grain yet, so check whether another load agrees.
        if let Some(state) = &snapshot.state
            && !self.options.has_events
        {
            format::load_state(fields, state).map_err(rejected)?;
        }
        Ok(index.compute(fields)? != Some(value))
    }

    /// Notes the values that the indexes have, before the running step changes the fields.
    pub(super) fn note_indexed_values(&self, fields: &dyn StoredState) {
        if !self.options.has_indexes() {
            return;
        }
        let last_event = self.state.lock().events.last;
        let is_stored = self.snapshots().has_state(last_event);
        let mut values = IndexedValues::new();
        for index in self.options.indexes() {
            if !is_stored {
                // The initial state has no entries, so the first write adds even unchanged values.
                values.insert(index.name, None);
            } else if let Ok(value) = index.compute(fields) {
                values.insert(index.name, value);
            }
        }
        self.state.lock().open.indexed = values;
    }

    /// Like [`next_snapshot`](Self::next_snapshot), and adds the changed values to the running step.
    pub(super) fn next_indexed_snapshot(
        &self,
        fields: &mut dyn StoredState,
        access: Access,
    ) -> Result<Option<Snapshot>, StoreError> {
        if !self.options.has_indexes() {
            return self.next_snapshot(fields, access);
        }
        let events = self.state.lock().open.changes.events.len();
        let is_deleted = self.state.lock().open.deleted_after == Some(events);
        if events > 0 {
            self.note_indexed_values(fields);
        }
        self.save_for_undo(fields, access);
        let snapshot = self.next_snapshot(fields, access)?;
        if snapshot.is_some() || events > 0 {
            self.stage_index_changes((!is_deleted).then_some(&*fields))
                .map_err(|error| self.named(&error))?;
        }
        Ok(snapshot)
    }

    /// `fields` is `None` if the step deletes the state.
    fn stage_index_changes(&self, fields: Option<&dyn StoredState>) -> Result<(), StoreError> {
        let before = std::mem::take(&mut self.state.lock().open.indexed);
        let unsent = self.carried.lock().take_unsent_indexes();
        for index in self.options.indexes() {
            let value = fields.map_or(Ok(None), |fields| index.compute(fields))?;
            // This comes first, so that adding an index does not block a grain whose value is too long.
            if before.get(index.name) == Some(&value) && !unsent.contains(&index.name) {
                continue;
            }
            let change = index.change_to(index.check_length(value)?);
            let open = &mut self.state.lock().open;
            if matches!(change, IndexChange::Claim(_)) && !open.can_be_undone() {
                return Err(rejected(format!(
                    "a lifecycle hook cannot claim a value of the unique index `{}`; set it in a handler",
                    index.name
                )));
            }
            open.changes.indexes.insert(index.name, change);
        }
        Ok(())
    }

    /// Lists the unchanged indexes too, because the store marks any other as stale.
    pub(super) fn index_updates(&self, changes: &Changes) -> Vec<IndexUpdate> {
        if changes.snapshot.is_none() && changes.events.is_empty() {
            return Vec::new();
        }
        let maintained = self
            .options
            .indexes()
            .filter(|index| !index.is_optional || maintains_optional(&self.system, &self.id.kind));
        let updates = maintained.map(|index| {
            let change = changes.indexes.get(index.name).cloned();
            index.update(change.unwrap_or(IndexChange::Keep))
        });
        updates.collect()
    }
}
