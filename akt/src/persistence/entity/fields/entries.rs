//! Writes the entries of [collections](crate::persistence::collections), and gives up old ones.
//!
//! A generation of entries is in use as long as the stored state has its prefix. Comparing the
//! prefixes of successive states therefore covers `clear`, assignments, swaps, `delete_state` and
//! dropped fields alike.

use std::mem::take;

use bytes::Bytes;

use super::FieldCodec;
use crate::actor::step::output::{Output, Verdict};
use crate::actor::step::{Access, StepNumber};
use crate::actor::{StoreError, StoreErrorKind, StoredState};
use crate::base::limits::{DURABLE_PENDING_BYTES, STORE_PAGE_BYTES};
use crate::persistence::collections::{
    CollectionField, KeyState, StepEntries, fields_of, is_header, mark_if_in_use, prefixes_in,
};
use crate::persistence::entity::proto::{Changes, Draft, Encoded};
use crate::persistence::jobs::generations::deletion_task;
use crate::persistence::records::format::{self, rejected};
use crate::persistence::store::{Record, Snapshot};
use crate::wire::inspect::{Composite, Field};

/// The name of the notes that hold the headers of an unfinished migration.
const MIGRATION_NOTE: &str = "akt.migration";

pub(crate) fn detached() -> StoreError {
    rejected("a collection that is moved out of its field can only be used by the same handler")
}

fn staged_bytes(collections: &[CollectionField]) -> Result<usize, StoreError> {
    collections.iter().map(|it| it.raw.staged_bytes()).sum()
}

fn take_staged(collections: &[CollectionField], step: StepNumber) -> Vec<StepEntries> {
    collections
        .iter()
        .filter_map(|it| it.raw.take_staged(step))
        .collect()
}

fn parse(snapshot: &Snapshot) -> Option<Composite<'_>> {
    Composite::parse(format::payload(snapshot.state.as_ref()?).ok()?)
}

/// Returns `old` with the headers of `new` as notes, which no reader takes for fields.
fn with_headers_of(old: &Snapshot, new: &Snapshot) -> Option<Snapshot> {
    let mut notes: Vec<Field<'_>> = parse(new)?.fields;
    notes.retain(|field| is_header(field.value));
    for note in &mut notes {
        note.names = MIGRATION_NOTE;
    }
    let mut state = format::from_payload(&parse(old)?.with_notes(&notes));
    mark_if_in_use(&mut state);
    Some(Snapshot {
        state: Some(state),
        event: old.event,
    })
}

