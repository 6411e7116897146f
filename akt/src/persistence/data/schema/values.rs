//! Finds the stored values of an entity that the running code would misread.

use super::record::PossibleRename;
use crate::actor::{StoreErrorKind, StoredSchema};
use crate::persistence::data::collections::StoredCollection;
use crate::persistence::data::{DataError, StoredEntity, read};
use crate::persistence::format;
use crate::persistence::generations::entry_store;
use crate::persistence::store::{Activation, PageLimit, Record, RecordRange, Snapshot};
use crate::wire::{NamedError, NamedReader, UnknownFields, is_well_formed, read_noting_missing};

/// Why a well-formed value does not fit its type.
#[derive(Debug, thiserror::Error)]
pub(super) enum Mismatch {
    #[error("{0}")]
    Undecodable(NamedError),
    #[error(
        "`{old}` is stored, but the code has `{new}` instead; put `#[rename_from = \"{old}\"]` on \
         `{new}`, or give the value up with `drop_fields(\"{old}\")`"
    )]
    Renamed { old: String, new: String },
}

pub(super) struct ValueCheck {
    pub(super) schema: StoredSchema,
    pub(super) renames: Vec<PossibleRename>,
    /// The store does not show what has changed, so any field may have been renamed.
    pub(super) suspects_all: bool,
    /// Otherwise, only the first and the last page of a collection are read.
    pub(super) reads_all_entries: bool,
}

impl ValueCheck {
    /// Describes the first value of `entity` that does not fit.
    pub(super) async fn run(&self, entity: &StoredEntity) -> Result<Option<String>, DataError> {
        let row = entity.row().await?;
        if let Some(problem) = self.state(entity, &row.snapshot).await? {
            return Ok(Some(problem));
        }
        if entity.kind.types.options().has_collections {
            let mut replica = entity.load(&row, row.snapshot.event).await?;
            let collections = StoredCollection::all(replica.grain.fields());
            for collection in &collections {
                if let Some(problem) = self.entries(entity, collection).await? {
                    return Ok(Some(problem));
                }
            }
        }
        self.events(entity, &row).await
    }

    async fn entries(
        &self,
        entity: &StoredEntity,
        collection: &StoredCollection,
    ) -> Result<Option<String>, DataError> {
        let Some(prefix) = &collection.prefix else {
            return Ok(None);
        };
        let store = entry_store(entity.kind.store().await?)?;
        let mut next = Some(RecordRange::with_prefix(entity.id.clone(), prefix));
        while let Some(range) = next {
            let page = read(store.range(range.clone())).await?;
            let problem = page
                .records
                .iter()
                .find_map(|entry| self.entry(collection, entry));
            if problem.is_some() || range.is_reversed {
                return Ok(problem);
            }
            next = range.after(&page).map(|rest| RecordRange {
                is_reversed: !self.reads_all_entries,
                ..rest
            });
        }
        Ok(None)
    }

    fn entry(&self, collection: &StoredCollection, entry: &Record) -> Option<String> {
        let name = collection.name;
        let Some(key) = collection.key_text(entry) else {
            return Some(format!("`{name}` has a key that does not fit its type"));
        };
        let mut decode = collection.types.read;
        let mismatch = self.compare(&entry.data, &mut decode)?;
        let key = if collection.is_redacted { "…" } else { &key };
        Some(format!("{name}[{key}]: {mismatch}"))
    }

    async fn state(
        &self,
        entity: &StoredEntity,
        snapshot: &Snapshot,
    ) -> Result<Option<String>, DataError> {
        let Some(state) = &snapshot.state else {
            return Ok(None);
        };
        let mut replica = entity.replica()?;
        let fields = replica.grain.fields();
        let initial = format::encode_state(fields)?;
        let mismatch = self.compare(state, &mut |input| fields.load(input));
        if entity.is_event_sourced() {
            let store = entity.kind.store().await?;
            let snapshots = entity
                .snapshots(&replica.carried)
                .with_initial(Some(&initial));
            match snapshots.load(store, snapshot, fields).await {
                // The snapshot was rebuilt from the events, so it need not fit.
                Ok(0) if snapshot.event > 0 => return Ok(None),
                Err(error) if error.is_transient() => return Err(error.unwritten().into()),
                Err(error) if error.kind() == StoreErrorKind::Config => {
                    return Ok(Some(error.detail().to_string()));
                }
                _ => {}
            }
        }
        Ok(mismatch.map(|mismatch| format!("state: {mismatch}")))
    }

    async fn events(
        &self,
        entity: &StoredEntity,
        row: &Activation,
    ) -> Result<Option<String>, DataError> {
        let covered = row.snapshot.event;
        let Some(mut decode) = self.schema.read_event else {
            let problem = "it has stored events, but the code does not declare `events`";
            return Ok((row.last_event > covered).then(|| problem.to_owned()));
        };
        let store = entity.kind.store().await?;
        // A program may drop the support for events that a snapshot covers, since reading one then
        // fails. A renamed field would go unnoticed in a replay or a projection.
        let mut after = if self.renames.is_empty() && !self.suspects_all {
            covered
        } else {
            0
        };
        while after < row.last_event {
            let page = read(store.event_page(&entity.id, after, PageLimit::DEFAULT)).await?;
            after = page.last().map_or(u64::MAX, |event| event.number);
            for event in page {
                match self.compare(&event.data, &mut decode) {
                    Some(Mismatch::Undecodable(_)) if event.number <= covered => {}
                    Some(found) => return Ok(Some(format!("event {}: {found}", event.number))),
                    None => {}
                }
            }
        }
        Ok(None)
    }

    pub(super) fn compare(
        &self,
        stored: &[u8],
        decode: &mut dyn FnMut(&mut NamedReader<'_>) -> Result<(), NamedError>,
    ) -> Option<Mismatch> {
        // No release can read a damaged or erased value, so it says nothing about this one.
        let value = format::payload(stored).ok()?;
        let missing = match read_noting_missing(value, decode) {
            Ok(missing) => missing,
            // Some references resolve only on a running node.
            Err(error) if error.is_in_address() || !is_well_formed(value) => return None,
            Err(error) => return Some(Mismatch::Undecodable(error)),
        };
        if missing.is_empty() {
            return None;
        }
        let unknown = UnknownFields::read(value, decode).ok()??.into_names();
        let mut renames = self.renames.iter().filter(|it| missing.contains(&it.new));
        let exact = renames.clone().find(|it| unknown.contains(&it.old));
        // A grain that was not written since an earlier rename still has the name from before it.
        let old = exact.map(|it| &it.old).or(unknown.first())?;
        let new = exact.or(renames.next()).map(|it| &it.new);
        let new = new.or(missing.first().filter(|_| self.suspects_all))?;
        Some(Mismatch::Renamed {
            old: old.clone(),
            new: new.clone(),
        })
    }
}
