//! Tests of a whole cell, without a dispatcher.

#[cfg(akt_loom)]
mod loom;
#[cfg(not(akt_shuttle))]
#[allow(
    dead_code,
    reason = "the models and the other tests use different parts"
)]
pub(in crate::actor::cell) mod model;
#[cfg(not(any(akt_loom, akt_shuttle)))]
mod parked;
