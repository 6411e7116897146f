//! Delivers serialized calls to a grain's entry on this node.

use std::sync::Arc;

use crate::actor::call::origin::Origin;
use crate::actor::cell::services::Owner;
use crate::actor::{AskFault, CallInfo, InboundCall, SendFault, StopKind};
use crate::grain::directory::activation::Parcel;
use crate::grain::directory::delivery::{Rejection, Returned};
use crate::grain::directory::entry::{Entry, MigratingState};
use crate::grain::directory::host::Host;
use crate::grain::directory::residents::Check;
use crate::grain::status::activity::is_permitted;
use crate::remote::{LocalGrain, OperationError, ReturnedCall};
use crate::wire::KeyBytes;

impl Host {
    /// Returns `false` if the call comes from outside the cluster, and its handler is private or the
    /// policy refuses it. A member's generated HTTP route cannot call a private handler either.
    pub(in crate::grain) fn permits(&self, key: &[u8], call: &InboundCall) -> bool {
        // Only a member with another release of the program can have a route for it.
        if matches!(call.origin, Origin::Route(_)) && self.is_private(call) {
            let kind = self.name.text;
            if self.router.system().is_first_warning("private route", kind) {
                tracing::warn!(
                    kind,
                    "refusing calls from another node's HTTP route, because the handler is private here"
                );
            }
            return false;
        }
        // A view whose reads are refused retries them for as long as it can subscribe.
        if call.origin.is_peer() && call.kind().is_subscription() && self.is_private(call) {
            return false;
        }
        let describe = |caller, method| {
            let method: Arc<str> = match crate::grain::live::subscribed_method(call) {
                Some(subscribed) => subscribed.into(),
                None => (self.vtable.method_name)(method)?.into(),
            };
            let text = self.policy_key(key)?;
            Some(CallInfo::new(caller, self.name.text, text, method))
        };
        let remote = self.router.remote();
        remote.is_none_or(|remote| remote.permits(call, self.vtable.private, describe))
    }

    /// Returns `true` if the call is for a private handler, or subscribes to one.
    fn is_private(&self, call: &InboundCall) -> bool {
        let private = self.vtable.private;
        match crate::grain::live::subscribed_method(call) {
            Some(name) => private.iter().any(|own| own.method.name == name),
            None => call.is_for(private),
        }
    }

    /// Refuses a call that is not [permitted](Self::permits). A policy cannot decide about a handler that
    /// this release lacks, so that refusal is not final.
    fn deny(&self, key: &[u8], call: InboundCall) {
        let method = call.method;
        let is_unknown = call.kind().names_handler() && (self.vtable.method_name)(method).is_none();
        if call.sink.is_some() && is_unknown {
            return call.refuse(AskFault::unknown_handler(method));
        }
        self.refuse_call(key, SendFault::Unauthorized, call);
    }

    /// Returns the text of a key for a policy, or `None` if the key is invalid.
    pub(in crate::grain) fn policy_key(&self, key: &[u8]) -> Option<String> {
        Some((self.vtable.decode_key)(key).ok()?.to_string())
    }

    /// Runs the checks of the key's type, if the call comes from outside the cluster.
    #[inline]
    fn check_key(&self, key: &[u8], call: &InboundCall) -> Result<(), AskFault> {
        if !call.is_from_outside() {
            return Ok(());
        }
        (self.vtable.check_key)(key)
            .map_err(|reason| AskFault::Decode(format!("the grain's key: {reason}").into()))
    }

    /// Accepts a serialized call, or returns it if the mailbox reports backpressure.
    pub(in crate::grain) fn receive(
        self: Arc<Self>,
        key: &[u8],
        mut call: InboundCall,
    ) -> Option<InboundCall> {
        if call.is_operation() {
            self.operate(key, call);
            return None;
        }
        if !self.permits(key, &call) {
            self.deny(key, call);
            return None;
        }
        if let Err(fault) = self.check_key(key, &call) {
            call.refuse(fault);
            return None;
        }
        if self.refuses_call(key, &call) {
            self.refuse_call(key, SendFault::Overloaded, call);
            return None;
        }
        let decoded = (!self.workers.is_empty()).then(|| self.vtable.canonical_key(key));
        let host = decoded.flatten().map_or(&self, |key| self.select(&key));
        loop {
            let entry = match host.entry_for(key) {
                Ok(entry) => entry,
                Err(error) => {
                    self.refuse_call(key, SendFault::GrainKey(error), call);
                    return None;
                }
            };
            match host.offer_call(&entry, key, call) {
                Ok(()) => return None,
                Err(ReturnedCall::Full(call)) => return Some(call),
                Err(ReturnedCall::Removed(returned)) => call = returned,
            }
        }
    }

