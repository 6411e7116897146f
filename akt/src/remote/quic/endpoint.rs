//! QUIC endpoint configuration and error mapping.

use std::io;
use std::net::{SocketAddr, UdpSocket};
use std::pin::pin;
use std::sync::Arc;
use std::time::Duration;

use futures_util::future::select;
use quinn::crypto::rustls::{QuicClientConfig, QuicServerConfig};
use quinn::{
    ClientConfig, ConnectionError, Endpoint, EndpointConfig, IdleTimeout, MtuDiscoveryConfig,
    ServerConfig, TransportConfig, VarInt,
};
use rustls::AlertDescription;

use crate::base::join::join_all;
use crate::base::{limits, time};
use crate::remote::proto::association::Why;
use crate::remote::proto::handshake::{Refusal, RefusalReason};
use crate::remote::quic::abandoned::Unfinished;
use crate::remote::quic::closed_ports::ClosedPorts;
use crate::remote::quic::driver::EndpointRuntime;
use crate::remote::quic::identity::{Identity, IdentityError};
use crate::remote::quic::socket::{MAX_UDP_PAYLOAD, Socket, SocketEnd};
use crate::remote::quic::tcp::{self, Tcp, TcpSocket};
use crate::remote::{RemoteError, Transport};

/// The ALPN identifier. It is the same for all protocol versions, so that a refusal can say why.
const ALPN: &[u8] = b"akt/1";
/// The flow-control window per lane, sized for 3 Gbit/s at 10 ms.
const STREAM_WINDOW: u32 = 4 * 1024 * 1024;
/// Covers the windows of all streams, so that unread ones cannot block the others.
const RECEIVE_WINDOW: u32 = 32 * STREAM_WINDOW;
/// The limit on unacknowledged data, which large messages alone cannot exhaust.
const SEND_WINDOW: u32 = (limits::REMOTE_BULK_STREAMS + 4) * STREAM_WINDOW;
/// The requested size of the UDP buffers. The operating system may grant less.
const SOCKET_BUFFER: usize = 4 * 1024 * 1024;
/// A small buffer suffices because datagrams carry only gossip, which is periodic.
const DATAGRAM_BUFFER: usize = 256 * 1024;
/// The control stream and the streams of large messages.
const BIDI_STREAMS: u32 = 1 + limits::REMOTE_BULK_STREAMS;
/// QUIC reports a TLS alert as this error code plus the alert's number.
const FIRST_CRYPTO_ERROR: u64 = 0x100;
/// The code for every close. The reason string carries the detail.
pub(crate) const CLOSE_CODE: VarInt = VarInt::from_u32(1);
/// The close reason sent on shutdown.
const GOODBYE: &[u8] = b"the node is shutting down";
/// How often a node on port 0 looks for a port that is free for both TCP and UDP.
const BIND_ATTEMPTS: usize = 16;

#[derive(Debug, Clone, Copy)]
pub(crate) struct Settings {
    pub(crate) transport: Transport,
    pub(crate) idle_timeout: Duration,
    pub(crate) keep_alive: Duration,
    pub(crate) dial_timeout: Duration,
    pub(crate) max_handshakes: usize,
    /// The endpoint accepts no connections.
    pub(crate) is_client: bool,
}

/// One socket and its quinn endpoint.
#[derive(Debug, Clone)]
pub(crate) struct Port {
    pub(super) endpoint: Endpoint,
    /// `None` for UDP.
    pub(super) tcp: Option<Tcp>,
    end: SocketEnd,
}

/// A node's sockets, ready to dial and to be dialed.
#[derive(Debug, Clone)]
pub(crate) struct QuicEndpoint {
    /// The port that makes connections. It accepts them too.
    outgoing: Port,
    /// The other transport's port, if the node accepts both.
    secondary: Option<Port>,
    client: ClientConfig,
    transport: Arc<TransportConfig>,
    pub(super) identity: Identity,
    is_client: bool,
    pub(crate) unfinished: Unfinished,
    pub(crate) closed_ports: Arc<ClosedPorts>,
}

