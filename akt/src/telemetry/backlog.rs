//! Counts the reminders, durable sends, tasks and suspended sagas that wait in the store.
//!
//! Only the store knows them, so they are read on demand, and the result is shared for a while.
//! One count reads a bounded number of calls. In a kind that has more, the next one continues.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::{Duration, SystemTime};

use parking_lot::Mutex;

use crate::base::limits::BACKLOG_CALLS;
use crate::base::time::{self, Instant};
use crate::dispatch::task;
use crate::grain::Grains;
use crate::persistence::data::tasks::{TaskState, TaskSummary};
use crate::persistence::data::{DataError, StoredKind, WaitingCall};
use crate::persistence::store::{RecordId, unix_millis};
use crate::system::ActorSystem;

/// A count is reused for this long, and for a multiple of the time that it took.
const MIN_AGE: Duration = Duration::from_secs(2);
const AGE_PER_DURATION: u32 = 20;

/// What waits for the grains of one kind.
#[derive(Debug, Clone, Default)]
pub(crate) struct Backlog {
    pub(crate) kind: &'static str,
    pub(crate) reminders: u64,
    pub(crate) sends: u64,
    pub(crate) failing: u64,
    /// How long the oldest send has waited, or the earliest reminder has been due.
    pub(crate) age: Duration,
    /// By the names of their types.
    pub(crate) tasks: BTreeMap<String, TaskCounts>,
    /// `None` unless the kind is a saga.
    pub(crate) suspended: Option<u64>,
    /// The kind has more than [`BACKLOG_CALLS`] calls, so these numbers come from several counts.
    pub(crate) is_partial: bool,
}

/// The stored tasks of one type.
#[derive(Debug, Clone, Copy, Default)]
pub(crate) struct TaskCounts {
    pub(crate) delayed: u64,
    pub(crate) waiting: u64,
    pub(crate) running: u64,
    /// These are also counted by their state.
    pub(crate) failing: u64,
    pub(crate) isolated: u64,
    /// The longest wait for capacity.
    pub(crate) age: Duration,
}

impl TaskCounts {
    fn add(&mut self, task: &TaskSummary, is_failing: bool, now: u64) {
        match task.state {
            TaskState::Delayed => self.delayed += 1,
            TaskState::Running => self.running += 1,
            TaskState::Waiting => {
                self.waiting += 1;
                let age = now.saturating_sub(task.since.unwrap_or(now));
                self.age = self.age.max(Duration::from_millis(age));
            }
        }
        self.failing += u64::from(is_failing);
        self.isolated += u64::from(task.is_suspect);
    }

    fn raise_to(&mut self, other: &Self) {
        self.delayed = self.delayed.max(other.delayed);
        self.waiting = self.waiting.max(other.waiting);
        self.running = self.running.max(other.running);
        self.failing = self.failing.max(other.failing);
        self.isolated = self.isolated.max(other.isolated);
        self.age = self.age.max(other.age);
    }
}

impl Backlog {
    fn add(&mut self, call: &WaitingCall, now: SystemTime) {
        if let Some(task) = &call.summary {
            let counts = self.tasks.entry(task.kind.clone()).or_default();
            counts.add(task, call.is_failing(), unix_millis(now));
        }
        // A task also counts as a reminder, on which users' alerts may rely.
        match call.reminder {
            Some(_) => self.reminders += 1,
            None => self.sends += 1,
        }
        self.failing += u64::from(call.is_failing());
        // This includes the check of a task, which is overdue if its grain cannot be activated.
        let since = call.sent.or(call.due);
        let age = since.and_then(|since| now.duration_since(since).ok());
        self.age = self.age.max(age.unwrap_or_default());
    }
}

/// The progress through the calls of one kind.
#[derive(Default)]
struct Pass {
    /// `None` at the start.
    position: Option<RecordId>,
    current: Backlog,
    /// The result of the previous pass.
    complete: Backlog,
}

type Passes = BTreeMap<&'static str, Pass>;
type Counted = Result<Arc<[Backlog]>, DataError>;

#[derive(Default)]
struct Cache {
    latest: Mutex<Option<Latest>>,
    counting: Arc<tokio::sync::Mutex<Passes>>,
}

struct Latest {
    counted: Counted,
    expires: Instant,
}

impl Cache {
    fn fresh(&self) -> Option<Counted> {
        let latest = self.latest.lock();
        let fresh = latest
            .as_ref()
            .filter(|latest| time::now() < latest.expires);
        fresh.map(|latest| latest.counted.clone())
    }

