//! Warns if a durable kind may have been renamed, which leaves its data under the old name.
//!
//! The signs are a kind of this node that has nothing stored, and stored grains of a kind that no
//! member hosts.

use std::sync::Arc;

use crate::actor::{ActorPath, StoreError};
use crate::base::limits::STORE_PAGE;
use crate::grain::service::Service;
use crate::persistence::journal::{Journal, bounded};
use crate::persistence::store::ListedEntity;
use crate::wire::KindId;

/// The prefix of the kinds that akt stores for its own use.
const INTERNAL: &str = "akt.";

/// How this node's durable kinds differ from those in the store.
#[derive(Default)]
struct Mismatch {
    /// Registered here, but not stored.
    empty: Vec<&'static str>,
    /// Stored, but not registered here.
    unregistered: Vec<String>,
}

/// Logs at most one warning. `kinds` are the durable kinds that this node hosts.
pub(super) async fn check(service: Arc<Service>, kinds: Vec<&'static str>) {
    let coordinator = service.coordinator();
    let journal = Journal::of(coordinator.cluster.system());
    // The store is read at once, because the first write under the new name hides the rename.
    let mismatch = match bounded(compare(&journal, &kinds)).await {
        Ok(mismatch) => mismatch,
        Err(error) => return tracing::debug!(%error, "skipped the check for renamed kinds"),
    };
    // In a rolling upgrade, the old name has a host until the last old node has left.
    while !mismatch.unregistered.is_empty() {
        let view = coordinator.barrier().await;
        let has_host = |kind: &String| view.layout.placements.of(KindId::of(kind)).is_some();
        let unregistered = mismatch.unregistered.iter();
        let unhosted: Vec<_> = unregistered.filter(|kind| !has_host(kind)).collect();
        let knows_hosts = !view.is_withdrawn && !coordinator.cluster.is_leaving();
        if knows_hosts && !unhosted.is_empty() {
            return tracing::warn!(
                ?unhosted,
                empty = ?mismatch.empty,
                "the store has grains of a kind that no node hosts, and had none of a kind that \
                 this node hosts; if a type or package was renamed, keep its data with \
                 `#[grain(name = \"<old name>\")]`"
            );
        }
        coordinator.changed(view.epoch).await;
    }
}

/// Finds no mismatch if all of `kinds` are stored, or if the store cannot list its kinds.
async fn compare(journal: &Journal, kinds: &[&'static str]) -> Result<Mismatch, StoreError> {
    let mut mismatch = Mismatch::default();
    let Some(store) = journal.connect().await?.store.inspectable() else {
        return Ok(mismatch);
    };
    let stored = store.kinds().await?;
    let is_empty = |kind: &&str| !kind.starts_with(INTERNAL) && !stored.iter().any(|it| it == kind);
    mismatch.empty = kinds.iter().copied().filter(is_empty).collect();
    if mismatch.empty.is_empty() {
        return Ok(mismatch);
    }
    for kind in stored {
        if kind.starts_with(INTERNAL) || kinds.contains(&kind.as_str()) {
            continue;
        }
        let page = store.list(&kind, &[], STORE_PAGE).await?;
        if page.iter().any(is_stored_grain) {
            mismatch.unregistered.push(kind);
        }
    }
    Ok(mismatch)
}

/// A purged grain keeps its row. A durable actor has its path as its key, and needs no registration.
fn is_stored_grain(entity: &ListedEntity) -> bool {
    entity.exists() && !entity.key.starts_with(ActorPath::USER.as_bytes())
}
