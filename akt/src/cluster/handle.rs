//! [`Cluster`]: the handle of a node's membership.

use std::collections::BTreeMap;
use std::fmt;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use arc_swap::ArcSwap;
use futures_util::future::BoxFuture;
use parking_lot::Mutex;
use tokio::sync::{OnceCell, mpsc, oneshot, watch};

use crate::actor::call::request_attempt::RequestLink;
use crate::base::thread_safe::thread_safe;
use crate::cluster::builder::ClusterBuilder;
use crate::cluster::control::RecoveryError;
use crate::cluster::control::{Control, LeaseLength, NoQuorum, Quorum};
use crate::cluster::disk::Disk;
use crate::cluster::driver::Command;
use crate::cluster::error::TooFewMembers;
use crate::cluster::event::{MemberEvent, MemberEvents};
use crate::cluster::hosts::Placements;
use crate::cluster::launch::Running;
use crate::cluster::member::{Exclusion, Member, MemberStatus, Metadata};
use crate::cluster::membership::{Membership, Snapshot};
use crate::cluster::placement::placement_key;
use crate::dispatch::task;
use crate::remote::{NodeId, Remote, hash_of};
use crate::system::{ActorSystem, Phase};
use crate::wire::KindId;

/// A handle to this node's cluster membership, returned by [`Node::cluster`](crate::Node::cluster).
///
/// Clones are cheap and share the membership. Even if all handles are dropped, the node remains a
/// member until it [leaves](Self::leave) or its system shuts down.
///
/// Membership is eventually consistent. Each node detects failures independently, and during a
/// partition each side may mark the other down (split brain).
///
/// ```no_run
/// # async fn run() -> Result<(), Box<dyn std::error::Error>> {
/// use std::time::Duration;
///
/// use akt::Node;
/// use akt::remote::Identity;
///
/// let node = Node::builder("flights")
///     .listen("127.0.0.1:4001")
///     .seeds(["127.0.0.1:4000"])
///     .identity(Identity::development("shared phrase")?)
///     .start()
///     .await?;
/// node.cluster().wait_for_members(3, Duration::from_secs(30)).await?;
/// # Ok(())
/// # }
/// ```
#[derive(Clone)]
pub struct Cluster {
    shared: Arc<Shared>,
    /// Set if a hand-written route has obtained this handle for a request with an idempotency key.
    linked: Option<Arc<LinkedHandles>>,
}

thread_safe! { Cluster { shared, linked } }

/// Copies of the shared handles that are linked to an HTTP request.
struct LinkedHandles {
    system: ActorSystem,
    remote: Option<Remote>,
}

struct Shared {
    system: ActorSystem,
    remote: Option<Remote>,
    membership: Arc<Membership>,
    /// `None` when there is no network.
    commands: Option<mpsc::Sender<Command>>,
    max_pause: Duration,
    /// The kinds of the members that have announced theirs.
    hosted_kinds: ArcSwap<BTreeMap<NodeId, Vec<KindId>>>,
    /// The grain service's placement, which knows weights and groups.
    placements: ArcSwap<Placements>,
    before_leave: Mutex<Option<BoxFuture<'static, ()>>>,
    is_leaving: AtomicBool,
    left: OnceCell<()>,
    control: Arc<Control>,
    discovery: Mutex<Option<task::JoinHandle<()>>>,
}

impl Cluster {
    /// Returns a builder for joining a cluster.
    pub(crate) fn builder() -> ClusterBuilder {
        ClusterBuilder::new()
    }

    /// Creates a single-node cluster without networking.
    #[cfg(any(test, feature = "testkit"))]
    pub(crate) fn single_node(system: &ActorSystem) -> Self {
        let disk = Disk::none();
        let mut metadata = Metadata::default();
        disk.describe(&mut metadata);
        Self::alone(system, disk, LeaseLength::default(), metadata)
    }

