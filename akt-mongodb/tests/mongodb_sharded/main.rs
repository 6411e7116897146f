//! Tests and the benchmark on sharded clusters. `.ci/full mongodb_sharded mongodb_scaling` runs them.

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
mod cpu;
mod faults;
mod outages;
mod scaling;
#[path = "../support/mod.rs"]
mod support;
mod transfers;

#[allow(
    warnings,
    reason = "`akt-tests` lints these files, and uses all of their items"
)]
#[path = "../../../tests/marketplace"]
mod marketplace {
    pub mod app;
    pub mod audit;
    pub mod catalog_audit;
    pub mod catalog_model;
    pub mod coverage;
    pub mod loopback;
    pub mod operations;
    pub mod plan;
    pub mod user;
    pub mod world;
}

// Its modules refer to each other through the crate root.
use self::marketplace::*;
