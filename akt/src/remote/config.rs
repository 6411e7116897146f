//! Remoting configuration and startup.

use std::fmt;
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use crate::actor::CallInfo;
use crate::base::rng::Rng;
use crate::base::{limits, time};
use crate::remote::authorize::{Authorize, PeerCertificate, Permissions};
use crate::remote::boundary::Boundary;
use crate::remote::call::context::Propagator;
use crate::remote::call::policy::CallPolicy;
use crate::remote::core::Core;
use crate::remote::node_id::client_addr;
use crate::remote::peer::backlog;
use crate::remote::proto::association::Bounds;
use crate::remote::proto::compression::Compression;
use crate::remote::proto::handshake::{Hello, Terms, VERSIONS, format_id};
use crate::remote::quic::endpoint::{QuicEndpoint, Settings};
use crate::remote::refs::actor::CoreExtension;
use crate::remote::{Identity, NodeId, Remote, RemoteError, Transport, dns};
use crate::system::{ActorSystem, Phase};

/// Longest cluster id in bytes.
const CLUSTER_ID_BYTES: usize = 255;
/// The cluster id of nodes that were given none.
const DEFAULT_CLUSTER: &str = "default";

/// Configures remoting.
#[derive(Debug)]
#[must_use = "the builder does nothing until `start` is called"]
pub struct RemoteBuilder {
    bind: Option<String>,
    advertise: Option<String>,
    cluster_id: String,
    identity: Option<Identity>,
    options: Options,
    hooks: Hooks,
    is_client: bool,
}

/// The user's extensions.
pub(crate) struct Hooks {
    pub(super) authorize: Box<Authorize>,
    pub(super) authorize_call: Option<Box<CallPolicy>>,
    pub(super) allows_unchecked_calls: bool,
    /// Set while another member has a policy that this node lacks.
    pub(super) lacks_call_policy: Arc<std::sync::atomic::AtomicBool>,
    pub(super) propagator: Option<Arc<dyn Propagator>>,
    pub(super) boundary: Option<Boundary>,
}

// The builder never calls the hooks, so it stays unwind safe.
impl std::panic::UnwindSafe for Hooks {}
impl std::panic::RefUnwindSafe for Hooks {}

impl fmt::Debug for Hooks {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Hooks").finish_non_exhaustive()
    }
}

impl RemoteBuilder {
    /// Returns `true` if an address to bind or to advertise is set.
    #[cfg(feature = "cluster")]
    pub(crate) fn has_address(&self) -> bool {
        self.bind.is_some() || self.advertise.is_some()
    }

    pub(super) fn new() -> Self {
        Self {
            bind: None,
            advertise: None,
            cluster_id: DEFAULT_CLUSTER.to_owned(),
            identity: None,
            options: Options::default(),
            hooks: Hooks {
                authorize: Box::new(PeerCertificate::default_permissions),
                authorize_call: None,
                allows_unchecked_calls: false,
                lacks_call_policy: Arc::default(),
                propagator: None,
                boundary: None,
            },
            is_client: false,
        }
    }

    /// Sets the address to listen on, as `host:port`. Port 0 selects a free port.
    pub fn bind(mut self, addr: impl ToString) -> Self {
        self.bind = Some(addr.to_string());
        self
    }

    /// Sets the address that other nodes connect to, if it differs from the bound address. Port 0
    /// means the bound port.
    pub fn advertise(mut self, addr: impl ToString) -> Self {
        self.advertise = Some(addr.to_string());
        self
    }

    /// Selects UDP, which is the default, or TCP.
    pub fn transport(mut self, transport: Transport) -> Self {
        self.options.transport = transport;
        self
    }

    /// Sets the cluster ID, 1 to 255 bytes long. Defaults to `default`.
    ///
    /// Nodes with different IDs refuse each other's connections.
    pub fn cluster_id(mut self, id: impl Into<String>) -> Self {
        self.cluster_id = id.into();
        self
    }

    /// Sets the node's TLS certificate and trusted authorities.
    pub fn identity(mut self, identity: Identity) -> Self {
        self.identity = Some(identity);
        self
    }

    /// Sets the maximum size of a sent or received message, in bytes.
    ///
    /// Defaults to 16 MiB and cannot exceed 64 MiB.
    pub fn message_limit(mut self, bytes: usize) -> Self {
        self.options.message_bytes = bytes;
        self
    }

    /// Sets the maximum bytes and frames queued per peer.
    ///
    /// At the limit, tells fail with `Backpressure`, while `send` and asks wait. Defaults to 32 MiB
    /// and 262,144 frames.
    pub fn queue_limit(mut self, bytes: usize, frames: usize) -> Self {
        self.options.queue_bytes = bytes;
        self.options.queue_frames = frames;
        self
    }

