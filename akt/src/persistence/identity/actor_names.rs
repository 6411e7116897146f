//! Refuses a durable actor that would start empty while its data is stored under another name.
//!
//! Unlike grains, durable actors are not registered, so a node cannot tell at its start that a
//! stored kind is unused. The path stays the same in a rename, so each new actor is checked when it loads.
//!
//! Any type may be spawned at a path that another has used. So the other kind must also resemble the
//! actor's: it has the same type name, or a field in common.

use std::collections::BTreeMap;
use std::sync::Arc;

use parking_lot::Mutex;

use crate::actor::{ActorPath, StoreError, StoredSchema};
use crate::base::limits::STORE_PAGE;
use crate::persistence::identity;
use crate::persistence::journal::Journal;
use crate::persistence::records::format;
use crate::persistence::store::{EntityId, InspectableStore, bounded};
use crate::system::ActorSystem;
use crate::wire::{inspect, is_same_type_name};

#[derive(Default)]
pub(in crate::persistence) struct RenameChecks {
    /// The stored kinds that resemble each kind, as of its first new actor. Most kinds have none, so
    /// their later actors cost no read.
    similar: Mutex<BTreeMap<Arc<str>, Vec<String>>>,
}

impl Journal {
    /// Fails if an actor that has no stored data has some under another name.
    pub(in crate::persistence) async fn check_for_orphan(
        &self,
        system: &ActorSystem,
        actor: &EntityId,
        describe: fn(&mut StoredSchema),
    ) -> Result<(), StoreError> {
        let kind = &actor.kind;
        let store = &*self.connect().await?.store;
        if identity::is_accepted(system, kind) {
            return Ok(());
        }
        let cache = &self.rename_checks.similar;
        let cached = cache.lock().get(kind).cloned();
        let similar = match cached {
            Some(similar) => similar,
            None => {
                let similar = similar_kinds(store, kind, describe).await?;
                cache.lock().insert(Arc::clone(kind), similar.clone());
                similar
            }
        };

        for stored in similar {
            let rows = bounded(store.list(&stored, &actor.key, 1)).await?;
            if rows.iter().any(|row| row.key == actor.key && row.exists()) {
                let advice = identity::advice(kind, &stored);
                let problem = format!(
                    "`{kind}` would start empty, but the store has a `{stored}` at its path; {advice}"
                );
                let exception = "if the two are separate actors, use another path; or else";
                return Err(identity::refusal(kind, problem, exception));
            }
        }
        Ok(())
    }
}

async fn similar_kinds(
    store: &dyn InspectableStore,
    kind: &str,
    describe: fn(&mut StoredSchema),
) -> Result<Vec<String>, StoreError> {
    let mut schema = StoredSchema::default();
    describe(&mut schema);
    let mut similar = Vec::new();
    for other in bounded(store.kinds()).await? {
        if other == kind || format::is_internal_kind(&other) {
            continue;
        }
        if is_same_type_name(kind, &other) || shares_a_field(store, &other, &schema).await? {
            similar.push(other);
        }
    }
    Ok(similar)
}

/// Compares `schema` with the first stored actor of `kind`.
async fn shares_a_field(
    store: &dyn InspectableStore,
    kind: &str,
    schema: &StoredSchema,
) -> Result<bool, StoreError> {
    let Some(actor) = first_actor(store, kind).await? else {
        return Ok(false);
    };
    let row = bounded(store.read(&actor)).await?.unwrap_or_default();
    let Some(state) = row.snapshot.state else {
        // It has only events so far.
        return Ok(schema.events.is_some());
    };
    let Some(stored) = format::payload(&state).ok().and_then(inspect::composite) else {
        return Ok(false);
    };
    let former = schema.renamed.iter().flat_map(|names| names.split('|'));
    let mut names = schema.fields.keys().copied().chain(former);
    Ok(names.any(|name| stored.field(name).is_some()))
}

pub(super) async fn first_actor(
    store: &dyn InspectableStore,
    kind: &str,
) -> Result<Option<EntityId>, StoreError> {
    let prefix = ActorPath::USER.as_bytes();
    let mut from = prefix.to_vec();
    // One row shows whether this is a kind of grains, whose keys are not paths.
    let mut limit = 1;
    loop {
        let mut page = bounded(store.list(kind, &from, limit)).await?;
        page.retain(|row| row.key.starts_with(prefix));
        if let Some(row) = page.iter().find(|row| row.exists()) {
            return Ok(Some(EntityId::new(kind, row.key.clone())));
        }
        let Some(last) = page.last() else {
            return Ok(None);
        };
        from = [&*last.key, &[0]].concat();
        limit = STORE_PAGE;
    }
}
