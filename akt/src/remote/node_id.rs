//! Node identifiers.

use core::{fmt, net::SocketAddr};

/// Identifies one incarnation of a node. Ordered by address, then by start time.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub struct NodeId {
    /// The node's advertised address.
    pub addr: SocketAddr,
    /// The node's start time, in milliseconds since the Unix epoch.
    pub incarnation: u64,
}

impl fmt::Display for NodeId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}#{:x}", self.addr, self.incarnation)
    }
}
