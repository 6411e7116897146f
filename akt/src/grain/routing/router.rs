//! Forwards grain messages to their owners and rejects undeliverable ones.

use std::sync::Arc;

use tracing::debug;

use crate::actor::call::message_context::{MessageContext, Scope};
use crate::actor::call::origin::Origin;
use crate::actor::call::time_budget::TimeBudget;
use crate::actor::cell::message::AnyMessage;
use crate::actor::meter::Measure;
use crate::actor::reply::refused;
use crate::actor::{
    ActorPath, AskFault, DeadLetter, DeadLetterReason, InboundCall, SendFault, StopKind,
};
use crate::base::limits;
use crate::base::text::Sanitized;
use crate::grain::client::Links;
use crate::grain::directory::activation::Parcel;
use crate::grain::directory::vtable::KindVTable;
use crate::grain::handoff::Coordinator;
use crate::grain::proto::Request;
use crate::remote::{NodeId, Remote, Target, unread_path};
use crate::system::ActorSystem;
use crate::wire::{KeyBytes, KindId, MethodId};

/// The method name in a dead letter for an unknown method.
const UNKNOWN_METHOD: &str = "<remote>";

/// Routes messages to the owners of grains.
#[derive(Clone)]
pub(in crate::grain) struct Router {
    pub(in crate::grain) coordinator: Arc<Coordinator>,
}

impl Router {
    pub(in crate::grain) fn system(&self) -> &ActorSystem {
        self.coordinator.cluster.system()
    }

    pub(in crate::grain) fn remote(&self) -> Option<&Remote> {
        self.coordinator.cluster.remote()
    }

    pub(in crate::grain) fn links(&self) -> Option<&Arc<Links>> {
        self.coordinator.hosting.links.as_ref()
    }

    /// Returns the home of a grain that must not be activated in this datacenter.
    pub(in crate::grain) fn foreign_home(&self, kind: KindId, key: &KeyBytes) -> Option<String> {
        self.links()?.foreign_home(kind, key.as_slice())
    }

    pub(in crate::grain) fn owner(&self, kind: KindId, key: &[u8]) -> Option<NodeId> {
        self.coordinator.view().layout.owner(kind, key)
    }

    /// Deactivates a grain on another node. Like a tell, the request is sent at most once.
    pub(in crate::grain) fn stop(&self, kind: KindId, key: &[u8], how: StopKind) {
        let guess = || self.coordinator.cluster.owner(kind.0, key);
        let known = self
            .owner(kind, key)
            .filter(|_| self.coordinator.view().is_joined);
        self.stop_on(known.unwrap_or_else(guess), kind, key, how);
    }

    /// Deactivates a stateless worker, which can be active on every host of its kind.
    pub(in crate::grain) fn stop_on_other_hosts(&self, kind: KindId, key: &[u8], how: StopKind) {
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
    pub(in crate::grain) fn send(
        &self,
        owner: NodeId,
        target: Target<'_>,
        message: &mut dyn AnyMessage,
    ) -> Result<(), SendFault> {
        match self.remote() {
            Some(remote) => remote.send(owner.addr, target, message),
            None => Err(SendFault::Unreachable("this node has no remoting".into())),
        }
    }

    /// Forwards a remote call to the grain's owner.
    ///
    /// # Errors
    /// Returns the call and the reason it could not be forwarded.
    pub(in crate::grain) fn forward(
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
    pub(in crate::grain) fn redirect(
        &self,
        vtable: &KindVTable,
        owner: NodeId,
        key: &KeyBytes,
        parcel: Parcel,
    ) -> Option<Parcel> {
        let kind = (vtable.name)().kind_id();
        let (fault, parcel) = match parcel {
            Parcel::Activate => return None,
            Parcel::Call(call) => {
                let (fault, call) = self.forward(owner, kind, key.as_slice(), call).err()?;
                (fault, Parcel::Call(call))
            }
            Parcel::Message(message) if message.is_refused() => return None,
            Parcel::Message(mut message) => {
                let context = message.take_context().map(|context| *context);
                let budget = context.as_ref().and_then(MessageContext::budget);
                let _scope = Scope::enter(context.and_then(|context| match context.requester() {
                    Some(_) => Some(context),
                    None => context.without_budget(),
                }));
                // A message without an origin must not get that of the code that redirects it.
                let _origin = Origin::Unknown.enter();
                let target = Target::Grain {
                    kind,
                    key: key.as_slice(),
                    hops: 0,
                    is_accepted: true,
                };
                let sent = TimeBudget::scope(budget, || self.send(owner, target, &mut *message));
                let fault = sent.err()?;
                message.inherit_context(false);
                (fault, Parcel::Message(message))
            }
        };
        if fault == SendFault::Backpressure {
            return Some(parcel);
        }
        self.refuse(vtable, key.as_slice(), fault, parcel);
        None
    }

    /// Rejects a message. An ask fails, and a tell becomes a dead letter.
    pub(in crate::grain) fn refuse(
        &self,
        vtable: &KindVTable,
        key: &[u8],
        fault: SendFault,
        parcel: Parcel,
    ) {
        debug!(grain.kind = (vtable.name)().text, fault = %Sanitized(&fault), "grain message rejected");
        let is_lost = match parcel {
            Parcel::Activate => false,
            Parcel::Call(call) => {
                // The store keeps what a wakeup announces.
                let is_lost = call.sink.is_none() && !call.is_late() && !call.kind().is_wake();
                refuse_call(self.system(), call, fault, |method| {
                    let method = (vtable.method_name)(method);
                    (vtable.path(key), method.unwrap_or(UNKNOWN_METHOD))
                });
                is_lost
            }
            Parcel::Message(message) => {
                let letter = (vtable.path(key), message.method());
                post(self.system(), letter, reason_of(&fault));
                // This catches panics, because a destructor must not prevent replies to other callers.
                !refused(fault.into(), || drop(message))
            }
        };
        let path = || vtable.path(key).to_string();
        self.system().dropped().add(is_lost.into(), &path);
    }
}

/// Rejects a remote call. An ask fails, and a tell becomes a dead letter in `system`, with the
/// recipient and method from `letter`.
pub(in crate::grain) fn refuse_call(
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
pub(in crate::grain) fn reject_unknown_kind(
    system: &ActorSystem,
    kind: KindId,
    key: &[u8],
    fault: SendFault,
    call: InboundCall,
) {
    debug!(grain.kind = kind.0, fault = %Sanitized(&fault), "rejected a call to an unknown grain kind");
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

pub(in crate::grain) fn grain(kind: KindId, key: &KeyBytes) -> Target<'_> {
    Target::Grain {
        kind,
        key: key.as_slice(),
        hops: 0,
        is_accepted: false,
    }
}
