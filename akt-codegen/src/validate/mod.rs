//! Checks the model, with one function and one error code per rule.
//!
//! Checks that need type information are left to rustc: `expand` emits bounds at the user's types,
//! and the runtime's traits supply the error messages.

pub(crate) mod actor;
pub(crate) mod argument;
pub(crate) mod contract;
pub(crate) mod grain_key;
pub(crate) mod handlers;
pub(crate) mod hook;
pub(crate) mod http;
pub(crate) mod implement;
pub(crate) mod input;
pub(crate) mod main_fn;
pub(crate) mod message;
pub(crate) mod options;
pub(crate) mod parts;
pub(crate) mod renamed;
pub(crate) mod returns;
mod serde;
pub(crate) mod signature;
mod types;
pub(crate) mod wire;
