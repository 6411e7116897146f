//! The other replicas: which ones count toward a consistency level, and which can be reached.
//!
//! A replica that is down keeps counting for a while. Otherwise, both sides of a partition would
//! have a majority as soon as they marked each other down. A node that starts on one side never meets the
//! other side, so it also counts the replicas that its peers count.

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::time::Duration;

use serde::{Deserialize, Serialize};

use crate::crdt::proto::channel::Channel;
use crate::crdt::proto::message::Message;
use crate::remote::NodeId;

/// How many replicas must take part in a read or write. This node counts if it is a replica.
///
/// Only the `Each` levels involve other datacenters, and only for a key that is
/// [shared](crate::crdt::ReplicatorBuilder::across_datacenters) with them.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub enum Consistency {
    /// Only this replica. Never waits; a write is replicated in the background. On a client, this
    /// means `AtLeast(1)`.
    Local,
    /// At least this many replicas.
    AtLeast(usize),
    /// More than half of the replicas.
    Majority,
    /// Every replica.
    All,
    /// At least this many replicas in each datacenter.
    EachAtLeast(usize),
    /// More than half of the replicas in each datacenter.
    EachMajority,
    /// Every replica in each datacenter.
    EachAll,
}

impl Consistency {
    pub(super) fn required(self, replicas: usize) -> usize {
        match self {
            Self::Local => 1,
            Self::AtLeast(count) | Self::EachAtLeast(count) => count,
            Self::Majority | Self::EachMajority => replicas / 2 + 1,
            Self::All | Self::EachAll => replicas,
        }
    }

    pub(crate) fn crosses_datacenters(self) -> bool {
        matches!(
            self,
            Self::EachAtLeast(_) | Self::EachMajority | Self::EachAll
        )
    }
}

struct Peer {
    node: NodeId,
    /// The last incarnation at this address that is known to have run a replicator.
    confirmed: Option<NodeId>,
    status: Status,
}

enum Status {
    Connected(Channel),
    DownSince(Duration),
}

#[derive(Default)]
pub(crate) struct Roster {
    peers: BTreeMap<SocketAddr, Peer>,
    /// The live members that are not replicas. They are sent only replies.
    pub(super) clients: BTreeMap<NodeId, Channel>,
    /// The peers whose queue has become non-empty. The driver drains it.
    pub(crate) ready: Vec<NodeId>,
    pub(crate) bytes_sent: u64,
    pub(crate) dropped: u64,
}

impl Roster {
    pub(crate) fn nodes(&self) -> impl ExactSizeIterator<Item = NodeId> {
        self.peers.values().map(|peer| peer.node)
    }

    pub(crate) fn connected(&self) -> Vec<NodeId> {
        let peers = self
            .peers
            .values()
            .filter(|peer| matches!(peer.status, Status::Connected(_)));
        peers.map(|peer| peer.node).collect()
    }

    fn peer(&mut self, node: NodeId) -> Option<&mut Peer> {
        self.peers
            .get_mut(&node.addr)
            .filter(|peer| peer.node == node)
    }

    pub(super) fn channel(&mut self, node: NodeId) -> Option<&mut Channel> {
        if self.clients.contains_key(&node) {
            return self.clients.get_mut(&node);
        }
        match &mut self.peer(node)?.status {
            Status::Connected(channel) => Some(channel),
            Status::DownSince(_) => None,
        }
    }

    pub(super) fn is_available(&mut self, node: NodeId) -> bool {
        self.channel(node).is_some_and(|channel| !channel.is_busy())
    }

    pub(super) fn connect(&mut self, node: NodeId, channel: Channel) {
        let confirmed = self.peers.get(&node.addr).and_then(|peer| peer.confirmed);
        let status = Status::Connected(channel);
        self.peers.insert(
            node.addr,
            Peer {
                node,
                confirmed,
                status,
            },
        );
    }

    /// Returns the replicas that `peer` should count too, each with the last time at which it was not down.
    pub(super) fn counted_for(&self, peer: NodeId, now: Duration) -> Vec<(NodeId, Duration)> {
        let others = self.peers.values();
        others
            .filter(|other| other.node.addr != peer.addr)
            .filter_map(|other| match other.status {
                Status::DownSince(since) => Some((other.node, since)),
                // A member that is not confirmed may turn out to run no replicator.
                Status::Connected(_) => other.confirmed.is_some().then_some((other.node, now)),
            })
            .collect()
    }

    /// Counts a replica that a peer has reported as one that is down, unless its address is known.
    pub(super) fn add_unmet(&mut self, node: NodeId, last_up: Duration) {
        self.peers.entry(node.addr).or_insert(Peer {
            node,
            confirmed: None,
            status: Status::DownSince(last_up),
        });
    }

    /// Records that the member runs a replicator.
    pub(crate) fn confirm(&mut self, node: NodeId) {
        if let Some(peer) = self.peer(node) {
            peer.confirmed = Some(node);
        }
    }

    pub(super) fn disconnect(&mut self, node: NodeId, now: Duration) {
        self.clients.remove(&node);
        if let Some(peer) = self.peer(node) {
            peer.status = Status::DownSince(now);
        }
    }

    /// Records that the member runs no replicator. Returns `false` if it is known to run one.
    pub(super) fn absent(&mut self, node: NodeId, now: Duration) -> bool {
        if self.clients.contains_key(&node) {
            return true;
        }
        match self.peer(node).map(|peer| peer.confirmed) {
            Some(Some(confirmed)) if confirmed == node => return false,
            // A replica has restarted, and is expected to start its replicator again.
            Some(Some(_)) => self.disconnect(node, now),
            Some(None) => drop(self.peers.remove(&node.addr)),
            None => {}
        }
        true
    }

    /// Removes the down peers that `select` accepts. Returns `true` if there were any.
    pub(super) fn forget(&mut self, select: impl Fn(NodeId, Duration) -> bool) -> bool {
        let before = self.peers.len();
        self.peers.retain(
            |_, peer| !matches!(peer.status, Status::DownSince(since) if select(peer.node, since)),
        );
        self.peers.len() < before
    }

    pub(super) fn send(&mut self, to: &[NodeId], message: &Message<'_>) {
        let mut bytes = None;
        for node in to {
            let Some(channel) = self.channel(*node) else {
                continue;
            };
            // A round that lost messages must not complete, so that it is repeated.
            if matches!(message, Message::Barrier { .. })
                && std::mem::take(&mut channel.has_dropped)
            {
                continue;
            }
            let was_empty = channel.is_empty();
            if channel.is_full() || !channel.push(bytes.get_or_insert_with(|| message.encode())) {
                channel.has_dropped = true;
                self.dropped += 1;
            } else if was_empty {
                self.ready.push(*node);
            }
        }
    }

    pub(crate) fn poll_chunk(&mut self, to: NodeId) -> Option<Vec<u8>> {
        let chunk = self.channel(to)?.poll_chunk()?;
        self.bytes_sent += chunk.len() as u64;
        Some(chunk)
    }
}
