//! Refuses a kind or a saga that would start empty, because its data is stored under another name.
//!
//! A start counts as a rename if the kind is new to the store, the [program](super::programs) has lost a kind
//! that has data, and the two resemble each other. Once a kind has started or has data, the start that
//! orphaned the other is past, and refusing a restart or a rollback would be an outage.
//!
//! If the same release loses the one kind and gains the other, it is enough that the new type could read any of
//! the data. A kind that was lost earlier is compared with every later kind, so the two must be more alike.
//!
//! A running host of the stored kind is no excuse: that is how the change looks in a rolling deploy, and the
//! callers on the new node would read empty grains at once.

use std::collections::BTreeSet;

use super::programs::{Category, Dropped, Program, Programs};
use super::record::SchemaRecord;
use super::{INTERNAL, has_data, recorded};
use crate::actor::StoreError;
use crate::persistence::data::{StoredKind, read};
use crate::persistence::identity;

impl StoredKind {
    /// Fails if this kind replaces another one that has data.
    pub(crate) async fn check_for_orphans(&self, program: &Program) -> Result<(), StoreError> {
        let kind = self.types.name();
        let store = self.store().await?;
        if recorded(store, kind).await?.is_some() {
            return Ok(());
        }
        let mut others = read(store.kinds()).await?;
        others.retain(|other| !other.starts_with(INTERNAL) && !program.names.contains(other));
        if others.is_empty() || has_data(store, kind).await? {
            return Ok(());
        }

        let programs = Programs::load(store, Category::Kinds).await?;
        let current = SchemaRecord::of(self);
        for stored in others {
            let Some(dropped) = programs.dropped_by(program, &stored) else {
                continue;
            };
            let has_same_name = crate::wire::is_same_type_name(kind, &stored);
            let is_similar = match recorded(store, &stored).await? {
                // Grains with another type of key cannot be these.
                Some(record) if record.key != current.key => false,
                Some(record) => {
                    has_same_name
                        || self.has_similar_fields(&record, &current)
                        || (dropped == Dropped::Now && self.could_read_part(&record, &current))
                }
                None => has_same_name,
            };
            if is_similar && has_data(store, &stored).await? {
                let advice = identity::advice(kind, &stored);
                let problem = format!(
                    "`{kind}` would start empty, and leave the stored data of `{stored}` behind; \
                     {advice}, or move it with `akt store rename`"
                );
                return Err(identity::refusal(kind, problem, "if the kind is new"));
            }
        }
        Ok(())
    }

    /// A release may add or remove fields together with the rename.
    fn has_similar_fields(&self, stored: &SchemaRecord, current: &SchemaRecord) -> bool {
        let before = state_fields(stored);
        let now = state_fields(current);
        // All sagas have the same state, so their inputs and results decide.
        if self.types.embedded().is_some() {
            return !before.is_disjoint(&now)
                && is_nested(&saga_fields(stored), &saga_fields(current));
        }
        let is_renamed = |name: &String| current.all.fields.has_former_name_in(is_state, name);
        stored.state.has_accepted(&current.state)
            || before.iter().any(is_renamed)
            || (!before.is_empty() && !now.is_empty() && is_nested(&before, &now))
    }

    /// Returns `true` if this kind would keep any of the stored data under the stored name.
    fn could_read_part(&self, stored: &SchemaRecord, current: &SchemaRecord) -> bool {
        let shares_a_field = !state_fields(stored).is_disjoint(&state_fields(current));
        if self.types.embedded().is_some() {
            return shares_a_field && !saga_fields(stored).is_disjoint(&saga_fields(current));
        }
        // A kind that is really new has no earlier version to convert.
        let converts = self.types.schema().version > 1;
        let shares_a_message = !message_fields(stored).is_disjoint(&message_fields(current));
        shares_a_field || converts || (self.types.options().has_events && shares_a_message)
    }
}

/// Returns `true` if the sets are equal, or one has some of the other's names and no more.
fn is_nested(first: &BTreeSet<String>, second: &BTreeSet<String>) -> bool {
    first.is_empty() == second.is_empty() && (first.is_subset(second) || second.is_subset(first))
}

fn state_fields(record: &SchemaRecord) -> BTreeSet<String> {
    field_names(&record.state.fields.paths(), is_state)
}

/// Returns the fields of the events and of the other messages in the data, with their owners.
fn message_fields(record: &SchemaRecord) -> BTreeSet<String> {
    let paths = record.state.fields.paths().into_iter();
    paths
        .filter(|path| !path.starts_with("Self::") && !path.starts_with(INTERNAL))
        .collect()
}

fn is_state(owner: &str) -> bool {
    owner == "Self" || owner.starts_with("Self (")
}

/// Returns the fields of the user's types, which the saga's state holds only in encoded form.
fn saga_fields(record: &SchemaRecord) -> BTreeSet<String> {
    let own = record.state.fields.paths();
    let mut paths = record.all.fields.paths();
    paths.retain(|path| !own.contains(path));
    field_names(&paths, |owner| {
        !owner.starts_with(INTERNAL) && !owner.ends_with("()")
    })
}

/// Leaves out the owners, which are renamed with their package, and the positions of unnamed fields.
fn field_names(paths: &[String], includes_owner: fn(&str) -> bool) -> BTreeSet<String> {
    let fields = paths.iter().filter_map(|path| path.rsplit_once("::"));
    fields
        .filter(|(owner, name)| includes_owner(owner) && name.parse::<usize>().is_err())
        .map(|(_, name)| name.to_owned())
        .collect()
}
