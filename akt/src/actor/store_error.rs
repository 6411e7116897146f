//! Errors from loading and saving durable state.

use std::error::Error;
use std::fmt;
use std::panic::AssertUnwindSafe;
use std::sync::Arc;

use crate::base::thread_safe::thread_safe;

/// An error from loading or saving durable state.
///
/// Its [`source`](Error::source) is the database driver's error, if there was one. The source and
/// the [SQLSTATE](Self::sqlstate) are not sent to other nodes, and are ignored in comparisons.
#[derive(Clone)]
pub struct StoreError {
    kind: StoreErrorKind,
    reason: Option<Reason>,
    // One pointer keeps the result of every ask small.
    details: Arc<Details>,
}

thread_safe! { StoreError { kind, reason, details } }

/// A case that akt handles differently from the other errors of its kind.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Reason {
    TooLarge,
    InvalidIdempotencyKey,
    Locked,
    Unsupported(StoreFeature),
}

/// A part of the store contract that a store may lack. See [`StoreError::unsupported`].
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
#[non_exhaustive]
pub enum StoreFeature {
    /// `Store::commit_transactions`.
    Transactions,
    /// All operations of `SecondaryIndexStore`.
    SecondaryIndexes,
    /// `ProjectionStore::query`, and the statements of a `ProjectionWrite`.
    Sql,
    /// `Store::erase`.
    Erasure,
}

struct Details {
    text: Arc<str>,
    cause: Option<Arc<Cause>>,
}

struct Cause {
    /// It is never mutated, so a panic cannot leave it half changed.
    source: AssertUnwindSafe<Box<dyn Error + Send + Sync>>,
    sqlstate: Option<Box<str>>,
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
    /// know, or an unknown field that the write might lose. It is left unchanged.
    NewerRelease,
    /// An idempotency key was reused with other arguments.
    KeyReused,
    /// A call with this idempotency key is done, but its reply was too large to keep. This one has had no effect.
    ReplyNotKept,
    /// The store has lost events that a query has already read, because it was restored from a
    /// backup or failed over to a standby that lagged.
    Rewound,
    /// Another grain has the value of a unique index, which [`StoreError::taken_index`] names.
    Taken,
    /// A unique value cannot be claimed until its index has been built.
    IndexIncomplete,
    /// Events were deleted before a query has read them. The query continues after them.
    EventsDeleted,
}

impl StoreError {
    /// Creates an error.
    pub fn new(kind: StoreErrorKind, detail: impl fmt::Display) -> Self {
        Self::from_parts(kind, detail.to_string().into(), None)
    }

    fn from_parts(kind: StoreErrorKind, text: Arc<str>, cause: Option<Arc<Cause>>) -> Self {
        let details = Arc::new(Details { text, cause });
        Self {
            kind,
            reason: None,
            details,
        }
    }

    /// Creates the error for a value that exceeds a size limit. HTTP callers see `detail`.
    pub(crate) fn too_large(detail: impl fmt::Display) -> Self {
        Self {
            reason: Some(Reason::TooLarge),
            ..Self::new(StoreErrorKind::Rejected, detail)
        }
    }

    #[cfg(feature = "remote")]
    pub(crate) fn is_too_large(&self) -> bool {
        self.reason == Some(Reason::TooLarge)
    }

    /// Creates the error for an idempotency key of the wrong length. HTTP callers see `detail`.
    pub(crate) fn invalid_idempotency_key(detail: impl fmt::Display) -> Self {
        Self {
            reason: Some(Reason::InvalidIdempotencyKey),
            ..Self::new(StoreErrorKind::Rejected, detail)
        }
    }

    #[cfg(feature = "http")]
    pub(crate) fn is_invalid_idempotency_key(&self) -> bool {
        self.reason == Some(Reason::InvalidIdempotencyKey)
    }

    /// Creates the error of an operation that has stopped waiting for a lock, and can be repeated.
    pub(crate) fn locked() -> Self {
        let detail = "another transaction has locked a row that this operation needs";
        Self {
            reason: Some(Reason::Locked),
            ..Self::new(StoreErrorKind::Unavailable, detail)
        }
    }

    pub(crate) fn is_locked(&self) -> bool {
        self.kind == StoreErrorKind::Unavailable && self.reason == Some(Reason::Locked)
    }

    /// Creates the error of a store that lacks `feature`. Its kind is [`Config`](StoreErrorKind::Config).
    #[must_use]
    pub fn unsupported(feature: StoreFeature) -> Self {
        let detail = match feature {
            StoreFeature::Transactions => "the store does not support transactions",
            StoreFeature::SecondaryIndexes => {
                "the store has no secondary indexes, which `#[index]` needs"
            }
            StoreFeature::Sql => "the store has no SQL; use SQLite or PostgreSQL",
            StoreFeature::Erasure => "erasing an entity requires `encryption`",
        };
        Self {
            reason: Some(Reason::Unsupported(feature)),
            ..Self::new(StoreErrorKind::Config, detail)
        }
    }

