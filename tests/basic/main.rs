//! The tests of a plain `cargo test`: local actors, the macros, remoting, a cluster and durable grains.
//!
//! `.ci/run` builds this binary only with the feature `basic`, so a test that needs `full` belongs to another.

mod behaviors;
mod cluster;
mod dsl;
mod durable;
mod lifecycle;
mod messaging;
mod patterns;
mod remote;
mod testkit;
