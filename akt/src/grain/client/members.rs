//! A view of a cluster's members from a client or from another datacenter. It connects to each
//! member, and long-polls it for changes.

use std::collections::btree_map::Entry;
use std::collections::{BTreeMap, BTreeSet};
use std::net::SocketAddr;
use std::pin::pin;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Weak};
use std::time::Duration;

use futures_util::future::select;
use parking_lot::{Mutex, RecursiveRwLock};
use tokio::sync::{Notify, watch};

use super::routes::Routes;
use super::{FlushForwarded, Gateway, Leaving, REFRESH, Relayed, WatchTopology};
use crate::actor::{AskFault, InboundCall, SendFault};
use crate::base::join::join_all;
use crate::base::thread_safe::thread_safe;
use crate::base::{limits, time};
use crate::cluster::Hosts;
use crate::dispatch::task::{self, TaskHandle};
use crate::grain::routing::router::reject_unknown_kind;
use crate::remote::{NodeId, OperationError, Remote, Request, Reroute, Target, dns};
use crate::system::Phase;
use crate::wire::KindId;

const RETRY: Duration = Duration::from_millis(250);

/// What one reachable member has last reported.
#[derive(Default)]
struct Report {
    load: u64,
    members: Vec<NodeId>,
    hosts: Option<Hosts>,
    /// The incarnation that has announced that it is leaving.
    leaving: Option<NodeId>,
}

pub(crate) struct Members {
    pub(crate) remote: Remote,
    /// Set if the members are in another datacenter.
    pub(super) datacenter: Option<Arc<str>>,
    pub(super) reroute: Arc<dyn Reroute>,
    /// The `host:port` of each contact point.
    pub(super) contacts: watch::Sender<Vec<String>>,
    /// Whether calls are refused because the contact points may be out of date.
    pub(super) is_stale: AtomicBool,
    /// Why a contact point last could not be used.
    pub(super) failure: Mutex<Option<String>>,
    reachable: Mutex<BTreeMap<SocketAddr, Report>>,
    /// The members in the latest report, which are still dialed when none is reachable.
    last_reported: Mutex<Vec<NodeId>>,
    /// Follows the reports, one change at a time.
    routes: RecursiveRwLock<Routes>,
    switching: tokio::sync::Mutex<()>,
    changed: Notify,
    /// The last contact point that answered a client, for when no member is known to be reachable.
    fallback: Mutex<Option<SocketAddr>>,
}

thread_safe! {
    Members {
        remote, datacenter, reroute, contacts, is_stale, failure, reachable, last_reported, routes,
        switching, changed, fallback,
    }
}

impl Members {
    pub(super) fn new(remote: &Remote, datacenter: Option<Arc<str>>) -> Arc<Self> {
        Arc::new_cyclic(|members| Self {
            remote: remote.clone(),
            datacenter,
            reroute: Arc::new(Gateway(Weak::clone(members))),
            contacts: watch::Sender::default(),
            is_stale: AtomicBool::new(false),
            failure: Mutex::default(),
            reachable: Mutex::default(),
            last_reported: Mutex::default(),
            routes: RecursiveRwLock::default(),
            switching: tokio::sync::Mutex::default(),
            changed: Notify::new(),
            fallback: Mutex::default(),
        })
    }

    /// Follows a client's cluster until the system shuts down. `first` is a connected member.
    pub(crate) async fn start(
        remote: &Remote,
        contacts: Vec<String>,
        first: SocketAddr,
    ) -> Arc<Self> {
        let members = Self::new(remote, None);
        members.contacts.send_replace(contacts);
        *members.fallback.lock() = Some(first);
        let gateway = Arc::new(Gateway(Arc::downgrade(&members)));
        remote.system().insert_extension(Arc::clone(&gateway));
        remote.set_grain_handler(gateway);
        members.refresh(first, 0).await;
        // Some advertised addresses may not be reachable from here.
        time::within(
            REFRESH,
            join_all(
                members
                    .known()
                    .into_iter()
                    .map(|addr| members.refresh(addr, 0)),
            ),
        )
        .await;
        members.switch_routes().await;
        let weak = Arc::downgrade(&members);
        remote.handle(move |node, Leaving| {
            let members = weak.upgrade();
            async move {
                if let Some(members) = members {
                    members.divert_from(node).await;
                }
            }
        });
        members.run();
        members
    }

    /// Keeps the view up to date until the system shuts down.
    pub(super) fn run(self: &Arc<Self>) {
        let system = self.remote.system();
        let tasks = [
            task::spawn_on(system.runtime(), Arc::clone(self).follow_all()),
            task::spawn_on(system.runtime(), Arc::clone(self).dial_contacts()),
        ]
        .map(|task| TaskHandle::new(&task));
        drop(system.on_shutdown_of_part(Phase::CLOSE, "client", || async move { drop(tasks) }));
    }

