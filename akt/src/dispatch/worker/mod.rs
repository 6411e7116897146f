//! One worker: pick, run, yield, park.
//!
//! A worker runs actors for a slice of about [`SLICE`](crate::base::limits::SLICE), then gives the thread back to tokio, so that sockets,
//! timers and foreign tasks get their turn; it gives it back at once when a turn woke a foreign task (a reply to
//! an ask). A scheduled actor goes to the LIFO slot of the worker it was scheduled on: the message it will read
//! is in this core's cache. What was in the slot goes to the back of the local queue, where others may steal it.
//! Newborn actors come next (see `queues.rs`). After [`LIFO_STREAK`] picks of these two kinds whoever has waited longest is next, so
//! a pair of actors that wake each other, and one that has children without end, starve nobody.
//!
//! So the actor that a handler told last runs after that handler on the same worker. If the handler computes or blocks, others
//! take the slot's actor after a while: see `worker_slot.rs`.
//!
//! # Soundness
//!
//! `CURRENT` points to the worker that is inside [`Worker::run_slice`] on this thread; it is set and reset there,
//! also when a turn unwinds, so the pointer is never dangling. It is read by [`schedule_here`] only, which uses it
//! for the length of one push, and by [`next`] and [`help`], which are called inside of a turn.
//!
//! # Time
//!
//! To read the clock costs about as much as a cheap turn, so it is read after the first turn of a slice and then after
//! ever more of them, up to as many as take about a fifth of a slice by what was measured. A worker that has measured
//! nothing yet, or whose turns are long, reads it at the beginning of a slice and after each turn, and lets its actors
//! time their turns from inside: so the first slice is as short as any other, whatever the handlers do.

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

use super::inline;
use super::pool::{Handle, Shared};
use super::runnable::{Pace, Rest, Runnable, turn_lost};
use crate::base::panic::{catch, discard};
use crate::base::time::cpu_now;
use crate::dispatch::run_queue::Queues;
use crate::dispatch::task;
use crate::dispatch::worker::slot::WorkerSlot;

/// Picks from the LIFO slot, and of newborn actors, in a row at most.
const LIFO_STREAK: u32 = 16;
/// Every so many picks the injector comes first, so that a busy worker does not starve outsiders.
const INJECTOR_EVERY: u32 = 61;
/// Looks for work before a worker parks: about 2 µs, less than a wake-up costs the one who must send it.
const SPINS: u32 = 48;
/// How long an actor that ran empty leaves its senders alone, in spins: about a microsecond.
const LULL: u32 = 24;
/// Turns between two looks at the clock; the interval follows the measured cost of a turn within these bounds.
const CLOCK_EVERY_MAX: u32 = 64;
/// So many quick turns after a slow one turns are not timed from inside any more.
const QUICK_TURNS: u32 = 64;

thread_local! {
    static CURRENT: Cell<*const Worker> = const { Cell::new(ptr::null()) };
    static WOKE_FOREIGN: Cell<bool> = const { Cell::new(false) };
    /// Whether the waker that is called now has woken no actor yet.
    static WAKES_TASK: Cell<bool> = const { Cell::new(false) };
}

/// Why a slice ended.
enum Slice {
    /// The time is over.
    Over,
    /// A foreign task waits for the thread. `is_short`: after a few quick turns.
    Woke { is_short: bool },
    /// There is nothing to do.
    Idle,
}

/// One worker, moved into its tokio task.
pub(super) struct Worker {
    shared: Arc<Shared>,
    index: usize,
    queues: Queues,
    /// What it does now, and the next actor to run.
    worker_slot: Arc<WorkerSlot>,
    streak: Cell<u32>,
    /// Picks until the injector comes first.
    picks: Cell<u32>,
    /// Whether the last slice was one turn of an actor that an outsider had scheduled.
    served: Cell<bool>,
    /// How many turns it has begun.
    turns: Cell<usize>,
    clock_every: Cell<u32>,
    pace: Cell<Pace>,
    /// Turns that were quick since the last slow one, while turns are timed.
    quick: Cell<u32>,
}

