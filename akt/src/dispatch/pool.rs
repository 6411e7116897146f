//! The worker pool and its shared state: the injector, stealers and idle workers.
//!
//! # The wake slot
//!
//! A thread that wakes a parked worker for an actor leaves the claim in the wake slot, which the
//! worker checks first. That is much cheaper than pushing to an injector and searching the queues.
//! The slot counts as an injector in every other way, so any worker may take the claim, and the
//! watchdog notices if none does. It is filled only while a worker is parked, so it cannot starve
//! the queues.
//!
//! # Runtime shutdown
//!
//! Dropping a tokio runtime drops the worker tasks, even if actors are alive. Those actors would
//! never run again, and callers on other runtimes would wait forever. The last worker therefore
//! tells the [`Owner`] to terminate all actors, and runs them to completion on the thread that
//! drops the runtime.
//!
//! This does not apply to workers on dedicated threads. They exit only when stopped, or when a
//! thread fails to spawn before any actor uses them. Neither case affects other actors.

use std::sync::{Arc, OnceLock, Weak};
use std::task::{Context, Poll, Waker};
use std::time::Duration;
use std::{fmt, io};

use super::runnable::{Fairness, Pace, Runnable};
use super::worker::{self, Worker};
use crate::base::limits::WORKERS_MAX;
use crate::base::sync::wide::AtomicBool;
use crate::base::sync::{AtomicUsize, Ordering, Thread, spin};
use crate::base::thread_safe::thread_safe;
use crate::base::time::{cpu_now, cpu_since};
use crate::dispatch::inline::InlineSlots;
use crate::dispatch::run_queue::deque::Injector;
use crate::dispatch::run_queue::{Queues, Stealers, until_settled};
use crate::dispatch::task;
use crate::dispatch::watchdog::barrier;
use crate::dispatch::worker::idle::IdleWorkers;
use crate::dispatch::worker::seeded::{Order, SeededWorker};
use crate::dispatch::worker::slot::WorkerSlot;

/// How long the last worker waits for an actor that another thread is scheduling. Scheduling takes
/// nanoseconds unless that thread is preempted.
const STRAGGLER_GRACE: Duration = Duration::from_secs(1);

/// The owner of the actors that a dispatcher runs.
pub(crate) trait Owner: Send + Sync {
    /// Tells all actors to terminate immediately and rejects new ones.
    fn abandon(&self);

    /// Returns `true` if all actors have terminated.
    fn is_deserted(&self) -> bool;

    /// Reports that an actor has blocked a worker for `since`. `address` must not be dereferenced.
    fn blocked(&self, address: usize, worker: usize, since: Duration);
}

/// The state shared by a dispatcher's workers.
pub(super) struct Shared {
    pub(super) owner: Weak<dyn Owner>,
    /// Whether all of the owner's actors must terminate when these workers exit.
    pub(super) is_last: bool,
    /// Claims that callers may run inline.
    pub(super) inline_slots: InlineSlots,
    /// The runtime that runs the workers as tasks. Not set for a seeded dispatcher.
    pub(super) runtime: OnceLock<task::Runtime>,
    /// The wakers of the worker tasks, usable whether they are parked or have yielded.
    pub(super) tasks: Box<[OnceLock<Waker>]>,
    /// The number of live workers.
    workers: AtomicUsize,
    pub(super) injector: Injector<Runnable>,
    /// The claim that a worker has been woken for. It is only ever modified by an exchange.
    wake_slot: WorkerSlot,
    /// The stealing ends of the workers' run queues.
    pub(super) stealers: Box<[Stealers]>,
    pub(super) idle_workers: IdleWorkers,
    stopped: AtomicUsize,
    /// How long a worker runs actors before it gives its thread back.
    pub(super) slice: Duration,
    /// Each worker's current turn and LIFO slot.
    pub(super) worker_slots: Box<[Arc<WorkerSlot>]>,
    pub(super) watchdog: OnceLock<Thread>,
    /// Whether the watchdog is polling at its slow rate.
    pub(super) dozes: AtomicBool,
    /// Whether no worker is making progress although there is work.
    pub(super) stuck: AtomicBool,
    /// The number of active backup workers.
    pub(super) standing: AtomicUsize,
    /// The number of turns that backup workers have completed.
    pub(super) stood: AtomicUsize,
}