    /// Sets the approximate bytes of received calls that may wait in this node's mailboxes.
    ///
    /// One peer can use half of it, and its calls to one actor a sixteenth. Defaults to 1 GiB, and
    /// must be at least 16 MiB.
    ///
    /// At the limit, the node stops reading from each peer that has over 4 MiB waiting. From half of the
    /// peer's or the node's limit, the share of one actor falls to 1 MiB. Each connection also buffers up to
    /// 4 MiB per lane.
    ///
    /// A remote `send` can exceed a bounded mailbox by two flow control windows, which grow from 32 to 65,536
    /// messages while the actor keeps up. `tell` is not paced.
    pub fn backlog_limit(mut self, bytes: usize) -> Self {
        self.options.backlog_bytes = bytes;
        self
    }

    /// Sets the maximum number of pending asks per peer.
    ///
    /// At the limit, tells fail with `Backpressure`, while `send` and asks wait. Defaults to
    /// 262,144.
    pub fn pending_asks(mut self, most: usize) -> Self {
        self.options.pending_asks = most;
        self
    }

    /// Sets the number of ordered lanes per peer, from 1 to 16. Defaults to 4.
    ///
    /// All messages to one actor use the same lane.
    pub fn lanes(mut self, lanes: usize) -> Self {
        self.options.lanes = lanes;
        self
    }

    /// Sets the timeout for remote asks, which is also the default for asks to a grain on this node.
    /// Defaults to 30 seconds.
    ///
    /// [`Call::timeout`](crate::actor::Call::timeout) can shorten this timeout but not extend it.
    ///
    /// The timeout is sent with the ask. The receiving actor skips an expired ask, and its node
    /// counts it in [`asks_late`](crate::remote::RemoteStats::asks_late).
    pub fn ask_timeout(mut self, timeout: Duration) -> Self {
        self.options.ask_timeout = timeout;
        self
    }

    /// Sets the timeout for establishing a connection. Defaults to 3 seconds.
    pub fn dial_timeout(mut self, timeout: Duration) -> Self {
        self.options.dial_timeout = timeout;
        self
    }

    /// Sets the idle timeout after which a connection is considered lost, and the keep-alive
    /// interval.
    ///
    /// Defaults to 5 seconds and 1 second.
    pub fn keep_alive(mut self, idle_timeout: Duration, keep_alive: Duration) -> Self {
        self.options.idle_timeout = idle_timeout;
        self.options.keep_alive = keep_alive;
        self
    }

    /// Compresses outgoing messages. Off by default.
    pub fn compression(mut self, algorithm: Compression) -> Self {
        self.options.compression = Some(algorithm);
        self
    }

    /// Sets the size from which a message or a batch of messages is compressed. Defaults to 1 KiB.
    pub fn compression_threshold(mut self, bytes: usize) -> Self {
        self.options.compression_bytes = bytes;
        self
    }

    /// Decides what each peer may do, when it connects. Defaults to
    /// [`PeerCertificate::default_permissions`].
    pub fn authorize(
        mut self,
        policy: impl Fn(&PeerCertificate) -> Permissions + Send + Sync + 'static,
    ) -> Self {
        self.hooks.authorize = Box::new(policy);
        self
    }

    /// Decides on each call from a client or another datacenter to this node's actors, grains and
    /// sagas. By default, a peer with [`Permissions::CALL`] reaches every remote handler.
    ///
    /// A refused call fails with [`Unauthorized`](crate::actor::SendFault::Unauthorized), and activates
    /// nothing. Calls from members are not checked. The policy must not block, and a panic refuses the
    /// call. While any member has a policy, a member without one refuses all such calls, unless it
    /// [allows unchecked calls](Self::allow_unchecked_calls).
    ///
    /// For a saga, the kind is its `NAME` and the key its ID. Allow only `start`, `signal`, `status`,
    /// `result`, `history`, `control`, `signal_existing` and `result_existing`, as needed; its other handlers
    /// are for akt's own use.
    ///
    /// An index query has the method `indexes/{name}` and an empty key, and reveals the whole index.
    /// `is_active` has the method `akt/is_active`. A listing has `akt/list` and an empty key, and for
    /// actors an empty kind. None of these runs `#[on(call)]`, so for a kind with that hook, they are
    /// refused unless the node has a policy.
    ///
    /// Unknown handlers are refused. A client's call to another datacenter is checked by the member that forwards it,
    /// which must host the kind.
    pub fn authorize_call(
        mut self,
        policy: impl Fn(&CallInfo) -> bool + Send + Sync + 'static,
    ) -> Self {
        self.hooks.authorize_call = Some(Box::new(policy));
        self
    }

