//! Refuses a kind or a saga that would start empty, because its data is stored under another name.
//!
//! A start counts as a rename if the kind is new to the store, the [program](super::programs) has lost a kind
//! that has data, and the two resemble each other. Once a kind has started or has data, the start that
//! orphaned the other is past, and refusing a restart or a rollback would be an outage.
//!
//! A running host of the stored kind is no excuse: that is how the change looks in a rolling deploy, and the
//! callers on the new node would read empty grains at once.

use std::collections::BTreeSet;

use super::programs::{Category, Program, Programs};
use super::record::SchemaRecord;
use super::{INTERNAL, has_data, recorded};
use crate::actor::StoreError;
use crate::persistence::data::{StoredKind, read};
use crate::persistence::identity;

impl StoredKind {
    /// Fails if this kind replaces another one that has data. `is_hosted` looks for a running host of a kind.
    pub(crate) async fn check_for_orphans<F: Future<Output = Result<bool, StoreError>>>(
        &self,
        program: &Program,
        is_hosted: impl Fn(String) -> F,
    ) -> Result<(), StoreError> {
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
            // A program that has fewer kinds, but the same system name, looks like a release that retires the others.
            let is_left = programs.is_left_by(program, &stored)
                || (programs.is_retired(&stored) && is_hosted(stored.clone()).await?);
            if !is_left {
                continue;
            }
            let has_same_name = crate::wire::is_same_type_name(kind, &stored);
            let is_similar = match recorded(store, &stored).await? {
                // Grains with another type of key cannot be these.
                Some(record) if record.key != current.key => false,
                Some(record) => has_same_name || self.has_similar_fields(&record, &current),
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
}

/// Returns `true` if the sets are equal, or one has some of the other's names and no more.
fn is_nested(first: &BTreeSet<String>, second: &BTreeSet<String>) -> bool {
    first.is_empty() == second.is_empty() && (first.is_subset(second) || second.is_subset(first))
}

fn state_fields(record: &SchemaRecord) -> BTreeSet<String> {
    field_names(&record.state.fields.paths(), is_state)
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