    /// Performs an operation on the grain's activation, without creating one.
    fn operate(&self, key: &[u8], call: InboundCall) {
        let remote = self.router.remote();
        // The reply tells whether the grain is active, so the policy of `is_active` applies.
        if call.origin.is_peer() && !is_permitted(self, key, call.origin.credentials()) {
            return self.refuse_call(key, SendFault::Unauthorized, call);
        }
        if self.is_stateless() {
            let reason = "a stateless worker has several activations; use `ctx.this()`";
            return call.operate(
                remote,
                Err(OperationError::Arguments(reason.to_owned())),
                None,
            );
        }
        let entry = self.entry(key);
        // Read first, because the backlog empties only after its activation is set.
        let is_starting = entry.as_ref().is_some_and(|it| !it.slot.is_backlog_empty());
        if let Some(actor) = entry.and_then(|entry| entry.activation()) {
            return call.operate(remote, Ok(actor), None);
        }
        let coordinator = &self.router.coordinator;
        let view = coordinator.view();
        if is_starting || (remote.is_some() && !view.is_joined) {
            return self.refuse_call(key, SendFault::GrainMoving, call);
        }
        let owner = view.layout.owner(self.kind_id(), key);
        let Some(owner) = owner.filter(|owner| *owner != coordinator.me) else {
            return call.operate(remote, Err(OperationError::NotActive), None);
        };
        if let Err((fault, call)) = self.router.forward(owner, self.kind_id(), key, call) {
            self.refuse_call(key, fault, call);
        }
    }

    /// Returns the grain's entry, unless the kind is stateless, and so has one chosen for each call.
    pub(in crate::grain) fn local_grain(
        self: Arc<Self>,
        key: &[u8],
    ) -> Option<Box<dyn LocalGrain>> {
        if self.is_stateless() {
            return None;
        }
        let entry = self.find(&KeyBytes::unchecked(key))?;
        Some(Box::new(CachedEntry { host: self, entry }))
    }

    /// Accepts a migrating grain's state, and activates the grain once it is claimed.
    pub(in crate::grain) fn receive_state(self: Arc<Self>, key: &[u8], state: &MigratingState) {
        if self.is_durable() {
            self.residents.check(key, Check::Kept);
        }
        while let Ok(entry) = self.entry_for(key) {
            // After a partition, the grain can be active on both nodes. The owner's state wins.
            if entry.activation().is_some() {
                if !entry.is_stale() {
                    return;
                }
                entry.stop(StopKind::Kill);
            }
            entry.change_state(|waiting| waiting.clone_from(state));
            if !matches!(self.offer_activation(&entry), Err(Rejection::Removed)) {
                return;
            }
        }
    }

    /// Delivers, holds or refuses a call that the policy has permitted.
    #[inline]
    fn offer_call(
        &self,
        entry: &Arc<Entry>,
        key: &[u8],
        mut call: InboundCall,
    ) -> Result<(), ReturnedCall> {
        self.touch(entry);
        let offered = match self.admit_call(entry, &mut call) {
            Ok(entrance) => self.offer(entry, Parcel::Call(call), entrance),
            Err(fault) => Err(Returned {
                rejection: Rejection::Fault(fault),
                parcel: Parcel::Call(call),
            }),
        };
        let Err(returned) = offered else {
            return Ok(());
        };
        let Parcel::Call(call) = returned.parcel else {
            unreachable!("invariant: a remote call never becomes a local message")
        };
        match returned.rejection {
            Rejection::Removed => Err(ReturnedCall::Removed(call)),
            Rejection::Fault(SendFault::Backpressure) => Err(ReturnedCall::Full(call)),
            Rejection::Fault(fault) => {
                self.refuse_call(key, fault, call);
                Ok(())
            }
        }
    }

    fn refuse_call(&self, key: &[u8], fault: SendFault, call: InboundCall) {
        self.router
            .refuse(self.vtable, key, fault, Parcel::Call(call));
    }
}

/// An entry that a lane keeps between calls. It needs no invalidation: an entry leaves the directory
/// under its slot's lock, and the slot returns every call after that. Like a grain reference, it can
/// outlive the grain service, but only until remoting closes the lane in the same shutdown.
struct CachedEntry {
    host: Arc<Host>,
    entry: Arc<Entry>,
}

impl LocalGrain for CachedEntry {
    fn deliver(&self, key: &[u8], call: InboundCall) -> Result<(), ReturnedCall> {
        self.host.router.coordinator.sync();
        // The policy depends on the method and the caller, so it applies to every call.
        if !self.host.permits(key, &call) {
            self.host.deny(key, call);
            return Ok(());
        }
        if let Err(fault) = self.host.check_key(key, &call) {
            call.refuse(fault);
            return Ok(());
        }
        self.host.offer_call(&self.entry, key, call)
    }
}
