//! The caller's side of a message: asks, tells, timeouts and context propagation.

pub(super) mod ask;
pub(crate) mod ask_log;
mod ask_state;
pub(crate) mod caller;
pub(crate) mod caller_scope;
mod deadline;
pub(crate) mod deferred_send;
pub(super) mod expiry;
pub(crate) mod kind;
pub(crate) mod message_context;
pub(crate) mod origin;
pub(crate) mod reading;
#[cfg_attr(not(feature = "http"), allow(dead_code))]
pub(crate) mod request_attempt;
#[cfg_attr(not(feature = "http"), allow(dead_code))]
pub(crate) mod request_keys;
pub(crate) mod requester;
pub(crate) mod time_budget;
pub(crate) mod timeouts;
pub(crate) mod trace;
