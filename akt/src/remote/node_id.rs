//! Node identifiers.

use core::fmt;
use core::net::{IpAddr, Ipv6Addr, SocketAddr};

use serde::{Deserialize, Serialize};

/// Identifies one incarnation of a node. Ordered by address, then by start time.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, PartialOrd, Ord, Serialize, Deserialize)]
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

/// Clients are identified by addresses in the reserved block `100::/16`, which are never dialed.
const CLIENT_PREFIX: u128 = 0x100;

pub(super) fn client_addr(id: u128) -> SocketAddr {
    (Ipv6Addr::from_bits(CLIENT_PREFIX << 112 | id >> 16), 0).into()
}

pub(super) fn is_client(addr: SocketAddr) -> bool {
    matches!(addr.ip(), IpAddr::V6(ip) if ip.to_bits() >> 112 == CLIENT_PREFIX)
}
