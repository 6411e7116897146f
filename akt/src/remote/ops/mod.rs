//! Operations on the actors of other nodes: spawning, lifecycle commands and metrics.

mod kind;
mod relatives;
mod spawn;

use std::any::Any;
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use serde::{Deserialize, Serialize};

use crate::actor::refs::address::Address;
use crate::actor::refs::target::Command;
use crate::actor::{ActorRef, ActorStats, AnyRef, AskFault, Protocol, SendFault};
use crate::remote::authorize::Permissions;
use crate::remote::call::caller::Caller;
use crate::remote::call::service::Request;
use crate::remote::{Locator, NodeId, Remote};

pub(super) use self::kind::Kinds;
pub use self::kind::{ActorKind, Spawnable};
pub use self::spawn::RemoteSpawn;

/// An error returned by an operation on another node.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error, Serialize, Deserialize)]
#[non_exhaustive]
pub enum OperationError {
    /// The node has not registered this kind.
    #[error("unknown actor kind `{0}`; register it on that node")]
    UnknownKind(String),
    /// The actor or parent has stopped, or is not a remote actor of that node.
    #[error("no such remote actor")]
    NoSuchActor,
    /// Another actor has this name.
    #[error("the name `{0}` is taken")]
    NameTaken(String),
    /// An argument is invalid, too large, or cannot be serialized or deserialized.
    #[error("invalid arguments: {0}")]
    Arguments(String),
    /// The actor did not start.
    #[error("the actor did not start: {0}")]
    Spawn(String),
    /// No member qualifies for the requested placement.
    #[error("no member hosts this kind and matches the placement")]
    NoNode,
    /// No datacenter that matches the placement is active.
    #[error("no active datacenter matches the placement")]
    NoDatacenter,
    /// The control log has reached its limit on names, schedules or their total size.
    #[error("too many cluster-wide names or schedules; use grains for large numbers of entities")]
    Full,
    /// The control log has no reachable leader. A change may still take effect later.
    #[error("no quorum: a majority of the cluster's voters is unreachable; retry later")]
    NoQuorum,
    /// This node's certificate does not permit the operation.
    #[error("permission denied for this certificate; see `RemoteBuilder::authorize`")]
    Unauthorized,
    /// The node does not serve this operation, because it is still starting or is no cluster member.
    #[error(
        "the node does not serve this operation; check that it is a cluster member and has started"
    )]
    Unsupported,
    /// The grain has no activation.
    #[error("the grain is not active; call it first")]
    NotActive,
    /// The request failed. Unless it was [not delivered](AskFault::not_delivered), it may have taken effect.
    #[error(transparent)]
    #[serde(skip)]
    Failed(AskFault),
}

impl OperationError {
    /// Returns `true` if a retry may succeed. The failed attempt may still take effect.
    #[must_use]
    pub fn is_transient(&self) -> bool {
        match self {
            Self::NoNode | Self::NoDatacenter | Self::NoQuorum => true,
            Self::Failed(error) => error.is_transient(),
            Self::UnknownKind(_)
            | Self::NoSuchActor
            | Self::NameTaken(_)
            | Self::Arguments(_)
            | Self::Spawn(_)
            | Self::NotActive
            | Self::Full
            | Self::Unauthorized
            | Self::Unsupported => false,
        }
    }
}

impl From<AskFault> for OperationError {
    fn from(fault: AskFault) -> Self {
        match fault {
            AskFault::NotSent(SendFault::NoSuchActor) => Self::Unsupported,
            AskFault::NotSent(SendFault::Unauthorized) => Self::Unauthorized,
            AskFault::NotSent(SendFault::NoQuorum) => Self::NoQuorum,
            fault => Self::Failed(fault),
        }
    }
}

/// A description of a node.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct NodeInfo {
    /// The node's ID.
    pub node: NodeId,
    /// The wire names of the actor kinds that it can spawn, sorted.
    pub kinds: Vec<String>,
    /// The number of its live actors and grain activations.
    pub load: u64,
}

