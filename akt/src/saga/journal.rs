//! The stored state of a saga.
//!
//! Inputs and results are in the stored format, so the journal loads even if their types have
//! changed. They are redacted as a whole, since their bytes may hold redacted fields. Times are milliseconds since the Unix epoch.
//!
//! The fields that have a default here are missing from the journals of earlier releases.

use akt_macros::message;
use bytes::Bytes;

use super::arguments::RecordedArguments;
use super::child::{Parent, SagaId};
use super::signal::Buffered;
use super::signal_pages::Page;
use super::{SagaStatus, StepFailure};
use crate::wire::stable_id;

#[message(part, name = "akt.saga.State", version = 1)]
#[derive(Debug, Clone)]
#[allow(clippy::large_enum_variant, reason = "each grain holds only one")]
pub enum State {
    NotStarted,
    Active(Journal),
    /// The function's output.
    Completed(#[redact] Bytes),
    Compensated(Cause),
    Abandoned,
    /// Means the same as `Active`. Versions 0.1.2 to 0.1.5 stored some journals under this name.
    Extended(Journal),
}

#[message(part, name = "akt.saga.Journal", version = 1)]
#[derive(Debug, Clone, Default)]
pub struct Journal {
    #[redact]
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
    /// Set if other code can lift the suspension.
    pub(super) code_wait: Option<CodeWait>,
    /// The details of `compensated`. Only the last ones are known if 0.1.1 has saved the journal.
    #[default]
    pub(super) compensations: Vec<Entry>,
    /// Whether unknown fields in the input stop the saga.
    #[default]
    pub(super) checks_fields: bool,
    pub(super) progress: Option<String>,
    /// Versions 0.1.2 to 0.1.5 set this, and nothing reads it. With `drop_fields` instead, every node would
    /// ask its operator to erase the field from each kind of saga.
    #[default]
    pub(super) is_extended: bool,
    /// The journal only holds signals or a cancellation that came before the start. `started` is when the first did.
    #[default]
    pub(super) awaits_start: bool,
    #[default]
    pub(super) signals: Vec<Buffered>,
    #[default]
    pub(super) has_stable_keys: bool,
    /// How often the saga has continued with a new input.
    #[default]
    pub(super) run: u64,
    pub(super) parent: Option<Parent>,
    #[default]
    pub(super) children: Vec<SagaId>,
    #[default]
    pub(super) has_stopped_children: bool,
    /// A child keeps its journal after its end, since its parent may still have to undo it.
    pub(super) ending: Option<Ending>,
    /// How many entries are in [records](super::step_records): the steps, and then the compensations. The
    /// engine always sees all entries, and lowers this number if it changes one of those.
    #[default]
    pub(super) separate_steps: u32,
    /// How many of those records take the place of `compensations` and `compensated`.
    #[default]
    pub(super) separate_compensations: u32,
    /// A random number that goes into the [keys](super::keys) of calls. It is 0 if a release before
    /// 0.1.4 started the saga.
    #[default]
    #[redact]
    pub(super) key_salt: u64,
}

/// What is kept of a saga that has ended, besides its result and its steps.
#[message(part, name = "akt.saga.Remains")]
#[derive(Debug, Clone, Default)]
pub struct Remains {
    #[redact]
    pub(super) input: Bytes,
    pub(super) started: u64,
    pub(super) children: Vec<SagaId>,
    pub(super) unread: Vec<Buffered>,
}

impl Remains {
    pub(super) fn of(journal: &Journal) -> Self {
        Self {
            input: journal.input.clone(),
            started: journal.started,
            children: journal.children.clone(),
            unread: journal.signals.clone(),
        }
    }

