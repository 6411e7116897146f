//! A copy of a saga's journal, to show it or to try it on other code.

use std::time::{Duration, SystemTime};

use akt_macros::message;
use bytes::Bytes;

use super::journal::{Cause, Entry, Remains, State};
use super::replay::Kind;
use super::signal_pages::Page;
use super::{Saga, SagaStatus};
use crate::actor::StoreError;
use crate::persistence::records::format;
use crate::system::ActorSystem;
use crate::wire::Wire;
use crate::wire::inspect::describe;

/// What a saga has done so far. One that has ended keeps its steps only if its kind has a
/// [`RETENTION`](Saga::RETENTION).
#[message(part, name = "akt.saga.History")]
#[derive(Debug, Clone)]
pub struct SagaHistory {
    pub(super) kind: String,
    pub(super) id: String,
    pub(super) state: State,
    #[default]
    pub(super) timeline: Vec<Entry>,
    pub(super) remains: Option<Remains>,
}

/// A step, patch or compensation in a [`SagaHistory`].
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub struct StepRecord {
    /// Names the step, as [`SagaStatus`] does.
    pub label: String,
    /// The start of a call's arguments, without the redacted ones.
    pub arguments: Option<String>,
    /// The number of attempts that failed since the saga was last resumed.
    pub failures: u32,
    /// `None` for the current step.
    pub ended: Option<SystemTime>,
    /// The start of the result, without the redacted fields, or why there is none.
    pub result: Option<String>,
}

/// The reason that a saga could not continue under this program's code.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("{0}")]
pub struct ReplayError(String);

impl SagaHistory {
    /// Returns the saga's status.
    #[must_use]
    pub fn status(&self) -> SagaStatus {
        self.state.reported_status()
    }

    /// Returns the last text that the saga passed to [`set_progress`](super::SagaCtx::set_progress).
    #[must_use]
    pub fn progress(&self) -> Option<&str> {
        self.state.journal()?.progress.as_deref()
    }

    /// Returns the steps and compensations, oldest first.
    #[must_use]
    pub fn steps(&self) -> Vec<StepRecord> {
        let Some(journal) = self.state.journal() else {
            return self.timeline.iter().map(StepRecord::of).collect();
        };
        let ended = journal.steps.iter().chain(&journal.compensations);
        let current = journal.pending.iter().map(|pending| StepRecord {
            ended: None,
            ..StepRecord::of(&pending.clone().into_entry(Bytes::new(), 0))
        });
        ended.map(StepRecord::of).chain(current).collect()
    }

    fn remains(&self) -> Remains {
        let remains = self.state.journal().map(Remains::of);
        remains.or_else(|| self.remains.clone()).unwrap_or_default()
    }

    /// Returns the start of the input, without the redacted fields.
    #[must_use]
    pub fn input(&self) -> Option<String> {
        shown(&self.remains().input)
    }

    /// Returns the start of the output, or why the saga was compensated.
    #[must_use]
    pub fn result(&self) -> Option<String> {
        match self.state.report()? {
            State::Completed(output) => shown(&output),
            State::Compensated(Cause::Failed(error)) => Some(format!("failed: {}", shown(&error)?)),
            State::Compensated(Cause::TimedOut) => Some("timed out".to_owned()),
            State::Compensated(Cause::Canceled) => Some("canceled".to_owned()),
            _ => None,
        }
    }

    /// Returns the signals that the saga has accepted but not received. `ended` is when each was sent.
    /// Those beyond 2 MiB are listed in groups, without their values.
    #[must_use]
    pub fn unread_signals(&self) -> Vec<StepRecord> {
        let signals = self.remains().unread.into_iter();
        let records = signals.map(|signal| StepRecord {
            label: format!("unread signal `{}`", signal.name),
            arguments: None,
            failures: 0,
            ended: signal
                .time
                .map(|time| SystemTime::UNIX_EPOCH + Duration::from_millis(time)),
            result: match Page::of(&signal) {
                Some(page) => Some(format!("a group of {}", page.count)),
                None => shown(&signal.value),
            },
        });
        records.collect()
    }

