//! A datagram socket for quinn that carries QUIC packets over TCP connections, called *links*.
//!
//! The side that connects sends [`PREAMBLE`]. After that, each packet in either direction follows
//! its length, a big-endian `u16`.
//!
//! A link is as unreliable as UDP: it drops packets when its queue is full or it breaks, and QUIC
//! retransmits them. The side that connected does so again for its next packet, which the other
//! side sees as a migration to a new address. So a reset of the link loses no message.
//!
//! If an incoming link breaks, its packets go to the peer's advertised address instead. A peer that
//! has restarted answers them with a stateless reset, as it would over UDP.
//! A peer that cannot reconnect adopts that stream as a [callback](super::callback).
//!
//! TCP authenticates nothing. An incoming link counts as a handshake until an admitted QUIC
//! connection [uses](Tcp::keep_open) it, and is closed if none has for the timeout.

use std::collections::HashMap;
use std::convert::Infallible;
use std::future::pending;
use std::io::{self, IoSliceMut};
use std::net::SocketAddr;
use std::pin::Pin;
use std::sync::{Arc, OnceLock, Weak};
use std::task::{Context, Poll, ready};
use std::time::Duration;

use parking_lot::Mutex;
use quinn::udp::{RecvMeta, Transmit};
use quinn::{AsyncUdpSocket, UdpPoller};
use socket2::{Domain, Type};
use tokio::io::{AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt, BufReader};
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::{Notify, OwnedSemaphorePermit, Semaphore, mpsc};

use crate::base::{limits, time};
use crate::dispatch::task::{self, TaskHandle};
use crate::remote::node_id::is_client;
use crate::remote::quic::callback::{ADOPTED, Callback, CallbackSlot, ConnectionId, StallDetector};
use crate::remote::quic::closed_ports::ClosedPorts;
use crate::remote::quic::socket::MAX_UDP_PAYLOAD;

const PREAMBLE: [u8; 8] = *b"akt/tcp1";
const READ_BUFFER: usize = 16 * 1024;
const LISTEN_BACKLOG: i32 = 1024;
/// The pause after a failure to accept, such as a lack of file descriptors.
const ACCEPT_RETRY: Duration = Duration::from_millis(500);
/// How often a QUIC connection confirms that it uses its link.
const CONFIRM_INTERVAL: Duration = Duration::from_secs(1);

#[derive(Debug, Clone, Copy)]
pub(super) struct Limits {
    /// How long a link may be silent or unused. It must be well above [`CONFIRM_INTERVAL`].
    pub(super) timeout: Duration,
    pub(super) connect_timeout: Duration,
    /// The number of incoming links that no QUIC connection has used yet.
    pub(super) handshakes: usize,
}

#[derive(Debug)]
struct Packet {
    from: SocketAddr,
    bytes: Vec<u8>,
}

/// Dropping it closes the listener and ends the tasks of all links.
#[derive(Debug)]
pub(super) struct TcpSocket {
    local: SocketAddr,
    listener: Option<TcpListener>,
    limits: Limits,
    /// By the address at which quinn knows the peer.
    links: Mutex<HashMap<SocketAddr, Running>>,
    inbound: mpsc::Sender<Packet>,
    received: Mutex<mpsc::Receiver<Packet>>,
    closed: Arc<ClosedPorts>,
    _accepting: TaskHandle,
}

#[derive(Debug)]
struct Running {
    link: Arc<Link>,
    _task: TaskHandle,
}

/// A handle that does not keep the socket's port bound.
#[derive(Debug, Clone)]
pub(super) struct Tcp(Weak<TcpSocket>);

pub(super) fn listen(addr: SocketAddr) -> io::Result<TcpListener> {
    let socket = socket2::Socket::new(Domain::for_address(addr), Type::STREAM, None)?;
    // A restarted node must not wait for its old connections to time out.
    socket.set_reuse_address(cfg!(unix))?;
    socket.set_nonblocking(true)?;
    socket.bind(&addr.into())?;
    socket.listen(LISTEN_BACKLOG)?;
    TcpListener::from_std(socket.into())
}