    /// Counts in a task, so that a caller that gives up wastes no work.
    fn refresh(self: &Arc<Self>, system: &ActorSystem) {
        if self.fresh().is_some() {
            return;
        }
        let Ok(mut counting) = Arc::clone(&self.counting).try_lock_owned() else {
            return;
        };
        let cache = Arc::clone(self);
        let runtime = system.runtime();
        let system = system.clone();
        task::spawn_on(runtime, async move {
            let began = time::now();
            let counted = count(&system, &mut counting).await;
            let lifetime = match counted {
                Ok(_) => MIN_AGE.max((time::now() - began) * AGE_PER_DURATION),
                Err(_) => MIN_AGE,
            };
            let expires = time::now() + lifetime;
            *cache.latest.lock() = Some(Latest { counted, expires });
            drop(counting);
        });
    }
}

/// Returns the previous count, unless it failed, and starts the next one if that is due.
pub(super) fn previous(system: &ActorSystem) -> Arc<[Backlog]> {
    if Grains::of(system).is_none() {
        return Arc::default();
    }
    let cache = system.extension_or(Cache::default);
    let latest = cache.latest.lock().as_ref().map(|it| it.counted.clone());
    cache.refresh(system);
    latest.and_then(Result::ok).unwrap_or_default()
}

/// Returns a recent count for each durable kind that this node hosts.
#[cfg(feature = "admin")]
pub(crate) async fn current(system: &ActorSystem) -> Counted {
    let cache = system.extension_or(Cache::default);
    cache.refresh(system);
    drop(cache.counting.lock().await);
    let latest = cache.latest.lock();
    latest
        .as_ref()
        .map_or_else(|| Ok(Arc::default()), |latest| latest.counted.clone())
}

async fn count(system: &ActorSystem, passes: &mut Passes) -> Counted {
    let kinds = Grains::of(system).map(|grains| grains.hosted_stored_kinds());
    let mut backlogs = Vec::new();
    for kind in kinds.unwrap_or_default() {
        let pass = passes.entry(kind.types.name()).or_default();
        backlogs.push(count_kind(system, &kind, pass).await?);
    }
    Ok(backlogs.into())
}

impl Pass {
    /// Reads up to about [`BACKLOG_CALLS`] more calls. Returns `true` if that ends the pass.
    async fn advance(
        &mut self,
        system: &ActorSystem,
        kind: &StoredKind,
    ) -> Result<bool, DataError> {
        let mut read = 0;
        while read < BACKLOG_CALLS {
            let after = self.position.clone().unwrap_or_else(|| kind.first_call());
            let page = kind.calls(&after).await?;
            let now = system.wall_time();
            for (_, call) in &page.items {
                self.current.add(call, now);
            }
            read += page.items.len() as u64;
            self.position = page.next;
            if self.position.is_none() {
                self.complete = std::mem::take(&mut self.current);
                return Ok(true);
            }
        }
        Ok(false)
    }
}

async fn count_kind(
    system: &ActorSystem,
    kind: &StoredKind,
    pass: &mut Pass,
) -> Result<Backlog, DataError> {
    let is_continued = pass.position.is_some();
    let has_ended = pass.advance(system, kind).await?;
    let Pass {
        current, complete, ..
    } = pass;
    let mut tasks = complete.tasks.clone();
    for name in kind.task_types().into_keys() {
        tasks.entry(name.to_owned()).or_default();
    }
    for (name, counts) in &current.tasks {
        tasks.entry(name.clone()).or_default().raise_to(counts);
    }
    #[cfg_attr(not(feature = "saga"), allow(unused_mut))]
    let mut backlog = Backlog {
        kind: kind.types.name(),
        reminders: current.reminders.max(complete.reminders),
        sends: current.sends.max(complete.sends),
        failing: current.failing.max(complete.failing),
        age: current.age.max(complete.age),
        tasks,
        suspended: None,
        is_partial: is_continued || !has_ended,
    };
    #[cfg(feature = "saga")]
    if crate::saga::Registry::kinds(system).contains_key(backlog.kind) {
        let limit = usize::try_from(BACKLOG_CALLS).unwrap_or(usize::MAX);
        let suspended = crate::saga::suspended(system, backlog.kind, limit).await?;
        backlog.suspended = Some(suspended.len() as u64);
    }
    Ok(backlog)
}
