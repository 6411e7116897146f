//! The grain service of a node: its hosts, background tasks and shutdown hooks.

use std::any::TypeId;
use std::collections::BTreeMap;
use std::sync::{Arc, Weak};

use arc_swap::ArcSwapOption;
use dashmap::DashMap;
use futures_util::FutureExt;
use parking_lot::Mutex;
use tokio::sync::watch;

use crate::actor::{ActorPath, AnyRef, InboundCall, SendFault};
use crate::base::thread_safe::thread_safe;
use crate::base::{limits, time};
use crate::cluster::Cluster;
use crate::dispatch::task::{self, TaskHandle};
use crate::grain::client::Destination;
use crate::grain::directory::entry::Entry;
use crate::grain::directory::eviction::Evictor;
use crate::grain::directory::host::Host;
use crate::grain::directory::vtable::KindVTable;
use crate::grain::directory::{eviction, keep_alive};
use crate::grain::handoff::{Coordinator, Hosting};
use crate::grain::kind::Registration;
use crate::grain::named::{ActorKinds, Directory};
use crate::grain::routing::router::{Router, reject_unknown_kind};
use crate::grain::status::stuck::{self, Finding};
use crate::grain::{handoff, named};
use crate::remote::{COMMAND, InboundGrain, LocalGrain, NAMED, NodeId, Remote, requested_stop};
use crate::system::{ActorSystem, Phase, Queue};
use crate::wire::KindId;
use std::net::SocketAddr;

/// A call that has been forwarded this often may come from a foreign node, so it stays in this datacenter.
const FOREIGN_HOPS: u8 = 2;

pub(super) struct Service {
    router: Router,
    pub(super) directory: Arc<Directory>,
    /// Has a receiver for each schedule tick that is being delivered.
    pub(super) firing: watch::Sender<()>,
    pub(super) hosts: BTreeMap<KindId, Arc<Host>>,
    #[cfg(feature = "persistence")]
    pub(super) indexes: Vec<Arc<super::durable::index::HostedIndex>>,
    /// The memory in use, in percent of the eviction threshold.
    #[cfg(feature = "metrics")]
    pub(super) memory_pressure: Arc<std::sync::atomic::AtomicU32>,
    /// The grains that kept their callers waiting at the last [scan](super::status::stuck).
    pub(super) findings: Mutex<Vec<Finding>>,
    /// Hosts of the kinds that this node only calls. They hold calls and never activate.
    called: DashMap<TypeId, Arc<Host>>,
}

thread_safe! {
    Service {
        router, directory, firing, hosts, #[cfg(feature = "persistence")] indexes,
        #[cfg(feature = "metrics")] memory_pressure, findings, called,
    }
}

/// The running service of a system, as references find it.
#[derive(Default)]
struct Registered(Arc<ArcSwapOption<Service>>);

/// Stops the service when dropped, which also happens to a shutdown hook that never runs.
struct Running {
    registered: Arc<ArcSwapOption<Service>>,
    _tasks: Vec<TaskHandle>,
}

impl Drop for Running {
    fn drop(&mut self) {
        if let Some(service) = self.registered.swap(None) {
            service.coordinator().close();
        }
    }
}

/// Returns the host of a kind, or `None` if the system has no grain service.
pub(super) fn host_of(system: &ActorSystem, vtable: &'static KindVTable) -> Option<Arc<Host>> {
    let service = system.grain_slot::<Registered>().0.load();
    let service = service.as_ref()?;
    match service.hosts.get(&(vtable.name)().kind_id()) {
        // Another type can have the same name, but its messages must not reach these activations.
        Some(host) if host.vtable.type_id == vtable.type_id => Some(Arc::clone(host)),
        _ => Some(service.called_host(vtable)),
    }
}

/// Returns the markers of the indexes, the `drop_fields` and the task types that this node has.
#[cfg(feature = "persistence")]
fn storage_markers(
    system: &ActorSystem,
    kinds: &[Arc<Registration>],
    indexes: &[Arc<super::durable::index::HostedIndex>],
) -> Vec<KindId> {
    let types = kinds.iter().filter_map(|kind| (kind.stored_types)(kind));
    let dropped = types.filter_map(|types| super::durable::upgrade::marker(&*types));
    indexes
        .iter()
        .map(|index| index.marker)
        .chain(dropped)
        .chain(super::durable::task::markers(system))
        .collect()
}

