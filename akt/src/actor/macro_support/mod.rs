//! Helpers that generated code calls.

pub(super) mod clone_probe;
pub(super) mod debug_probe;
pub(super) mod defer_probe;
pub(super) mod envelope;
pub(super) mod error_counter;
pub(super) mod failure_watch;
pub(super) mod future_size;
pub(super) mod handler_future;
pub(super) mod hints;
pub(super) mod hook_probe;
pub(super) mod sync_probe;