/// The metrics of an actor on another node. See [`ActorStats`](crate::actor::ActorStats).
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct RemoteActorStats {
    /// Messages dequeued so far.
    pub processed: u64,
    /// The number of restarts.
    pub restarts: u32,
    /// The number of failures.
    pub failures: u32,
    /// Messages in the mailbox.
    pub mailbox: usize,
    /// Stashed messages.
    pub stashed: usize,
    /// Live children.
    pub children: usize,
    /// The name of the behavior state.
    pub state: String,
    /// Whether the actor is suspended.
    pub suspended: bool,
    /// The time since the spawn, if it is recorded.
    pub uptime: Option<Duration>,
    /// The median and 99th percentile of the handlers' run time, if it is recorded.
    pub latency: Option<(Duration, Duration)>,
}

#[derive(Serialize, Deserialize)]
struct Describe {}

impl Request for Describe {
    const NAME: &'static str = "akt.node.describe";
    const REQUIRES: Permissions = Permissions::CALL;
    type Response = NodeInfo;
}

#[derive(Serialize, Deserialize)]
struct ReadStats {
    node: NodeId,
    uid: u64,
}

impl Request for ReadStats {
    const NAME: &'static str = "akt.actor.stats";
    const REQUIRES: Permissions = Permissions::CALL;
    type Response = Result<RemoteActorStats, OperationError>;
}

#[derive(Serialize, Deserialize)]
pub(super) struct Manage {
    pub(super) node: NodeId,
    pub(super) uid: u64,
    pub(super) command: Command,
}

impl Request for Manage {
    const NAME: &'static str = "akt.actor.manage";
    const REQUIRES: Permissions = Permissions::MANAGE;
    type Response = Result<(), OperationError>;

    fn key(&self) -> u64 {
        self.uid
    }
}

impl Remote {
    /// Returns the ID, actor kinds and load of the node at `addr`.
    ///
    /// # Errors
    /// Fails if the node is unreachable.
    pub async fn describe(&self, addr: SocketAddr) -> Result<NodeInfo, OperationError> {
        if addr == self.local_addr() {
            return Ok(self.info());
        }
        Ok(self.request(addr, &Describe {}).await?)
    }

    /// Reads the metrics of an actor on any node, without sending it a message.
    ///
    /// A grain reports its current activation, and a pool the sums of its routees' counters.
    ///
    /// # Errors
    /// Fails if the actor has stopped or its node is unreachable.
    pub async fn actor_stats<P: Protocol>(
        &self,
        actor: &ActorRef<P>,
    ) -> Result<RemoteActorStats, OperationError> {
        match Location::of(actor).await? {
            Location::Here(actor) => Ok(stats(&actor)),
            Location::At(node, uid) => self.request(node.addr, &ReadStats { node, uid }).await?,
        }
    }

    /// Like [`ActorRef::restart`], but waits until the actor's node has accepted the request.
    ///
    /// # Errors
    /// Fails if the actor has stopped, its node is unreachable, or permission is denied.
    pub async fn restart<P: Protocol>(&self, actor: &ActorRef<P>) -> Result<(), OperationError> {
        self.manage(actor, Command::Restart).await
    }

    /// Like [`ActorRef::suspend`], but waits until the actor's node has accepted the request.
    ///
    /// # Errors
    /// Fails if the actor has stopped, its node is unreachable, or permission is denied.
    pub async fn suspend<P: Protocol>(&self, actor: &ActorRef<P>) -> Result<(), OperationError> {
        self.manage(actor, Command::Suspend).await
    }

    /// Like [`ActorRef::reinstate`], but waits until the actor's node has accepted the request.
    ///
    /// # Errors
    /// Fails if the actor has stopped, its node is unreachable, or permission is denied.
    pub async fn reinstate<P: Protocol>(&self, actor: &ActorRef<P>) -> Result<(), OperationError> {
        self.manage(actor, Command::Reinstate).await
    }

    async fn manage<P: Protocol>(
        &self,
        actor: &ActorRef<P>,
        command: Command,
    ) -> Result<(), OperationError> {
        match Location::of(actor).await? {
            Location::Here(actor) => command.apply(&actor),
            Location::At(node, uid) => {
                self.request(node.addr, &Manage { node, uid, command })
                    .await??
            }
        }
        Ok(())
    }

