//! How steps are retried, and how they fail.

use std::fmt;
use std::time::Duration;

use akt_macros::message;

use crate::base::backoff::Backoff;

/// The error of an attempt at a [`SagaCtx::step`](super::SagaCtx::step). Any error or string
/// converts to it with `?`.
pub type StepError = Box<dyn std::error::Error + Send + Sync>;

/// Overrides the constants of a [`Saga`](super::Saga) for some of its steps. See
/// [`SagaCtx::set_policy`](super::SagaCtx::set_policy).
#[derive(Debug, Clone, Copy, Default)]
#[must_use]
pub struct StepPolicy {
    pub(super) attempts: Option<u32>,
    pub(super) backoff: Option<Backoff>,
    pub(super) timeout: Option<Duration>,
}

impl StepPolicy {
    /// Returns a policy that overrides nothing.
    pub fn new() -> Self {
        Self::default()
    }

    /// Overrides [`Saga::ATTEMPTS`](super::Saga::ATTEMPTS).
    pub fn attempts(mut self, attempts: u32) -> Self {
        self.attempts = Some(attempts);
        self
    }

    /// Overrides [`Saga::BACKOFF`](super::Saga::BACKOFF).
    pub fn backoff(mut self, backoff: Backoff) -> Self {
        self.backoff = Some(backoff);
        self
    }

    /// Overrides [`Saga::STEP_TIMEOUT`](super::Saga::STEP_TIMEOUT).
    pub fn timeout(mut self, timeout: Duration) -> Self {
        self.timeout = Some(timeout);
        self
    }
}

/// A [`StepError`] that is not retried.
#[derive(Debug, thiserror::Error)]
#[error("{0}")]
pub struct FinalError(StepError);

impl FinalError {
    /// Wraps an error or a string.
    pub fn new(error: impl Into<StepError>) -> Self {
        Self(error.into())
    }
}

/// A step that has failed for good.
#[message(part, name = "akt.saga.StepFailure")]
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub struct StepFailure {
    /// The error of its last attempt.
    pub reason: String,
    /// Whether it is a call that took effect, and whose reply was dropped or is too large. A failed
    /// [`try_step`](super::SagaCtx::try_step) may have had effects of which akt does not know.
    pub took_effect: bool,
    pub(super) taken_index: Option<String>,
}

impl StepFailure {
    /// If a call or transaction was undone because a unique value is taken, returns the name of the index.
    #[must_use]
    pub fn taken_index(&self) -> Option<&str> {
        self.taken_index.as_deref()
    }
}

impl fmt::Display for StepFailure {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.reason)
    }
}

impl std::error::Error for StepFailure {}
