//! The generated HTTP API, authorization of calls, and serving through a shutdown.

mod authorization;
mod calls;
mod client;
mod connections;
mod cors;
mod deploys;
mod errors;
mod events;
#[cfg(target_os = "linux")]
mod files;
mod fixtures;
mod handler_errors;
mod handwritten;
mod key_scopes;
mod key_text;
mod limits;
mod logout;
mod logs;
mod memory;
mod metrics;
mod middleware;
pub mod nginx;
mod origins;
mod reads;
mod releases;
mod requests;
mod responses;
mod sagas;
mod secrets;
mod serde;
mod shutdown;
mod socket;
mod stream_access;
mod streams;
mod tools;
mod types;
mod typescript;
