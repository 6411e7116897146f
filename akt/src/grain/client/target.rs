//! The target of a reference to a grain or named actor in a cluster that this node is not part of.

use std::any::Any;
use std::net::SocketAddr;
use std::sync::{Arc, Weak};

use futures_core::future::BoxFuture;

use super::Members;
use crate::actor::refs::address::Address;
use crate::actor::{
    ActorPath, ActorRef, InboundCall, RefTarget, SendFault, StopKind, Terminated, Unsent, Waiting,
    WireProtocol,
};
use crate::grain::named::watch_name;
use crate::grain::spec::{Grain, kind_of, path_of_key};
use crate::remote::{
    InboundGrain, NAMED, NodeId, QUALIFIED, Reroute, Target, hash_of, qualify, stop_call,
};
use crate::wire::{KeyBytes, KeyError, KindId};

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

#[derive(Clone)]
pub(in crate::grain) struct ClientTarget {
    pub(super) members: Arc<Members>,
    pub(super) kind: KindId,
    pub(super) key: Result<Vec<u8>, KeyError>,
    pub(super) path: ActorPath,
    pub(super) is_durable: bool,
}

impl ClientTarget {
    pub(in crate::grain) fn grain<G: Grain>(
        members: Arc<Members>,
        key: &G::Key,
    ) -> ActorRef<G::Protocol> {
        ActorRef::from_target(Arc::new(Self {
            members,
            kind: kind_of::<G>().kind_id(),
            key: KeyBytes::of(key).map(|key| key.as_slice().to_vec()),
            path: path_of_key::<G>(key),
            is_durable: G::DURABILITY.is_some(),
        }))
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
}

impl<P: WireProtocol + Send> RefTarget<P> for ClientTarget {
    fn deliver(&self, message: P) -> Result<(), Unsent<P>> {
        let members = &self.members;
        match &self.key {
            Ok(key) => members.routed(self.kind, key, |to| match to {
                Ok(to) => {
                    members
                        .remote
                        .send_routed(to, self.target(key), message, &members.reroute)
                }
                Err(fault) => Err(Unsent { fault, message }),
            }),
            Err(error) => Err(Unsent {
                fault: (*error).into(),
                message,
            }),
        }
    }

    fn deliver_waiting(&self, mut message: P) -> Waiting<'_, P> {
        Box::pin(async move {
            loop {
                let (Some((to, target)), remote) = (self.route(), &self.members.remote) else {
                    return self.deliver(message);
                };
                // The wait is for one member, so it must start over if the route has changed.
                let send = |message| match self.deliver(message) {
                    Err(unsent) if unsent.fault.is_full() && !self.is_routed_to(to) => {
                        Err(Unsent {
                            fault: SendFault::GrainMoving,
                            ..unsent
                        })
                    }
                    done => done,
                };
                match remote.with_backpressure(to, target, message, send).await {
                    Err(unsent) if unsent.fault == SendFault::GrainMoving => {
                        message = unsent.message
                    }
                    done => return done,
                }
            }
        })
    }

    fn pace(&self) -> Option<BoxFuture<'static, ()>> {
        let (to, target) = self.route()?;
        self.members.remote.pace(to, target)
    }

    fn has_admission_control(&self) -> bool {
        self.is_durable
    }

    fn path(&self) -> ActorPath {
        self.path.clone()
    }

    fn identity(&self) -> u64 {
        self.local_name()
            .map_or(0, |(kind, key)| hash_of(kind, &key))
    }

    fn address(&self) -> Option<Address> {
        let (kind, key) = self.local_name()?;
        Some(Address::Grain { kind, key })
    }

    fn home(&self) -> Option<Arc<dyn Any + Send + Sync>> {
        Some(self.members.remote.system().home())
    }

    fn stop(&self, how: StopKind) {
        if let Ok(key) = &self.key {
            self.members.forward(self.kind, key, 0, stop_call(how));
        }
    }

    fn watch_remote(&self) -> Option<BoxFuture<'static, Terminated>> {
        (self.kind == NAMED).then(|| watch_name::<P>(ActorRef::from_target(Arc::new(self.clone()))))
    }
}
