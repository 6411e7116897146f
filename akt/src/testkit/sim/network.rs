//! The simulated network, and the UDP socket that QUIC runs on.
//!
//! Loss and delay are hashes of the seed, the link and the time. They therefore do not depend on
//! how many packets a node sends in one step, or in which order.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::io;
use std::io::IoSliceMut;
use std::net::{IpAddr, SocketAddr};
use std::ops::Range;
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll, Waker};
use std::time::Duration;

use parking_lot::Mutex;
use quinn::udp::{RecvMeta, Transmit};
use quinn::{AsyncUdpSocket, UdpPoller};

use crate::base::rng::Rng;
use crate::base::sim::OnRefusal;

/// The packets that a socket buffers, for example while its node is paused.
const RECEIVE_BUFFER: usize = 4096;

struct Inbox {
    packets: VecDeque<(SocketAddr, Vec<u8>)>,
    waker: Option<Waker>,
    on_refusal: OnRefusal,
}

impl std::fmt::Debug for Inbox {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Inbox").finish_non_exhaustive()
    }
}

#[derive(Debug)]
pub(super) struct Network {
    seed: u64,
    pub(super) now: Duration,
    pub(super) loss: f64,
    pub(super) delay: Range<Duration>,
    /// The directed links that drop everything.
    pub(super) cut: BTreeSet<(IpAddr, IpAddr)>,
    /// The directed links that refuse everything.
    pub(super) rejecting: BTreeSet<(IpAddr, IpAddr)>,
    /// The machines that run without their process.
    pub(super) killed: BTreeSet<IpAddr>,
    sockets: BTreeMap<SocketAddr, Inbox>,
    /// By arrival time, source and destination.
    in_flight: BTreeMap<(Duration, SocketAddr, SocketAddr), Vec<Vec<u8>>>,
    pub(super) bytes: u64,
}

impl Network {
    pub(super) fn new(seed: u64) -> Self {
        Self {
            seed,
            now: Duration::ZERO,
            loss: 0.0,
            delay: Duration::ZERO..Duration::ZERO,
            cut: BTreeSet::new(),
            rejecting: BTreeSet::new(),
            killed: BTreeSet::new(),
            sockets: BTreeMap::new(),
            in_flight: BTreeMap::new(),
            bytes: 0,
        }
    }

    fn send(&mut self, from: SocketAddr, to: SocketAddr, packet: &[u8]) {
        let mut hasher = std::hash::DefaultHasher::new();
        std::hash::Hash::hash(&(self.seed, from, to, self.now), &mut hasher);
        let mut rng = Rng::seeded(std::hash::Hasher::finish(&hasher));
        let mut fraction = || rng.next_u64() as f64 / u64::MAX as f64;
        self.bytes += packet.len() as u64;
        if self.sockets.contains_key(&from)
            && !self.cut.contains(&(from.ip(), to.ip()))
            && fraction() >= self.loss
        {
            let delay = self.delay.start
                + self
                    .delay
                    .end
                    .saturating_sub(self.delay.start)
                    .mul_f64(fraction());
            self.in_flight
                .entry((self.now + delay, from, to))
                .or_default()
                .push(packet.to_vec());
        }
    }

    /// Delivers the packets that are due, and returns the wakers of their sockets.
    pub(super) fn advance(&mut self, step: Duration) -> Vec<Waker> {
        self.now += step;
        let mut wakers = Vec::new();
        while let Some(first) = self
            .in_flight
            .first_entry()
            .filter(|first| first.key().0 <= self.now)
        {
            let ((_, from, to), packets) = first.remove_entry();
            let is_closed =
                self.killed.contains(&to.ip()) && !self.cut.contains(&(to.ip(), from.ip()));
            if is_closed || self.rejecting.contains(&(from.ip(), to.ip())) {
                if let Some(sender) = self.sockets.get(&from) {
                    (sender.on_refusal)(to);
                }
            } else if let Some(inbox) = self.sockets.get_mut(&to) {
                inbox
                    .packets
                    .extend(packets.into_iter().map(|packet| (from, packet)));
                inbox.packets.truncate(RECEIVE_BUFFER);
                wakers.extend(inbox.waker.take());
            }
        }
        wakers
    }

    /// Closes a machine's sockets, so that it sends nothing while it is torn down.
    pub(super) fn unplug(&mut self, ip: IpAddr) -> impl Sized + use<> {
        self.killed.remove(&ip);
        self.sockets
            .extract_if(.., |addr, _| addr.ip() == ip)
            .collect::<Vec<_>>()
    }
}

#[derive(Debug)]
pub(super) struct Socket {
    network: Arc<Mutex<Network>>,
    addr: SocketAddr,
}

impl Socket {
    pub(super) fn bind(
        network: &Arc<Mutex<Network>>,
        ip: IpAddr,
        port: u16,
        on_refusal: OnRefusal,
    ) -> io::Result<Self> {
        let sockets = &mut network.lock().sockets;
        let ports = if port == 0 {
            49_152..=u16::MAX
        } else {
            port..=port
        };
        let addr = ports
            .map(|port| SocketAddr::new(ip, port))
            .find(|addr| !sockets.contains_key(addr))
            .ok_or(io::ErrorKind::AddrInUse)?;
        let inbox = Inbox {
            packets: VecDeque::new(),
            waker: None,
            on_refusal,
        };
        sockets.insert(addr, inbox);
        Ok(Self {
            network: Arc::clone(network),
            addr,
        })
    }
}

#[derive(Debug)]
struct AlwaysWritable;

impl UdpPoller for AlwaysWritable {
    fn poll_writable(self: Pin<&mut Self>, _: &mut Context<'_>) -> Poll<io::Result<()>> {
        Poll::Ready(Ok(()))
    }
}

impl AsyncUdpSocket for Socket {
    fn create_io_poller(self: Arc<Self>) -> Pin<Box<dyn UdpPoller>> {
        Box::pin(AlwaysWritable)
    }

    fn try_send(&self, transmit: &Transmit<'_>) -> io::Result<()> {
        self.network
            .lock()
            .send(self.addr, transmit.destination, transmit.contents);
        Ok(())
    }

    fn poll_recv(
        &self,
        cx: &mut Context<'_>,
        buffers: &mut [IoSliceMut<'_>],
        meta: &mut [RecvMeta],
    ) -> Poll<io::Result<usize>> {
        let mut network = self.network.lock();
        let Some(inbox) = network.sockets.get_mut(&self.addr) else {
            return Poll::Pending;
        };
        let mut count = 0;
        for ((buffer, meta), (addr, packet)) in buffers
            .iter_mut()
            .zip(meta)
            .zip(std::iter::from_fn(|| inbox.packets.pop_front()))
        {
            let len = io::Read::read(&mut &*packet, buffer)?;
            *meta = RecvMeta {
                addr,
                len,
                stride: len,
                ..RecvMeta::default()
            };
            count += 1;
        }
        if count > 0 {
            return Poll::Ready(Ok(count));
        }
        inbox.waker = Some(cx.waker().clone());
        Poll::Pending
    }

    fn local_addr(&self) -> io::Result<SocketAddr> {
        Ok(self.addr)
    }
}
