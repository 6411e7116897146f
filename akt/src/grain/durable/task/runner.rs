//! Acts on the commits of this node's grains, and on the requests of other nodes.

use std::future::{pending, ready};
use std::net::SocketAddr;
use std::panic::AssertUnwindSafe;
use std::sync::Arc;

use futures_util::FutureExt;
use futures_util::future::BoxFuture;
use tokio::sync::watch;

use super::attempt::{Attempt, Launch, RETRY, Requeue, send_report};
use super::kind::Kind;
use super::protocol::{
    Command, Entry, Job, Listed, Location, NoReply, Reply, SchedulerRequest, Stage, TaskRequest,
    ask_member,
};
use super::registry::{Registry, Spawned, attempts_at};
use super::slots::Share;
use super::{scan, scheduler};
use crate::base::limits::{TASK_COMMIT_TIMEOUT, TASK_SCANNED_CHECK_INTERVAL, TASK_WATCH_TIME};
use crate::base::panic::discard;
use crate::base::time;
use crate::cluster::Cluster;
use crate::dispatch::task::{self, JoinHandle, TaskHandle};
use crate::grain::service::Service;
use crate::persistence::journal::Journal;
use crate::persistence::records::task::{Action, EarlyClaim, Report, StoredTask, TaskEvent};
use crate::persistence::store::{EntityId, unix_millis};
use crate::persistence::task_failure::{Failure, Policy, TaskErrorKind};
use crate::system::ActorSystem;
use crate::wire::{KindId, stable_id};

#[derive(Clone)]
pub(in crate::grain) struct Runner {
    pub(super) service: Arc<Service>,
    pub(super) registry: Arc<Registry>,
}

/// Aborts the attempts when the grain service stops, even if the shutdown skips its hooks.
struct AbortOnDrop(Arc<Registry>);

impl Drop for AbortOnDrop {
    fn drop(&mut self) {
        self.0.abort_all();
    }
}

impl Runner {
    pub(in crate::grain) fn of(service: Arc<Service>) -> Self {
        let registry = Registry::of(service.coordinator().cluster.system());
        Self { service, registry }
    }

    fn cluster(&self) -> &Cluster {
        &self.service.coordinator().cluster
    }

    pub(super) fn system(&self) -> &ActorSystem {
        self.cluster().system()
    }

    pub(super) fn addr(&self) -> SocketAddr {
        self.cluster().local_node().addr
    }

    pub(super) fn is_stopping(&self) -> bool {
        *self.registry.is_stopping.borrow()
    }

    /// Serves the other nodes and prepares for the shutdown, if this node has registered a task type.
    pub(in crate::grain) fn start(&self) -> Option<JoinHandle<()>> {
        if self.registry.kinds.read().is_empty() {
            return None;
        }
        if let Some(remote) = self.cluster().remote() {
            let service = Arc::downgrade(&self.service);
            remote.handle(move |_, request: TaskRequest| {
                ready(
                    service
                        .upgrade()
                        .is_some_and(|service| Self::of(service).serve(request)),
                )
            });
            let service = Arc::downgrade(&self.service);
            remote.handle(move |_, request: SchedulerRequest| {
                let reply = service.upgrade().map(Self::of).and_then(|runner| {
                    let kind = runner.registry.kind(&request.owner, &request.kind)?;
                    Some(runner.execute(&kind, request.command))
                });
                reply.unwrap_or_else(|| ready(Reply::Refused).boxed())
            });
        }
        self.registry.drain_on_shutdown(&self.service);
        let shutting_down = self.system().shutting_down();
        let guard = AbortOnDrop(Arc::clone(&self.registry));
        Some(task::spawn_on(self.system().runtime(), async move {
            let guard = guard;
            shutting_down.await;
            guard.0.stop();
            pending::<()>().await;
        }))
    }

