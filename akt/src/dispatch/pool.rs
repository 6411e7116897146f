//! The workers' shared state: injector, stealing, sleepers.
//!
//! # When the runtime goes
//!
//! Workers are tasks, and a tokio runtime that is dropped drops its tasks, whatever actors there are. Nobody would
//! run these again, and whoever waits for one of them on another runtime would wait for ever. So the last worker
//! to go tells the [`Owner`] to end every actor, and runs them to their end on the thread that drops the runtime.
//!
//! That holds for the workers that are tasks. Workers on threads of their own go when they are told to, or because the
//! operating system refuses one of their threads before any actor lives there: neither concerns other actors.

use std::sync::{Arc, OnceLock, Weak};
use std::task::{Context, Poll, Waker};
use std::time::Duration;
use std::{fmt, io};

use super::runnable::{Fairness, Pace, Runnable};
use super::worker::{self, Worker};
use crate::base::limits::WORKERS_MAX;
use crate::base::sync::wide::AtomicBool;
use crate::base::sync::{AtomicUsize, Ordering, Thread, spin};
use crate::base::time::{cpu_now, cpu_since};
use crate::dispatch::inline::InlineSlots;
use crate::dispatch::run_queue::deque::Injector;
use crate::dispatch::run_queue::{Queues, Stealers, until_settled};
use crate::dispatch::task;
use crate::dispatch::watchdog::barrier;
use crate::dispatch::worker::idle::IdleWorkers;
use crate::dispatch::worker::seeded::{Order, SeededWorker};
use crate::dispatch::worker::slot::WorkerSlot;

/// How long the last worker waits for an actor that somebody is about to schedule: that takes nanoseconds, unless
/// a thread was stopped in the midst of it.
const STRAGGLER_GRACE: Duration = Duration::from_secs(1);

/// Whose actors a dispatcher runs.
pub(crate) trait Owner: Send + Sync {
    /// Tells every actor to end at once, and lets in no other.
    fn abandon(&self);

    /// Whether every actor has ended.
    fn is_deserted(&self) -> bool;

    /// An actor has kept a worker for so long. `address` is where it lies, and may not be followed.
    fn blocked(&self, address: usize, worker: usize, since: Duration);
}

/// What all workers of a dispatcher share.
pub(super) struct Shared {
    pub(super) owner: Weak<dyn Owner>,
    /// Whether the end of the workers is that of every actor of the owner.
    pub(super) is_last: bool,
    /// What askers have in their hands.
    pub(super) inline_slots: InlineSlots,
    /// The runtime whose tasks the workers are, unless somebody watches their order.
    pub(super) runtime: OnceLock<task::Runtime>,
    /// By what the workers that are tasks are woken, wherever they wait.
    pub(super) tasks: Box<[OnceLock<Waker>]>,
    /// Workers that live.
    workers: AtomicUsize,
    pub(super) injector: Injector<Runnable>,
    /// What the workers have to run.
    pub(super) stealers: Box<[Stealers]>,
    pub(super) idle_workers: IdleWorkers,
    stopped: AtomicUsize,
    /// How long a worker runs actors before it gives its thread back.
    pub(super) slice: Duration,
    /// What each worker does now, and who is next there.
    pub(super) worker_slots: Box<[Arc<WorkerSlot>]>,
    pub(super) watchdog: OnceLock<Thread>,
    /// Whether the watchdog looks seldom now.
    pub(super) dozes: AtomicBool,
    /// Whether no worker moves although there is work.
    pub(super) stuck: AtomicBool,
    /// How many stand in for the workers.
    pub(super) standing: AtomicUsize,
    /// Turns that those have ended.
    pub(super) stood: AtomicUsize,
}

/// A way to schedule on a dispatcher.
#[derive(Clone)]
pub(crate) struct Handle(pub(super) Arc<Shared>);

/// A pool of workers. They stop when this is dropped; what is scheduled then is never run.
pub(crate) struct Dispatcher {
    handle: Handle,
    count: usize,
    /// What the one worker draws its order from, if it does.
    #[cfg_attr(
        not(feature = "testkit"),
        allow(dead_code, reason = "only the test kit looks into it")
    )]
    order: Option<Arc<Order>>,
}

impl Dispatcher {
    /// Starts `workers` workers on the current tokio runtime, for the actors of `owner`.
    pub(crate) fn start(workers: usize, slice: Duration, owner: Weak<dyn Owner>) -> Self {
        let (handle, workers) = Self::hire(workers, slice, owner, true);
        let count = workers.len();
        // Nobody else sets it.
        let _ = handle.0.runtime.set(task::Runtime::current());
        for worker in workers {
            task::spawn(worker.work());
        }
        Self {
            handle,
            count,
            order: None,
        }
    }

