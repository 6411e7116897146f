//! Lets a node keep its [TCP links](super::tcp) while a firewall refuses connections to its port.
//!
//! The peers of such a node get a reset and cannot reconnect, exactly as if its process had been
//! killed. The node itself sees only silence, and QUIC does not let a server migrate. So:
//!
//! 1. When a stream that the node has accepted [stalls](StallDetector), the node connects to the peer
//!    and repeats the packet that got no reply. That stream is a *callback*.
//! 2. The peer finds its outgoing link by the packet's connection ID. If that link has no stream, it
//!    adopts the callback and sends [`ADOPTED`]. quinn sees no change of address.
//! 3. The node keeps its old stream until then, so a peer that is only slow loses no packet.
//!
//! Only the two nodes and the path between them know the connection ID, and a callback never displaces
//! a stream.

use std::time::Duration;

use parking_lot::Mutex;
use tokio::net::TcpStream;
use tokio::sync::oneshot;

use crate::base::time;
use crate::remote::quic::socket::LONG_HEADER;

/// A packet of one byte, after its length. quinn discards it.
pub(super) const ADOPTED: [u8; 3] = [0, 1, 0];

/// Twice QUIC's longest delay of an acknowledgment. A packet that is sent sooner after the last
/// received one may be a bare acknowledgment, which gets no reply.
const ACK_WINDOW: Duration = Duration::from_millis(50);

/// How long a reply may take, in addition to two round trips. With [`ACK_WINDOW`] and a gossip
/// interval, it must be shorter than the time in which a cluster confirms a crash.
const REPLY_TIME: Duration = Duration::from_millis(100);

/// Notices that a link's packets get no reply.
#[derive(Debug, Default)]
pub(super) struct StallDetector {
    next_packet: Mutex<Option<oneshot::Sender<Vec<u8>>>>,
    round_trip: Mutex<Duration>,
}

impl StallDetector {
    pub(super) fn set_round_trip(&self, time: Duration) {
        *self.round_trip.lock() = time;
    }

    pub(super) fn note_sent(&self, packet: &[u8]) {
        if let Some(waiter) = self.next_packet.lock().take()
            && !waiter.is_closed()
        {
            drop(waiter.send(packet.to_vec()));
        }
    }

    /// Returns a packet whose reply is overdue. The caller drops this future when any packet arrives.
    pub(super) async fn stalled(&self) -> Vec<u8> {
        time::sleep(ACK_WINDOW).await;
        let packet = next_value(&self.next_packet).await;
        let round_trip = *self.round_trip.lock();
        time::sleep(REPLY_TIME + 2 * round_trip).await;
        packet
    }
}

/// The destination of a packet of an established connection, in the length that akt's endpoints issue.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct ConnectionId([u8; 8]);

impl ConnectionId {
    pub(super) fn of(packet: &[u8]) -> Option<Self> {
        let (flags, rest) = packet.split_first()?;
        if flags & LONG_HEADER != 0 {
            return None;
        }
        rest.first_chunk().copied().map(Self)
    }
}

/// An accepted stream, and the first packet that was read from it.
#[derive(Debug)]
pub(super) struct Callback {
    pub(super) stream: TcpStream,
    pub(super) packet: Vec<u8>,
}

/// Where an outgoing link receives its peer's callbacks.
#[derive(Debug, Default)]
pub(super) struct CallbackSlot {
    /// The ID in the last packet that the link has received.
    id: Mutex<Option<ConnectionId>>,
    waiter: Mutex<Option<oneshot::Sender<Callback>>>,
}

impl CallbackSlot {
    pub(super) fn note_received(&self, packet: &[u8]) {
        if let Some(id) = ConnectionId::of(packet) {
            *self.id.lock() = Some(id);
        }
    }

    pub(super) fn is_for(&self, id: ConnectionId) -> bool {
        *self.id.lock() == Some(id)
    }

    /// Closes the callback, unless the link is [waiting](Self::receive) for one.
    pub(super) fn offer(&self, callback: Callback) {
        if let Some(waiter) = self.waiter.lock().take() {
            drop(waiter.send(callback));
        }
    }

    pub(super) async fn receive(&self) -> Callback {
        next_value(&self.waiter).await
    }
}

/// Puts a sender in `slot`, and waits for its value.
async fn next_value<T>(slot: &Mutex<Option<oneshot::Sender<T>>>) -> T {
    loop {
        let (sender, receiver) = oneshot::channel();
        *slot.lock() = Some(sender);
        if let Ok(value) = receiver.await {
            return value;
        }
    }
}
