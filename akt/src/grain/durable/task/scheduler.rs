//! Starts the waiting tasks of one type, on this node or on another.
//!
//! Without cluster-wide limits, each host schedules the tasks of its own grains, and passes them on only if
//! it is stopping or has a long queue. With limits, one elected host schedules all.
//!
//! A term lasts until the layout changes or another scheduler takes over. With limits, it begins with two
//! rounds over all members: the first makes them refuse other terms, and the second lists their attempts.
//! Of two schedulers that complete both, one has finished listing on a member before the other's first
//! round has reached it. Since all first rounds precede the second, it is the same one on every member. So
//! the later one knows every attempt that the earlier one has started or can still start.

use std::collections::BTreeMap;
use std::future::pending;
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::{Duration, UNIX_EPOCH};

use futures_util::future::BoxFuture;
use futures_util::stream::FuturesUnordered;
use futures_util::{FutureExt, StreamExt};
use parking_lot::MutexGuard;

use super::attempt::Launch;
use super::kind::Kind;
use super::limit::LimitKey;
use super::protocol::{Command, Entry, Job, NoReply, Reply, Stage, TermId};
use super::queue::Queue;
use super::runner::Runner;
use super::start_log::{Start, StartLog, Unsettled};
use crate::actor::StoreError;
use crate::base::backoff::Backoff;
use crate::base::join::join_all;
use crate::base::limits::TASK_LOCAL_QUEUE;
use crate::base::rng::Rng;
use crate::base::time::{self, Instant};
use crate::persistence::data::dropped::Activations;
use crate::persistence::journal::Journal;
use crate::persistence::records::task::StoredTask;
use crate::persistence::store::unavailable;
use crate::system::Recurring;

/// The pause after a term or a request has failed.
const RETRY: Duration = Duration::from_secs(1);

/// Runs until the future is dropped.
pub(super) async fn run(runner: Runner, kind: Arc<Kind>) {
    let coordinator = runner.service.coordinator();
    let me = Some(coordinator.me);
    loop {
        let epoch = coordinator.view().epoch;
        let hosts = kind.hosts(coordinator);
        let is_own =
            |entry: &Entry| hosts.scheduler(&kind.spec, &entry.job.location.owner_key) == me;
        kind.queue.lock().reset(&is_own);
        kind.rescan.notify_one();
        let term = async {
            if kind.spec.limits.is_any_set() && hosts.elected != me {
                return pending().await;
            }
            let mut term = Term::new(&runner, &kind);
            let hosts = hosts
                .nodes
                .iter()
                .filter(|node| term.id.is_some() || Some(**node) != me);
            term.hosts = hosts.map(|node| (node.addr, Host::default())).collect();
            let Err(error) = term.run().await;
            pause_after(&kind, &error).await;
        };
        tokio::select! {
            biased;
            () = coordinator.changed(epoch) => {}
            () = term => {}
        }
    }
}

async fn pause_after(kind: &Kind, error: &StoreError) {
    if error.is_transient() {
        tracing::debug!(task = kind.spec.policy.name, %error, "restarting a task scheduler");
    } else {
        tracing::error!(task = kind.spec.policy.name, %error, "failed to store the starts of tasks");
    }
    // The jitter lets one of two competing schedulers make progress.
    time::sleep(Backoff::fixed(RETRY).jitter(0.5).delays().advance()).await;
}

struct Term<'a> {
    runner: &'a Runner,
    kind: &'a Arc<Kind>,
    /// Set if the type has cluster-wide limits.
    id: Option<TermId>,
    hosts: BTreeMap<SocketAddr, Host>,
    /// One request for each attempt that the queue counts. None is sent before it is polled.
    requests: FuturesUnordered<BoxFuture<'a, Observed>>,
    log: Option<StartLog>,
    began: Instant,
    /// The Unix time at `began`. A jump of the wall clock does not affect the term.
    began_wall: Duration,
}

#[derive(Default)]
struct Host {
    running: usize,
    /// After a refusal, it gets no attempts until then.
    paused_until: Duration,
}

