//! Finds the indexed values that a step changes.
//!
//! The values are computed before and after the step, so an idle entity keeps none of them.

use bytes::Bytes;

use super::FieldCodec;
use crate::actor::{StoreError, StoredState};
use crate::persistence::entity::proto::{Changes, Draft, EventNumber, Submission};
use crate::persistence::index::{EntryChecks, IndexSpec, has_entry, maintains_optional};
use crate::persistence::records::format::{self, rejected};
use crate::persistence::store::{Activation, IndexChange, IndexId, Store};

/// By the name of the index. One whose value is unknown is missing.
pub(crate) type IndexedValues = Vec<(&'static str, Option<Bytes>)>;

impl FieldCodec<'_> {
    /// Returns `true` if the kind declares indexes, and the fields that were just loaded do not encode as
    /// the snapshot. A default or a conversion may then have given an earlier load other values.
    pub(crate) fn may_differ_from_indexes(
        &self,
        stored: &Activation,
        fields: &dyn StoredState,
    ) -> bool {
        if self.env.options.indexes().all(|index| index.is_optional) {
            return false;
        }
        let snapshot = &stored.snapshot;
        if snapshot.state.is_none() {
            // The events are applied to the initial state, which is not stored.
            return snapshot.event < stored.last_event;
        }
        let differs = |mut encoded: Option<Bytes>| {
            if let Some(state) = &mut encoded
                && self.env.options.has_events
            {
                self.snapshots().add_metadata(state);
            }
            // The version bytes differ if a collection is in use.
            let stored_payload = snapshot.state.as_deref().map(format::payload);
            encoded.as_deref().map(format::payload) != stored_payload
        };
        // A handler sorts the state's maps, and other writers do not.
        differs(format::encode_sorted_state(fields).ok())
            && differs(format::encode_changed_state(fields, None).ok().flatten())
    }

    /// Makes the next write send the loaded values that the indexes may lack, even if it does not change them.
    pub(crate) async fn resend_indexed_values(
        &self,
        store: &dyn Store,
        fields: &mut dyn StoredState,
    ) -> Result<(), StoreError> {
        for index in self.env.options.indexes() {
            let needs_resend = match index.value(fields) {
                Ok(Some(value)) => {
                    let is_listed = self.check_entry(store, index, value).await?;
                    // An incomplete index refuses claims, and its build may be waiting for this write.
                    !is_listed.unwrap_or(index.is_unique)
                }
                Ok(None) => true,
                // The build reports an invalid value.
                Err(_) => false,
            };
            if needs_resend {
                self.carried.lock().add_unsent_index(index.name);
            }
        }
        Ok(())
    }

    /// Makes the next write correct the entries that earlier code has computed differently.
    pub(crate) async fn find_outdated_entries(
        &self,
        store: &dyn Store,
        fields: &mut dyn StoredState,
    ) {
        for index in self.env.options.indexes() {
            if index.is_optional
                || !EntryChecks::of(&self.env.system, self.index_id(index)).try_acquire()
            {
                continue;
            }
            let is_outdated = match index.value(fields) {
                // A failed lookup need not fail the activation, since verification covers all grains.
                Ok(Some(value)) => self.check_entry(store, index, value).await == Ok(Some(false)),
                // An entry cannot be looked up without its value.
                Ok(None) => true,
                Err(_) => false,
            };
            if is_outdated {
                self.carried.lock().add_outdated_index(index.name);
            }
        }
    }

    /// Like [`has_entry`], and reports a missing entry.
    async fn check_entry(
        &self,
        store: &dyn Store,
        index: &IndexSpec,
        value: Bytes,
    ) -> Result<Option<bool>, StoreError> {
        let id = self.index_id(index);
        let is_listed = has_entry(store, id.clone(), &self.env.id.key, value).await?;
        if is_listed == Some(false) {
            tracing::warn!(entity = ?self.env.path(), index = index.name, "the loaded value is not in the index until the next write; has its code changed, or is its default random or clock-based?");
            EntryChecks::of(&self.env.system, id).report_mismatch();
        }
        Ok(is_listed)
    }

    fn index_id(&self, index: &IndexSpec) -> IndexId {
        IndexId::new(&*self.env.id.kind, index.stored_name())
    }

    /// Returns the values that the indexes have, before a step changes the fields.
    pub(super) fn indexed_values(
        &self,
        fields: &dyn StoredState,
        last_event: EventNumber,
    ) -> IndexedValues {
        let mut values = IndexedValues::new();
        for index in self.env.options.indexes() {
            if !self.snapshots().has_state(last_event.get()) {
                // The initial state has no entries, so the first write adds even unchanged values.
                values.push((index.name, None));
            } else if let Ok(value) = index.compute(fields) {
                values.push((index.name, value));
            }
        }
        values
    }

    pub(super) fn stage_index_changes(
        &self,
        fields: &dyn StoredState,
        draft: &Draft,
        changes: &mut Changes,
    ) -> Result<(), StoreError> {
        if !self.env.options.has_indexes() {
            return Ok(());
        }
        let is_deleted = draft.deleted_after == Some(draft.events.len());
        let fields = (!is_deleted).then_some(fields);
        let before = &draft.baseline.indexed;
        let unsent = self.carried.lock().take_unsent_indexes();
        let outdated = self.carried.lock().take_outdated_indexes();
        for index in self.env.options.indexes() {
            let value = fields.map_or(Ok(None), |fields| index.compute(fields))?;
            // This comes first, so that adding an index does not block a grain whose value is too long.
            let is_unchanged = before.iter().any(|it| it.0 == index.name && it.1 == value);
            if is_unchanged && !unsent.contains(&index.name) {
                if outdated.contains(&index.name) {
                    // The grain already has the value, so refusing a claim would only block its writes.
                    let change = value.map_or(IndexChange::Remove, IndexChange::Set);
                    changes.change_index(index.name, change);
                }
                continue;
            }
            let change = index.change_to(index.check_length(value)?);
            if matches!(change, IndexChange::Claim(_)) && !draft.can_be_undone {
                return Err(rejected(format!(
                    "a lifecycle hook cannot claim a value of the unique index `{}`; set it in a handler",
                    index.name
                )));
            }
            changes.change_index(index.name, change);
        }
        Ok(())
    }

    /// Moves the changed values into the write. It lists the unchanged indexes too, because the store
    /// marks any other as stale.
    pub(crate) fn list_indexes(&self, submission: &mut Submission) {
        let Submission { write, indexes, .. } = submission;
        if write.snapshot.is_none() && write.events.is_empty() {
            return;
        }
        for index in self.env.options.indexes() {
            if !index.is_optional || maintains_optional(&self.env.system, &self.env.id.kind) {
                let change = indexes.remove(index.name).unwrap_or(IndexChange::Keep);
                write.indexes.push(index.update(change));
            }
        }
    }
}
