//! Partial failures with real processes, PostgreSQL and dropped packets.
//!
//! Each test starts its own servers in its own network namespace, and prints its recovery times.
//! `.ci/services` runs those of `connections`, and `.ci/full` those of `cluster` and `crashes`.

#![cfg(target_os = "linux")]

mod cluster;
mod connections;
mod crashes;
mod fixtures;
mod node;
mod postgres;
