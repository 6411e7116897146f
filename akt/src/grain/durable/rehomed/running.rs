//! Refuses the calls to a grain that no start has found to be stranded.
//!
//! A start cannot see the keys that other hosts store later, and it skips the keys if only a static or the environment
//! has changed its function. So a running node [holds](HeldCalls) each call to a foreign home, and looks for the grain in
//! its own store. That check is turned off by a scan of all keys that finds no stranded grain. It is turned on again
//! when a host leaves, or when one with another function is listed. That scan also
//! [settles](super::agreement) the datacenter.

use std::collections::{BTreeMap, BTreeSet};
use std::future::pending;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use bytes::Bytes;
use futures_util::future::join4;

use super::agreement::Agreement;
use super::{moved_grains, moved_in_page, refusal, stored_row};
use crate::actor::{SendFault, StoreError};
use crate::base::join::join_all;
use crate::base::limits::{STORE_RETRY, STORE_TIMEOUT};
use crate::base::time;
use crate::grain::client::{HeldCalls, Links};
use crate::grain::directory::host::Host;
use crate::grain::durable::{DurableService, hosts};
use crate::grain::service::Service;
use crate::persistence::data::StoredKind;
use crate::persistence::identity;
use crate::persistence::store::unavailable;

/// How long the hosts must stay before a scan begins. Hosts with the same function ID can differ in their
/// environment, and a rolling deploy replaces the next one within this time.
const SETTLING_TIME: Duration = Duration::from_secs(600);

/// How often the node looks at the last list of hosts, and tries a store that is down.
const POLL_INTERVAL: Duration = Duration::from_secs(1);

/// How long calls wait for a failing store, before it counts as down.
const OUTAGE_TIME: Duration = Duration::from_secs(2);

/// After this time, the rest of a batch of calls is sent unchecked. Otherwise, a store that reads more slowly than
/// the calls arrive would make all of them time out.
const BATCH_TIME: Duration = Duration::from_secs(2);

/// Keeps the scan from competing with the grains for the store, since all hosts begin it at about the same time.
const PAGE_INTERVAL: Duration = Duration::from_millis(10);

/// How many keys of held calls are looked up at once.
const CONCURRENT_READS: usize = 64;

/// Checks each kind that has a home, for as long as the node runs.
pub(in crate::grain::durable) async fn check(
    service: Arc<Service>,
    durable: Arc<DurableService>,
    links: Arc<Links>,
) {
    let mut checks = Vec::new();
    for host in service.hosts.values() {
        if let Some(held) = links.held_calls(host.kind_id())
            && let Some(types) = host.stored_types()
            && let Some(agreement) = Agreement::of(&durable, host.kind_id())
        {
            let check = KindCheck {
                kind: StoredKind::new(host.router.system(), types),
                host: Arc::clone(host),
                links: Arc::clone(&links),
                held: Arc::clone(held),
                agreement,
                has_stranded: AtomicBool::new(false),
                is_store_down: AtomicBool::new(false),
            };
            checks.push(check.run());
        }
    }
    join_all(checks).await;
}

struct KindCheck {
    kind: StoredKind,
    host: Arc<Host>,
    links: Arc<Links>,
    held: Arc<HeldCalls>,
    agreement: Agreement,
    /// A stranded grain was found since the last scan that found none.
    has_stranded: AtomicBool,
    is_store_down: AtomicBool,
}

impl Drop for KindCheck {
    fn drop(&mut self) {
        self.held.close();
    }
}

impl KindCheck {
    async fn run(self) {
        join4(
            self.agreement.run(),
            self.release_calls(),
            self.scan_as_needed(),
            self.detect_recovery(),
        )
        .await;
    }

    fn is_accepted(&self) -> bool {
        identity::is_accepted(&self.kind.system, self.kind.types.name())
    }

    fn foreign_home(&self, key: &[u8]) -> Option<String> {
        self.links.foreign_home(self.host.kind_id(), key)
    }

    async fn release_calls(&self) {
        loop {
            let calls = self.held.next_batch().await;
            let keys: BTreeSet<Vec<u8>> = calls.iter().map(|call| call.key.clone()).collect();
            let mut errors = BTreeMap::new();
            if !self.is_accepted() {
                errors = self.errors_for(&Vec::from_iter(keys)).await;
            }

            for call in calls {
                let refused = match errors.get(&call.key) {
                    Some(error) => Some((SendFault::Store(error.clone()), call)),
                    None => self.held.send(call).await,
                };
                if let Some((fault, call)) = refused {
                    let host = &self.host;
                    host.router
                        .refuse(host.vtable, &call.key, fault, call.parcel);
                }
            }
        }
    }

    /// Returns the error for each of the `keys` whose calls must fail.
    async fn errors_for(&self, keys: &[Vec<u8>]) -> BTreeMap<Vec<u8>, StoreError> {
        let mut errors = BTreeMap::new();
        let deadline = time::later(time::now(), BATCH_TIME);
        for chunk in keys.chunks(CONCURRENT_READS) {
            if time::now() >= deadline && !self.has_stranded.load(Ordering::Relaxed) {
                break;
            }
            if !self.is_store_down.load(Ordering::Relaxed) {
                if let Some(found) = time::within(OUTAGE_TIME, self.keep_looking_up(chunk)).await {
                    errors.extend(found);
                    continue;
                }
                self.is_store_down.store(true, Ordering::Relaxed);
            }
            // Otherwise, the outage of this datacenter's store must not fail the calls to another one.
            if self.has_stranded.load(Ordering::Relaxed) {
                let error = unavailable(
                    "cannot check whether the grain's data is still in this datacenter",
                );
                for key in chunk {
                    errors.insert(key.clone(), error.clone());
                }
            }
        }
        errors
    }

