//! Discovery through NATS.

mod config;
mod discovery;

pub use config::NatsConfig;
pub use discovery::Nats;
