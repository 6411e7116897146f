//! Generates code from the model. This stage cannot fail.
//!
//! Generated code uses absolute paths so that it is independent of the user's imports, follows
//! source order so that builds are reproducible, and contains no `unsafe`.

pub(crate) mod actor;
pub(crate) mod behavior;
pub(crate) mod codec;
mod collections;
pub(crate) mod contract;
pub(crate) mod contract_stub;
mod conversion;
mod durable;
pub(crate) mod error_type;
pub(crate) mod generics;
pub(crate) mod grain_key;
pub(crate) mod handlers;
pub(crate) mod index;
pub(crate) mod main_fn;
pub(crate) mod message;
pub(crate) mod ordered_key;
pub(crate) mod parts;
pub(crate) mod ref_codec;
pub(crate) mod reference;
