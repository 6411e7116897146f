//! The defaults and limits that the API reference states. The runtime's own constants are private.

use std::time::Duration;

pub const AGGREGATE_WITHIN: Duration = Duration::from_secs(30);
pub const BAGGAGE_BYTES: usize = 8192;
pub const BAGGAGE_ENTRIES: usize = 64;
pub const BEHAVIOR_STACK: usize = 64;
pub const DELIVERY_MEMORY: Duration = Duration::from_secs(600);
pub const DELIVERY_WINDOW_MAX: usize = 10_000;
pub const REACTIVATION_WAITING: usize = 1024;
pub const REMOTE_STREAM_CLAIM: Duration = Duration::from_secs(30);
pub const ROUTER_POLL_INTERVAL: Duration = Duration::from_secs(1);
pub const ROUTER_ROUTEES: usize = 1024;
pub const SHUTDOWN_HOOKS: usize = 1024;
pub const SHUTDOWN_TIMEOUT: Duration = Duration::from_secs(10);
pub const STREAM_BUFFER: usize = 512;
pub const STREAM_STABLE_AFTER: Duration = Duration::from_secs(30);
pub const THROTTLE_TIMER_SLACK: Duration =
    Duration::from_millis(if cfg!(windows) { 32 } else { 2 });
pub const TOPICS: usize = 65_536;
pub const TOPIC_PATTERNS: usize = 1024;
pub const WIRE_DEPTH: usize = 192;
pub const WIRE_MESSAGE_BYTES: usize = 64 << 20;