thread_safe! {
    Shared {
        owner, is_last, inline_slots, runtime, tasks, workers, injector, wake_slot, stealers,
        idle_workers, stopped, slice, worker_slots, watchdog, dozes, stuck, standing, stood,
    }
}

/// A handle for scheduling actors on a dispatcher.
#[derive(Clone)]
pub(crate) struct Handle(pub(super) Arc<Shared>);

/// A pool of workers. They stop when this is dropped; what is scheduled then is never run.
pub(crate) struct Dispatcher {
    handle: Handle,
    count: usize,
    /// The scheduling order, if the dispatcher is seeded.
    order: Option<Arc<Order>>,
}

impl Dispatcher {
    /// Starts `workers` workers on the current tokio runtime, for the actors of `owner`.
    pub(crate) fn start(workers: usize, slice: Duration, owner: Weak<dyn Owner>) -> Self {
        let (handle, workers) = Self::hire(workers, slice, owner, true);
        let count = workers.len();
        // This is the only place that sets it.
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

    /// Starts one worker on the current tokio runtime, which runs the actors of `owner` in this
    /// order.
    pub(crate) fn start_seeded(order: Arc<Order>, owner: Weak<dyn Owner>) -> Self {
        // The worker's run queue stays empty, since `order` holds all claims.
        let handle = Handle(Shared::without_workers(owner));
        let worker = SeededWorker::new(Arc::clone(&handle.0), Arc::clone(&order));
        task::spawn(worker.work());
        Self {
            handle,
            count: 1,
            order: Some(order),
        }
    }

    /// Starts `workers` workers on dedicated threads. Handlers can still use `runtime`.
    ///
    /// # Errors
    ///
    /// Fails if a thread cannot be spawned.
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
        // If a thread fails to spawn, dropping this stops the earlier ones.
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

    /// Stops the workers once their turns complete.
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
    /// Returns `true` if any actor is ready to run, and waits for a worker.
    #[cfg(feature = "cluster")]
    pub(crate) fn has_waiting_actors(&self) -> bool {
        self.0.has_work()
    }

    /// Responds to a mailbox backlog. If the sending task never yields, the worker woken for the
    /// actor may be stuck in that thread's tokio LIFO slot, which cannot be stolen from. Waking
    /// another worker displaces it to a queue that can.
    #[cold]
    pub(crate) fn press(&self) {
        let shared = &self.0;
        if worker::next().is_none()
            && (shared.idle_workers.is_any_coming() || !shared.wake_slot.is_empty())
        {
            shared.notify();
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
    #[cfg(not(akt_shuttle))]
    pub(crate) fn detached() -> Self {
        let slice = Fairness::DEFAULT.slice;
        Self(Arc::new(Shared::new(&[], slice, Self::nobody(), true)))
    }

    /// Creates a dispatcher with two manually driven workers, configured as tasks or dedicated
    /// threads.
    pub(super) fn with_two(are_tasks: bool) -> (Self, [Worker; 2]) {
        let slice = Fairness::DEFAULT.slice;
        let (handle, workers) = Dispatcher::hire(2, slice, Self::nobody(), are_tasks);
        let Ok(workers) = workers.try_into() else {
            unreachable!("two were asked for")
        };
        (handle, workers)
    }

    /// Takes one claim.
    #[cfg(not(akt_shuttle))]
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
            wake_slot: WorkerSlot::new(),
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

    /// Creates the state for a single worker that keeps its own run queue.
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

    /// Wakes a parked worker with a claim. Returns the claim if no worker is parked or the wake
    /// slot is occupied.
    #[inline]
    pub(super) fn wake_with(&self, runnable: Runnable) -> Result<(), Runnable> {
        if self.idle_workers.parked() == 0 {
            return Err(runnable);
        }
        self.wake_slot.try_put_shared(runnable)?;
        self.idle_workers.notify_for_wake_slot();
        self.rouse_watchdog();
        Ok(())
    }

    /// Queues a claim from a non-worker thread, even if all workers have exited.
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

    /// Wakes an idle worker during a turn if workers have dedicated threads. A worker task woken
    /// from its own runtime would only wait on this thread until the slice ends.
    #[inline]
    pub(super) fn notify_from_turn(&self) {
        if !self.is_last {
            self.notify();
        }
    }

    /// Takes one externally scheduled claim.
    pub(super) fn take_one(&self) -> Option<Runnable> {
        self.wake_slot
            .take_shared()
            .or_else(|| until_settled(|| self.injector.steal()))
            .or_else(|| self.inline_slots.take_laid())
            .or_else(|| self.inline_slots.take())
    }

    /// Takes an externally scheduled claim and moves a batch of others to `queues`.
    #[inline]
    pub(super) fn take_injected(&self, queues: &Queues) -> Option<Runnable> {
        self.wake_slot
            .take_shared()
            .or_else(|| self.search_injectors(queues))
    }

    #[inline(never)]
    fn search_injectors(&self, queues: &Queues) -> Option<Runnable> {
        let injected = || {
            // Stealing costs a fence even if there is nothing.
            if self.injector.is_empty() {
                return None;
            }
            until_settled(|| self.injector.steal_batch_and_pop(&queues.ready))
        };
        let laid = |first| self.inline_slots.take_many_laid(first, queues);
        // Rotate the first source, so that a busy one cannot starve the others.
        let look = queues.next_check();
        let found = match look % 3 {
            0 => injected().or_else(|| laid(None)),
            1 => laid(None).or_else(injected),
            _ => laid(Some(look / 3)).or_else(injected),
        };
        found.or_else(|| self.inline_slots.take())
    }

    /// Returns `true` if any injector or the wake slot holds a claim.
    #[inline]
    pub(super) fn has_injected(&self) -> bool {
        !self.injector.is_empty() || self.inline_slots.has_laid() || !self.wake_slot.is_empty()
    }

    /// Work for worker `index` from the other workers; half of a victim's queue goes to its own.
    pub(super) fn steal(&self, index: usize, queues: &Queues) -> Option<Runnable> {
        let count = self.stealers.len();
        (1..count)
            .filter_map(|offset| self.stealers.get((index + offset) % count))
            .find_map(|victim| victim.steal_half(queues))
    }

    /// Takes a claim from any queue, for a thread that is not a worker.
    pub(super) fn take_any(&self) -> Option<Runnable> {
        self.take_one()
            .or_else(|| self.stealers.iter().find_map(Stealers::steal))
    }

    /// Whether anything is queued where a worker without own work would find it.
    pub(super) fn has_work(&self) -> bool {
        self.has_work_except(0)
    }

    /// Like [`Shared::has_work`], but ignores the run queues of the workers in the bit mask.
    #[inline]
    pub(super) fn has_work_except(&self, workers: u64) -> bool {
        // Checking a run queue costs a fence.
        let empty = workers | self.idle_workers.parked();
        let mut stealers = self.stealers.iter().enumerate();
        self.has_injected()
            || stealers.any(|(index, stealer)| empty & 1 << index == 0 && !stealer.is_empty())
            || self.inline_slots.has_any()
    }

    /// Returns `true` if the dispatcher has a watchdog.
    pub(super) fn is_watched(&self) -> bool {
        self.watchdog.get().is_some()
    }

    /// Returns `true` if the workers are tasks of a multi-thread runtime. The thread of a
    /// current-thread runtime may later run a different one.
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

    /// Deregisters worker `index` and requeues its `claims`.
    pub(super) fn leave(&self, index: usize, claims: impl Iterator<Item = Runnable>) {
        self.idle_workers.leave(index);
        for claim in claims {
            self.injector.push(claim);
        }
        if self.workers.fetch_sub(1, Ordering::AcqRel) > 1 {
            // Pass on the wake-up for these claims, or for the work that this worker was woken for.
            self.notify();
        } else if !self.is_stopped() {
            self.bury();
        }
    }

    /// Terminates all actors on this thread after the last worker has exited.
    fn bury(&self) {
        if !self.is_last {
            return;
        }
        let Some(owner) = self.owner.upgrade() else {
            return;
        };
        owner.abandon();
        let mut step = 0;
        let mut since = cpu_now();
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
                    tracing::error!(
                        "some actors did not terminate when their tokio runtime shut down"
                    );
                    return;
                }
            }
        }
    }

    /// Parks until there may be work. `asleep` tracks whether the worker is in the idle list.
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
    fn thread_spawn_failure_terminates_no_actor() {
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
    fn worker_shutdown_terminates_actors() {
        let owner = Arc::new(Witness::default());
        let weak: Weak<dyn Owner> = Arc::<Witness>::downgrade(&owner);
        let (_handle, workers) = Dispatcher::hire(2, Fairness::DEFAULT.slice, weak, true);
        drop(workers);
        assert_eq!(owner.abandoned.load(Ordering::Relaxed), 1);
    }
}