impl TcpSocket {
    pub(super) fn new(
        local: SocketAddr,
        listener: Option<TcpListener>,
        limits: Limits,
        closed: Arc<ClosedPorts>,
    ) -> (Arc<Self>, Tcp) {
        let (inbound, received) = mpsc::channel(limits::REMOTE_TCP_RECEIVE_PACKETS);
        // The task must not look at the socket before it exists.
        let (created, handle) = tokio::sync::oneshot::channel::<Tcp>();
        let accepting = task::spawn(async move {
            if let Ok(tcp) = handle.await {
                tcp.accept(limits.handshakes).await;
            }
        });
        let socket = Arc::new(Self {
            local,
            listener,
            limits,
            links: Mutex::default(),
            inbound,
            received: Mutex::new(received),
            closed,
            _accepting: TaskHandle::new(&accepting),
        });
        let tcp = Tcp(Arc::downgrade(&socket));
        drop(created.send(tcp.clone()));
        (socket, tcp)
    }

    fn link(&self, peer: SocketAddr) -> Option<Arc<Link>> {
        Some(Arc::clone(&self.links.lock().get(&peer)?.link))
    }

    /// Starts the task of a new link, which removes it from the table when `work` ends. The caller
    /// must lock the table until it has inserted the link.
    fn start<F: Future<Output = ()> + Send + 'static>(
        self: &Arc<Self>,
        peer: SocketAddr,
        callbacks: Option<Arc<CallbackSlot>>,
        work: impl FnOnce(Arc<Link>) -> F,
    ) -> Running {
        let link = Arc::new(Link {
            peer,
            limits: self.limits,
            queue: Mutex::default(),
            queued: Notify::new(),
            confirmed: Notify::new(),
            advertised: OnceLock::new(),
            stall: StallDetector::default(),
            callbacks,
            inbound: self.inbound.clone(),
            closed: Arc::clone(&self.closed),
        });
        let work = work(Arc::clone(&link));
        let own = Arc::clone(&link);
        let socket = Arc::downgrade(self);
        let task = task::spawn(async move {
            work.await;
            if let Some(socket) = socket.upgrade() {
                let mut links = socket.links.lock();
                if (links.get(&peer)).is_some_and(|running| Arc::ptr_eq(&running.link, &own)) {
                    links.remove(&peer);
                }
            }
        });
        Running {
            link,
            _task: TaskHandle::new(&task),
        }
    }
}

impl Tcp {
    /// Makes the packets for `peer` open a link. Without this they are dropped, so a reply never
    /// connects to the source port of a closed link.
    pub(super) fn prepare(&self, mut peer: SocketAddr) {
        let Some(socket) = self.0.upgrade() else {
            return;
        };
        // This is how quinn addresses an IPv4 peer from an IPv6 socket.
        if let SocketAddr::V4(v4) = peer
            && socket.local.is_ipv6()
        {
            peer.set_ip(v4.ip().to_ipv6_mapped().into());
        }
        let mut links = socket.links.lock();
        links.entry(peer).or_insert_with(|| {
            socket.start(peer, Some(Arc::default()), |link| link.run_outgoing(peer))
        });
    }

    /// Keeps open the link that `connection` uses, following it to a new one. Never completes.
    pub(super) async fn keep_open(self, connection: quinn::Connection, advertised: SocketAddr) {
        loop {
            let peer = connection.remote_address();
            if let Some(link) = self.0.upgrade().and_then(|socket| socket.link(peer)) {
                link.confirmed.notify_one();
                link.stall.set_round_trip(connection.rtt());
                if !is_client(advertised) {
                    link.advertised.get_or_init(|| advertised);
                }
            }
            time::sleep(CONFIRM_INTERVAL).await;
        }
    }

