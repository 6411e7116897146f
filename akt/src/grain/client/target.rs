//! The target of a reference to a grain or named actor in a cluster that this node is not part of.

use std::any::Any;
use std::net::SocketAddr;
use std::sync::{Arc, Weak};

use futures_core::future::BoxFuture;

use super::Members;
use super::held::{HeldCalls, RETRY_INTERVAL};
use crate::actor::call::request_attempt::RequestLink;
use crate::actor::cell::message::{AnyMessage, with_message};
use crate::actor::refs::address::Address;
use crate::actor::refs::target::Relocatable;
use crate::actor::{
    ActorPath, ActorRef, InboundCall, RefTarget, SendFault, StopKind, Unsent, Waiting, WireName,
    WireProtocol,
};
use crate::base::time;
use crate::grain::directory::vtable::{AnyKey, Callee, KeyOf};
use crate::remote::{
    InboundGrain, Locator, NAMED, NodeId, QUALIFIED, Reroute, Target, hash_of, qualify, stop_call,
};
use crate::wire::{KeyError, KindId};

/// Gives grain references and remoting access to the members.
pub(in crate::grain) struct Gateway(pub(in crate::grain) Weak<Members>);

impl Reroute for Gateway {
    fn route(&self, kind: KindId, key: &[u8]) -> Option<SocketAddr> {
        self.0.upgrade()?.route(kind, key)
    }
}

impl InboundGrain for Gateway {
    fn next_hop(&self, kind: KindId, key: &[u8]) -> Option<SocketAddr> {
        self.route(kind, key)
    }

    /// Sends a call that was made through a protocol reference.
    fn call(
        &self,
        from: NodeId,
        kind: KindId,
        key: &[u8],
        call: InboundCall,
    ) -> Option<InboundCall> {
        let members = self
            .0
            .upgrade()
            .filter(|members| members.remote.node() == from)?;
        members.forward(kind, key, 0, call);
        None
    }
}

pub(in crate::grain) struct ClientTarget {
    pub(super) members: Arc<Members>,
    /// Set for a foreign home, if this node's store could have the grain.
    pub(super) held: Option<Arc<HeldCalls>>,
    pub(super) kind: KindId,
    pub(super) key: Result<Vec<u8>, KeyError>,
    pub(super) path: ActorPath,
    pub(super) is_durable: bool,
    pub(super) request: RequestLink,
}

impl ClientTarget {
    pub(in crate::grain) fn grain<G: Callee>(
        members: Arc<Members>,
        held: Option<Arc<HeldCalls>>,
        key: G::Key,
        request: RequestLink,
    ) -> ActorRef<G::Messages> {
        ActorRef::from_target(Self::new(
            members,
            held,
            &KeyOf::<G>(key),
            G::IS_DURABLE,
            request,
        ))
    }

    fn new(
        members: Arc<Members>,
        held: Option<Arc<HeldCalls>>,
        key: &dyn AnyKey,
        is_durable: bool,
        request: RequestLink,
    ) -> Arc<Self> {
        Arc::new(Self {
            members,
            held,
            kind: key.kind().kind_id(),
            key: key.encode().map(|key| key.as_slice().to_vec()),
            path: key.path(),
            is_durable,
            request,
        })
    }

