//! The worker loop: pick an actor, run it, and yield or park.
//!
//! A worker runs actors for about [`SLICE`](crate::base::limits::SLICE), then yields to tokio so
//! that sockets, timers and other tasks can run. It yields immediately after a turn wakes a task,
//! as a reply to an ask does.
//!
//! An actor scheduled on a worker goes to its LIFO slot, because the message is in this core's
//! cache. The previous occupant moves to the back of the local queue, where it can be stolen. Newly
//! spawned actors have the next priority (see `run_queue`). After [`LIFO_STREAK`] picks from these
//! two sources the oldest actor runs, so neither two actors that wake each other nor endless
//! spawning can starve the rest.
//!
//! The last actor that a handler sends to thus runs next on the same worker. If the handler runs
//! for long, the watchdog moves that actor elsewhere; see `slot.rs`.
//!
//! # Soundness
//!
//! `CURRENT` points to the worker that is inside [`Worker::run_slice`] on this thread. That
//! function sets it and restores it, even on unwinding, so it never dangles. Its readers, such as
//! [`schedule_here`], [`next`] and [`help`], use it only for the duration of a call within the
//! slice.
//!
//! # Timing
//!
//! Reading the clock costs about as much as a cheap turn. The worker reads it after the first turn
//! of a slice and then at growing intervals, up to about a fifth of a slice. With no measurements
//! yet, or with long turns, it reads the clock at the start of the slice and after every turn, and
//! actors also check the time between messages. The first slice is therefore no longer than later
//! ones.

pub(super) mod blocking;
pub(super) mod idle;
pub(super) mod seeded;
pub(super) mod slot;

use std::cell::Cell;
use std::future::poll_fn;
use std::ptr;
use std::sync::Arc;
use std::task::{Poll, Waker};
use std::time::{Duration, Instant};

use super::pool::{Handle, Shared};
use super::runnable::{Pace, Rest, Runnable, turn_lost};
use super::{budget, inline};
use crate::base::panic::{catch, discard};
use crate::base::time::cpu_now;
use crate::dispatch::run_queue::Queues;
use crate::dispatch::task;
use crate::dispatch::worker::slot::WorkerSlot;

/// The maximum number of consecutive picks from the LIFO slot and newly spawned actors.
const LIFO_STREAK: u32 = 16;
/// The injectors go first once per this many picks, so that local work cannot starve them.
const INJECTOR_EVERY: u32 = 61;
/// The number of checks for work before parking: about 2 µs, less than it costs to wake a worker.
const SPINS: u32 = 48;
/// The number of spins before rerunning an actor that has drained its mailbox: about 1 µs.
const LULL: u32 = 24;
/// The maximum number of turns between clock reads. The interval adapts to the cost of a turn.
const CLOCK_EVERY_MAX: u32 = 64;
/// The number of fast turns after a slow one before actors stop checking the time themselves.
const QUICK_TURNS: u32 = 64;
/// A turn that no worker reaches.
const NEVER: usize = usize::MAX;

thread_local! {
    static CURRENT: Cell<*const Worker> = const { Cell::new(ptr::null()) };
    static WOKE_FOREIGN: Cell<bool> = const { Cell::new(false) };
    /// Whether this slice has woken a sender that waits for capacity.
    static WOKE_SENDER: Cell<bool> = const { Cell::new(false) };
    /// Whether the waker that is called now has woken no actor yet.
    static WAKES_TASK: Cell<bool> = const { Cell::new(false) };
}

/// Why a slice ended.
enum Slice {
    /// The time slice expired.
    Over,
    /// A turn woke a tokio task. `is_short` means that the slice had only a few fast turns.
    Woke { is_short: bool },
    /// There is nothing to do.
    Idle,
}

/// One worker, moved into its tokio task.
pub(super) struct Worker {
    shared: Arc<Shared>,
    index: usize,
    queues: Queues,
    /// The current turn and the LIFO slot.
    worker_slot: Arc<WorkerSlot>,
    streak: Cell<u32>,
    /// Picks until the injector comes first.
    picks: Cell<u32>,
    /// Whether the last slice started with the injectors and ended after one turn, with work left.
    served: Cell<bool>,
    /// How many turns it has begun.
    turns: Cell<usize>,
    clock_every: Cell<u32>,
    pace: Cell<Pace>,
    /// Turns that were quick since the last slow one, while turns are timed.
    quick: Cell<u32>,
    /// See [`wake_after_next_turn`]. The worker does not park while there is one.
    postponed: Cell<Option<Waker>>,
    /// The turn after which `postponed` is called, or [`NEVER`] if there is none.
    postponed_until: Cell<usize>,
}

