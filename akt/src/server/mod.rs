//! The connection handling that the admin server and the HTTP API share.

pub(crate) mod files;
pub(crate) mod unread;

/// Returns the address at which a browser on this machine reaches a listener.
#[cfg(any(feature = "http", feature = "dashboard"))]
pub(crate) fn browsable(mut address: std::net::SocketAddr) -> std::net::SocketAddr {
    use std::net::{IpAddr, Ipv4Addr, Ipv6Addr};

    match address.ip() {
        IpAddr::V4(Ipv4Addr::UNSPECIFIED) => address.set_ip(Ipv4Addr::LOCALHOST.into()),
        IpAddr::V6(Ipv6Addr::UNSPECIFIED) => address.set_ip(Ipv6Addr::LOCALHOST.into()),
        _ => {}
    }
    address
}
