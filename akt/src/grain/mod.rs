//! Grains, or virtual actors. A grain is addressed by kind and key, and activated by its
//! first message. Requires the `cluster` feature.
//!
//! Start a [`Node`](crate::Node) that hosts the kind, then call grains with
//! [`GrainExt::grain`]. A grain keeps its state across activations only if it is `durable`, which
//! needs the `persistence` feature and a store.
//!
//! ```
//! # #[cfg(all(feature = "macros", feature = "persistence"))] {
//! # use akt::prelude::*;
//! #[grain(key = String, name = "theater.Seat", durable)]
//! #[derive(Default)]
//! struct Seat {
//!     is_booked: bool,
//! }
//!
//! #[handlers]
//! impl Seat {
//!     #[handler]
//!     pub fn book(&mut self) -> bool {
//!         !std::mem::replace(&mut self.is_booked, true)
//!     }
//! }
//!
//! # async fn example() -> Result<(), Box<dyn std::error::Error>> {
//! let node = akt::Node::builder("theater");
//! let node = node.grain::<Seat>().start().await?;
//! assert!(node.grain::<Seat>("3C".to_owned()).book().await?);
//! # Ok(()) }
//! # }
//! ```
//!
//! # Guarantees
//!
//! - A node owns only the kinds that it has registered. Every node with a grain service can call
//!   every kind.
//! - When nodes join or leave, a grain's new activation starts after the old one's stop hook has
//!   finished. Calls wait in the meantime, in order.
//! - During a network partition, each side can activate the same grain, unless its kind has
//!   `consistency = strict`. When it heals, the smaller
//!   side discards its activations without running their stop hooks. So does a node that was paused
//!   for long enough to be declared down.
//! - Passivation, eviction and handoff lose no messages. A crash loses what was in memory.
//! - A grain that fails is restarted like an actor. If its start hook fails, waiting asks fail with
//!   [`SendFault::GrainNotStarted`](crate::actor::SendFault::GrainNotStarted), waiting tells become
//!   dead letters, and the next call tries again.

pub(crate) mod client;
pub(crate) mod directory;
#[cfg(feature = "persistence")]
pub(crate) mod durable;
pub(crate) mod executable;
mod handle;
mod handoff;
mod keep_alive;
mod kind;
pub mod live;
mod measures;
mod migration;
pub(crate) mod named;
mod proto;
mod routing;
mod schedule;
mod service;
mod spec;
pub(crate) mod status;
mod subscription;

pub use directory::eviction::MemoryThreshold;
#[cfg(feature = "http")]
pub(crate) use directory::refusal::EarlyRefusal;
#[cfg(feature = "persistence")]
#[doc(inline)]
pub use durable::index;
#[cfg(all(feature = "admin", feature = "persistence"))]
pub(crate) use durable::task::silent_tasks;
#[cfg(feature = "persistence")]
pub use durable::task::{
    AttemptFailure, Finished, Task, TaskCall, TaskContext, TaskError, TaskErrorKind, TaskLimit,
    TaskResult,
};
#[cfg(feature = "persistence")]
pub use durable::transaction::{
    CallError, Calls, Transaction, TransactionError, TransactionFuture,
};
#[cfg(feature = "persistence")]
pub use durable::{DroppedField, ReminderSetup, StoredGrains};
pub use handle::{GrainExt, Grains, GrainsBuilder, GrainsError};
pub use kind::GrainKind;
pub(crate) use kind::Registration;
#[doc(hidden)]
pub use migration::field_labels::FieldAddresses;
pub use named::{ClusterSpawn, Placement, RelocationEvent};
#[doc(hidden)]
pub use routing::reference::GrainReference;
pub use schedule::{ClusterSchedule, ClusterScheduleInfo};
pub use spec::{Grain, GrainSpec, GrainState, Keyed};
pub use status::activity::IsActiveError;
pub(crate) use status::activity::is_active;
pub use status::explain::Explanation;
pub use status::listing::{ListEntry, ListPage};
pub use status::readiness::NotReady;