    /// Returns the feature that the store [lacks](Self::unsupported). Other nodes receive only the text.
    #[must_use]
    pub fn unsupported_feature(&self) -> Option<StoreFeature> {
        match self.reason {
            Some(Reason::Unsupported(feature)) => Some(feature),
            _ => None,
        }
    }

    /// Sets the error's [`source`](Error::source).
    #[must_use]
    pub fn with_source(self, source: impl Into<Box<dyn Error + Send + Sync>>) -> Self {
        self.with_cause(source.into(), None)
    }

    pub(crate) fn with_cause(
        self,
        source: Box<dyn Error + Send + Sync>,
        sqlstate: Option<Box<str>>,
    ) -> Self {
        let source = AssertUnwindSafe(source);
        let cause = Arc::new(Cause { source, sqlstate });
        Self {
            reason: self.reason,
            ..Self::from_parts(self.kind, Arc::clone(self.detail()), Some(cause))
        }
    }

    /// Returns this error with another text, and the same source.
    pub(crate) fn with_detail(&self, detail: impl fmt::Display) -> Self {
        let cause = self.details.cause.clone();
        Self {
            reason: self.reason,
            ..Self::from_parts(self.kind, detail.to_string().into(), cause)
        }
    }

    pub(crate) fn with_kind(self, kind: StoreErrorKind) -> Self {
        Self { kind, ..self }
    }

    /// Returns PostgreSQL's five-character error code, such as `53100` for a full disk.
    #[must_use]
    pub fn sqlstate(&self) -> Option<&str> {
        self.details.cause.as_ref()?.sqlstate.as_deref()
    }

    /// Returns the category of the error.
    #[must_use]
    pub fn kind(&self) -> StoreErrorKind {
        self.kind
    }

    /// If a unique value is [taken](StoreErrorKind::Taken), returns the name of the indexed field or
    /// method.
    #[must_use]
    pub fn taken_index(&self) -> Option<&str> {
        // The detail of this kind is only the name, so that it reaches other nodes.
        (self.kind == StoreErrorKind::Taken).then_some(&*self.details.text)
    }

    /// Returns `true` if the change may have been committed despite the error.
    #[must_use]
    pub fn may_have_written(&self) -> bool {
        self.kind == StoreErrorKind::OutcomeUnknown
    }

    /// Returns `true` if a retry may succeed.
    #[must_use]
    pub fn is_transient(&self) -> bool {
        use StoreErrorKind::{IndexIncomplete, OutcomeUnknown, Superseded, Unavailable};
        matches!(
            self.kind,
            OutcomeUnknown | Unavailable | Superseded | IndexIncomplete
        )
    }

    /// Returns `true` if only a unique value was refused, so that the writer's activation is still valid.
    pub(crate) fn is_refused_claim(&self) -> bool {
        matches!(
            self.kind,
            StoreErrorKind::Taken | StoreErrorKind::IndexIncomplete
        )
    }

    pub(crate) fn detail(&self) -> &Arc<str> {
        &self.details.text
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
            StoreErrorKind::ReplyNotKept => "the call is done, but the reply was not kept",
            StoreErrorKind::Config => "invalid persistence configuration",
            StoreErrorKind::NewerRelease => "this node must be upgraded to read a stored record",
            StoreErrorKind::Rewound => "the store went back in time",
            StoreErrorKind::EventsDeleted => "the query has missed deleted events",
            StoreErrorKind::Taken => "another grain has this value of a unique index",
            StoreErrorKind::IndexIncomplete => {
                "a unique index is incomplete, and nothing was written"
            }
        };
        write!(f, "{summary}: {}", self.detail())
    }
}

impl fmt::Debug for StoreError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("StoreError")
            .field("kind", &self.kind)
            .field("detail", self.detail())
            .finish()
    }
}

impl PartialEq for StoreError {
    fn eq(&self, other: &Self) -> bool {
        self.kind == other.kind && self.detail() == other.detail()
    }
}

impl Eq for StoreError {}

impl Error for StoreError {
    fn source(&self) -> Option<&(dyn Error + 'static)> {
        Some(&*self.details.cause.as_ref()?.source.0)
    }
}

#[cfg(test)]
mod tests {
    use super::StoreError;

    #[test]
    fn lock_timeout_is_recognized_without_its_text() {
        let error = StoreError::locked().with_source("the driver's error");
        assert!(error.with_detail("another text").is_locked());
        assert!(!StoreError::new(error.kind(), error.detail()).is_locked());
    }
}
