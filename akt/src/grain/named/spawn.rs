//! Spawning an actor on a node that a placement strategy selects.

use std::collections::BTreeMap;
use std::fmt;
use std::pin::Pin;
use std::sync::atomic::Ordering;
use std::sync::{Arc, Weak};
use std::time::Duration;

use bytes::Bytes;
use serde::{Deserialize, Serialize};

use super::host::HostActor;
use super::{Directory, actor_kind};
use crate::actor::call::request_attempt::RequestLink;
use crate::actor::{ActorPath, SpawnError, TypedRef, WireProtocol};
use crate::base::join::join_all;
use crate::base::{limits, time};
use crate::cluster::MemberStatus;
use crate::cluster::control::state::{NameSpec, Placement};
use crate::grain::client::{Members, Relayed};
use crate::grain::handle::Grains;
use crate::remote::{
    NAMED, NodeId, OperationError, Permissions, Remote, Request, Spawnable, untyped_reference,
};
use crate::wire::{AlignedBuffer, Wire};

/// How long [`Placement::LeastLoad`] waits for a member to report its load.
const LOAD_TIMEOUT: Duration = Duration::from_secs(1);

/// A spawn somewhere in the cluster. Await it to get the reference once the start hook has run.
#[must_use = "a spawn does nothing until it is awaited"]
pub struct ClusterSpawn<A: Spawnable> {
    spawner: Spawner,
    args: A::Args,
    name: Option<String>,
    spec: NameSpec,
    placement: Placement,
    request: RequestLink,
}

enum Spawner {
    Member(Arc<Directory>),
    Client(Arc<Members>),
}

impl Grains {
    /// Spawns an actor on a member that has [registered](crate::grain::GrainsBuilder::register_actor) its kind.
    pub fn spawn<A: Spawnable>(&self, args: A::Args) -> ClusterSpawn<A> {
        let spawner = Spawner::Member(Arc::clone(&self.service.directory));
        ClusterSpawn::new(spawner, args, self.request.for_reference())
    }
}

impl<A: Spawnable> ClusterSpawn<A> {
    pub(crate) fn from_client(members: Arc<Members>, args: A::Args) -> Self {
        Self::new(Spawner::Client(members), args, RequestLink::current())
    }

    fn new(spawner: Spawner, args: A::Args, request: RequestLink) -> Self {
        let spec = NameSpec {
            kind: A::Protocol::name().text.to_owned(),
            args: Bytes::new(),
            role: None,
            is_relocatable: false,
            placement: Placement::default(),
        };
        Self {
            spawner,
            args,
            name: None,
            spec,
            placement: Placement::default(),
            request,
        }
    }

    /// Gives the actor a name that is unique in the cluster. The actor then needs a quorum to run.
    pub fn name(mut self, name: impl Into<String>) -> Self {
        self.name = Some(name.into());
        self
    }

    /// Sets the placement strategy, which also applies to each relocation. Defaults to round-robin,
    /// or on a client to its [balancing](crate::node::Balancing).
    pub fn placement(mut self, placement: Placement) -> Self {
        self.placement = placement;
        self
    }

    /// Places the actor only on members with this role.
    pub fn role(mut self, role: impl Into<String>) -> Self {
        self.spec.role = Some(role.into());
        self
    }

    /// Starts the actor again on another node, from the same arguments, when its node leaves or
    /// fails, unless it has been told to stop. Requires a name.
    pub fn relocatable(mut self) -> Self {
        self.spec.is_relocatable = true;
        self
    }

    /// Checks the options. The arguments are serialized if the control log must record them.
    pub(crate) fn order(&self) -> Result<Order, OperationError> {
        let mut spec = self.spec.clone();
        let placement = self.placement;
        match &self.name {
            None if spec.is_relocatable || placement == Placement::NameHash => {
                return Err(invalid(&"`relocatable` and `NameHash` require a name"));
            }
            None => {}
            Some(_) => {
                spec.args = self.encode(AlignedBuffer::with_limit(limits::CONTROL_ENTRY_BYTES))?
            }
        }
        Ok(Order {
            name: self.name.clone(),
            spec,
            placement,
        })
    }

