//! The target of a reference to a remote actor.

use std::any::Any;
use std::fmt;
use std::marker::PhantomData;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use futures_core::future::BoxFuture;

use crate::actor::call::timeouts::Timeouts;
use crate::actor::cell::message::{take, with_message, without_message};
use crate::actor::refs::address::Address;
use crate::actor::refs::target::{Command, OptionsSource};
use crate::actor::{ActorPath, RefTarget, StopKind, StopReason, Terminated, Unsent, WireProtocol};
use crate::remote::call::outbound::{Target, send};
use crate::remote::compat::method_map::MethodMap;
use crate::remote::ops::Manage;
use crate::remote::peer::Peer;
use crate::remote::proto::frame::{Header, Kind, frame};
use crate::remote::{NodeId, Remote};
use crate::wire::{AlignedBuffer, stable_id};

/// An actor on another node.
pub(crate) struct RemoteActor<P> {
    pub(crate) peer: Arc<Peer>,
    pub(crate) node: NodeId,
    pub(crate) uid: u64,
    pub(crate) path: ActorPath,
    pub(crate) method_map: MethodMap,
    /// Default timeouts, for an actor known only through a protocol.
    pub(crate) timeouts: Timeouts,
    /// Set once a watch has learned that the actor has terminated.
    pub(crate) has_ended: Arc<AtomicBool>,
    pub(crate) protocol: PhantomData<fn(P)>,
}

impl<P> fmt::Debug for RemoteActor<P> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(
            f,
            "RemoteActor({}#{} on {})",
            self.path, self.uid, self.node
        )
    }
}

impl<P: WireProtocol> RefTarget<P> for RemoteActor<P> {
    fn deliver(&self, message: P) -> Result<(), Unsent<P>> {
        let target = Target::Actor {
            uid: self.uid,
            incarnation: self.node.incarnation,
        };
        send(&self.peer, target, &self.method_map, message, None)
    }

    fn deliver_waiting(&self, message: P) -> crate::actor::Waiting<'_, P>
    where
        P: Send,
    {
        Box::pin(async move {
            let mut message = Some(message);
            let mut send = || without_message(self.deliver(take(&mut message)), &mut message);
            let sent = self.peer.with_backpressure(self.uid, &mut send).await;
            with_message(sent, &mut message)
        })
    }

    fn path(&self) -> ActorPath {
        self.path.clone()
    }

    fn identity(&self) -> u64 {
        stable_id(&format!("{}/{}", self.node, self.uid))
    }

    fn address(&self) -> Option<Address> {
        Some(Address::Actor {
            node: self.node.addr,
            run: self.node.incarnation,
            uid: self.uid,
            path: self.path.to_string(),
        })
    }

    fn options_source(&self) -> OptionsSource<'_, P> {
        OptionsSource::Within(&self.timeouts)
    }

    fn timeouts(&self) -> Timeouts {
        self.timeouts.clone()
    }

    fn watch_remote(&self) -> Option<BoxFuture<'static, Terminated>> {
        let ended = crate::remote::call::watch::watch(Arc::clone(&self.peer), self.node, self.uid);
        let path = self.path();
        let uid = self.identity();
        let has_ended = Arc::clone(&self.has_ended);
        Some(Box::pin(async move {
            let reason = ended.await;
            // The node may only be unreachable, and a refusal says nothing about the actor.
            if !matches!(reason, StopReason::NodeLost | StopReason::WatchRefused) {
                has_ended.store(true, Ordering::Relaxed);
            }
            Terminated::new(path, uid, reason, None)
        }))
    }

    fn is_stopped(&self) -> bool {
        self.has_ended.load(Ordering::Relaxed)
    }

    fn pace(&self) -> Option<BoxFuture<'static, ()>> {
        self.peer.pace(self.uid)
    }

    fn reconnected(&self) -> Option<BoxFuture<'static, bool>> {
        Some(Box::pin(crate::remote::call::watch::reconnected(
            Arc::clone(&self.peer),
            self.node,
        )))
    }

    fn command(&self, command: Command) -> bool {
        if let Some(core) = self.peer.core.upgrade() {
            drop(Remote::of_core(core).request(
                self.node.addr,
                &Manage {
                    node: self.node,
                    uid: self.uid,
                    command,
                },
            ));
        }
        true
    }

    fn home(&self) -> Option<Arc<dyn Any + Send + Sync>> {
        self.peer.home()
    }

    fn stop(&self, how: StopKind) {
        let code = how.code();
        let header = Header {
            target: self.uid,
            incarnation: self.node.incarnation,
            code,
            ..Header::new(Kind::Stop)
        };
        let mut buffer = AlignedBuffer::new();
        buffer.extend_from_slice(&frame(header, &[], &[]));
        // The request is dropped if this node has shut down.
        let _ = self.peer.request(Some(self.uid), &mut buffer, None);
    }
}
