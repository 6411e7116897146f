//! Queues a node's attempts, finds a node for each task that has none, and drains on shutdown.

use std::any::TypeId;
use std::future::{pending, ready};
use std::iter::once;
use std::net::SocketAddr;
use std::panic::AssertUnwindSafe;
use std::sync::{Arc, Once};
use std::time::Duration;

use futures_util::FutureExt;
use futures_util::future::{BoxFuture, Either, select};
use parking_lot::{Mutex, RwLock};
use serde::{Deserialize, Serialize};
use tokio::sync::{MutexGuard, Notify, OwnedSemaphorePermit, Semaphore, SemaphorePermit, watch};

use super::Outcome;
use super::attempt::{Attempt, send_report};
use crate::actor::{AskFault, SendFault};
use crate::base::limits::{
    TASK_CHECK_INTERVAL, TASK_COMMIT_TIMEOUT, TASK_ISOLATION_TIME, TASK_QUEUE, TASK_RESULT_GRACE,
};
use crate::base::ordered::OrderedMap;
use crate::base::panic::discard;
use crate::base::time;
use crate::dispatch::task::{self, JoinHandle, TaskHandle};
use crate::grain::service::Service;
use crate::persistence::store::EntityId;
use crate::persistence::task::{Action, AttemptId, NAME_PREFIX, Report, StoredTask, TaskEvent};
use crate::persistence::task_failure::{Failure, Policy, TaskErrorKind};
use crate::remote::Request;
use crate::system::{ActorSystem, Phase, PhaseSpec, ShutdownHook};
use crate::wire::{KindId, stable_id};

/// It precedes the handoff, so that even the last node's grains can take the results.
const PHASE: Phase = Phase::named("durable-tasks");

/// A registered task type.
pub(super) struct Kind {
    pub(super) type_id: TypeId,
    pub(super) owner: &'static str,
    pub(super) policy: Policy,
    pub(super) timeout: Option<Duration>,
    pub(super) aliases: &'static [&'static str],
    pub(super) grace_period: Duration,
    pub(super) running: Semaphore,
    pub(super) waiting: Arc<Semaphore>,
    pub(super) run: fn(Arc<Attempt>, StoredTask) -> BoxFuture<'static, Outcome>,
}

impl Kind {
    pub(super) fn names(&self) -> impl Iterator<Item = &'static str> {
        once(self.policy.name).chain(self.aliases.iter().copied())
    }

    pub(super) fn queue() -> Arc<Semaphore> {
        Arc::new(Semaphore::new(TASK_QUEUE))
    }
}

/// Identifies a task's record.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
struct Location {
    owner: String,
    owner_key: Vec<u8>,
    name: Vec<u8>,
}

/// Identifies an attempt in the cluster. Those of one record sort next to each other.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
struct Job {
    location: Location,
    kind: String,
    key: String,
    attempt: u32,
}

impl Job {
    fn attempt_on(&self, node: SocketAddr) -> AttemptId {
        AttemptId {
            name: self.location.name.clone().into(),
            key: self.key.clone(),
            number: self.attempt,
            node: node.to_string(),
        }
    }
}

#[derive(Serialize, Deserialize)]
enum TaskRequest {
    /// Asks the node to queue an attempt.
    Offer(Job),
    IsRunning(Job),
}

impl Request for TaskRequest {
    const NAME: &'static str = "akt.task";
    type Response = bool;

    /// There can be many of these, so they stay off the control lane.
    fn key(&self) -> u64 {
        1
    }
}

/// Why an attempt has left the queue.
enum Dequeued<'a> {
    Canceled,
    Stopping,
    Ready(Capacity<'a>),
}

/// What an attempt holds while it runs.
struct Capacity<'a> {
    permit: SemaphorePermit<'a>,
    isolation: Option<MutexGuard<'a, ()>>,
}

struct Spawned {
    attempt: Arc<Attempt>,
    _handle: TaskHandle,
}

#[derive(Default)]
pub(super) struct Runner {
    kinds: RwLock<Vec<Arc<Kind>>>,
    /// The attempts that wait or run. Removing one aborts it.
    jobs: Mutex<OrderedMap<Job, Spawned>>,
    is_stopping: watch::Sender<bool>,
    /// Held by the attempt of an [isolated](StoredTask::is_isolated) task.
    isolation: tokio::sync::Mutex<()>,
}