/// Clears the current turn and restores `CURRENT` when a slice returns or unwinds. There is a
/// previous worker if this slice runs on a runtime nested in a handler.
struct Entered<'a> {
    before: *const Worker,
    worker_slot: &'a WorkerSlot,
}

impl Drop for Entered<'_> {
    fn drop(&mut self) {
        self.worker_slot.rest();
        CURRENT.set(self.before);
    }
}

impl Drop for Worker {
    /// Hands queued actors to the remaining workers when the dispatcher or runtime shuts down.
    fn drop(&mut self) {
        let claims = std::iter::from_fn(|| self.worker_slot.take().or_else(|| self.queues.pop()));
        self.shared.leave(self.index, claims);
    }
}

/// Schedules on the worker that runs on this thread, if it belongs to `dispatcher`; else gives the
/// claim back.
#[inline]
#[allow(unsafe_code)]
pub(super) fn schedule_here(dispatcher: *const Shared, runnable: Runnable) -> Result<(), Runnable> {
    let current = CURRENT.get();
    if current.is_null() {
        return Err(runnable);
    }
    // SAFETY: set by `run_slice` on this thread, and reset before the worker moves or goes away.
    let worker = unsafe { &*current };
    if !ptr::eq(Arc::as_ptr(&worker.shared), dispatcher) {
        return Err(runnable);
    }
    worker.push_lifo(runnable);
    Ok(())
}

/// [`schedule_here`] for an actor that has never run.
#[allow(unsafe_code)]
pub(super) fn schedule_newborn_here(
    dispatcher: *const Shared,
    runnable: Runnable,
) -> Result<(), Runnable> {
    let current = CURRENT.get();
    // SAFETY: as in `schedule_here`.
    let worker = (!current.is_null()).then(|| unsafe { &*current });
    let Some(worker) = worker.filter(|worker| ptr::eq(Arc::as_ptr(&worker.shared), dispatcher))
    else {
        return Err(runnable);
    };
    worker.queues.push_newborn(runnable);
    if worker.queues.len() > 1 {
        worker.shared.notify_from_turn();
    }
    Ok(())
}

/// Returns the address of the actor in the current worker's LIFO slot, 0 if it is empty, or `None`
/// outside a worker.
#[allow(unsafe_code)]
pub(super) fn next() -> Option<usize> {
    let current = CURRENT.get();
    // SAFETY: as in `schedule_here`.
    (!current.is_null()).then(|| unsafe { &*current }.worker_slot.next())
}

/// Runs the actor at `address` within the current turn, if it is in this worker's LIFO slot.
#[allow(unsafe_code)]
pub(super) fn help(address: usize) {
    let current = CURRENT.get();
    if !current.is_null() {
        // SAFETY: as in `schedule_here`: the turn that calls this ends before the worker moves or
        // goes away.
        unsafe { &*current }.help(address);
    }
}

/// Moves the actor in this worker's LIFO slot to the injector, because the current turn may block.
#[cold]
#[allow(unsafe_code)]
pub(crate) fn leave_next() {
    let current = CURRENT.get();
    // SAFETY: as in `schedule_here`.
    let Some(worker) = (!current.is_null()).then(|| unsafe { &*current }) else {
        return;
    };
    // During a turn, the slot must be emptied with an atomic exchange.
    if let Some(next) = worker.worker_slot.take_shared() {
        worker.shared.inject(next);
    }
    if let Some(waker) = worker.take_postponed() {
        waker.wake();
        leave_next();
    }
}

/// Wakes the current actor after this worker's next turn, or earlier if the worker yields or may
/// block. `waker` must be the actor's own. Returns `false` if another actor is waiting for that
/// already, or outside a worker.
#[inline]
#[allow(unsafe_code)]
pub(crate) fn wake_after_next_turn(waker: &Waker) -> bool {
    let current = CURRENT.get();
    // SAFETY: as in `schedule_here`.
    let worker = (!current.is_null()).then(|| unsafe { &*current });
    let Some(worker) = worker.filter(|worker| worker.postponed_until.get() == NEVER) else {
        return false;
    };
    worker.postponed.set(Some(waker.clone()));
    worker.postponed_until.set(worker.turns.get() + 1);
    true
}

