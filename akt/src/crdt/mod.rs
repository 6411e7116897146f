//! Replicated data, as conflict-free replicated data types (CRDTs). Requires the `crdt` feature.
//!
//! Start with [`Replicator`]. Every replica holds all keys in memory and accepts updates, also
//! during a partition. Concurrent updates merge by the rules of the [`Key`]'s type. [`Replicated`]
//! lists the operations of each type, and `docs/replicated-data.md` is the manual.
//!
//! All types are views of one delta-state CRDT, a dot store with a causal context (Almeida, Shoker
//! and Baquero, "Delta State Replicated Data Types", 2018). A node can therefore merge, repair and
//! store keys whose Rust types it does not have.

mod bridge;
mod builder;
mod driver;
mod error;
mod key;
mod measures;
mod proto;
mod replicator;
mod snapshot;
mod subscription;
mod types;

pub use builder::ReplicatorBuilder;
pub use error::{CrdtError, ReplicatorError, SnapshotError};
pub use key::Key;
pub use proto::roster::Consistency;
pub use replicator::{Replicator, ReplicatorStats};
pub use subscription::{Change, Subscription};
pub use types::{
    Crdt, Custom, Flag, GCounter, GSet, LWWRegister, MVRegister, Merge, ORMap, ORSet, PNCounter,
    Replicated,
};
