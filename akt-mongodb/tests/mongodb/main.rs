//! Tests on a replica set. `.ci/services` runs them.

#![allow(
    missing_debug_implementations,
    unreachable_pub,
    clippy::disallowed_methods,
    clippy::indexing_slicing,
    clippy::large_futures,
    clippy::panic,
    clippy::print_stdout,
    clippy::unwrap_used,
    reason = "tests panic, print and run in real time"
)]

mod contract;
mod expiry;
mod formats;
mod guards;
mod in_flight;
mod migration;
mod recovery;
mod refusals;
mod retention;
mod sample;
#[path = "../support/mod.rs"]
mod support;
