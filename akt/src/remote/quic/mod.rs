//! The QUIC transport for the association protocol, built on quinn, rustls and rcgen.
//!
//! Outside this module, `remote::peer` holds quinn's connection handles to close them and to send gossip datagrams,
//! and `remote::authorize` reads the peer's certificates.

pub(crate) mod abandoned;
mod accept;
mod callback;
pub(crate) mod closed_ports;
pub(crate) mod connection;
pub(super) mod dial;
mod driver;
pub(crate) mod endpoint;
pub(crate) mod handshake;
#[cfg(target_os = "linux")]
mod icmp;
pub(crate) mod identity;
mod reader;
pub(super) mod reload;
pub(super) mod renewal;
mod repoll;
pub(crate) mod socket;
mod tcp;
#[cfg(test)]
pub(super) mod tests;
#[cfg(target_os = "linux")]
mod udp;
mod writer;
