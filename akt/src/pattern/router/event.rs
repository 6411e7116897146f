//! Router events, statistics and errors.

use std::fmt;

use crate::actor::{ActorPath, SpawnError, StopReason};

/// A router lifecycle event, published on
/// [`ActorSystem::events`](crate::system::ActorSystem::events). Each router's events arrive in
/// order.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub enum RouterEvent {
    /// A routee was added.
    Added {
        /// The router.
        router: ActorPath,
        /// The routee.
        routee: ActorPath,
        /// The incarnation of the routee.
        uid: u64,
    },
    /// A routee was removed on request.
    Removed {
        /// The router.
        router: ActorPath,
        /// The routee.
        routee: ActorPath,
        /// The incarnation of the routee.
        uid: u64,
    },
    /// A routee terminated without being removed by the router.
    Ended {
        /// The router.
        router: ActorPath,
        /// The routee.
        routee: ActorPath,
        /// The incarnation of the routee.
        uid: u64,
        /// The reason it terminated.
        reason: StopReason,
    },
    /// A terminated routee was replaced.
    Replaced {
        /// The router.
        router: ActorPath,
        /// The terminated routee.
        old: ActorPath,
        /// The replacement.
        routee: ActorPath,
        /// The incarnation of the replacement.
        uid: u64,
    },
    /// A routee's slot was abandoned because it reached the replacement limit.
    GivenUp {
        /// The router.
        router: ActorPath,
        /// The last routee in the slot.
        old: ActorPath,
    },
    /// The router has stopped.
    Stopped {
        /// The router.
        router: ActorPath,
    },
}

impl fmt::Display for RouterEvent {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Added { router, routee, .. } => write!(f, "{router} added {routee}"),
            Self::Removed { router, routee, .. } => write!(f, "{router} removed {routee}"),
            Self::Ended {
                router,
                routee,
                reason,
                ..
            } => write!(f, "{routee} of {router} terminated: {reason}"),
            Self::Replaced {
                router,
                old,
                routee,
                ..
            } => write!(f, "{router} replaced {old} with {routee}"),
            Self::GivenUp { router, old } => write!(f, "{router} gave up replacing {old}"),
            Self::Stopped { router } => write!(f, "{router} stopped"),
        }
    }
}

/// A snapshot of a router's statistics.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub struct RouterStats {
    /// The routees, in the order they were added.
    pub routees: Vec<RouteeStats>,
    /// The number of fan-out copies that became dead letters, for example due to a full mailbox.
    pub missed: u64,
}

/// Statistics for one routee.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub struct RouteeStats {
    /// The routee's path.
    pub path: ActorPath,
    /// The routee's incarnation.
    pub uid: u64,
    /// The number of messages it accepted from this router.
    pub routed: u64,
    /// The current load as defined by [`Routing::LeastMailbox`](super::Routing::LeastMailbox), or
    /// `None` if unknown.
    pub load: Option<usize>,
}

/// An error from creating or modifying a router.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum RouterError {
    /// A routee, or the supervisor of the pool, could not be started.
    #[error("a routee could not be started: {0}")]
    Spawn(#[from] SpawnError),
    /// The routee limit would be exceeded.
    #[error("too many routees (limit {0}); use fewer routees or several routers")]
    TooMany(usize),
    /// The `ctx.this()` of the grain at this path was added to a group outside its start hook, so nothing is known to
    /// add it again after a move or a crash.
    #[error(
        "a move or a crash would remove `{0}` from this group; add it in `#[on(start)]`, or add `node.grain(key)` \
         instead, or register the kind with `resubscribes_on_start` or `transient_subscriptions`"
    )]
    OutsideStartHook(String),
    /// The router has stopped, or is about to.
    #[error("the router has stopped; create a new one")]
    Stopped,
}

impl RouterError {
    /// Returns `true` if a retry may succeed.
    #[must_use]
    pub fn is_transient(&self) -> bool {
        match self {
            Self::Spawn(error) => error.is_transient(),
            Self::TooMany(_) | Self::OutsideStartHook(_) | Self::Stopped => false,
        }
    }
}
