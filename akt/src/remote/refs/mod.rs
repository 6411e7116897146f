//! Serialization of actor and grain references.

pub(super) mod actor;
pub(super) mod grain;
pub(super) mod locator;
pub(super) mod qualified;
pub(super) mod target;
