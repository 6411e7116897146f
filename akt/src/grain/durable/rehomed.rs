//! Reports stored grains whose home is another datacenter, as a changed `home` function leaves them.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;

use super::hosts;
use crate::actor::StoreError;
use crate::base::join::join_all;
use crate::base::limits::STORE_TIMEOUT;
use crate::base::time;
use crate::grain::client::Links;
use crate::grain::service::Service;
use crate::persistence::data::{Page, StoredKind};
use crate::system::ActorSystem;
use crate::wire::KindId;

/// Keeps the check from competing with the grains for the store.
const PAGE_INTERVAL: Duration = Duration::from_secs(1);

/// Reads the keys of each kind that has a home, and logs at most one warning for it.
pub(super) async fn check(service: Arc<Service>, links: Arc<Links>) {
    let system = service.coordinator().cluster.system();
    let mut kinds = super::stored_kinds(&service);
    kinds.retain(|kind| links.has_home(KindId::of(kind.types.name())));
    join_all(kinds.iter().map(|kind| check_kind(system, &links, kind))).await;
}

async fn check_kind(system: &ActorSystem, links: &Links, kind: &StoredKind) {
    let mut from = Bytes::new();
    loop {
        let Page { items: homes, next } = match foreign_homes(system, links, kind, &from).await {
            Ok(page) => page,
            Err(error) if error.is_transient() => {
                time::sleep(STORE_TIMEOUT).await;
                continue;
            }
            Err(error) => return tracing::debug!(%error, "skipped the check for changed homes"),
        };
        if !homes.is_empty() {
            return tracing::warn!(
                kind = kind.types.name(),
                homes = ?BTreeSet::from_iter(homes),
                "the store has grains whose home is another datacenter; unless that datacenter \
                 shares this store, move their data there or restore the `home` function"
            );
        }
        let Some(next) = next else { return };
        from = next;
        time::sleep(PAGE_INTERVAL).await;
    }
}

/// Returns the foreign homes of a page of grains, except those that are known to use this store.
async fn foreign_homes(
    system: &ActorSystem,
    links: &Links,
    kind: &StoredKind,
    from: &[u8],
) -> Result<Page<String, Bytes>, StoreError> {
    let id = KindId::of(kind.types.name());
    let page = kind.rows(from).await?;
    let mut homes: Vec<String> = page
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
    Ok(Page {
        items: homes,
        next: page.next,
    })
}
