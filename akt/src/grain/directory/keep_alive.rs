//! The control log's list of grains that stay active without being called.
//!
//! The control log records each as a schedule that is never due. Every host keeps a copy of the list,
//! and activates the grains on it that it owns. So once a host has the list, it needs no quorum to
//! replace a lost node.
//!
//! A durable grain is on the list only if akt 0.1 has put it there. A deletion, a purge, an erasure or an expiry
//! takes it off. A host that has not read the list yet cannot tell whether a grain is on it. It asks the log or the
//! grain's owner, and if neither can tell, the operation fails or leaves the removal for later.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Weak};
use std::time::Duration;

use bytes::Bytes;
use futures_util::future::{BoxFuture, join, join_all};
use parking_lot::RwLock;
use serde::{Deserialize, Serialize};
use tokio::sync::Notify;
use xxhash_rust::xxh3::xxh3_128_with_seed;

use crate::base::identity::Identity;
use crate::base::time;
use crate::cluster::control::state::{Job, Op, Timing};
use crate::grain::directory::host::Host;
use crate::grain::directory::pace::Pace;
use crate::grain::schedule::{NEVER, commit, invalid};
use crate::grain::service::Service;
use crate::remote::{OperationError, Remote, Request};
use crate::wire::{KeyBytes, KindId, MethodId};

/// Marks a schedule as the record of a grain that is kept alive. It is part of the stored format.
pub(in crate::grain) const METHOD: MethodId = MethodId::of("akt.keep_alive");

/// How often a host reads the list, and looks for grains on it that have stopped.
const INTERVAL: Duration = Duration::from_secs(1);

/// The time in which a host that can reach the leader reads a change to the list.
const PROPAGATION: Duration = INTERVAL.saturating_mul(2);

/// A host's copy of the encoded keys of one kind that are kept alive.
#[derive(Default)]
pub(in crate::grain) struct KeptKeys {
    keys: RwLock<Keys>,
    removal_wanted: Notify,
}

#[derive(Default)]
struct Keys {
    listed: BTreeSet<Bytes>,
    /// Until this node has read the list, `listed` has only the grains that it has set itself.
    is_read: bool,
    /// What this node has set since the last read began. It takes precedence.
    recent: BTreeMap<Bytes, bool>,
    /// The grains that this node has yet to take off the list, if they are on it. It does not keep them alive meanwhile.
    ending: BTreeSet<Bytes>,
}

impl Keys {
    /// Returns `None` if this node cannot tell.
    fn is_listed(&self, key: &[u8]) -> Option<bool> {
        match self.recent.get(key) {
            Some(is_kept) => Some(*is_kept),
            None if self.listed.contains(key) => Some(true),
            None => self.is_read.then_some(false),
        }
    }

    /// Returns `true` if there were recent changes.
    fn merge_recent(&mut self) -> bool {
        let has_changed = !self.recent.is_empty();
        for (key, is_kept) in std::mem::take(&mut self.recent) {
            if is_kept {
                self.listed.insert(key);
            } else {
                self.listed.remove(&key);
            }
        }
        has_changed
    }
}

impl KeptKeys {
    pub(in crate::grain) fn contains(&self, key: &[u8]) -> bool {
        let keys = self.keys.read();
        keys.is_listed(key) == Some(true) && !keys.ending.contains(key)
    }

    /// Takes a grain off the list, if it is on it, as soon as there is a quorum.
    #[cfg(feature = "persistence")]
    pub(in crate::grain) fn remove_later(&self, key: &Bytes) {
        let is_listed = self.keys.read().is_listed(key);
        if is_listed != Some(false) {
            self.keys.write().ending.insert(key.clone());
            self.removal_wanted.notify_one();
        }
    }
}

/// The names under which the control log may record a grain.
struct Names {
    /// The usual name, unless another grain whose key has the same hash holds it.
    shared: Option<String>,
    own: String,
}

async fn names(service: &Service, kind: KindId, key: &[u8]) -> Result<Names, OperationError> {
    let shared = format!("akt.keep_alive/{:032x}", xxh3_128_with_seed(key, kind.0));
    let own = format!("{shared}/{}", Identity::of(&[&kind.0.to_be_bytes(), key]));
    let holder = service.coordinator().cluster.control().job(&shared).await?;
    let is_usable = holder.is_none_or(|job| job.kind == kind && job.key == key);
    Ok(Names {
        shared: is_usable.then_some(shared),
        own,
    })
}

