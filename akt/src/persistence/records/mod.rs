//! The formats of what akt keeps in a store. This module does no I/O.

pub(crate) mod digest;
pub(super) mod failed_call;
pub(crate) mod format;
pub(super) mod key_record;
pub(crate) mod record_kind;
#[cfg(feature = "cluster")]
pub(crate) mod residence;
pub(crate) mod stored_call;
pub(crate) mod task;
#[cfg(any(feature = "cluster", feature = "encryption"))]
pub(super) mod undelivered;