impl FieldCodec<'_> {
    pub(crate) fn has_generation(&self, prefix: &Bytes) -> bool {
        self.carried.lock().generations().contains(prefix)
    }

    /// Adds the changed entries to a step. The state must be encoded afterwards.
    pub(super) fn stage_entries(
        &self,
        fields: &dyn StoredState,
        draft: &Draft,
        encoded: &mut Encoded,
    ) -> Result<(), StoreError> {
        if !self.env.options.has_collections
            || draft.access == Access::Read
            || draft.deleted_after.is_some()
        {
            return Ok(());
        }
        let collections = fields_of(fields);
        let mut prefixes = collections.iter().filter_map(|it| it.raw.prefix());
        if !prefixes.all(|prefix| self.has_generation(&prefix)) {
            return Err(detached());
        }
        if staged_bytes(&collections)? == 0 {
            return Ok(());
        }
        // Initial and migrated entries are no reason for a hook to write.
        let before = &draft.baseline.encoded;
        if before.is_some() && *before == format::encode_state(fields).ok() {
            return Ok(());
        }
        let taken = take_staged(&collections, draft.number);
        for entries in &taken {
            for change in &entries.changes {
                self.add_entry(&mut encoded.changes, &entries.prefix, change);
            }
        }
        if draft.bytes + encoded.changes.bytes() > DURABLE_PENDING_BYTES {
            return Err(StoreError::too_large(format!(
                "one handler's entries and messages exceed {DURABLE_PENDING_BYTES} bytes"
            )));
        }
        // After any other outcome, the fields are replaced.
        let confirm = move |verdict: Verdict| {
            if verdict.is_ok() {
                taken.into_iter().for_each(StepEntries::confirm);
            }
        };
        encoded.confirmation = Some(Output::Run(Box::new(confirm)));
        Ok(())
    }

    /// Fails if a step has moved a value between entries, or between an entry and the state, and has left its set
    /// unknown fields behind.
    pub(super) fn check_moved_values(
        &self,
        fields: &dyn StoredState,
        changes: &Changes,
    ) -> Result<(), StoreError> {
        let mut departed = self.carried.lock().take_departed();
        for collection in fields_of(fields) {
            departed.append(collection.raw.take_departed());
        }
        if departed.is_empty() {
            return Ok(());
        }
        let state = changes.snapshot().and_then(|it| it.state.as_ref());
        let entries = changes
            .record_names()
            .filter_map(|name| changes.record(name));
        let entries = entries.map(|record| &record.data);
        let written = entries
            .chain(state)
            .filter_map(|it| format::payload(it).ok());
        let checked = departed.check_absent_from(written);
        checked.map_err(|lost| StoreError::new(StoreErrorKind::NewerRelease, lost))
    }

    fn add_entry(&self, changes: &mut Changes, prefix: &[u8], change: &KeyState) {
        let name = Bytes::from([prefix, &*change.key].concat());
        match &change.value {
            Some(value) => changes.put(Record {
                entity: self.env.id.clone(),
                name,
                data: value.clone(),
                due: None,
            }),
            None => changes.delete(name),
        }
    }

    /// Notes the generations in the snapshot of `changes`, and adds the tasks that delete the others.
    pub(crate) fn drop_generations(&self, changes: &mut Changes) {
        let mut carried = self.carried.lock();
        let may_have_any = self.env.options.has_collections || !carried.generations().is_empty();
        let Some(snapshot) = changes.snapshot().filter(|_| may_have_any) else {
            return;
        };
        let kept = snapshot.state.as_deref().map(prefixes_in);
        let kept = kept.unwrap_or_default();
        for old in carried.generations() {
            if !kept.contains(old) {
                changes.put(deletion_task(&self.env.id, old));
                self.env.journal.start_expiry(&self.env.system);
            }
        }
        carried.set_generations(kept);
    }

    /// Completes the load of an entity with collections.
    ///
    /// The entries of a migrated `Vec` or map normally join the next write. If they are too many for
    /// that, they are written here, in pages. The old state stays valid until the last one, and names
    /// their generations meanwhile, so that the next write deletes those of an interrupted attempt.
    pub(crate) async fn open_collections<F: Future<Output = Result<(), StoreError>>>(
        &self,
        stored: &Snapshot,
        fields: &mut dyn StoredState,
        write: impl Fn(Changes) -> F,
    ) -> Result<(), StoreError> {
        self.env.journal.start_expiry(&self.env.system);
        let collections = fields_of(fields);
        if staged_bytes(&collections)? <= STORE_PAGE_BYTES || stored.state.is_none() {
            return Ok(());
        }
        let taken = take_staged(&collections, StepNumber::NONE);
        let migrated = self.snapshots().complete(Snapshot {
            state: format::encode_changed_state(fields, None)?,
            event: stored.event,
        })?;
        let mut page = Changes::default();
        page.set_snapshot(with_headers_of(stored, &migrated));
        for entries in &taken {
            for change in &entries.changes {
                self.add_entry(&mut page, &entries.prefix, change);
                if page.bytes() >= STORE_PAGE_BYTES {
                    write(take(&mut page)).await?;
                }
            }
        }
        page.set_snapshot(Some(migrated));
        let unsent = self.carried.lock().take_unsent_indexes();
        for index in self.env.options.indexes() {
            if unsent.contains(&index.name) {
                let change = index.change_to(index.value(fields)?);
                page.change_index(index.name, change);
            }
        }
        write(page).await?;
        taken.into_iter().for_each(StepEntries::confirm);
        Ok(())
    }
}