pub(in crate::grain) fn set_listed(
    service: Arc<Service>,
    kind: KindId,
    key: KeyBytes,
    is_kept: bool,
) -> BoxFuture<'static, Result<(), OperationError>> {
    Box::pin(async move {
        let host = service.any_host(kind);
        if is_kept && host.as_ref().is_some_and(|host| host.kept().is_none()) {
            return Err(invalid(
                "the kind cannot be kept alive; register it with `allow_keep_alive`",
            ));
        }
        let key = Bytes::copy_from_slice(key.as_slice());
        let names = names(&service, kind, &key).await?;
        if is_kept {
            let job = Job {
                kind,
                key: key.clone(),
                method: METHOD.0,
                body: Bytes::new(),
                timing: Timing::Every { millis: NEVER },
            };
            let name = names.shared.unwrap_or(names.own);
            let next = NEVER;
            commit(&service, Op::Schedule { name, job, next }).await?;
        } else {
            for name in names.shared.into_iter().chain([names.own]) {
                commit(&service, Op::Unschedule(name)).await?;
            }
        }
        // The copy is changed at once, because the grain may stop or be idle before the next read.
        change_copy(&service, kind, key.clone(), is_kept);
        if !is_kept {
            notify_owner(&service, Unlisted { kind, key }).await;
        }
        Ok(())
    })
}

fn change_copy(service: &Service, kind: KindId, key: Bytes, is_kept: bool) {
    if let Some(kept) = service.hosts.get(&kind).and_then(|host| host.kept()) {
        kept.keys.write().recent.insert(key, is_kept);
    }
}

/// Tells a grain's owner that the grain was taken off the list.
#[derive(Serialize, Deserialize)]
struct Unlisted {
    kind: KindId,
    key: Bytes,
}

impl Request for Unlisted {
    const NAME: &'static str = "akt.keep_alive.unlisted";
    type Response = ();
}

/// Asks a grain's owner whether its copy of the list has the grain. The response is `None` if it cannot tell.
#[derive(Serialize, Deserialize)]
struct IsListed {
    kind: KindId,
    key: Bytes,
}

impl Request for IsListed {
    const NAME: &'static str = "akt.keep_alive.is_listed";
    type Response = Option<bool>;
}

/// Returns `None` unless this node hosts the kind, and its copy of the list can tell.
fn is_in_copy(service: &Service, kind: KindId, key: &[u8]) -> Option<bool> {
    let copy = service.hosts.get(&kind)?.kept()?;
    copy.keys.read().is_listed(key)
}

pub(in crate::grain) fn serve(remote: &Remote, service: Weak<Service>) {
    let queried = Weak::clone(&service);
    remote.handle(move |_, request: IsListed| {
        let service = queried.upgrade();
        std::future::ready(service.and_then(|it| is_in_copy(&it, request.kind, &request.key)))
    });
    remote.handle(move |_, request: Unlisted| {
        if let Some(service) = service.upgrade() {
            change_copy(&service, request.kind, request.key, false);
        }
        std::future::ready(())
    });
}

/// Waits until the owner no longer activates the grain, which the caller may be about to delete.
async fn notify_owner(service: &Service, request: Unlisted) {
    let coordinator = service.coordinator();
    let owner = coordinator.view().layout.owner(request.kind, &request.key);
    if let Some(owner) = owner.filter(|owner| *owner != coordinator.me)
        && let Some(remote) = coordinator.cluster.remote()
    {
        let confirmed = async {
            // An owner that does not get the request learns of the change from its next read.
            if remote.request(owner.addr, &request).await.is_err() {
                std::future::pending::<()>().await;
            }
        };
        time::within(PROPAGATION, confirmed).await;
    }
}

/// Takes a grain off the list if it is on it. Any other grain needs no quorum, if this node or the grain's owner
/// has read the list, or if the cluster has no control log.
pub(in crate::grain) async fn end(
    service: Arc<Service>,
    kind: KindId,
    key: &[u8],
) -> Result<(), OperationError> {
    let is_kept = match is_in_copy(&service, kind, key) {
        Some(is_listed) => is_listed,
        None => ask_if_listed(&service, kind, key).await?,
    };
    if is_kept {
        set_listed(service, kind, KeyBytes::unchecked(key), false).await?;
    }
    Ok(())
}

/// Like [`end`], but does nothing if neither the log nor a host can tell soon. The caller must then
/// [leave the removal to a host](KeptKeys::remove_later).
#[cfg(feature = "persistence")]
pub(in crate::grain) async fn end_if_known(
    service: Arc<Service>,
    kind: KindId,
    key: &[u8],
) -> Result<(), OperationError> {
    let mut is_kept = is_in_copy(&service, kind, key);
    if is_kept.is_none() && service.coordinator().cluster.control().knows_leader() {
        is_kept = ask_log_or_owner(&service, kind, key).await;
    }
    if is_kept == Some(true) {
        set_listed(service, kind, KeyBytes::unchecked(key), false).await?;
    }
    Ok(())
}

/// Finds out whether a grain is on the list, on a node whose copy cannot tell.
async fn ask_if_listed(
    service: &Service,
    kind: KindId,
    key: &[u8],
) -> Result<bool, OperationError> {
    // A query would found a log in a cluster that needs none.
    if !service.coordinator().cluster.control().has_log().await {
        return Ok(false);
    }
    match ask_log_or_owner(service, kind, key).await {
        Some(is_listed) => Ok(is_listed),
        // Only the log can tell now, so this waits for a quorum, or fails.
        None => is_in_log(service, kind, key).await,
    }
}

