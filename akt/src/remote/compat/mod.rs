//! Compatibility between nodes that run different versions of a protocol.

pub(super) mod method_map;
pub(super) mod mismatch;
pub(super) mod registry;