    /// Adds a foreign member that has contacted this node. Handlers can then call its datacenter
    /// back, even before the record has been read.
    pub(super) fn introduce(&self, addr: SocketAddr) {
        match self.reachable.lock().entry(addr) {
            Entry::Occupied(_) => return,
            Entry::Vacant(entry) => _ = entry.insert(Report::default()),
        }
        let mut routes = self.routes.write();
        // Without a route, there are no earlier calls to keep in order.
        if routes.usable.is_empty() {
            routes.usable.insert(addr);
        }
        self.changed.notify_one();
    }

    /// Stops routing to a member that is leaving, and waits until the earlier calls have arrived.
    pub(super) async fn divert_from(&self, node: NodeId) {
        self.refresh(node.addr, 0).await;
        self.reachable.lock().entry(node.addr).or_default().leaving = Some(node);
        self.switch_routes().await;
    }

    /// Returns the reachable members with their loads.
    pub(crate) fn loads(&self) -> Vec<(SocketAddr, u64)> {
        self.reachable
            .lock()
            .iter()
            .map(|(addr, report)| (*addr, report.load))
            .collect()
    }

    /// Counts a spawn until the member's next report, so that a burst is spread out.
    pub(crate) fn add_load(&self, addr: SocketAddr) {
        if let Some(report) = self.reachable.lock().get_mut(&addr) {
            report.load += 1;
        }
    }

    pub(crate) fn fallback(&self) -> SocketAddr {
        self.fallback
            .lock()
            .unwrap_or_else(|| self.remote.local_addr())
    }

    /// Returns what `find` finds, or the reason why the members cannot be called.
    fn check<T>(&self, find: impl FnOnce() -> Option<T>) -> Result<T, SendFault> {
        if self.is_stale.load(Ordering::Relaxed) {
            return Err(SendFault::DatacenterTableStale);
        }
        find().ok_or_else(|| {
            SendFault::DatacenterUnreachable(self.datacenter.clone().unwrap_or_default())
        })
    }

    /// Returns the members that are reachable and not leaving. There is at least one.
    pub(crate) fn usable(&self) -> Result<Vec<SocketAddr>, SendFault> {
        let usable: Vec<_> = self.routes.read().usable.iter().copied().collect();
        self.check(|| (!usable.is_empty()).then_some(usable))
    }

    /// Sends a request to the first member that is reachable and serves it.
    pub(in crate::grain) async fn request_any<T, R: Request<Response = Relayed<T>> + Sync>(
        &self,
        request: &R,
    ) -> Result<T, OperationError> {
        let mut failure = OperationError::NoNode;
        for addr in self.usable().unwrap_or_else(|_| vec![self.fallback()]) {
            let response = self.remote.request(addr, request).await;
            failure = match response.map_err(OperationError::from) {
                Ok(relayed) => return relayed.into_result(),
                Err(
                    error @ (OperationError::Unsupported
                    | OperationError::Failed(AskFault::Unreachable(_))),
                ) => error,
                Err(error) => return Err(error),
            };
        }
        Err(failure)
    }

    /// Calls `send` with the member for a grain. The route does not change until it returns.
    pub(super) fn routed<R>(
        &self,
        kind: KindId,
        key: &[u8],
        send: impl FnOnce(Result<SocketAddr, SendFault>) -> R,
    ) -> R {
        // Serializing or dropping a message runs user code, which may send another.
        let routes = self.routes.read();
        send(self.check(|| routes.route(kind, key).or_else(|| *self.fallback.lock())))
    }

    pub(in crate::grain) fn route(&self, kind: KindId, key: &[u8]) -> Option<SocketAddr> {
        self.routed(kind, key, Result::ok)
    }

    /// Sends a serialized call, which has been forwarded `hops` times.
    pub(in crate::grain) fn forward(&self, kind: KindId, key: &[u8], hops: u8, call: InboundCall) {
        let target = Target::Grain {
            kind,
            key,
            hops,
            is_accepted: true,
        };
        let sent = self.routed(kind, key, |to| match to {
            Ok(to) => self.remote.forward_routed(to, target, call, &self.reroute),
            Err(fault) => Err((fault, call)),
        });
        if let Err((fault, call)) = sent {
            reject_unknown_kind(self.remote.system(), kind, key, fault, call);
        }
    }