    /// Keeps only the names and times of unread signals, for a kind without a retention.
    pub(super) fn without_data(mut self) -> Option<Self> {
        self.input = Bytes::new();
        self.children.clear();
        self.unread
            .iter_mut()
            .filter(|signal| Page::of(signal).is_none())
            .for_each(|signal| signal.value = Bytes::new());
        (!self.unread.is_empty()).then_some(self)
    }
}

/// A suspension that ends when the saga runs on code that matches its journal.
#[message(part, name = "akt.saga.CodeWait")]
#[derive(Debug, Clone, Copy)]
pub struct CodeWait {
    /// How often the code was tried.
    pub(super) checks: u32,
    /// The code is known to be older than the saga, as is normal during a deploy.
    pub(super) is_for_newer_code: bool,
}

/// A step that has ended, or the marker of a patch.
#[message(part, name = "akt.saga.Entry")]
#[derive(Debug, Clone, Default)]
pub struct Entry {
    pub(super) id: u64,
    pub(super) label: String,
    #[redact]
    pub(super) result: Bytes,
    pub(super) time: u64,
    pub(super) arguments: Option<RecordedArguments>,
    #[default]
    pub(super) failures: u32,
    /// Set if the function was given a failure. `result` is then empty, or [names an index](Self::set_taken_index).
    pub(super) failure: Option<StepFailure>,
    pub(super) patch: Option<Patch>,
    /// An operator has accepted the unknown fields of the result, which may be a signal.
    #[default]
    pub(super) ignores_fields: bool,
}

#[message(part, name = "akt.saga.Patch")]
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Patch {
    /// Code that does not know the patch must not continue.
    Active,
    /// Code that does not know the patch skips it.
    Retired,
}

/// Returns the label of a patch's marker, from which its ID is derived.
fn patch_label(name: &str) -> String {
    format!("patch `{name}`")
}

/// The inverse of [`patch_label`].
fn patch_name(label: &str) -> Option<&str> {
    label.strip_prefix("patch `")?.strip_suffix('`')
}

/// The step or compensation that has begun.
#[message(part, name = "akt.saga.Pending")]
#[derive(Debug, Clone)]
pub struct Pending {
    pub(super) id: u64,
    pub(super) label: String,
    pub(super) failures: u32,
    pub(super) wait: Wait,
    pub(super) arguments: Option<RecordedArguments>,
    /// The step's timeout, in milliseconds.
    pub(super) timeout: Option<u64>,
    /// Set while a call to another datacenter has no definite outcome.
    pub(super) keyed: Option<KeyedAttempt>,
    /// The calls of a parallel step. Their tokens are consecutive, and end with the journal's.
    #[default]
    pub(super) calls: Vec<ParallelCall>,
}

/// An attempt that is repeated with one idempotency key.
#[message(part, name = "akt.saga.KeyedAttempt")]
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct KeyedAttempt {
    /// The seed from which the key is derived. Releases before 0.1.4 stored the journal's token here.
    pub(super) token: u64,
    pub(super) began: u64,
}

#[message(part, name = "akt.saga.ParallelCall")]
#[derive(Debug, Clone)]
pub struct ParallelCall {
    pub(super) entry: Entry,
    pub(super) has_ended: bool,
}

#[message(part, name = "akt.saga.Wait")]
#[derive(Debug, Clone)]
pub enum Wait {
    /// For the responses to durable sends. The saga is suspended at this time.
    Response(u64),
    /// For a task, which is lost if the activation ends.
    Task,
    /// Until a sleep ends.
    Sleep(u64),
    /// Until the next attempt.
    Retry(u64),
    /// The result of a compensation has arrived, and may be an error.
    Check(#[redact] Bytes),
    /// For an operator. The attempt took effect, but its result is lost.
    Lost,
    /// For a signal, until this time.
    Signal(Option<u64>),
    /// For a child to end.
    Child,
}

/// Why a saga compensates.
#[message(part, name = "akt.saga.Cause")]
#[derive(Debug, Clone)]
pub enum Cause {
    Failed(#[redact] Bytes),
    TimedOut,
    Canceled,
}

/// How a saga has ended.
#[message(part, name = "akt.saga.Ending")]
#[derive(Debug, Clone)]
pub enum Ending {
    Completed(#[redact] Bytes),
    Compensated(Cause),
    Abandoned,
}

impl From<Ending> for State {
    fn from(ending: Ending) -> Self {
        match ending {
            Ending::Completed(output) => Self::Completed(output),
            Ending::Compensated(cause) => Self::Compensated(cause),
            Ending::Abandoned => Self::Abandoned,
        }
    }
}

impl State {
    pub(super) fn journal(&self) -> Option<&Journal> {
        match self {
            Self::Active(journal) | Self::Extended(journal) => Some(journal),
            _ => None,
        }
    }

    pub(super) fn journal_mut(&mut self) -> Option<&mut Journal> {
        match self {
            Self::Active(journal) | Self::Extended(journal) => Some(journal),
            _ => None,
        }
    }

    /// Returns the keyed attempt that has no outcome yet.
    pub(super) fn keyed_attempt(&self) -> Option<KeyedAttempt> {
        self.journal()?.pending.as_ref()?.keyed
    }

    /// Returns `true` if only the saga's result is left.
    pub(super) fn is_final(&self) -> bool {
        self.journal().is_none() && !matches!(self, Self::NotStarted)
    }

    pub(super) fn status(&self) -> SagaStatus {
        let journal = match self {
            Self::NotStarted => return SagaStatus::NotStarted,
            Self::Active(journal) | Self::Extended(journal) => journal,
            Self::Completed(_) => return SagaStatus::Completed,
            Self::Compensated(_) => return SagaStatus::Compensated,
            Self::Abandoned => return SagaStatus::Abandoned,
        };
        if let Some(ending) = &journal.ending {
            return Self::from(ending.clone()).status();
        }
        let pending = journal.pending.as_ref();
        let step = pending.map_or_else(String::new, |pending| pending.label.clone());
        match (&journal.suspension, &journal.cause) {
            _ if journal.awaits_start => SagaStatus::NotStarted,
            (Some(reason), _) => SagaStatus::Suspended(reason.clone()),
            (None, Some(_)) => SagaStatus::Compensating(step),
            (None, None) => SagaStatus::Running(step),
        }
    }

