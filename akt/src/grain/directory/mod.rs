//! The grains that are active on this node: their entries, their activations and the calls that wait for them.
//!
//! This module does not name the persistence layer. A durable activation reaches its entry through the `Owner` trait.

pub(super) mod activation;
pub(super) mod admission;
pub(super) mod backlog;
pub(super) mod delivery;
pub(super) mod entry;
pub(super) mod eviction;
#[cfg(feature = "admin")]
pub(crate) mod failures;
pub(super) mod host;
pub(super) mod inbound;
pub(super) mod keep_alive;
pub(super) mod key_hash;
pub(super) mod pace;
pub(super) mod refusal;
pub(super) mod residents;
pub(super) mod shedding;
pub(super) mod slot;
pub(super) mod vtable;