impl Service {
    /// Tells another member which store this node uses.
    #[cfg_attr(not(feature = "persistence"), allow(clippy::unused_self))]
    pub(super) fn describe_store(&self) -> super::proto::Response {
        #[cfg(feature = "persistence")]
        return super::durable::describe_store(self);
        #[cfg(not(feature = "persistence"))]
        super::proto::Response::Done
    }

    pub(super) fn is_running(system: &ActorSystem) -> bool {
        Self::of(system).is_some()
    }

    pub(super) fn start(
        cluster: &Cluster,
        kinds: Vec<Arc<Registration>>,
        hosting: Hosting,
        actors: ActorKinds,
        eviction: eviction::Settings,
    ) -> Arc<Self> {
        let system = cluster.system();
        #[cfg(feature = "persistence")]
        let indexes = super::durable::index::HostedIndex::all(system, &kinds);
        #[cfg(feature = "persistence")]
        let hosting = Hosting {
            storage_markers: storage_markers(system, &kinds, &indexes),
            ..hosting
        };

        let router = Router {
            coordinator: Arc::new(Coordinator::new(cluster.clone(), hosting)),
        };
        // This advances the fence. The monitor task would too, but possibly after the announcement.
        let coordinator = Arc::downgrade(&router.coordinator);
        cluster.on_withdrawal(move || {
            if let Some(coordinator) = coordinator.upgrade() {
                coordinator.sync();
            }
        });
        let new_host = |kind: Arc<Registration>| Host::new(router.clone(), kind.vtable, Some(kind));
        let hosts = kinds.into_iter().map(new_host).map(Arc::new);
        let service = Arc::new(Self {
            hosts: hosts.map(|host| (host.kind_id(), host)).collect(),
            #[cfg(feature = "persistence")]
            indexes,
            directory: Directory::new(router.clone(), actors),
            firing: watch::Sender::default(),
            router,
            #[cfg(feature = "metrics")]
            memory_pressure: Arc::clone(&eviction.pressure),
            findings: Mutex::default(),
            called: DashMap::new(),
        });
        // Before anything can call a grain, so that every entry is tracked.
        let evictor = Evictor::new(system, service.hosts.values(), eviction);
        #[cfg(feature = "persistence")]
        let durable = super::durable::start(&service);
        let registered = Arc::clone(&system.grain_slot::<Registered>().0);
        registered.store(Some(Arc::clone(&service)));

        let runtime = system.runtime();
        let sweeps = service.hosts.values().map(|host| sweep(Arc::clone(host)));
        let mut tasks: Vec<_> = sweeps.map(|sweep| task::spawn_on(runtime, sweep)).collect();
        #[cfg(feature = "persistence")]
        tasks.extend(durable);
        #[cfg(feature = "persistence")]
        tasks.extend(super::durable::index::start(&service));
        tasks.extend(service.start_control_tasks());
        tasks.push(task::spawn_on(
            runtime,
            stuck::monitor(Arc::clone(&service)),
        ));
        tasks.extend(evictor.map(|evictor| task::spawn_on(runtime, evictor.run())));
        if let Some(remote) = cluster.remote() {
            service.serve_peers(remote);
            tasks.push(task::spawn_on(
                runtime,
                handoff::monitor(Arc::clone(&service)),
            ));
            tasks.push(task::spawn_on(
                runtime,
                handoff::run_rounds(Arc::clone(&service)),
            ));
            let moved = super::subscription::moved::serve(remote, Arc::clone(&service));
            tasks.push(task::spawn_on(runtime, moved));
            service.hand_off_on_leave(cluster);
        }
        let running = Running {
            registered,
            _tasks: tasks.iter().map(TaskHandle::new).collect(),
        };
        service.finish_on_shutdown(running);
        service
    }

