//! Model → tokens. Cannot fail: whatever is wrong was reported before.
//!
//! All paths are absolute, so that nothing depends on what the user imported or named; the order is that of the
//! source, so that two builds give the same code; there is no `unsafe`.

pub(crate) mod actor;
pub(crate) mod behavior;
pub(crate) mod codec;
pub(crate) mod contract;
pub(crate) mod contract_stub;
pub(crate) mod error_type;
pub(crate) mod generics;
pub(crate) mod grain_key;
pub(crate) mod handlers;
pub(crate) mod main_fn;
pub(crate) mod message;
pub(crate) mod ref_codec;
pub(crate) mod reference;