/// Resets `CURRENT` when a slice ends, by return or by unwinding: to the worker whose handler blocks on a runtime
/// of its own, if this slice runs inside one. Notes that no turn goes on.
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
    /// The dispatcher has stopped, or the runtime is going: what is queued here goes to those who are left.
    fn drop(&mut self) {
        let claims = std::iter::from_fn(|| self.worker_slot.take().or_else(|| self.queues.pop()));
        self.shared.leave(self.index, claims);
    }
}

/// Schedules on the worker that runs on this thread, if it belongs to `dispatcher`; else gives the claim back.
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

/// Where the actor lies that is next on the worker of this thread; 0 for none, and `None` outside of workers.
#[allow(unsafe_code)]
pub(super) fn next() -> Option<usize> {
    let current = CURRENT.get();
    // SAFETY: as in `schedule_here`.
    (!current.is_null()).then(|| unsafe { &*current }.worker_slot.next())
}

/// The slice of the worker that runs on this thread.
#[allow(unsafe_code)]
pub(super) fn slice() -> Option<Duration> {
    let current = CURRENT.get();
    // SAFETY: as in `schedule_here`.
    (!current.is_null()).then(|| unsafe { &*current }.shared.slice)
}

/// Runs the actor at `address` inside the turn of another one, if it is next on the worker of this thread.
#[allow(unsafe_code)]
pub(super) fn help(address: usize) {
    let current = CURRENT.get();
    if !current.is_null() {
        // SAFETY: as in `schedule_here`: the turn that calls this ends before the worker moves or goes away.
        unsafe { &*current }.help(address);
    }
}

/// Gives the actor that is next on the worker of this thread to any worker, since the turn that goes on here may block.
#[cold]
#[allow(unsafe_code)]
pub(crate) fn leave_next() {
    let current = CURRENT.get();
    // SAFETY: as in `schedule_here`.
    let Some(worker) = (!current.is_null()).then(|| unsafe { &*current }) else {
        return;
    };
    // By an exchange, as during any turn.
    if let Some(next) = worker.worker_slot.take_shared() {
        worker.shared.inject(next);
    }
}

/// Calls a waker. If it is none of an actor's, what it wakes is a task of tokio, which should run soon.
///
/// A panic of it goes no further: whoever answers is not to fail by an asker, and may be unwinding already.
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

/// Notes that this thread woke something outside the dispatcher, which should run soon: on a worker this ends the slice after
/// the current turn.
#[inline]
pub(crate) fn woke_foreign() {
    WOKE_FOREIGN.set(true);
}

/// Whether this thread has woken something outside the dispatcher since its slice began.
#[inline]
pub(crate) fn woke_task() -> bool {
    WOKE_FOREIGN.get()
}

