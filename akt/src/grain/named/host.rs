//! Runs a named actor on this node, from taking its name to giving it up.

use std::collections::BTreeMap;
use std::pin::pin;
use std::sync::Arc;
use std::time::Duration;

use futures_core::future::BoxFuture;
use futures_util::FutureExt;
use futures_util::future::join;
use serde::{Deserialize, Serialize};
use tokio::sync::watch;

use super::{Directory, RelocationEvent, actor_kind};
use crate::actor::grant::{Epoch, Grant};
use crate::actor::protocol::facet::method_name;
use crate::actor::{AnyRef, AskFault, StopKind, TypedRef, WireProtocol};
use crate::base::panic::contain;
use crate::base::{limits, time};
use crate::cluster::control::Session;
use crate::cluster::control::state::{NameSpec, Op, Rejection};
use crate::dispatch::task;
use crate::remote::{ActorKind, NAMED, NodeId, OperationError, Request, Spawnable, hash_of};
use crate::system::ActorSystem;
use crate::wire::{KindId, MethodId};

/// A stop that takes longer is written to the control log before it ends, to survive a crash.
const QUICK_STOP: Duration = Duration::from_millis(50);

type Starting = BoxFuture<'static, Result<AnyRef, OperationError>>;
type Start = dyn Fn(&Directory, &[u8], Option<(&str, Arc<Grant>)>) -> Result<Starting, OperationError>
    + Send
    + Sync;

#[derive(Default)]
pub(in crate::grain) struct ActorKinds(BTreeMap<&'static str, Kind>);

struct Kind {
    start: Box<Start>,
    method_name: fn(MethodId) -> Option<&'static str>,
}

impl ActorKinds {
    pub(super) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    pub(in crate::grain) fn len(&self) -> usize {
        self.0.len()
    }

    pub(in crate::grain) fn insert<A: Spawnable>(&mut self, kind: ActorKind<A>) {
        let start: Box<Start> = Box::new(move |directory, args, named| {
            let args = directory
                .within(|| crate::wire::differences::decode_input::<A::Args>(args))
                .map_err(OperationError::Arguments)?;
            let mut spawn = kind.prepare(directory.router.system(), None, args);
            if let Some((name, grant)) = named {
                spawn = spawn.name(name).grant(Some(grant));
            }
            Ok(spawn
                .into_future()
                .map(|spawned| {
                    spawned?
                        .as_actor_ref()
                        .local()
                        .ok_or(OperationError::NoSuchActor)
                })
                .boxed())
        });
        let method_name = method_name::<A::Protocol>;
        self.0
            .insert(A::Protocol::name().text, Kind { start, method_name });
    }

    pub(super) fn method_name(&self, method: MethodId) -> Option<&'static str> {
        self.0.values().find_map(|kind| (kind.method_name)(method))
    }
}

pub(super) struct Hosted {
    pub(super) actor: AnyRef,
    pub(super) grant: Arc<Grant>,
    /// The actor continues one from another host, so it keeps that one's watchers.
    pub(super) is_relocation: bool,
}

impl Hosted {
    pub(super) fn find(&self, system: &ActorSystem, path: &str) -> Option<AnyRef> {
        if path.contains('/') {
            system.find_unlinked(path)
        } else {
            Some(self.actor.clone())
        }
    }
}

/// Why a node stops hosting an actor.
#[derive(Clone, Copy, PartialEq, Eq)]
enum End {
    Terminated,
    Leaving,
    NoStore,
}

/// Asks a node to take a name and start its actor.
#[derive(Clone, Serialize, Deserialize)]
pub(super) struct HostActor {
    pub(super) name: String,
    pub(super) spec: NameSpec,
    pub(super) is_relocation: bool,
}

impl Request for HostActor {
    const NAME: &'static str = "akt.name.host";
    type Response = Result<(), OperationError>;

    fn key(&self) -> u64 {
        NAMED.0
    }
}

