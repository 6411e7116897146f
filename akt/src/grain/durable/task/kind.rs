//! A registered task type, and the nodes that have it.

use std::any::TypeId;
use std::iter::once;
use std::sync::Arc;
use std::time::Duration;

use futures_util::future::BoxFuture;
use parking_lot::Mutex;
use tokio::sync::{Notify, Semaphore};

use super::Outcome;
use super::attempt::Attempt;
use super::limit::{LimitKey, Limits};
use super::protocol::{Entry, Job, TermId};
use super::queue::Queue;
use super::slots::{Share, Slots};
use super::stalled::{PatientClaims, StalledGrains};
use crate::actor::ActorPath;
use crate::base::limits::{TASK_EARLY_CLAIMS, TASK_QUEUE};
use crate::base::panic::{catch, discard};
use crate::grain::handoff::Coordinator;
use crate::grain::proto::Layout;
use crate::persistence::records::task::StoredTask;
use crate::persistence::task_failure::Policy;
use crate::remote::NodeId;
use crate::system::ActorSystem;
use crate::wire::{KindId, stable_id};

/// What the implementation of `Task` declares.
pub(super) struct Spec {
    pub(super) type_id: TypeId,
    pub(super) owner: &'static str,
    /// Names the grain with this key.
    pub(super) owner_path: fn(&[u8]) -> ActorPath,
    pub(super) policy: Policy,
    pub(super) timeout: Option<Duration>,
    pub(super) aliases: &'static [&'static str],
    pub(super) grace_period: Duration,
    pub(super) node_limit: usize,
    pub(super) share: Share,
    pub(super) limits: Limits,
    pub(super) limit_key: fn(&[u8]) -> Option<String>,
    pub(super) run: fn(Arc<Attempt>, StoredTask) -> BoxFuture<'static, Outcome>,
}

impl Spec {
    pub(super) fn names(&self) -> impl Iterator<Item = &'static str> {
        once(self.policy.name).chain(self.aliases.iter().copied())
    }

    /// Returns the marker by which a node announces that it has the type, with or without limits.
    pub(super) fn marker(&self, name: &str, has_limits: bool) -> KindId {
        KindId::of(&format!("akt.task\0{}\0{name}\0{has_limits}", self.owner))
    }

    pub(super) fn entry(&self, system: &ActorSystem, job: Job, task: &StoredTask) -> Entry {
        // A task that cannot be decoded must still get an attempt, which reports that.
        let named = catch(|| system.enter(|| (self.limit_key)(&task.input)));
        let limit_key = match named.map_err(discard) {
            Ok(Some(key)) => LimitKey::named(&key),
            Ok(None) | Err(()) => LimitKey::of_grain(&job.location.owner_key),
        };
        let since = task.place.or(task.since).unwrap_or_default();
        Entry {
            job,
            limit_key,
            since,
            is_patient: false,
        }
    }
}

/// A task type's state on this node.
pub(super) struct Kind {
    pub(super) spec: Spec,
    pub(super) slots: Arc<Slots>,
    pub(super) early_claims: Arc<Semaphore>,
    /// The term whose attempts this node starts.
    pub(super) term: Mutex<Option<TermId>>,
    pub(super) queue: Mutex<Queue>,
    pub(super) stalled: StalledGrains,
    pub(super) patient_claims: PatientClaims,
    /// The longest time that an attempt on this node has taken to finish its task.
    pub(super) longest_attempt: Mutex<Duration>,
    /// Wakes this node's scheduler.
    pub(super) changed: Notify,
    /// Asks for a scan. The types of one owner share it.
    pub(super) rescan: Arc<Notify>,
    hosts: Mutex<Arc<Hosts>>,
}

impl Kind {
    pub(super) fn new(spec: Spec, rescan: Arc<Notify>) -> Self {
        Self {
            slots: Slots::new(spec.node_limit, spec.share),
            early_claims: Arc::new(Semaphore::new(TASK_EARLY_CLAIMS)),
            term: Mutex::default(),
            queue: Mutex::new(Queue::new(spec.limits, TASK_QUEUE)),
            stalled: StalledGrains::default(),
            patient_claims: PatientClaims::new(spec.node_limit),
            longest_attempt: Mutex::default(),
            changed: Notify::new(),
            rescan,
            hosts: Mutex::default(),
            spec,
        }
    }

    pub(super) fn push(&self, entry: Entry) {
        self.queue.lock().push(entry);
        self.changed.notify_one();
    }

    pub(super) fn hosts(&self, coordinator: &Coordinator) -> Arc<Hosts> {
        let layout = Arc::clone(&coordinator.view().layout);
        let mut hosts = self.hosts.lock();
        if !Arc::ptr_eq(&hosts.layout, &layout) {
            *hosts = Arc::new(Hosts::new(&self.spec, coordinator, layout));
        }
        Arc::clone(&hosts)
    }
}

/// The hosts of a type's owner that announce the type.
#[derive(Default)]
pub(super) struct Hosts {
    layout: Arc<Layout>,
    pub(super) nodes: Vec<NodeId>,
    /// No host of the owner is missing. One that is would find a task only when its record is due.
    pub(super) is_complete: bool,
    /// Schedules all tasks of a type with limits, and otherwise those of the missing hosts' grains.
    pub(super) elected: Option<NodeId>,
}

impl Hosts {
    fn new(spec: &Spec, coordinator: &Coordinator, layout: Arc<Layout>) -> Self {
        let owners: Vec<_> = layout.hosts_of(KindId::of(spec.owner)).collect();
        let announcers = |has_limits| {
            let mut nodes = coordinator.announcers(spec.marker(spec.policy.name, has_limits));
            nodes.retain(|node| owners.contains(node));
            nodes
        };
        let mut nodes = announcers(spec.limits.is_any_set());
        let rank = |node: &NodeId| stable_id(&format!("{node} {}", spec.owner));
        let elected = nodes.iter().copied().max_by_key(rank);
        nodes.extend(announcers(!spec.limits.is_any_set()));
        Self {
            is_complete: nodes.len() == owners.len(),
            layout,
            nodes,
            elected,
        }
    }

    /// Returns the node that schedules the tasks of the grain with this key.
    pub(super) fn scheduler(&self, spec: &Spec, key: &[u8]) -> Option<NodeId> {
        if spec.limits.is_any_set() {
            return self.elected;
        }
        let owner = self.layout.owner(KindId::of(spec.owner), key);
        owner
            .filter(|owner| self.nodes.contains(owner))
            .or(self.elected)
    }
}