    /// Returns when the saga started, in milliseconds since the Unix epoch.
    #[cfg(feature = "admin")]
    pub(crate) fn started(&self) -> Option<u64> {
        Some(self.remains().started).filter(|time| *time > 0)
    }

    /// Returns when the current sleep, wait for a signal or pause before a retry ends.
    #[cfg(feature = "admin")]
    pub(crate) fn waits_until(&self) -> Option<u64> {
        use super::journal::Wait;
        let journal = self
            .state
            .journal()
            .filter(|journal| journal.suspension.is_none())?;
        match journal.pending.as_ref()?.wait {
            Wait::Sleep(until) | Wait::Retry(until) | Wait::Signal(Some(until)) => Some(until),
            _ => None,
        }
    }

    #[cfg(feature = "admin")]
    pub(crate) fn children(&self) -> Vec<crate::persistence::store::EntityId> {
        self.remains()
            .children
            .iter()
            .map(super::child::SagaId::entity)
            .collect()
    }

    /// Checks that the saga could continue under the code of `S`. It takes no step, so `system` needs
    /// neither a store nor any grains.
    ///
    /// ```
    /// # mod fixtures { include!(concat!(env!("CARGO_MANIFEST_DIR"), "/docs/fixtures.rs.in")); } use fixtures::*;
    /// # async fn example<Checkout: Saga>(system: ActorSystem) -> Outcome {
    /// // The file holds `saga.history().await?.to_bytes()?` of a saga in production.
    /// let history = akt::saga::SagaHistory::from_bytes(&std::fs::read("order-17.history")?)?;
    /// history.replay::<Checkout>(&system)?;
    /// # Ok(()) }
    /// ```
    ///
    /// # Errors
    /// Fails with the reason for which the saga would be suspended.
    pub fn replay<S: Saga>(&self, system: &ActorSystem) -> Result<(), ReplayError> {
        if self.kind != S::NAME {
            let reason = format!("the history is of a {}, not a {}", self.kind, S::NAME);
            return Err(ReplayError(reason));
        }
        let journal = self.state.journal().filter(|journal| !journal.awaits_start);
        let Some(mut journal) = journal.cloned() else {
            return Ok(());
        };
        let replayed = system.enter(|| Kind::of::<S>().replay(system, &self.id, &mut journal));
        replayed
            .map(drop)
            .map_err(|obstacle| ReplayError(obstacle.reason))
    }

    /// Encodes the history for [`from_bytes`](Self::from_bytes), in this or a later version of akt.
    /// It includes the saga's input and results, unencrypted.
    ///
    /// # Errors
    /// Fails if it exceeds the size of a stored state.
    pub fn to_bytes(&self) -> Result<Vec<u8>, StoreError> {
        format::encode_large(self).map(Vec::from)
    }

    /// Decodes the result of [`to_bytes`](Self::to_bytes).
    ///
    /// # Errors
    /// Fails if `bytes` is anything else.
    pub fn from_bytes(bytes: &[u8]) -> Result<Self, StoreError> {
        let decoded = format::read(bytes, Self::decode_stored);
        decoded.map_err(|failure| failure.of("saga history"))
    }
}

fn shown(stored: &[u8]) -> Option<String> {
    Some(describe(format::payload(stored).ok()?, None))
}

impl StepRecord {
    fn of(entry: &Entry) -> Self {
        let failure = entry.failure.as_ref();
        let failure = failure.map(|failure| format!("failed: {failure}"));
        let arguments = entry.arguments.as_ref();
        Self {
            label: entry.label.clone(),
            arguments: arguments.map(|arguments| arguments.text.clone()),
            failures: entry.failures,
            ended: Some(SystemTime::UNIX_EPOCH + Duration::from_millis(entry.time)),
            result: failure.or_else(|| shown(&entry.result)),
        }
    }
}
