//! Reports a durable actor that starts empty while another kind has data at its path.
//!
//! Unlike grains, durable actors are not registered, so a node cannot tell at its start that a
//! stored kind is unused. The path stays the same in a rename, which makes it the only evidence.
//!
//! Any type may be spawned at a path that another has used, so that is only a warning. But if the two
//! differ only in their type arguments, the load can be refused.

use std::collections::BTreeMap;
use std::pin::pin;
use std::sync::Arc;

use futures_util::future::select;
use parking_lot::Mutex;

use super::journal::{Journal, bounded};
use super::store::{EntityId, InspectableStore};
use super::{StoreError, StoreErrorKind, instantiations};
use crate::dispatch::task;
use crate::system::ActorSystem;

/// How many new actors of a kind are checked, each with one read for each stored kind. After a
/// rename every actor is new, so the first few are enough.
const CHECKS_PER_KIND: usize = 16;

#[derive(Default)]
pub(super) struct RenameChecks {
    /// The number of checks so far, by kind.
    counts: Mutex<BTreeMap<Arc<str>, usize>>,
    /// The other instantiations of each kind, as of its first new actor. Most kinds have none, so
    /// their later actors cost no read.
    instantiations: Mutex<BTreeMap<Arc<str>, Vec<String>>>,
}

impl RenameChecks {
    fn admit(&self, kind: &Arc<str>) -> bool {
        let mut all = self.counts.lock();
        let checks = all.entry(Arc::clone(kind)).or_default();
        *checks = checks.saturating_add(1);
        *checks <= CHECKS_PER_KIND
    }
}

impl Journal {
    /// Fails if an actor that has no stored data has some under other type arguments.
    pub(super) async fn check_for_orphan(&self, actor: &EntityId) -> Result<(), StoreError> {
        let Some(store) = self.connect().await?.store.inspectable() else {
            return Ok(());
        };
        let cache = &self.rename_checks.instantiations;
        let cached = cache.lock().get(&actor.kind).cloned();
        let others = match cached {
            Some(others) => others,
            None => {
                let others = instantiations::others(store, &actor.kind).await?;
                cache.lock().insert(Arc::clone(&actor.kind), others.clone());
                others
            }
        };

        for stored in others {
            if has_data(store, &stored, actor).await? {
                let kind = &actor.kind;
                let advice = instantiations::advice(&stored);
                let detail = format!(
                    "`{kind}` would start empty, but the store has a `{stored}` at its path; \
                     {advice} (if the two are separate actors, give them different names)"
                );
                return Err(StoreError::new(StoreErrorKind::Config, detail));
            }
        }
        Ok(())
    }

    /// Checks an actor that has no stored data, in the background. Warns once for each kind.
    pub(super) fn check_for_rename(self: &Arc<Self>, system: &ActorSystem, actor: &EntityId) {
        if !self.rename_checks.admit(&actor.kind) {
            return;
        }
        let runtime = system.runtime();
        let journal = Arc::clone(self);
        let system = system.clone();
        let actor = actor.clone();
        task::spawn_on(runtime, async move {
            let check = Box::pin(async {
                match journal.other_kind_at(&actor).await {
                    Ok(Some(other)) => warn(&system, &actor, &other),
                    Ok(None) => {}
                    Err(error) => tracing::debug!(%error, "skipped the check for a renamed actor"),
                }
            });
            select(pin!(system.terminated()), check).await;
        });
    }

    /// Returns another kind that has data under the key of `actor`.
    async fn other_kind_at(&self, actor: &EntityId) -> Result<Option<String>, StoreError> {
        let Some(store) = self.connect().await?.store.inspectable() else {
            return Ok(None);
        };
        for kind in bounded(store.kinds()).await? {
            if *kind == *actor.kind {
                continue;
            }
            if has_data(store, &kind, actor).await? {
                return Ok(Some(kind));
            }
        }
        Ok(None)
    }
}

/// Returns `true` if `kind` has data under the key of `actor`.
async fn has_data(
    store: &dyn InspectableStore,
    kind: &str,
    actor: &EntityId,
) -> Result<bool, StoreError> {
    let rows = bounded(store.list(kind, &actor.key, 1)).await?;
    Ok(rows.iter().any(|row| row.key == actor.key && row.exists()))
}

fn warn(system: &ActorSystem, actor: &EntityId, other: &str) {
    if system.is_first_warning("renamed actor", &actor.kind) {
        tracing::warn!(
            actor.path = ?String::from_utf8_lossy(&actor.key),
            kind = &*actor.kind,
            stored_as = ?other,
            "a durable actor started empty, but the store has data of another kind at its path; if \
             the type was renamed, set `exact_name` to the old name"
        );
    }
}