    fn encode(&self, mut buffer: AlignedBuffer) -> Result<Bytes, OperationError> {
        buffer.marking = Some(crate::wire::Marking::All);
        let encode = || self.args.encode_named(None, &mut buffer);
        let encoded = match &self.spawner {
            Spawner::Member(directory) => directory.within(encode),
            Spawner::Client(members) => members.remote.within(encode),
        };
        encoded.map_err(|error| invalid(&error))?;
        Ok(buffer.into_bytes())
    }

    /// Starts an actor without a name on the first of `nodes` that accepts it.
    async fn start_on(mut self, nodes: &[NodeId]) -> Result<A::Ref, OperationError> {
        let nodes = nodes.iter().map(|node| node.addr).collect();
        let directory = match &self.spawner {
            Spawner::Member(directory) => directory,
            Spawner::Client(members) => {
                return members.remote.spawn_on_first::<A>(nodes, self.args).await;
            }
        };
        if let Some(remote) = directory.router.remote() {
            return remote.spawn_on_first::<A>(nodes, self.args).await;
        }
        self.spec.args = self.encode(AlignedBuffer::new())?;
        let actor = directory.start(&self.spec, None).await?.downcast();
        let actor = actor.ok_or(OperationError::UnknownKind(self.spec.kind))?;
        Ok(A::Ref::from_actor_ref(actor))
    }

    /// Completes a spawn that this cluster has [placed](Directory::execute).
    pub(crate) async fn finish(mut self, nodes: &[NodeId]) -> Result<A::Ref, OperationError> {
        match self.name.take() {
            Some(name) => Ok(A::Ref::from_actor_ref(match &self.spawner {
                Spawner::Member(directory) => directory.reference(name),
                Spawner::Client(members) => untyped_reference(&members.remote, NAMED, name.into()),
            })),
            None => self.start_on(nodes).await,
        }
    }

    async fn run(self) -> Result<A::Ref, OperationError> {
        let order = self.order()?;
        let nodes = match &self.spawner {
            Spawner::Member(directory) => directory.execute(order).await?,
            Spawner::Client(_) if order.placement == Placement::Local => {
                return Err(invalid(
                    &"a client hosts no actors, so it cannot use `Placement::Local`",
                ));
            }
            Spawner::Client(members) => members.request_any(&Place(order)).await?,
        };
        let request = self.request.clone();
        let actor = self.finish(&nodes).await?.as_actor_ref().clone();
        Ok(A::Ref::from_actor_ref(actor.linked_to(request)))
    }
}

fn invalid(reason: &dyn fmt::Display) -> OperationError {
    OperationError::Arguments(reason.to_string())
}

/// The options of a spawn, without the actor's type.
#[derive(Clone, Serialize, Deserialize)]
pub(crate) struct Order {
    pub(crate) name: Option<String>,
    spec: NameSpec,
    placement: Placement,
}

impl Order {
    /// Returns `true` if only a member may use the name.
    pub(crate) fn has_reserved_name(&self) -> bool {
        self.name
            .as_ref()
            .is_some_and(|name| name.starts_with("akt-"))
    }
}

/// Asks a member to [execute](Directory::execute) a client's spawn.
#[derive(Serialize, Deserialize)]
struct Place(Order);

impl Request for Place {
    const NAME: &'static str = "akt.client.place";
    const REQUIRES: Permissions = Permissions::SPAWN;
    type Response = Relayed<Vec<NodeId>>;

    fn key(&self) -> u64 {
        NAMED.0
    }
}

pub(super) fn serve_clients(remote: &Remote, directory: Weak<Directory>) {
    remote.handle_identified(move |_, permissions, Place(order)| {
        let directory = directory.upgrade();
        async move {
            let is_permitted = permissions == Permissions::MEMBER || !order.has_reserved_name();
            Relayed::new(match directory {
                _ if !is_permitted => Err(OperationError::Unauthorized),
                Some(directory) => directory.execute(order).await,
                None => Err(OperationError::NoNode),
            })
        }
    });
}

#[cfg(feature = "datacenter")]
impl Grains {
    /// See [`Directory::execute`].
    pub(crate) async fn execute(&self, order: Order) -> Result<Vec<NodeId>, OperationError> {
        self.service.directory.execute(order).await
    }
}

impl<A: Spawnable> IntoFuture for ClusterSpawn<A> {
    type Output = Result<A::Ref, OperationError>;
    type IntoFuture = Pin<Box<dyn Future<Output = Self::Output> + Send>>;

    fn into_future(self) -> Self::IntoFuture {
        Box::pin(self.run())
    }
}

