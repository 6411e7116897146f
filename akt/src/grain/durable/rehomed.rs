//! Finds stored grains whose home is another datacenter, as a changed `home` function leaves them.
//!
//! Two functions cannot be compared, so a start applies its function to all stored keys, however long that takes.
//! It records an ID of the function, which covers the executable and the settings of `home_with`. The next start
//! with that ID reads only one page. Each start replaces the ID, because the grains that are stored under one
//! function were not checked with an earlier one.
//!
//! No start can see the keys that another build of the program stores later, so a running node also reads all keys
//! slowly, and warns.
//! A start that accepts the kind reads only one page. Its node reads the others without pauses, and records their homes.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use xxhash_rust::xxh3::xxh3_64_with_seed;

use super::{hosts, schema};
use crate::actor::StoreError;
use crate::base::join::join_all;
use crate::base::limits::STORE_TIMEOUT;
use crate::base::{panic, time};
use crate::grain::client::{Home, Links};
use crate::grain::service::Service;
use crate::grain::{GrainsBuilder, executable};
use crate::persistence::data::schema::programs::{Category, CheckedHomes, Programs};
use crate::persistence::data::{Page, StoredKind};
use crate::persistence::identity;
use crate::persistence::journal::startup;
use crate::persistence::store::retry_at_start;
use crate::remote::Remote;
use crate::system::ActorSystem;
use crate::wire::KindId;

/// Keeps the check from competing with the grains for the store.
const PAGE_INTERVAL: Duration = Duration::from_secs(1);

/// How often a start logs that it is still reading keys.
const PROGRESS_INTERVAL: Duration = Duration::from_secs(10);

impl GrainsBuilder {
    /// Fails if a stored grain would start empty in a datacenter that has never used this store.
    /// Returns what to record for each kind.
    pub(super) async fn check_changed_homes(
        &self,
        kinds: &[StoredKind],
    ) -> Result<BTreeMap<String, CheckedHomes>, StoreError> {
        let mut checked = BTreeMap::new();
        let Some(boundary) = self.cluster.remote().and_then(Remote::boundary) else {
            return Ok(checked);
        };
        for kind in kinds {
            let name = kind.types.name();
            let registration = self.kinds.iter().find(|it| it.name().text == name);
            let home_id = registration.and_then(|it| it.home_id);
            let homes = match self.homes.get(&KindId::of(name)) {
                Some(function) => check_keys(kind, &boundary.local, function, home_id).await?,
                None => CheckedHomes::new(&boundary.local),
            };
            checked.insert(name.to_owned(), homes);
        }
        Ok(checked)
    }

    /// Like [`Self::check_changed_homes`], for a node of the datacenter `local`, but always reads all keys.
    pub(super) async fn check_all_homes(
        &self,
        local: &str,
        kinds: &[StoredKind],
    ) -> Result<(), StoreError> {
        for kind in kinds {
            if let Some(function) = self.homes.get(&KindId::of(kind.types.name())) {
                check_keys(kind, local, function, None).await?;
            }
        }
        Ok(())
    }
}

/// `home_id` identifies the function within this executable. Without it, all keys are read.
async fn check_keys(
    kind: &StoredKind,
    local: &str,
    function: &Home,
    home_id: Option<u64>,
) -> Result<CheckedHomes, StoreError> {
    let system = &kind.system;
    let name = kind.types.name();
    let should_retry = |error: &StoreError| startup::should_retry(system, error);
    let load = || async { Programs::load(kind.store().await?, Category::Kinds).await };
    let programs = retry_at_start(should_retry, load).await?;
    let known = programs.homes(name);
    let foreign_home = |key: &[u8]| {
        let home = panic::catch(|| function(key)).map_err(panic::discard);
        home.ok().flatten().filter(|home| home != local)
    };

    let is_accepted = identity::is_accepted(system, name);
    let mut checked = CheckedHomes::new(local);
    let mut from = Bytes::new();
    let mut pages = 0_u64;
    let mut next_report = time::later(time::now(), PROGRESS_INTERVAL);
    loop {
        let read = || foreign_homes(system, &foreign_home, kind, &from);
        let page = retry_at_start(should_retry, read).await?;
        // Without a record, nothing shows that the function has changed.
        if let Some(known) = &known
            && let Some(home) = page.items.iter().find(|home| !known.contains(*home))
            && !is_accepted
        {
            let problem = format!(
                "the store has grains of `{name}` whose home is now `{home}`, where they would start \
                 empty; restore the `home` function"
            );
            let exception = "if that datacenter has their data";
            return Err(identity::refusal(name, problem, exception));
        }
        checked.foreign.extend(page.items);
        let Some(next) = page.next else {
            return Ok(checked);
        };

        // A kind with a single page does not need the ID, which takes time to compute.
        if from.is_empty() {
            checked.function = function_id(home_id).await;
            if checked.function.is_some() && checked.function == programs.function(name, local) {
                return Ok(checked);
            }
            if is_accepted {
                // The ID would let the next start skip keys that no start has read.
                checked.function = None;
                return Ok(checked);
            }
            tracing::info!(kind = name, "checking the home of each stored grain");
        }
        pages += 1;
        if time::now() >= next_report {
            tracing::info!(
                kind = name,
                pages,
                "still checking the home of each stored grain"
            );
            next_report = time::later(time::now(), PROGRESS_INTERVAL);
        }
        from = next;
    }
}

/// Returns an ID that changes with the executable and with `home_id`, or `None` if either is unknown.
async fn function_id(home_id: Option<u64>) -> Option<u64> {
    let home_id = home_id?;
    let executable = executable::id().await?;
    Some(xxh3_64_with_seed(&executable.to_le_bytes(), home_id))
}

/// Reads the keys of each kind that has a home, and logs at most one warning for it.
pub(super) async fn check(service: Arc<Service>, links: Arc<Links>) {
    let mut kinds = super::stored_kinds(&service);
    kinds.retain(|kind| links.has_home(KindId::of(kind.types.name())));
    join_all(kinds.iter().map(|kind| check_kind(&service, &links, kind))).await;
}

async fn check_kind(service: &Service, links: &Links, kind: &StoredKind) {
    let system = service.coordinator().cluster.system();
    let name = kind.types.name();
    let is_accepted = identity::is_accepted(system, name);
    let id = KindId::of(name);
    let mut found = BTreeSet::new();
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
        found.extend(homes);
        let Some(next) = next else { break };
        from = next;
        if !is_accepted {
            if !found.is_empty() {
                break;
            }
            time::sleep(PAGE_INTERVAL).await;
        }
    }
    if found.is_empty() {
        return;
    }

    if is_accepted && let Err(error) = schema::record_homes(service, name, &found).await {
        tracing::warn!(%error, kind = name, "failed to record the accepted homes in the store");
    }
    tracing::warn!(
        kind = name,
        homes = ?found,
        "the store has grains whose home is another datacenter; unless that datacenter \
         shares this store, move their data there or restore the `home` function"
    );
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
