//! Loom models of the dispatcher.

#[cfg(akt_loom)]
mod loom;
