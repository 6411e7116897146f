//! Answers questions about grains and their host. Nothing here sends a message to a grain.

pub(super) mod activity;
pub(super) mod explain;
#[cfg(feature = "admin")]
pub(crate) mod inspect;
pub(crate) mod listing;
pub(super) mod readiness;
pub(crate) mod stuck;
