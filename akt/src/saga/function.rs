//! Keeps the function of a long saga running between steps, so that a step does not repeat the others.
//!
//! The function's future need not be `Send`, but its grain moves between threads. So it gets a thread of
//! its own, which runs only while the grain waits for it. A short journal is cheaper to replay.
//!
//! # Why this equals a replay
//!
//! The thread runs one ordinary replay. At the end of the journal, it reports the next step, and blocks
//! until it is given the entries that the step has added. So the function sees only what is recorded.
//!
//! That is valid while the journal only grows by the outcomes of those steps. In any other case, such as
//! a retry, a compensation, an obstacle or the function's end, the thread is stopped and the engine
//! replays. A failed write or an abort replaces the grain's transient fields, which stops it too.
//!
//! # Compensations
//!
//! Once a saga compensates, its steps are final, so every replay registers the same compensations. A long
//! saga keeps those of one replay, and takes them in turn for as long as each succeeds at its first attempt.

use std::sync::Arc;
use std::sync::mpsc::{Receiver, SyncSender, sync_channel};
use std::time::Duration;

use tokio::sync::{OwnedSemaphorePermit, Semaphore};

use super::SagaCtx;
use super::journal::{Entry, Journal, Wait};
use super::obstacle::Obstacle;
use super::replay::{Kind, Replayed, check_signal, pop_compensation};
use super::step::Step;
use crate::base::panic::contain;
use crate::dispatch::task;
use crate::system::ActorSystem;

/// The length of a journal from which a replay costs more than switching threads.
const LONG_JOURNAL: usize = 64;

/// How many functions, or their compensations, a system keeps. Further sagas are replayed.
const THREADS: usize = 64;

/// How long a thread waits for a step, in real time. A replay adds little to a step that takes longer.
const STEP_WAIT: Duration = Duration::from_secs(10);

struct Threads(Arc<Semaphore>);

impl Threads {
    fn new(count: usize) -> Self {
        Self(Arc::new(Semaphore::new(count)))
    }

    /// Returns `None` if the saga must keep nothing of its function between steps.
    fn permit(kind: &Kind, system: &ActorSystem) -> Option<OwnedSemaphorePermit> {
        if kind.always_replays {
            return None;
        }
        let threads = system.extension_or(|| Self::new(THREADS));
        Arc::clone(&threads.0).try_acquire_owned().ok()
    }
}

/// Makes all sagas of `system` replay after each step, which detects nondeterminism at once.
#[cfg(feature = "testkit")]
pub(crate) fn always_replay(system: &ActorSystem) {
    system.insert_extension(Arc::new(Threads::new(0)));
}

/// The step at which the function has blocked.
pub(super) struct NextStep {
    pub(super) step: Step,
    pub(super) deadline: Option<u64>,
    pub(super) progress: Option<String>,
    /// The patches since the last step.
    pub(super) markers: Vec<Entry>,
}

/// The thread's ends of the channels to the grain.
pub(super) struct HostChannel {
    steps: SyncSender<NextStep>,
    entries: Receiver<Vec<Entry>>,
    /// How many of the context's entries came from the journal, or were reported to it.
    pub(super) recorded: usize,
}

impl HostChannel {
    /// Blocks until the step has ended, and returns its entries. Without any, the function must stop.
    pub(super) fn run(&mut self, next: NextStep) -> Vec<Entry> {
        self.recorded += next.markers.len();
        if self.steps.send(next).is_err() {
            return Vec::new();
        }
        let entries = self.entries.recv_timeout(STEP_WAIT).unwrap_or_default();
        self.recorded += entries.len();
        entries
    }
}

/// A saga's function in one activation.
#[derive(Default)]
pub(super) struct Function {
    thread: Option<Box<Thread>>,
    compensations: Option<Box<Compensations>>,
    /// An activation that takes only one step, as between long sleeps, would gain nothing from a thread.
    has_advanced: bool,
}

impl Function {
    /// Has the result and the effects of [`Kind::replay`].
    pub(super) fn advance(
        &mut self,
        kind: &Kind,
        system: &ActorSystem,
        id: &str,
        journal: &mut Journal,
    ) -> Result<Replayed, Obstacle> {
        let is_between_steps = journal.pending.is_none() && journal.cause.is_none();
        let next = if let Some(thread) = &mut self.thread {
            thread.resume(journal)
        } else if let Some(compensations) = &mut self.compensations {
            compensations.resume(journal)
        } else if is_between_steps && self.has_advanced && journal.steps.len() >= LONG_JOURNAL {
            self.thread = Thread::start(kind, system, id, journal).map(Box::new);
            self.thread
                .as_mut()
                .and_then(|thread| thread.next_step(journal))
        } else {
            None
        };
        self.has_advanced |= is_between_steps;
        if let Some(next) = next {
            return Ok(next);
        }
        self.stop();
        let (replayed, remaining) = kind.replay_with_compensations(system, id, journal)?;
        let is_between_compensations = journal.pending.is_none() && journal.cause.is_some();
        if is_between_compensations
            && journal.steps.len() >= LONG_JOURNAL
            && let Replayed::Step(step, _) = &replayed
            && let Some(permit) = Threads::permit(kind, system)
        {
            self.compensations = Some(Box::new(Compensations {
                current: step.description(),
                done: journal.compensated.len(),
                remaining,
                _permit: permit,
            }));
        }
        Ok(replayed)
    }

