//! The handle of remoting: look actors up, look at it, end it.

use std::fmt;
use std::marker::PhantomData;
use std::net::SocketAddr;
use std::pin::Pin;
use std::sync::Arc;
use std::time::Duration;

use crate::actor::call::timeouts::Told;
use crate::actor::protocol::facet::remote_protocols;
use crate::actor::{ActorRef, AskFault, InboundCall, RemoteFacet, SendFault, Unsent, WireProtocol};
use crate::base::{limits, time};
use crate::remote::call::error_code::fault_of;
use crate::remote::call::outbound::{self, RemoteActor, Target};
use crate::remote::core::{Core, InboundGrain};
use crate::remote::gossip::GossipPort;
use crate::remote::proto::association::AskFailure;
use crate::remote::proto::frame::{Frame, Header, Kind, frame};
use crate::remote::proto::protocols::Found;
use crate::remote::{LookupError, NodeId, RemoteBuilder, RemoteStats};
use crate::system::ActorSystem;

/// Remoting of one actor system: references to actors on other nodes, and theirs to ours.
///
/// Cheap to clone; all clones are one node. Connections are made when they are needed and made again when they are lost.
/// It runs until [`shutdown`](Self::shutdown), which the shutdown of the system calls, also when all handles are dropped.
///
/// # Ordering
/// Messages from one node to one actor arrive in the order in which they were sent, or not at all.
///
/// # Delivery
/// A tell arrives at most once. An ask that fails says whether the message may have arrived: see
/// [`AskError::not_delivered`](crate::actor::AskError::not_delivered).
#[derive(Clone)]
pub struct Remote {
    pub(super) core: Arc<Core>,
}

impl fmt::Debug for Remote {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Remote")
            .field("node", &self.core.id)
            .finish_non_exhaustive()
    }
}

/// What [`Remote::lookup`] returns: a future of the reference.
pub type Lookup<'a, R> = Pin<Box<dyn Future<Output = Result<R, LookupError>> + Send + 'a>>;

impl Remote {
    /// Begins to configure remoting. [`bind`](RemoteBuilder::bind) and [`identity`](RemoteBuilder::identity) are needed.
    pub fn builder() -> RemoteBuilder {
        RemoteBuilder::new()
    }

    /// The address that other nodes reach this one at.
    #[must_use]
    pub fn local_addr(&self) -> SocketAddr {
        self.core.id.addr
    }

    /// This node.
    #[must_use]
    pub fn node(&self) -> NodeId {
        self.core.id
    }

    /// A reference to an actor on another node, by its name or path: `lookup::<Account>(…)`, or `lookup::<dyn Ledger>(…)` for any
    /// actor that implements a `#[protocol(remote)]`. The latter needs nothing but the crate with the protocol.
    ///
    /// The reference is to that incarnation of the actor: once it has stopped, asks fail with
    /// [`Stopped`](crate::actor::AskError::Stopped) or `NoSuchActor`; look it up again then.
    ///
    /// When the two nodes run different versions of the actor, messages whose types differ travel by the names of their parts.
    /// Calls of what cannot be read so fail with [`Incompatible`](crate::actor::AskError::Incompatible), and calls of methods that
    /// are not there with [`Refused`](crate::actor::AskError::Refused), of which a warning tells.
    ///
    /// # Errors
    /// [`LookupError`]: there is no such actor, it is something else, it has no method of the same name, or its node cannot be reached.
    ///
    /// # Cancellation
    /// Dropping the future gives the lookup up; nothing else is lost.
    // Of an async function rustc says three times that a bound does not hold: at the type, at the call, and at its `await`.
    pub fn lookup<'a, A>(&'a self, addr: SocketAddr, name: &'a str) -> Lookup<'a, A::Ref>
    where
        A: RemoteFacet + ?Sized,
    {
        Box::pin(async move {
            let found = self.find::<A::Protocol>(addr, name).await;
            found.map(A::reference)
        })
    }

    async fn find<P: WireProtocol>(
        &self,
        addr: SocketAddr,
        name: &str,
    ) -> Result<ActorRef<P>, LookupError> {
        let peer = self.core.peer(addr);
        let header = Header {
            target: P::name().id,
            ..Header::new(Kind::Lookup)
        };
        let answer = peer.control(&frame(header, name.as_bytes(), &[])).await;
        let (node, found) = match answer {
            Ok(Ok(answer)) => answer,
            Ok(Err(failure)) => return Err(unreachable(addr, failure)),
            Err(_) => {
                return Err(LookupError::Unreachable {
                    addr,
                    why: "this node is shutting down".into(),
                });
            }
        };
        if found.header.kind != Kind::Found {
            return Err(not_found(addr, name, &found));
        }
        let uid = found.header.target;
        let Some(found) = Found::decode(found.body()) else {
            return Err(LookupError::Unreachable {
                addr,
                why: "the answer to the lookup cannot be read; run the same version on both nodes"
                    .into(),
            });
        };
        let method_map = self.core.method_map::<P>(&peer, &found)?;
        Ok(ActorRef::from_target(Arc::new(RemoteActor {
            peer,
            node,
            uid,
            method_map,
            timeouts: Told(found.timeouts).of(P::methods),
            path: crate::actor::ActorPath::new(found.path),
            protocol: PhantomData,
        })))
    }

