//! Errors from joining a cluster and waiting for members.

use std::net::SocketAddr;
use std::time::Duration;

use thiserror::Error;

/// An error returned when a node fails to join a cluster.
#[derive(Debug, Clone, PartialEq, Eq, Error)]
#[non_exhaustive]
pub enum JoinError {
    /// No seed responded before the deadline.
    #[error(
        "no seed responded within {within:?}, tried {tried:?}; check that one of them is running with the same cluster id, identity and transport. If the network blocks UDP, set AKT_TRANSPORT=tcp on every node"
    )]
    NoSeedAnswered {
        /// The seeds, without this node itself.
        tried: Vec<SocketAddr>,
        /// How long the node waited.
        within: Duration,
    },
    /// The node name exceeds the length limit.
    #[error("node name too long ({bytes} bytes, limit {limit}); choose a shorter one")]
    NameTooLong {
        /// Length of the name.
        bytes: usize,
        /// Longest length allowed.
        limit: usize,
    },
    /// The system or its remoting shut down during the join.
    #[error("the system shut down while joining the cluster; join with a running system")]
    ShutDown,
    /// The node joined, but could not exchange its grain kinds with every member.
    #[error(
        "not all members responded within {within:?}; check that every node can reach every other"
    )]
    MemberUnreachable {
        /// How long the node waited.
        within: Duration,
    },
    /// No seed let this node join, and the connection to this one was refused. A member that runs an
    /// incompatible release of akt also keeps this node from founding a cluster.
    #[error("cannot join through seed {seed}: {text}")]
    Refused {
        /// The seed, or the incompatible member.
        seed: SocketAddr,
        /// The reason for the refusal.
        reason: crate::remote::RefusalReason,
        /// A description with a suggested fix.
        text: std::sync::Arc<str>,
    },
    /// No cluster was found, and too few nodes were waiting to form one.
    #[error(
        "no cluster found at {tried:?}, and only {found} of the {needed} nodes needed to form one are running; start more, or set `expected_size`. If they are running{}",
        advice_if_running(.tried)
    )]
    NoMajority {
        /// The number of waiting nodes that count toward the majority.
        found: usize,
        /// The size of the majority.
        needed: usize,
        /// The seeds, without this node itself.
        tried: Vec<SocketAddr>,
    },
    /// No cluster was found, and discovery was failing at the deadline.
    #[error("{reason}")]
    Discovery {
        /// The provider's error.
        reason: String,
    },
    /// A setting is invalid.
    #[error("invalid cluster setting: {reason}")]
    Setting {
        /// What is wrong.
        reason: String,
    },
    /// The data directory is unreadable, in use, a copy of a running node's, restored from a backup, or
    /// belongs to another cluster or a newer version.
    #[error("cannot use the data directory: {reason}")]
    DataDir {
        /// The path and the cause.
        reason: String,
    },
}

/// The network cannot be at fault if the node had no address to try.
fn advice_if_running(tried: &[SocketAddr]) -> &'static str {
    if tried.is_empty() {
        ", check the seeds or the discovery settings, which have listed no other node"
    } else {
        " and the network blocks UDP, set AKT_TRANSPORT=tcp on every node"
    }
}

impl JoinError {
    /// Returns `true` if retrying the join may succeed.
    #[must_use]
    pub fn is_transient(&self) -> bool {
        matches!(
            self,
            Self::NoSeedAnswered { .. }
                | Self::MemberUnreachable { .. }
                | Self::NoMajority { .. }
                | Self::Discovery { .. }
        )
    }
}

/// The cluster did not reach the requested size before the timeout.
#[derive(Debug, Clone, PartialEq, Eq, Error)]
#[error(
    "expected {wanted} members but found {found} after {within:?}; start the other nodes or increase the timeout"
)]
#[non_exhaustive]
pub struct TooFewMembers {
    /// The requested number of members.
    pub wanted: usize,
    /// The number of members at the deadline.
    pub found: usize,
    /// The timeout.
    pub within: Duration,
}
