//! A client's view of the members. It connects to each, and long-polls it for changes.

use std::collections::{BTreeMap, BTreeSet};
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use futures_util::future::join_all;
use parking_lot::{Mutex, RwLock};
use tokio::sync::Notify;

use super::routes::{Hosts, Routes};
use super::{FlushForwarded, Gateway, Leaving, REFRESH, WatchTopology};
use crate::base::time;
use crate::dispatch::task;
use crate::dispatch::task::TaskHandle;
use crate::remote::{NodeId, Remote, dns};
use crate::system::Phase;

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
    reachable: Mutex<BTreeMap<SocketAddr, Report>>,
    /// Follows the reports, one change at a time.
    routes: RwLock<Routes>,
    switching: tokio::sync::Mutex<()>,
    changed: Notify,
    /// The last contact point that answered, for when no member is known to be reachable.
    fallback: Mutex<SocketAddr>,
}

impl Members {
    /// Follows the cluster until the system shuts down. `first` is a connected member.
    pub(crate) async fn start(
        remote: &Remote,
        contacts: Vec<String>,
        first: SocketAddr,
    ) -> Arc<Self> {
        let members = Arc::new(Self {
            remote: remote.clone(),
            reachable: Mutex::default(),
            routes: RwLock::default(),
            switching: tokio::sync::Mutex::default(),
            changed: Notify::new(),
            fallback: Mutex::new(first),
        });
        let (gateway, system) = (Arc::new(Gateway(Arc::downgrade(&members))), remote.system());
        system.insert_extension(Arc::clone(&gateway));
        remote.set_reroute(Arc::clone(&gateway) as _);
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
                    members.refresh(node.addr, 0).await;
                    members
                        .reachable
                        .lock()
                        .entry(node.addr)
                        .or_default()
                        .leaving = Some(node);
                    members.switch_routes().await;
                }
            }
        });
        let tasks = [
            task::spawn(Arc::clone(&members).follow_all()),
            task::spawn(Arc::clone(&members).dial_contacts(contacts)),
        ]
        .map(|task| TaskHandle::new(&task));
        drop(system.on_shutdown_of_part(Phase::CLOSE, "client", || async move { drop(tasks) }));
        members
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
        *self.fallback.lock()
    }

    /// Calls `send` with the member for a grain. The route does not change until it returns.
    pub(super) fn routed<R>(&self, kind: u64, key: &[u8], send: impl FnOnce(SocketAddr) -> R) -> R {
        // Serializing or dropping a message runs user code, which may send another.
        let routes = self.routes.read_recursive();
        send(routes.route(kind, key).unwrap_or_else(|| self.fallback()))
    }

    pub(super) fn route(&self, kind: u64, key: &[u8]) -> SocketAddr {
        self.routed(kind, key, |to| to)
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
            let mut views = reports.values().filter_map(|report| report.hosts.as_ref());
            let hosts = views
                .next()
                .filter(|first| views.all(|view| view == *first))
                .cloned();
            drop(reports);
            let mut routes = self.routes.write();
            let diverts = routes.update(hosts, usable, &reachable);
            diverts.then(|| self.remote.barrier::<FlushForwarded>(&reachable))
        };
        if let Some(barrier) = barrier {
            barrier.await;
        }
    }

    fn known(&self) -> BTreeSet<SocketAddr> {
        let reachable = self.reachable.lock();
        reachable
            .values()
            .flat_map(|report| &report.members)
            .map(|node| node.addr)
            .chain(reachable.keys().copied())
            .collect()
    }

    /// Resolves and dials the contact points again and again, since the whole cluster may move.
    async fn dial_contacts(self: Arc<Self>, contacts: Vec<String>) {
        let dial = async |addr| {
            if self.remote.ping(addr).await.is_ok() {
                let addr = self.remote.canonical(addr);
                *self.fallback.lock() = addr;
                self.reachable.lock().entry(addr).or_default();
                self.changed.notify_one();
            }
        };
        loop {
            let resolved = join_all(contacts.iter().map(|contact| dns::resolve(contact))).await;
            let mut dials = Vec::new();
            for addr in resolved.into_iter().flatten().flatten() {
                dials.push(dial(addr));
            }
            join_all(dials).await;
            time::sleep(REFRESH).await;
        }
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
            .filter(|_| self.remote.is_connected(addr));
        let mut reachable = self.reachable.lock();
        self.changed.notify_one();
        let Some((info, topology)) = replies else {
            reachable.remove(&addr);
            return 0;
        };
        let topology = topology.unwrap_or_default();
        let report = reachable.entry(addr).or_default();
        (report.members, report.hosts) = (topology.members, topology.hosts);
        if let Ok(info) = info {
            report.load = info.load;
            report.leaving.take_if(|node| *node != info.node);
        }
        topology.version
    }
}