    /// Measures a round trip to another node through its control lane, connecting first if need be.
    ///
    /// # Errors
    /// [`LookupError::Unreachable`] or [`LookupError::Refused`].
    pub async fn ping(&self, addr: SocketAddr) -> Result<Duration, LookupError> {
        let begin = time::now();
        match self
            .core
            .peer(addr)
            .control(&frame(Header::new(Kind::Ping), &[], &[]))
            .await
        {
            Ok(Ok(_)) => Ok(begin.elapsed()),
            Ok(Err(failure)) => Err(unreachable(addr, failure)),
            Err(_) => Err(LookupError::Unreachable {
                addr,
                why: "this node is shutting down".into(),
            }),
        }
    }

    /// What was counted since the start.
    #[must_use]
    pub fn stats(&self) -> RemoteStats {
        let core = &self.core;
        core.stats.snapshot(core.connections(), core.peers())
    }

    /// Ends remoting: nothing is accepted any more, what is queued is flushed, peers are told, the socket is closed.
    /// Takes at most 2 × [`REMOTE_FLUSH_TIMEOUT`](limits::REMOTE_FLUSH_TIMEOUT); what is not flushed by then is lost. Asks that still wait fail.
    ///
    /// # Cancellation
    /// The end goes on when the future is dropped, but may flush less.
    pub async fn shutdown(&self) {
        self.core.shutdown().await;
    }

    // ---- for the floors above

    /// The system that is reached through this.
    #[cfg(feature = "cluster")]
    pub(crate) fn system(&self) -> &ActorSystem {
        self.core.system()
    }

    /// The cluster that the node belongs to.
    #[cfg(feature = "cluster")]
    pub(crate) fn cluster_id(&self) -> &str {
        self.core.cluster_id()
    }

    /// Sends a message to an actor or grain on another node. Never waits: it is queued while the node is being connected.
    pub(crate) fn send<P: WireProtocol>(
        &self,
        to: SocketAddr,
        target: Target<'_>,
        message: P,
    ) -> Result<(), Unsent<P>> {
        let peer = self.core.peer(to);
        let method_map = self.core.announced::<P>(&peer);
        outbound::send(&peer, target, &method_map, message)
    }

    /// Retries `send` whenever the queue to that node has capacity.
    #[cfg(feature = "cluster")]
    pub(crate) async fn when_room<P>(
        &self,
        to: SocketAddr,
        message: P,
        send: impl Fn(P) -> Result<(), Unsent<P>>,
    ) -> Result<(), Unsent<P>> {
        self.core.peer(to).when_room(message, send).await
    }

    /// Returns `true` if the operating system chose the port.
    pub(crate) fn is_ephemeral(&self) -> bool {
        self.core.options.is_ephemeral
    }

    /// Passes a call to a grain on as it is; its answer is relayed.
    ///
    /// # Errors
    /// Gives the call back with the reason why it cannot be passed on.
    pub(crate) fn forward(
        &self,
        to: SocketAddr,
        kind: u64,
        key: &[u8],
        call: InboundCall,
    ) -> Result<(), (SendFault, InboundCall)> {
        let hops = call.hops;
        if hops >= limits::REMOTE_HOPS {
            let why =
                "the nodes disagree about the owner of the grain and passed the call on too often";
            return Err((SendFault::Unreachable(why.into()), call));
        }
        outbound::forward(
            &self.core.peer(to),
            Target::Grain {
                kind,
                key,
                hops: hops + 1,
            },
            call,
        )
    }

    /// Sends a local call that is already serialized. Unlike forwarding, this counts no hop.
    pub(crate) fn send_serialized(
        &self,
        to: SocketAddr,
        kind: u64,
        key: &[u8],
        call: InboundCall,
    ) -> Result<(), (SendFault, InboundCall)> {
        outbound::forward(
            &self.core.peer(to),
            Target::Grain { kind, key, hops: 0 },
            call,
        )
    }

    /// Tells all peers, now and later, that this node serves actors with the messages `P`.
    pub(crate) fn serve<P: WireProtocol>(&self) {
        self.core.serve(P::name().text, P::methods);
        self.core.serve_protocols(remote_protocols::<P>());
    }

    /// Sets who takes calls to grains; the first one stays.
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
            why: "no answer came in time".into(),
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
        other => LookupError::Unreachable {
            addr,
            why: other.to_string().into(),
        },
    }
}
