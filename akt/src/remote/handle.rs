//! The public remoting handle: lookups, metrics and shutdown.

use std::fmt;
use std::marker::PhantomData;
use std::net::SocketAddr;
use std::pin::Pin;
use std::sync::Arc;
use std::time::Duration;

use futures_core::future::BoxFuture;

use crate::actor::call::request_attempt::RequestLink;
use crate::actor::call::timeouts::Told;
use crate::actor::cell::message::AnyMessage;
use crate::actor::protocol::facet::remote_protocols;
use crate::actor::{ActorRef, AskFault, InboundCall, RemoteFacet, SendFault, WireProtocol};
use crate::base::{limits, time};
use crate::remote::call::error_code::fault_of;
use crate::remote::call::outbound;
use crate::remote::call::outbound::Target;
use crate::remote::core::{Core, InboundGrain};
use crate::remote::gossip::GossipPort;
use crate::remote::proto::association::AskFailure;
use crate::remote::proto::frame::{Frame, Header, Kind, frame};
use crate::remote::proto::protocols::Found;
use crate::remote::refs::target::RemoteActor;
use crate::remote::{LookupError, NodeId, RemoteBuilder, RemoteStats};
use crate::system::ActorSystem;
use crate::wire::KindId;

/// A handle to an actor system's remoting, which connects its actors to other nodes.
///
/// Clones are cheap and share one node. Connections are opened on demand and reopened when lost.
/// Even if all handles are dropped, remoting runs until [`shutdown`](Self::shutdown) is called or
/// the system shuts down.
///
/// # Ordering
/// Messages from one node to one actor may be lost, but are never reordered.
///
/// # Delivery
/// A tell is delivered at most once. If an ask fails,
/// [`AskError::not_delivered`](crate::actor::AskError::not_delivered) reports whether the message
/// is known not to have arrived.
#[derive(Clone)]
pub struct Remote {
    pub(super) core: Arc<Core>,
    link: RequestLink,
}

impl fmt::Debug for Remote {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Remote")
            .field("node", &self.core.id)
            .finish_non_exhaustive()
    }
}

/// The future returned by [`Remote::lookup`].
pub type Lookup<'a, R> = Pin<Box<dyn Future<Output = Result<R, LookupError>> + Send + 'a>>;

impl Remote {
    /// Returns a builder. [`bind`](RemoteBuilder::bind) and [`identity`](RemoteBuilder::identity)
    /// are required.
    pub fn builder() -> RemoteBuilder {
        RemoteBuilder::new()
    }

    pub(super) fn of_core(core: Arc<Core>) -> Self {
        let link = RequestLink::default();
        Self { core, link }
    }

    /// Returns a handle whose lookups and spawns are linked to an HTTP request.
    #[cfg(feature = "cluster")]
    pub(crate) fn linked_to(&self, link: RequestLink) -> Self {
        let core = Arc::clone(&self.core);
        Self { core, link }
    }

    /// Returns the link of a reference that is made now.
    pub(super) fn request_link(&self) -> RequestLink {
        self.link.for_reference()
    }

    /// Returns this node's advertised address.
    #[must_use]
    pub fn local_addr(&self) -> SocketAddr {
        self.core.id.addr
    }

    /// Returns this node's ID.
    #[must_use]
    pub fn node(&self) -> NodeId {
        self.core.id
    }

    /// Looks up an actor on another node by name or path.
    ///
    /// Use `lookup::<Account>(…)` for an actor type, or `lookup::<dyn Ledger>(…)` for any actor
    /// that implements a `#[protocol(remote)]`. The latter needs only the crate that defines the
    /// protocol.
    ///
    /// The reference points to one incarnation of the actor. After it stops, asks fail with
    /// [`Stopped`](crate::actor::AskError::Stopped) or `NoSuchActor`, and you must look it up
    /// again.
    ///
    /// If the nodes run different versions of the actor, messages whose types differ are serialized
    /// by field name. Calls that still cannot be deserialized fail with
    /// [`Incompatible`](crate::actor::AskError::Incompatible). Missing methods are logged as a
    /// warning, and calls to them fail with [`UnknownHandler`](crate::actor::SendFault::UnknownHandler).
    ///
    /// # Errors
    /// Returns [`LookupError`] if the actor does not exist, has a different type or has no matching
    /// method, or if its node is unreachable.
    ///
    /// # Cancellation
    /// Dropping the future cancels only the lookup.
    // Not an `async fn`, for which rustc reports an unsatisfied bound three times: at the type, the
    // call and the `await`.
    pub fn lookup<'a, A>(&'a self, addr: SocketAddr, name: &'a str) -> Lookup<'a, A::Ref>
    where
        A: RemoteFacet + ?Sized,
    {
        self.lookup_for::<A>(self.request_link(), addr, name)
    }

