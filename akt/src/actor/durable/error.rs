//! Errors from loading and saving durable state.

use std::fmt;
use std::sync::Arc;

/// An error from loading or saving durable state.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct StoreError {
    kind: StoreErrorKind,
    detail: Arc<str>,
}

/// The category of a [`StoreError`]. Nothing was written unless it is
/// [`OutcomeUnknown`](Self::OutcomeUnknown).
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
#[non_exhaustive]
pub enum StoreErrorKind {
    /// The write may have been committed, for example because the connection was lost.
    OutcomeUnknown,
    /// The store is down, overloaded or full.
    Unavailable,
    /// A newer activation has taken over the entity.
    Superseded,
    /// A stored record cannot be decoded. It is left unchanged.
    Corrupt,
    /// A value exceeds a size limit or cannot be serialized.
    Rejected,
    /// The store or the actor is configured incorrectly.
    Config,
    /// A stored record has a `version` or an enum variant that this release of the program does not
    /// know. It is left unchanged. Nodes that run akt 0.1.1 report this as
    /// [`Corrupt`](Self::Corrupt).
    NewerRelease,
    /// An idempotency key was reused with other arguments, and the call or its kind asks for this
    /// error. Nodes that run akt 0.1.1 report this as [`Rejected`](Self::Rejected).
    KeyReused,
}

impl StoreError {
    /// Creates an error.
    pub fn new(kind: StoreErrorKind, detail: impl fmt::Display) -> Self {
        let detail = detail.to_string().into();
        Self { kind, detail }
    }

    /// Returns the category of the error.
    #[must_use]
    pub fn kind(&self) -> StoreErrorKind {
        self.kind
    }

    /// Returns `true` if the change may have been committed despite the error.
    #[must_use]
    pub fn may_have_written(&self) -> bool {
        self.kind == StoreErrorKind::OutcomeUnknown
    }

    /// Returns `true` if a retry may succeed.
    #[must_use]
    pub fn is_transient(&self) -> bool {
        use StoreErrorKind::{OutcomeUnknown, Superseded, Unavailable};
        matches!(self.kind, OutcomeUnknown | Unavailable | Superseded)
    }

    pub(crate) fn detail(&self) -> &Arc<str> {
        &self.detail
    }

    /// Returns this error as it applies to a change that was never sent to the store.
    pub(crate) fn unwritten(mut self) -> Self {
        if self.may_have_written() {
            self.kind = StoreErrorKind::Unavailable;
        }
        self
    }
}

impl fmt::Display for StoreError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let summary = match self.kind {
            StoreErrorKind::OutcomeUnknown => {
                "the write may have been committed; retry only with an idempotency key"
            }
            StoreErrorKind::Unavailable => "the store is unavailable, and nothing was written",
            StoreErrorKind::Superseded => "a newer activation took over, and nothing was written",
            StoreErrorKind::Corrupt => "a stored record cannot be decoded",
            StoreErrorKind::Rejected => "the value cannot be stored",
            StoreErrorKind::KeyReused => "the idempotency key was first used with other arguments",
            StoreErrorKind::Config => "invalid persistence configuration",
            StoreErrorKind::NewerRelease => "this node must be upgraded to read a stored record",
        };
        write!(f, "{summary}: {}", self.detail)
    }
}

impl std::error::Error for StoreError {}
