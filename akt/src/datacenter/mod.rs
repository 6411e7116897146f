//! Independent clusters that find each other through a control plane. Requires the `datacenter` feature.
//!
//! Configure a node with [`DatacenterConfig`], and use it through [`Datacenters`].
//! `docs/multi-datacenter.md` is the manual.
//!
//! The control plane only supplies addresses and placement data. Nodes connect to each other
//! directly, and only if both sides [trust](DatacenterConfig::trust) each other.
//!
//! # Changing a home
//!
//! These checks keep a durable grain from starting empty after a change of its kind's `home` function. Two functions may
//! differ while their datacenters run different executables, or with `home_with`, while their settings differ.
//!
//! ## The check in the new home
//!
//! While the functions may differ, a node asks the other datacenters before it activates a grain that has no stored
//! state. That takes one round trip, and sends them the grain's key. Stored grains are not affected.
//!
//! | In the other datacenter | The call fails with |
//! |---|---|
//! | The store has the grain | `StoreErrorKind::Config`, which names the fix |
//! | A host still has a function by which the grain belongs there | `StoreErrorKind::Unavailable`, until that host is replaced |
//! | No host replies within 3 seconds, or the store is down | `StoreErrorKind::Unavailable`, unless both datacenters use `home` |
//!
//! No grain waits for a datacenter that is known to be unreachable. If both use `home` and only the other's store is
//! silent, the first grains wait for 3 seconds, and later ones for half a second.
//!
//! These lookups end once all hosts of the other datacenter run one executable with the same function or settings as
//! this one, and one of them has read all keys without finding a moved grain. A host does that 10 minutes after another
//! has last left, or at once if it is the only one, but not while it has `AKT_ACCEPT_SCHEMA=KIND`.
//!
//! A datacenter that has never replied for the kind is not asked, so that the first one can start alone. If a known one
//! will not reply again, remove it from `trust`, or restart each host once with `AKT_ACCEPT_SCHEMA=KIND`.
//!
//! ## The checks in the old home
//!
//! These checks do not rely on the settings. A starting node applies its function to all stored keys, and fails if it
//! finds a grain that has moved. `check_schema` does the same before a deploy.
//!
//! Reading the keys takes one query for every 256 grains, so allow for it in your startup probe. A restart or a
//! scale-out skips it if the previous start in the datacenter had the same executable and the same settings.
//!
//! A deploy or a rollback reads all keys, and logs its progress every 10 seconds. To start without that delay, run
//! `check_schema` with the new executable while the old one still serves, and then start with `AKT_ACCEPT_SCHEMA=KIND`.
//! The node then reads the keys in the background. That setting accepts the move of every stored grain, and turns off
//! the rest of the kind's schema check, so run `check_schema` without it.
//!
//! A start cannot see the grains that the previous build stores later, nor that a static or an environment variable has
//! changed the function. So a host of the kind also looks in its own store before it sends a call to another datacenter.
//! If it finds the grain there, an ask fails with `StoreErrorKind::Config`, which names the fix, and a tell becomes a
//! dead letter.
//!
//! This check runs after the node's start, after another host has left, and while the datacenter has a host with another
//! executable or other settings. When none of that has happened for 10 minutes, or no other host is left, the node reads
//! all keys in the background, and ends the check if no grain is affected. If the store is down, or needs more than 2
//! seconds for the waiting calls, they are sent unchecked, unless the node has already found an affected grain. A node
//! that is shutting down also sends its tells unchecked. While the check runs, a tell that cannot be serialized or is
//! too large becomes a dead letter, instead of returning to its sender.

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