/// Calls a waker. Unless it belongs to an actor, it wakes a tokio task, which should run soon.
///
/// Catches panics: a caller's waker must not fail the replying actor, which may already be
/// unwinding.
#[inline]
pub(crate) fn wake(waker: Waker) {
    WAKES_TASK.set(true);
    if let Err(payload) = catch(|| waker.wake()) {
        discard(payload);
    }
    if WAKES_TASK.get() {
        woke_foreign();
    }
}

/// An actor's waker was called: see [`wake`].
#[inline]
pub(crate) fn woke_actor() {
    WAKES_TASK.set(false);
}

/// Notes that this thread woke something outside the dispatcher, which should run soon: on a worker
/// this ends the slice after the current turn.
#[inline]
pub(crate) fn woke_foreign() {
    WOKE_FOREIGN.set(true);
}

/// Notes that this thread woke a sender, which probably runs here next. The worker finishes its
/// backlog, but does not spin for more.
pub(super) fn woke_sender() {
    WOKE_SENDER.set(true);
}

/// Returns `true` if a task is waiting for this thread.
fn is_awaited() -> bool {
    WOKE_FOREIGN.get() || WOKE_SENDER.get()
}

/// Whether this thread has woken something outside the dispatcher since its slice began.
#[inline]
pub(crate) fn woke_task() -> bool {
    WOKE_FOREIGN.get()
}

/// Yields to tokio in a way that lets another thread pick up this task.
///
/// A task that this worker just woke is in tokio's LIFO slot and will run on this thread. Waking
/// itself puts the worker at the back of a stealable queue, whereas `yield_now` would defer it
/// until this thread is idle and has polled for I/O.
async fn requeue() {
    let mut is_back = false;
    poll_fn(|cx| {
        if std::mem::replace(&mut is_back, true) {
            return Poll::Ready(());
        }
        cx.waker().wake_by_ref();
        Poll::Pending
    })
    .await;
}

impl Worker {
    pub(super) fn new(
        handle: Handle,
        index: usize,
        queues: Queues,
        worker_slot: Arc<WorkerSlot>,
    ) -> Self {
        Self {
            shared: handle.0,
            index,
            queues,
            worker_slot,
            streak: Cell::new(0),
            picks: Cell::new(INJECTOR_EVERY),
            served: Cell::new(false),
            turns: Cell::new(0),
            clock_every: Cell::new(1),
            pace: Cell::new(Pace::Timed),
            // No slow turn has been seen yet, so one fast measurement is enough.
            quick: Cell::new(QUICK_TURNS - 1),
            postponed: Cell::new(None),
            postponed_until: Cell::new(NEVER),
        }
    }

    #[cfg(all(test, not(akt_loom)))]
    pub(super) fn is_stopped(&self) -> bool {
        self.shared.is_stopped()
    }

    /// Runs the worker until the dispatcher stops.
    pub(super) async fn work(self) {
        let mut asleep = false;
        // On a current-thread runtime, `requeue` would delay the `block_on` future for many polls.
        let has_threads = self.shared.has_threads();
        if self.shared.runtime.get().is_some() {
            poll_fn(|cx| {
                inline::know_task(cx.waker());
                self.shared.know_worker(self.index, cx.waker());
                Poll::Ready(())
            })
            .await;
        }
        while !self.shared.is_stopped() {
            // Catch panics per slice rather than per turn, to keep the cost off the message path.
            let slice = catch(|| budget::slice(|| self.run_slice())).unwrap_or_else(|payload| {
                turn_lost(payload);
                Slice::Over
            });
            match slice {
                Slice::Idle => {
                    let has_woken_task = has_threads && is_awaited();
                    poll_fn(|cx| {
                        let polled = self.shared.poll_park(self.index, &mut asleep, cx);
                        if has_woken_task && polled.is_pending() {
                            budget::exhaust();
                        }
                        polled
                    })
                    .await;
                    self.shared.rouse_watchdog();
                    if self.shared.inline_slots.has_any() {
                        // Callers rely on this worker to check the inline slots, but it may find
                        // other work first.
                        self.shared.notify();
                    }
                }
                // The woken task may occupy this thread for long, which would delay this worker's
                // actors.
                Slice::Woke { is_short } if has_threads => {
                    self.call_for_help(usize::from(is_short));
                    requeue().await;
                }
                Slice::Over if self.call_for_help(1) => requeue().await,
                _ => task::yield_now().await,
            }
        }
    }

