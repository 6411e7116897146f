//! The sans-I/O association protocol. It is synchronous, and the caller supplies time and
//! randomness.

pub(crate) mod association;
pub(crate) mod cbor;
pub(crate) mod compression;
pub(crate) mod frame;
pub(crate) mod handshake;
pub(crate) mod lane;
pub(crate) mod link;
pub(crate) mod pending;
pub(crate) mod protocols;
pub(crate) mod reader;
pub(crate) mod short;
#[cfg(test)]
mod tests;
