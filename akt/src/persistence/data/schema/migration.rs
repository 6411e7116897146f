//! Tracks which fields every stored value of a kind has, so that a start need not read them all to know.
//!
//! A field that replaces another is computed when a grain is activated. Until `akt data migrate` has saved the
//! idle grains, the old field is their only copy of the value.

use std::collections::BTreeSet;

use super::record::SchemaRecord;
use super::recorded;
use super::removal::DeclaredFields;
use crate::actor::StoreError;
use crate::persistence::data::StoredKind;
use crate::persistence::identity::field_names::{Evidence, PossibleRename};
use crate::persistence::identity::record::{begin_write, commit};
use crate::wire::differences::Replaced;

/// Each field is `Owner::name`. This is part of the stored format.
#[derive(Clone, PartialEq, Eq)]
pub(super) struct Migration {
    /// The fields that every release has had since the last migration, or since the first start.
    pub(super) complete: BTreeSet<String>,
    /// The fields that a release has started without since then, as in a rollback. It has kept their
    /// values, but has not updated them.
    pub(super) stale: BTreeSet<String>,
}

impl Migration {
    pub(super) fn complete(fields: BTreeSet<String>) -> Self {
        Self {
            complete: fields,
            stale: BTreeSet::new(),
        }
    }
}

impl SchemaRecord {
    fn declares(&self, path: &str) -> bool {
        let fields = self.last_started.as_ref();
        fields.is_some_and(|fields| fields.contains_key(path))
    }

    /// Returns the fields of the release that has started last, which `current` lacks.
    fn lost_fields<'a>(&'a self, current: &'a Self) -> impl Iterator<Item = &'a String> {
        let before = self.last_started.iter().flat_map(|fields| fields.keys());
        before.filter(|path| !current.declares(path))
    }

    pub(super) fn migration_after_start_of(&self, current: &Self) -> Migration {
        let mut migration = self.migration.clone();
        migration.complete.retain(|path| current.declares(path));
        // A field that is dropped or renamed is among the former names, and is not left as it was.
        let lost = self.lost_fields(current);
        let kept = lost.filter(|path| !current.all.fields.has_former_name(path));
        migration.stale.extend(kept.cloned());
        migration
    }

    /// Pairs each field that `current` deletes without a declaration with those that may replace it,
    /// and that some values may still lack.
    pub(super) fn unmigrated_pairs(&self, current: &Self) -> Vec<PossibleRename> {
        let before = self.last_started.iter().flat_map(|fields| fields.keys());
        let added: Vec<_> = before
            .filter(|path| current.declares(path) && !self.migration.complete.contains(*path))
            .filter_map(|path| path.rsplit_once("::"))
            .collect();
        let lost = self.lost_fields(current);
        let deleted = lost.filter(|path| !current.all.fields.has_former_name(path));

        let mut pairs = Vec::new();
        for (owner, old) in deleted.filter_map(|path| path.rsplit_once("::")) {
            for (_, new) in added.iter().filter(|(other, _)| *other == owner) {
                pairs.push(PossibleRename {
                    owner: owner.to_owned(),
                    fields: Replaced {
                        old: old.to_owned(),
                        new: (*new).to_owned(),
                    },
                    evidence: Evidence::Unmigrated,
                });
            }
        }
        pairs
    }
}

impl StoredKind {
    /// Records that the running code has saved every grain.
    pub(crate) async fn record_migration(&self) -> Result<(), StoreError> {
        let kind = self.types.name();
        let store = self.store().await?;
        let declared = DeclaredFields::of(self).is_required;
        let migrated = |record: &SchemaRecord| {
            let mut migration = record.migration.clone();
            migration.complete = declared.keys().cloned().collect();
            migration.stale.retain(|path| !declared.contains_key(path));
            migration
        };
        let Some(record) = recorded(store, kind).await? else {
            return Ok(());
        };
        if migrated(&record) == record.migration {
            return Ok(());
        }

        let write = begin_write(store, kind, |stored| {
            let latest = stored.as_deref().and_then(SchemaRecord::decode);
            let mut record = latest.unwrap_or(record);
            record.migration = migrated(&record);
            record.encode()
        });
        commit(store, vec![write.await?]).await
    }
}
