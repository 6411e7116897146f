//! The status of a projection, as operators see it.

use std::collections::BTreeMap;
use std::fmt;
use std::time::{Duration, SystemTime};

/// A snapshot of a projection across the cluster.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub struct Status {
    /// Its name.
    pub name: String,
    /// The kind that it reads, or that of its first feed.
    pub kind: String,
    /// Its current state.
    pub state: State,
    /// The number of unread events. During a rebuild, this includes deleted ones.
    pub lag: u64,
    /// The age of the oldest unread event, or `None` if that event cannot be read.
    pub delay: Option<Duration>,
    /// The number of slices that are stuck at a failing event.
    pub failing_slices: usize,
    /// Whether the output lacks events that were deleted before the last setup. This follows a first
    /// start on such a kind, or a [forced rebuild](super::ProjectionHandle::force_rebuild). It is also set if a
    /// [backfill](State::Backfilling) has skipped a state.
    pub is_incomplete: bool,
    /// The most recent error. It remains after the projection has recovered.
    pub last_error: Option<LastError>,
    /// The name of each member that owns slices, and their number.
    pub nodes: BTreeMap<String, usize>,
}

/// An error of a projection.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub struct LastError {
    /// When it occurred.
    pub time: SystemTime,
    /// The error, and the event that caused it.
    pub message: String,
}

/// The state of a projection.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
#[non_exhaustive]
pub enum State {
    /// The setup has not completed, after the first start or a rebuild.
    Starting,
    /// It handles events or waits for new ones.
    Running,
    /// An event has failed and is being retried. Other slices continue.
    Retrying,
    /// It was paused, but a node is finishing its batch.
    Pausing,
    /// It was paused.
    Paused,
    /// An event has failed under [`OnError::Halt`](super::OnError::Halt), or the output needs an
    /// operator's decision. The last error has the reason.
    Halted,
    /// No member runs it. It still holds back retention.
    Stopped,
    /// A slice has unread events and has not advanced for a minute, although no event has failed.
    /// Only a node that runs the projection reports this.
    Stalled,
    /// It handles events, but may still lack states that were saved without `durable(changes)`. It is reading
    /// the kind's entities to find them, or is waiting until every host of the kind has the option.
    Backfilling,
}

impl fmt::Display for State {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(match self {
            Self::Starting => "starting",
            Self::Running => "running",
            Self::Retrying => "retrying",
            Self::Pausing => "pausing",
            Self::Paused => "paused",
            Self::Halted => "halted",
            Self::Stopped => "stopped",
            Self::Stalled => "stalled",
            Self::Backfilling => "backfilling",
        })
    }
}
