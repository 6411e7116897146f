//! Reports a durable actor that starts empty while another kind has data at its path.
//!
//! Unlike grains, durable actors are not registered, so a node cannot tell at its start that a
//! stored kind is unused. The path stays the same in a rename, which makes it the only evidence.

use std::pin::pin;
use std::sync::Arc;

use futures_util::future::select;
use parking_lot::Mutex;

use super::StoreError;
use super::journal::{Journal, bounded};
use super::store::EntityId;
use crate::base::ordered::OrderedMap;
use crate::dispatch::task;
use crate::system::ActorSystem;

/// How many new actors of a kind are checked, each with one read for each stored kind. After a
/// rename every actor is new, so the first few are enough.
const CHECKS_PER_KIND: usize = 16;

/// The number of checks so far, by kind.
#[derive(Default)]
pub(super) struct RenameChecks(Mutex<OrderedMap<Arc<str>, usize>>);

impl RenameChecks {
    fn admit(&self, kind: &Arc<str>) -> bool {
        let mut all = self.0.lock();
        let checks = all.entry(Arc::clone(kind)).or_default();
        *checks = checks.saturating_add(1);
        *checks <= CHECKS_PER_KIND
    }
}

impl Journal {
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
            let rows = bounded(store.list(&kind, &actor.key, 1)).await?;
            if rows.iter().any(|row| row.key == actor.key && row.exists()) {
                return Ok(Some(kind));
            }
        }
        Ok(None)
    }
}

fn warn(system: &ActorSystem, actor: &EntityId, other: &str) {
    if system.is_first_warning("renamed actor", &actor.kind) {
        tracing::warn!(
            actor.path = ?String::from_utf8_lossy(&actor.key),
            kind = &*actor.kind,
            stored_as = ?other,
            "a durable actor started empty, but the store has data of another kind at its path; if \
             the type was renamed, set `name` to the old name"
        );
    }
}
