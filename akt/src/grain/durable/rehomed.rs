//! Reports stored grains whose home is another datacenter, as a changed `home` function leaves them.

use std::collections::BTreeSet;
use std::sync::Arc;

use super::hosts;
use crate::actor::StoreError;
use crate::base::limits::STORE_TIMEOUT;
use crate::base::time;
use crate::grain::client::Links;
use crate::grain::service::Service;
use crate::persistence::data::StoredKind;
use crate::system::ActorSystem;
use crate::wire::KindId;

/// Samples the first page of each kind that has a home, and logs at most one warning for it.
pub(super) async fn check(service: Arc<Service>, links: Arc<Links>) {
    let system = service.coordinator().cluster.system();
    let mut kinds = super::stored_kinds(&service);
    kinds.retain(|kind| links.has_home(KindId::of(kind.types.name())));
    for kind in kinds {
        let homes = loop {
            match foreign_homes(system, &links, &kind).await {
                Ok(homes) => break homes,
                Err(error) if error.is_transient() => time::sleep(STORE_TIMEOUT).await,
                Err(error) => {
                    return tracing::debug!(%error, "skipped the check for changed homes");
                }
            }
        };
        if !homes.is_empty() {
            tracing::warn!(
                kind = kind.types.name(),
                ?homes,
                "the store has grains whose home is another datacenter; unless that datacenter \
                 shares this store, move their data there or restore the `home` function"
            );
        }
    }
}

/// Returns the homes of the sampled grains, except those that are known to use this store.
async fn foreign_homes(
    system: &ActorSystem,
    links: &Links,
    kind: &StoredKind,
) -> Result<BTreeSet<String>, StoreError> {
    let id = KindId::of(kind.types.name());
    let page = kind.rows(&[]).await?;
    let mut homes: BTreeSet<String> = page
        .items
        .iter()
        .filter(|row| row.exists())
        .filter_map(|row| links.foreign_home(id, &row.key))
        // The name is empty if the function has panicked.
        .filter(|home| !home.is_empty())
        .collect();
    if !homes.is_empty() {
        let sharing = hosts::datacenters(system).await?;
        homes.retain(|home| !sharing.contains(home));
    }
    Ok(homes)
}