/// An attempt that holds capacity.
struct Tracked {
    node: SocketAddr,
    entry: Entry,
    stage: Stage,
    /// Its node has not confirmed that it got the attempt.
    is_unconfirmed: bool,
}

struct Observed {
    attempt: Tracked,
    reply: Result<Reply, NoReply>,
    /// The reply leaves open whether the attempt began, and the store shows that it did not.
    is_unclaimed: bool,
}

/// Returns `true` if the task still waits for this attempt, which therefore has not begun.
async fn is_unclaimed(runner: &Runner, job: &Job) -> bool {
    let name = job.location.name.clone().into();
    let journal = Journal::of(runner.system());
    let stored = StoredTask::read(&journal, &job.location.entity(), &name).await;
    stored.ok().flatten().is_some_and(|task| {
        task.node.is_none() && task.key == job.key && task.next_attempt() == job.attempt
    })
}

fn superseded() -> StoreError {
    unavailable("a member is unreachable, or follows another scheduler")
}

impl<'a> Term<'a> {
    fn new(runner: &'a Runner, kind: &'a Arc<Kind>) -> Self {
        let wall = runner.system().wall_time();
        Self {
            runner,
            kind,
            id: kind
                .spec
                .limits
                .is_any_set()
                .then(|| TermId(Rng::fresh().next_u64())),
            hosts: BTreeMap::new(),
            requests: FuturesUnordered::new(),
            log: None,
            began: time::now(),
            began_wall: wall.duration_since(UNIX_EPOCH).unwrap_or_default(),
        }
    }

    fn now(&self) -> Duration {
        self.began_wall + (time::now() - self.began)
    }

    async fn run(mut self) -> Result<std::convert::Infallible, StoreError> {
        if let Some(id) = self.id {
            // A type that is not in use costs nothing when the cluster changes.
            while self.kind.queue.lock().is_empty() {
                self.kind.changed.notified().await;
            }
            // A failure leaves the queue unchanged, so it needs no scan.
            while let Err(error) = self.take_over(id).await {
                pause_after(self.kind, &error).await;
            }
        }
        debug_assert_eq!(
            self.log.is_some(),
            self.kind.spec.limits.longest_period().is_some(),
            "a term with rates knows the earlier starts before it starts a task"
        );
        loop {
            let now = self.now();
            let expiry = self.kind.queue.lock().expire(now);
            while self.start_next(now).is_some() {}
            if self.kind.queue.lock().take_scan_request() {
                self.kind.rescan.notify_one();
            }
            // This precedes the polling of the new requests, so no attempt begins that the log lacks.
            if let Some(log) = &mut self.log {
                log.flush(now).await?;
            }
            let pauses = self.hosts.values().map(|host| host.paused_until);
            let next = pauses.filter(|until| *until > now).chain(expiry).min();
            let delay = next.unwrap_or_default().saturating_sub(self.now());
            tokio::select! {
                biased;
                Some(observed) = self.requests.next() => self.observe(observed)?,
                () = self.kind.changed.notified() => {}
                () = time::sleep(delay), if next.is_some() => {}
            }
            while let Some(Some(observed)) = self.requests.next().now_or_never() {
                self.observe(observed)?;
            }
        }
    }

