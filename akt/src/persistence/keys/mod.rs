//! Idempotency keys outside of an activation: how a caller sends one, whose it is, and how stored ones are found.

pub(crate) mod http_key;
pub(super) mod key_scan;
pub(crate) mod key_scope;
pub(super) mod keyed;
pub(crate) mod renamed_keys;
pub(super) mod retired_key;
pub(crate) mod retry_keys;