    async fn keep_looking_up(&self, keys: &[Vec<u8>]) -> Vec<(Vec<u8>, StoreError)> {
        loop {
            match self.look_up(keys).await {
                Ok(errors) => return errors,
                Err(error) => tracing::debug!(%error, "failed to check the home of a grain"),
            }
            time::sleep(STORE_RETRY).await;
        }
    }

    /// Returns the keys of the stranded grains among `keys`, each with the error for its calls.
    async fn look_up(&self, keys: &[Vec<u8>]) -> Result<Vec<(Vec<u8>, StoreError)>, StoreError> {
        let mut reads = Vec::new();
        for key in keys {
            reads.push(stored_row(&self.kind, key));
        }
        let mut rows = Vec::new();
        for row in join_all(reads).await {
            rows.extend(row?);
        }

        let foreign_home = |key: &[u8]| self.foreign_home(key);
        let moved = moved_grains(&self.kind, &foreign_home, rows).await?;
        let mut errors = Vec::new();
        for grain in self.kind.unaccepted_moves(moved).await? {
            errors.push((grain.row.key.to_vec(), self.report(&grain.home)));
        }
        Ok(errors)
    }

    /// Notes a grain that is stranded by its move to `home`, and returns the error for its calls.
    fn report(&self, home: &str) -> StoreError {
        let kind = self.kind.types.name();
        let error = refusal(kind, home);
        if !self.has_stranded.swap(true, Ordering::Relaxed) {
            tracing::error!(%error, kind, "refusing calls to stored grains whose home has changed");
        }
        error
    }

    async fn detect_recovery(&self) {
        loop {
            time::sleep(POLL_INTERVAL).await;
            if self.is_store_down.load(Ordering::Relaxed)
                && stored_row(&self.kind, &[]).await.is_ok()
            {
                self.is_store_down.store(false, Ordering::Relaxed);
            }
        }
    }

    async fn scan_as_needed(&self) {
        if self.is_accepted() {
            self.held.set_check(false);
            return self.accept_all().await;
        }
        loop {
            let listed = hosts::others_with_home(&self.kind.system, self.host.kind_id());
            let is_alone = listed.as_ref().is_some_and(|it| it.names.is_empty());
            let names = listed.map(|it| it.names).unwrap_or_default();
            tokio::select! {
                biased;
                () = self.hosts_change(names) => {}
                () = self.end_check(is_alone) => {}
            }
            self.held.set_check(true);
        }
    }

    /// Waits until a host has left, or until one with another function is listed.
    async fn hosts_change(&self, mut names: BTreeSet<Bytes>) {
        loop {
            time::sleep(POLL_INTERVAL).await;
            if let Some(listed) = hosts::others_with_home(&self.kind.system, self.host.kind_id()) {
                if listed.has_other_function || !names.is_subset(&listed.names) {
                    return;
                }
                names = listed.names;
            }
        }
    }

    /// Turns the check of calls off once a scan has found no stranded grain. It never returns.
    async fn end_check(&self, is_alone: bool) {
        if !is_alone {
            time::sleep(SETTLING_TIME).await;
        }
        while let Some(home) = self.find_stranded().await {
            drop(self.report(&home));
            time::sleep(SETTLING_TIME).await;
        }
        self.has_stranded.store(false, Ordering::Relaxed);
        self.held.set_check(false);
        while let Err(error) = self.agreement.settle().await {
            tracing::debug!(%error, "failed to record that no grain is stranded");
            time::sleep(POLL_INTERVAL).await;
        }
        pending::<()>().await;
    }

    /// Reads all keys, and returns the home of the first stranded grain.
    async fn find_stranded(&self) -> Option<String> {
        let foreign_home = |key: &[u8]| self.foreign_home(key);
        let mut from = Bytes::new();
        loop {
            let read = async {
                let page = moved_in_page(&self.kind, &foreign_home, &from).await?;
                let stranded = self.kind.unaccepted_moves(page.items).await?.pop();
                Ok::<_, StoreError>((stranded, page.next))
            };
            let result = read.await;
            match result {
                Ok((Some(grain), _)) => return Some(grain.home),
                Ok((None, next)) => {
                    from = next?;
                    time::sleep(PAGE_INTERVAL).await;
                }
                Err(error) => {
                    tracing::debug!(%error, "failed to check for changed homes");
                    time::sleep(STORE_TIMEOUT).await;
                }
            }
        }
    }

    /// Accepts the move of each stored grain, and logs at most one warning.
    async fn accept_all(&self) {
        let kind = self.kind.types.name();
        let foreign_home = |key: &[u8]| self.foreign_home(key);
        let mut homes = BTreeSet::new();
        let mut from = Bytes::new();
        loop {
            let accept = async {
                let page = moved_in_page(&self.kind, &foreign_home, &from).await?;
                homes.extend(page.items.iter().map(|grain| grain.home.clone()));
                self.kind.accept_moves(page.items).await?;
                Ok::<_, StoreError>(page.next)
            };
            let result = accept.await;
            match result {
                Ok(Some(next)) => from = next,
                Ok(None) => break,
                Err(error) if error.is_transient() => time::sleep(STORE_TIMEOUT).await,
                Err(error) => {
                    return tracing::warn!(%error, kind, "failed to record the accepted homes in the store");
                }
            }
        }
        if !homes.is_empty() {
            tracing::warn!(
                kind,
                ?homes,
                "the store has grains whose home is another datacenter; unless that datacenter \
                 shares this store, move their data there or restore the `home` function"
            );
        }
    }
}
