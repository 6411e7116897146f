//! Refuses a field that a release drops while the release before it still needs the field.
//!
//! The previous release needs it if it cannot decode a value without it, or if it has yet to copy it to
//! another field. akt cannot see such a copy, but a value that lacks a field of that release shows that
//! the release has never saved it. Where the values do not tell, the record of [migrations](super::migration) does.

use std::collections::{BTreeMap, BTreeSet};

use bytes::Bytes;

use super::record::SchemaRecord;
use super::{Extent, MIN_CHECKED, Scan};
use crate::actor::StoreError;
use crate::persistence::data::{DataError, StoredEntity, StoredKind};
use crate::persistence::identity;
use crate::persistence::identity::field_names::owner_name;
use crate::wire::{Member, WireType};

/// The fields of a kind's state, events and tasks, each as `Owner::name`.
#[derive(Default)]
pub(crate) struct DeclaredFields {
    /// Whether each field lacks a default. This is part of the stored format.
    pub(super) is_required: BTreeMap<String, bool>,
    dropped: BTreeSet<String>,
}

fn has_name(path: &str, name: &str) -> bool {
    path.rsplit("::").next() == Some(name)
}

impl DeclaredFields {
    pub(crate) fn of(kind: &StoredKind) -> Self {
        let schema = kind.types.schema();
        let owner = owner_name("Self", schema.version);
        let mut fields = Self::default();
        fields.add_dropped(&owner, &schema.dropped);
        for (name, ty) in &schema.types {
            fields.add(&owner, name, !schema.optional.contains(name));
            fields.add_type(*ty);
        }
        let tasks = kind.task_types().into_values().map(|task| task.wire_type);
        for ty in tasks.chain(schema.event_type) {
            fields.add_type(ty);
        }
        // `drop_fields` does not apply to a variant that has such a field.
        fields
            .dropped
            .retain(|path| !fields.is_required.contains_key(path));
        fields
    }

    pub(crate) fn contains_name(&self, name: &str) -> bool {
        self.is_required.keys().any(|path| has_name(path, name))
    }

    fn add(&mut self, owner: &str, name: &str, is_required: bool) {
        // The instances of a generic type share their name.
        *self
            .is_required
            .entry(format!("{owner}::{name}"))
            .or_default() |= is_required;
    }

    fn add_dropped(&mut self, owner: &str, names: &[&str]) {
        self.dropped
            .extend(names.iter().map(|name| format!("{owner}::{name}")));
    }

    fn add_type(&mut self, root: WireType) {
        for message in root.messages() {
            let type_name = owner_name(&message.name, message.version.unwrap_or(1));
            let mut owner = type_name.clone();
            let mut variant = "";
            self.add_dropped(&owner, &message.dropped);
            for (position, member) in message.members.iter().enumerate() {
                match member {
                    Member::Variant(name) => {
                        variant = name;
                        owner = format!("{type_name}::{name}");
                        self.add_dropped(&owner, &message.dropped);
                    }
                    Member::Field(name, _) => {
                        let mut annotations = message.annotations.iter();
                        let has_default = message.implicit_defaults.contains(&position)
                            || annotations.any(|it| {
                                it.has_default && it.variant == variant && it.field == name
                            });
                        self.add(&owner, name, !has_default);
                    }
                }
            }
        }
    }
}

/// The fields of the previous release, each as `Owner::name`.
struct Removal {
    /// Those that the running code drops.
    dropped: Vec<String>,
    /// Those that the running code has too, and that have a default. Each may replace a dropped one.
    kept: Vec<String>,
    /// One of those, which an older release may have left outdated, in a rollback or during the deploy.
    stale: Option<String>,
}

impl Removal {
    fn between(earlier: &SchemaRecord, current: &DeclaredFields, has_run: bool) -> Self {
        let newest = if earlier.all.fields.0.is_empty() {
            earlier.state.fields.paths()
        } else {
            earlier.all.fields.paths()
        };
        let previous = match &earlier.last_started {
            Some(fields) => fields.keys().cloned().collect(),
            None => newest.clone(),
        };
        let (dropped, mut kept): (Vec<_>, Vec<_>) = previous
            .into_iter()
            .partition(|path| current.dropped.contains(path));
        // The release that has both fields may have been rolled back.
        if dropped.iter().any(|path| newest.contains(path)) {
            kept.extend(newest);
        }
        kept.retain(|path| current.is_required.get(path) == Some(&false));
        let migration = &earlier.migration;
        let is_stale = |path: &&String| {
            migration.stale.contains(*path) || !(has_run || migration.complete.contains(*path))
        };
        Self {
            stale: kept.iter().find(is_stale).cloned(),
            dropped,
            kept,
        }
    }

