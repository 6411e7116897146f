//! Decides whether and when a task runs again after a failed attempt.
//!
//! A crash ends all attempts on its node, and nothing shows which one has caused it. So the suspects run in
//! [groups](StoredTask::suspect_group) that shrink with each crash, and a crash counts as a failure only once
//! a task is alone in its group.

#![cfg_attr(not(feature = "cluster"), allow(dead_code, unreachable_pub))]

use std::fmt::Display;
use std::time::Duration;

use super::journal::Journal;
use super::records::stored_call::StoredCall;
use super::records::task::{StoredTask, name_in};
use super::store::{EntityId, Record};
use crate::base::backoff::Backoff;
use crate::base::limits::{
    TASK_BACKOFF, TASK_CRASH_BACKOFF, TASK_SUSPECT_CRASHES, TASK_SUSPECT_GROUPS,
    TASK_WAITING_CHECK_INTERVAL,
};
use crate::base::panic::{catch, discard};
use crate::system::ActorSystem;
use crate::wire::inspect::TEXT_BYTES;

/// Why a task has ended without a result. It displays as the last error, cut off after 1 KiB.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("{message}")]
pub struct TaskError {
    name: String,
    kind: TaskErrorKind,
    message: String,
}

impl TaskError {
    /// Returns the name under which the grain started the task.
    #[must_use]
    pub fn name(&self) -> &str {
        &self.name
    }

    /// Returns the cause.
    #[must_use]
    pub fn kind(&self) -> TaskErrorKind {
        self.kind
    }
}

/// The cause of a [`TaskError`].
// Reports carry the discriminants.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
#[non_exhaustive]
pub enum TaskErrorKind {
    /// The last attempt panicked.
    Panicked = 0,
    /// The last attempt asked for a retry, or its grain did not handle the call of `on_restart`.
    Failed = 1,
    /// The last attempt exceeded its timeout.
    TimedOut = 2,
    /// The node of the last attempt crashed or was cut off.
    Crashed = 3,
    /// The task's stored value does not fit its type.
    Undecodable = 4,
    /// The result cannot be stored, or its handler keeps panicking or has claimed a unique value that is taken.
    ResultRefused = 5,
    /// An operator has canceled the task.
    Canceled = 6,
    /// The task's value sets a field that its type lacks. This is not counted as a failure, so the task waits
    /// for another release.
    UnknownField = 7,
}

impl TaskErrorKind {
    pub(super) fn from_report(code: u8) -> Self {
        match code {
            0 => Self::Panicked,
            2 => Self::TimedOut,
            3 => Self::Crashed,
            4 => Self::Undecodable,
            5 => Self::ResultRefused,
            7 => Self::UnknownField,
            _ => Self::Failed,
        }
    }
}

/// Why an attempt has no result.
pub(crate) struct Failure {
    pub(crate) kind: TaskErrorKind,
    pub(crate) message: String,
    /// Replaces the backoff.
    pub(crate) retry_after: Option<Duration>,
}

impl Failure {
    pub(crate) fn new(kind: TaskErrorKind, message: &dyn Display) -> Self {
        let mut message = message.to_string();
        message.truncate(message.floor_char_boundary(TEXT_BYTES));
        Self {
            kind,
            message,
            retry_after: None,
        }
    }
}

/// The call that tells a grain that its task has failed, or `None` if the type defines none.
pub(crate) type FailureCall = Result<Option<StoredCall>, String>;

/// How a grain treats the tasks of a type. It is not stored, so a deploy also changes it for waiting tasks.
#[derive(Clone, Copy)]
pub(crate) struct Policy {
    pub(crate) name: &'static str,
    pub(crate) backoff: Backoff,
    pub(crate) max_failures: Option<u32>,
    pub(crate) on_failure: fn(&ActorSystem, &EntityId, TaskError) -> FailureCall,
    /// How often the grain checks a task that waits for capacity.
    pub(crate) waiting_check: Duration,
}

impl Policy {
    /// A node that lacks the type never gives a task up.
    const UNREGISTERED: Self = Self {
        name: "unregistered",
        backoff: TASK_BACKOFF,
        max_failures: None,
        on_failure: |_, _, _| Ok(None),
        waiting_check: TASK_WAITING_CHECK_INTERVAL,
    };

    pub(super) fn of(journal: &Journal, owner: &EntityId, kind: &str) -> Self {
        let grains = journal.grains.get();
        grains
            .and_then(|grains| grains.task_policy(&owner.kind, kind))
            .unwrap_or(Self::UNREGISTERED)
    }

    /// Adds a failure to `task`, and returns the delay before its next attempt.
    pub(super) fn count(&self, task: &mut StoredTask, failure: &Failure, random: u64) -> Duration {
        let is_crash = failure.kind == TaskErrorKind::Crashed;
        let mut delay = Duration::ZERO;
        if !is_crash || task.is_isolated() {
            delay = failure
                .retry_after
                .unwrap_or_else(|| self.backoff.delay(task.failures, random));
            let is_counted = failure.kind != TaskErrorKind::UnknownField;
            task.failures = task.failures.saturating_add(is_counted.into());
        }
        task.crashes = if is_crash {
            task.crashes.saturating_add(1)
        } else {
            0
        };
        if is_crash {
            task.keep_place();
        } else {
            task.place = None;
        }
        task.node = None;
        task.error = Some(failure.message.clone());
        let Some(further_crashes) = task.crashes.checked_sub(TASK_SUSPECT_CRASHES) else {
            return delay;
        };
        // A type's short backoff must not crash nodes faster than they restart.
        let shared_groups = TASK_SUSPECT_GROUPS
            .iter()
            .map(|group| u32::from(*group > 1));
        let crashes_in_isolation = further_crashes.saturating_sub(shared_groups.sum());
        delay.max(TASK_CRASH_BACKOFF.delay(crashes_in_isolation, random))
    }

    pub(super) fn is_exhausted(&self, failures: u32) -> bool {
        self.max_failures.is_some_and(|max| failures >= max)
    }

    /// This runs user code, so the entity must not be locked.
    pub(super) fn failure_call(
        &self,
        system: &ActorSystem,
        owner: &EntityId,
        record_name: &[u8],
        failure: &Failure,
    ) -> FailureCall {
        let error = TaskError {
            name: name_in(record_name).unwrap_or_default().to_owned(),
            kind: failure.kind,
            message: failure.message.clone(),
        };
        let call = catch(|| system.enter(|| (self.on_failure)(system, owner, error)));
        let call = call.unwrap_or_else(|panic| {
            discard(panic);
            Err("it panicked".to_owned())
        });
        call.inspect_err(|error| {
            tracing::error!(task = self.name, %error, "`Task::on_failure` has failed");
        })
    }
}

/// Notes that the handler of a task's result has failed. A result that is postponed for another reason, such
/// as a deploy or an incomplete index, must not be given up.
pub(super) fn count_rollback(mut record: Record) -> Record {
    if let Ok(mut call) = StoredCall::decode(&record.data)
        && call.result_of.is_some()
    {
        call.rollbacks = Some(call.rollbacks.unwrap_or(0).saturating_add(1));
        record.data = call.encode().unwrap_or(record.data);
    }
    record
}
