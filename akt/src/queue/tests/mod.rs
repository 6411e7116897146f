//! Unit tests and loom models of the queues.

#[cfg(akt_loom)]
mod loom;
#[cfg(not(akt_loom))]
mod unit;
