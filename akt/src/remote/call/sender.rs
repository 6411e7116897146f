//! A handle for sending to one node, which saves a lookup in the peer table for each message.

use std::fmt;
use std::net::SocketAddr;
use std::sync::Arc;

use futures_core::future::BoxFuture;

use crate::actor::SendFault;
use crate::actor::cell::message::AnyMessage;
use crate::remote::Remote;
use crate::remote::call::outbound::{self, Target};
use crate::remote::core::Core;
use crate::remote::peer::Peer;

/// Sends messages to one address. Its peer is not evicted while it exists, so these messages use the
/// same lanes as those of [`Remote::send`], and stay in order with them.
pub(crate) struct NodeSender {
    core: Arc<Core>,
    peer: Arc<Peer>,
}

impl NodeSender {
    /// This does not connect to the node.
    pub(crate) fn new(remote: &Remote, to: SocketAddr) -> Self {
        Self {
            core: Arc::clone(&remote.core),
            peer: remote.core.peer(to),
        }
    }

    /// See [`Remote::send`].
    pub(crate) fn send(
        &self,
        target: Target<'_>,
        message: &mut dyn AnyMessage,
    ) -> Result<(), SendFault> {
        let method_map = self.core.announced(&self.peer, message);
        outbound::send_erased(&self.peer, target, &method_map, message, None)
    }

    /// See [`Remote::pace`].
    pub(crate) fn pace(&self, target: Target<'_>) -> Option<BoxFuture<'static, ()>> {
        self.peer.pace(target.lane_key())
    }
}

impl fmt::Debug for NodeSender {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_tuple("NodeSender").field(&self.peer.addr).finish()
    }
}
