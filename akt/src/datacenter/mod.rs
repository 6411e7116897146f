//! Independent clusters that find each other through a control plane. Requires the `datacenter` feature.
//!
//! Configure a node with [`DatacenterConfig`], and use it through [`Datacenters`].
//! `docs/multi-datacenter.md` is the manual.
//!
//! The control plane only supplies addresses and placement data. Nodes connect to each other
//! directly, and only if both sides [trust](DatacenterConfig::trust) each other.

mod config;
#[cfg(feature = "testkit")]
pub mod conformance;
mod control_plane;
mod driver;
mod handle;
mod memory;
mod record;
mod spawn;
mod state;
mod static_list;
mod table;

pub use crate::remote::boundary::Trust;
pub use config::DatacenterConfig;
pub use control_plane::{ControlPlane, ControlPlaneError, Entry};
#[cfg(any(feature = "crdt", feature = "pubsub"))]
pub(crate) use driver::add_bridges;
pub use handle::{Datacenter, Datacenters};
pub use memory::InMemory;
pub use record::{Record, State};
pub use spawn::DatacenterSpawn;
pub use static_list::StaticList;
pub use table::{DatacenterInfo, Table};