    /// Applies the latest reports, and waits until the calls on the old routes have arrived.
    async fn switch_routes(&self) {
        let _turn = self.switching.lock().await;
        let barrier = {
            let reports = self.reachable.lock();
            let staying = reports
                .iter()
                .filter(|(_, report)| report.leaving.is_none());
            let usable = staying.map(|(addr, _)| *addr).collect();
            let reachable = reports.keys().copied().collect();
            // Alternating between two members' views would reorder calls. An outdated view only
            // costs a hop.
            let views = || reports.values().filter_map(|report| report.hosts.as_ref());
            let first = views().next();
            let agreed = first
                .filter(|first| views().all(|view| view == *first))
                .cloned();
            drop(reports);
            let mut routes = self.routes.write();
            let diverts = routes.update(agreed, usable, &reachable);
            diverts.then(|| self.remote.barrier::<FlushForwarded>(&reachable))
        };
        match barrier {
            // The other datacenter's handoff may itself be waiting for a reply that is held here.
            Some(barrier) if self.datacenter.is_some() => {
                time::within(limits::DATACENTER_TIMEOUT, barrier).await;
            }
            Some(barrier) => barrier.await,
            None => {}
        }
    }

    fn known(&self) -> BTreeSet<SocketAddr> {
        let reachable = self.reachable.lock();
        reachable
            .values()
            .flat_map(|report| &report.members)
            .chain(&*self.last_reported.lock())
            .map(|node| node.addr)
            .chain(reachable.keys().copied())
            .collect()
    }

    /// Resolves and dials the contact points again and again, since the whole cluster may move.
    async fn dial_contacts(self: Arc<Self>) {
        let mut updates = self.contacts.subscribe();
        loop {
            let contacts = updates.borrow_and_update().clone();
            let dial_all = async {
                join_all(contacts.iter().map(|contact| self.dial(contact))).await;
                time::sleep(REFRESH).await;
            };
            select(pin!(dial_all), pin!(updates.changed())).await;
        }
    }

    async fn dial(&self, contact: &str) {
        let fail = |reason: String| *self.failure.lock() = Some(reason);
        let dial = async |addr| {
            if let Err(error) = self.remote.ping(addr).await {
                return fail(error.to_string());
            }
            let addr = self.remote.canonical(addr);
            if self.datacenter.is_none() {
                *self.fallback.lock() = Some(addr);
                self.reachable.lock().entry(addr).or_default();
                self.changed.notify_one();
            } else if self.remote.datacenter_of(addr) != self.datacenter {
                fail(format!("{addr} is not in this datacenter"));
            } else if !self.reachable.lock().contains_key(&addr) {
                self.refresh(addr, 0).await;
            }
        };
        let mut dials = Vec::new();
        match dns::resolve(contact).await {
            Ok(addresses) => {
                for addr in addresses {
                    dials.push(dial(addr));
                }
            }
            Err(error) => fail(error.to_string()),
        }
        join_all(dials).await;
    }

    async fn follow_all(self: Arc<Self>) {
        let mut tasks = BTreeMap::new();
        loop {
            let known = self.known();
            tasks.retain(|addr, _| known.contains(addr));
            for addr in known {
                tasks.entry(addr).or_insert_with(|| {
                    TaskHandle::new(&task::spawn(Arc::clone(&self).follow(addr)))
                });
            }
            self.switch_routes().await;
            self.changed.notified().await;
        }
    }

    async fn follow(self: Arc<Self>, addr: SocketAddr) {
        let mut version = 0;
        loop {
            version = self.refresh(addr, version).await;
            if version == 0 {
                time::sleep(RETRY).await;
            }
        }
    }

    /// Returns the version of the member's topology, or 0 if it has none or is unreachable.
    async fn refresh(&self, addr: SocketAddr, version: u64) -> u64 {
        let requests = async {
            tokio::join!(
                self.remote.describe(addr),
                self.remote.request(addr, &WatchTopology { version })
            )
        };
        let replies = time::within(REFRESH * 3, requests)
            .await
            .filter(|_| self.remote.is_connected(addr))
            .filter(|(_, topology)| {
                self.datacenter.is_none()
                    || (topology.is_ok() && self.remote.datacenter_of(addr) == self.datacenter)
            });
        let mut reachable = self.reachable.lock();
        self.changed.notify_one();
        let Some((info, topology)) = replies else {
            reachable.remove(&addr);
            return 0;
        };
        let topology = topology.unwrap_or_default();
        if !topology.members.is_empty() {
            self.last_reported.lock().clone_from(&topology.members);
        }
        let report = reachable.entry(addr).or_default();
        report.members = topology.members;
        report.hosts = topology.hosts;
        if let Ok(info) = info {
            report.load = info.load;
            report.leaving.take_if(|node| *node != info.node);
        }
        topology.version
    }
}
