//! Integrations with third-party crates and services.

#[cfg(feature = "__client")]
mod client;
#[cfg(feature = "consul")]
pub mod consul;
#[cfg(feature = "dns")]
pub mod dns;
#[cfg(feature = "etcd")]
pub mod etcd;
#[cfg(feature = "kafka")]
pub mod kafka;
#[cfg(feature = "kubernetes")]
pub mod kubernetes;
#[cfg(feature = "mdns")]
pub mod mdns;
#[cfg(feature = "nats")]
pub mod nats;
#[cfg(feature = "opentelemetry")]
pub mod otlp;
#[cfg(any(feature = "__client", feature = "dns", feature = "mdns"))]
mod provider;
#[cfg(feature = "persistence")]
pub mod redb;

#[cfg(feature = "__client")]
pub use client::{Secret, Tls};
