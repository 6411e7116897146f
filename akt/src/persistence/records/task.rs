//! Durable tasks as they are stored, and the reports that their attempts send to the owning grain.
//!
//! A task is a reminder with a reserved method. One that akt 0.1.3 stored has only the required fields, so a
//! task must run correctly without the others.

use std::fmt;
use std::time::Duration;

use bytes::Bytes;
use tokio::sync::OwnedSemaphorePermit;

use super::format::{self, check_name};
use super::record_kind::RecordKind;
use super::stored_call::StoredCall;
use crate::base::limits::{TASK_SUSPECT_CRASHES, TASK_SUSPECT_GROUPS};
use crate::base::rng::Rng;
use crate::persistence::StoreError;
use crate::persistence::store::{Record, millis};
use crate::persistence::task_failure::{Failure, TaskErrorKind};
use crate::wire::{Arguments, MethodId, Wire};

/// Precedes a task's name in the name of its reminder.
pub(crate) const NAME_PREFIX: &str = "akt.task/";

const METHOD_NAME: &str = "akt.durable.task";
pub(in crate::persistence) const METHOD: MethodId = MethodId::of(METHOD_NAME);

static TASK_FIELDS: Arguments = Arguments::new(&[
    "kind", "key", "attempt", "node", "input", "crashes", "error", "since", "place",
]);
static TASK_REQUIRED: Arguments = Arguments::new(&["kind", "key", "attempt", "node", "input"]);
static TASK_OPTIONAL: Arguments = Arguments::new(&["crashes", "error", "since"]);
/// A task that akt 0.1.4 stored has the other optional fields, but not this one.
static TASK_PLACE: Arguments = Arguments::new(&["place"]);

static REPORT_FIELDS: Arguments = Arguments::new(&[
    "name",
    "key",
    "attempt",
    "node",
    "action",
    "method",
    "body",
    "error_kind",
    "delay",
]);

pub(in crate::persistence) fn record_name(name: &str) -> Result<Bytes, StoreError> {
    check_name("a task's name", name.as_bytes())?;
    Ok(RecordKind::Reminder.name(&[NAME_PREFIX.as_bytes(), name.as_bytes()]))
}

/// The inverse of [`record_name`].
pub(crate) fn name_in(record_name: &[u8]) -> Option<&str> {
    let reminder = RecordKind::Reminder.strip(record_name)?;
    str::from_utf8(reminder).ok()?.strip_prefix(NAME_PREFIX)
}

/// A task that has no result yet.
#[derive(Clone)]
pub(crate) struct StoredTask {
    /// The `NAME` of its type.
    pub(crate) kind: String,
    /// Tells it from earlier and later tasks with the same name.
    pub(crate) key: String,
    /// The number of the last attempt that was claimed, or 0.
    pub(crate) attempt: u32,
    /// The address of the node that claimed it, until that attempt ends.
    pub(crate) node: Option<String>,
    /// The encoded task, as of its last checkpoint.
    pub(crate) input: Bytes,
    /// How many attempts have failed since `input` last changed.
    pub(crate) failures: u32,
    /// How many attempts in a row were lost with their nodes since then.
    pub(in crate::persistence) crashes: u32,
    /// Describes the last failure or crash.
    pub(in crate::persistence) error: Option<String>,
    /// When the running attempt began, or else from when the next one may begin.
    pub(crate) since: Option<u64>,
    /// When it began to wait for an attempt that is running or was interrupted.
    pub(crate) place: Option<u64>,
    /// The due time of the record that it was read from.
    due: Option<u64>,
}

/// Identifies an attempt within its grain.
#[derive(Clone)]
pub(crate) struct AttemptId {
    /// The name of the task's record.
    pub(crate) name: Bytes,
    pub(crate) key: String,
    pub(crate) number: u32,
    pub(crate) node: String,
}

impl StoredTask {
    pub(in crate::persistence) fn new(
        kind: &str,
        input: Bytes,
        since: u64,
        claim: Option<&EarlyClaim>,
    ) -> Self {
        let random = || Rng::fresh().next_u64();
        Self {
            kind: kind.to_owned(),
            key: format!("{:016x}{:016x}", random(), random()),
            attempt: u32::from(claim.is_some()),
            node: claim.map(|claim| claim.node.clone()),
            input,
            failures: 0,
            crashes: 0,
            error: None,
            since: Some(since),
            place: None,
            due: None,
        }
    }

    /// Returns `true` if the task was read from a record that waits only for capacity. A delayed task is due
    /// when its delay ends, and that check moves the due time on, so this needs no clock.
    #[cfg(feature = "cluster")]
    pub(crate) fn is_waiting(&self) -> bool {
        self.node.is_none() && self.since.is_some() && self.due > self.since
    }

    /// Returns `true` if an attempt has failed or crashed since the value last changed.
    #[cfg(feature = "cluster")]
    pub(crate) fn has_failed(&self) -> bool {
        self.failures > 0 || self.crashes > 0
    }

