//! Loom models of the actor cell.

#[cfg(all(test, akt_loom))]
pub(crate) mod loom;