    fn run_slice(&self) -> Slice {
        let worker_slot = &*self.worker_slot;
        worker_slot.enter();
        inline::settle(&self.shared);
        let _entered = Entered {
            before: CURRENT.replace(self),
            worker_slot,
        };
        WOKE_FOREIGN.set(false);
        WOKE_SENDER.set(false);
        // Start each slice with the injectors, however long turns take, unless the last slice did
        // so and ended after one turn. An external caller that asks in a loop would otherwise
        // starve local actors.
        let outsiders_first = !self.served.replace(false);
        self.picks
            .set(if outsiders_first { 1 } else { INJECTOR_EVERY });
        let before = self.turns.get();
        let mut started = (self.clock_every.get() == 1).then(cpu_now);
        let mut checked = started;
        let mut interval = 1;
        let mut until_clock = interval;
        loop {
            let Some(runnable) = self.pick() else {
                if self.wake_postponed() {
                    continue;
                }
                // Do not spin if no turn ran: the worker was woken for an actor that then ran
                // inline.
                if self.turns.get() != before && !is_awaited() && self.spin() {
                    continue;
                }
                // A slice this short measures no turn, so the next one must. If each task wakes the
                // worker for one slow turn, it would otherwise never yield, and the backlog would
                // form in tokio's queue, where it delays I/O and admission control cannot see it.
                if matches!(self.turns.get() - before, 1 | 2) {
                    self.clock_every.set(1);
                }
                return Slice::Idle;
            };
            let turn = self.turns.get() + 1;
            self.turns.set(turn);
            worker_slot.begin(turn, runnable.address());
            let rest = runnable.run(self.pace.get());
            worker_slot.rest();
            self.follow(rest);
            if turn >= self.postponed_until.get() {
                self.wake_postponed();
            }
            if WOKE_FOREIGN.get() {
                if self.clock_every.get() == 1 {
                    // A worker that only serves asks would otherwise never adapt, and would time
                    // every turn.
                    self.adapt_since(checked);
                }
                let turns = turn - before;
                let every = self.clock_every.get();
                // With nothing left to do the worker parks instead, which is cheaper than a yield.
                return if self.is_empty() {
                    Slice::Idle
                } else {
                    self.served.set(outsiders_first && turns == 1);
                    let is_short = every > 1 && turns <= every as usize;
                    Slice::Woke { is_short }
                };
            }
            until_clock -= 1;
            if until_clock == 0 {
                let now = cpu_now();
                let start = *started.get_or_insert(now);
                if let Some(last) = checked.replace(now) {
                    self.adapt_clock(now - last, interval);
                }
                if now - start >= self.shared.slice {
                    return Slice::Over;
                }
                interval = (interval * 2).min(self.clock_every.get());
                until_clock = interval;
            }
        }
    }

    fn take_postponed(&self) -> Option<Waker> {
        self.postponed_until.set(NEVER);
        self.postponed.take()
    }

    /// Returns `false` if no wakeup was postponed.
    #[inline(never)]
    fn wake_postponed(&self) -> bool {
        let Some(waker) = self.take_postponed() else {
            return false;
        };
        // An actor's waker holds its address. Usually, the last turn has scheduled it already.
        if waker.data().addr() != self.worker_slot.next() {
            waker.wake();
        }
        true
    }

    /// Implements [`help`]. The actor was idle, so the one message that it handles is the caller's.
    fn help(&self, address: usize) {
        let Some(claim) = self.worker_slot.take_back(address) else {
            return;
        };
        let (turn, actor) = self.worker_slot.now();
        let inner = self.turns.get() + 1;
        self.turns.set(inner);
        self.worker_slot.begin(inner, address);
        let rest = claim.run_guarded(Pace::Messages(1));
        self.worker_slot.begin(turn, actor);
        self.follow(rest);
    }

    /// Requeues the claim according to the outcome of its turn.
    #[cfg_attr(not(debug_assertions), inline(always))]
    fn follow(&self, rest: Rest) {
        match rest {
            Rest::Released => {}
            Rest::Again(claim) => self.queues.ready.push(claim),
            Rest::Lull(claim) => self.lull(claim),
            Rest::Blocking(claim) => self.hand_over(claim),
        }
    }