    /// Keeps the task's place in the queue, for the case that its attempt is interrupted.
    pub(in crate::persistence) fn keep_place(&mut self) {
        self.place = self.place.or(self.since);
    }

    /// Ends the attempt without a failure. The next one may begin at `next`.
    pub(in crate::persistence) fn release(&mut self, next: u64) {
        self.crashes = 0;
        self.node = None;
        self.since = Some(next);
    }

    pub(crate) fn is_run_by(&self, attempt: &AttemptId) -> bool {
        self.key == attempt.key
            && self.attempt == attempt.number
            && self.node.as_ref() == Some(&attempt.node)
    }

    /// Returns `true` for the next attempt, and for the current one, which may repeat its claim.
    pub(crate) fn can_be_claimed_by(&self, attempt: &AttemptId) -> bool {
        let is_next = self.key == attempt.key && self.next_attempt() == attempt.number;
        is_next || self.is_run_by(attempt)
    }

    pub(crate) fn next_attempt(&self) -> u32 {
        self.attempt.wrapping_add(1)
    }

    /// If the task may be what crashes its nodes, returns how many such tasks may run together.
    pub(crate) fn suspect_group(&self) -> Option<u32> {
        let further_crashes = self.crashes.checked_sub(TASK_SUSPECT_CRASHES)?;
        let group = TASK_SUSPECT_GROUPS.get(further_crashes as usize);
        Some(group.copied().unwrap_or(1))
    }

    /// Returns `true` if the task runs apart from all other suspects.
    pub(in crate::persistence) fn is_isolated(&self) -> bool {
        self.suspect_group() == Some(1)
    }

    /// Describes the problem of a node that lacks the task's type.
    pub(in crate::persistence) fn not_registered(&self) -> String {
        format!(
            "its type `{}` is not registered; add it with `NodeBuilder::task`, or list the name in `Task::ALIASES`",
            self.kind
        )
    }

    pub(in crate::persistence) fn into_call(self) -> Result<StoredCall, StoreError> {
        let fields = (
            self.kind,
            self.key,
            self.attempt,
            self.node,
            self.input,
            self.crashes,
            self.error,
            self.since,
            self.place,
        );
        let mut call = StoredCall::named(METHOD_NAME, &TASK_FIELDS, &fields)?;
        call.failures = self.failures;
        Ok(call)
    }

    pub(in crate::persistence) fn from_call(call: &StoredCall) -> Result<Self, String> {
        let (kind, key, attempt, node, input): (String, String, u32, Option<String>, Bytes) =
            Wire::decode_named(&call.body, Some(&TASK_REQUIRED))
                .map_err(|error| error.to_string())?;
        let (crashes, error, since): (u32, Option<String>, Option<u64>) =
            Wire::decode_named(&call.body, Some(&TASK_OPTIONAL)).unwrap_or_default();
        let (place,): (Option<u64>,) =
            Wire::decode_named(&call.body, Some(&TASK_PLACE)).unwrap_or_default();
        Ok(Self {
            kind,
            key,
            attempt,
            // akt 0.1.3 stored the empty node of an `Unclaim`.
            node: node.filter(|node| !node.is_empty()),
            due: None,
            input,
            failures: call.failures,
            crashes,
            error,
            since,
            place,
        })
    }

    pub(crate) fn from_record(record: &Record) -> Result<Option<Self>, StoreError> {
        let corrupt = |reason| format::DecodeFailure::Corrupt(reason).of("a task");
        let call = StoredCall::decode(&record.data).map_err(corrupt)?;
        if call.method != METHOD {
            return Ok(None);
        }
        let mut task = Self::from_call(&call).map_err(corrupt)?;
        task.due = record.due;
        Ok(Some(task))
    }
}

impl fmt::Display for StoredTask {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let kind = &self.kind;
        match &self.node {
            Some(node) => write!(f, "task {kind}, attempt {} on {node}", self.attempt),
            None => write!(
                f,
                "task {kind}, waiting for attempt {}",
                self.next_attempt()
            ),
        }
    }
}

/// Lets the commit that starts a task claim its first attempt for the grain's node.
pub(crate) struct EarlyClaim {
    pub(crate) node: String,
    pub(crate) _permit: OwnedSemaphorePermit,
}

/// What a grain tells its node about a task, after a commit.
pub(crate) enum TaskEvent {
    Started(StoredTask),
    Claimed {
        task: StoredTask,
        claim: EarlyClaim,
        /// No handler has tried to cancel or replace it.
        is_current: bool,
    },
    /// It is time to check that a node runs the task.
    Due(StoredTask),
    /// The task was canceled, or replaced by one that starts later.
    Canceled,
}

