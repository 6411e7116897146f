//! The status and errors of a saga, and the commands that control it.

use std::fmt;

use akt_macros::message;

use super::Saga;
use super::journal::{Cause, State};
use crate::actor::AskFault;
use crate::persistence::records::format;

/// The state of a saga.
#[message(part, name = "akt.saga.Status")]
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum SagaStatus {
    /// No saga with this ID was started, or it was deleted.
    NotStarted,
    /// It is waiting for the described step.
    Running(String),
    /// It has failed, and is waiting for the described compensation.
    Compensating(String),
    /// It cannot continue, for this reason.
    Suspended(String),
    /// Its function returned `Ok`.
    Completed,
    /// It failed, timed out or was canceled, and all of its compensations have run.
    Compensated,
    /// It was ended without running its remaining steps or compensations.
    Abandoned,
}

impl SagaStatus {
    /// Returns the state's name, such as `running`.
    #[must_use]
    pub fn name(&self) -> &'static str {
        match self {
            Self::NotStarted => "not started",
            Self::Running(_) => "running",
            Self::Compensating(_) => "compensating",
            Self::Suspended(_) => "suspended",
            Self::Completed => "completed",
            Self::Compensated => "compensated",
            Self::Abandoned => "abandoned",
        }
    }

    /// Returns the current step, or the reason for a suspension.
    #[must_use]
    pub fn detail(&self) -> Option<&str> {
        match self {
            Self::Running(text) | Self::Compensating(text) | Self::Suspended(text) => Some(text),
            _ => None,
        }
    }
}

impl fmt::Display for SagaStatus {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.name())?;
        self.detail().map_or(Ok(()), |text| write!(f, ": {text}"))
    }
}

/// The reason that a saga has no output.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum SagaError<E> {
    /// Its function returned this error. Its compensations have run.
    #[error("{0}")]
    Failed(E),
    /// Its deadline passed. Its compensations have run.
    #[error("the saga missed its deadline and was compensated")]
    TimedOut,
    /// It was canceled. Its compensations have run.
    #[error("the saga was canceled and compensated")]
    Canceled,
    /// It was abandoned, so some of its effects may remain.
    #[error("the saga was abandoned")]
    Abandoned,
    /// It has not ended, and cannot continue for this reason.
    #[error("the saga is suspended: {0}")]
    Suspended(String),
    /// Its result could not be read.
    #[error(transparent)]
    Ask(AskFault),
    /// The call was for an [existing](super::SagaRef::existing) saga, and there is none.
    #[error("no saga has this ID")]
    NotFound,
}

impl<E> SagaError<E> {
    /// Returns `true` if the result could not be read, and asking for it again may succeed.
    #[must_use]
    pub fn is_transient(&self) -> bool {
        match self {
            Self::Ask(error) => error.is_transient(),
            Self::Failed(_)
            | Self::TimedOut
            | Self::Canceled
            | Self::Abandoned
            | Self::Suspended(_)
            | Self::NotFound => false,
        }
    }
}

/// Decodes the result of a saga that has ended or is suspended.
pub(super) fn result_of<S: Saga>(state: State) -> Result<S::Output, SagaError<S::Error>> {
    let invalid = |reason: String| SagaError::Ask(AskFault::Decode(reason.into()));
    match state {
        State::Completed(output) => format::decode(&output).map_err(invalid),
        State::Compensated(Cause::Failed(error)) => {
            Err(format::decode(&error).map_or_else(invalid, SagaError::Failed))
        }
        State::Compensated(Cause::TimedOut) => Err(SagaError::TimedOut),
        State::Compensated(Cause::Canceled) => Err(SagaError::Canceled),
        State::Active(journal) | State::Extended(journal) => {
            Err(SagaError::Suspended(journal.suspension.unwrap_or_default()))
        }
        State::Abandoned => Err(SagaError::Abandoned),
        State::NotStarted => Err(SagaError::NotFound),
    }
}

#[message(part, name = "akt.saga.Command")]
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Command {
    Resume,
    Cancel,
    Abandon,
    Delete,
    Accept,
}
