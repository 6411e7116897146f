//! The generated HTTP API, authorization of calls, and serving through a shutdown.

mod authorization;
mod calls;
mod client;
mod connections;
#[cfg(target_os = "linux")]
mod files;
mod events;
mod fixtures;
mod nginx;
mod requests;
mod sagas;
mod shutdown;
mod streams;
mod tools;
