//! Keeps a grain from starting empty while another datacenter has it, or could still store it.
//!
//! Functions cannot be compared, so the settings of `home_with` stand for the function. A datacenter has *settled* once
//! all of its hosts have the same settings and no grain in its store is stranded. Until another datacenter has settled on
//! this node's settings, each grain that has no state here is first looked up there. That datacenter objects if the
//! function of any of its hosts gives it the grain, or if its store has the grain.
//!
//! The store [records](crate::persistence::data::schema::home_settings) each agreement, and only a start with other
//! settings ends it. So the side that changes its settings asks, and the other side needs no notice. A deploy that keeps
//! them neither asks nor sends a key to another datacenter.
//!
//! A datacenter that is known to host the kind must reply. One that has never replied may not exist yet, and is skipped.
//!
//! The function of `home` is *undeclared*, and its ID takes the place of the settings. That ID changes with each
//! executable, although the function rarely does. So between two undeclared functions, a lookup is *optional*: an
//! objection refuses the grain, but a missing reply does not.

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Weak};
use std::time::Duration;

use bytes::Bytes;
use parking_lot::Mutex;
use serde::{Deserialize, Serialize};
use tokio::sync::watch;

use super::{moved_grains, stored_row};
use crate::actor::{StoreError, StoreErrorKind};
use crate::base::backoff::Backoff;
use crate::base::join::{join_all, try_join_all};
use crate::base::limits::{DATACENTER_TIMEOUT, STORE_RETRY, STORE_TIMEOUT};
use crate::base::time;
use crate::grain::client::Links;
use crate::grain::durable::{DurableService, hosts};
use crate::grain::service::Service;
use crate::persistence::data::StoredKind;
use crate::persistence::data::schema::home_settings::HomeSettings;
use crate::persistence::identity;
use crate::persistence::store::unavailable;
use crate::remote::{Permissions, Remote, Request};
use crate::wire::KindId;

/// How often a node compares its settings with a datacenter that has not settled on them.
const COMPARE_INTERVAL: Duration = Duration::from_secs(1);

/// Replaces that interval while an agreement may never come: the other datacenter does not host the kind, or runs
/// another executable with an undeclared function.
const LASTING_BACKOFF: Backoff = Backoff::exponential(COMPARE_INTERVAL, Duration::from_secs(30));

/// How long a host works on a [hurried](FindGrain::is_hurried) lookup.
const HURRIED_TIMEOUT: Duration = Duration::from_millis(500);

/// Asks a host in another datacenter whether that has settled on these settings.
#[derive(Serialize, Deserialize)]
struct CompareSettings {
    kind: KindId,
    hash: u64,
}

#[derive(Serialize, Deserialize)]
struct Comparison {
    has_settled: bool,
    is_undeclared: bool,
}

impl Request for CompareSettings {
    const NAME: &'static str = "akt.datacenter.home-settings";
    const REQUIRES: Permissions = Permissions::CALL;
    /// `None` if the member does not host the kind, or cannot tell.
    type Response = Option<Comparison>;
}

/// Asks a host in another datacenter whether that objects to the creation of a grain.
#[derive(Serialize, Deserialize)]
struct FindGrain {
    kind: KindId,
    key: Bytes,
    /// The lookup is optional, and the last one had no result. The host must not wait long for its store or its members.
    is_hurried: bool,
}

#[derive(Serialize, Deserialize)]
enum Finding {
    Absent,
    /// The function of a host makes its own datacenter the grain's home.
    Claimed,
    Stored,
    /// A hurried lookup has run out of time.
    Unknown,
}

impl Request for FindGrain {
    const NAME: &'static str = "akt.datacenter.find-grain";
    const REQUIRES: Permissions = Permissions::CALL;
    /// `None` if the member does not host the kind, or cannot tell.
    type Response = Option<Finding>;

    /// Keeps the lookups off the control lane.
    fn key(&self) -> u64 {
        1
    }
}

/// Asks a member whether its function makes this datacenter the grain's home.
#[derive(Serialize, Deserialize)]
struct ClaimsGrain {
    kind: KindId,
    key: Bytes,
    /// The ID of the function that the member is listed with.
    function: Option<u64>,
}

impl Request for ClaimsGrain {
    const NAME: &'static str = "akt.datacenter.claims-grain";
    /// `None` if a process with another function now listens at the address.
    type Response = Option<bool>;