impl QuicEndpoint {
    pub(crate) fn bind(
        addr: SocketAddr,
        advertise: Option<SocketAddr>,
        identity: &Identity,
        settings: Settings,
    ) -> Result<Self, RemoteError> {
        let is_client = settings.is_client;
        identity.check(is_client)?;
        let transport = Arc::new(transport_config(settings));
        let (server, client) = configs(identity, Arc::clone(&transport))?;
        let bind_error = |source| RemoteError::Bind { addr, source };
        let runtime = quinn::default_runtime().ok_or(RemoteError::NoRuntime)?;
        let closed_ports = Arc::default();
        let (outgoing, secondary) =
            open_sockets(addr, settings, &closed_ports).map_err(bind_error)?;
        let start = |Opened { socket, tcp }| -> io::Result<Port> {
            let config = endpoint_config(identity, socket.local_addr()?, advertise);
            let server = (!is_client).then(|| server.clone());
            let (socket, end) = Socket::new(socket);
            let runtime = Arc::new(EndpointRuntime::new(Arc::clone(&runtime)));
            let endpoint = Endpoint::new_with_abstract_socket(config, server, socket, runtime)?;
            Ok(Port { endpoint, tcp, end })
        };
        Ok(Self {
            outgoing: start(outgoing).map_err(bind_error)?,
            secondary: secondary.map(start).transpose().map_err(bind_error)?,
            client,
            transport,
            identity: identity.clone(),
            is_client,
            unfinished: Unfinished::default(),
            closed_ports,
        })
    }

    pub(crate) fn local_addr(&self) -> io::Result<SocketAddr> {
        self.outgoing.endpoint.local_addr()
    }

    pub(crate) fn ports(&self) -> impl Iterator<Item = &Port> {
        std::iter::once(&self.outgoing).chain(&self.secondary)
    }

    pub(super) fn set_identity(&mut self, identity: Identity) -> Result<(), IdentityError> {
        identity.check(self.is_client)?;
        let (server, client) = configs(&identity, Arc::clone(&self.transport))?;
        for port in self.ports() {
            let server = (!self.is_client).then(|| server.clone());
            port.endpoint.set_server_config(server);
        }
        self.client = client;
        self.identity = identity;
        Ok(())
    }

    /// Opens a QUIC connection. It cannot be used until akt's handshake completes.
    pub(crate) async fn dial(&self, addr: SocketAddr) -> Result<quinn::Connection, Why> {
        // The first attempt continues, because the round trip may be longer than the interval.
        let retries = async {
            time::sleep(limits::REMOTE_REDIAL).await;
            loop {
                if let Some(result) = time::within(limits::REMOTE_REDIAL, self.connect(addr)).await
                {
                    return result;
                }
            }
        };
        select(pin!(self.connect(addr)), pin!(retries))
            .await
            .factor_first()
            .0
    }

    async fn connect(&self, addr: SocketAddr) -> Result<quinn::Connection, Why> {
        if let Some(tcp) = &self.outgoing.tcp {
            tcp.prepare(addr);
        }
        let connecting = self
            .outgoing
            .endpoint
            .connect_with(self.client.clone(), addr, &self.identity.expected_name())
            .map_err(|error| Why::from(error.to_string().as_str()))?;
        let handshake = self.unfinished.begin();
        let connected = connecting.await.map_err(|error| why_of(&error));
        if connected.is_ok() {
            handshake.finished();
        }
        connected
    }
}

impl QuicEndpoint {
    /// Closes all connections and waits until peers are notified and the port is released. Waits
    /// only briefly if there are unfinished handshakes.
    pub(crate) async fn close(self) {
        let patience = self.unfinished.patience();
        let ports = std::iter::once(self.outgoing).chain(self.secondary);
        let closed = ports.map(|Port { endpoint, end, .. }| {
            endpoint.close(CLOSE_CODE, GOODBYE);
            async move {
                endpoint.wait_idle().await;
                drop(endpoint);
                end.wait().await;
            }
        });
        let mut closed = std::pin::pin!(join_all(closed));
        if time::within(limits::REMOTE_SILENT_CLOSE, &mut closed)
            .await
            .is_none()
        {
            // A handshake can begin on another thread just as the endpoint closes.
            let patience = patience.min(self.unfinished.patience());
            let _ =
                time::within(patience.saturating_sub(limits::REMOTE_SILENT_CLOSE), closed).await;
        }
    }