    async fn accept(&self, handshakes: usize) {
        let permits = Arc::new(Semaphore::new(handshakes.min(Semaphore::MAX_PERMITS)));
        // At the limit, new connections wait in the listener's backlog.
        while let Ok(permit) = Arc::clone(&permits).acquire_owned().await {
            let next = std::future::poll_fn(|cx| {
                let socket = self.0.upgrade();
                match socket.as_ref().and_then(|socket| socket.listener.as_ref()) {
                    Some(listener) => listener.poll_accept(cx).map(Some),
                    None => Poll::Ready(None),
                }
            });
            match next.await {
                None => return,
                Some(Ok((stream, peer))) => self.add_incoming(stream, peer, permit),
                Some(Err(error)) if error.kind() == io::ErrorKind::ConnectionAborted => {}
                Some(Err(error)) => {
                    tracing::warn!(%error, "failed to accept a TCP connection");
                    time::sleep(ACCEPT_RETRY).await;
                }
            }
        }
    }

    /// Returns the slot of the outgoing link whose connection `packet` belongs to.
    fn callback_slot(&self, packet: &[u8]) -> Option<Arc<CallbackSlot>> {
        let id = ConnectionId::of(packet)?;
        let socket = self.0.upgrade()?;
        let links = socket.links.lock();
        let mut slots = links.values().filter_map(|it| it.link.callbacks.as_ref());
        slots.find(|slot| slot.is_for(id)).cloned()
    }

    fn add_incoming(&self, stream: TcpStream, peer: SocketAddr, permit: OwnedSemaphorePermit) {
        if let Some(socket) = self.0.upgrade() {
            let mut links = socket.links.lock();
            let running = socket.start(peer, None, |link| {
                link.run_incoming(self.clone(), stream, permit)
            });
            links.insert(peer, running);
        }
    }
}

#[derive(Debug)]
struct Link {
    peer: SocketAddr,
    limits: Limits,
    /// The packets to send, with their lengths.
    queue: Mutex<Vec<u8>>,
    queued: Notify,
    confirmed: Notify,
    /// Where the authenticated peer of an incoming link listens, unless it is a client.
    advertised: OnceLock<SocketAddr>,
    stall: StallDetector,
    /// `None` for an incoming link, whose peer migrates to a new link instead.
    callbacks: Option<Arc<CallbackSlot>>,
    closed: Arc<ClosedPorts>,
    inbound: mpsc::Sender<Packet>,
}

impl Link {
    fn send(&self, transmit: &Transmit<'_>) {
        let mut queue = self.queue.lock();
        let size = transmit.segment_size.unwrap_or(usize::MAX).max(1);
        for packet in transmit.contents.chunks(size) {
            self.stall.note_sent(packet);
            if queue.len() + packet.len() <= limits::REMOTE_TCP_SEND_BYTES {
                push_packet(&mut queue, packet);
            }
        }
        drop(queue);
        self.queued.notify_one();
    }

    async fn has_packets(&self) {
        while self.queue.lock().is_empty() {
            self.queued.notified().await;
        }
    }

    /// Connects whenever there is a packet to send, until there has been none for the timeout.
    async fn run_outgoing(self: Arc<Self>, addr: SocketAddr) {
        loop {
            let dial = async {
                time::within(self.limits.timeout, self.has_packets()).await?;
                Some(self.connect(addr).await)
            };
            let callback = async { Some(self.callbacks.as_ref()?.receive().await) };
            let ended = tokio::select! {
                biased;
                Some(callback) = callback => self.adopt(callback).await,
                dialed = dial => match dialed {
                    None => return,
                    Some(Ok(stream)) => self.exchange(stream, pending::<Infallible>).await.map(drop),
                    Some(Err(error)) => Err(error),
                },
            };
            if ended.is_err() {
                // Each attempt needs a new packet, so QUIC's backoff also paces the attempts.
                self.queue.lock().clear();
            }
            self.log_end(ended);
        }
    }

    async fn connect(&self, mut addr: SocketAddr) -> io::Result<TcpStream> {
        addr.set_ip(addr.ip().to_canonical());
        let mut stream = in_time(self.limits.connect_timeout, TcpStream::connect(addr)).await?;
        stream.set_nodelay(true)?;
        stream.write_all(&PREAMBLE).await?;
        Ok(stream)
    }