    /// Requeues an actor that barely keeps ahead of its senders. If it went idle, they would
    /// reschedule it for almost every message and contend for the same cache lines. Other actors
    /// run first; if there are none, the worker spins briefly so that messages accumulate.
    fn lull(&self, claim: Runnable) {
        if self.alone() {
            for _ in 0..LULL {
                std::hint::spin_loop();
            }
        }
        self.queues.ready.push(claim);
    }

    /// Whether nothing else is to be run, and a sender may be running on another thread.
    fn alone(&self) -> bool {
        self.shared.is_parallel() && !is_awaited() && self.is_empty()
    }

    /// Adapts the clock interval to about a fifth of a slice, given that `turns` turns took
    /// `since_last`. If one turn exceeds a slice, actors start checking the time between messages.
    fn adapt_clock(&self, since_last: Duration, turns: u32) {
        let slice = self.shared.slice;
        if self.pace.get() == Pace::Timed && since_last <= slice / 4 {
            // Slow and fast actors may alternate, so a few fast turns do not predict the next.
            let quick = self.quick.get() + 1;
            self.quick.set(quick);
            if quick < QUICK_TURNS {
                return;
            }
            self.pace.set(Pace::Budget);
        }
        let every = if since_last < slice / 10 {
            self.clock_every.get().max(turns * 2).min(CLOCK_EVERY_MAX)
        } else if since_last <= slice / 4 {
            turns.max(2)
        } else if since_last <= slice {
            (turns / 2).max(1)
        } else {
            // Drop straight to 1: at this cost, any unchecked turn could overrun the slice.
            1
        };
        self.clock_every.set(every);
        if turns == 1 && since_last > slice {
            self.pace.set(Pace::Timed);
            self.quick.set(0);
        }
    }

    /// [`Worker::adapt_clock`] by the one turn since `last`.
    #[cold]
    fn adapt_since(&self, last: Option<Instant>) {
        if let Some(last) = last {
            self.adapt_clock(cpu_now() - last, 1);
        }
    }

    /// Lets an actor have its turn on a thread that may block.
    fn hand_over(&self, claim: Runnable) {
        self.shared.run_blocking(claim);
    }

    /// Wakes a parked worker if more than `own` actors are queued, and returns whether it did.
    /// Called before yielding, since local pushes during a slice do not wake workers.
    pub(super) fn call_for_help(&self, own: usize) -> bool {
        // No other thread can take over a postponed wakeup, and this worker may not resume until
        // the callee stops blocking its thread.
        self.wake_postponed();
        if let Some(next) = self.worker_slot.take() {
            // Make the actor stealable in case this worker does not resume soon.
            self.queues.ready.push(next);
        }
        self.queues.len() > own && self.shared.notify()
    }

    fn is_empty(&self) -> bool {
        self.worker_slot.is_empty()
            && self.postponed_until.get() == NEVER
            && self.queues.is_empty()
            && !self.shared.has_work_except(1 << self.index)
    }

    pub(super) fn push_lifo(&self, runnable: Runnable) {
        if let Some(displaced) = self.worker_slot.put(runnable) {
            self.push_displaced(displaced);
        }
    }

    #[inline(never)]
    fn push_displaced(&self, displaced: Runnable) {
        self.queues.ready.push(displaced);
        self.shared.notify_from_turn();
    }

    pub(super) fn pick(&self) -> Option<Runnable> {
        let picks = self.picks.get() - 1;
        self.picks.set(picks);
        if picks == 0 {
            self.picks.set(INJECTOR_EVERY);
            if let Some(runnable) = self.shared.take_injected(&self.queues) {
                return Some(runnable);
            }
        }
        let streak = self.streak.get();
        if streak < LIFO_STREAK
            && let Some(runnable) = self
                .worker_slot
                .take()
                .or_else(|| self.queues.pop_newborn())
        {
            self.streak.set(streak + 1);
            return Some(runnable);
        }
        self.streak.set(0);
        let next = self.queues.pop_oldest();
        next.or_else(|| self.worker_slot.take())
            .or_else(|| self.queues.pop_newborn())
            .or_else(|| self.shared.take_injected(&self.queues))
            .or_else(|| self.shared.steal(self.index, &self.queues))
    }

    /// Spins briefly. Returns `true` if work appeared.
    fn spin(&self) -> bool {
        for _ in 0..SPINS {
            if self.shared.has_work_except(1 << self.index) {
                return true;
            }
            std::hint::spin_loop();
        }
        false
    }
}
