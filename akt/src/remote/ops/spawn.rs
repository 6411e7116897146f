//! Spawning an actor on another node.

use std::fmt;
use std::net::SocketAddr;
use std::pin::Pin;
use std::sync::Arc;

use bytes::Bytes;
use serde::{Deserialize, Serialize};

use super::{OperationError, Spawnable, locate};
use crate::actor::TypedRef;
use crate::actor::call::request_attempt::RequestLink;
use crate::actor::{ActorRef, AskFault, Protocol, WireProtocol};
use crate::remote::authorize::Permissions;
use crate::remote::call::caller::Caller;
use crate::remote::call::service::Request;
use crate::remote::compat::registry::wire_methods;
use crate::remote::proto::frame::NODE_SERVICE;
use crate::remote::proto::protocols::Found;
use crate::remote::{NodeId, Remote};
use crate::wire::{AlignedBuffer, Wire};

#[derive(Debug, Serialize, Deserialize)]
pub(super) struct SpawnRequest {
    kind: String,
    name: Option<String>,
    parent: Option<(NodeId, u64)>,
    args: Bytes,
}

#[derive(Serialize, Deserialize)]
pub(super) struct Spawned {
    node: NodeId,
    uid: u64,
    path: String,
    methods: Vec<(u32, u32)>,
}

impl Request for SpawnRequest {
    const NAME: &'static str = "akt.actor.spawn";
    const REQUIRES: Permissions = Permissions::SPAWN;
    type Response = Result<Spawned, OperationError>;

    fn key(&self) -> u64 {
        NODE_SERVICE
    }
}

pub(super) async fn serve(
    remote: Remote,
    caller: Arc<Caller>,
    request: SpawnRequest,
) -> Result<Spawned, OperationError> {
    if caller.permissions != Permissions::MEMBER
        && request
            .name
            .as_ref()
            .is_some_and(|name| name.starts_with("akt-"))
    {
        return Err(OperationError::Unauthorized);
    }
    let parent = request
        .parent
        .map(|(node, uid)| remote.exposed(&caller, node, uid))
        .transpose()?;
    // A pool would take the child for a routee, and a grain is exported only for inspection.
    let base = parent.as_ref().map(|parent| parent.base());
    if base.is_some_and(|base| base.delegate().is_some() || base.owner().is_some()) {
        let reason = "a pool or a grain cannot be the parent";
        return Err(OperationError::Arguments(reason.to_owned()));
    }
    let actor = remote
        .start(&request.kind, parent, request.name, request.args)
        .await?;
    remote.core.add_export(actor.clone());
    Ok(Spawned {
        node: remote.node(),
        uid: actor.uid(),
        path: actor.path().to_string(),
        methods: wire_methods(&actor.methods()).collect(),
    })
}

/// A spawn on another node. Await it to get the reference once the start hook has run.
#[must_use = "a spawn does nothing until it is awaited"]
pub struct RemoteSpawn<A: Spawnable> {
    remote: Remote,
    link: RequestLink,
    target: Result<Destination, OperationError>,
    name: Option<String>,
    args: A::Args,
}

/// The nodes to try in order, and the parent if there is one.
type Destination = (Vec<SocketAddr>, Option<(NodeId, u64)>);

impl Remote {
    /// Spawns a top-level actor on the node at `addr`, which must have [registered](Self::register) its kind.
    pub fn spawn<A: Spawnable>(&self, addr: SocketAddr, args: A::Args) -> RemoteSpawn<A> {
        self.spawn_on_first(vec![addr], args)
    }

    /// Spawns a child of a remote actor on that actor's node, between two of its messages.
    pub fn spawn_child<A: Spawnable>(
        &self,
        parent: &ActorRef<impl Protocol>,
        args: A::Args,
    ) -> RemoteSpawn<A> {
        let parent = match parent.local() {
            Some(local) => {
                self.core.add_export(local.clone());
                Ok((self.node(), local.uid()))
            }
            None => locate(parent),
        };
        RemoteSpawn {
            remote: self.clone(),
            link: self.request_link(),
            target: parent.map(|parent| (vec![parent.0.addr], Some(parent))),
            name: None,
            args,
        }
    }

    /// Spawns on the first of `nodes` that is reachable and has the kind.
    pub(crate) fn spawn_on_first<A: Spawnable>(
        &self,
        nodes: Vec<SocketAddr>,
        args: A::Args,
    ) -> RemoteSpawn<A> {
        RemoteSpawn {
            remote: self.clone(),
            link: self.request_link(),
            target: Ok((nodes, None)),
            name: None,
            args,
        }
    }

    async fn spawn_at<P: WireProtocol>(
        &self,
        addr: SocketAddr,
        request: &SpawnRequest,
    ) -> Result<ActorRef<P>, OperationError> {
        if addr == self.local_addr() {
            let parent = request
                .parent
                .map(|(node, uid)| {
                    self.core
                        .export(uid)
                        .filter(|_| node == self.node())
                        .ok_or(OperationError::NoSuchActor)
                })
                .transpose()?;
            let actor = self
                .start(
                    &request.kind,
                    parent,
                    request.name.clone(),
                    request.args.clone(),
                )
                .await?;
            return actor
                .downcast()
                .ok_or_else(|| OperationError::UnknownKind(request.kind.clone()));
        }
        let Spawned {
            node,
            uid,
            path,
            methods,
        } = self.request(addr, request).await??;
        let found = Found {
            protocol: request.kind.clone(),
            methods,
            timeouts: Vec::new(),
            path,
        };
        self.reference(node, uid, found)
            .map_err(|error| AskFault::reply_not_sent(error).into())
    }
}

impl<A: Spawnable> RemoteSpawn<A> {
    /// Sets the actor's name, which must be unique among its siblings.
    pub fn name(mut self, name: impl Into<String>) -> Self {
        self.name = Some(name.into());
        self
    }
}

impl<A: Spawnable> IntoFuture for RemoteSpawn<A> {
    type Output = Result<A::Ref, OperationError>;
    type IntoFuture = Pin<Box<dyn Future<Output = Self::Output> + Send>>;

    fn into_future(self) -> Self::IntoFuture {
        Box::pin(async move {
            let (nodes, parent) = self.target?;
            let mut args = AlignedBuffer::new();
            args.marking = Some(crate::wire::Marking::All);
            self.remote
                .within(|| self.args.encode_named(None, &mut args))
                .map_err(|error| OperationError::Arguments(error.to_string()))?;
            let request = SpawnRequest {
                kind: A::Protocol::name().text.to_owned(),
                name: self.name,
                parent,
                args: args.into_bytes(),
            };
            let mut result = Err(OperationError::NoNode);
            for addr in nodes {
                result = self.remote.spawn_at(addr, &request).await;
                if !matches!(
                    result,
                    Err(OperationError::UnknownKind(_)
                        | OperationError::Unsupported
                        | OperationError::Failed(AskFault::Unreachable(_)))
                ) {
                    break;
                }
            }
            let actor: ActorRef<A::Protocol> = result?;
            Ok(A::Ref::from_actor_ref(actor.linked_to(self.link)))
        })
    }
}

impl<A: Spawnable> fmt::Debug for RemoteSpawn<A> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("RemoteSpawn")
            .field("actor", &A::NAME)
            .field("name", &self.name)
            .finish_non_exhaustive()
    }
}