pub(super) async fn serve(
    directory: Option<Arc<Directory>>,
    request: HostActor,
) -> Result<(), OperationError> {
    let directory = directory.ok_or(OperationError::NoNode)?;
    if *directory.leaving.borrow() || directory.has_handed_over(actor_kind(&request.spec.kind)) {
        return Err(OperationError::NoNode);
    }
    let HostActor {
        name,
        spec,
        is_relocation,
    } = request.clone();
    let session = directory.coordinator().sessions.get().await?;
    let outcome = session
        .run(if is_relocation {
            Op::Adopt { name, spec }
        } else {
            Op::Register { name, spec }
        })
        .await;
    let HostActor { name, spec, .. } = request;
    let epoch = outcome.map_err(|rejection| match rejection {
        Rejection::Conflict | Rejection::Split => OperationError::NameTaken(name.clone()),
        Rejection::Full => OperationError::Full,
        Rejection::NoSession => OperationError::NoQuorum,
    })?;
    let grant = session.grant(hash_of(NAMED, name.as_bytes()), epoch);
    match directory
        .start(&spec, Some((&name, Arc::clone(&grant))))
        .await
    {
        Ok(actor) => {
            let hosted = Arc::new(Hosted {
                actor,
                grant,
                is_relocation,
            });
            directory.hosted.insert(name.clone(), Arc::clone(&hosted));
            // The host reports this, because the leader may have changed since it asked.
            if is_relocation {
                directory.announce(RelocationEvent::Completed {
                    name: name.clone(),
                    node: directory.coordinator().me,
                });
            }
            // A leaving node does not wait for a start hook. Closing its lease ends that actor.
            let leaving = directory.leaving.subscribe();
            task::spawn(directory.supervise(session, name, spec, hosted, leaving));
            Ok(())
        }
        Err(error) => {
            let _ = session
                .run(Op::Vacate {
                    name,
                    epoch,
                    relocates: is_relocation,
                })
                .await;
            Err(error)
        }
    }
}

impl Directory {
    pub(super) async fn start(
        &self,
        spec: &NameSpec,
        named: Option<(&str, Arc<Grant>)>,
    ) -> Result<AnyRef, OperationError> {
        let Kind { start, .. } = self
            .kinds
            .0
            .get(&*spec.kind)
            .ok_or_else(|| OperationError::UnknownKind(spec.kind.clone()))?;
        let mut starting = Err(OperationError::Spawn(
            "the spawn options panicked".to_owned(),
        ));
        contain(|| starting = start(self, &spec.args, named));
        starting?.await
    }

    /// Starts the actor on the first of `nodes` that is reachable and not leaving.
    pub(super) async fn place(
        self: &Arc<Self>,
        nodes: Vec<NodeId>,
        request: HostActor,
    ) -> Result<(), OperationError> {
        let mut result = Err(OperationError::NoNode);
        for node in nodes {
            let _start = self.count_start(node);
            result = match self.router.remote().filter(|remote| remote.node() != node) {
                Some(remote) => remote
                    .request(node.addr, &request)
                    .await
                    .unwrap_or_else(|fault| Err(fault.into())),
                // A task, so that a caller who stops waiting cannot leave the name without an actor.
                None => task::spawn_on(
                    self.router.system().runtime(),
                    serve(Some(Arc::clone(self)), request.clone()),
                )
                .await
                .unwrap_or(Err(OperationError::NoNode)),
            };
            if !matches!(
                result,
                Err(OperationError::NoNode
                    | OperationError::Unsupported
                    | OperationError::Failed(AskFault::Unreachable(_)))
            ) {
                break;
            }
        }
        result
    }

    /// Returns `true` if actors of `kind` need the store, and this node has reported losing it.
    fn lacks_store(&self, kind: KindId) -> bool {
        let snapshot = self.coordinator().cluster.snapshot();
        let kinds = snapshot.exclusion.without_store.as_ref();
        kinds.is_some_and(|kinds| kinds.contains(&kind))
    }

    /// Returns `true` if other nodes host `kind` because this one has lost the store.
    fn has_handed_over(&self, kind: KindId) -> bool {
        let coordinator = self.coordinator();
        let is_me = |node| node == coordinator.me;
        self.lacks_store(kind) && !coordinator.view().layout.hosts_of(kind).any(is_me)
    }

