//! Mailbox kinds other than the default unbounded queue.

pub(super) mod custom;
pub(super) mod insistence;
pub(super) mod kind;
pub(super) mod locked;
mod order;
pub(super) mod policy;
pub(super) mod preview;
pub(super) mod priority;