    fn info(&self) -> NodeInfo {
        NodeInfo {
            node: self.node(),
            kinds: self.core.kinds.names(),
            load: self.core.system().stats().alive,
        }
    }

    /// Finds a running actor that is exposed as a whole, not only through a protocol.
    fn exposed(&self, caller: &Caller, node: NodeId, uid: u64) -> Result<AnyRef, OperationError> {
        let actor = self.core.export(uid).filter(|actor| {
            node == self.node()
                && actor.remote_name().is_some()
                && !actor.is_stopped()
                && caller.may_see(actor)
        });
        actor.ok_or(OperationError::NoSuchActor)
    }

    pub(super) fn serve_operations(&self) {
        use std::future::ready;
        self.handle_with(|remote, _, Describe {}| ready(remote.info()));
        self.handle_with(|remote, caller, ReadStats { node, uid }| {
            ready(
                remote
                    .exposed(&caller, node, uid)
                    .map(|actor| stats(&actor)),
            )
        });
        self.handle_with(|remote, caller, Manage { node, uid, command }| {
            ready(
                remote
                    .exposed(&caller, node, uid)
                    .map(|actor| command.apply(&actor)),
            )
        });
        self.handle_with(|remote, caller, request: relatives::ListRelatives| {
            let actor = remote.exposed(&caller, request.node, request.uid);
            ready(actor.and_then(|actor| request.serve(&remote, &actor)))
        });
        self.handle_with(spawn::serve);
    }
}

/// Where the actor behind a reference runs now.
enum Location {
    Here(AnyRef),
    /// A node, and a key in its exports.
    At(NodeId, u64),
}

impl Location {
    async fn of<P: Protocol>(actor: &ActorRef<P>) -> Result<Self, OperationError> {
        if let Some(local) = actor.representative() {
            return Ok(Self::Here(local));
        }
        let target = actor
            .relocatable()
            .map(|it| it as Arc<dyn Any + Send + Sync>);
        if let Some(locator) = target.and_then(|target| target.downcast::<Locator>().ok()) {
            let found = locator.locate().await?;
            let remote = found.node.map(|node| Self::At(node, found.export));
            return found
                .local
                .map(Self::Here)
                .or(remote)
                .ok_or(OperationError::NoSuchActor);
        }
        if actor.address().is_none() {
            let reason = "the reference is not to one actor; use a routee or `ctx.this()`";
            return Err(OperationError::Arguments(reason.to_owned()));
        }
        locate(actor).map(|(node, uid)| Self::At(node, uid))
    }
}

fn locate<P: Protocol>(actor: &ActorRef<P>) -> Result<(NodeId, u64), OperationError> {
    match actor.address() {
        Some(Address::Actor { node, run, uid, .. }) => Ok((
            NodeId {
                addr: node,
                incarnation: run,
            },
            uid,
        )),
        _ => Err(OperationError::NoSuchActor),
    }
}

fn stats(actor: &AnyRef) -> RemoteActorStats {
    let mut total = actor.stats();
    if actor.base().delegate().is_some() {
        let routees: Vec<_> = actor.children().iter().map(AnyRef::stats).collect();
        total.processed = routees.iter().map(|it| it.processed).sum();
        total.restarts = routees.iter().map(|it| it.restarts).sum();
        total.failures = routees.iter().map(|it| it.failures).sum();
        total.mailbox = routees.iter().map(|it| it.mailbox).sum();
        total.stashed = routees.iter().map(|it| it.stashed).sum();
        total.suspended = routees.iter().any(|it| it.suspended);
        total.timing = None;
    }
    let ActorStats {
        processed,
        restarts,
        failures,
        mailbox,
        stashed,
        children,
        state,
        suspended,
        uptime,
        timing,
    } = total;
    let latency = timing.map(|timing| (timing.quantile(0.5), timing.quantile(0.99)));
    RemoteActorStats {
        processed,
        restarts,
        failures,
        mailbox,
        stashed,
        children,
        state: state.to_owned(),
        suspended,
        uptime,
        latency,
    }
}