    /// Lets a member without [`authorize_call`](Self::authorize_call) serve clients and other datacenters, although
    /// other members have a policy. Use it to add or remove a policy in a rolling deploy.
    ///
    /// To add a policy, first deploy this setting, and then replace it with the policy. To remove one, first
    /// replace it with this setting, and then delete the setting.
    ///
    /// ```
    /// # fn example(remote: akt::remote::RemoteBuilder) -> akt::remote::RemoteBuilder {
    /// remote.allow_unchecked_calls()
    /// # }
    /// ```
    pub fn allow_unchecked_calls(mut self) -> Self {
        self.hooks.allows_unchecked_calls = true;
        self
    }

    /// Replaces the [`W3cPropagator`](crate::remote::W3cPropagator).
    pub fn propagator(mut self, propagator: impl Propagator) -> Self {
        self.hooks.propagator = Some(Arc::new(propagator));
        self
    }

    /// Limits the incoming connections of nodes and of clients, separately. Defaults to 16,384 and
    /// 4,096.
    pub fn max_connections(mut self, nodes: usize, clients: usize) -> Self {
        self.options.max_nodes = nodes;
        self.options.max_clients = clients;
        self
    }

    /// Limits concurrent incoming handshakes. Defaults to 1,024.
    pub fn max_handshakes(mut self, handshakes: usize) -> Self {
        self.options.max_handshakes = handshakes;
        self
    }

    /// Makes outgoing connections only. This needs no reachable address, and a client certificate
    /// is enough. Nodes can call this process's actors while it is connected to them.
    pub fn client(mut self) -> Self {
        self.is_client = true;
        self.bind.get_or_insert_with(|| "0.0.0.0:0".to_owned());
        self
    }

    #[cfg(feature = "datacenter")]
    pub(crate) fn boundary(mut self, boundary: Boundary) -> Self {
        self.hooks.boundary = Some(boundary);
        self
    }

    /// Binds the socket and starts listening.
    ///
    /// # Errors
    /// Returns [`RemoteError`] if the port is unavailable or the configuration is invalid.
    pub async fn start(mut self, system: &ActorSystem) -> Result<Remote, RemoteError> {
        self.options.check()?;
        if self.cluster_id.is_empty() || self.cluster_id.len() > CLUSTER_ID_BYTES {
            return Err(RemoteError::ClusterId(self.cluster_id));
        }
        let identity = self.identity.ok_or(RemoteError::NoIdentity)?;
        let bind = parse(&self.bind.ok_or(RemoteError::NoAddress)?).await?;
        let advertise = match &self.advertise {
            Some(host) => Some(parse(host).await?),
            None => None,
        };
        let settings = self.options.endpoint(self.is_client);
        let endpoint = QuicEndpoint::bind(bind, advertise, &identity, settings)?;
        let bound = endpoint
            .local_addr()
            .map_err(|source| RemoteError::Bind { addr: bind, source })?;
        let mut addr = advertise.unwrap_or(bound);
        self.options.is_ephemeral = advertise
            .filter(|addr| addr.port() != 0)
            .unwrap_or(bind)
            .port()
            == 0;
        if addr.port() == 0 {
            addr.set_port(bound.port());
        }
        if self.is_client {
            let holder = identity.certificate().map_or(0, |own| own.holder());
            addr = client_addr(holder, Rng::from_os().next_u64());
        }
        let host = self
            .advertise
            .filter(|host| host.parse::<SocketAddr>().is_err());
        let host =
            host.and_then(|host| Some(format!("{}:{}", host.rsplit_once(':')?.0, addr.port())));
        if addr.ip().is_unspecified() {
            return Err(RemoteError::Unspecified(addr));
        }
        let hello = Hello {
            versions: VERSIONS,
            format: format_id(),
            node: NodeId {
                addr,
                incarnation: time::unix_millis(),
            },
            cluster: self.cluster_id,
            protocols: Vec::new(),
            terms: Terms {
                message_limit: Some(self.options.message_bytes),
                host,
                denies_join: false,
                datacenter: self
                    .hooks
                    .boundary
                    .as_ref()
                    .map(|boundary| boundary.local.to_string()),
            },
        };
        let remote = Remote::of_core(Core::start(
            endpoint,
            hello,
            self.options,
            self.hooks,
            system.clone(),
        ));
        attach(&remote, system);
        Ok(remote)
    }
}

