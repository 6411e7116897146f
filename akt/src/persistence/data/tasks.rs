//! What an operator sees of a stored task.

use crate::persistence::records::task::{StoredTask, name_in};
use crate::persistence::store::Record;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum TaskState {
    /// It waits for its start time or for the end of a backoff.
    Delayed,
    /// It waits for capacity.
    Waiting,
    Running,
}

/// A [`StoredTask`] without its value.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct TaskSummary {
    pub(crate) kind: String,
    pub(crate) name: String,
    pub(crate) state: TaskState,
    pub(crate) since: Option<u64>,
    pub(crate) attempt: u32,
    pub(crate) node: Option<String>,
    pub(crate) is_suspect: bool,
    pub(crate) error: Option<String>,
}

impl TaskSummary {
    pub(super) fn new(record: &Record, task: &StoredTask, now: u64) -> Self {
        // An operator's retry changes only the due time.
        let since = task.since.min(record.due);
        let state = match task.node {
            Some(_) => TaskState::Running,
            None if since > Some(now) => TaskState::Delayed,
            None => TaskState::Waiting,
        };
        Self {
            kind: task.kind.clone(),
            name: name_in(&record.name).unwrap_or_default().to_owned(),
            state,
            since,
            attempt: task.attempt,
            node: task.node.clone(),
            is_suspect: task.suspect_group().is_some(),
            error: task.error.clone(),
        }
    }
}