impl<A: Spawnable> fmt::Debug for ClusterSpawn<A> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("ClusterSpawn")
            .field("actor", &A::NAME)
            .field("name", &self.name)
            .finish_non_exhaustive()
    }
}

impl Directory {
    /// Starts an actor that has a name. For any other, only returns the nodes to try.
    async fn execute(self: &Arc<Self>, order: Order) -> Result<Vec<NodeId>, OperationError> {
        let Order {
            name,
            mut spec,
            placement,
        } = order;
        spec.placement = match placement {
            // The leader that relocates the actor would take `Local` to mean itself.
            Placement::Local => Placement::Node(self.coordinator().me),
            placement => placement,
        };
        if let Some(name) = name.as_ref().filter(|name| !ActorPath::is_valid_name(name)) {
            return Err(invalid(&SpawnError::NameInvalid(name.clone())));
        }
        // A client or another datacenter is not trusted to have checked this.
        if spec.args.len() > limits::CONTROL_ENTRY_BYTES {
            return Err(invalid(&"the arguments are too large for the control log"));
        }
        let nodes = self
            .rank(&spec, name.as_deref().unwrap_or_default(), placement)
            .await;
        let Some(name) = name else {
            return Some(nodes)
                .filter(|nodes| !nodes.is_empty())
                .ok_or(OperationError::NoNode);
        };
        self.place(
            nodes,
            HostActor {
                name,
                spec,
                is_relocation: false,
            },
        )
        .await?;
        Ok(Vec::new())
    }

    /// Counts a start towards the load of `node` until the result is dropped. Otherwise, concurrent
    /// placements would all select the same node.
    pub(super) fn count_start(&self, node: NodeId) -> Arc<()> {
        let mut starting = self.starting.lock();
        starting.retain(|_, starts| Arc::strong_count(starts) > 1);
        Arc::clone(starting.entry(node).or_default())
    }

    fn starting_on(&self, node: NodeId) -> u64 {
        let starting = self.starting.lock();
        starting
            .get(&node)
            .map_or(0, |starts| Arc::strong_count(starts) as u64 - 1)
    }

    /// Returns the nodes that qualify, best first.
    pub(super) async fn rank(
        &self,
        spec: &NameSpec,
        name: &str,
        placement: Placement,
    ) -> Vec<NodeId> {
        let coordinator = self.coordinator();
        if !coordinator.view().is_joined {
            time::within(limits::GRAIN_HANDOFF_TIMEOUT, coordinator.barrier()).await;
        }
        let members = coordinator.cluster.members();
        let find = |node: &NodeId| members.iter().find(|member| member.node == *node);
        let mut nodes: Vec<_> = coordinator
            .view()
            .layout
            .hosts_of(actor_kind(&spec.kind))
            .collect();
        nodes.retain(|node| {
            spec.role
                .as_ref()
                .is_none_or(|role| find(node).is_some_and(|member| member.has_role(role)))
        });
        match placement {
            Placement::RoundRobin => {
                let start = self.turn.fetch_add(1, Ordering::Relaxed) % nodes.len().max(1);
                nodes.rotate_left(start);
            }
            Placement::Random => nodes.sort_by_cached_key(|_| self.router.system().random()),
            Placement::Local => nodes.retain(|node| *node == coordinator.me),
            Placement::Node(wanted) => nodes.retain(|node| *node == wanted),
            Placement::NameHash => nodes.sort_by_key(|node| {
                xxhash_rust::xxh3::xxh3_64_with_seed(
                    name.as_bytes(),
                    crate::cluster::Placement::seed(*node),
                )
            }),
            Placement::LeastLoad => {
                if let Some(remote) = self.router.remote() {
                    let reports = join_all(
                        nodes
                            .iter()
                            .map(|node| time::within(LOAD_TIMEOUT, remote.describe(node.addr))),
                    )
                    .await;
                    let loads: BTreeMap<_, _> = reports
                        .into_iter()
                        .flatten()
                        .flatten()
                        .map(|info| (info.node, info.load + self.starting_on(info.node)))
                        .collect();
                    nodes.sort_by_key(|node| loads.get(node).copied().unwrap_or(u64::MAX));
                }
            }
        }
        nodes.sort_by_key(|node| {
            find(node).is_some_and(|member| member.status == MemberStatus::Suspected)
        });
        nodes
    }
}