/// Registers a started node with its system, and starts its built-in services.
fn attach(remote: &Remote, system: &ActorSystem) {
    // If a system has several nodes, the last one started deserializes references.
    system.insert_extension(Arc::new(CoreExtension(Arc::downgrade(&remote.core))));
    system.expose(&remote.core, Core::snapshot);
    remote.serve_operations();
    remote.serve_probes();
    remote.serve_renewals();
    let closing = Closing(remote.clone());
    let closing = move || async move { closing.0.shutdown().await };
    // If the system is past that phase, the hook is dropped, and this is closed at once.
    drop(system.on_shutdown_of_part(Phase::CLOSE, "remoting", closing));
}

/// Aborts remoting if its shutdown hook is dropped, as in a forced shutdown or when the runtime
/// stops.
struct Closing(Remote);

impl Drop for Closing {
    fn drop(&mut self) {
        self.0.core.abandon();
    }
}

async fn parse(addr: &str) -> Result<SocketAddr, RemoteError> {
    let invalid = || RemoteError::InvalidAddress(addr.to_owned());
    if !dns::is_host_port(addr) {
        return Err(invalid());
    }
    dns::resolve(addr)
        .await?
        .first()
        .copied()
        .ok_or_else(invalid)
}

/// A node's limits and timeouts.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Options {
    pub(super) transport: Transport,
    pub(crate) lanes: usize,
    pub(crate) message_bytes: usize,
    pub(crate) queue_bytes: usize,
    pub(crate) queue_frames: usize,
    pub(crate) backlog_bytes: usize,
    pub(crate) pending_asks: usize,
    pub(crate) ask_timeout: Duration,
    pub(crate) dial_timeout: Duration,
    pub(crate) idle_timeout: Duration,
    pub(crate) keep_alive: Duration,
    pub(crate) is_ephemeral: bool,
    pub(crate) compression: Option<Compression>,
    pub(crate) compression_bytes: usize,
    pub(crate) max_nodes: usize,
    pub(crate) max_clients: usize,
    pub(crate) max_handshakes: usize,
}

impl Default for Options {
    fn default() -> Self {
        Self {
            transport: Transport::default(),
            lanes: limits::REMOTE_LANES,
            message_bytes: limits::REMOTE_MESSAGE_BYTES,
            queue_bytes: limits::REMOTE_QUEUE_BYTES,
            queue_frames: limits::REMOTE_QUEUE_FRAMES,
            backlog_bytes: limits::REMOTE_BACKLOG_BYTES,
            pending_asks: limits::REMOTE_PENDING_ASKS,
            ask_timeout: limits::REMOTE_ASK_TIMEOUT,
            dial_timeout: limits::REMOTE_DIAL_TIMEOUT,
            idle_timeout: limits::REMOTE_IDLE_TIMEOUT,
            keep_alive: limits::REMOTE_KEEP_ALIVE,
            is_ephemeral: false,
            compression: None,
            compression_bytes: limits::REMOTE_COMPRESSION_BYTES,
            max_nodes: limits::REMOTE_PEERS,
            max_clients: limits::REMOTE_CLIENTS,
            max_handshakes: limits::REMOTE_HANDSHAKES,
        }
    }
}

impl Options {
    pub(crate) fn check(&self) -> Result<(), RemoteError> {
        let check = |what, value, least, most| {
            if (least..=most).contains(&value) {
                Ok(())
            } else {
                Err(RemoteError::Limit {
                    what,
                    value,
                    least,
                    most,
                })
            }
        };
        check("lanes", self.lanes, 1, limits::REMOTE_PEER_LANES)?;
        check(
            "message_bytes",
            self.message_bytes,
            1,
            limits::WIRE_MESSAGE_BYTES,
        )?;
        check("max_handshakes", self.max_handshakes, 1, usize::MAX)?;
        check(
            "backlog_limit",
            self.backlog_bytes,
            backlog::MIN_BYTES,
            usize::MAX,
        )?;
        check("queue_bytes", self.queue_bytes, 1, usize::MAX)?;
        check("queue_frames", self.queue_frames, 1, usize::MAX)?;
        check("pending_asks", self.pending_asks, 1, u32::MAX as usize)
    }

    fn endpoint(&self, is_client: bool) -> Settings {
        Settings {
            transport: self.transport,
            idle_timeout: self.idle_timeout,
            keep_alive: self.keep_alive,
            dial_timeout: self.dial_timeout,
            max_handshakes: self.max_handshakes,
            is_client,
        }
    }

    pub(crate) fn bounds(&self) -> Bounds {
        Bounds {
            lanes: self.lanes,
            queue_bytes: self.queue_bytes,
            queue_frames: self.queue_frames as u64,
            pending: self.pending_asks,
        }
    }
}
