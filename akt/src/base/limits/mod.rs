//! Defaults and limits, with their units and rationale.
//!
//! Each configurable value names the option that overrides it. Public documentation cannot link here and
//! states the values instead. So when you change one, search the doc comments and `docs/limits.md` for it.

#![cfg_attr(
    not(all(
        feature = "full",
        feature = "admin",
        feature = "http",
        feature = "opentelemetry",
        feature = "sqlite"
    )),
    allow(
        dead_code,
        unused_imports,
        unreachable_pub,
        reason = "most limits belong to optional features"
    )
)]

mod actors;
mod cluster;
mod delivery;
mod durable;
mod grains;
mod http;
mod patterns;
mod projections;
mod remote;
mod sagas;
mod services;
mod store;
mod streams;
mod system;
mod tasks;
mod telemetry;
mod testkit;

pub(crate) use actors::*;
pub(crate) use cluster::*;
pub(crate) use delivery::*;
pub(crate) use durable::*;
pub(crate) use grains::*;
pub(crate) use http::*;
pub(crate) use patterns::*;
pub(crate) use projections::*;
pub(crate) use remote::*;
pub(crate) use sagas::*;
pub(crate) use services::*;
pub(crate) use store::*;
pub(crate) use streams::*;
pub(crate) use system::*;
pub(crate) use tasks::*;
pub(crate) use telemetry::*;
pub(crate) use testkit::*;

// Generated code and the authors of stores get these through re-exports.
pub use grains::GRAIN_IDLE;
pub use store::{STORE_BATCH_BYTES, STORE_TIMEOUT};