    /// Returns a scheduler for each type, and a scanner for each owner.
    pub(in crate::grain) fn background_jobs(&self) -> Vec<BoxFuture<'static, ()>> {
        let mut jobs = Vec::new();
        let kinds = self.registry.kinds.read().clone();
        for kind in kinds {
            let is_hosted = self
                .service
                .hosts
                .contains_key(&KindId::of(kind.spec.owner));
            let first = self.registry.first_of(kind.spec.owner);
            if let Some(first) = first.filter(|first| is_hosted && Arc::ptr_eq(first, &kind)) {
                jobs.push(scan::run(self.clone(), first).boxed());
            }
            jobs.push(scheduler::run(self.clone(), kind).boxed());
        }
        jobs
    }

    pub(in crate::grain) fn policy(&self, owner: &str, kind: &str) -> Option<Policy> {
        let kind = self.registry.kind(owner, kind)?;
        let mut policy = kind.spec.policy;
        if kind.hosts(self.service.coordinator()).is_complete && !self.is_stopping() {
            policy.waiting_check = TASK_SCANNED_CHECK_INTERVAL;
        }
        Some(policy)
    }

    /// Lets a new task claim its first attempt in the commit that starts it, if it is likely to run at once.
    /// It takes no capacity yet, since its handler may still wait for other tasks.
    pub(super) fn claim_early(&self, kind: &Kind) -> Option<EarlyClaim> {
        let must_wait = kind.spec.limits.is_any_set()
            || self.is_stopping()
            || !kind.slots.is_any_free()
            || !kind.queue.lock().is_empty();
        if must_wait {
            return None;
        }
        Some(EarlyClaim {
            _permit: Arc::clone(&kind.early_claims).try_acquire_owned().ok()?,
            node: self.addr().to_string(),
        })
    }

    /// Acts on a commit of a grain on this node.
    pub(in crate::grain) fn changed(&self, entity: &EntityId, name: &[u8], event: TaskEvent) {
        let location = Location::new(entity, name);
        if !matches!(event, TaskEvent::Due(_)) {
            self.registry.recheck(&location);
        }
        match event {
            TaskEvent::Canceled => {}
            TaskEvent::Claimed {
                task,
                claim,
                is_current,
            } => {
                let Some(kind) = self.registry.kind(&location.owner, &task.kind) else {
                    unreachable!("invariant: only a registered type claims early");
                };
                let entry = kind
                    .spec
                    .entry(self.system(), Job::of(location, &task), &task);
                let task = is_current.then(|| Box::new(task));
                self.spawn(&kind, entry, Launch::Claimed { task, claim });
            }
            TaskEvent::Started(task) | TaskEvent::Due(task) => {
                let job = Job::of(location, &task);
                match task.node.as_ref().and_then(|node| node.parse().ok()) {
                    Some(node) => self.detach(self.clone().check(job, node).boxed()),
                    None => self.submit(job, &task),
                }
            }
        }
    }

    fn detach(&self, work: BoxFuture<'static, ()>) {
        task::spawn_on(self.system().runtime(), work);
    }

    /// Ends an attempt that `node` no longer runs. If the report is lost, the next check repeats it.
    async fn check(self, job: Job, node: SocketAddr) {
        if let Ok(false) | Err(NoReply::Absent) =
            self.ask(node, TaskRequest::IsRunning(job.clone())).await
        {
            let message = format!("the node {node} crashed or was cut off while it ran the task");
            let crash = Action::Fail(Failure::new(TaskErrorKind::Crashed, &message));
            self.report_once(job, node.to_string(), crash).await;
        }
    }

    /// Sends a report in the place of the attempt on `node`, without retries.
    pub(super) fn report_once(
        &self,
        job: Job,
        node: String,
        action: Action,
    ) -> BoxFuture<'static, ()> {
        let service = Arc::clone(&self.service);
        Box::pin(async move {
            let attempt = job.attempt_on(node);
            let report = Report { attempt, action }.encode();
            drop(
                send_report(
                    &service,
                    &job.location.entity(),
                    report,
                    TASK_COMMIT_TIMEOUT,
                )
                .await,
            );
        })
    }

    /// Passes a waiting task to its scheduler. If that fails, a scan or a check finds the task.
    fn submit(&self, job: Job, task: &StoredTask) {
        let Some(kind) = self.registry.kind(&job.location.owner, &job.kind) else {
            return self.detach(self.clone().offer(job).boxed());
        };
        let entry = kind.spec.entry(self.system(), job, task);
        self.enqueue(kind, entry);
    }

    fn enqueue(&self, kind: Arc<Kind>, entry: Entry) {
        if self.schedules(&kind) {
            return kind.push(entry);
        }
        let runner = self.clone();
        let notify = async move {
            let mut delays = RETRY.delays();
            loop {
                if let Some(node) = kind.hosts(runner.service.coordinator()).elected
                    && let Ok(Reply::Done) = runner
                        .command(node.addr, &kind, Command::Queue(entry.clone()))
                        .await
                {
                    return;
                }
                time::sleep(delays.advance()).await;
            }
        };
        self.detach(time::within(TASK_COMMIT_TIMEOUT, notify).map(drop).boxed());
    }

    /// Returns `true` if this node has a scheduler for the type.
    pub(super) fn schedules(&self, kind: &Kind) -> bool {
        let coordinator = self.service.coordinator();
        !kind.spec.limits.is_any_set() || kind.hosts(coordinator).elected == Some(coordinator.me)
    }

    /// Finds a host for a task whose type this node lacks.
    async fn offer(self, job: Job) {
        let owner = KindId::of(&job.location.owner);
        let mut hosts: Vec<_> = self
            .service
            .coordinator()
            .view()
            .layout
            .hosts_of(owner)
            .collect();
        // This spreads the tasks, and sends a repeated offer to the same host.
        hosts.sort_by_cached_key(|host| stable_id(&format!("{} {}", host.addr, job.key)));
        for host in hosts {
            if let Ok(true) = self.ask(host.addr, TaskRequest::Offer(job.clone())).await {
                return;
            }
        }
        tracing::error!(
            kind = job.location.owner,
            task = job.kind,
            "no host runs a stored task; register its type with `NodeBuilder::task`, or list its name in `Task::ALIASES`"
        );
    }

    async fn ask(&self, node: SocketAddr, request: TaskRequest) -> Result<bool, NoReply> {
        if node == self.addr() {
            return Ok(self.serve(request));
        }
        ask_member(self.cluster(), node, &request).await
    }

    fn serve(&self, request: TaskRequest) -> bool {
        let job = match request {
            TaskRequest::IsRunning(job) => return self.registry.jobs.lock().contains_key(&job),
            TaskRequest::Offer(job) => job,
        };
        if self.is_stopping() || self.registry.kind(&job.location.owner, &job.kind).is_none() {
            return false;
        }
        let runner = self.clone();
        self.detach(Box::pin(async move {
            // An offer lacks the task's value, and so its limit key.
            let name = job.location.name.clone().into();
            let journal = Journal::of(runner.system());
            if let Ok(Some(task)) = StoredTask::read(&journal, &job.location.entity(), &name).await
            {
                runner.submit(job, &task);
            }
        }));
        true
    }

    /// Sends a command when the future is first polled.
    pub(super) fn command<'a>(
        &'a self,
        node: SocketAddr,
        kind: &'a Arc<Kind>,
        command: Command,
    ) -> BoxFuture<'a, Result<Reply, NoReply>> {
        Box::pin(async move {
            if node == self.addr() {
                return Ok(self.execute(kind, command).await);
            }
            let request = SchedulerRequest {
                owner: kind.spec.owner.to_owned(),
                kind: kind.spec.policy.name.to_owned(),
                command,
            };
            ask_member(self.cluster(), node, &request).await
        })
    }

    fn execute(&self, kind: &Arc<Kind>, command: Command) -> BoxFuture<'static, Reply> {
        // Held throughout, so that a new term either lists an attempt or prevents it.
        let mut current = kind.term.lock();
        let reply = match command {
            Command::Queue(entry) if self.schedules(kind) => {
                kind.push(entry);
                Reply::Done
            }
            Command::Queue(_) => Reply::Refused,
            Command::Lead(term) => {
                *current = Some(term);
                Reply::Done
            }
            Command::List(term)
            | Command::Start {
                term: Some(term), ..
            } if *current != Some(term) => Reply::Superseded,
            Command::List(_) => Reply::Attempts(self.list(kind)),
            // The scheduler has checked the key's share. A refusal would pause this host for all keys.
            Command::Start { entry, .. } => {
                match kind.slots.try_take(entry.limit_key, Share::All) {
                    Some(slot) if !self.is_stopping() => {
                        match self.spawn(kind, entry, Launch::Queued(slot)) {
                            Some(stage) => return next_stage(stage, Stage::Starting),
                            None => Reply::Stage(Stage::Skipped),
                        }
                    }
                    _ => Reply::Refused,
                }
            }
            Command::Watch { job, seen } => match self.registry.jobs.lock().get(&job) {
                Some(spawned) => return next_stage(spawned.attempt.stage.subscribe(), seen),
                None => Reply::Stage(Stage::Ended),
            },
        };
        ready(reply).boxed()
    }

    fn list(&self, kind: &Arc<Kind>) -> Vec<Listed> {
        let mut listed = Vec::new();
        for Spawned { attempt, .. } in self.registry.jobs.lock().values() {
            let stage = *attempt.stage.borrow();
            if Arc::ptr_eq(&attempt.kind, kind) && stage.holds_capacity() {
                let entry = attempt.entry.clone();
                listed.push(Listed { entry, stage });
            }
        }
        listed
    }

    /// Runs an attempt, unless this node already does or is stopping.
    pub(super) fn spawn(
        &self,
        kind: &Arc<Kind>,
        entry: Entry,
        launch: Launch,
    ) -> Option<watch::Receiver<Stage>> {
        let job = entry.job.clone();
        // Locked first, so that a drain either sees the attempt or prevents it.
        let mut jobs = self.registry.jobs.lock();
        if jobs.contains_key(&job) {
            return None;
        }
        if self.is_stopping() {
            if let Launch::Claimed { claim, .. } = launch {
                self.detach(self.report_once(job, claim.node, Action::Unclaim));
            }
            return None;
        }
        let name_lock = attempts_at(&jobs, &job.location)
            .next()
            .map(|earlier| Arc::clone(&earlier.name_lock))
            .unwrap_or_default();
        let attempt = Arc::new(Attempt::new(
            self.clone(),
            Arc::clone(kind),
            entry,
            name_lock,
        ));
        let stage = attempt.stage.subscribe();
        let work = run(Arc::clone(&attempt), launch);
        let spawned = Spawned {
            attempt,
            _handle: TaskHandle::new(&task::spawn_on(self.system().runtime(), work)),
        };
        jobs.insert(job, spawned);
        Some(stage)
    }
}