    pub(super) fn alone(
        system: &ActorSystem,
        disk: Disk,
        lease: LeaseLength,
        metadata: Metadata,
    ) -> Self {
        let me = NodeId {
            addr: ([127, 0, 0, 1], 0).into(),
            incarnation: 0,
        };
        let membership = Arc::new(Membership::new(me, "solo".into()));
        let member = Member {
            node: me,
            name: "solo".into(),
            status: MemberStatus::Up,
            exclusion: Exclusion::default(),
            is_foreign: false,
            metadata,
        };
        membership.publish(vec![member.clone()], [MemberEvent::Up(member)]);
        Self {
            linked: None,
            shared: Arc::new(Shared {
                system: system.clone(),
                remote: None,
                control: Control::new(system, None, &membership, disk, lease),
                discovery: Mutex::new(None),
                membership,
                commands: None,
                max_pause: Duration::MAX,
                hosted_kinds: ArcSwap::default(),
                placements: ArcSwap::default(),
                before_leave: Mutex::new(None),
                is_leaving: AtomicBool::new(false),
                left: OnceCell::new(),
            }),
        }
    }

    pub(super) fn joined(
        remote: &Remote,
        running: Running,
        disk: Disk,
        lease: LeaseLength,
    ) -> Self {
        let shared = Shared {
            system: remote.system().clone(),
            remote: Some(remote.clone()),
            control: Control::new(
                remote.system(),
                Some(remote),
                &running.membership,
                disk,
                lease,
            ),
            discovery: Mutex::new(running.discovery),
            membership: running.membership,
            commands: Some(running.commands),
            max_pause: running.max_pause,
            hosted_kinds: ArcSwap::default(),
            placements: ArcSwap::default(),
            before_leave: Mutex::new(None),
            is_leaving: AtomicBool::new(false),
            left: OnceCell::new(),
        };
        let cluster = Self {
            shared: Arc::new(shared),
            linked: None,
        };
        let leaving = cluster.clone();
        let leaving = move || async move { leaving.leave().await };
        let system = remote.system();
        if let Err(error) = system.on_shutdown_of_part(Phase::LEAVE, "cluster", leaving) {
            tracing::warn!(%error, "node joined during system shutdown; leaving the cluster");
            let late = cluster.clone();
            task::spawn_on(system.runtime(), async move { late.leave().await });
        }
        cluster
    }

    /// Returns the ID of this node.
    #[must_use]
    pub fn local_node(&self) -> NodeId {
        self.shared.membership.local_node()
    }

    /// Returns the name of this node.
    #[must_use]
    pub fn name(&self) -> &str {
        self.shared.membership.name()
    }

    /// Returns the live members in this node's view, sorted by ID.
    ///
    /// Includes this node unless it has left. Takes no lock.
    #[must_use]
    pub fn members(&self) -> Arc<[Member]> {
        Arc::clone(&self.shared.membership.snapshot().members)
    }

    /// Returns a counter that increases whenever [`members`](Self::members) changes. Costs one
    /// atomic load.
    #[must_use]
    pub fn version(&self) -> u64 {
        self.shared.membership.version()
    }

    /// Subscribes to membership events.
    ///
    /// The subscription starts with a [`MemberEvent::Up`] for each live member, including this
    /// node. Later events are lost only if the subscriber lags; see [`MemberEvents::missed`].
    #[must_use]
    pub fn events(&self) -> MemberEvents {
        self.shared.membership.subscribe()
    }

    /// Waits for at least `wanted` live members, including this node, and returns them.
    ///
    /// # Errors
    /// Returns [`TooFewMembers`] if `within` elapses first.
    ///
    /// # Cancellation
    /// Dropping the future has no effect.
    pub async fn wait_for_members(
        &self,
        wanted: usize,
        within: Duration,
    ) -> Result<Arc<[Member]>, TooFewMembers> {
        self.shared.membership.wait_for(wanted, within).await
    }

    /// Returns the member that owns the grain with this kind and key, in this node's view.
    ///
    /// A member that has not started its grain service yet counts as a host of every kind. So if
    /// all members register the same kinds, two nodes with equal [`members`](Self::members) agree.
    /// For a kind with unequal weights, groups or events, only its known hosts count.
    /// If no member is left, the result is this node. Takes a few nanoseconds per member.
    #[must_use]
    pub fn owner(&self, kind: u64, key: &[u8]) -> NodeId {
        let kind = KindId(kind);
        let placements = self.shared.placements.load();
        if placements.is_customized(kind)
            && let Some(owner) = placements.owner(kind, key)
        {
            return owner;
        }
        let hash = hash_of(kind, key);
        let hosted = self.shared.hosted_kinds.load();
        let placement = &self.shared.membership.snapshot().placement;
        let (kind, hash) = placement_key(kind, hash, |kind| {
            hosted.values().any(|kinds| kinds.contains(&kind))
        });
        let hosts = |node| hosted.get(&node).is_none_or(|kinds| kinds.contains(&kind));
        let is_hosted = hosted.values().any(|kinds| kinds.contains(&kind));
        placement
            .scan(hash, hosts)
            .filter(|_| is_hosted)
            .map_or_else(|| placement.owner(hash), |(_, node)| node)
    }

