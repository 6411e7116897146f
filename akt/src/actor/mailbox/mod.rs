//! Mailbox kinds other than the default unbounded queue.

pub(super) mod kind;
pub(super) mod locked;
pub(super) mod policy;
