//! Gossip transport for the cluster layer. Messages are unordered, unacknowledged and dropped under
//! load.

use std::net::SocketAddr;
use std::sync::Arc;

use bytes::Bytes;

use crate::base::limits;
use crate::remote::core::Core;
use crate::remote::incompatible::IncompatibleMember;
use crate::remote::proto::handshake::RefusalReason;

/// Sends and receives gossip.
#[derive(Debug, Clone)]
pub(crate) struct GossipPort {
    core: Arc<Core>,
    /// Incoming payloads with the sender's advertised address.
    pub(crate) recv: flume::Receiver<(SocketAddr, Bytes)>,
}

impl GossipPort {
    pub(crate) fn new(core: Arc<Core>) -> Self {
        let recv = core.gossip_receiver.clone();
        Self { core, recv }
    }

    /// Returns the advertised address of the node that answers at `addr`, if it is known.
    pub(crate) fn canonical(&self, addr: SocketAddr) -> SocketAddr {
        let peer = self.core.canonical(addr);
        let is_self = matches!(*peer.refusal.lock(), Some((RefusalReason::SelfConnect, _)));
        if is_self {
            self.core.id.addr
        } else {
            peer.addr
        }
    }

    /// Returns a running member of another protocol version, among `contacts` or those that dial in.
    pub(crate) fn incompatible_member(
        &self,
        contacts: &[SocketAddr],
    ) -> Option<IncompatibleMember> {
        self.core.incompatible_member(contacts)
    }

    /// Keeps dialing `addr` without the growing backoff.
    pub(crate) fn expect_restart(&self, addr: SocketAddr) {
        self.core.peer(addr).expect_restart();
    }

    #[cfg(feature = "cluster")]
    pub(crate) fn take_evidence(&self, node: super::NodeId) -> Option<super::Evidence> {
        self.core.peer(node.addr).take_evidence(node)
    }

    #[cfg(feature = "cluster")]
    pub(crate) fn crashed(&self, node: super::NodeId) {
        self.core.peer(node.addr).crashed(node);
    }

    /// Sends a payload: as a datagram when it fits, over the control lane otherwise. Dials in the
    /// background and never waits. Payloads beyond [`limits::REMOTE_GOSSIP_BYTES`] are dropped and
    /// counted.
    pub(crate) fn send(&self, to: SocketAddr, payload: &Bytes) {
        if payload.len() > limits::REMOTE_GOSSIP_BYTES || self.core.is_closing() {
            self.core.stats.gossip_dropped();
            return;
        }
        if to == self.core.id.addr {
            self.core.gossip_arrived(to, payload.clone());
            return;
        }
        self.core.canonical(to).gossip(payload);
    }
}