    /// Hands off this node's grains and leaves the cluster. Remoting keeps running.
    ///
    /// Grains get their drain timeout to empty their mailboxes and the system's shutdown timeout to
    /// stop. The members then have 3 seconds to acknowledge. A node that has left cannot rejoin
    /// until it restarts.
    ///
    /// # Cancellation
    /// The node still leaves if the future is dropped.
    pub async fn leave(&self) {
        let Some(commands) = self.shared.commands.clone() else {
            return;
        };
        self.shared.is_leaving.store(true, Ordering::Relaxed);
        let shared = Arc::clone(&self.shared);
        let leaving = task::spawn_on(self.system().runtime(), async move {
            let leave = || async {
                shared.control.retire().await;
                let before_leave = shared.before_leave.lock().take();
                if let Some(before_leave) = before_leave {
                    before_leave.await;
                }
                let (done, left) = oneshot::channel();
                // Both fail only if the driver has already ended.
                let _ = commands.send(Command::Leave(done)).await;
                let _ = left.await;
                let discovery = shared.discovery.lock().take();
                if let Some(deregistered) = discovery {
                    let _ = deregistered.await;
                }
            };
            shared.left.get_or_init(leave).await;
        });
        // This fails only if the runtime has shut down.
        let _ = leaving.await;
    }

    /// Returns the state of the control log as its leader reports it, or `None` if no feature has
    /// started the log.
    ///
    /// # Errors
    /// Fails if no leader responds within 10 seconds.
    pub async fn quorum(&self) -> Result<Option<Quorum>, NoQuorum> {
        self.control().quorum().await
    }

    /// Replaces a control log that has permanently lost most of its voters. Call it on one node.
    ///
    /// Names and schedules are taken from the most recent copy among the reachable members, so the
    /// last changes may be lost. **The missing voters must be stopped.** If they are only cut off,
    /// strict grains can run on both sides until the partition heals.
    ///
    /// # Errors
    /// Fails if the log has a leader, this node has left, or the data directory cannot be written.
    pub async fn recover_quorum(&self) -> Result<(), RecoveryError> {
        if self.is_leaving() {
            return Err(RecoveryError::NotAMember);
        }
        self.control().recover().await
    }

    /// Returns `true` from the start of [`leave`](Self::leave) on.
    pub(crate) fn is_leaving(&self) -> bool {
        self.shared.is_leaving.load(Ordering::Relaxed)
    }

    /// Tells the other members what this node hosts, which decides who gives way in a fault.
    pub(crate) fn set_workload(&self, kinds: usize, durable_kinds: Arc<[KindId]>) {
        let mut workload = self.shared.membership.workload.lock();
        workload.kinds = kinds;
        workload.durable_kinds = durable_kinds;
    }

    /// Tells the other members whether a kind would have no host without this node.
    pub(crate) fn set_sole_host(&self, is_sole_host: bool) {
        self.shared.membership.workload.lock().is_sole_host = is_sole_host;
    }

    /// Records the other hosts of each of this node's kinds, which would take over if it withdrew.
    pub(crate) fn set_other_hosts(&self, hosts: Arc<[Vec<NodeId>]>) {
        self.shared.membership.workload.lock().other_hosts = hosts;
    }

    /// Makes this node report whether its store and its key store respond.
    #[cfg(feature = "persistence")]
    pub(crate) fn watch_store(&self, pulses: Vec<Arc<crate::base::time::Pulse>>) {
        self.shared.membership.store.get_or_init(|| pulses);
    }

    /// Returns the IDs of the cluster's founders, if they are known.
    #[cfg(feature = "persistence")]
    pub(crate) fn origins(&self) -> Vec<u64> {
        self.shared.membership.origins.lock().to_vec()
    }

