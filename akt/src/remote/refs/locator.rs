//! Operations on the actor that currently runs a grain or has a cluster-wide name.
//!
//! A request is a reserved call, so it takes the route of the reference's messages and stays in order
//! with them. The host replies with the actor's [`Incarnation`], without using its mailbox. Watches
//! and queries then go straight to that node, so they never delay a forwarding member that leaves.

use std::sync::Arc;
use std::time::Duration;

use futures_util::future::BoxFuture;
use serde::{Deserialize, Serialize};
use tokio::sync::oneshot;

use crate::actor::refs::target::{Command, Relocatable};
use crate::actor::remoting::loopback::Loopback;
use crate::actor::{
    ActorPath, AnyRef, AskFault, InboundCall, ReplySink, SendFault, StopReason, Terminated,
};
use crate::base::backoff::Backoff;
use crate::base::text::Sanitized;
use crate::base::time;
use crate::dispatch::task;
use crate::remote::call::watch::{POLL_INTERVAL, watch};
use crate::remote::refs::actor::CoreExtension;
use crate::remote::{NodeId, OperationError, Remote, cbor};
use crate::system::ActorSystem;
use crate::wire::{AlignedBuffer, EncodeError, Encoding, MethodId};

/// Finds the actor. For a name, the body is the protocol that the actor must have.
pub(crate) const LOCATE: MethodId = MethodId::of("akt.name.check");
/// Applies the [`Command`] in the body.
pub(crate) const COMMAND: MethodId = MethodId::of("akt.remote.command");

/// The delays between a watch's attempts to find a running actor.
const RETRY: Backoff = Backoff::exponential(Duration::from_millis(5), POLL_INTERVAL);

/// One run of an actor.
#[derive(Serialize, Deserialize)]
pub(in crate::remote) struct Incarnation {
    /// `None` on a node without remoting.
    pub(in crate::remote) node: Option<NodeId>,
    /// The actor's key in that node's exports.
    pub(in crate::remote) export: u64,
    /// The UID of the actor that has the name, if a relocation started it.
    relocated: Option<u64>,
    #[serde(skip)]
    pub(in crate::remote) local: Option<AnyRef>,
}

impl Incarnation {
    /// Returns `true` if this is `earlier` or its relocation, and not a new actor with its name.
    fn continues(&self, earlier: &Self) -> bool {
        let is_same_node = self.node == earlier.node;
        let is_same_root = is_same_node && self.relocated == earlier.relocated;
        (is_same_node && self.export == earlier.export)
            || (self.relocated.is_some() && !is_same_root)
    }
}

type Located = Result<Incarnation, OperationError>;

impl InboundCall {
    pub(crate) fn is_operation(&self) -> bool {
        self.method == LOCATE || self.method == COMMAND
    }

    /// Performs an [operation](Self::is_operation) on its host.
    pub(crate) fn operate(
        mut self,
        remote: Option<&Remote>,
        actor: Result<AnyRef, OperationError>,
        relocated: Option<u64>,
    ) {
        let Some(mut sink) = self.sink.take() else {
            return;
        };
        let located: Located = actor.and_then(|actor| {
            if self.method == COMMAND {
                // The first member clears the origin if it has checked the sender's permission.
                if self.origin.is_peer() || actor.remote_name().is_none() {
                    return Err(OperationError::Unauthorized);
                }
                let command = cbor::decode::<Command>(&self.body);
                command.map_err(OperationError::Arguments)?.apply(&actor);
            }
            sink.located(&actor);
            Ok(Incarnation {
                node: remote.map(Remote::node),
                export: remote.map_or(actor.uid(), |remote| remote.core.add_located(actor)),
                relocated,
                local: None,
            })
        });
        sink.reply(&mut |buffer| {
            buffer.extend_from_slice(&cbor::encode(&located));
            Ok(())
        });
    }
}

struct LocatedSink {
    outcome: oneshot::Sender<Located>,
    local: Option<AnyRef>,
}

impl ReplySink for LocatedSink {
    fn located(&mut self, actor: &AnyRef) {
        self.local = Some(actor.clone());
    }

    fn reply(
        self: Box<Self>,
        encode: &mut dyn FnMut(&mut AlignedBuffer) -> Result<(), EncodeError>,
    ) {
        let Self { outcome, local } = *self;
        let mut body = AlignedBuffer::new();
        let written = encode(&mut body).ok();
        let decoded = written.and_then(|()| cbor::decode::<Located>(body.as_slice()).ok());
        let located =
            decoded.unwrap_or_else(|| Err(AskFault::Decode("malformed location".into()).into()));
        let _ = outcome.send(located.map(|found| Incarnation { local, ..found }));
    }

    fn fault(self: Box<Self>, fault: AskFault) {
        let _ = self.outcome.send(Err(match fault {
            AskFault::NotSent(SendFault::NoSuchActor) => OperationError::NoSuchActor,
            fault => fault.into(),
        }));
    }
}

/// Sends operations to one grain or name.
pub(crate) struct Locator {
    pub(crate) system: ActorSystem,
    pub(crate) path: ActorPath,
    /// The protocol that a name's actor must have. `None` for a grain.
    pub(crate) protocol: Option<&'static str>,
    pub(crate) send: Box<dyn Fn(InboundCall) + Send + Sync>,
}

