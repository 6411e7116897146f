//! A node's shared remoting state: its socket, peers and exported actors.

use std::fmt;
use std::net::SocketAddr;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use bytes::Bytes;
use dashmap::DashMap;
use parking_lot::Mutex;
use tokio::sync::{Notify, watch};

use crate::actor::{ActorPath, AnyRef, DeadLetter, DeadLetterReason, InboundCall};
use crate::base::rng::Rng;
use crate::base::thread_safe::thread_safe;
use crate::base::{limits, time};
use crate::dispatch::task;
use crate::remote::NodeId;
use crate::remote::call::dedup::Sessions;
use crate::remote::call::epochs::{Epochs, ForeignEpochs};
use crate::wire::KindId;

use crate::remote::call::recent_grain::LocalGrain;
use crate::remote::call::service::Services;
use crate::remote::call::watch::Watches;
use crate::remote::compat::registry::Protocols;
use crate::remote::config::{Hooks, Options};
use crate::remote::incompatible::IncompatibleMember;
use crate::remote::ops::Kinds;
use crate::remote::peer::backlog::NodeBacklog;
use crate::remote::peer::table::Peers;
use crate::remote::peer::{Peer, now};
use crate::remote::proto::association::Why;
use crate::remote::proto::handshake::Hello;
use crate::remote::quic::closed_ports::ClosedPorts;
use crate::remote::quic::endpoint::QuicEndpoint;
use crate::remote::stats::Stats;
use crate::remote::streams::Streams;
use crate::system::{ActorSystem, NameObserver};

/// The minimum export count for sweeping stopped actors. A sweep runs whenever the count doubles.
const EXPORTS_SWEPT_FROM: usize = 1024;

/// A bit that no UID has.
const LOCATED: u64 = 1 << 63;

/// The number of checks per peer eviction period.
const FORGET_LOOKS: u32 = 4;

/// The method name in a dead letter that was never deserialized.
pub(super) const UNKNOWN_METHOD: &str = "<remote>";

/// Handles incoming grain calls.
pub(crate) trait InboundGrain: Send + Sync + 'static {
    /// Returns `true` if this node hosts `kind`.
    fn hosts(&self, _kind: KindId) -> bool {
        false
    }

    /// Returns `true` if this node hosts `kind`, and it is durable.
    fn hosts_durable(&self, _kind: KindId) -> bool {
        false
    }

    /// Handles a call from another node. Must not block.
    ///
    /// Returns the call if the grain's mailbox reported backpressure.
    fn call(
        &self,
        from: NodeId,
        kind: KindId,
        key: &[u8],
        call: InboundCall,
    ) -> Option<InboundCall>;

    /// Returns the grain's entry on this node, if every call from another node would go to it.
    fn local_grain(&self, _kind: KindId, _key: &[u8]) -> Option<Box<dyn LocalGrain>> {
        None
    }

    /// Returns the other node that a call would be sent to now.
    fn next_hop(&self, _kind: KindId, _key: &[u8]) -> Option<SocketAddr> {
        None
    }

    /// Returns the grain's activation on this node.
    fn activation(&self, _kind: KindId, _key: &[u8]) -> Option<AnyRef> {
        None
    }

    /// Handles a request from the grain service of another node. Must not block.
    fn control(&self, _from: NodeId, call: InboundCall) {
        call.refuse(crate::actor::SendFault::NoGrains.into());
    }
}

/// One node.
pub(crate) struct Core {
    pub(crate) id: NodeId,
    pub(crate) options: Options,
    pub(crate) stats: Stats,
    /// Wakes the timer task.
    pub(crate) timer: Notify,
    pub(crate) gossip_receiver: flume::Receiver<(SocketAddr, Bytes)>,
    gossip_sender: flume::Sender<(SocketAddr, Bytes)>,
    /// Gone once the node is shut down.
    pub(super) endpoint: Mutex<Option<QuicEndpoint>>,
    pub(super) closed_ports: Arc<ClosedPorts>,
    /// The member that was last refused for its version, and when.
    pub(super) incompatible_dialer: Mutex<Option<(IncompatibleMember, time::Instant)>>,
    /// Without the protocols: see [`Core::hello`].
    pub(super) hello: Hello,
    pub(crate) protocols: Protocols,
    peers: Peers,
    /// Exported actors. Other nodes can reach only these.
    exports: DashMap<u64, AnyRef>,
    exports_swept_at: AtomicUsize,
    /// Exported streams.
    pub(super) streams: Streams,
    pub(super) watches: Watches,
    grains: OnceLock<Arc<dyn InboundGrain>>,
    pub(super) hooks: Hooks,
    /// The datacenter of this node or, if it has none, the one that its cluster has named.
    pub(super) datacenter: OnceLock<String>,
    pub(super) services: Services,
    pub(super) sessions: Sessions,
    pub(super) epochs: Epochs,
    pub(super) foreign_epochs: ForeignEpochs,
    pub(super) backlog: Arc<NodeBacklog>,
    /// Whether the identity has been replaced. Notifies of each replacement.
    pub(super) reloads: watch::Sender<bool>,
    pub(super) kinds: Kinds,
    closing: watch::Sender<bool>,
    connections: watch::Sender<usize>,
    rng: Mutex<Rng>,
    system: ActorSystem,
}

