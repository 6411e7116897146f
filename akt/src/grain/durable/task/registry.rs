//! A node's task types and attempts, and how they are drained on shutdown.

use std::any::TypeId;
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use futures_util::FutureExt;
use futures_util::future::{OptionFuture, join};
use parking_lot::{Mutex, RwLock};
use tokio::sync::watch;

use super::attempt::Attempt;
use super::kind::{Kind, Spec};
use super::protocol::{Job, Location};
use super::runner::Runner;
use super::scan;
use super::suspects::Suspects;
use crate::base::limits::TASK_RESULT_GRACE;
use crate::base::time;
use crate::dispatch::task::TaskHandle;
use crate::grain::service::Service;
use crate::persistence::records::task::NAME_PREFIX;
use crate::system::{ActorSystem, Phase, PhaseSpec, ShutdownHook};
use crate::wire::KindId;

/// It precedes the handoff, so that even the last node's grains can take the results.
const PHASE: Phase = Phase::named("durable-tasks");

pub(super) struct Spawned {
    pub(super) attempt: Arc<Attempt>,
    pub(super) _handle: TaskHandle,
}

#[derive(Default)]
pub(super) struct Registry {
    pub(super) kinds: RwLock<Vec<Arc<Kind>>>,
    /// The attempts that have yet to commit their outcome. Removing one aborts it.
    pub(super) jobs: Mutex<BTreeMap<Job, Spawned>>,
    pub(super) is_stopping: watch::Sender<bool>,
    pub(super) suspects: Suspects,
}

/// Returns the attempts of one grain's tasks with one name, whatever their types.
pub(super) fn attempts_at<'a>(
    jobs: &'a BTreeMap<Job, Spawned>,
    location: &'a Location,
) -> impl Iterator<Item = &'a Attempt> {
    let first = Job {
        location: location.clone(),
        ..Job::default()
    };
    jobs.range(first..)
        .take_while(move |(job, _)| job.location == *location)
        .map(|(_, spawned)| &*spawned.attempt)
}

/// Returns the markers by which this node announces its task types.
pub(in crate::grain) fn markers(system: &ActorSystem) -> Vec<KindId> {
    let mut markers = Vec::new();
    if let Some(registry) = system.extension::<Registry>() {
        for Kind { spec, .. } in registry.kinds.read().iter().map(Arc::as_ref) {
            markers.extend(
                spec.names()
                    .map(|name| spec.marker(name, spec.limits.is_any_set())),
            );
        }
    }
    markers
}

/// Refuses new attempts, and gives the running ones their grace period.
pub(in crate::grain) async fn drain(service: &Service) {
    if let Some(registry) = service
        .coordinator()
        .cluster
        .system()
        .extension::<Registry>()
    {
        registry.drain().await;
    }
}

/// Returns `true` if a reminder with this name could collide with a task. A kind without tasks may
/// use any name.
pub(in crate::grain) fn is_reserved(system: &ActorSystem, owner: &str, name: &str) -> bool {
    name.starts_with(NAME_PREFIX)
        && system
            .extension::<Registry>()
            .is_some_and(|registry| registry.first_of(owner).is_some())
}

impl Registry {
    pub(super) fn of(system: &ActorSystem) -> Arc<Self> {
        system.extension_or(Self::default)
    }

    /// Returns `false` if another type has one of its names.
    pub(super) fn register(&self, spec: Spec) -> bool {
        if let Some(known) = spec.names().find_map(|name| self.kind(spec.owner, name)) {
            return known.spec.type_id == spec.type_id;
        }
        let rescan = self
            .first_of(spec.owner)
            .map(|first| Arc::clone(&first.rescan));
        self.kinds
            .write()
            .push(Arc::new(Kind::new(spec, rescan.unwrap_or_default())));
        true
    }

    fn find(&self, is_wanted: &dyn Fn(&Spec) -> bool) -> Option<Arc<Kind>> {
        self.kinds
            .read()
            .iter()
            .find(|kind| is_wanted(&kind.spec))
            .cloned()
    }

    pub(super) fn kind_of(&self, type_id: TypeId) -> Option<Arc<Kind>> {
        self.find(&|spec| spec.type_id == type_id)
    }

    pub(super) fn first_of(&self, owner: &str) -> Option<Arc<Kind>> {
        self.find(&|spec| spec.owner == owner)
    }

    pub(super) fn kind(&self, owner: &str, name: &str) -> Option<Arc<Kind>> {
        self.find(&|spec| spec.owner == owner && spec.names().any(|own| own == name))
    }

    /// Makes this node's queues and attempts notice that a task was canceled or replaced.
    pub(super) fn recheck(&self, location: &Location) {
        for kind in self
            .kinds
            .read()
            .iter()
            .filter(|kind| kind.spec.owner == location.owner)
        {
            let mut queue = kind.queue.lock();
            if !queue.is_empty() {
                queue.remove(location);
                kind.changed.notify_one();
            }
        }
        for attempt in attempts_at(&self.jobs.lock(), location) {
            attempt.recheck.notify_one();
        }
    }

    /// Makes the other attempts with the grain and name of `job` check whether they are current.
    pub(super) fn recheck_others(&self, job: &Job) {
        for attempt in attempts_at(&self.jobs.lock(), &job.location) {
            if attempt.entry.job != *job {
                attempt.recheck.notify_one();
            }
        }
    }

    pub(super) fn stop(&self) {
        self.is_stopping.send_replace(true);
        for kind in self.kinds.read().iter() {
            kind.changed.notify_one();
        }
    }

    /// Completes once the node has begun to stop or to leave its cluster.
    pub(super) async fn stopping(&self) {
        let mut is_stopping = self.is_stopping.subscribe();
        drop(is_stopping.wait_for(|is_stopping| *is_stopping).await);
    }

    fn drain_timeout(&self) -> Duration {
        let longest = self
            .kinds
            .read()
            .iter()
            .map(|kind| kind.spec.grace_period)
            .max();
        longest
            .unwrap_or_default()
            .saturating_add(TASK_RESULT_GRACE)
    }

    async fn drain(&self) {
        self.stop();
        let ended = time::poll_until(|| self.jobs.lock().is_empty());
        time::within(self.drain_timeout(), ended).await;
        self.abort_all();
    }

    pub(super) fn drain_on_shutdown(self: &Arc<Self>, service: &Arc<Service>) {
        let system = service.coordinator().cluster.system();
        // The drain ends by itself, and the default timeouts would cut a long grace period short.
        let deadline = self.drain_timeout().saturating_mul(2);
        let phase = PhaseSpec::new(PHASE)
            .after(Phase::BEFORE_STOP)
            .before(Phase::LEAVE);
        let registry = Arc::clone(self);
        let service = Arc::downgrade(service);
        let hook = ShutdownHook::new("tasks", move || {
            let registry = Arc::clone(&registry);
            let scan = service
                .upgrade()
                .map(|service| scan::before_stop(Runner::of(service)).boxed());
            async move {
                // The drain is polled first, and marks the node as stopping.
                join(
                    registry.drain(),
                    time::within(TASK_RESULT_GRACE, OptionFuture::from(scan)),
                )
                .await;
            }
        });
        let added = system
            .add_shutdown_phase(phase.deadline(deadline))
            .and_then(|()| system.add_shutdown_hook(PHASE, hook.deadline(deadline)));
        if let Err(error) = added {
            tracing::warn!(%error, "the shutdown may interrupt tasks within their grace period");
        }
    }

    pub(super) fn abort_all(&self) {
        self.stop();
        let jobs = std::mem::take(&mut *self.jobs.lock());
        drop(jobs);
    }
}