    /// Covers the grains that no other node takes over: those of a single node, or of a kind's last host.
    fn finish_on_shutdown(self: &Arc<Self>, running: Running) {
        let system = self.router.system();
        let draining = Arc::downgrade(self);
        system.drain_on_shutdown(move || {
            let mut queues = Vec::new();
            for entry in draining
                .upgrade()
                .iter()
                .flat_map(|service| service.entries())
            {
                queues.extend(entry.activation().map(Queue::Mailbox));
                queues.push(Queue::Other(entry));
            }
            queues
        });
        let closing = Arc::downgrade(self);
        drop(
            system.on_shutdown_of_part(Phase::CLOSE, "grains", || async move {
                if let Some(service) = closing.upgrade() {
                    service.reject_held();
                    // A stop hook's tell is held if it follows other held calls.
                    if let Some(links) = &service.coordinator().hosting.links {
                        time::within(limits::DATACENTER_TIMEOUT, links.flush_held()).await;
                    }
                }
                drop(running);
            }),
        );
    }

    /// Fails the calls that wait for an activation on this node, so that the shutdown counts them.
    fn reject_held(&self) {
        let coordinator = self.coordinator();
        for entry in self.entries() {
            let owner = entry.owner_in(&coordinator.view().layout);
            if owner == Some(coordinator.me) {
                entry.reject(&SendFault::Stopped);
            }
        }
    }

    fn serve_peers(self: &Arc<Self>, remote: &Remote) {
        super::live::serve(remote);
        keep_alive::serve(remote, Arc::downgrade(self));
        super::status::listing::serve(remote, Arc::downgrade(self));
        super::status::activity::serve(remote, Arc::downgrade(self));
        #[cfg(feature = "persistence")]
        super::live::refresh::serve(remote, Arc::downgrade(self));
        remote.set_grain_handler(Arc::new(Inbound {
            service: Arc::downgrade(self),
            system: self.router.system().clone(),
        }));
        super::client::serve_topology(remote, Arc::downgrade(self));
    }

    fn hand_off_on_leave(self: &Arc<Self>, cluster: &Cluster) {
        let system = cluster.system();
        let draining = Arc::downgrade(self);
        let leaving = Arc::downgrade(self);
        cluster.before_leave(Box::pin(async move {
            if let Some(service) = draining.upgrade() {
                #[cfg(feature = "persistence")]
                super::durable::task::drain(&service).await;
                handoff::drain(&service).await;
            }
        }));
        if let Err(error) = system.on_shutdown_of_part(Phase::LEAVE, "grains", || leave(leaving)) {
            tracing::warn!(%error, "grain service started during shutdown; no handoff will run");
        }
    }

    /// Starts the tasks that use the control log. They only wait until something needs it.
    fn start_control_tasks(self: &Arc<Self>) -> Vec<task::JoinHandle<()>> {
        let service = || Arc::clone(self);
        let coordinator = self.coordinator();
        coordinator.cluster.control().set_eligible();
        let mut tasks = vec![
            handoff::keep_lease(service()).boxed(),
            named::relocate(Arc::clone(&self.directory)).boxed(),
            super::schedule::run(service()).boxed(),
        ];
        if self.hosts.values().any(|host| host.kept().is_some()) {
            tasks.push(keep_alive::run(service()).boxed());
        }
        if coordinator.hosting.has_strict {
            tasks.push(handoff::follow_placement(service()).boxed());
        }
        tasks
            .into_iter()
            .map(|work| task::spawn_on(self.router.system().runtime(), work))
            .collect()
    }

    pub(super) fn of(system: &ActorSystem) -> Option<Arc<Self>> {
        system.grain_slot::<Registered>().0.load_full()
    }

    pub(super) fn coordinator(&self) -> &Coordinator {
        &self.router.coordinator
    }

    pub(super) fn kinds(&self) -> Vec<KindId> {
        self.coordinator().hosting.kinds.clone()
    }

    pub(super) fn any_host(&self, kind: KindId) -> Option<Arc<Host>> {
        self.hosts.get(&kind).cloned()
    }