    /// Uses a callback until it stalls, which can mean that a firewall now blocks this node's port.
    async fn adopt(&self, Callback { mut stream, packet }: Callback) -> io::Result<()> {
        tracing::debug!(peer = %self.peer, "the peer has replaced a broken TCP connection");
        stream.write_all(&ADOPTED).await?;
        self.deliver(packet).await?;
        let unanswered = self.exchange(stream, || self.stall.stalled()).await?;
        // With a packet to send, the link connects at once.
        push_packet(&mut self.queue.lock(), &unanswered);
        Ok(())
    }

    /// Calls the peer back whenever the link stalls, and returns the stream on which it replies.
    async fn call_back(&self) -> TcpStream {
        loop {
            let packet = self.stall.stalled().await;
            let Some(advertised) = self.advertised.get() else {
                continue;
            };
            match self.try_call_back(*advertised, &packet).await {
                Ok(stream) => return stream,
                // A refusal is no evidence of a crash while the link's own stream is open.
                Err(error) => tracing::debug!(peer = %advertised, %error, "a TCP callback failed"),
            }
        }
    }

    async fn try_call_back(&self, addr: SocketAddr, packet: &[u8]) -> io::Result<TcpStream> {
        let mut stream = self.connect(addr).await?;
        let mut bytes = Vec::new();
        push_packet(&mut bytes, packet);
        stream.write_all(&bytes).await?;
        if stream.peek(&mut [0]).await? == 0 {
            return Err(io::ErrorKind::UnexpectedEof.into());
        }
        tracing::info!(peer = %addr, "replaced a stalled TCP connection; a firewall may block this node's port");
        Ok(stream)
    }

    async fn run_incoming(
        self: Arc<Self>,
        tcp: Tcp,
        mut stream: TcpStream,
        permit: OwnedSemaphorePermit,
    ) {
        let unused = async {
            let mut permit = Some(permit);
            while time::within(self.limits.timeout, self.confirmed.notified())
                .await
                .is_some()
            {
                drop(permit.take());
            }
        };
        let connected = async {
            let mut preamble = [0; PREAMBLE.len()];
            stream.read_exact(&mut preamble).await?;
            if preamble != PREAMBLE {
                return Err(invalid("the peer is not an akt node"));
            }
            stream.set_nodelay(true)?;

            let packet = read_packet(&mut stream).await?;
            if let Some(slot) = tcp.callback_slot(&packet) {
                slot.offer(Callback { stream, packet });
                return Ok(());
            }
            self.deliver(packet).await?;
            loop {
                stream = self.exchange(stream, || self.call_back()).await?;
            }
        };
        self.log_end(tokio::select! {
            ended = connected => ended,
            () = unused => Err(invalid("no authenticated connection uses it")),
        });
        if let Some(advertised) = self.advertised.get().copied() {
            self.run_outgoing(advertised).await;
        }
    }

    fn log_end(&self, ended: io::Result<()>) {
        if let Err(error) = ended {
            // A reset alone could come from a proxy, so only a refused reconnection counts.
            if error.kind() == io::ErrorKind::ConnectionRefused {
                self.closed.insert(self.peer);
            }
            tracing::debug!(peer = %self.peer, %error, "a TCP connection ended");
        }
    }

    /// Runs until the stream fails or a future of `on_silence` completes. Each received packet
    /// replaces that future with a new one.
    async fn exchange<F: Future>(
        &self,
        mut stream: TcpStream,
        on_silence: impl Fn() -> F,
    ) -> io::Result<F::Output> {
        let (reader, writer) = stream.split();
        tokio::select! {
            ended = self.read(reader, on_silence) => ended,
            Err(error) = self.write(writer) => Err(error),
        }
    }

