//! Discovery and, with the feature `datacenter`, a control plane in etcd. Requires the `etcd` feature.

mod client;
#[cfg(feature = "datacenter")]
mod control_plane;
mod discovery;

pub use client::EtcdConfig;
#[cfg(feature = "datacenter")]
pub use control_plane::EtcdControlPlane;
pub use discovery::Etcd;