impl Locator {
    /// Sends a request immediately.
    fn request(&self, method: MethodId, body: Vec<u8>) -> BoxFuture<'static, Located> {
        let (outcome, reply) = oneshot::channel();
        let mut call = Loopback::new(Encoding::Named).into_call();
        call.method = method;
        call.body = body.into();
        call.sink = Some(Box::new(LocatedSink {
            outcome,
            local: None,
        }));
        (self.send)(call);
        Box::pin(async { reply.await.unwrap_or(Err(AskFault::NoReply.into())) })
    }

    pub(in crate::remote) fn locate(&self) -> BoxFuture<'static, Located> {
        self.request(LOCATE, self.protocol.unwrap_or_default().into())
    }

    async fn end_of(&self, actor: &Incarnation) -> StopReason {
        if let Some(local) = &actor.local {
            let end = local.terminated().await;
            return end.map_or(StopReason::AlreadyStopped, |end| end.reason);
        }
        let extension = self.system.extension::<CoreExtension>();
        let core = extension.and_then(|core| core.0.upgrade());
        let Some((core, node)) = core.zip(actor.node) else {
            return StopReason::NodeLost;
        };
        watch(core.peer(node.addr), node, actor.export).await
    }

    async fn end_of_activation(&self, mut located: Located) -> StopReason {
        let mut delays = RETRY.delays();
        let mut has_warned = false;
        loop {
            match located {
                Ok(actor) => return self.end_of(&actor).await,
                Err(OperationError::NotActive) => return StopReason::AlreadyStopped,
                Err(error) => {
                    if let Some(reason) = self.end_of_watch(&error, &mut has_warned) {
                        return reason;
                    }
                }
            }
            time::sleep(delays.advance()).await;
            located = self.locate().await;
        }
    }

    /// Follows the actor through its relocations, and returns once it has given up its name.
    async fn end_of_name(&self, mut located: Located) -> StopReason {
        let mut delays = RETRY.delays();
        let mut last: Option<Incarnation> = None;
        let mut has_warned = false;
        let mut reason = StopReason::AlreadyStopped;
        loop {
            match located {
                Ok(actor) if last.as_ref().is_none_or(|last| actor.continues(last)) => {
                    let began = time::now();
                    reason = self.end_of(&actor).await;
                    if reason == StopReason::WatchRefused {
                        return reason;
                    }
                    last = Some(actor);
                    if began.elapsed() > POLL_INTERVAL {
                        delays = RETRY.delays();
                    }
                }
                Ok(_) | Err(OperationError::NoSuchActor) => return reason,
                Err(_) if last.is_some() && self.system.is_shutting_down() => return reason,
                Err(error) => {
                    if let Some(reason) = self.end_of_watch(&error, &mut has_warned) {
                        return reason;
                    }
                }
            }
            time::sleep(delays.advance()).await;
            located = self.locate().await;
        }
    }

    /// Returns why a watch ends after it has failed to find the actor, or `None` if it must try again.
    ///
    /// Such an error does not show that the actor has stopped. A node that is starting or stopping can
    /// return one that is not transient, so only a definite refusal ends the watch.
    fn end_of_watch(&self, error: &OperationError, has_warned: &mut bool) -> Option<StopReason> {
        if self.system.is_shutting_down() {
            // Without remoting, the actor can only have run in this system.
            return Some(match self.system.extension::<CoreExtension>() {
                Some(_) => StopReason::NodeLost,
                None => StopReason::AlreadyStopped,
            });
        }
        if !error.is_transient() && !*has_warned {
            *has_warned = true;
            self.warn("watch", error);
        }

        let is_refused = match error {
            OperationError::Unauthorized
            | OperationError::Arguments(_)
            | OperationError::Failed(AskFault::NotSent(SendFault::GrainKey(_))) => true,
            OperationError::Failed(AskFault::NotSent(SendFault::NoSuchGrainKind)) => {
                self.protocol.is_none()
            }
            _ => false,
        };
        is_refused.then_some(StopReason::WatchRefused)
    }

    fn warn(&self, operation: &str, error: &OperationError) {
        tracing::warn!(actor.path = ?self.path, error = %Sanitized(error), "{operation} failed");
    }
}

impl Relocatable for Locator {
    fn watch(self: Arc<Self>, uid: u64) -> BoxFuture<'static, Terminated> {
        let first = self.locate();
        Box::pin(async move {
            let reason = if self.protocol.is_some() {
                self.end_of_name(first.await).await
            } else {
                self.end_of_activation(first.await).await
            };
            Terminated::new(self.path.clone(), uid, reason, None)
        })
    }

    fn command(self: Arc<Self>, command: Command) {
        let outcome = self.request(COMMAND, cbor::encode(&command));
        let system = self.system.clone();
        task::spawn_on(system.runtime(), async move {
            if let Err(error) = outcome.await {
                self.warn(&format!("{command:?}").to_lowercase(), &error);
            }
        });
    }
}
