//! The requests that nodes exchange about tasks.
//!
//! The [start log](super::start_log) stores a [`Job`] as CBOR, so its field names must not change.

use std::net::SocketAddr;

use serde::{Deserialize, Serialize};

use super::limit::LimitKey;
use crate::actor::{AskFault, SendFault};
use crate::base::limits::TASK_CHECK_INTERVAL;
use crate::base::time;
use crate::cluster::Cluster;
use crate::persistence::records::task::{AttemptId, StoredTask};
use crate::persistence::store::EntityId;
use crate::remote::Request;

/// There can be many of these requests, so they stay off the control lane. Sharing one lane keeps a
/// `Watch` from overtaking its `Start`.
const LANE: u64 = 1;

/// Identifies a task's record.
#[derive(Clone, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub(super) struct Location {
    pub(super) owner: String,
    pub(super) owner_key: Vec<u8>,
    pub(super) name: Vec<u8>,
}

impl Location {
    pub(super) fn new(entity: &EntityId, name: &[u8]) -> Self {
        Self {
            owner: entity.kind.to_string(),
            owner_key: entity.key.to_vec(),
            name: name.to_vec(),
        }
    }

    pub(super) fn entity(&self) -> EntityId {
        EntityId::new(self.owner.as_str(), self.owner_key.clone())
    }
}

/// Identifies an attempt in the cluster. Those of one record sort next to each other.
#[derive(Clone, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub(super) struct Job {
    pub(super) location: Location,
    pub(super) kind: String,
    pub(super) key: String,
    pub(super) attempt: u32,
}

impl Job {
    /// Returns the attempt that has claimed `task`, or else the next one.
    pub(super) fn of(location: Location, task: &StoredTask) -> Self {
        Self {
            location,
            kind: task.kind.clone(),
            key: task.key.clone(),
            attempt: match task.node {
                Some(_) => task.attempt,
                None => task.next_attempt(),
            },
        }
    }

    pub(super) fn attempt_on(&self, node: String) -> AttemptId {
        AttemptId {
            name: self.location.name.clone().into(),
            key: self.key.clone(),
            number: self.attempt,
            node,
        }
    }
}

/// A job with its place in a queue.
#[derive(Clone, Serialize, Deserialize)]
pub(super) struct Entry {
    pub(super) job: Job,
    pub(super) limit_key: LimitKey,
    /// When it began to wait, in Unix milliseconds.
    pub(super) since: u64,
    /// Its grain was slow and has recovered. The claim gets more time, or a grain that is always slow would
    /// never run a task.
    pub(super) is_patient: bool,
}

/// The requests of a grain's node.
#[derive(Serialize, Deserialize)]
pub(super) enum TaskRequest {
    /// Asks the node to queue an attempt.
    Offer(Job),
    IsRunning(Job),
}

impl Request for TaskRequest {
    const NAME: &'static str = "akt.task";
    type Response = bool;

    fn key(&self) -> u64 {
        LANE
    }
}

/// A random number that tells the terms of a type's schedulers apart.
#[derive(Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct TermId(pub(super) u64);

/// A request to or from the scheduler of one task type.
#[derive(Serialize, Deserialize)]
pub(super) struct SchedulerRequest {
    pub(super) owner: String,
    pub(super) kind: String,
    pub(super) command: Command,
}

#[derive(Serialize, Deserialize)]
pub(super) enum Command {
    /// Tells the scheduler of a task that waits.
    Queue(Entry),
    /// Makes a node refuse the commands of all other terms.
    Lead(TermId),
    /// Asks for the attempts that hold capacity.
    List(TermId),
    /// Starts an attempt, and then watches it. A type without cluster-wide limits needs no term.
    Start { entry: Entry, term: Option<TermId> },
    /// Waits a few seconds for an attempt to leave a stage.
    Watch { job: Job, seen: Stage },
}

#[derive(Serialize, Deserialize)]
pub(super) enum Reply {
    Done,
    /// The node lacks the type or the capacity, is stopping, or is not the scheduler.
    Refused,
    /// The node follows another term.
    Superseded,
    Attempts(Vec<Listed>),
    Stage(Stage),
}

#[derive(Serialize, Deserialize)]
pub(super) struct Listed {
    pub(super) entry: Entry,
    pub(super) stage: Stage,
}

#[derive(Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub(super) enum Stage {
    /// The attempt holds capacity, but `Task::run` has yet to be called.
    Starting,
    Running,
    /// It has ended without that call.
    Skipped,
    Ended,
}

impl Stage {
    pub(super) fn holds_capacity(self) -> bool {
        matches!(self, Self::Starting | Self::Running)
    }
}

impl Request for SchedulerRequest {
    const NAME: &'static str = "akt.task.scheduler";
    type Response = Reply;

    fn key(&self) -> u64 {
        LANE
    }
}

/// Why another node has not replied.
pub(super) enum NoReply {
    /// It counts as running nothing: it is no member, has no task types, or has withdrawn.
    Absent,
    /// It keeps its attempts until it replies, withdraws or is removed.
    Silent,
}

pub(super) async fn ask_member<R: Request + Sync>(
    cluster: &Cluster,
    node: SocketAddr,
    request: &R,
) -> Result<R::Response, NoReply> {
    let members = cluster.members();
    let member = members.iter().find(|member| member.node.addr == node);
    let (Some(member), Some(remote)) = (member, cluster.remote()) else {
        return Err(NoReply::Absent);
    };
    match time::within(TASK_CHECK_INTERVAL, remote.request(node, request)).await {
        Some(Ok(reply)) => Ok(reply),
        Some(Err(AskFault::NotSent(SendFault::NoSuchActor))) => Err(NoReply::Absent),
        _ if member.exclusion.is_withdrawn => Err(NoReply::Absent),
        _ => Err(NoReply::Silent),
    }
}