thread_safe! {
    Core {
        id, options, stats, timer, gossip_receiver, gossip_sender, endpoint, closed_ports,
        incompatible_dialer, hello, protocols, peers, exports, exports_swept_at, streams, watches,
        grains, hooks, datacenter, services, sessions, epochs, foreign_epochs, backlog, reloads,
        kinds, closing, connections, rng, system,
    }
}

impl fmt::Debug for Core {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Core")
            .field("id", &self.id)
            .finish_non_exhaustive()
    }
}

impl NameObserver for Core {
    fn published(&self, actor: &AnyRef) {
        self.serve_actor(actor);
    }
}

impl Core {
    /// A node on an open socket; starts its tasks.
    pub(crate) fn start(
        endpoint: QuicEndpoint,
        hello: Hello,
        options: Options,
        hooks: Hooks,
        system: ActorSystem,
    ) -> Arc<Self> {
        let (gossip_sender, gossip_receiver) = flume::bounded(limits::REMOTE_GOSSIP_QUEUE);
        let datacenter = hello
            .terms
            .datacenter
            .clone()
            .map_or_else(OnceLock::new, OnceLock::from);
        let core = Arc::new(Self {
            id: hello.node,
            options,
            stats: Stats::default(),
            timer: Notify::new(),
            gossip_receiver,
            gossip_sender,
            endpoint: Mutex::new(Some(endpoint.clone())),
            closed_ports: Arc::clone(&endpoint.closed_ports),
            incompatible_dialer: Mutex::default(),
            hello,
            protocols: Protocols::default(),
            peers: Peers::default(),
            exports: DashMap::new(),
            exports_swept_at: AtomicUsize::new(EXPORTS_SWEPT_FROM),
            streams: Streams::default(),
            watches: Watches::default(),
            grains: OnceLock::new(),
            hooks,
            datacenter,
            services: Services::default(),
            sessions: Sessions::default(),
            epochs: Epochs::default(),
            foreign_epochs: ForeignEpochs::default(),
            backlog: Arc::new(NodeBacklog::new(options.backlog_bytes)),
            reloads: watch::Sender::new(false),
            kinds: Kinds::default(),
            closing: watch::Sender::new(false),
            connections: watch::Sender::new(0),
            rng: Mutex::new(Rng::from_os()),
            system,
        });
        core.system.on_published(&core);
        core.listen(&endpoint);
        task::spawn(Arc::clone(&core).keep_time());
        task::spawn(Arc::clone(&core).reload_certificates());
        core
    }

    pub(crate) fn system(&self) -> &ActorSystem {
        &self.system
    }

    #[cfg(feature = "cluster")]
    pub(crate) fn cluster_id(&self) -> &str {
        &self.hello.cluster
    }

    pub(super) fn datacenter(&self) -> Option<&str> {
        self.datacenter.get().map(String::as_str)
    }

    // ---- peers

    /// Returns the peer at an address, creating it if necessary.
    pub(crate) fn peer(self: &Arc<Self>, addr: SocketAddr) -> Arc<Peer> {
        self.peers.get(addr, || {
            // Wake the timer so that the peer is eventually evicted.
            self.timer.notify_one();
            Peer::new(self, addr)
        })
    }

    /// Returns the peer at a remotely supplied address, subject to the peer limit.
    pub(super) fn admitted(self: &Arc<Self>, addr: SocketAddr) -> Option<Arc<Peer>> {
        self.peers.admits(addr, now()).then(|| self.peer(addr))
    }

    pub(super) fn all_peers(&self) -> Vec<Arc<Peer>> {
        self.peers.all()
    }

    /// Runs the timers of all peers that have some, coarsely.
    async fn keep_time(self: Arc<Self>) {
        let mut look = now();
        while !self.is_closing() {
            let needed = self.all_peers().iter().filter(|peer| peer.tick()).count() > 0;
            let mut known = true;
            if look <= now() {
                look = now() + limits::REMOTE_FORGET / FORGET_LOOKS;
                self.sessions.expire();
                self.epochs.expire();
                self.foreign_epochs.expire();
                known = self.forget_peers(limits::REMOTE_FORGET);
            }
            if needed {
                time::sleep(limits::REMOTE_SWEEP).await;
            } else if known {
                let wait = look.saturating_duration_since(now());
                let _ = time::within(wait, self.timer.notified()).await;
            } else {
                self.timer.notified().await;
            }
        }
    }

    /// Returns a jitter value to desynchronize nodes.
    pub(crate) fn jitter(&self) -> u64 {
        self.rng.lock().next_u64()
    }

    // ---- exports

    pub(crate) fn find(&self, name: &str) -> Option<AnyRef> {
        self.system.find_unlinked(name)
    }

