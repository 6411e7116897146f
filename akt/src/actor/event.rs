//! Actor lifecycle events.
//!
//! The cell publishes them through `Services::lifecycle` only when there is a subscriber, so
//! unobserved actors pay nothing.

use std::fmt;
use std::sync::Arc;

use crate::actor::message::StopReason;
use crate::actor::path::ActorPath;

/// A lifecycle event, published on the system's event stream (`ActorSystem::events`).
///
/// Each event identifies the actor by path and incarnation. Events of one actor arrive in order.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub enum Lifecycle {
    /// The start hook completed and the actor is handling messages.
    Started {
        /// The actor's path.
        path: ActorPath,
        /// Its incarnation.
        uid: u64,
    },
    /// The actor terminated. This is the last event of its incarnation.
    Stopped {
        /// The actor's path.
        path: ActorPath,
        /// Its incarnation.
        uid: u64,
        /// The reason the actor terminated.
        reason: StopReason,
    },
    /// The actor was restarted with fresh state and its start hook completed.
    Restarted {
        /// The actor's path.
        path: ActorPath,
        /// Its incarnation, which a restart keeps.
        uid: u64,
        /// The number of restarts, including this one.
        count: u32,
    },
    /// The actor panicked or called `ctx.fail`. The supervision outcome is a separate event.
    Failed {
        /// The actor's path.
        path: ActorPath,
        /// Its incarnation.
        uid: u64,
        /// The failure message.
        text: Arc<str>,
    },
    /// It handles no messages until it is reinstated.
    Suspended {
        /// The actor's path.
        path: ActorPath,
        /// Its incarnation.
        uid: u64,
    },
    /// It handles messages again after it was suspended.
    Reinstated {
        /// The actor's path.
        path: ActorPath,
        /// Its incarnation.
        uid: u64,
    },
    /// The actor is being passivated. `Stopped` follows.
    Passivated {
        /// The actor's path.
        path: ActorPath,
        /// Its incarnation.
        uid: u64,
    },
    /// A child actor was spawned. `Started` follows once it has started.
    ChildSpawned {
        /// The child's path.
        path: ActorPath,
        /// The incarnation of the child.
        uid: u64,
        /// The parent's path.
        parent: ActorPath,
    },
}

impl Lifecycle {
    /// Returns the actor's path.
    #[must_use]
    pub fn path(&self) -> &ActorPath {
        match self {
            Self::Started { path, .. }
            | Self::Stopped { path, .. }
            | Self::Restarted { path, .. }
            | Self::Failed { path, .. }
            | Self::Suspended { path, .. }
            | Self::Reinstated { path, .. }
            | Self::Passivated { path, .. }
            | Self::ChildSpawned { path, .. } => path,
        }
    }

    /// The incarnation of the actor.
    #[must_use]
    pub fn uid(&self) -> u64 {
        match self {
            Self::Started { uid, .. }
            | Self::Stopped { uid, .. }
            | Self::Restarted { uid, .. }
            | Self::Failed { uid, .. }
            | Self::Suspended { uid, .. }
            | Self::Reinstated { uid, .. }
            | Self::Passivated { uid, .. }
            | Self::ChildSpawned { uid, .. } => *uid,
        }
    }
}

impl fmt::Display for Lifecycle {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} ", self.path())?;
        match self {
            Self::Started { .. } => f.write_str("started"),
            Self::Stopped { reason, .. } => write!(f, "ended: {reason}"),
            Self::Restarted { count, .. } => write!(f, "restarted ({count})"),
            Self::Failed { text, .. } => write!(f, "failed: {text}"),
            Self::Suspended { .. } => f.write_str("suspended"),
            Self::Reinstated { .. } => f.write_str("reinstated"),
            Self::Passivated { .. } => f.write_str("passivated"),
            Self::ChildSpawned { parent, .. } => write!(f, "spawned by {parent}"),
        }
    }
}
