//! Node identifiers.

use core::fmt;
use core::net::{IpAddr, Ipv6Addr, SocketAddr};

use serde::{Deserialize, Serialize};

use crate::wire::stable_id;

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
/// The next 48 bits identify the holder of the certificate, and the last 64 one of its processes.
const CLIENT_PREFIX: u128 = 0x100;
const HOLDER_BITS: u32 = 48;

pub(super) fn client_addr(holder: u64, instance: u64) -> SocketAddr {
    let holder = u128::from(holder >> (64 - HOLDER_BITS));
    let bits = CLIENT_PREFIX << 112 | holder << 64 | u128::from(instance);
    (Ipv6Addr::from_bits(bits), 0).into()
}

pub(super) fn is_client(addr: SocketAddr) -> bool {
    client_holder(addr).is_some()
}

/// Returns the part of a client's address that is derived from its certificate.
pub(super) fn client_holder(addr: SocketAddr) -> Option<u128> {
    match addr.ip() {
        IpAddr::V6(ip) if ip.to_bits() >> 112 == CLIENT_PREFIX => Some(ip.to_bits() >> 64),
        _ => None,
    }
}

/// Returns the address of a peer that is not a member. It is `claimed` only if that address belongs
/// to `holder`, so that the peer cannot take the place of a member or of another client.
pub(super) fn restricted_addr(holder: u64, claimed: SocketAddr) -> SocketAddr {
    if client_holder(claimed) == client_holder(client_addr(holder, 0)) {
        claimed
    } else {
        client_addr(holder, stable_id(&claimed.to_string()))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_peer_keeps_only_an_address_of_its_own_certificate() {
        let web = stable_id("web");
        let other = stable_id("other");
        let own = client_addr(web, 7);
        assert_eq!(restricted_addr(web, own), own);
        for claimed in [client_addr(other, 7), ([127, 0, 0, 1], 7000).into()] {
            let given = restricted_addr(web, claimed);
            assert_eq!(client_holder(given), client_holder(own));
            assert_ne!(given, claimed);
        }
    }
}