    async fn take_over(&mut self, id: TermId) -> Result<(), StoreError> {
        let Self { runner, kind, .. } = *self;
        // Nodes that are leaving or have withdrawn can still have attempts.
        let members = runner.service.coordinator().cluster.members();
        let mut nodes: Vec<_> = members.iter().map(|member| member.node.addr).collect();
        let mut attempts = Vec::new();
        for command in [Command::Lead, Command::List] {
            let asked = std::mem::take(&mut nodes);
            let requests: Vec<_> = asked
                .iter()
                .map(|node| runner.command(*node, kind, command(id)))
                .collect();
            for (node, reply) in asked.into_iter().zip(join_all(requests).await) {
                match reply {
                    Ok(Reply::Superseded) | Err(NoReply::Silent) => return Err(superseded()),
                    Ok(Reply::Done) => nodes.push(node),
                    Ok(Reply::Attempts(listed)) => {
                        attempts.extend(listed.into_iter().map(|listed| Tracked {
                            node,
                            entry: listed.entry,
                            stage: listed.stage,
                            is_unconfirmed: false,
                        }))
                    }
                    _ => {}
                }
            }
        }
        // The log is read second, so each attempt in it has either begun by now, or was listed as starting.
        if let Some(period) = kind.spec.limits.longest_period() {
            let store = Arc::clone(&Journal::of(runner.system()).connect().await?.unencrypted);
            let datacenter = runner.service.datacenter().unwrap_or_default();
            let key = [kind.spec.owner, kind.spec.policy.name, &datacenter].join("\0");
            let count = |start: Start| {
                kind.queue
                    .lock()
                    .add_start(start.key, Duration::from_millis(start.time))
            };
            let now = self.now();
            let mut log = StartLog::open(store, key, period, now, &count).await?;
            let unsettled = log.take_unsettled();
            self.log = Some(log);
            self.count_unsettled(unsettled, &attempts).await;
        }
        for attempt in attempts {
            self.hold(&attempt);
            if attempt.stage == Stage::Running {
                self.settle(&attempt.entry, None);
            }
            self.watch(attempt);
        }
        Ok(())
    }

    /// Counts the previous scheduler's last attempts as of now, unless they are known not to have begun.
    async fn count_unsettled(&mut self, unsettled: Vec<Unsettled>, listed: &[Tracked]) {
        for Unsettled { key, job } in unsettled {
            if let Some(job) = job {
                // This term counts such an attempt when it begins.
                let is_starting = listed
                    .iter()
                    .any(|attempt| attempt.entry.job == job && attempt.stage == Stage::Starting);
                if is_starting || is_unclaimed(self.runner, &job).await {
                    continue;
                }
            }
            self.add_start(key, self.now());
        }
    }

    /// Returns `None` if no task can start.
    fn start_next(&mut self, now: Duration) -> Option<()> {
        let Kind { slots, spec, .. } = &**self.kind;
        let mut queue = self.kind.queue.lock();
        // It has the fewest attempts that the queue counts, so no other key can be further below its share.
        let next = queue.peek()?.limit_key;
        if self.id.is_none() && !self.runner.is_stopping() {
            // While a slot is free, this skips only the few keys that hold many.
            let slot = queue
                .ready_keys()
                .take_while(|_| slots.is_any_free())
                .find_map(|key| slots.try_take(key, spec.share));
            if let Some(slot) = slot {
                let entry = queue.pop(slot.key())?;
                drop(queue);
                self.runner.spawn(self.kind, entry, Launch::Queued(slot));
                return Some(());
            }
            if queue.len() <= TASK_LOCAL_QUEUE {
                if slots.is_any_free() {
                    self.log_reserve(queue);
                }
                return None;
            }
        }
        let is_free = |host: &Host| host.paused_until <= now && host.running < spec.node_limit;
        let free = self.hosts.iter().filter(|(_, host)| is_free(host));
        let (node, _) = free.min_by_key(|(_, host)| host.running)?;
        if !queue.has_room_for(next, spec.share, self.free_slots()) {
            self.log_reserve(queue);
            return None;
        }
        let attempt = Tracked {
            node: *node,
            entry: queue.pop(next)?,
            stage: Stage::Starting,
            is_unconfirmed: false,
        };
        drop(queue);
        self.hold(&attempt);
        let command = Command::Start {
            entry: attempt.entry.clone(),
            term: self.id,
        };
        self.send(attempt, command);
        Some(())
    }

    /// Returns how many slots of the hosts this scheduler has not filled.
    fn free_slots(&self) -> usize {
        let free = |host: &Host| self.kind.spec.node_limit.saturating_sub(host.running);
        self.hosts.values().map(free).fold(0, usize::saturating_add)
    }