    /// Returns `None` unless this node hosts the kind, or has called it.
    pub(super) fn path_of(&self, kind: KindId, key: &[u8]) -> Option<ActorPath> {
        let called = || {
            let host = self.called.iter().find(|host| host.kind_id() == kind)?;
            Some(host.vtable)
        };
        let hosted = self.hosts.get(&kind).map(|host| host.vtable);
        Some(hosted.or_else(called)?.path(key))
    }

    pub(super) fn entry(&self, kind: KindId, key: &[u8]) -> Option<Arc<Entry>> {
        self.hosts.get(&kind)?.entry(key)
    }

    /// Drops what this node knows of a grain whose stored data was changed from outside.
    pub(super) fn discard(&self, kind: KindId, key: &[u8]) {
        if let Some(entry) = self.entry(kind, key) {
            entry.discard();
        }
        #[cfg(feature = "persistence")]
        super::live::refresh::start(self, kind, key);
    }

    pub(super) fn entries(&self) -> std::vec::IntoIter<Arc<Entry>> {
        let entries: Vec<_> = self
            .hosts
            .values()
            .flat_map(|host| host.entries())
            .collect();
        entries.into_iter()
    }

    fn called_host(&self, vtable: &'static KindVTable) -> Arc<Host> {
        if let Some(host) = self.called.get(&vtable.type_id) {
            return Arc::clone(&host);
        }
        let new = || Arc::new(Host::new(self.router.clone(), vtable, None));
        Arc::clone(&self.called.entry(vtable.type_id).or_insert_with(new))
    }

    pub(super) fn call(
        &self,
        from: NodeId,
        kind: KindId,
        key: &[u8],
        call: InboundCall,
    ) -> Option<InboundCall> {
        let Some(links) = self.router.links() else {
            return self.call_here(from, kind, key, call);
        };
        let Destination {
            datacenter,
            kind,
            key,
        } = links.destination(kind, key);
        let Some(datacenter) = datacenter else {
            return self.call_here(from, kind, key, call);
        };
        let is_own = from == self.coordinator().me;
        // A command has lost its origin, so a policy could not tell that it is from a client.
        let has_policy = self.router.remote().is_some_and(Remote::checks_calls);
        let is_unchecked = call.method == COMMAND && !is_own && has_policy;
        if is_unchecked || !self.permits_crossing(kind, key, &call) {
            let fault = SendFault::Unauthorized;
            reject_unknown_kind(self.router.system(), kind, key, fault, call);
            return None;
        }
        // A foreign node must not use this datacenter's permissions in a third one.
        if is_own || (call.hops < FOREIGN_HOPS && !self.is_foreign(from)) {
            let hops = call.hops + u8::from(!is_own);
            let members = links.members(&datacenter);
            members.forward_after(links.held_calls(kind), kind, key, hops, call);
        } else {
            let fault = SendFault::WrongDatacenter(datacenter.into());
            reject_unknown_kind(self.router.system(), kind, key, fault, call);
        }
        None
    }

    /// The other datacenter sees a call that crosses as this node's, so a client's call is checked here.
    /// A policy refuses it if this node does not host its kind, and so cannot name it.
    fn permits_crossing(&self, kind: KindId, key: &[u8], call: &InboundCall) -> bool {
        match (self.hosts.get(&kind), self.router.remote()) {
            (Some(host), _) => host.permits(key, call),
            (None, remote) => remote.is_none_or(|remote| remote.permits(call, &[], |_, _| None)),
        }
    }

    #[cfg(feature = "persistence")]
    pub(super) fn is_in_other_datacenter(&self, kind: KindId, key: &[u8]) -> bool {
        let links = self.router.links();
        links.is_some_and(|links| links.destination(kind, key).datacenter.is_some())
    }

    fn is_foreign(&self, node: NodeId) -> bool {
        let remote = self.router.remote();
        remote.is_some_and(|remote| remote.datacenter_of(node.addr).is_some())
    }