/// Aborts the attempts when the grain service stops, even if the shutdown skips its hooks.
struct AbortOnDrop(Arc<Runner>);

impl Drop for AbortOnDrop {
    fn drop(&mut self) {
        self.0.abort_all();
    }
}

/// Serves the other nodes and prepares for the shutdown, if this node has registered a task type.
pub(in crate::grain) fn start(service: &Arc<Service>) -> Option<JoinHandle<()>> {
    let cluster = &service.coordinator().cluster;
    let system = cluster.system();
    let runner = system.extension::<Runner>()?;
    if let Some(remote) = cluster.remote() {
        let service = Arc::downgrade(service);
        let runner = Arc::clone(&runner);
        remote.handle(move |_, request: TaskRequest| {
            let service = service.upgrade();
            ready(service.is_some_and(|service| runner.serve(&service, &request)))
        });
    }
    runner.drain_on_shutdown(system);
    let shutting_down = system.shutting_down();
    let guard = AbortOnDrop(Arc::clone(&runner));
    Some(task::spawn_on(system.runtime(), async move {
        let _guard = guard;
        shutting_down.await;
        runner.is_stopping.send_replace(true);
        pending::<()>().await;
    }))
}

/// Refuses new attempts, and gives the running ones their grace period.
pub(in crate::grain) async fn drain(service: &Service) {
    if let Some(runner) = service.coordinator().cluster.system().extension::<Runner>() {
        runner.drain().await;
    }
}

/// Returns `true` if a reminder with this name could collide with a task. A kind without tasks may
/// use any name.
pub(in crate::grain) fn is_reserved(system: &ActorSystem, owner: &str, name: &str) -> bool {
    name.starts_with(NAME_PREFIX)
        && system
            .extension::<Runner>()
            .is_some_and(|runner| runner.has_owner(owner))
}

pub(in crate::grain) fn policy(service: &Service, owner: &str, kind: &str) -> Option<Policy> {
    let runner = service
        .coordinator()
        .cluster
        .system()
        .extension::<Runner>()?;
    Some(runner.kind(owner, kind)?.policy)
}

/// Acts on a commit of a grain on this node.
pub(in crate::grain) fn changed(
    service: &Arc<Service>,
    entity: &EntityId,
    name: &[u8],
    event: TaskEvent,
) {
    let system = service.coordinator().cluster.system();
    let runner = Runner::of(system);
    let location = Location {
        owner: entity.kind.to_string(),
        owner_key: entity.key.to_vec(),
        name: name.to_vec(),
    };
    if !matches!(event, TaskEvent::Due(_)) {
        runner.recheck(&location);
    }
    if let TaskEvent::Started(stored) | TaskEvent::Due(stored) = event {
        let check = runner.ensure_running(Arc::clone(service), location, stored);
        task::spawn_on(system.runtime(), check);
    }
}

/// Ends an attempt that `node` no longer runs. If the report is lost, the next check repeats it.
async fn report_crash(service: &Service, job: Job, node: SocketAddr) {
    let message = format!("the node {node} crashed or was cut off while it ran the task");
    let report = Report {
        attempt: job.attempt_on(node),
        action: Action::Fail(Failure::new(TaskErrorKind::Crashed, &message)),
    };
    let entity = EntityId::new(job.location.owner, job.location.owner_key);
    drop(send_report(service, &entity, report.encode(), TASK_COMMIT_TIMEOUT).await);
}

fn is_withdrawn(service: &Service, node: SocketAddr) -> bool {
    let members = service.coordinator().cluster.members();
    members
        .iter()
        .any(|member| member.node.addr == node && member.exclusion.is_withdrawn)
}

impl Runner {
    pub(super) fn of(system: &ActorSystem) -> Arc<Self> {
        system.extension_or(Self::default)
    }

    /// Returns `false` if another type has one of its names.
    pub(super) fn register(&self, kind: Kind) -> bool {
        if let Some(known) = kind.names().find_map(|name| self.kind(kind.owner, name)) {
            return known.type_id == kind.type_id;
        }
        self.kinds.write().push(Arc::new(kind));
        true
    }

    pub(super) fn has_type(&self, type_id: TypeId) -> bool {
        self.kinds.read().iter().any(|kind| kind.type_id == type_id)
    }

    fn has_owner(&self, owner: &str) -> bool {
        self.kinds.read().iter().any(|kind| kind.owner == owner)
    }

