//! Discovery through NATS. Requires the `nats` feature. Other features add a control plane and a JetStream publisher.

mod config;
mod connection;
#[cfg(feature = "datacenter")]
mod control_plane;
mod discovery;
#[cfg(feature = "persistence")]
mod publisher;

pub use config::NatsConfig;
#[cfg(feature = "datacenter")]
pub use control_plane::NatsControlPlane;
pub use discovery::Nats;
#[cfg(feature = "persistence")]
pub use publisher::JetStreamPublisher;
