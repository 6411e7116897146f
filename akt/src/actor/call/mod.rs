//! The caller's side of a message: asks, tells, timeouts and context propagation.

pub(super) mod ask;
mod deadline;
pub(super) mod expiry;
pub(super) mod latency;
pub(crate) mod message_context;
#[cfg_attr(
    not(feature = "remote"),
    allow(dead_code, reason = "only other nodes are told")
)]
pub(crate) mod timeouts;
