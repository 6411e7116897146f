//! The errors of projections.

use crate::actor::StoreError;

/// Any error that a handler can fail with.
pub type BoxError = Box<dyn std::error::Error + Send + Sync>;

/// An error from starting or controlling a projection.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum ProjectionError {
    /// The name is empty or too long, or has other characters than `A-Z a-z 0-9 . _ -`.
    #[error("invalid projection name {0:?}; use 1 to 128 letters, digits, `.`, `_` and `-`")]
    InvalidName(String),
    /// This node already runs a projection with the name.
    #[error("this node already runs the projection {0:?}")]
    Duplicate(String),
    /// The store has a projection with this name that reads another kind.
    #[error("the projection {name:?} reads `{kind}`; choose another name, or remove it first")]
    KindMismatch {
        /// The projection.
        name: String,
        /// The kind in the store.
        kind: String,
    },
    /// The store has no projection with the name.
    #[error("no projection is named {0:?}")]
    NotFound(String),
    /// The projection cannot be removed, because a member runs it.
    #[error("a member still runs the projection {0:?}; deploy without it first")]
    InUse(String),
    /// No event is failing, so there is nothing to skip.
    #[error("the projection {0:?} has no failing event")]
    NothingToSkip(String),
    /// A rebuild was refused, because `keep_events` or `ctx.delete_state()` has deleted events that
    /// it needs. See [`force_rebuild`](super::ProjectionHandle::force_rebuild).
    #[error(
        "events of `{kind}` were deleted, so a rebuild of {name:?} would be incomplete; force the \
         rebuild to accept that"
    )]
    HistoryDeleted {
        /// The projection.
        name: String,
        /// The kind that it reads.
        kind: String,
    },
    /// A rebuild was refused, because no setup clears the projection's output. See
    /// [`force_rebuild`](super::ProjectionHandle::force_rebuild).
    #[error(
        "the projection {0:?} has no setup, so a rebuild would repeat its effects; give it a setup that \
         clears its output, or force the rebuild"
    )]
    NoSetup(String),
    /// The projection has halted, with this error.
    #[error("the projection has halted: {0}")]
    Halted(String),
    /// The actor system is shutting down.
    #[error("the actor system is shutting down")]
    ShuttingDown,
    /// The store failed.
    #[error(transparent)]
    Store(#[from] StoreError),
}

impl ProjectionError {
    /// Returns `true` if a retry may succeed.
    #[must_use]
    pub fn is_transient(&self) -> bool {
        match self {
            Self::Store(error) => error.is_transient(),
            Self::InvalidName(_)
            | Self::Duplicate(_)
            | Self::KindMismatch { .. }
            | Self::NotFound(_)
            | Self::InUse(_)
            | Self::NothingToSkip(_)
            | Self::HistoryDeleted { .. }
            | Self::NoSetup(_)
            | Self::Halted(_)
            | Self::ShuttingDown => false,
        }
    }
}
