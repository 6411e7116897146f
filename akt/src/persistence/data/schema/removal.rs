//! Reports a field that a release drops while the release before it still needs the field.
//!
//! The previous release needs it if it cannot decode a value without it, or if it has yet to copy it to
//! another field. akt cannot see such a copy, but a value that lacks a field of that release shows that
//! the release has never saved it.

use std::collections::{BTreeMap, BTreeSet};

use bytes::Bytes;

use super::names::owner_name;
use super::record::SchemaRecord;
use super::{Extent, MIN_CHECKED};
use crate::actor::{StoreError, StoreErrorKind};
use crate::base::text::Sanitized;
use crate::persistence::data::{DataError, StoredEntity, StoredKind};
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
    kept: Vec<String>,
}

impl StoredKind {
    /// Fails a complete check. A starting node only warns, because it reads all values correctly, and
    /// because the field that a value lacks may have nothing to do with the dropped one.
    pub(super) async fn check_removals(
        &self,
        earlier: Option<&SchemaRecord>,
        extent: Extent,
    ) -> Result<(), StoreError> {
        let Some(earlier) = earlier else {
            return Ok(());
        };
        let Some(problem) = self.removal_problem(earlier, extent).await? else {
            return Ok(());
        };
        let kind = self.types.name();
        if matches!(extent, Extent::Changes { .. }) {
            tracing::warn!(kind, problem = %Sanitized(&problem), "a field is dropped too early, and each write removes it");
            return Ok(());
        }
        let detail = format!(
            "`{kind}` drops a field too early: {problem} (to pass anyway, set AKT_ACCEPT_SCHEMA={kind})"
        );
        Err(StoreError::new(StoreErrorKind::Config, detail))
    }

    async fn removal_problem(
        &self,
        earlier: &SchemaRecord,
        extent: Extent,
    ) -> Result<Option<String>, StoreError> {
        let current = DeclaredFields::of(self);
        let previous = match &earlier.last_started {
            Some(fields) => fields.keys().cloned().collect(),
            None if earlier.all.fields.0.is_empty() => earlier.state.fields.paths(),
            None => earlier.all.fields.paths(),
        };
        let (dropped, kept) = previous
            .into_iter()
            .partition(|path| current.dropped.contains(path));
        let removal = Removal { dropped, kept };

        for field in &removal.dropped {
            match &earlier.last_started {
                Some(is_required) if is_required.get(field) == Some(&true) => {
                    return Ok(Some(format!(
                        "the previous release cannot read a value without `{field}`; \
                         first deploy a release that gives it a `#[default]`"
                    )));
                }
                Some(_) => {}
                None => tracing::warn!(
                    kind = self.types.name(),
                    field,
                    "cannot tell whether the previous release has a default for a dropped field; a rollback needs one"
                ),
            }
        }
        // An event-sourced grain replays its history if its snapshot lacks a field.
        if removal.dropped.is_empty() || self.types.options().has_events {
            return Ok(None);
        }
        self.find_unmigrated(&removal, extent).await
    }

    async fn find_unmigrated(
        &self,
        removal: &Removal,
        extent: Extent,
    ) -> Result<Option<String>, StoreError> {
        let mut checked = 0;
        let mut next = Some(Bytes::new());
        while let Some(from) = next {
            let mut page = self.rows(&from).await?;
            page.items.retain(super::ListedEntity::exists);
            next = page.next;
            for row in page.items {
                if extent.is_late() && checked >= MIN_CHECKED {
                    return Ok(None);
                }
                checked += 1;
                match removal
                    .unmigrated_value(&self.entity(row.key), extent)
                    .await
                {
                    Ok(Some(problem)) => return Ok(Some(problem)),
                    Err(DataError::Store(error)) if error.is_transient() => return Err(error),
                    // The check of the values has judged those that do not decode.
                    Ok(None) | Err(_) => {}
                }
            }
        }
        Ok(None)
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
                if let Some(old) = first_among(&value.dropped, &self.dropped)
                    && let Some(new) = first_among(&value.missing, &self.kept)
                {
                    return Ok(Some(format!(
                        "{} has `{old}`, but not yet `{new}`; run `akt data migrate` on the previous release",
                        entity.path()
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