    pub(super) fn stop(&mut self) {
        self.thread = None;
        self.compensations = None;
    }
}

/// The compensations that the last replay has registered.
struct Compensations {
    /// The [description](Step::description) of the one that was last returned.
    current: Step,
    /// How many were done before it.
    done: usize,
    /// The last one is the next.
    remaining: Vec<Step>,
    _permit: OwnedSemaphorePermit,
}

impl Compensations {
    /// Returns the saga's compensation, or `None` if that takes a replay.
    fn resume(&mut self, journal: &Journal) -> Option<Replayed> {
        let added = journal.compensated.get(self.done..)?;
        let step = match &journal.pending {
            _ if journal.cause.is_none() => return None,
            None if added == [self.current.id] => {
                let step = pop_compensation(&mut self.remaining)?;
                self.current = step.description();
                self.done += 1;
                step
            }
            Some(pending) if added.is_empty() && pending.id == self.current.id => {
                match pending.wait {
                    Wait::Response(_) | Wait::Task | Wait::Child | Wait::Check(_) => {}
                    // Another attempt needs a new closure or call.
                    Wait::Retry(_) | Wait::Lost | Wait::Sleep(_) | Wait::Signal(_) => return None,
                }
                self.current.description()
            }
            _ => return None,
        };
        Some(Replayed::Step(Box::new(step), None))
    }
}

struct Thread {
    steps: Receiver<NextStep>,
    entries: SyncSender<Vec<Entry>>,
    /// How many of the journal's entries the function has.
    known: usize,
    /// The [description](Step::description) of the step at which the function has blocked.
    current: Option<Step>,
    deadline: Option<u64>,
    _permit: OwnedSemaphorePermit,
}

impl Thread {
    fn start(kind: &Kind, system: &ActorSystem, id: &str, journal: &Journal) -> Option<Self> {
        let permit = Threads::permit(kind, system)?;
        let (step_sender, steps) = sync_channel(1);
        let (entries, entry_receiver) = sync_channel(1);
        let known = journal.steps.len();
        let mut copy = journal.clone();
        let mut ctx = SagaCtx::new(system, kind, id, &mut copy);
        ctx.host = Some(HostChannel {
            steps: step_sender,
            entries: entry_receiver,
            recorded: known,
        });
        let poll = kind.poll;
        let input = copy.input;
        let system = system.clone();
        let run = move || {
            let _runtime = system.runtime().enter();
            // The replay that follows finds the same result or panic.
            system.enter(|| contain(move || drop(poll(&input, &mut ctx))))
        };
        task::spawn_thread_with_same_stack("akt-saga", run).ok()?;
        Some(Self {
            steps,
            entries,
            known,
            current: None,
            deadline: None,
            _permit: permit,
        })
    }

    /// Returns the saga's step, or `None` if that takes a replay.
    fn resume(&mut self, journal: &mut Journal) -> Option<Replayed> {
        if journal.cause.is_some() {
            return None;
        }
        let added = journal.steps.get(self.known..)?;
        let Some(pending) = &journal.pending else {
            // If nothing was added, the step has not begun, and this stops the function.
            self.entries.send(added.to_vec()).ok()?;
            return self.next_step(journal);
        };
        let step = self.current.as_ref()?.description();
        debug_assert!(
            added.is_empty() && step.id == pending.id,
            "only the function's step can begin while its thread runs"
        );
        match pending.wait {
            // Another attempt needs a new closure or call.
            Wait::Retry(_) | Wait::Lost | Wait::Check(_) => return None,
            Wait::Response(_) | Wait::Task | Wait::Sleep(_) | Wait::Signal(_) | Wait::Child => {}
        }
        check_signal(journal, &step, self.deadline).ok()?;
        Some(Replayed::Step(Box::new(step), self.deadline))
    }

    /// Blocks while the function runs, as a replay would.
    fn next_step(&mut self, journal: &mut Journal) -> Option<Replayed> {
        let next = self.steps.recv().ok()?;
        journal.steps.extend(next.markers);
        journal.progress = next.progress;
        self.known = journal.steps.len();
        self.current = Some(next.step.description());
        self.deadline = next.deadline;
        Some(Replayed::Step(Box::new(next.step), next.deadline))
    }
}

/// Waits until the function's values are dropped, so that none outlasts an erasure or a shutdown.
impl Drop for Thread {
    fn drop(&mut self) {
        drop(self.entries.send(Vec::new()));
        drop(self.steps.recv());
    }
}
