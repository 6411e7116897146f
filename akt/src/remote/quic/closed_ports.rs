//! Records the addresses whose hosts have refused a packet of an established connection.

use std::collections::BTreeSet;
use std::net::SocketAddr;

use parking_lot::Mutex;

use crate::base::limits;

/// By the address at which quinn knows the peer.
#[derive(Debug, Default)]
pub(crate) struct ClosedPorts(Mutex<BTreeSet<SocketAddr>>);

impl ClosedPorts {
    pub(crate) fn insert(&self, addr: SocketAddr) {
        let mut closed = self.0.lock();
        // Nothing takes the addresses of clients. Losing a member's only delays its failover.
        if closed.len() >= limits::REMOTE_CLOSED_PORTS {
            closed.clear();
        }
        closed.insert(addr);
    }

    /// Returns `true` if `addr` has refused a packet since the last call.
    pub(crate) fn take(&self, addr: SocketAddr) -> bool {
        self.0.lock().remove(&addr)
    }
}
