//! Calls to and from other nodes.

pub(super) mod control;
pub(super) mod error_code;
pub(super) mod inbound;
pub(super) mod outbound;
pub(super) mod retry;
pub(super) mod watch;