    fn target<'a>(&self, key: &'a [u8]) -> Target<'a> {
        Target::Grain {
            kind: self.kind,
            key,
            hops: 0,
            is_accepted: false,
        }
    }

    fn route(&self) -> Option<(SocketAddr, Target<'_>)> {
        let key = self.key.as_ref().ok()?;
        Some((self.members.route(self.kind, key)?, self.target(key)))
    }

    fn is_routed_to(&self, member: SocketAddr) -> bool {
        self.route().is_some_and(|(to, _)| to == member)
    }

    /// Returns the kind and key by which this node's own cluster knows the target.
    fn local_name(&self) -> Option<(KindId, Vec<u8>)> {
        let key = self.key.as_ref().ok()?;
        Some(match &self.members.datacenter {
            Some(datacenter) => (QUALIFIED, qualify(datacenter, self.kind, key)),
            None => (self.kind, key.clone()),
        })
    }

    fn pace(&self) -> Option<BoxFuture<'static, ()>> {
        if let Some(flushed) = self.held.as_ref().and_then(HeldCalls::pace) {
            return Some(flushed);
        }
        let (to, target) = self.route()?;
        self.members.remote.pace(to, target)
    }

    fn identity(&self) -> u64 {
        self.local_name()
            .map_or(0, |(kind, key)| hash_of(kind, &key))
    }

    fn address(&self) -> Option<Address> {
        let (kind, key) = self.local_name()?;
        Some(Address::Grain { kind, key })
    }

    fn send(&self, message: &mut dyn AnyMessage) -> Result<(), SendFault> {
        let _request = self.request.enter();
        let members = &self.members;
        let key = self.key.as_ref().map_err(|error| *error)?;
        if let Some(held) = &self.held
            && held.hold(members, key, message)?
        {
            return Ok(());
        }
        members.routed(self.kind, key, |to| {
            members
                .remote
                .send_routed(to?, self.target(key), message, &members.reroute)
        })
    }

    /// Boxed, because an `async fn` would be compiled in the crate that awaits it.
    fn send_waiting<'a>(
        &'a self,
        message: &'a mut dyn AnyMessage,
    ) -> BoxFuture<'a, Result<(), SendFault>> {
        Box::pin(async move {
            let remote = &self.members.remote;
            while let Some((to, target)) = self.route() {
                // The wait is for one member, so it must start over if the route has changed.
                let mut send = || match self.send(message) {
                    Err(fault) if fault.is_full() && !self.is_routed_to(to) => {
                        Err(SendFault::GrainMoving)
                    }
                    done => done,
                };
                match remote.with_backpressure(to, target, &mut send).await {
                    Err(SendFault::GrainMoving) => {}
                    Err(SendFault::MailboxFull) if self.held.is_some() => {
                        time::sleep(RETRY_INTERVAL).await;
                    }
                    done => return done,
                }
            }
            self.send(message)
        })
    }

    fn locator(&self, protocol: WireName) -> Option<Arc<dyn Relocatable>> {
        let kind = self.kind;
        let key = self.key.clone().ok()?;
        let members = Arc::clone(&self.members);
        let held = self.held.clone();
        Some(Arc::new(Locator {
            system: members.remote.system().clone(),
            path: self.path.clone(),
            protocol: (kind == NAMED).then_some(protocol.text),
            send: Box::new(move |call| members.forward_after(held.as_ref(), kind, &key, 0, call)),
        }))
    }
}

impl ClientTarget {
    #[cfg_attr(
        not(feature = "persistence"),
        allow(clippy::unnecessary_wraps, clippy::unused_self)
    )]
    fn prepare<P: WireProtocol + Send>(&self, message: P) -> Result<P, Unsent<P>> {
        #[cfg(feature = "persistence")]
        if self.is_durable {
            return crate::system::keyed_call::with_request_key(message, self);
        }
        Ok(message)
    }
}

impl<P: WireProtocol + Send> RefTarget<P> for ClientTarget {
    fn deliver(&self, message: P) -> Result<(), Unsent<P>> {
        let mut message = Some(self.prepare(message)?);
        with_message(self.send(&mut message), &mut message)
    }

    fn deliver_waiting(&self, message: P) -> Waiting<'_, P> {
        let prepared = self.prepare(message);
        Box::pin(async move {
            let mut message = Some(prepared?);
            with_message(self.send_waiting(&mut message).await, &mut message)
        })
    }

    fn pace(&self) -> Option<BoxFuture<'static, ()>> {
        Self::pace(self)
    }

    fn unlinked(&self) -> Option<ActorRef<P>> {
        if !self.request.is_set() {
            return None;
        }
        Some(ActorRef::<P>::from_target(Arc::new(Self {
            members: Arc::clone(&self.members),
            held: self.held.clone(),
            kind: self.kind,
            key: self.key.clone(),
            path: self.path.clone(),
            is_durable: self.is_durable,
            request: RequestLink::default(),
        })))
    }

    fn has_admission_control(&self) -> bool {
        self.is_durable
    }

    fn path(&self) -> ActorPath {
        self.path.clone()
    }

    fn identity(&self) -> u64 {
        Self::identity(self)
    }

    fn address(&self) -> Option<Address> {
        Self::address(self)
    }

    fn home(&self) -> Option<Arc<dyn Any + Send + Sync>> {
        Some(self.members.remote.system().home())
    }

    fn stop(&self, how: StopKind) {
        if let Ok(key) = &self.key {
            let held = self.held.as_ref();
            self.members
                .forward_after(held, self.kind, key, 0, stop_call(how));
        }
    }

    fn relocatable(&self) -> Option<Arc<dyn Relocatable>> {
        self.locator(P::name())
    }
}
