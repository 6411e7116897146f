//! Forwards grain messages to their owners and rejects undeliverable ones.

use std::sync::Arc;

use tracing::debug;

use crate::actor::call::message_context::{MessageContext, Scope, carry};
use crate::actor::call::time_budget::TimeBudget;
use crate::actor::meter::Measure;
use crate::actor::protocol::facet::method_name;
use crate::actor::reply::unhandled_since;
use crate::actor::{
    ActorPath, AskFault, DeadLetter, DeadLetterReason, InboundCall, Protocol, SendFault, StopKind,
    Unsent, WireProtocol,
};
use crate::base::limits;
use crate::base::panic::contain;
use crate::grain::activation::Parcel;
use crate::grain::client::Links;
use crate::grain::handoff::Coordinator;
use crate::grain::proto::Request;
use crate::grain::spec::{Grain, kind_of, path_of_key};
use crate::remote::{NodeId, Remote, Target, unread_path};
use crate::system::ActorSystem;
use crate::wire::{KeyBytes, KindId, MethodId};

/// The method name in a dead letter for an unknown method.
const UNKNOWN_METHOD: &str = "<remote>";

/// Routes messages to the owners of grains.
#[derive(Clone)]
pub(super) struct Router {
    pub(super) coordinator: Arc<Coordinator>,
}

impl Router {
    pub(super) fn system(&self) -> &ActorSystem {
        self.coordinator.cluster.system()
    }

    pub(super) fn remote(&self) -> Option<&Remote> {
        self.coordinator.cluster.remote()
    }

    pub(super) fn links(&self) -> Option<&Arc<Links>> {
        self.coordinator.hosting.links.as_ref()
    }

    /// Returns the home of a grain that must not be activated in this datacenter.
    pub(super) fn foreign_home(&self, kind: KindId, key: &KeyBytes) -> Option<String> {
        self.links()?.foreign_home(kind, key.as_slice())
    }

    pub(super) fn owner(&self, kind: KindId, key: &[u8]) -> Option<NodeId> {
        self.coordinator.view().layout.owner(kind, key)
    }

    /// Deactivates a grain on another node. Like a tell, the request is sent at most once.
    pub(super) fn stop(&self, kind: KindId, key: &[u8], how: StopKind) {
        let guess = || self.coordinator.cluster.owner(kind.0, key);
        let known = self
            .owner(kind, key)
            .filter(|_| self.coordinator.view().is_joined);
        self.stop_on(known.unwrap_or_else(guess), kind, key, how);
    }

    /// Deactivates a stateless worker, which can be active on every host of its kind.
    pub(super) fn stop_on_other_hosts(&self, kind: KindId, key: &[u8], how: StopKind) {
        for host in self.coordinator.view().layout.hosts_of(kind) {
            self.stop_on(host, kind, key, how);
        }
    }

    fn stop_on(&self, node: NodeId, kind: KindId, key: &[u8], how: StopKind) {
        if let Some(remote) = self.remote().filter(|_| node != self.coordinator.me) {
            let request = Request::Stop {
                kind,
                key: key.to_vec(),
                how: how.code(),
            };
            drop(remote.grain_control(node, Some((kind, key)), &request.encode()));
        }
    }

    /// Sends a message to the node that owns its grain.
    pub(super) fn send<P: WireProtocol>(
        &self,
        owner: NodeId,
        target: Target<'_>,
        message: P,
    ) -> Result<(), Unsent<P>> {
        match self.remote() {
            Some(remote) => remote.send(owner.addr, target, message),
            None => Err(no_remoting(message)),
        }
    }

    /// Forwards a remote call to the grain's owner.
    ///
    /// # Errors
    /// Returns the call and the reason it could not be forwarded.
    pub(super) fn forward(
        &self,
        owner: NodeId,
        kind: KindId,
        key: &[u8],
        call: InboundCall,
    ) -> Result<(), (SendFault, InboundCall)> {
        match self.remote() {
            Some(remote) if call.hops < limits::GRAIN_HOPS => {
                remote.forward(owner.addr, kind, key, call)?;
                self.system().count(Measure::GRAIN_FORWARD, "", 1);
                Ok(())
            }
            _ => Err((SendFault::GrainMoving, call)),
        }
    }

