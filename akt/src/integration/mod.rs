//! Integrations with third-party crates.

pub mod redb;
