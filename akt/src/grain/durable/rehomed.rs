//! Finds stored grains whose home is another datacenter, as a changed `home` function leaves them.
//!
//! Two functions cannot be compared, so every start applies its function to the stored keys. It is refused for
//! those that it reads in time. The running node then reads all keys slowly, and can only warn. `check_schema`
//! reads all keys before a deploy.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;

use super::hosts;
use crate::actor::StoreError;
use crate::base::join::join_all;
use crate::base::limits::STORE_TIMEOUT;
use crate::base::panic;
use crate::base::time::{self, Instant};
use crate::cluster::Cluster;
use crate::grain::client::{Home, Links};
use crate::grain::service::Service;
use crate::persistence::data::schema::programs::{Category, Programs};
use crate::persistence::data::{Page, StoredKind};
use crate::persistence::identity;
use crate::persistence::journal::Journal;
use crate::remote::Remote;
use crate::system::ActorSystem;
use crate::wire::KindId;

/// Keeps the check from competing with the grains for the store.
const PAGE_INTERVAL: Duration = Duration::from_secs(1);

/// How long a start reads keys. It reads one page of each kind even after that.
const READ_TIME: Duration = Duration::from_secs(1);

/// Fails if a stored grain would start empty in a datacenter that has never used this store.
/// Returns the datacenters to record for each kind.
pub(super) async fn check_start(
    cluster: &Cluster,
    functions: &BTreeMap<KindId, Home>,
    kinds: &[StoredKind],
) -> Result<BTreeMap<String, BTreeSet<String>>, StoreError> {
    let Some(boundary) = cluster.remote().and_then(Remote::boundary) else {
        return Ok(BTreeMap::new());
    };
    let deadline = time::later(time::now(), READ_TIME);
    check_keys(
        cluster.system(),
        &boundary.local,
        functions,
        kinds,
        Some(deadline),
    )
    .await
}

/// Like [`check_start`], for a node of the datacenter `local`. Without a deadline, it reads all keys.
pub(super) async fn check_keys(
    system: &ActorSystem,
    local: &str,
    functions: &BTreeMap<KindId, Home>,
    kinds: &[StoredKind],
    deadline: Option<Instant>,
) -> Result<BTreeMap<String, BTreeSet<String>>, StoreError> {
    let journal = Journal::of(system);
    let store = &*journal.connect().await?.store;

    let programs = Programs::load(store, Category::Kinds).await?;

    let mut recorded = BTreeMap::new();
    for kind in kinds {
        let name = kind.types.name();
        let mut homes = BTreeSet::new();
        if let Some(function) = functions.get(&KindId::of(name)) {
            let foreign_home = |key: &[u8]| {
                let home = panic::catch(|| function(key)).map_err(panic::discard);
                home.ok().flatten().filter(|home| home != local)
            };
            let mut next = Some(Bytes::new());
            while let Some(from) = next {
                let page = foreign_homes(system, &foreign_home, kind, &from).await?;
                homes.extend(page.items);
                next = page.next;
                if deadline.is_some_and(|deadline| time::now() >= deadline) {
                    break;
                }
            }
        }
        // Without a record, nothing shows that the function has changed.
        if let Some(known) = programs.homes(name)
            && let Some(home) = homes.difference(&known).next()
            && !identity::is_accepted(system, name)
        {
            let problem = format!(
                "the store has grains of `{name}` whose home is now `{home}`, where they would start \
                 empty; restore the `home` function"
            );
            let exception = "if that datacenter has their data";
            return Err(identity::refusal(name, problem, exception));
        }
        homes.insert(local.to_owned());
        recorded.insert(name.to_owned(), homes);
    }
    Ok(recorded)
}

/// Reads the keys of each kind that has a home, and logs at most one warning for it.
pub(super) async fn check(service: Arc<Service>, links: Arc<Links>) {
    let system = service.coordinator().cluster.system();
    let mut kinds = super::stored_kinds(&service);
    kinds.retain(|kind| links.has_home(KindId::of(kind.types.name())));
    join_all(kinds.iter().map(|kind| check_kind(system, &links, kind))).await;
}

async fn check_kind(system: &ActorSystem, links: &Links, kind: &StoredKind) {
    let id = KindId::of(kind.types.name());
    let foreign_home = |key: &[u8]| links.foreign_home(id, key);
    let mut from = Bytes::new();
    loop {
        let Page { items: homes, next } =
            match foreign_homes(system, &foreign_home, kind, &from).await {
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
    foreign_home: &(dyn Fn(&[u8]) -> Option<String> + Sync),
    kind: &StoredKind,
    from: &[u8],
) -> Result<Page<String, Bytes>, StoreError> {
    let page = kind.rows(from).await?;
    let mut homes: Vec<String> = page
        .items
        .iter()
        .filter(|row| row.exists())
        .filter_map(|row| foreign_home(&row.key))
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