/// Gives the thread back to tokio, and has the task go on where there is a thread for it.
///
/// Who was woken by this task a moment ago begins on this thread, where tokio keeps it in a slot that no other thread takes
/// from. A task that wakes itself is put where the others look, behind those that wait there, while one that yields waits until
/// this thread has nothing else to do and has asked the kernel for events.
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
            // Nothing speaks for slow turns yet: the first measurement is enough.
            quick: Cell::new(QUICK_TURNS - 1),
        }
    }

    #[cfg(all(test, not(akt_loom)))]
    pub(super) fn is_stopped(&self) -> bool {
        self.shared.is_stopped()
    }

    /// The life of a worker.
    pub(super) async fn work(self) {
        let mut asleep = false;
        // Without threads, the future that the runtime blocks on would have its turn after many others only.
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
            // Around the slice and not around each turn, since there it would cost each message.
            let slice = catch(|| self.run_slice()).unwrap_or_else(|payload| {
                turn_lost(payload);
                Slice::Over
            });
            match slice {
                Slice::Idle => {
                    poll_fn(|cx| self.shared.poll_park(self.index, &mut asleep, cx)).await;
                    self.shared.rouse_watchdog();
                    if self.shared.inline_slots.has_any() {
                        // This one may find something else first, and others counted on it.
                        self.shared.notify();
                    }
                }
                // Whoever was woken may keep this thread for long, and what is left here, or comes later, would wait for that.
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
        // Outsiders come first in every slice, however long the turns are; but not in two that are over after one turn. Else
        // somebody who asks again and again from outside would be the only one who is served.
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
                // One that finds nothing at all was woken for what an asker has done itself.
                if self.turns.get() != before && !WOKE_FOREIGN.get() && self.spin() {
                    continue;
                }
                return Slice::Idle;
            };
            let turn = self.turns.get() + 1;
            self.turns.set(turn);
            worker_slot.begin(turn, runnable.address());
            let rest = runnable.run(self.pace.get());
            worker_slot.rest();
            self.follow(rest);
            if WOKE_FOREIGN.get() {
                self.served.set(outsiders_first && turn == before + 1);
                if self.clock_every.get() == 1 {
                    // Else a worker that is asked and nothing else would measure nothing, and time every turn.
                    self.adapt_since(checked);
                }
                let (turns, every) = (turn - before, self.clock_every.get());
                // With nothing left to do the worker parks instead, which is cheaper than a yield.
                return if self.is_empty() {
                    Slice::Idle
                } else {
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

    /// [`help`] by this worker. The one message that was sent is handled, since the actor was idle before.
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

    /// Sees to what is left of a claim after a turn.
    #[cfg_attr(not(debug_assertions), inline(always))]
    fn follow(&self, rest: Rest) {
        match rest {
            Rest::Released => {}
            Rest::Again(claim) => self.queues.ready.push(claim),
            Rest::Lull(claim) => self.lull(claim),
            Rest::Blocking(claim) => self.hand_over(claim),
        }
    }

    /// Puts an actor back whose senders are about as fast as it is. If it were to idle whenever it is a message
    /// ahead of them, they would have to schedule it anew for almost every message, and both sides would fight for
    /// the same cache lines. So others have their turn first; if there are none, the senders get a moment alone.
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
        self.shared.is_parallel() && !WOKE_FOREIGN.get() && self.is_empty()
    }

    /// Follows the cost of a turn, of which so many took `since_last`: the clock is looked at about every fifth of a slice.
    /// When single turns are longer than a slice, they are timed from inside.
    fn adapt_clock(&self, since_last: Duration, turns: u32) {
        let slice = self.shared.slice;
        if self.pace.get() == Pace::Timed && since_last <= slice / 4 {
            // Slow actors and quick ones may take turns: a few quick turns say nothing about the next one.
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
            // Not by halves: at that cost each further turn without a look is one too many.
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

    /// Before the thread is given back to tokio: wakes a sleeping worker if there is more here than this one will do by itself;
    /// true if one was woken. What is put into the local queue during a slice wakes nobody.
    pub(super) fn call_for_help(&self, own: usize) -> bool {
        if let Some(next) = self.worker_slot.take() {
            // Others may take it from there, should this worker not come back soon.
            self.queues.ready.push(next);
        }
        self.queues.len() > own && self.shared.notify()
    }

    fn is_empty(&self) -> bool {
        self.worker_slot.is_empty() && self.queues.is_empty() && !self.shared.has_work()
    }

    pub(super) fn push_lifo(&self, runnable: Runnable) {
        if let Some(displaced) = self.worker_slot.put(runnable) {
            self.queues.ready.push(displaced);
            self.shared.notify_from_turn();
        }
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

    /// Looks for work for a moment; true if some appeared.
    fn spin(&self) -> bool {
        for _ in 0..SPINS {
            if self.shared.has_work() {
                return true;
            }
            std::hint::spin_loop();
        }
        false
    }
}
