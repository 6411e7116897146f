//! Remoting metrics.

use std::sync::atomic::{AtomicU64, Ordering};

/// A node's remoting metrics across all peers. All are cumulative except `connections` and `peers`.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
#[non_exhaustive]
pub struct RemoteStats {
    /// Frames handed to connections: tells, asks, replies and control.
    pub messages_sent: u64,
    /// Frames received.
    pub messages_received: u64,
    /// Frame bytes sent, excluding QUIC overhead.
    pub bytes_sent: u64,
    /// Bytes of the frames that were received.
    pub bytes_received: u64,
    /// Tells that were accepted and then lost, because the peer was unreachable or the target was
    /// gone. Includes tells that may have arrived, but were unconfirmed when a connection closed.
    pub messages_lost: u64,
    /// Replies dropped because the peer was not reading them.
    pub answers_dropped: u64,
    /// Incoming asks skipped because they expired before the actor could handle them.
    pub asks_late: u64,
    /// Gossip messages dropped.
    pub gossip_dropped: u64,
    /// Protocol version mismatches with peers. Each is logged once.
    pub protocols_differing: u64,
    /// Connections in use now.
    pub connections: usize,
    /// Known peers, connected or not. An idle, unreferenced peer is evicted after 60 seconds.
    pub peers: usize,
    /// Incoming connections refused during certificate validation or the handshake.
    pub refused: u64,
    /// Messages discarded because the sender's certificate does not permit them.
    pub denied: u64,
}

#[derive(Debug, Default)]
pub(crate) struct Stats {
    messages_sent: AtomicU64,
    messages_received: AtomicU64,
    bytes_sent: AtomicU64,
    bytes_received: AtomicU64,
    messages_lost: AtomicU64,
    answers_dropped: AtomicU64,
    asks_late: AtomicU64,
    gossip_dropped: AtomicU64,
    refused: AtomicU64,
    denied: AtomicU64,
    protocols_differing: AtomicU64,
}

fn add(counter: &AtomicU64, count: u64) {
    if count > 0 {
        counter.fetch_add(count, Ordering::Relaxed);
    }
}

impl Stats {
    pub(crate) fn sent(&self, frames: u64, bytes: usize) {
        add(&self.messages_sent, frames);
        add(&self.bytes_sent, bytes as u64);
    }

    pub(crate) fn received_frames(&self, frames: u64) {
        add(&self.messages_received, frames);
    }

    pub(crate) fn received_bytes(&self, bytes: usize) {
        add(&self.bytes_received, bytes as u64);
    }

    pub(crate) fn messages_lost(&self, count: u64) {
        add(&self.messages_lost, count);
    }

    pub(crate) fn answer_dropped(&self) {
        add(&self.answers_dropped, 1);
    }

    pub(crate) fn ask_late(&self) {
        add(&self.asks_late, 1);
    }

    pub(crate) fn gossip_dropped(&self) {
        add(&self.gossip_dropped, 1);
    }

    pub(crate) fn denied(&self) {
        add(&self.denied, 1);
    }

    pub(crate) fn refused(&self) {
        add(&self.refused, 1);
    }

    pub(crate) fn protocol_differs(&self) {
        add(&self.protocols_differing, 1);
    }

    pub(crate) fn snapshot(&self, connections: usize, peers: usize) -> RemoteStats {
        let read = |counter: &AtomicU64| counter.load(Ordering::Relaxed);
        RemoteStats {
            messages_sent: read(&self.messages_sent),
            messages_received: read(&self.messages_received),
            bytes_sent: read(&self.bytes_sent),
            bytes_received: read(&self.bytes_received),
            messages_lost: read(&self.messages_lost),
            answers_dropped: read(&self.answers_dropped),
            asks_late: read(&self.asks_late),
            gossip_dropped: read(&self.gossip_dropped),
            protocols_differing: read(&self.protocols_differing),
            connections,
            peers,
            refused: read(&self.refused),
            denied: read(&self.denied),
        }
    }
}