    fn kind(&self, owner: &str, name: &str) -> Option<Arc<Kind>> {
        let kinds = self.kinds.read();
        let found = kinds
            .iter()
            .find(|kind| kind.owner == owner && kind.names().any(|own| own == name));
        found.cloned()
    }

    /// Makes this node's attempts of a task notice that it was canceled or replaced.
    fn recheck(&self, location: &Location) {
        let first = Job {
            location: location.clone(),
            kind: String::new(),
            key: String::new(),
            attempt: 0,
        };
        let jobs = self.jobs.lock();
        for (_, spawned) in jobs
            .range(first..)
            .take_while(|(job, _)| job.location == *location)
        {
            spawned.attempt.recheck.notify_one();
        }
    }

    async fn ensure_running(
        self: Arc<Self>,
        service: Arc<Service>,
        location: Location,
        stored: StoredTask,
    ) {
        let next = stored.next_attempt();
        let mut job = Job {
            location,
            kind: stored.kind,
            key: stored.key,
            attempt: stored.attempt,
        };
        if let Some(node) = stored.node.and_then(|node| node.parse::<SocketAddr>().ok()) {
            let request = TaskRequest::IsRunning(job.clone());
            let reply = self.ask(&service, node, &request).await;
            // A member that does not reply keeps its attempt until it withdraws or is removed.
            if !reply.unwrap_or_else(|| !is_withdrawn(&service, node)) {
                report_crash(&service, job, node).await;
            }
            return;
        }
        job.attempt = next;
        let is_queued = self.enqueue(&service, &job) || self.offer(&service, &job).await;
        if !is_queued && self.kind(&job.location.owner, &job.kind).is_none() {
            tracing::error!(
                kind = job.location.owner,
                task = job.kind,
                "no host runs a stored task; register its type with `NodeBuilder::task`, or list its name in `Task::ALIASES`"
            );
        }
    }

    /// Returns `true` if a host of the owner has queued the attempt.
    async fn offer(self: &Arc<Self>, service: &Arc<Service>, job: &Job) -> bool {
        let owner = KindId::of(&job.location.owner);
        let mut hosts: Vec<_> = service
            .coordinator()
            .view()
            .layout
            .hosts_of(owner)
            .collect();
        // This spreads the tasks, and sends a repeated offer to the same host.
        hosts.sort_by_cached_key(|host| stable_id(&format!("{} {}", host.addr, job.key)));
        let request = TaskRequest::Offer(job.clone());
        for host in hosts {
            if self.ask(service, host.addr, &request).await == Some(true) {
                return true;
            }
        }
        false
    }

    /// Returns `None` if the node is a member, but does not reply.
    async fn ask(
        self: &Arc<Self>,
        service: &Arc<Service>,
        node: SocketAddr,
        request: &TaskRequest,
    ) -> Option<bool> {
        let cluster = &service.coordinator().cluster;
        if node == cluster.local_node().addr {
            return Some(self.serve(service, request));
        }
        let is_member = cluster
            .members()
            .iter()
            .any(|member| member.node.addr == node);
        let Some(remote) = cluster.remote().filter(|_| is_member) else {
            return Some(false);
        };
        match time::within(TASK_CHECK_INTERVAL, remote.request(node, request)).await? {
            Ok(reply) => Some(reply),
            // The process at this address has no task types.
            Err(AskFault::NotSent(SendFault::NoSuchActor)) => Some(false),
            Err(_) => None,
        }
    }

    fn serve(self: &Arc<Self>, service: &Arc<Service>, request: &TaskRequest) -> bool {
        match request {
            TaskRequest::Offer(job) => self.enqueue(service, job),
            TaskRequest::IsRunning(job) => self.jobs.lock().contains_key(job),
        }
    }

    /// Returns `true` if the attempt is now in this node's queue, or is running.
    fn enqueue(self: &Arc<Self>, service: &Arc<Service>, job: &Job) -> bool {
        let Some(kind) = self.kind(&job.location.owner, &job.kind) else {
            return false;
        };
        // Locked first, so that a drain either sees the attempt or prevents it.
        let mut jobs = self.jobs.lock();
        if *self.is_stopping.borrow() {
            return false;
        }
        if jobs.contains_key(job) {
            return true;
        }
        let Ok(place) = Arc::clone(&kind.waiting).try_acquire_owned() else {
            return false;
        };
        let cluster = &service.coordinator().cluster;
        let attempt = Arc::new(Attempt {
            service: Arc::clone(service),
            entity: EntityId::new(kind.owner, job.location.owner_key.clone()),
            kind,
            id: job.attempt_on(cluster.local_node().addr),
            recheck: Notify::new(),
            refused: Notify::new(),
            progress_error: Once::new(),
            unknown: Mutex::default(),
        });
        let work = Arc::clone(self).run(job.clone(), Arc::clone(&attempt), place);
        let spawned = Spawned {
            attempt,
            _handle: TaskHandle::new(&task::spawn_on(cluster.system().runtime(), work)),
        };
        jobs.insert(job.clone(), spawned);
        true
    }

