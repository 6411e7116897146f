//! Defaults and limits, with their units and rationale.
//!
//! Each configurable value names the option that overrides it.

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

use std::time::Duration;

pub use actors::*;
pub use cluster::*;
pub use delivery::*;
pub use durable::*;
pub use grains::*;
pub use http::*;
pub use patterns::*;
pub use projections::*;
pub use remote::*;
pub use sagas::*;
pub use services::*;
pub use store::*;
pub use streams::*;
pub use system::*;
pub use tasks::*;
pub use telemetry::*;
pub use testkit::*;

// Names from version 0.1.0.
#[doc(hidden)]
pub const CIRCLE_ACTORS: usize = DEADLOCK_SEARCH_MAX;
#[doc(hidden)]
pub const CRON_LOOK: Duration = CRON_POLL_INTERVAL;
#[doc(hidden)]
pub const ROUTER_LOOK: Duration = ROUTER_POLL_INTERVAL;
#[doc(hidden)]
pub const PASSIVATION_LOOK: Duration = PASSIVATION_POLL_INTERVAL;
#[doc(hidden)]
pub const REMOTE_SETTLED: Duration = REMOTE_STABLE_AFTER;
#[doc(hidden)]
pub const ROUTER_SETTLED: Duration = ROUTER_STABLE_AFTER;
#[doc(hidden)]
pub const GRAIN_FRUITLESS: u32 = GRAIN_ACTIVATION_ATTEMPTS;
#[doc(hidden)]
pub const THROTTLE_GRAIN: Duration = THROTTLE_TIMER_SLACK;
#[doc(hidden)]
pub const ROUTER_HELD: usize = ROUTER_PENDING_ASKS;
#[doc(hidden)]
pub const TEST_PATIENCE: Duration = TEST_EXPECT_TIMEOUT;
