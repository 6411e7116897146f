//! The QUIC transport for the association protocol, built on quinn, rustls and rcgen.

pub(crate) mod abandoned;
pub(crate) mod connection;
pub(crate) mod endpoint;
pub(crate) mod handshake;
pub(crate) mod identity;
pub(super) mod reload;
pub(crate) mod socket;