/// Returns `None` if neither tells in time.
async fn ask_log_or_owner(service: &Service, kind: KindId, key: &[u8]) -> Option<bool> {
    if let Some(Ok(is_listed)) = time::within(PROPAGATION, is_in_log(service, kind, key)).await {
        return Some(is_listed);
    }
    let coordinator = service.coordinator();
    let owner = coordinator.view().layout.owner(kind, key);
    let owner = owner.filter(|owner| *owner != coordinator.me)?;
    let request = IsListed {
        kind,
        key: Bytes::copy_from_slice(key),
    };
    let reply = coordinator.cluster.remote()?.request(owner.addr, &request);
    time::within(PROPAGATION, reply).await?.ok()?
}

async fn is_in_log(service: &Service, kind: KindId, key: &[u8]) -> Result<bool, OperationError> {
    let control = service.coordinator().cluster.control();
    let names = names(service, kind, key).await?;
    for name in names.shared.into_iter().chain([names.own]) {
        if control.job(&name).await?.is_some() {
            return Ok(true);
        }
    }
    Ok(false)
}

/// Follows the list, once the control log has a leader.
pub(in crate::grain) async fn run(service: Arc<Service>) {
    let hosts = service.hosts.iter();
    let removals =
        hosts.filter_map(|(kind, host)| Some(remove_ended(&service, *kind, host.kept()?)));
    let follow = async {
        service.coordinator().cluster.control().leader_known().await;
        join(
            read_list(Arc::clone(&service)),
            reactivate(Arc::clone(&service)),
        )
        .await;
    };
    // The removals do not wait for a leader, or a cluster without a log would collect the keys of its deleted grains.
    join(follow, join_all(removals)).await;
}

/// Carries out the removals that no caller waits for, and repeats those that fail.
async fn remove_ended(service: &Arc<Service>, kind: KindId, kept: &KeptKeys) {
    loop {
        let next = kept.keys.read().ending.first().cloned();
        let Some(key) = next else {
            kept.removal_wanted.notified().await;
            continue;
        };
        if let Err(error) = end(Arc::clone(service), kind, &key).await {
            tracing::debug!(%error, ?kind, "failed to stop keeping a grain alive; retrying");
            time::sleep(INTERVAL).await;
        } else {
            kept.keys.write().ending.remove(&key);
        }
    }
}

/// Keeps the hosts' copies of the list up to date.
async fn read_list(service: Arc<Service>) {
    let control = service.coordinator().cluster.control();
    let copies = || {
        let hosts = service.hosts.iter();
        hosts.filter_map(|(kind, host)| Some((*kind, &host.kept()?.keys)))
    };
    let mut known = None;
    loop {
        // The read includes the changes so far. Those that are made during it stay in `recent`.
        for (_, copy) in copies() {
            if copy.write().merge_recent() {
                known = None;
            }
        }
        if let Some(targets) = control.targets(METHOD.0, known).await
            && let Some(grains) = targets.grains
        {
            known = Some(targets.digest);
            for (kind, copy) in copies() {
                let own = grains.iter().filter(|(of, _)| *of == kind);
                let mut copy = copy.write();
                copy.listed = own.map(|(_, key)| key.clone()).collect();
                copy.is_read = true;
            }
        }
        time::sleep(INTERVAL).await;
    }
}

/// Activates the listed grains that this node owns and that are not active.
async fn reactivate(service: Arc<Service>) {
    let coordinator = service.coordinator();
    let mut pace = Pace::new(coordinator.hosting.reactivation_rate);
    loop {
        let epoch = coordinator.view().epoch;
        for host in service.hosts.values() {
            let Some(kept) = host.kept() else { continue };
            let keys: Vec<_> = kept.keys.read().listed.iter().cloned().collect();
            for key in keys {
                tokio::task::consume_budget().await;
                if kept.contains(&key) && is_missing(host, &key) {
                    Arc::clone(host).start(&key);
                    pace.wait().await;
                }
            }
        }
        time::within(INTERVAL, coordinator.changed(epoch)).await;
    }
}

pub(in crate::grain) fn is_missing(host: &Host, key: &[u8]) -> bool {
    let router = &host.router;
    let coordinator = &router.coordinator;
    let kind = host.kind_id();
    let is_foreign =
        || (router.links()).is_some_and(|links| links.foreign_home(kind, key).is_some());
    router.owner(kind, key) == Some(coordinator.me)
        && host.entry(key).is_none()
        && coordinator.view().is_joined
        && !coordinator.cluster.is_leaving()
        && !router.system().is_shutting_down()
        && !is_foreign()
}
