//! Plain data types that describe the user's item.
//!
//! Derived names are computed once, when the model is built. The model can also represent invalid
//! input, which `validate` rejects.

pub(crate) mod actor;
pub(crate) mod contract;
pub(crate) mod conversion;
pub(crate) mod grain_key;
pub(crate) mod handlers;
pub(crate) mod index;
pub(crate) mod item;
pub(crate) mod main_fn;
pub(crate) mod message;
pub(crate) mod name;
pub(crate) mod ordered_key;
pub(crate) mod parts;
pub(crate) mod serde;
pub(crate) mod via;