fn run(attempt: Arc<Attempt>, launch: Launch) -> BoxFuture<'static, ()> {
    Box::pin(async move {
        // Dropping the user's future can panic too, and the job must still be removed.
        let waiting = AssertUnwindSafe(attempt.run(launch).boxed())
            .catch_unwind()
            .await;
        let job = &attempt.entry.job;
        // Removed first, because the same attempt may come back to this node.
        let spawned = attempt.runner.registry.jobs.lock().remove(job);
        drop(spawned);
        let runner = &attempt.runner;
        match waiting.map_err(discard) {
            Ok(Some(Requeue::Stored(task))) => {
                runner.submit(Job::of(job.location.clone(), &task), &task)
            }
            Ok(Some(Requeue::Later)) => {
                let mut entry = attempt.entry.clone();
                entry.since = unix_millis(runner.system().wall_time());
                runner.enqueue(Arc::clone(&attempt.kind), entry);
            }
            Ok(Some(Requeue::Recovered)) => {
                let mut entry = attempt.entry.clone();
                entry.is_patient = true;
                runner.enqueue(Arc::clone(&attempt.kind), entry);
            }
            Ok(None) | Err(()) => {}
        }
    })
}

fn next_stage(mut stages: watch::Receiver<Stage>, seen: Stage) -> BoxFuture<'static, Reply> {
    Box::pin(async move {
        let next = time::within(TASK_WATCH_TIME, stages.wait_for(|stage| *stage != seen)).await;
        Reply::Stage(next.map_or(seen, |stage| stage.map_or(Stage::Ended, |stage| *stage)))
    })
}
