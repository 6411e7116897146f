//! Discovery and, with the feature `datacenter`, a control plane in NATS.

mod config;
#[cfg(feature = "datacenter")]
mod control_plane;
mod discovery;

pub use config::NatsConfig;
#[cfg(feature = "datacenter")]
pub use control_plane::NatsControlPlane;
pub use discovery::Nats;
