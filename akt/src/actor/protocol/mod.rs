//! Protocols: references that expose a subset of an actor's handlers.

pub(crate) mod facet;
pub(super) mod grain;
pub(super) mod narrow;