    /// Describes a dropped field without which the previous release cannot read a value.
    fn required_field(&self, kind: &str, earlier: &SchemaRecord) -> Option<String> {
        let Some(is_required) = &earlier.last_started else {
            tracing::warn!(
                kind,
                fields = ?self.dropped,
                "cannot tell whether the previous release has a default for a dropped field; a rollback needs one"
            );
            return None;
        };
        let mut dropped = self.dropped.iter();
        let field = dropped.find(|path| is_required.get(*path) == Some(&true))?;
        Some(format!(
            "the previous release cannot read a value without `{field}`; \
             first deploy a release that gives it a `#[default]`"
        ))
    }
}

impl StoredKind {
    /// Fails if a write would lose a value that was not migrated, or a field that the previous release requires.
    pub(super) async fn check_removals(
        &self,
        earlier: Option<&SchemaRecord>,
        extent: Extent,
    ) -> Result<(), StoreError> {
        let Some(earlier) = earlier else {
            return Ok(());
        };
        let kind = self.types.name();
        let has_run = earlier.covers(&SchemaRecord::of(self));
        let removal = Removal::between(earlier, &DeclaredFields::of(self), has_run);
        if removal.dropped.is_empty() {
            return Ok(());
        }
        let mut problem = self.migration_problem(earlier, &removal, extent).await?;
        // The start of a schema that has run may be a rollback, or a restart beside an old node.
        let may_be_rollback = has_run && matches!(extent, Extent::Changes { .. });
        if problem.is_none() && !may_be_rollback {
            problem = removal.required_field(kind, earlier);
        }
        problem.map_or(Ok(()), |problem| {
            let problem = format!("`{kind}` drops a field too early: {problem}");
            Err(identity::refusal(
                kind,
                problem,
                "to give the field up anyway",
            ))
        })
    }

    async fn migration_problem(
        &self,
        earlier: &SchemaRecord,
        removal: &Removal,
        extent: Extent,
    ) -> Result<Option<String>, StoreError> {
        // An event-sourced grain replays its history if its snapshot lacks a field.
        if self.types.options().has_events || removal.kept.is_empty() {
            return Ok(None);
        }
        Ok(match self.find_unmigrated(removal, extent).await? {
            Scan::Found(problem) => Some(problem),
            Scan::Complete => None,
            // A rollback to this release must not depend on the size of the store.
            Scan::Partial if earlier.covers(&SchemaRecord::of(self)) => None,
            Scan::Partial => {
                let mut kept = removal.kept.iter();
                let added = kept.find(|path| !earlier.migration.complete.contains(*path));
                added.map(|added| {
                    format!(
                        "the grains were not migrated since `{added}` was added, and a start cannot read \
                         them all; run `akt data migrate` on the previous release"
                    )
                })
            }
        })
    }

    async fn find_unmigrated(&self, removal: &Removal, extent: Extent) -> Result<Scan, StoreError> {
        let mut scan = Scan::Complete;
        let mut checked = 0;
        let mut next = Some(Bytes::new());
        while let Some(from) = next {
            let mut page = self.rows(&from).await?;
            page.items.retain(super::ListedEntity::exists);
            next = page.next;
            for row in page.items {
                if extent.is_late() && checked >= MIN_CHECKED {
                    return Ok(Scan::Partial);
                }
                checked += 1;
                match removal
                    .unmigrated_value(&self.entity(row.key), extent)
                    .await
                {
                    Ok(Some(problem)) => return Ok(Scan::Found(problem)),
                    Err(DataError::Store(error)) if error.is_transient() => return Err(error),
                    // The check of the values has judged those that do not decode.
                    Ok(None) | Err(_) => {}
                }
                if row.has_records && extent.is_late() {
                    scan = Scan::Partial;
                }
            }
        }
        Ok(scan)
    }
}

impl Removal {
    async fn unmigrated_value(&self, entity: &StoredEntity, extent: Extent) -> super::Finding {
        let first_among = |names: &BTreeSet<String>, paths: &[String]| {
            let is_listed = |name: &&String| paths.iter().any(|path| has_name(path, name));
            names.iter().find(is_listed).cloned()
        };
        let mut next = Some(Bytes::new());
        while let Some(from) = next {
            let page = entity.read_dropped(&from).await?;
            for value in page.values() {
                let Some(old) = first_among(&value.dropped, &self.dropped) else {
                    continue;
                };
                let path = entity.path();
                if let Some(new) = first_among(&value.missing, &self.kept) {
                    return Ok(Some(format!(
                        "{path} has `{old}`, but not yet `{new}`; run `akt data migrate` on a release that has both"
                    )));
                }
                if let Some(new) = &self.stale {
                    return Ok(Some(format!(
                        "{path} has `{old}`, and a release without `{new}` has run since the last migration; \
                         run `akt data migrate` on a release that has both"
                    )));
                }
            }
            if extent.is_late() {
                break;
            }
            next = page.next;
        }
        Ok(None)
    }
}
