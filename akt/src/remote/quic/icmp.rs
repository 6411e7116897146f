//! Reads "port unreachable" errors from the error queue of a UDP socket on Linux.
//!
//! A separate socket for probes would rarely get one, because a host limits its ICMP errors to
//! about one per second and destination.

use std::hash::BuildHasher;
use std::io::IoSliceMut;
use std::net::{IpAddr, SocketAddr, UdpSocket};
use std::os::fd::AsRawFd;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use nix::sys::socket::{
    ControlMessageOwned, MsgFlags, SockaddrStorage, recvmsg, setsockopt, sockopt,
};

use crate::remote::quic::closed_ports::ClosedPorts;
use crate::remote::quic::socket::LONG_HEADER;

/// The flags and the connection ID of a packet after the handshake.
const HEADER_BYTES: usize = 9;
/// Two connections that share a slot can miss an error.
const SLOTS: usize = 1024;
/// The most errors to read at once. The next operation on the socket fails if some are left.
const BATCH: usize = 64;

#[repr(align(8))]
struct ControlBuffer([u8; 256]);

#[derive(Debug)]
pub(super) struct Icmp {
    closed: Arc<ClosedPorts>,
    /// Hashes of the destinations and connection IDs in use. An error must quote one, so it cannot
    /// be forged without seeing the connection.
    sent: Box<[AtomicU64]>,
    hasher: foldhash::fast::RandomState,
}

impl Icmp {
    pub(super) fn new(socket: &UdpSocket, closed: Arc<ClosedPorts>) -> Self {
        // An IPv6 socket needs both. Without them, heartbeats still detect a crash.
        let _ = setsockopt(socket, sockopt::Ipv4RecvErr, &true);
        let _ = setsockopt(socket, sockopt::Ipv6RecvErr, &true);
        Self {
            closed,
            sent: (0..SLOTS).map(|_| AtomicU64::new(0)).collect(),
            hasher: foldhash::fast::RandomState::default(),
        }
    }

    fn slot(&self, to: SocketAddr, packet: &[u8]) -> Option<(&AtomicU64, u64)> {
        let [flags, id @ ..] = packet.first_chunk::<HEADER_BYTES>()?;
        let hash = self.hasher.hash_one((to, id));
        let slot = self.sent.get(usize::try_from(hash % SLOTS as u64).ok()?)?;
        (flags & LONG_HEADER == 0).then_some((slot, hash))
    }

    pub(super) fn note_sent(&self, to: SocketAddr, packet: &[u8]) {
        if let Some((slot, hash)) = self.slot(to, packet) {
            slot.store(hash, Ordering::Relaxed);
        }
    }

    /// Call this whenever an operation on the socket fails.
    pub(super) fn read_errors(&self, socket: &UdpSocket) {
        for _ in 0..BATCH {
            let mut quoted = [0; HEADER_BYTES];
            let mut control = ControlBuffer([0; _]);
            let mut buffers = [IoSliceMut::new(&mut quoted)];
            let Ok(message) = recvmsg::<SockaddrStorage>(
                socket.as_raw_fd(),
                &mut buffers,
                Some(&mut control.0),
                MsgFlags::MSG_ERRQUEUE,
            ) else {
                return;
            };
            let mut details = message.cmsgs().into_iter().flatten();
            let sender = details.find_map(|detail| refuser(&detail));
            // An error from another address comes from a firewall on the path.
            if let Some(to) = message.address.as_ref().and_then(socket_addr)
                && sender == Some(to.ip())
                && let Some((slot, hash)) = self.slot(to, &quoted)
                && slot.load(Ordering::Relaxed) == hash
            {
                self.closed.insert(to);
            }
        }
    }
}

/// Returns the sender of a "port unreachable" error.
fn refuser(detail: &ControlMessageOwned) -> Option<IpAddr> {
    let (error, sender) = match detail {
        ControlMessageOwned::Ipv4RecvErr(error, Some(from)) => {
            (error, from.sin_addr.s_addr.to_ne_bytes().into())
        }
        ControlMessageOwned::Ipv6RecvErr(error, Some(from)) => {
            (error, from.sin6_addr.s6_addr.into())
        }
        _ => return None,
    };
    (error.ee_errno == libc::ECONNREFUSED.unsigned_abs()).then_some(sender)
}

fn socket_addr(addr: &SockaddrStorage) -> Option<SocketAddr> {
    match addr.as_sockaddr_in() {
        Some(v4) => Some(SocketAddr::V4((*v4).into())),
        None => Some(SocketAddr::V6((*addr.as_sockaddr_in6()?).into())),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn error_must_quote_a_connection_in_use() {
        for local in ["127.0.0.1:0", "[::1]:0", "[::ffff:127.0.0.1]:0"] {
            // The host may lack IPv6.
            let Ok(socket) = UdpSocket::bind(local) else {
                continue;
            };
            let deadline = std::time::Duration::from_secs(20);
            socket.set_read_timeout(Some(deadline)).unwrap();
            // Once it is connected, it refuses other senders but keeps its port.
            let peer = UdpSocket::bind(local).unwrap();
            let to = peer.local_addr().unwrap();
            peer.connect(to).unwrap();
            let icmp = Icmp::new(&socket, Arc::default());
            for (noted, sent, counts) in [(1, 1, true), (1, 2, false), (0xc0, 0xc0, false)] {
                icmp.note_sent(to, &[noted; 40]);
                socket.send_to(&[sent; 40], to).unwrap();
                socket.recv(&mut [0]).unwrap_err();
                icmp.read_errors(&socket);
                assert_eq!(icmp.closed.take(to), counts, "{local} {sent}");
            }
        }
    }
}