/// What an attempt asks of its grain.
pub(crate) enum Action {
    Claim,
    /// Makes the task wait for this attempt, which has not begun. Its next check follows soon.
    Unclaim,
    /// Ends the attempt without a failure, because its node is stopping.
    Release,
    /// Ends the attempt without a failure, and delays the next one.
    Postpone(Duration),
    Progress {
        method: MethodId,
        body: Bytes,
    },
    /// Like progress, but the reply follows the commit.
    Restart {
        method: MethodId,
        body: Bytes,
    },
    Checkpoint {
        input: Bytes,
        /// It has the value with which the attempt began, although its bytes may differ.
        is_repeated: bool,
    },
    Finish {
        method: MethodId,
        body: Bytes,
    },
    /// Like `Finish`, but saves a write: the result is not stored, and the reply follows its handler's commit.
    Deliver {
        method: MethodId,
        body: Bytes,
    },
    Fail(Failure),
}

/// What an attempt tells its grain. It is the body of a call.
pub(crate) struct Report {
    pub(crate) attempt: AttemptId,
    pub(crate) action: Action,
}

impl Report {
    /// The reply to an attempt that no longer counts. An accepted report gets an empty reply.
    pub(crate) const OUTDATED: &'static [u8] = &[1];

    const CLAIM: u8 = 0;
    const UNCLAIM: u8 = 1;
    const RELEASE: u8 = 2;
    const POSTPONE: u8 = 3;
    const PROGRESS: u8 = 4;
    const RESTART: u8 = 5;
    const CHECKPOINT: u8 = 6;
    const REPEATED_CHECKPOINT: u8 = 7;
    const FINISH: u8 = 8;
    const DELIVER: u8 = 9;
    const FAIL: u8 = 10;

    pub(crate) fn encode(self) -> Bytes {
        let (error_kind, delay) = match &self.action {
            Action::Fail(failure) => (failure.kind as u8, failure.retry_after.map(millis)),
            Action::Postpone(delay) => (0, Some(millis(*delay))),
            _ => (0, None),
        };
        let (action, method, body) = match self.action {
            Action::Claim => (Self::CLAIM, 0, Bytes::new()),
            Action::Unclaim => (Self::UNCLAIM, 0, Bytes::new()),
            Action::Release => (Self::RELEASE, 0, Bytes::new()),
            Action::Postpone(_) => (Self::POSTPONE, 0, Bytes::new()),
            Action::Progress { method, body } => (Self::PROGRESS, method.0, body),
            Action::Restart { method, body } => (Self::RESTART, method.0, body),
            Action::Checkpoint { input, is_repeated } if is_repeated => {
                (Self::REPEATED_CHECKPOINT, 0, input)
            }
            Action::Checkpoint { input, .. } => (Self::CHECKPOINT, 0, input),
            Action::Finish { method, body } => (Self::FINISH, method.0, body),
            Action::Deliver { method, body } => (Self::DELIVER, method.0, body),
            Action::Fail(failure) => (Self::FAIL, 0, Bytes::from(failure.message)),
        };
        let id = self.attempt;
        let fields = (
            id.name, id.key, id.number, id.node, action, method, body, error_kind, delay,
        );
        let Ok(encoded) = format::encode_record(&fields, Some(&REPORT_FIELDS)) else {
            unreachable!("invariant: the parts of a report are within their limits");
        };
        encoded
    }

    pub(in crate::persistence) fn record_name(encoded: &[u8]) -> Option<Bytes> {
        static NAME: Arguments = Arguments::new(&["name"]);
        format::decode_fields(encoded, &NAME)
            .ok()
            .map(|(name,)| name)
    }

    pub(in crate::persistence) fn decode(encoded: &[u8]) -> Option<Self> {
        let (name, key, number, node, action, method, body, error_kind, delay) =
            format::decode_fields::<(_, _, _, _, u8, u32, Bytes, u8, Option<u64>)>(
                encoded,
                &REPORT_FIELDS,
            )
            .ok()?;
        let method = MethodId(method);
        let delay = delay.map(Duration::from_millis);
        let action = match action {
            Self::CLAIM => Action::Claim,
            Self::UNCLAIM => Action::Unclaim,
            Self::RELEASE => Action::Release,
            Self::POSTPONE => Action::Postpone(delay?),
            Self::PROGRESS => Action::Progress { method, body },
            Self::RESTART => Action::Restart { method, body },
            Self::CHECKPOINT | Self::REPEATED_CHECKPOINT => Action::Checkpoint {
                input: body,
                is_repeated: action == Self::REPEATED_CHECKPOINT,
            },
            Self::FINISH => Action::Finish { method, body },
            Self::DELIVER => Action::Deliver { method, body },
            Self::FAIL => Action::Fail(Failure {
                kind: TaskErrorKind::from_report(error_kind),
                message: String::from_utf8_lossy(&body).into_owned(),
                retry_after: delay,
            }),
            _ => return None,
        };
        let attempt = AttemptId {
            name,
            key,
            number,
            node,
        };
        Some(Self { attempt, action })
    }
}
