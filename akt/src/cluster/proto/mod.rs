//! Sans-I/O state machines that derive membership from gossip.
//!
//! This module does not await, read a clock or use randomness. Time is passed in as a [`Duration`]
//! since the driver started, so the view is deterministic and tests need no network.
//!
//! [`Duration`]: std::time::Duration

mod crashes;
mod debounce;
mod detector;
mod health;
mod join;
mod origins;
mod starvation;
#[cfg(test)]
mod tests;
mod view;

pub(crate) use crashes::Crashes;
pub(crate) use detector::Detection;
pub(crate) use health::{Health, Monitor, Workload};
pub(crate) use join::{Join, Verdict};
pub(crate) use starvation::Lag;
pub(crate) use view::{Duplicate, Founding, Heartbeat, Observation, Phase, View};