    /// Returns the configured seeds and the discovered addresses.
    #[cfg(feature = "persistence")]
    pub(crate) fn seed_addresses(&self) -> Vec<std::net::SocketAddr> {
        self.shared.membership.seeds.lock().clone()
    }

    pub(crate) fn is_store_silent(&self) -> bool {
        self.shared.membership.workload().store_silence >= Some(crate::base::limits::STORE_SILENCE)
    }

    /// Returns `true` if this node withdraws for lack of CPU time.
    pub(crate) fn is_starved(&self) -> bool {
        self.shared.membership.is_starved.load(Ordering::Relaxed)
    }

    /// Returns the live members with which this node has no direct link.
    pub(crate) fn unreachable(&self) -> Vec<std::net::SocketAddr> {
        self.shared.membership.unreachable.lock().clone()
    }

    /// Returns `true` if this node sees at most half of the members that it knows of.
    pub(crate) fn is_minority(&self) -> bool {
        self.members().len() * 2 <= self.shared.membership.size.load(Ordering::Relaxed)
    }

    #[cfg(any(feature = "admin", feature = "datacenter"))]
    pub(crate) fn misconfigurations(&self) -> &super::Misconfigurations {
        &self.shared.membership.misconfigurations
    }

    pub(crate) fn control(&self) -> &Arc<Control> {
        &self.shared.control
    }

    pub(crate) fn has_role(&self, role: &str) -> bool {
        self.members()
            .iter()
            .any(|member| member.node == self.local_node() && member.has_role(role))
    }

    /// Returns this node's actor system.
    #[must_use]
    pub fn system(&self) -> &ActorSystem {
        match &self.linked {
            Some(linked) => &linked.system,
            None => &self.shared.system,
        }
    }

    /// Returns the remoting handle, or `None` if the node does not listen.
    #[must_use]
    pub fn remote(&self) -> Option<&Remote> {
        match &self.linked {
            Some(linked) => linked.remote.as_ref(),
            None => self.shared.remote.as_ref(),
        }
    }

    /// Returns a handle whose system and remoting are linked to `request`.
    pub(crate) fn linked_to(&self, request: &RequestLink) -> Self {
        let Shared { system, remote, .. } = &*self.shared;
        let linked = LinkedHandles {
            system: system.linked_to(request.clone()),
            remote: remote.as_ref().map(|it| it.linked_to(request.clone())),
        };
        Self {
            shared: Arc::clone(&self.shared),
            linked: Some(Arc::new(linked)),
        }
    }

    /// Returns a handle for a service, which outlives the HTTP request that may have started it.
    pub(crate) fn unlinked(&self) -> Self {
        Self {
            shared: Arc::clone(&self.shared),
            linked: None,
        }
    }

    /// Sets what stops this node from serving before it announces a withdrawal.
    pub(crate) fn on_withdrawal(&self, stop_serving: impl Fn() + Send + Sync + 'static) {
        let hook = &self.shared.membership.on_withdrawal;
        hook.get_or_init(|| Box::new(stop_serving));
    }

    /// Sets the work that must finish while this node is still a member.
    pub(crate) fn before_leave(&self, work: BoxFuture<'static, ()>) {
        *self.shared.before_leave.lock() = Some(work);
    }

    /// Returns the shortest pause after which other members may declare this node down.
    pub(crate) fn max_pause(&self) -> Duration {
        self.shared.max_pause
    }

    pub(crate) fn snapshot(&self) -> arc_swap::Guard<Arc<Snapshot>> {
        self.shared.membership.snapshot()
    }

    /// Returns, once, the last member that was marked down because its host refused all packets.
    pub(crate) fn take_crashed(&self) -> Option<NodeId> {
        self.shared.membership.crashed.lock().take()
    }

    pub(crate) fn set_hosted_kinds(
        &self,
        kinds: Vec<(NodeId, Vec<KindId>)>,
        placements: Arc<Placements>,
    ) {
        self.shared.placements.store(placements);
        self.shared
            .hosted_kinds
            .store(Arc::new(kinds.into_iter().collect()));
    }

    pub(crate) fn changes(&self) -> watch::Receiver<u64> {
        self.shared.membership.changes()
    }
}

impl fmt::Debug for Cluster {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Cluster")
            .field("me", &self.local_node())
            .field("version", &self.version())
            .field("members", &self.members().len())
            .finish_non_exhaustive()
    }
}