    /// Starts one worker on the current tokio runtime, which runs the actors of `owner` in this order.
    pub(crate) fn start_seeded(order: Arc<Order>, owner: Weak<dyn Owner>) -> Self {
        // Its own queue stays empty: all lies in the order.
        let handle = Handle(Shared::without_workers(owner));
        let worker = SeededWorker::new(Arc::clone(&handle.0), Arc::clone(&order));
        task::spawn(worker.work());
        Self {
            handle,
            count: 1,
            order: Some(order),
        }
    }

    /// Starts `workers` workers on threads of their own, whose handlers may use the tokio runtime.
    ///
    /// # Errors
    /// When the operating system refuses a thread.
    pub(crate) fn start_threads(
        name: &str,
        workers: usize,
        slice: Duration,
        runtime: &task::Handle,
        owner: Weak<dyn Owner>,
    ) -> io::Result<Self> {
        Self::start_threads_by(workers, slice, owner, |worker| {
            let runtime = runtime.clone();
            task::spawn_thread(name, move || runtime.block_on(worker.work())).map(drop)
        })
    }

    /// [`Dispatcher::start_threads`], with threads that `start` makes.
    fn start_threads_by(
        workers: usize,
        slice: Duration,
        owner: Weak<dyn Owner>,
        start: impl FnMut(Worker) -> io::Result<()>,
    ) -> io::Result<Self> {
        let (handle, workers) = Self::hire(workers, slice, owner, false);
        // If one is refused, those before it stop when this is dropped.
        let started = Self {
            handle,
            count: workers.len(),
            order: None,
        };
        workers.into_iter().try_for_each(start)?;
        Ok(started)
    }

    fn hire(
        workers: usize,
        slice: Duration,
        owner: Weak<dyn Owner>,
        is_last: bool,
    ) -> (Handle, Vec<Worker>) {
        let count = workers.clamp(1, WORKERS_MAX);
        let queues: Vec<Queues> = (0..count).map(|_| Queues::new()).collect();
        let handle = Handle(Arc::new(Shared::new(&queues, slice, owner, is_last)));
        let worker_slots = handle.0.worker_slots.iter().cloned();
        let workers = queues.into_iter().zip(worker_slots).enumerate();
        let workers = workers
            .map(|(index, (queues, worker_slot))| {
                Worker::new(handle.clone(), index, queues, worker_slot)
            })
            .collect();
        (handle, workers)
    }

    /// Lets the workers go when their turns are over.
    pub(crate) fn stop(&self) {
        self.handle.0.stop();
    }

    pub(crate) fn handle(&self) -> &Handle {
        &self.handle
    }

    #[cfg(feature = "testkit")]
    pub(crate) fn order(&self) -> Option<&Order> {
        self.order.as_deref()
    }

    /// How many workers there are.
    pub(crate) fn workers(&self) -> usize {
        self.count
    }
}

impl Drop for Dispatcher {
    fn drop(&mut self) {
        self.handle.0.stop();
    }
}

impl fmt::Debug for Dispatcher {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Dispatcher")
            .field("workers", &self.workers())
            .finish()
    }
}

impl Handle {
    /// An actor has a backlog. If that comes from a task which does not give way, then the worker that was woken for the actor
    /// may lie behind the task, on the same thread, where tokio lets nobody take it from. To wake another one displaces it to
    /// where other threads look.
    #[cold]
    pub(crate) fn press(&self) {
        if worker::next().is_none() {
            self.0.idle_workers.notify_if_coming();
        }
    }
}

#[cfg(test)]
impl Handle {
    fn nobody() -> Weak<dyn Owner> {
        struct Nobody;
        impl Owner for Nobody {
            fn abandon(&self) {}
            fn is_deserted(&self) -> bool {
                true
            }
            fn blocked(&self, _: usize, _: usize, _: Duration) {}
        }
        Weak::<Nobody>::new()
    }

    /// A dispatcher without workers: a model takes the claims itself.
    #[cfg(akt_loom)]
    pub(crate) fn detached() -> Self {
        let slice = Fairness::DEFAULT.slice;
        Self(Arc::new(Shared::new(&[], slice, Self::nobody(), true)))
    }

