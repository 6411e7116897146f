//! Serialization of calls and replies, independent of the transport.

pub(crate) mod codec;
pub(crate) mod loopback;
mod marker;
pub(super) mod method;
pub(super) mod name;
pub(super) mod private;
pub(crate) mod signature;
pub(crate) mod transport;
mod unknown_argument;