    /// Logs that the next task waits although there is capacity.
    fn log_reserve(&self, queue: MutexGuard<'_, Queue>) {
        let spec = &self.kind.spec;
        let problem = Recurring {
            topic: "task reserve",
            subject: spec.policy.name,
            lines_per_minute: 1,
        };
        if let Some(next) = queue.peek()
            && self.runner.system().line_for(problem).is_some()
        {
            let owner_key = next.job.location.owner_key.clone();
            let waiting = queue.len();
            // Formatting a key runs user code.
            drop(queue);
            tracing::info!(
                entity = ?(spec.owner_path)(&owner_key),
                task = spec.policy.name,
                waiting,
                "tasks wait because their key has its share of the capacity, and the rest is kept for other keys"
            );
        }
    }

    fn watch(&self, attempt: Tracked) {
        let command = Command::Watch {
            job: attempt.entry.job.clone(),
            seen: attempt.stage,
        };
        self.send(attempt, command);
    }

    fn send(&self, attempt: Tracked, command: Command) {
        let reply = self.runner.command(attempt.node, self.kind, command);
        let runner = self.runner;
        let may_be_counted = self.log.is_some() && attempt.stage == Stage::Starting;
        self.requests.push(Box::pin(async move {
            let reply = reply.await;
            if matches!(reply, Err(NoReply::Silent)) {
                time::sleep(RETRY).await;
            }
            // A node does not remember whether an attempt that it no longer has was skipped.
            let is_gone = matches!(reply, Ok(Reply::Stage(Stage::Ended)) | Err(NoReply::Absent));
            let is_unclaimed =
                may_be_counted && is_gone && is_unclaimed(runner, &attempt.entry.job).await;
            Observed {
                attempt,
                reply,
                is_unclaimed,
            }
        }));
    }

    fn observe(&mut self, observed: Observed) -> Result<(), StoreError> {
        let Observed {
            mut attempt,
            reply,
            is_unclaimed,
        } = observed;
        let now = self.now();
        let key = attempt.entry.limit_key;
        let was_starting = attempt.stage == Stage::Starting;
        attempt.stage = match reply {
            Ok(Reply::Superseded) => return Err(superseded()),
            _ if is_unclaimed => Stage::Skipped,
            Ok(Reply::Stage(stage)) => stage,
            Ok(_) => Stage::Skipped,
            Err(NoReply::Absent) => Stage::Ended,
            Err(NoReply::Silent) => attempt.stage,
        };
        if was_starting && attempt.stage != Stage::Starting {
            self.settle(
                &attempt.entry,
                (attempt.stage != Stage::Skipped).then_some(now),
            );
        }
        let mut other = Host::default();
        let host = self.hosts.get_mut(&attempt.node).unwrap_or(&mut other);
        if !matches!(reply, Ok(Reply::Stage(_))) {
            host.paused_until = now + RETRY;
            attempt.is_unconfirmed |= was_starting;
        }
        if attempt.stage.holds_capacity() {
            self.watch(attempt);
            return Ok(());
        }
        host.running = host.running.saturating_sub(1);
        let mut queue = self.kind.queue.lock();
        queue.release(key);
        // If it did run, its record now refuses the same attempt.
        if attempt.is_unconfirmed {
            queue.push(attempt.entry);
        }
        Ok(())
    }

    fn hold(&mut self, attempt: &Tracked) {
        self.kind.queue.lock().hold(attempt.entry.limit_key);
        if let Some(log) = &mut self.log {
            log.hold(&attempt.entry);
        }
        if let Some(host) = self.hosts.get_mut(&attempt.node) {
            host.running += 1;
        }
    }

    fn settle(&mut self, entry: &Entry, begun: Option<Duration>) {
        self.kind.queue.lock().settle(entry.limit_key);
        if let Some(log) = &mut self.log {
            log.settle(&entry.job);
        }
        if let Some(time) = begun {
            self.add_start(entry.limit_key, time);
        }
    }

    fn add_start(&mut self, key: LimitKey, time: Duration) {
        if let Some(log) = &mut self.log {
            self.kind.queue.lock().add_start(key, time);
            log.add_start(key, time);
        }
    }
}