    /// Keeps the lookups off the control lane.
    fn key(&self) -> u64 {
        1
    }
}

/// What this node knows about another datacenter's settings for one kind.
#[derive(Clone, Copy, Default, PartialEq, Eq)]
enum Standing {
    /// It has not been reachable since this node's start, and has never replied.
    #[default]
    Untried,
    /// It has never replied, although it was asked.
    Silent,
    /// It hosts the kind, and is not known to have settled on this node's settings.
    Differs,
    Agrees,
}

#[derive(Default)]
struct Peer {
    standing: Mutex<Standing>,
    /// Its function was undeclared when it last replied.
    is_undeclared: AtomicBool,
    /// The last lookup there had no result.
    has_failed_lookup: AtomicBool,
    /// Lets a burst of activations share one comparison.
    comparing: tokio::sync::Mutex<()>,
}

/// The state of one durable kind that has a home.
struct Peers {
    /// The hash of this node's settings, or the ID of its function if that is undeclared.
    hash: u64,
    is_undeclared: bool,
    /// Has an entry for each trusted datacenter.
    others: BTreeMap<Arc<str>, Peer>,
    /// Set once the store has this node's settings, and `others` have their recorded standings.
    is_recorded: watch::Sender<bool>,
}

/// Has an entry for each durable kind with a home that this node hosts.
pub(in crate::grain::durable) struct Agreements(BTreeMap<&'static str, Arc<Peers>>);

impl Peer {
    fn standing(&self) -> Standing {
        *self.standing.lock()
    }
}

impl Agreements {
    pub(in crate::grain::durable) fn new(service: &Service) -> Self {
        let mut by_kind = BTreeMap::new();
        for host in service.hosts.values().filter(|host| host.is_durable()) {
            if let Some(links) = &service.coordinator().hosting.links
                && let Some(kind) = &host.kind
                && let Some(home_id) = kind.home_id
            {
                // Only a start that has checked the store knows the executable.
                let function = hosts::home_function(host.router.system(), host.kind_id());
                let names = links.others.keys().cloned();
                let peers = Peers {
                    hash: kind.home_settings.or(function).unwrap_or(home_id),
                    is_undeclared: kind.home_settings.is_none(),
                    others: names.map(|name| (name, Peer::default())).collect(),
                    is_recorded: watch::Sender::new(false),
                };
                by_kind.insert(host.name(), Arc::new(peers));
            }
        }
        Self(by_kind)
    }

    /// Returns `true` if a grain of `kind` can be created without asking another datacenter.
    pub(in crate::grain::durable) fn is_agreed(&self, kind: &str) -> bool {
        self.0.get(kind).is_none_or(|peers| {
            let mut others = peers.others.values();
            others.all(|peer| matches!(peer.standing(), Standing::Silent | Standing::Agrees))
        })
    }
}

/// Does the work for one durable kind. It refers to the system, so the service must not keep it.
pub(in crate::grain::durable) struct Agreement {
    id: KindId,
    kind: StoredKind,
    links: Arc<Links>,
    remote: Remote,
    /// `None` if this node hosts the kind without a `home` function, and so claims every grain.
    peers: Option<Arc<Peers>>,
}

/// Replies to the other datacenters, and to the members that ask for them.
pub(in crate::grain::durable) fn serve(remote: &Remote, durable: &Arc<DurableService>) {
    let find = |durable: &Weak<DurableService>, kind| Agreement::of(&*durable.upgrade()?, kind);

    let weak = Arc::downgrade(durable);
    remote.handle(move |_, CompareSettings { kind, hash }| {
        let agreement = find(&weak, kind);
        async move { agreement?.reply_to_comparison(hash).await.ok() }
    });
    let weak = Arc::downgrade(durable);
    remote.handle(move |_, request: FindGrain| {
        let agreement = find(&weak, request.kind);
        async move { agreement?.reply_to_lookup(request).await.ok() }
    });
    let weak = Arc::downgrade(durable);
    remote.handle(move |_, request: ClaimsGrain| {
        let agreement = find(&weak, request.kind);
        async move {
            let agreement = agreement?;
            let function = hosts::home_function(&agreement.kind.system, request.kind);
            (function == request.function).then(|| agreement.claims(&request.key))
        }
    });
}

async fn until_set(flag: &watch::Sender<bool>) -> Result<(), StoreError> {
    let mut flag = flag.subscribe();
    let is_set = async { flag.wait_for(|is_set| *is_set).await.is_ok() };
    match time::within(STORE_TIMEOUT, is_set).await {
        Some(true) => Ok(()),
        _ => Err(unavailable("the node has not compared its homes yet")),
    }
}

impl Agreement {
    /// Returns `None` unless this node is in a datacenter, and hosts the kind as a durable one.
    pub(in crate::grain::durable) fn of(durable: &DurableService, id: KindId) -> Option<Self> {
        let service = durable.service.upgrade()?;
        let coordinator = service.coordinator();
        let host = service.hosts.get(&id)?;
        Some(Self {
            id,
            kind: StoredKind::new(coordinator.cluster.system(), host.stored_types()?),
            links: coordinator.hosting.links.clone()?,
            remote: coordinator.cluster.remote()?.clone(),
            peers: durable.homes.0.get(host.name()).cloned(),
        })
    }

    /// Records this node's settings, and then compares them until all other datacenters agree.
    pub(super) async fn run(&self) {
        let Some(peers) = &self.peers else {
            return;
        };
        while let Err(error) = self.record_start(peers).await {
            tracing::debug!(%error, "failed to record the settings of a `home` function");
            time::sleep(STORE_RETRY).await;
        }

        let mut comparisons = Vec::new();
        for (datacenter, peer) in &peers.others {
            comparisons.push(self.compare_until_agreed(peers.hash, datacenter, peer));
        }
        join_all(comparisons).await;
    }

    async fn record_start(&self, peers: &Peers) -> Result<(), StoreError> {
        // The node must be listed before it trusts a recorded agreement. Otherwise, a lookup could miss its function.
        let listed = hosts::others_with_home(&self.kind.system, self.id)
            .ok_or_else(|| unavailable("the node is not listed in the store yet"))?;
        let is_accepted = identity::is_accepted(&self.kind.system, self.kind.types.name());
        let update = |recorded: Option<HomeSettings>| {
            let new = || HomeSettings::new(peers.hash, !listed.has_other_function);
            let mut settings = recorded.unwrap_or_else(new);
            settings.set_hash(peers.hash);
            // This is the way past a datacenter that will not reply again.
            if is_accepted {
                settings.others.retain(|_, agrees| *agrees);
            }
            settings
        };
        let settings = self.update(&update).await?;

        for (datacenter, peer) in &peers.others {
            let is_undeclared = settings.undeclared.contains(&**datacenter);
            peer.is_undeclared.store(is_undeclared, Ordering::Relaxed);
            *peer.standing.lock() = match settings.others.get(&**datacenter) {
                None => Standing::Untried,
                Some(false) => Standing::Differs,
                Some(true) => Standing::Agrees,
            };
        }
        peers.is_recorded.send_replace(true);
        Ok(())
    }

    async fn update(
        &self,
        update: &(dyn Fn(Option<HomeSettings>) -> HomeSettings + Sync),
    ) -> Result<HomeSettings, StoreError> {
        let local = &self.links.local;
        self.kind.update_home_settings(local, update).await
    }

    /// Like [`Self::update`], for a record that only a restore of the store can have removed.
    async fn change(
        &self,
        hash: u64,
        change: &(dyn Fn(&mut HomeSettings) + Sync),
    ) -> Result<(), StoreError> {
        let update = |recorded: Option<HomeSettings>| {
            let mut settings = recorded.unwrap_or_else(|| HomeSettings::new(hash, false));
            change(&mut settings);
            settings
        };
        self.update(&update).await.map(drop)
    }

    async fn until_recorded(&self) -> Result<(), StoreError> {
        match &self.peers {
            Some(peers) => until_set(&peers.is_recorded).await,
            None => Ok(()),
        }
    }

    /// Records that all hosts have this node's function, and that a later scan has found no stranded grain.
    pub(super) async fn settle(&self) -> Result<(), StoreError> {
        let Some(peers) = &self.peers else {
            return Ok(());
        };
        self.until_recorded().await?;
        let change = |settings: &mut HomeSettings| {
            settings.set_hash(peers.hash);
            settings.is_settled = true;
            // A canceled deploy of other settings has ended these agreements in the store, but not on this host.
            for (datacenter, peer) in &peers.others {
                if peer.standing() == Standing::Agrees {
                    settings.others.insert(datacenter.to_string(), true);
                }
            }
        };
        self.change(peers.hash, &change).await
    }

    async fn compare_until_agreed(&self, hash: u64, datacenter: &str, peer: &Peer) {
        let mut delays = LASTING_BACKOFF.delays();
        let mut asked = None;
        loop {
            let comparing = peer.comparing.lock().await;
            if peer.standing() == Standing::Agrees {
                return;
            }
            self.compare(hash, datacenter, peer).await;
            drop(comparing);

            let may_last = match peer.standing() {
                Standing::Silent => true,
                Standing::Differs => peer.is_undeclared.load(Ordering::Relaxed),
                Standing::Untried | Standing::Agrees => false,
            };
            // An unreachable datacenter gets no request, and a new member may give another reply.
            let members = self.links.members(datacenter).usable().ok();
            if !may_last || members.is_none() || members != asked {
                delays.reset();
            }
            asked = members;
            time::sleep(delays.advance()).await;
        }
    }

    async fn compare(&self, hash: u64, datacenter: &str, peer: &Peer) {
        let Ok(members) = self.links.members(datacenter).usable() else {
            return;
        };
        let request = CompareSettings {
            kind: self.id,
            hash,
        };
        let Some(comparison) = self.ask_any(members, &request).await else {
            if peer.standing() == Standing::Untried {
                *peer.standing.lock() = Standing::Silent;
            }
            return;
        };
        let agrees = comparison.has_settled;
        peer.is_undeclared
            .store(comparison.is_undeclared, Ordering::Relaxed);

        let change = |settings: &mut HomeSettings| {
            if comparison.is_undeclared {
                settings.undeclared.insert(datacenter.to_owned());
            } else {
                settings.undeclared.remove(datacenter);
            }
            let recorded = settings.others.entry(datacenter.to_owned()).or_default();
            // A host with other settings may have started since.
            *recorded |= agrees && settings.hash == hash;
        };
        let is_recorded = self.change(hash, &change).await.is_ok();
        // An agreement ends the comparisons, so it counts only once the store has it.
        *peer.standing.lock() = match (agrees, is_recorded) {
            (true, true) => Standing::Agrees,
            (true, false) => Standing::Silent,
            (false, _) => Standing::Differs,
        };
    }

    /// Returns the response of the first of the `members` that has one.
    async fn ask_any<T, R>(&self, members: Vec<SocketAddr>, request: &R) -> Option<T>
    where
        R: Request<Response = Option<T>> + Sync,
    {
        let ask = async {
            // A member that has crashed must leave time for another.
            let patience = DATACENTER_TIMEOUT / if members.len() > 1 { 2 } else { 1 };
            for member in members {
                let reply = time::within(patience, self.remote.request(member, request)).await;
                if let Some(Ok(Some(response))) = reply {
                    return Some(response);
                }
            }
            None
        };
        time::within(DATACENTER_TIMEOUT, ask).await.flatten()
    }

    /// Fails unless the grain, which has no state in this store, may start empty.
    pub(in crate::grain::durable) async fn confirm_new(
        &self,
        key: &Bytes,
    ) -> Result<(), StoreError> {
        let Some(peers) = &self.peers else {
            return Ok(());
        };
        self.until_recorded().await?;
        let mut confirmations = Vec::new();
        for (datacenter, peer) in &peers.others {
            confirmations.push(self.confirm_with(peers, datacenter, peer, key));
        }
        try_join_all(confirmations).await.map(drop)
    }

    async fn confirm_with(
        &self,
        peers: &Peers,
        datacenter: &str,
        peer: &Peer,
        key: &Bytes,
    ) -> Result<(), StoreError> {
        let other = self.links.members(datacenter);
        let must_ask = matches!(peer.standing(), Standing::Untried | Standing::Differs);
        // A starting node hosts grains before it dials the other datacenters.
        if must_ask && other.usable().is_err() {
            until_set(&self.links.has_tried_contact).await?;
        }

        if peer.standing() == Standing::Untried {
            let _comparing = peer.comparing.lock().await;
            if peer.standing() == Standing::Untried {
                self.compare(peers.hash, datacenter, peer).await;
            }
        }
        if peer.standing() != Standing::Differs {
            return Ok(());
        }

        // A datacenter that is known to be unreachable has no usable member, so nothing waits for it.
        let mut members = other.usable().unwrap_or_default();
        // Beginning with the grain's owner there spreads the lookups over the hosts.
        let owner = other.route(self.id, key);
        members.sort_by_key(|member| Some(*member) != owner);
        let is_optional = peers.is_undeclared && peer.is_undeclared.load(Ordering::Relaxed);
        let request = FindGrain {
            kind: self.id,
            key: key.clone(),
            is_hurried: is_optional && peer.has_failed_lookup.load(Ordering::Relaxed),
        };
        let finding = self.ask_any(members, &request).await;
        let has_failed = matches!(finding, None | Some(Finding::Unknown));
        peer.has_failed_lookup.store(has_failed, Ordering::Relaxed);
        if has_failed && is_optional {
            return Ok(());
        }

        let kind = self.kind.types.name();
        match finding {
            Some(Finding::Absent) => Ok(()),
            Some(Finding::Claimed) => Err(unavailable(format!(
                "a host in `{datacenter}` has another `home` function for `{kind}`, by which this grain \
                 belongs there; deploy the same function everywhere"
            ))),
            Some(Finding::Stored) => Err(StoreError::new(
                StoreErrorKind::Config,
                format!(
                    "this grain of `{kind}` would start empty, because its data is in `{datacenter}`; \
                     move the data, or restore the `home` function"
                ),
            )),
            None | Some(Finding::Unknown) => Err(unavailable(format!(
                "the `home` settings of `{kind}` may differ, and `{datacenter}` cannot confirm that it does \
                 not have this grain (if it no longer hosts the kind, remove it from `trust`, or restart \
                 each host once with AKT_ACCEPT_SCHEMA='{kind}')"
            ))),
        }
    }

    async fn reply_to_comparison(&self, hash: u64) -> Result<Comparison, StoreError> {
        Ok(Comparison {
            has_settled: self.has_settled_on(hash).await?,
            is_undeclared: self.peers.as_ref().is_some_and(|peers| peers.is_undeclared),
        })
    }

    async fn has_settled_on(&self, hash: u64) -> Result<bool, StoreError> {
        // This needs no store, so a new datacenter learns of the difference during an outage of this one's store.
        if self.peers.as_ref().is_none_or(|peers| peers.hash != hash) {
            return Ok(false);
        }
        self.until_recorded().await?;
        let recorded = self.kind.home_settings(&self.links.local).await?;
        Ok(recorded.is_some_and(|settings| settings.is_settled && settings.hash == hash))
    }

    fn claims(&self, key: &[u8]) -> bool {
        self.links.is_local(self.id, key)
    }

    async fn reply_to_lookup(&self, request: FindGrain) -> Result<Finding, StoreError> {
        if !request.is_hurried {
            return self.find(request.key).await;
        }
        let finding = time::within(HURRIED_TIMEOUT, self.find(request.key)).await;
        finding.unwrap_or(Ok(Finding::Unknown))
    }

    async fn find(&self, key: Bytes) -> Result<Finding, StoreError> {
        if self.claims(&key) {
            return Ok(Finding::Claimed);
        }
        // From here on, a host that starts with the earlier settings must find them replaced, so that it asks too.
        self.until_recorded().await?;

        // The hosts must be asked before the store is read, because one that leaves meanwhile may have stored the grain.
        let local = &self.links.local;
        let others = hosts::with_other_home_function(&self.kind.system, local, self.id).await?;
        // A host that has crashed is still listed. Its silence must not hide a stored grain from an optional lookup.
        if !others.is_empty() && self.is_stranded(&key).await? {
            return Ok(Finding::Stored);
        }
        for (function, members) in others {
            let request = ClaimsGrain {
                kind: self.id,
                key: key.clone(),
                function,
            };
            match self.ask_any(members, &request).await {
                Some(true) => return Ok(Finding::Claimed),
                Some(false) => {}
                None => return Err(unavailable("a listed host does not reply")),
            }
        }

        if self.is_stranded(&key).await? {
            Ok(Finding::Stored)
        } else {
            Ok(Finding::Absent)
        }
    }

    async fn is_stranded(&self, key: &[u8]) -> Result<bool, StoreError> {
        let rows = Vec::from_iter(stored_row(&self.kind, key).await?);
        let foreign_home = |key: &[u8]| self.links.foreign_home(self.id, key);
        let moved = moved_grains(&self.kind, &foreign_home, rows).await?;
        Ok(!self.kind.unaccepted_moves(moved).await?.is_empty())
    }
}