    /// A dispatcher with two workers that a test moves by hand: tasks, or threads of their own.
    pub(super) fn with_two(are_tasks: bool) -> (Self, [Worker; 2]) {
        let slice = Fairness::DEFAULT.slice;
        let (handle, workers) = Dispatcher::hire(2, slice, Self::nobody(), are_tasks);
        let Ok(workers) = workers.try_into() else {
            unreachable!("two were asked for")
        };
        (handle, workers)
    }

    /// Takes one claim.
    #[cfg(akt_loom)]
    pub(crate) fn take(&self) -> Option<Runnable> {
        self.0.take_one()
    }
}

impl Shared {
    fn new(queues: &[Queues], slice: Duration, owner: Weak<dyn Owner>, is_last: bool) -> Self {
        barrier::prepare();
        Self {
            owner,
            is_last,
            inline_slots: InlineSlots::new(if is_last { queues.len() } else { 0 }),
            runtime: OnceLock::new(),
            tasks: queues.iter().map(|_| OnceLock::new()).collect(),
            workers: AtomicUsize::new(queues.len()),
            injector: Injector::new(),
            stealers: queues.iter().map(Queues::stealers).collect(),
            idle_workers: IdleWorkers::new(queues.len()),
            stopped: AtomicUsize::new(0),
            slice,
            worker_slots: queues.iter().map(|_| Arc::default()).collect(),
            watchdog: OnceLock::new(),
            dozes: AtomicBool::new(false),
            stuck: AtomicBool::new(false),
            standing: AtomicUsize::new(0),
            stood: AtomicUsize::new(0),
        }
    }

    /// What one worker shares with nobody, which does not take its claims from here.
    pub(super) fn without_workers(owner: Weak<dyn Owner>) -> Arc<Self> {
        let slice = Fairness::DEFAULT.slice;
        Arc::new(Self::new(&[Queues::new()], slice, owner, true))
    }

    /// Queues a claim for any worker.
    pub(super) fn inject(&self, runnable: Runnable) {
        self.injector.push(runnable);
        self.notify();
        self.rouse_watchdog();
    }

    /// Queues a claim that comes from a thread beside the workers, which may have gone meanwhile.
    pub(super) fn give_back(&self, runnable: Runnable) {
        self.inject(runnable);
        if self.workers.load(Ordering::Acquire) == 0 && !self.is_stopped() {
            self.bury();
        }
    }

    /// Wakes a sleeping worker; false if there is none.
    pub(super) fn notify(&self) -> bool {
        self.idle_workers.notify()
    }

    /// Wakes a sleeping worker in the midst of a turn, if that is of use: a task that is woken on a thread of its runtime
    /// waits there for the end of the slice, and only workers with threads of their own begin at once.
    #[inline]
    pub(super) fn notify_from_turn(&self) {
        if !self.is_last {
            self.notify();
        }
    }

    /// One claim that came from outside.
    pub(super) fn take_one(&self) -> Option<Runnable> {
        until_settled(|| self.injector.steal())
            .or_else(|| self.inline_slots.take_laid())
            .or_else(|| self.inline_slots.take())
    }

    /// Work for a worker from outside; some of it goes to its queues.
    pub(super) fn take_injected(&self, queues: &Queues) -> Option<Runnable> {
        let injected = || until_settled(|| self.injector.steal_batch_and_pop(&queues.ready));
        let laid = |first| self.inline_slots.take_many_laid(first, queues);
        // Each is the first one now and then: a flood of one keeps nobody waiting in the others.
        let look = queues.next_look();
        let found = match look % 3 {
            0 => injected().or_else(|| laid(None)),
            1 => laid(None).or_else(injected),
            _ => laid(Some(look / 3)).or_else(injected),
        };
        found.or_else(|| self.inline_slots.take())
    }

    /// Whether something that came from outside waits for any worker.
    pub(super) fn has_injected(&self) -> bool {
        !self.injector.is_empty() || self.inline_slots.has_laid()
    }

    /// Work for worker `index` from the other workers; half of a victim's queue goes to its own.
    pub(super) fn steal(&self, index: usize, queues: &Queues) -> Option<Runnable> {
        let count = self.stealers.len();
        (1..count)
            .filter_map(|offset| self.stealers.get((index + offset) % count))
            .find_map(|victim| victim.steal_half(queues))
    }

    /// One claim from wherever there is one, for somebody who is no worker.
    pub(super) fn take_any(&self) -> Option<Runnable> {
        self.take_one()
            .or_else(|| self.stealers.iter().find_map(Stealers::steal))
    }

    /// Whether anything is queued where a worker without own work would find it.
    pub(super) fn has_work(&self) -> bool {
        self.has_injected()
            || self.stealers.iter().any(|stealer| !stealer.is_empty())
            || self.inline_slots.has_any()
    }