    /// Runs an attempt once there is capacity, or passes it on if the node stops first.
    fn run(
        self: Arc<Self>,
        job: Job,
        attempt: Arc<Attempt>,
        place: OwnedSemaphorePermit,
    ) -> BoxFuture<'static, ()> {
        Box::pin(async move {
            let capacity = self.capacity(&attempt).boxed();
            // Until the attempt runs, only a cancellation or a replacement causes a recheck.
            let canceled = attempt.recheck.notified().boxed();
            let next = match select(canceled, select(self.stopping().boxed(), capacity)).await {
                Either::Left(_) => Dequeued::Canceled,
                Either::Right((Either::Right((Some(capacity), _)), _)) => Dequeued::Ready(capacity),
                Either::Right(_) => Dequeued::Stopping,
            };
            drop(place);
            match next {
                Dequeued::Canceled => {}
                Dequeued::Stopping => {
                    self.offer(&attempt.service, &job).boxed().await;
                }
                Dequeued::Ready(Capacity { permit, isolation }) => {
                    let isolate = async {
                        // A task that never ends must not keep the others from running.
                        if let Some(_guard) = isolation {
                            time::sleep(attempt.kind.timeout.unwrap_or(TASK_ISOLATION_TIME)).await;
                        }
                        pending::<()>().await;
                    };
                    // Dropping the user's future can panic too, and the job must still be removed.
                    let work = AssertUnwindSafe(attempt.run(&self).boxed());
                    let work = async { work.catch_unwind().await.unwrap_or_else(discard) };
                    select(work.boxed(), isolate.boxed()).await;
                    drop(permit);
                }
            }
            self.jobs.lock().remove(&job);
        })
    }

    async fn capacity<'a>(&'a self, attempt: &'a Attempt) -> Option<Capacity<'a>> {
        // Taken first, so that the isolated tasks that wait for it hold no permits.
        let isolation = if attempt.is_isolated().await {
            Some(self.isolation.lock().await)
        } else {
            None
        };
        let permit = attempt.kind.running.acquire().await.ok()?;
        Some(Capacity { permit, isolation })
    }

    /// Completes once the node has begun to stop or to leave its cluster.
    pub(super) async fn stopping(&self) {
        let mut is_stopping = self.is_stopping.subscribe();
        drop(is_stopping.wait_for(|is_stopping| *is_stopping).await);
    }

    fn drain_timeout(&self) -> Duration {
        let longest = self.kinds.read().iter().map(|kind| kind.grace_period).max();
        longest
            .unwrap_or_default()
            .saturating_add(TASK_RESULT_GRACE)
    }

    async fn drain(&self) {
        self.is_stopping.send_replace(true);
        let ended = time::poll_until(|| self.jobs.lock().is_empty());
        time::within(self.drain_timeout(), ended).await;
        self.abort_all();
    }

    fn drain_on_shutdown(self: &Arc<Self>, system: &ActorSystem) {
        // The drain ends by itself, and the default timeouts would cut a long grace period short.
        let deadline = self.drain_timeout().saturating_mul(2);
        let phase = PhaseSpec::new(PHASE)
            .after(Phase::BEFORE_STOP)
            .before(Phase::LEAVE);
        let runner = Arc::clone(self);
        let hook = ShutdownHook::new("tasks", move || {
            let runner = Arc::clone(&runner);
            async move { runner.drain().await }
        });
        let added = system
            .add_shutdown_phase(phase.deadline(deadline))
            .and_then(|()| system.add_shutdown_hook(PHASE, hook.deadline(deadline)));
        if let Err(error) = added {
            tracing::warn!(%error, "the shutdown may interrupt tasks within their grace period");
        }
    }

    fn abort_all(&self) {
        self.is_stopping.send_replace(true);
        let jobs = std::mem::take(&mut *self.jobs.lock());
        drop(jobs);
    }
}