    async fn read<F: Future>(
        &self,
        reader: impl AsyncRead + Unpin,
        on_silence: impl Fn() -> F,
    ) -> io::Result<F::Output> {
        let mut reader = BufReader::with_capacity(READ_BUFFER, reader);
        loop {
            let packet = tokio::select! {
                biased;
                // After a partition, TCP's own retransmission could wait for minutes.
                packet = in_time(self.limits.timeout, read_packet(&mut reader)) => packet?,
                output = on_silence() => return Ok(output),
            };
            self.deliver(packet).await?;
        }
    }

    /// Passes a packet to quinn. Fails if the socket has been dropped.
    async fn deliver(&self, bytes: Vec<u8>) -> io::Result<()> {
        if let Some(callbacks) = &self.callbacks {
            callbacks.note_received(&bytes);
        }
        let from = self.peer;
        let sent = self.inbound.send(Packet { from, bytes }).await;
        sent.map_err(|_| io::ErrorKind::BrokenPipe.into())
    }

    async fn write(&self, mut writer: impl AsyncWrite + Unpin) -> io::Result<Infallible> {
        loop {
            self.has_packets().await;
            let batch = std::mem::take(&mut *self.queue.lock());
            writer.write_all(&batch).await?;
        }
    }
}

fn push_packet(buffer: &mut Vec<u8>, packet: &[u8]) {
    if let Ok(length) = u16::try_from(packet.len()) {
        buffer.extend_from_slice(&length.to_be_bytes());
        buffer.extend_from_slice(packet);
    }
}

async fn read_packet(reader: &mut (impl AsyncRead + Unpin)) -> io::Result<Vec<u8>> {
    let length = reader.read_u16().await?;
    if !(1..=MAX_UDP_PAYLOAD).contains(&length) {
        return Err(invalid("invalid packet length"));
    }
    let mut bytes = vec![0; length.into()];
    reader.read_exact(&mut bytes).await?;
    Ok(bytes)
}

async fn in_time<T>(limit: Duration, work: impl Future<Output = io::Result<T>>) -> io::Result<T> {
    let done = time::within(limit, work).await;
    done.unwrap_or_else(|| Err(io::ErrorKind::TimedOut.into()))
}

fn invalid(reason: &'static str) -> io::Error {
    io::Error::new(io::ErrorKind::InvalidData, reason)
}

impl AsyncUdpSocket for TcpSocket {
    fn create_io_poller(self: Arc<Self>) -> Pin<Box<dyn UdpPoller>> {
        Box::pin(AlwaysWritable)
    }

    fn try_send(&self, transmit: &Transmit<'_>) -> io::Result<()> {
        if let Some(link) = self.link(transmit.destination) {
            link.send(transmit);
        }
        Ok(())
    }

    fn poll_recv(
        &self,
        cx: &mut Context<'_>,
        buffers: &mut [IoSliceMut<'_>],
        metas: &mut [RecvMeta],
    ) -> Poll<io::Result<usize>> {
        let mut received = self.received.lock();
        let mut next = ready!(received.poll_recv(cx));
        let mut count = 0;
        for (buffer, meta) in buffers.iter_mut().zip(metas) {
            let Some(packet) = next.take().or_else(|| received.try_recv().ok()) else {
                break;
            };
            let len = io::Read::read(&mut packet.bytes.as_slice(), buffer)?;
            *meta = RecvMeta {
                addr: packet.from,
                len,
                stride: len,
                ..RecvMeta::default()
            };
            count += 1;
        }
        Poll::Ready(Ok(count))
    }

    fn local_addr(&self) -> io::Result<SocketAddr> {
        Ok(self.local)
    }

    fn max_transmit_segments(&self) -> usize {
        usize::MAX
    }

    fn may_fragment(&self) -> bool {
        false
    }
}

/// A full link drops packets instead of blocking the socket, which all peers share.
#[derive(Debug)]
struct AlwaysWritable;

impl UdpPoller for AlwaysWritable {
    fn poll_writable(self: Pin<&mut Self>, _: &mut Context<'_>) -> Poll<io::Result<()>> {
        Poll::Ready(Ok(()))
    }
}