    /// Whether somebody sees to what lies about for long.
    pub(super) fn is_watched(&self) -> bool {
        self.watchdog.get().is_some()
    }

    /// Whether the workers are tasks of a runtime that has threads of its own. Those of others may belong to another one next.
    #[inline]
    pub(super) fn has_threads(&self) -> bool {
        let runtime = self.runtime.get();
        runtime.is_some_and(|runtime| runtime.has_threads)
    }

    /// Whether there is more than one worker.
    pub(super) fn is_parallel(&self) -> bool {
        self.stealers.len() > 1
    }

    pub(super) fn is_stopped(&self) -> bool {
        self.stopped.load(Ordering::Acquire) != 0
    }

    fn stop(&self) {
        self.stopped.store(1, Ordering::Release);
        self.idle_workers.wake_all();
        if let Some(watchdog) = self.watchdog.get() {
            watchdog.unpark();
        }
    }

    /// Worker `index` is going, and leaves `claims` behind.
    pub(super) fn leave(&self, index: usize, claims: impl Iterator<Item = Runnable>) {
        self.idle_workers.leave(index);
        for claim in claims {
            self.injector.push(claim);
        }
        if self.workers.fetch_sub(1, Ordering::AcqRel) > 1 {
            // Another one may have been woken by the work that is handed on here, or by what this one was woken for.
            self.notify();
        } else if !self.is_stopped() {
            self.bury();
        }
    }

    /// Runs every actor to its end, if there is nobody left to do so.
    fn bury(&self) {
        if !self.is_last {
            return;
        }
        let Some(owner) = self.owner.upgrade() else {
            return;
        };
        owner.abandon();
        let (mut step, mut since) = (0, cpu_now());
        while !owner.is_deserted() {
            match self.take_one() {
                Some(claim) => {
                    if let Some(again) = claim.run_guarded(Pace::Blocking).claim() {
                        self.injector.push(again);
                    }
                    since = cpu_now();
                }
                None if cpu_since(since) < STRAGGLER_GRACE => spin(&mut step),
                None => {
                    tracing::error!("actors were left behind when their tokio runtime ended");
                    return;
                }
            }
        }
    }

    /// Sleeps until there may be work. `asleep` is the worker's memory of whether it is in the list.
    pub(super) fn poll_park(&self, index: usize, asleep: &mut bool, cx: &Context<'_>) -> Poll<()> {
        self.poll_park_unless(index, asleep, cx, || false)
    }

    /// As [`Shared::poll_park`], and does not sleep while there is something else to do.
    pub(super) fn poll_park_unless(
        &self,
        index: usize,
        asleep: &mut bool,
        cx: &Context<'_>,
        other: impl FnOnce() -> bool,
    ) -> Poll<()> {
        let is_due = || self.has_work() || self.is_stopped() || other();
        self.idle_workers.poll_park(index, asleep, cx, is_due)
    }
}

#[cfg(all(test, not(akt_loom)))]
mod tests {
    use std::io;
    use std::sync::atomic::Ordering;
    use std::sync::{Arc, Weak};

    use super::{Dispatcher, Fairness, Owner};
    use crate::dispatch::runnable::dummy::Witness;

    #[test]
    fn a_refused_thread_ends_no_actor_of_the_system() {
        let owner = Arc::new(Witness::default());
        for granted in 0..3 {
            let weak: Weak<dyn Owner> = Arc::<Witness>::downgrade(&owner);
            let mut started = Vec::new();
            let refused =
                Dispatcher::start_threads_by(3, Fairness::DEFAULT.slice, weak, |worker| {
                    if started.len() == granted {
                        return Err(io::ErrorKind::WouldBlock.into());
                    }
                    started.push(worker);
                    Ok(())
                });
            let error = refused.map(drop).expect_err("a thread was refused");
            assert_eq!(error.kind(), io::ErrorKind::WouldBlock);
            let told_to_go = started.iter().all(|worker| worker.is_stopped());
            assert!(told_to_go);
            drop(started);
        }
        assert_eq!(owner.abandoned.load(Ordering::Relaxed), 0);
    }

    #[test]
    fn the_end_of_a_systems_own_workers_ends_its_actors() {
        let owner = Arc::new(Witness::default());
        let weak: Weak<dyn Owner> = Arc::<Witness>::downgrade(&owner);
        let (_handle, workers) = Dispatcher::hire(2, Fairness::DEFAULT.slice, weak, true);
        drop(workers);
        assert_eq!(owner.abandoned.load(Ordering::Relaxed), 1);
    }
}
