//! The stored state of a saga.
//!
//! Inputs and results are in the stored format, so the journal loads even if their types have
//! changed. Times are milliseconds since the Unix epoch.

use akt_macros::message;
use bytes::Bytes;

use super::SagaStatus;

#[message(part, name = "akt.saga.State", version = 1)]
#[derive(Debug, Clone)]
#[allow(clippy::large_enum_variant, reason = "each grain holds only one")]
pub enum State {
    NotStarted,
    Active(Journal),
    /// The function's output.
    Completed(Bytes),
    Compensated(Cause),
    Abandoned,
}

#[message(part, name = "akt.saga.Journal", version = 1)]
#[derive(Debug, Clone, Default)]
pub struct Journal {
    pub(super) input: Bytes,
    pub(super) started: u64,
    pub(super) steps: Vec<Entry>,
    /// Set once the saga takes no more steps. From then on, neither it nor `steps` changes, so every
    /// replay registers the same compensations.
    pub(super) cause: Option<Cause>,
    /// The IDs of the compensations that have succeeded.
    pub(super) compensated: Vec<u64>,
    /// Steps run one at a time, so there is at most one.
    pub(super) pending: Option<Pending>,
    /// The number of attempts so far, at all steps. It only grows, so that no token is reused.
    pub(super) attempts: u64,
    pub(super) is_canceled: bool,
    pub(super) suspension: Option<String>,
}

/// A step that has ended.
#[message(part, name = "akt.saga.Entry")]
#[derive(Debug, Clone)]
pub struct Entry {
    pub(super) id: u64,
    pub(super) label: String,
    pub(super) result: Bytes,
    pub(super) time: u64,
}

/// The step or compensation that has begun.
#[message(part, name = "akt.saga.Pending")]
#[derive(Debug, Clone)]
pub struct Pending {
    pub(super) id: u64,
    pub(super) label: String,
    pub(super) failures: u32,
    pub(super) wait: Wait,
}

#[message(part, name = "akt.saga.Wait")]
#[derive(Debug, Clone)]
pub enum Wait {
    /// For the response to a durable send. The saga is suspended at this time.
    Response(u64),
    /// For a task, which is lost if the activation ends.
    Task,
    /// Until a sleep ends.
    Sleep(u64),
    /// Until the next attempt.
    Retry(u64),
    /// The result of a compensation has arrived, and may be an error.
    Check(Bytes),
    /// For an operator. The attempt took effect, but its result is lost.
    Lost,
}

/// Why a saga compensates.
#[message(part, name = "akt.saga.Cause")]
#[derive(Debug, Clone)]
pub enum Cause {
    Failed(Bytes),
    TimedOut,
    Canceled,
}

impl State {
    pub(super) fn status(&self) -> SagaStatus {
        let journal = match self {
            Self::NotStarted => return SagaStatus::NotStarted,
            Self::Active(journal) => journal,
            Self::Completed(_) => return SagaStatus::Completed,
            Self::Compensated(_) => return SagaStatus::Compensated,
            Self::Abandoned => return SagaStatus::Abandoned,
        };
        let pending = journal.pending.as_ref();
        let step = pending.map_or_else(String::new, |pending| pending.label.clone());
        match (&journal.suspension, &journal.cause) {
            (Some(reason), _) => SagaStatus::Suspended(reason.clone()),
            (None, Some(_)) => SagaStatus::Compensating(step),
            (None, None) => SagaStatus::Running(step),
        }
    }

    /// Returns the state without its journal, unless the saga has yet to end or be suspended.
    pub(super) fn report(&self) -> Option<Self> {
        match self {
            Self::NotStarted => None,
            Self::Active(journal) => Some(Self::Active(Journal {
                suspension: Some(journal.suspension.clone()?),
                ..Journal::default()
            })),
            ended => Some(ended.clone()),
        }
    }
}

impl Journal {
    /// Identifies the latest attempt, also among deleted sagas that had the same ID.
    pub(super) fn token(&self) -> u64 {
        (self.started << 20).wrapping_add(self.attempts)
    }
}
