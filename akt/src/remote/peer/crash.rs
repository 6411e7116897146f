//! What a connection shows about a crash of the peer's process.

use super::{Peer, now};
use crate::remote::NodeId;

/// The state of the connection to a member's address.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Evidence {
    /// The member's host has refused a packet since the last look, or another incarnation is connected.
    pub(crate) is_refused: bool,
    /// The packets that the member has sent on the connection, if it has one.
    pub(crate) received: Option<u64>,
}

impl Peer {
    pub(in crate::remote) fn take_evidence(&self, node: NodeId) -> Option<Evidence> {
        let association = self.association.lock();
        let ticket = association.open()?;
        let is_own = association.connected_peer() == Some(node);
        drop(association);
        let connection = self.connections.lock().get(&ticket).cloned()?;
        let core = self.core.upgrade()?;
        Some(Evidence {
            is_refused: !is_own || core.closed_ports.take(connection.remote_address()),
            received: is_own.then(|| connection.stats().udp_rx.datagrams),
        })
    }

    pub(in crate::remote) fn crashed(&self, node: NodeId) {
        self.with(|association| association.handle_crash(now(), node));
    }
}
