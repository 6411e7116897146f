//! Builds the model from tokens. Parsers report errors and return as much as they could parse.
//!
//! Function bodies are never parsed, so editor completion works in incomplete code.

pub(crate) mod actor;
pub(crate) mod args;
pub(crate) mod attributes;
pub(crate) mod contract;
mod conversion;
pub(crate) mod durable;
pub(crate) mod grain_key;
pub(crate) mod handlers;
pub(crate) mod head;
pub(crate) mod impl_block;
pub(crate) mod implement;
pub(crate) mod index;
pub(crate) mod mailbox;
pub(crate) mod main_fn;
pub(crate) mod message;
pub(crate) mod method;
pub(crate) mod options;
pub(crate) mod ordered_key;
pub(crate) mod parts;
pub(crate) mod recovery;
pub(crate) mod reply;
pub(crate) mod self_type;
pub(crate) mod serde;
pub(crate) mod specialization;
mod status;
pub(crate) mod surrogate;
pub(crate) mod used_fields;
mod via;
