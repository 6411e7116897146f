//! The target of a grain reference in a client.

use std::any::Any;
use std::net::SocketAddr;
use std::sync::{Arc, Weak};

use futures_core::future::BoxFuture;

use super::Members;
use crate::actor::refs::address::Address;
use crate::actor::{
    ActorPath, InboundCall, RefTarget, SendFault, StopKind, Unsent, Waiting, WireProtocol,
};
use crate::grain::router::{grain, refuse_stranger};
use crate::remote::{InboundGrain, NodeId, Reroute, Target, hash_of, stop_call};
use crate::wire::{KeyBytes, KeyError};

/// Gives grain references and remoting access to the client's members.
pub(in crate::grain) struct Gateway(pub(in crate::grain) Weak<Members>);

impl Reroute for Gateway {
    fn route(&self, kind: u64, key: &[u8]) -> Option<SocketAddr> {
        Some(self.0.upgrade()?.route(kind, key))
    }
}

impl InboundGrain for Gateway {
    fn next_hop(&self, kind: u64, key: &[u8]) -> Option<SocketAddr> {
        self.route(kind, key)
    }

    /// Sends a call that was made through a protocol reference.
    fn call(&self, from: NodeId, kind: u64, key: &[u8], call: InboundCall) -> Option<InboundCall> {
        let members = self
            .0
            .upgrade()
            .filter(|members| members.remote.node() == from)?;
        let send = |to| members.remote.send_serialized(to, kind, key, call);
        let (fault, call) = members.routed(kind, key, send).err()?;
        refuse_stranger(members.remote.system(), kind, key, fault, call);
        None
    }
}

pub(in crate::grain) struct ClientTarget {
    pub(in crate::grain) members: Arc<Members>,
    pub(in crate::grain) kind: u64,
    pub(in crate::grain) key: Result<KeyBytes, KeyError>,
    pub(in crate::grain) path: ActorPath,
}

impl ClientTarget {
    fn route(&self) -> Result<(SocketAddr, Target<'_>), KeyError> {
        let key = self.key.as_ref().map_err(|error| *error)?;
        Ok((
            self.members.route(self.kind, key.as_slice()),
            grain(self.kind, key),
        ))
    }

    fn is_routed_to(&self, member: SocketAddr) -> bool {
        self.route().is_ok_and(|(to, _)| to == member)
    }
}

impl<P: WireProtocol + Send> RefTarget<P> for ClientTarget {
    fn deliver(&self, message: P) -> Result<(), Unsent<P>> {
        match &self.key {
            Ok(key) => self.members.routed(self.kind, key.as_slice(), |to| {
                self.members.remote.send(to, grain(self.kind, key), message)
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
                let (Ok((to, target)), remote) = (self.route(), &self.members.remote) else {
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
                match remote.when_room(to, target, message, send).await {
                    Err(unsent) if unsent.fault == SendFault::GrainMoving => {
                        message = unsent.message
                    }
                    done => return done,
                }
            }
        })
    }

    fn pace(&self) -> Option<BoxFuture<'static, ()>> {
        let (to, target) = self.route().ok()?;
        self.members.remote.pace(to, target)
    }

    fn path(&self) -> ActorPath {
        self.path.clone()
    }

    fn identity(&self) -> u64 {
        self.key
            .as_ref()
            .map_or(0, |key| hash_of(self.kind, key.as_slice()))
    }

    fn address(&self) -> Option<Address> {
        Some(Address::Grain {
            kind: self.kind,
            key: self.key.as_ref().ok()?.as_slice().to_vec(),
        })
    }

    fn home(&self) -> Option<Arc<dyn Any + Send + Sync>> {
        Some(self.members.remote.system().home())
    }

    fn stop(&self, how: StopKind) {
        if let Ok(key) = &self.key {
            let (remote, key) = (&self.members.remote, key.as_slice());
            let stop = |to| remote.send_serialized(to, self.kind, key, stop_call(how));
            let _ = self.members.routed(self.kind, key, stop);
        }
    }
}