    /// Closes all connections without waiting.
    pub(crate) fn abandon(self) {
        for port in self.ports() {
            port.endpoint.close(CLOSE_CODE, GOODBYE);
        }
    }
}

struct Opened {
    socket: Arc<dyn quinn::AsyncUdpSocket>,
    tcp: Option<Tcp>,
}

/// Returns the socket that makes connections, and the other transport's if the node accepts both.
fn open_sockets(
    addr: SocketAddr,
    settings: Settings,
    closed: &Arc<ClosedPorts>,
) -> io::Result<(Opened, Option<Opened>)> {
    let udp = |addr| open_udp(addr, closed).map(|socket| Opened { socket, tcp: None });
    #[cfg(all(feature = "testkit", feature = "cluster"))]
    if let Some(machine) = crate::base::sim::machine() {
        // A simulated network carries only datagrams.
        let closed = Arc::clone(closed);
        let socket = machine.bind(addr, Box::new(move |to| closed.insert(to)))?;
        return Ok((Opened { socket, tcp: None }, None));
    }
    let transport = match settings.transport {
        transport if settings.is_client => transport.outgoing(),
        transport => transport,
    };
    match transport {
        Transport::Udp => return Ok((udp(addr)?, None)),
        Transport::Tcp => return Ok((open_tcp(addr, settings, closed)?, None)),
        Transport::UdpAcceptTcp | Transport::TcpAcceptUdp => {}
    }
    let mut attempts = if addr.port() == 0 { BIND_ATTEMPTS } else { 1 };
    loop {
        attempts -= 1;
        let tcp = open_tcp(addr, settings, closed)?;
        match udp(tcp.socket.local_addr()?) {
            Ok(udp) if transport.outgoing() == Transport::Udp => return Ok((udp, Some(tcp))),
            Ok(udp) => return Ok((tcp, Some(udp))),
            Err(error) if attempts == 0 => return Err(error),
            Err(_) => {}
        }
    }
}

fn open_tcp(addr: SocketAddr, settings: Settings, closed: &Arc<ClosedPorts>) -> io::Result<Opened> {
    let listener = (!settings.is_client).then(|| tcp::listen(addr));
    let listener = listener.transpose()?;
    let local = listener.as_ref().map_or(Ok(addr), |it| it.local_addr())?;
    let timeout = settings.idle_timeout.max(settings.dial_timeout);
    let limits = tcp::Limits {
        timeout: timeout.max(limits::REMOTE_IDLE_TIMEOUT),
        connect_timeout: settings.dial_timeout,
        handshakes: settings.max_handshakes,
    };
    let (socket, tcp) = TcpSocket::new(local, listener, limits, Arc::clone(closed));
    Ok(Opened {
        socket,
        tcp: Some(tcp),
    })
}

#[cfg_attr(
    not(target_os = "linux"),
    allow(unused_variables, reason = "only Linux reports ICMP errors")
)]
fn open_udp(
    addr: SocketAddr,
    closed: &Arc<ClosedPorts>,
) -> io::Result<Arc<dyn quinn::AsyncUdpSocket>> {
    let socket = UdpSocket::bind(addr)?;
    let options = socket2::SockRef::from(&socket);
    // Smaller buffers only cost throughput.
    let _ = options.set_recv_buffer_size(SOCKET_BUFFER);
    let _ = options.set_send_buffer_size(SOCKET_BUFFER);
    #[cfg(target_os = "linux")]
    return Ok(Arc::new(super::udp::Udp::new(socket, Arc::clone(closed))?));
    #[cfg(not(target_os = "linux"))]
    quinn::Runtime::wrap_udp_socket(&quinn::TokioRuntime, socket)
}

/// Uses keys that survive a restart. The new process can then answer packets of the old one's
/// connections with a stateless reset, and peers reconnect without waiting for the idle timeout.
fn endpoint_config(
    identity: &Identity,
    bound: SocketAddr,
    advertise: Option<SocketAddr>,
) -> EndpointConfig {
    // Nodes that share an identity must not be able to reset each other's connections.
    let derive = |purpose| {
        identity.derive(&format!(
            "akt {purpose} {bound} {}",
            advertise.unwrap_or(bound)
        ))
    };
    let reset_key = ring::hmac::Key::new(ring::hmac::HMAC_SHA256, derive("reset").as_ref());
    let id_key = xxhash_rust::xxh3::xxh3_64(derive("connection id").as_ref());
    let mut config = EndpointConfig::new(Arc::new(reset_key));
    // This fails only for a size that UDP does not allow.
    let _ = config.max_udp_payload_size(MAX_UDP_PAYLOAD);
    #[cfg(all(feature = "testkit", feature = "cluster"))]
    if let Some(machine) = crate::base::sim::machine() {
        config.rng_seed(Some([0; 32].map(|_: u8| machine.random().to_le_bytes()[0])));
    }
    config.cid_generator(move || {
        Box::new(quinn_proto::HashedConnectionIdGenerator::from_key(id_key))
    });
    config
}

