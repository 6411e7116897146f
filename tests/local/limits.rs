//! The defaults and limits that the API reference states. The runtime's own constants are private.

#![cfg_attr(not(feature = "full"), allow(dead_code))]

use std::time::Duration;

pub(crate) const AGGREGATE_WITHIN: Duration = Duration::from_secs(30);
pub(crate) const BAGGAGE_BYTES: usize = 8192;
pub(crate) const BAGGAGE_ENTRIES: usize = 64;
pub(crate) const BEHAVIOR_STACK: usize = 64;
pub(crate) const DELIVERY_MEMORY: Duration = Duration::from_secs(600);
pub(crate) const DELIVERY_WINDOW_MAX: usize = 10_000;
pub(crate) const REACTIVATION_WAITING: usize = 1024;
pub(crate) const REMOTE_STREAM_CLAIM: Duration = Duration::from_secs(30);
pub(crate) const ROUTER_POLL_INTERVAL: Duration = Duration::from_secs(1);
pub(crate) const ROUTER_ROUTEES: usize = 1024;
pub(crate) const SHUTDOWN_HOOKS: usize = 1024;
pub(crate) const SHUTDOWN_TIMEOUT: Duration = Duration::from_secs(10);
pub(crate) const STREAM_BUFFER: usize = 512;
pub(crate) const STREAM_STABLE_AFTER: Duration = Duration::from_secs(30);
pub(crate) const THROTTLE_TIMER_SLACK: Duration =
    Duration::from_millis(if cfg!(windows) { 32 } else { 2 });
pub(crate) const TOPICS: usize = 65_536;
pub(crate) const TOPIC_PATTERNS: usize = 1024;
pub(crate) const WIRE_DEPTH: usize = 192;
pub(crate) const WIRE_MESSAGE_BYTES: usize = 64 << 20;