    /// Sends a held message to its grain's owner. Returns it if the queue to that node is full.
    pub(super) fn redirect<G: Grain>(
        &self,
        owner: NodeId,
        key: &KeyBytes,
        parcel: Parcel<G::Protocol>,
    ) -> Option<Parcel<G::Protocol>> {
        let kind = kind_of::<G>().kind_id();
        let (fault, parcel) = match parcel {
            Parcel::Activate => return None,
            Parcel::Call(call) => {
                let (fault, call) = self.forward(owner, kind, key.as_slice(), call).err()?;
                (fault, Parcel::Call(call))
            }
            Parcel::Message(message) if message.is_refused() => return None,
            Parcel::Message(message) => {
                let (message, context) = message.uncarry().map_or_else(
                    |plain| (plain, None),
                    |(message, context)| (message, Some(*context)),
                );
                let budget = context.as_ref().and_then(MessageContext::budget);
                let _scope = Scope::enter(context.and_then(MessageContext::without_budget));
                let target = Target::Grain {
                    kind,
                    key: key.as_slice(),
                    hops: 0,
                    is_accepted: true,
                };
                let unsent =
                    TimeBudget::scope(budget, || self.send(owner, target, message)).err()?;
                (unsent.fault, Parcel::Message(carry(unsent.message)))
            }
        };
        if fault == SendFault::Backpressure {
            return Some(parcel);
        }
        self.refuse::<G>(key.as_slice(), fault, parcel);
        None
    }

    /// Rejects a message. An ask fails, and a tell becomes a dead letter.
    pub(super) fn refuse<G: Grain>(
        &self,
        key: &[u8],
        fault: SendFault,
        parcel: Parcel<G::Protocol>,
    ) {
        debug!(grain.kind = kind_of::<G>().text, fault = %fault, "grain message rejected");
        match parcel {
            Parcel::Activate => {}
            Parcel::Call(call) => refuse_call(self.system(), call, fault, |method| {
                let method = method_name::<G::Protocol>(method);
                (path_of::<G>(key), method.unwrap_or(UNKNOWN_METHOD))
            }),
            Parcel::Message(message) => {
                let letter = (path_of::<G>(key), message.method());
                post(self.system(), letter, reason_of(&fault));
                // A panic in the message's destructor must not prevent replies to other callers.
                contain(|| unhandled_since(fault.into(), || drop(message)));
            }
        }
    }
}

/// Rejects a remote call. An ask fails, and a tell becomes a dead letter in `system`, with the
/// recipient and method from `letter`.
pub(super) fn refuse_call(
    system: &ActorSystem,
    call: InboundCall,
    fault: SendFault,
    letter: impl FnOnce(MethodId) -> (ActorPath, &'static str),
) {
    if call.sink.is_some() {
        call.refuse(AskFault::from(fault));
    } else {
        post(system, letter(call.method), reason_of(&fault));
    }
}

/// Rejects a call to an unknown grain kind.
pub(super) fn reject_unknown_kind(
    system: &ActorSystem,
    kind: KindId,
    key: &[u8],
    fault: SendFault,
    call: InboundCall,
) {
    debug!(grain.kind = kind.0, fault = %fault, "rejected a call to an unknown grain kind");
    refuse_call(system, call, fault, |_| {
        (
            unread_path(&format_args!("{:016x}", kind.0), key),
            UNKNOWN_METHOD,
        )
    });
}

fn post(system: &ActorSystem, letter: (ActorPath, &'static str), reason: DeadLetterReason) {
    let (path, method) = letter;
    system.note_dead_letter(DeadLetter::new(path, 0, method, reason));
}

fn reason_of(fault: &SendFault) -> DeadLetterReason {
    match fault {
        SendFault::Unreachable(_)
        | SendFault::DatacenterUnreachable(_)
        | SendFault::DatacenterTableStale
        | SendFault::Backpressure => DeadLetterReason::Undeliverable,
        SendFault::Stopped | SendFault::GrainNotStarted(_) => DeadLetterReason::LeftInMailbox,
        _ => DeadLetterReason::Refused,
    }
}

pub(super) fn grain(kind: KindId, key: &KeyBytes) -> Target<'_> {
    Target::Grain {
        kind,
        key: key.as_slice(),
        hops: 0,
        is_accepted: false,
    }
}

fn no_remoting<P>(message: P) -> Unsent<P> {
    Unsent {
        fault: SendFault::Unreachable("this node has no remoting".into()),
        message,
    }
}

/// Returns the grain's display path.
fn path_of<G: Grain>(key: &[u8]) -> ActorPath {
    match KeyBytes::decode::<G::Key>(key) {
        Ok(key) => path_of_key::<G>(&key),
        Err(_) => unread_path(&kind_of::<G>().text, key),
    }
}