    async fn handed_over(&self, kind: KindId) {
        let coordinator = self.coordinator();
        let mut changes = coordinator.cluster.changes();
        loop {
            // The cluster owns the sender, so this cannot fail.
            let _ = changes.wait_for(|_| self.lacks_store(kind)).await;
            let epoch = coordinator.view().epoch;
            if self.has_handed_over(kind) {
                return;
            }
            coordinator.changed(epoch).await;
        }
    }

    async fn supervise(
        self: Arc<Self>,
        session: Arc<Session>,
        name: String,
        spec: NameSpec,
        hosted: Arc<Hosted>,
        mut leaving: watch::Receiver<bool>,
    ) {
        let stop_request = &hosted.grant.stop_request;
        let slow_stop = stop_request.wait().then(|()| time::sleep(QUICK_STOP));
        let mut running = pin!(self.run_to_end(&name, &spec, &hosted, &mut leaving));
        let epoch = hosted.grant.epoch;
        let (end, epoch) = tokio::select! {
            biased;
            end = &mut running => (end, epoch),
            () = slow_stop, if spec.is_relocatable => {
                join(running, forbid_relocation(&session, &name, &spec, epoch)).await
            }
        };
        // Otherwise, closing the session frees the name.
        if hosted.actor.is_stopped() && session.lease.is_valid() {
            let is_displaced = end != End::Terminated || self.router.system().is_shutting_down();
            let vacate = Op::Vacate {
                name: name.clone(),
                epoch,
                relocates: spec.is_relocatable && is_displaced && !stop_request.initialized(),
            };
            let _ = session.run(vacate).await;
        }
    }

    /// Waits until the actor terminates, and stops it if this node can no longer host it.
    async fn run_to_end(
        &self,
        name: &str,
        spec: &NameSpec,
        hosted: &Arc<Hosted>,
        leaving: &mut watch::Receiver<bool>,
    ) -> End {
        // The lease may have been lost before the actor was listed.
        hosted.actor.wake();
        let end = tokio::select! {
            biased;
            _ = hosted.actor.terminated() => End::Terminated,
            () = leaving.wait_for(|is_leaving| *is_leaving).map(drop) => End::Leaving,
            // Any other actor would lose its name, so it waits for the store.
            () = self.handed_over(actor_kind(&spec.kind)), if spec.is_relocatable => End::NoStore,
        };
        self.hosted
            .remove_if(name, |_, listed| Arc::ptr_eq(listed, hosted));
        if end == End::NoStore {
            // A drain would wait for the store. The next host's load fences a write in flight.
            hosted.actor.stop_on_this_node(StopKind::Kill);
            // The caller checks whether it has stopped.
            let _ = hosted.actor.terminated().await;
        } else if end == End::Leaving {
            time::within(limits::GRAIN_DRAIN, async {
                while Arc::strong_count(hosted) > 1 {
                    time::sleep(Duration::from_millis(1)).await;
                }
            })
            .await;
            let timeout = self.router.system().shutdown_timeout();
            for (how, limit) in [
                (StopKind::Drain, limits::GRAIN_DRAIN),
                (StopKind::Stop, timeout),
                (StopKind::Kill, timeout),
            ] {
                hosted.actor.stop_on_this_node(how);
                time::within(limit, hosted.actor.terminated()).await;
            }
        }
        end
    }
}

/// Makes a name end with this node's lease, and returns the epoch at which the node now holds it.
///
/// It registers the name again, because replicas of every release can apply that.
async fn forbid_relocation(session: &Session, name: &str, spec: &NameSpec, epoch: Epoch) -> Epoch {
    let vacate = Op::Vacate {
        name: name.to_owned(),
        epoch,
        relocates: false,
    };
    let register = Op::Register {
        name: name.to_owned(),
        spec: NameSpec {
            is_relocatable: false,
            ..spec.clone()
        },
    };
    session
        .run_together(vacate, register)
        .await
        .unwrap_or(epoch)
}