    fn call_here(
        &self,
        from: NodeId,
        kind: KindId,
        key: &[u8],
        mut call: InboundCall,
    ) -> Option<InboundCall> {
        let coordinator = self.coordinator();
        coordinator.sync();
        if kind == NAMED {
            return self.directory.call(key, call);
        }
        let host = self.hosts.get(&kind);
        if host.is_none() && self.is_foreign(from) {
            // Only the host knows whether the grain's home is a third datacenter.
            call.hops = call.hops.max(FOREIGN_HOPS - 1);
        } else if let Some(how) = requested_stop(&call) {
            match host {
                Some(host) => host.stop(key, how),
                None => self.router.stop(kind, key, how),
            }
            return None;
        }
        if let Some(host) = host
            && from != coordinator.me
        {
            return Arc::clone(host).receive(key, call);
        }
        // A local call through a protocol reference, or a call for a kind that is not hosted here.
        let view = coordinator.view();
        let known = view.layout.owner(kind, key).filter(|_| view.is_joined);
        let is_elsewhere = known.is_some_and(|owner| owner != coordinator.me);
        if let Some(host) = host.filter(|host| !is_elsewhere || host.entry(key).is_some()) {
            return Arc::clone(host).receive(key, call);
        }
        let owner = known.unwrap_or_else(|| coordinator.cluster.owner(kind.0, key));
        let sent = if owner == coordinator.me {
            Err((coordinator.no_host(kind), call))
        } else if let Some(remote) = self.router.remote().filter(|_| from == coordinator.me) {
            remote.send_serialized(owner.addr, kind, key, call)
        } else {
            self.router.forward(owner, kind, key, call)
        };
        if let Err((fault, call)) = sent {
            reject_unknown_kind(self.router.system(), kind, key, fault, call);
        }
        None
    }
}

/// Receives calls from remoting, which outlives the service.
struct Inbound {
    service: Weak<Service>,
    system: ActorSystem,
}

impl InboundGrain for Inbound {
    fn hosts(&self, kind: KindId) -> bool {
        let service = self.service.upgrade();
        service.is_some_and(|service| service.hosts.contains_key(&kind))
    }

    #[cfg(feature = "persistence")]
    fn hosts_durable(&self, kind: KindId) -> bool {
        let host = self
            .service
            .upgrade()
            .and_then(|service| service.any_host(kind));
        host.is_some_and(|host| host.is_durable())
    }

    fn local_grain(&self, kind: KindId, key: &[u8]) -> Option<Box<dyn LocalGrain>> {
        let service = self.service.upgrade()?;
        // In a datacenter, each call is first routed by the grain's home.
        if service.router.links().is_some() {
            return None;
        }
        service.any_host(kind)?.local_grain(key)
    }

    fn next_hop(&self, kind: KindId, key: &[u8]) -> Option<SocketAddr> {
        let service = self.service.upgrade()?;
        if let Some(links) = service.router.links()
            && let Destination {
                datacenter: Some(datacenter),
                kind,
                key,
            } = links.destination(kind, key)
        {
            return links.members(&datacenter).route(kind, key);
        }
        let node = if kind == NAMED {
            service.directory.remote_host(str::from_utf8(key).ok()?)
        } else {
            service.router.owner(kind, key)
        }?;
        (node != service.coordinator().me).then_some(node.addr)
    }

    fn call(
        &self,
        from: NodeId,
        kind: KindId,
        key: &[u8],
        call: InboundCall,
    ) -> Option<InboundCall> {
        match self.service.upgrade() {
            Some(service) => service.call(from, kind, key, call),
            None => {
                reject_unknown_kind(&self.system, kind, key, SendFault::Stopped, call);
                None
            }
        }
    }

    fn activation(&self, kind: KindId, key: &[u8]) -> Option<AnyRef> {
        let service = self.service.upgrade()?;
        if kind == NAMED {
            return service.directory.local(str::from_utf8(key).ok()?);
        }
        service.entry(kind, key)?.activation()
    }

    fn control(&self, from: NodeId, call: InboundCall) {
        match self.service.upgrade() {
            Some(service) => handoff::serve(service, from, call),
            None => call.refuse(SendFault::NoGrains.into()),
        }
    }
}

async fn leave(service: Weak<Service>) {
    if let Some(service) = service.upgrade() {
        service.coordinator().cluster.leave().await;
    }
}

async fn sweep(host: Arc<Host>) {
    loop {
        time::sleep(host.sweep_interval()).await;
        host.sweep().await;
    }
}
