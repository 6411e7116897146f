//! Cluster membership, failure detection and grain placement. Requires the `cluster` feature.
//!
//! ```text
//!  gossip over QUIC ─▶ observations ─▶ proto::View ─▶ members, events, placement ─▶ readers
//!    (chitchat)        every tick       decides           published at once            lock-free
//! ```
//!
//! A [`Node`](crate::Node) joins a cluster when it starts, and its [`Cluster`] shows the members.
//!
//! # Guarantees
//!
//! Membership is eventually consistent. Each node derives its own view from gossiped heartbeats.
//! Nodes observe a change at slightly different times, and their views diverge during a partition.
//! Membership alone cannot guarantee uniqueness under every failure.
//!
//! | Event | Other nodes observe | Default timing |
//! |---|---|--:|
//! | A node joins | `Up` | a few gossip rounds, under 1 s |
//! | A node leaves | `Left` | when its [`Cluster::leave`] returns |
//! | A process is killed, and its host [refuses packets](ClusterBuilder::fast_crash_detection) | `Down` | about 1 s |
//! | A host fails or is cut off | `Suspected`, then `Down` | 3 s, then 6 s; at most 9 s |
//! | A process stalls for 2 s | nothing | |
//! | A process restarts | `Up` for the new incarnation, `Down` for the old | immediately |
//!
//! A node does not count its own pauses toward the heartbeat timeouts of other members.

mod builder;
mod call_policy;
mod contacts;
pub(crate) mod control;
pub mod discovery;
mod disk;
mod driver;
mod error;
mod event;
mod gossip;
mod handle;
mod hosts;
mod lag;
mod launch;
mod member;
mod membership;
mod misconfigurations;
mod placement;
mod proto;
#[cfg(any(feature = "crdt", feature = "pubsub"))]
pub(crate) mod service;
mod slices;
mod stops;

#[cfg(test)]
mod tests;

pub use builder::ClusterBuilder;
pub(crate) use builder::check_app_version;
pub use control::{LeaderChanged, NoQuorum, Quorum, RecoveryError};
pub use error::{JoinError, TooFewMembers};
pub use event::{MemberEvent, MemberEvents};
pub use handle::Cluster;
pub(crate) use hosts::{Hosts, Placements, group_marker, slice_marker, weight_marker};
pub(crate) use member::Exclusion;
pub use member::{Member, MemberStatus};
pub(crate) use misconfigurations::Misconfigurations;
pub(crate) use placement::{Placement, shard_of, strict_kind};