    /// Returns the status for callers, to whom a saga that was canceled ahead of its durable start exists.
    pub(super) fn reported_status(&self) -> SagaStatus {
        match self.journal() {
            Some(journal) if journal.awaits_start && journal.is_canceled => {
                SagaStatus::Compensating("canceled before its start".to_owned())
            }
            _ => self.status(),
        }
    }

    /// Returns the state without its journal, unless a caller of `result` must keep waiting.
    pub(super) fn report(&self) -> Option<Self> {
        let Some(journal) = self.journal() else {
            return self.is_final().then(|| self.clone());
        };
        if let Some(ending) = &journal.ending {
            return Some(ending.clone().into());
        }
        if journal.code_wait.is_some_and(|wait| wait.is_for_newer_code) {
            return None;
        }
        Some(Self::Active(Journal {
            suspension: Some(journal.suspension.clone()?),
            ..Journal::default()
        }))
    }
}

impl Journal {
    /// Identifies the latest attempt, also among deleted sagas that had the same ID.
    pub(super) fn token(&self) -> u64 {
        (self.started << 20).wrapping_add(self.attempts)
    }

    /// Returns `true` if the saga has recorded this patch before its first step.
    pub(super) fn starts_with_patch(&self, name: &str) -> bool {
        let mut markers = self.steps.iter().take_while(|entry| entry.patch.is_some());
        markers.any(|marker| patch_name(&marker.label) == Some(name))
    }

    /// Returns `true` if the saga waits for the response to exactly one durable send.
    pub(super) fn awaits_one_response(&self) -> bool {
        self.pending.as_ref().is_some_and(|pending| {
            matches!(pending.wait, Wait::Response(_)) && pending.calls.is_empty()
        })
    }

    /// Returns `true` if resuming the saga may repeat a step that took effect.
    pub(super) fn has_lost_result(&self) -> bool {
        let is_lost = |pending: &Pending| matches!(pending.wait, Wait::Lost);
        self.pending.as_ref().is_some_and(is_lost)
    }

    /// Returns `true` if the saga takes no more steps, because its parent is going to undo it.
    pub(super) fn is_stopped(&self) -> bool {
        self.cause.is_none() && self.parent.as_ref().is_some_and(|parent| parent.is_stopped)
    }

    /// Returns the steps and compensations that have ended.
    pub(super) fn into_timeline(mut self) -> Vec<Entry> {
        self.steps.append(&mut self.compensations);
        self.steps
    }

    /// Returns `true` if the saga has been started, and has not ended.
    pub(super) fn is_in_progress(&self) -> bool {
        !self.awaits_start && self.ending.is_none()
    }

    /// Makes the host write the records again, from the one at `index` on.
    pub(super) fn rewrite_records_from(&mut self, index: usize) {
        let unchanged = u32::try_from(index).unwrap_or(u32::MAX);
        self.separate_steps = self.separate_steps.min(unchanged);
    }

    /// Returns the details of the compensation at `index` in `compensated`.
    pub(super) fn compensation_mut(&mut self, index: usize) -> Option<&mut Entry> {
        let unknown = self
            .compensated
            .len()
            .checked_sub(self.compensations.len())?;
        self.compensations.get_mut(index.checked_sub(unknown)?)
    }
}

impl Entry {
    /// Returns the marker of the patch with this name.
    pub(super) fn marker(name: &str, patch: Patch, time: u64) -> Self {
        let label = patch_label(name);
        Self {
            id: stable_id(&label),
            label,
            time,
            patch: Some(patch),
            ..Self::default()
        }
    }

    /// Keeps the name in `result`, which a failed step does not need.
    pub(super) fn set_taken_index(&mut self, index: String) {
        debug_assert!(self.failure.is_some(), "the step has no result");
        self.result = index.into();
    }

    /// Returns the failure as the function receives it.
    pub(super) fn reported_failure(&self) -> Option<StepFailure> {
        let mut failure = self.failure.clone()?;
        if !self.result.is_empty() {
            failure.taken_index = Some(String::from_utf8_lossy(&self.result).into_owned());
        }
        Some(failure)
    }
}

impl Pending {
    /// Returns `true` for a `step` or a `compensate_with`, whose attempts share an idempotency key.
    /// A journal shows that only by the label, from which the ID is derived.
    pub(super) fn is_task(&self) -> bool {
        self.label
            .trim_start_matches("compensation ")
            .starts_with('`')
    }

    pub(super) fn into_entry(self, result: Bytes, time: u64) -> Entry {
        Entry {
            id: self.id,
            label: self.label,
            result,
            time,
            arguments: self.arguments,
            failures: self.failures,
            ..Entry::default()
        }
    }
}
