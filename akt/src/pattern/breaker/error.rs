//! The error type for calls through a circuit breaker.

use std::time::Duration;

/// The error returned by a call through a circuit breaker.
///
/// `Failed` displays as the underlying error.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum BreakerError<E> {
    /// The call was rejected because the circuit is open, or half-open and at its probe limit.
    #[error("circuit breaker is open; retry in {retry_after:?}")]
    Open {
        /// The time until a call may be admitted. This is an upper bound while a probe is in
        /// flight, and [`Duration::MAX`] if the circuit was forced open.
        retry_after: Duration,
    },
    /// The call was made and failed.
    #[error("{0}")]
    Failed(E),
}

impl<E> BreakerError<E> {
    /// Returns `true` if the breaker rejected the call.
    #[must_use]
    pub fn is_open(&self) -> bool {
        matches!(self, Self::Open { .. })
    }

    /// Returns the underlying error, or `None` if the call was rejected.
    #[must_use]
    pub fn into_failed(self) -> Option<E> {
        match self {
            Self::Failed(error) => Some(error),
            Self::Open { .. } => None,
        }
    }
}