    /// Like [`lookup`](Self::lookup), and links the reference to `request`.
    pub(crate) fn lookup_for<'a, A>(
        &'a self,
        request: RequestLink,
        addr: SocketAddr,
        name: &'a str,
    ) -> Lookup<'a, A::Ref>
    where
        A: RemoteFacet + ?Sized,
    {
        Box::pin(async move {
            let found = self.find::<A::Protocol>(addr, name).await;
            found.map(|actor| A::reference(actor.linked_to(request)))
        })
    }

    async fn find<P: WireProtocol>(
        &self,
        addr: SocketAddr,
        name: &str,
    ) -> Result<ActorRef<P>, LookupError> {
        let header = Header {
            target: P::name().id,
            ..Header::new(Kind::Lookup)
        };
        let answer = self
            .core
            .request(addr, None, frame(header, name.as_bytes(), &[]))
            .await;
        let (node, found) = answer.map_err(|failure| unreachable(addr, failure))?;
        if found.header.kind != Kind::Found {
            return Err(not_found(addr, name, &found));
        }
        let uid = found.header.target;
        let Some(found) = Found::decode(found.body()) else {
            return Err(LookupError::Unreachable {
                addr,
                why: "malformed lookup reply; run the same version on both nodes".into(),
            });
        };
        self.reference(node, uid, found)
    }

    pub(super) fn reference<P: WireProtocol>(
        &self,
        node: NodeId,
        uid: u64,
        found: Found,
    ) -> Result<ActorRef<P>, LookupError> {
        let peer = self.core.peer(node.addr);
        let method_map = self
            .core
            .method_map(&peer, &found, P::name(), &P::methods())?;
        Ok(ActorRef::from_target(Arc::new(RemoteActor {
            peer,
            node,
            uid,
            method_map,
            timeouts: Told(found.timeouts).of(P::methods),
            path: crate::actor::ActorPath::new(found.path),
            has_ended: Arc::default(),
            protocol: PhantomData,
        })))
    }

    /// Measures the round-trip time to a node over the control lane, connecting first if necessary.
    ///
    /// # Errors
    /// Returns [`LookupError::Unreachable`] or [`LookupError::Refused`].
    pub async fn ping(&self, addr: SocketAddr) -> Result<Duration, LookupError> {
        let begin = time::now();
        let pong = self
            .core
            .request(addr, None, frame(Header::new(Kind::Ping), &[], &[]))
            .await;
        pong.map(|_| begin.elapsed())
            .map_err(|failure| unreachable(addr, failure))
    }

    /// Returns a snapshot of the remoting metrics.
    #[must_use]
    pub fn stats(&self) -> RemoteStats {
        self.core.snapshot()
    }

    /// Shuts down remoting: rejects new messages, flushes queues, notifies peers and closes the
    /// socket.
    ///
    /// Takes at most 9 seconds. Messages that are not flushed within 3 seconds
    /// are lost, and pending asks fail.
    ///
    /// # Cancellation
    /// Shutdown continues if the future is dropped, but may flush fewer messages.
    pub async fn shutdown(&self) {
        self.core.shutdown().await;
    }

    // ---- for higher layers

    /// Returns this node's actor system.
    #[cfg(feature = "cluster")]
    pub(crate) fn system(&self) -> &ActorSystem {
        self.core.system()
    }

    /// The cluster that the node belongs to.
    #[cfg(feature = "cluster")]
    pub(crate) fn cluster_id(&self) -> &str {
        self.core.cluster_id()
    }

    /// Sends a message to an actor or grain on another node. Never waits: it is queued while the
    /// node is being connected.
    pub(crate) fn send(
        &self,
        to: SocketAddr,
        target: Target<'_>,
        message: &mut dyn AnyMessage,
    ) -> Result<(), SendFault> {
        let peer = self.core.peer(to);
        let method_map = self.core.announced(&peer, message);
        outbound::send_erased(&peer, target, &method_map, message, None)
    }

    /// Retries `send` whenever the queue to that node has capacity.
    #[cfg(feature = "cluster")]
    pub(crate) async fn with_backpressure(
        &self,
        to: SocketAddr,
        target: Target<'_>,
        send: &mut (dyn FnMut() -> Result<(), SendFault> + Send),
    ) -> Result<(), SendFault> {
        self.core
            .peer(to)
            .with_backpressure(target.lane_key(), send)
            .await
    }

    /// Checks whether a call to `target` on that node would be accepted now.
    #[cfg(feature = "cluster")]
    pub(crate) fn admit(&self, to: SocketAddr, target: Target<'_>) -> Result<(), SendFault> {
        self.core.peer(to).admit_to(target.lane_key())
    }

    /// See [`RefTarget::pace`](crate::actor::RefTarget::pace).
    pub(crate) fn pace(
        &self,
        to: SocketAddr,
        target: Target<'_>,
    ) -> Option<BoxFuture<'static, ()>> {
        self.core.peer(to).pace(target.lane_key())
    }

    /// Returns the advertised address of the node that answers at `addr`, if it is connected.
    pub(crate) fn canonical(&self, addr: SocketAddr) -> SocketAddr {
        self.core.canonical(addr).addr
    }

    pub(crate) fn is_connected(&self, addr: SocketAddr) -> bool {
        self.core.peer(addr).is_linked()
    }

    pub(crate) fn ask_timeout(&self) -> Duration {
        self.core.options.ask_timeout
    }

    /// Returns `true` if the operating system chose the port.
    pub(crate) fn is_ephemeral(&self) -> bool {
        self.core.options.is_ephemeral
    }

    /// Returns why the last attempt to connect to `addr` was refused, if it was.
    pub(crate) fn refusal(&self, addr: SocketAddr) -> Option<(super::RefusalReason, Arc<str>)> {
        self.core.canonical(addr).refusal.lock().clone()
    }

    /// Forwards a grain call unchanged and relays the reply.
    ///
    /// # Errors
    /// Returns the call and the reason it could not be forwarded.
    pub(crate) fn forward(
        &self,
        to: SocketAddr,
        kind: KindId,
        key: &[u8],
        call: InboundCall,
    ) -> Result<(), (SendFault, InboundCall)> {
        let hops = call.hops;
        if hops >= limits::REMOTE_HOPS {
            let why =
                "forwarding limit exceeded because the nodes disagree about the owner of the grain";
            return Err((SendFault::Unreachable(why.into()), call));
        }
        outbound::forward(
            &self.core.peer(to),
            Target::Grain {
                kind,
                key,
                hops: hops + 1,
                is_accepted: true,
            },
            call,
            None,
        )
    }

    /// Sends a local call that is already serialized. Unlike forwarding, this counts no hop.
    pub(crate) fn send_serialized(
        &self,
        to: SocketAddr,
        kind: KindId,
        key: &[u8],
        call: InboundCall,
    ) -> Result<(), (SendFault, InboundCall)> {
        outbound::forward(
            &self.core.peer(to),
            Target::Grain {
                kind,
                key,
                hops: 0,
                is_accepted: true,
            },
            call,
            None,
        )
    }

    /// Announces to current and future peers that this node serves `P`.
    pub(crate) fn serve<P: WireProtocol>(&self) {
        self.core.serve(P::name().text, &P::methods);
        self.core.serve_protocols(remote_protocols::<P>());
    }

    /// Sets the handler for grain calls. Only the first call has an effect.
    pub(crate) fn set_grain_handler(&self, handler: Arc<dyn InboundGrain>) {
        self.core.set_grain_handler(handler);
    }

    pub(crate) fn gossip(&self) -> GossipPort {
        GossipPort::new(Arc::clone(&self.core))
    }
}

fn unreachable(addr: SocketAddr, failure: AskFailure) -> LookupError {
    match failure {
        AskFailure::Timeout => LookupError::Unreachable {
            addr,
            why: "request timed out".into(),
        },
        AskFailure::Unreachable { why, .. } => match why.reason {
            Some(reason) => LookupError::Refused {
                addr,
                reason,
                text: why.text,
            },
            None => LookupError::Unreachable {
                addr,
                why: why.text,
            },
        },
    }
}

fn not_found(addr: SocketAddr, name: &str, answer: &Frame) -> LookupError {
    let name = name.to_owned();
    match fault_of(answer) {
        AskFault::NotSent(SendFault::NoSuchActor) => LookupError::NoSuchActor { addr, name },
        AskFault::NotSent(SendFault::NotRemote) => LookupError::NotRemote { addr, name },
        AskFault::NotSent(fault @ SendFault::Unauthorized) => LookupError::Refused {
            addr,
            reason: super::RefusalReason::Unauthorized,
            text: fault.to_string().into(),
        },
        other => LookupError::Unreachable {
            addr,
            why: other.to_string().into(),
        },
    }
}
