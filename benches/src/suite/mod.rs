//! The workloads and harness shared by the `local` and `peers` benchmarks.
//!
//! This code is in the library so that it can be tested: `cargo test` does not run tests in a
//! benchmark with `harness = false`.

pub mod akt;
pub mod child;
pub mod choice;
pub mod count;
pub mod figures;
pub mod fill;
pub mod frame;
pub mod noise;
pub mod open_loop;
pub mod sheet;
pub mod table;
pub mod workloads;