    pub(crate) fn export(&self, uid: u64) -> Option<AnyRef> {
        self.exports.get(&uid).map(|actor| actor.clone())
    }

    pub(crate) fn add_export(&self, actor: AnyRef) {
        self.export_as(actor.uid(), actor);
    }

    /// Exports the actor of a grain or name for watches and operations, and returns its key. The key
    /// is not its UID, so it takes no calls, which would bypass the checks on their usual route.
    pub(super) fn add_located(&self, actor: AnyRef) -> u64 {
        let key = actor.uid() | LOCATED;
        self.export_as(key, actor);
        key
    }

    fn export_as(&self, key: u64, actor: AnyRef) {
        self.exports.insert(key, actor);
        let swept_at = self.exports_swept_at.load(Ordering::Relaxed);
        if self.exports.len() >= swept_at {
            self.exports.retain(|_, actor| !actor.is_stopped());
            let next = self.exports.len().saturating_mul(2).max(EXPORTS_SWEPT_FROM);
            self.exports_swept_at.store(next, Ordering::Relaxed);
        }
    }

    pub(crate) fn grain_handler(&self) -> Option<&Arc<dyn InboundGrain>> {
        self.grains.get()
    }

    /// Sets the handler for grain calls. Only the first call has an effect.
    pub(crate) fn set_grain_handler(&self, handler: Arc<dyn InboundGrain>) {
        // Only the grain layer calls this, once.
        let _ = self.grains.set(handler);
    }

    pub(crate) fn gossip_arrived(self: &Arc<Self>, from: SocketAddr, payload: Bytes) {
        // Gossip stays within a cluster, so its sender's datacenter is this node's.
        if self.datacenter.get().is_none()
            && let Some(name) = self.peer(from).announced_datacenter.lock().clone()
        {
            let _ = self.datacenter.set(name);
        }
        if self.gossip_sender.try_send((from, payload)).is_err() {
            self.stats.gossip_dropped();
        }
    }

    /// Counts tells that were accepted, locally or by the peer, but not delivered.
    pub(crate) fn messages_lost(&self, peer: SocketAddr, count: u64, reason: DeadLetterReason) {
        self.stats.messages_lost(count);
        let path = ActorPath::new(format!("/remote/{peer}"));
        if reason == DeadLetterReason::Undeliverable {
            self.system.dropped().add(count, &|| path.to_string());
        }
        for _ in 0..count {
            let letter = DeadLetter::new(path.clone(), 0, UNKNOWN_METHOD, reason);
            self.system.note_dead_letter(letter);
        }
    }

    // ---- shutdown

    /// Counts the connections in use.
    pub(crate) fn connection_changed(&self, change: isize) {
        self.connections
            .send_modify(|connections| *connections = connections.saturating_add_signed(change));
    }

    pub(crate) fn connections(&self) -> usize {
        *self.connections.borrow()
    }

    /// Evicts peers idle for `dormant_for`. Returns `true` if any peers remain.
    pub(super) fn forget_peers(&self, dormant_for: Duration) -> bool {
        self.peers.forget(now(), dormant_for)
    }

    pub(super) fn snapshot(&self) -> super::RemoteStats {
        self.stats.snapshot(self.connections(), self.peers())
    }

    pub(crate) fn peers(&self) -> usize {
        self.peers.len()
    }

    pub(crate) fn is_closing(&self) -> bool {
        *self.closing.borrow()
    }

    /// Waits until the node closes.
    pub(crate) async fn closing(&self) {
        // The sender lives as long as this node.
        let _ = self.closing.subscribe().wait_for(|closing| *closing).await;
    }

    /// Flushes queues, notifies peers and closes the socket. Takes at most three times
    /// [`limits::REMOTE_FLUSH_TIMEOUT`].
    pub(crate) async fn shutdown(&self) {
        self.watches.close().await;
        self.begin_to_close();
        for peer in self.all_peers() {
            peer.wake_all();
        }
        // Wait for the connections to flush and close.
        let mut connections = self.connections.subscribe();
        let flushed = connections.wait_for(|connections| *connections == 0);
        let _ = time::within(limits::REMOTE_FLUSH_TIMEOUT, flushed).await;
        if let Some(endpoint) = self.close_peers() {
            endpoint.close().await;
        }
    }

    /// Closes the socket immediately, discarding queued frames. Idempotent.
    pub(crate) fn abandon(&self) {
        self.begin_to_close();
        if let Some(endpoint) = self.close_peers() {
            endpoint.abandon();
        }
    }

    fn begin_to_close(&self) {
        self.closing.send_replace(true);
        self.timer.notify_one();
    }

    /// Closes all peers. Only the first caller receives the endpoint.
    fn close_peers(&self) -> Option<QuicEndpoint> {
        let why = Why::from("this node is shut down");
        for peer in self.all_peers() {
            peer.close(&why);
        }
        self.streams.close();
        self.services.clear();
        self.kinds.clear();
        self.endpoint.lock().take()
    }
}
