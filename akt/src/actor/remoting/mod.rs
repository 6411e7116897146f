//! Serialization of calls and replies, independent of the transport.

pub(super) mod codec;
pub(crate) mod loopback;
pub(super) mod method;
pub(super) mod name;
pub(crate) mod transport;
