//! Calls to and from other nodes.

#[cfg(feature = "cluster")]
mod ask_error;
pub(super) mod caller;
pub(super) mod context;
pub(super) mod control;
pub(super) mod deadlock;
pub(super) mod dedup;
pub(super) mod epochs;
pub(super) mod error_code;
pub(super) mod failover;
pub(super) mod inbound;
pub(super) mod kind;
pub(super) mod outbound;
pub(super) mod policy;
pub(super) mod recent_grain;
pub(super) mod retry;
#[cfg(feature = "cluster")]
pub(super) mod sender;
pub(super) mod service;
pub(super) mod throttle;
pub(super) mod watch;