fn transport_config(settings: Settings) -> TransportConfig {
    let mut config = TransportConfig::default();
    // An out-of-range duration must not disable the timeout.
    let idle = IdleTimeout::try_from(settings.idle_timeout)
        .unwrap_or_else(|_| VarInt::from_u32(u32::MAX).into());
    let mut discovery = MtuDiscoveryConfig::default();
    discovery.upper_bound(MAX_UDP_PAYLOAD);
    config
        .mtu_discovery_config(Some(discovery))
        .max_idle_timeout(Some(idle))
        .keep_alive_interval(Some(settings.keep_alive))
        .max_concurrent_bidi_streams(VarInt::from_u32(BIDI_STREAMS))
        .max_concurrent_uni_streams(VarInt::from_u32(
            u32::try_from(limits::REMOTE_PEER_LANES).unwrap_or(u32::MAX),
        ))
        .stream_receive_window(VarInt::from_u32(STREAM_WINDOW))
        .receive_window(VarInt::from_u32(RECEIVE_WINDOW))
        .send_window(u64::from(SEND_WINDOW))
        .datagram_receive_buffer_size(Some(DATAGRAM_BUFFER))
        .datagram_send_buffer_size(DATAGRAM_BUFFER);
    config
}

/// Returns the TLS alert that ended a connection, whichever side sent it.
fn tls_alert(error: &ConnectionError) -> Option<AlertDescription> {
    let code = match error {
        ConnectionError::TransportError(error) => u64::from(error.code),
        ConnectionError::ConnectionClosed(close) => u64::from(close.error_code),
        ConnectionError::VersionMismatch
        | ConnectionError::ApplicationClosed(_)
        | ConnectionError::Reset
        | ConnectionError::TimedOut
        | ConnectionError::LocallyClosed
        | ConnectionError::CidsExhausted => return None,
    };
    let alert = u8::try_from(code.checked_sub(FIRST_CRYPTO_ERROR)?).ok()?;
    Some(alert.into())
}

/// Converts a connection error to a failure reason.
pub(crate) fn why_of(error: &ConnectionError) -> Why {
    let fix = match tls_alert(error) {
        None => return Why::from(error.to_string().as_str()),
        Some(AlertDescription::CertificateRevoked) => "replace the revoked certificate",
        Some(AlertDescription::CertificateExpired) => "renew the certificate, or correct the clock",
        Some(AlertDescription::BadCertificate | AlertDescription::UnsupportedCertificate) => {
            "check the certificate's DNS names and key usages, and `server_name`"
        }
        Some(_) => "give both an identity of the same authority, or the same development phrase",
    };
    let text = format!("the nodes do not trust each other's certificates ({error}); {fix}");
    Refusal::new(RefusalReason::Identity, text).into()
}

fn configs(
    identity: &Identity,
    transport: Arc<TransportConfig>,
) -> Result<(ServerConfig, ClientConfig), IdentityError> {
    let mut tls = identity.server_config()?;
    tls.alpn_protocols = vec![ALPN.to_vec()];
    let crypto =
        QuicServerConfig::try_from(tls).map_err(|error| IdentityError::Unusable(error.into()))?;
    let mut server = ServerConfig::with_crypto(Arc::new(crypto));
    server.transport_config(Arc::clone(&transport));

    let mut tls = identity.client_config()?;
    tls.alpn_protocols = vec![ALPN.to_vec()];
    let crypto =
        QuicClientConfig::try_from(tls).map_err(|error| IdentityError::Unusable(error.into()))?;
    let mut client = ClientConfig::new(Arc::new(crypto));
    client.transport_config(transport);

    Ok((server, client))
}
