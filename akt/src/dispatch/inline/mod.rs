//! An asker that runs the one it asks.
//!
//! Who asks an idle actor has nothing else to do until the answer is there, and is on a thread of the runtime. To queue the
//! actor, wake a worker, fall asleep and be woken costs ten times as much as most handlers do. So the claim on an actor that
//! was scheduled by an ask is *lent* to the asker: when that looks for its answer for the first time and the claim still lies
//! where it was put, the asker runs the actor's turn there and then, and finds its answer.
//!
//! ```text
//!                        ask sent                    first look for the answer
//!   outside of workers   into the hand of the thread ─▶ still there? run it : wait
//!   in a handler         into the seat of the worker ─▶ still next?  run it : wait
//! ```
//!
//! Whoever asks and does not look, since it asks others first or does something else, keeps nobody waiting: a slot_index is a
//! queue with room for one, from which any worker takes, and one more ask on the same thread sends the earlier actor to the
//! others. So what would run side by side still does.
//!
//! Whether to lend is the business of who asks: it knows whose answers come quickly. Handlers have a right to the runtime of
//! their system, and to a thread of it. So only threads on which a worker of the system has run have a slot_index, and the actor is run
//! only if the one who looks is a task of that runtime, or an actor that is run by its own waker: not on a runtime inside of a
//! handler, say. And a system that has one worker has asked for one thread.
//!
//! # No lost wake-up
//!
//! To put a claim into a slot_index and wake a worker each time would cost as much as is saved. One that was woken and has not
//! looked for work yet is enough, most often, since it looks into the inline_slots as well: see
//! [`IdleWorkers::notify_unless_coming`]. It may be kept on its way, by a task that computes on its thread; so the watchdog, without
//! which nothing is lent, gives the workers what it sees in a slot_index twice.
//!
//! # Soundness
//!
//! A slot_index holds one raw claim, and every access but a look whether there is one is an exchange: who gets it out owns it.
//!
//! [`IdleWorkers::notify_unless_coming`]: crate::dispatch::worker::idle::IdleWorkers::notify_unless_coming

pub(super) mod stack;

use std::cell::{Cell, RefCell};
use std::rc::Rc;
use std::sync::Arc;
use std::sync::atomic::AtomicUsize;
use std::task::Waker;
use std::time::{Duration, Instant};

use super::worker;
use crate::base::limits::SLICE;
use crate::base::sync::{AtomicUsize as Bits, Ordering};
use crate::dispatch::pool::{Handle, Shared};
use crate::dispatch::run_queue::Queues;
use crate::dispatch::run_queue::injector::{LocalInjector, Place};
use crate::dispatch::runnable::{Pace, Rest, Runnable};
use crate::dispatch::task::{self, TaskId};
use crate::dispatch::worker::slot::WorkerSlot;

/// InlineSlots of a dispatcher, at most: one bit each.
const INLINE_SLOTS: usize = usize::BITS as usize;
/// Askers that run each other, one inside the other.
const DEPTH: u32 = 4;
/// What these may have used of the stack when one more begins: threads of tokio have 2 MB, of which most are left for it.
const STACK: usize = 256 << 10;
/// What must be left of it then, whatever the size of the thread's stack.
const ROOM: usize = 1 << 20;

/// Where the wakers of tokio's tasks have their functions, once a worker has seen that: nothing else has them there. An atomic
/// of `std`, since it outlives a run of shuttle.
static TASKS: AtomicUsize = AtomicUsize::new(0);

/// The inline_slots of all threads on which workers of one dispatcher run, and their [local_injectors](crate::dispatch::run_queue::injector). The worker_slot of a worker has just
/// what a slot_index needs: the next actor, and the turn that goes on.
pub(super) struct InlineSlots {
    worker_slots: Box<[WorkerSlot]>,
    local_injectors: Box<[Place]>,
    /// Which of them belong to a thread.
    owned: Bits,
}

impl InlineSlots {
    /// For so many workers: tokio puts other threads in the place of those that block.
    pub(super) fn new(workers: usize) -> Self {
        let count = if workers > 1 {
            (2 * workers).min(INLINE_SLOTS)
        } else {
            0
        };
        Self {
            worker_slots: (0..count).map(|_| WorkerSlot::new()).collect(),
            local_injectors: (0..count).map(|_| Place::new()).collect(),
            owned: Bits::new(0),
        }
    }

    pub(super) fn worker_slots(&self) -> &[WorkerSlot] {
        &self.worker_slots
    }

    /// A claim from any slot_index.
    pub(super) fn take(&self) -> Option<Runnable> {
        self.worker_slots.iter().find_map(WorkerSlot::take_shared)
    }

    /// Whether there is a claim in a slot_index.
    pub(super) fn has_any(&self) -> bool {
        self.worker_slots
            .iter()
            .any(|worker_slot| !worker_slot.is_empty())
    }

    /// The local_injectors that may hold something, from one of them on.
    fn local_injectors(&self, first: usize) -> impl Iterator<Item = &Place> {
        // Whoever gives up a slot_index has emptied its local_injector.
        let owned = self.owned.load(Ordering::Relaxed);
        let count = self.local_injectors.len();
        let numbers = (0..count).map(move |number| (first + number) % count);
        let owned = numbers.filter(move |number| owned & 1 << number != 0);
        owned.filter_map(|number| self.local_injectors.get(number))
    }

    /// Whether there is a claim in a local_injector.
    pub(super) fn has_laid(&self) -> bool {
        self.local_injectors(0)
            .any(|local_injector| !local_injector.is_empty())
    }

    /// A claim from any local_injector.
    pub(super) fn take_laid(&self) -> Option<Runnable> {
        self.local_injectors(0).find_map(Place::steal)
    }

    /// A claim for a worker from the local_injector of this thread or, if `first` says so, of another one; then from the rest. Some of
    /// what lies beside it goes to the worker's queues.
    pub(super) fn take_many_laid(&self, first: Option<usize>, to: &Queues) -> Option<Runnable> {
        let own = || HOME.try_with(|home| home.borrow().as_ref().map(|home| home.slot_index));
        let first = first.or_else(|| own().ok().flatten()).unwrap_or_default();
        self.local_injectors(first)
            .find_map(|local_injector| local_injector.steal_half(to))
    }

    /// A slot_index that no thread has. What the one before did with it has happened before.
    pub(super) fn own(&self) -> Option<usize> {
        let mut owned = self.owned.load(Ordering::Relaxed);
        loop {
            let free = owned.trailing_ones() as usize;
            if free >= self.worker_slots.len() {
                return None;
            }
            let more = owned | 1 << free;
            match self
                .owned
                .compare_exchange(owned, more, Ordering::AcqRel, Ordering::Relaxed)
            {
                Ok(_) => return Some(free),
                Err(now) => owned = now,
            }
        }
    }

    /// Gives up a slot_index that this thread has.
    pub(super) fn disown(&self, slot_index: usize) {
        self.owned.fetch_and(!(1 << slot_index), Ordering::AcqRel);
    }
}

/// Where a thread is at home: the dispatcher whose worker ran there last, and its slot_index there.
pub(super) struct Home {
    shared: Arc<Shared>,
    slot_index: usize,
    /// Until the thread leaves.
    pub(super) local_injector: Option<LocalInjector>,
    /// A task that is known to be one of the same runtime.
    task: Cell<Option<TaskId>>,
}

impl Home {
    /// Takes a slot_index that no thread has, and its local_injector; `None` if there is none.
    pub(super) fn new(shared: &Arc<Shared>) -> Option<Self> {
        let slot_index = shared.inline_slots.own()?;
        Some(Self {
            shared: Arc::clone(shared),
            slot_index,
            local_injector: shared
                .inline_slots
                .local_injectors
                .get(slot_index)
                .and_then(Place::borrow),
            task: Cell::new(None),
        })
    }

    fn worker_slot(&self) -> Option<&WorkerSlot> {
        self.shared.inline_slots.worker_slots.get(self.slot_index)
    }

    /// Whether what is polled with this waker is a task of the runtime.
    fn is_polling(&self, waker: &Waker) -> bool {
        let functions = std::ptr::from_ref(waker.vtable()).addr();
        if functions != TASKS.load(Ordering::Relaxed) {
            return false;
        }
        let task = task::current();
        if task.is_some() && task == self.task.get() {
            return true;
        }
        let runtime = self.shared.runtime.get();
        let is_ours = runtime.is_some_and(task::Runtime::is_current);
        if is_ours {
            self.task.set(task);
        }
        is_ours
    }
}

impl Drop for Home {
    fn drop(&mut self) {
        if let Some(left) = self.worker_slot().and_then(WorkerSlot::take_shared) {
            self.shared.give_back(left);
        }
        if let Some(local_injector) = self.local_injector.take() {
            while let Some(left) = local_injector.take() {
                self.shared.give_back(left);
            }
            if let Some(place) = self
                .shared
                .inline_slots
                .local_injectors
                .get(self.slot_index)
            {
                place.give_back(local_injector);
            }
        }
        self.shared.inline_slots.disown(self.slot_index);
    }
}

thread_local! {
    static HOME: RefCell<Option<Rc<Home>>> = const { RefCell::new(None) };
    /// Whether what is scheduled on this thread now is scheduled by an ask that may run it.
    static LENDS: Cell<bool> = const { Cell::new(false) };
    /// The actor that was put into the slot_index of this thread last: for comparing.
    static LENT: Cell<usize> = const { Cell::new(0) };
    static DEPTHS: Cell<u32> = const { Cell::new(0) };
    /// Where the stack was when a worker ran here last.
    static BOTTOM: Cell<usize> = const { Cell::new(0) };
    /// Turns that were begun in the slot_index of this thread.
    static BEGUN: Cell<usize> = const { Cell::new(0) };
    /// Since when askers run actors here, as far as is known, without a worker having run in between.
    static SINCE: Cell<Option<Instant>> = const { Cell::new(None) };
    /// Whether that is for too long.
    static IS_LONG: Cell<bool> = const { Cell::new(false) };
}

fn home() -> Option<Rc<Home>> {
    // A thread that is ending has none.
    HOME.try_with(|home| home.borrow().clone()).ok().flatten()
}

/// Notes what the wakers of tasks look like, of which this is one.
pub(super) fn know_task(waker: &Waker) {
    TASKS.store(std::ptr::from_ref(waker.vtable()).addr(), Ordering::Relaxed);
}

/// Notes that a worker of this dispatcher runs here.
#[inline]
pub(super) fn settle(shared: &Arc<Shared>) {
    SINCE.set(None);
    BOTTOM.set(std::ptr::from_ref(&shared).addr());
    let is_new = HOME.try_with(|home| match home.borrow().as_ref() {
        Some(home) => !Arc::ptr_eq(&home.shared, shared),
        None => shared.has_threads(),
    });
    if is_new == Ok(true) {
        move_to(shared);
    }
}

#[cold]
fn move_to(shared: &Arc<Shared>) {
    let home = shared.has_threads().then(|| Home::new(shared));
    stay(home.flatten());
}

/// Makes this the home of the thread.
pub(super) fn stay(home: Option<Home>) {
    let next = home.map(Rc::new);
    // What is left behind there may run actors, which look at this.
    let before = HOME.try_with(|home| home.replace(next));
    drop(before);
}

/// An actor that was lent to an asker.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct InlineTicket(usize);

impl InlineTicket {
    /// Whether it is the one that lies there.
    #[inline]
    pub(crate) fn is_at(self, address: usize) -> bool {
        self.0 == address
    }
}

/// Sends something by which one actor may be scheduled, and says whom the sender may [run](help) if so.
pub(crate) fn lend<R>(send: impl FnOnce() -> R) -> (R, Option<InlineTicket>) {
    struct Reset;
    impl Drop for Reset {
        fn drop(&mut self) {
            LENDS.set(false);
        }
    }
    if let Some(before) = worker::next() {
        let sent = send();
        let lent = worker::next().filter(|next| *next != 0 && *next != before);
        return (sent, lent.map(InlineTicket));
    }
    LENT.set(0);
    LENDS.set(true);
    let reset = Reset;
    let sent = send();
    drop(reset);
    let lent = LENT.get();
    (sent, (lent != 0).then_some(InlineTicket(lent)))
}

/// Takes a claim that is scheduled outside of workers into the slot_index of this thread, if an ask wants that. Else gives it back.
#[inline]
pub(super) fn take_in(dispatcher: &Handle, claim: Runnable) -> Result<(), Runnable> {
    if LENDS.replace(false) {
        put(dispatcher, claim)
    } else {
        Err(claim)
    }
}

fn put(dispatcher: &Handle, claim: Runnable) -> Result<(), Runnable> {
    let Some(home) = home().filter(|home| Arc::ptr_eq(&home.shared, &dispatcher.0)) else {
        return Err(claim);
    };
    let Some(worker_slot) = home.worker_slot().filter(|_| home.shared.is_watched()) else {
        return Err(claim);
    };
    LENT.set(claim.address());
    if let Some(earlier) = worker_slot.put_shared(claim) {
        home.shared.give_back(earlier);
    }
    home.shared.rouse_watchdog();
    home.shared.idle_workers.notify_unless_coming();
    Ok(())
}

/// Lays a claim that is scheduled outside of workers on the local_injector of this thread. Else gives it back.
pub(super) fn lay(dispatcher: &Handle, claim: Runnable) -> Result<(), Runnable> {
    let mut claim = Some(claim);
    // A thread that is ending has none.
    let _ = HOME.try_with(|home| {
        let home = home.borrow();
        let home = home.as_ref();
        let ours = home.filter(|home| Arc::ptr_eq(&home.shared, &dispatcher.0));
        if let Some(local_injector) = ours.and_then(|home| home.local_injector.as_ref()) {
            claim
                .take()
                .into_iter()
                .for_each(|claim| local_injector.lay(claim));
        }
    });
    if let Some(claim) = claim {
        return Err(claim);
    }
    dispatcher.0.notify();
    dispatcher.0.rouse_watchdog();
    Ok(())
}

/// How long others may wait for this thread.
pub(crate) fn slice() -> Duration {
    let own = worker::slice().or_else(|| Some(home()?.shared.slice));
    own.unwrap_or(SLICE)
}

/// Notes that an asker runs an actor now: to be said now and then, since the time costs as much as a quick answer.
pub(crate) fn note(now: Instant) {
    match SINCE.get() {
        None => SINCE.set(Some(now)),
        Some(since) if now - since >= slice() => {
            SINCE.set(None);
            IS_LONG.set(true);
        }
        Some(_) => {}
    }
}

/// Whether the asker on this thread has to give way, since there was asked again and again for as long as a slice: said once.
#[inline]
pub(crate) fn has_to_yield() -> bool {
    IS_LONG.get() && IS_LONG.replace(false)
}

/// Runs the actor that was lent, unless somebody else does. `poller`: the waker of the task that looks for its answer, if that is
/// no actor.
pub(crate) fn help(lent: InlineTicket, poller: Option<&Waker>) {
    struct Deeper(u32);
    impl Drop for Deeper {
        fn drop(&mut self) {
            DEPTHS.set(self.0);
        }
    }
    let depth = DEPTHS.get();
    let used = BOTTOM.get().abs_diff(std::ptr::from_ref(&depth).addr());
    if depth == DEPTH || used > STACK || stack::left() < ROOM {
        return let_go(lent);
    }
    let _deeper = Deeper(depth);
    DEPTHS.set(depth + 1);
    if worker::next().is_some() {
        return worker::help(lent.0);
    }
    let Some(home) = home() else { return };
    let Some(worker_slot) = home.worker_slot() else {
        return;
    };
    let Some(claim) = worker_slot.take_back(lent.0) else {
        return;
    };
    if poller.is_none_or(|waker| home.is_polling(waker)) {
        home.run(worker_slot, claim);
    } else {
        home.shared.give_back(claim);
    }
}

/// Lets others run the actor that was lent.
pub(crate) fn let_go(lent: InlineTicket) {
    if let Some(home) = home()
        && let Some(claim) = home
            .worker_slot()
            .and_then(|worker_slot| worker_slot.take_back(lent.0))
    {
        home.shared.give_back(claim);
    }
}

impl Home {
    /// Runs the actor on this thread, which is no worker's now: the one message that was sent, since it was idle before. What
    /// others have sent as well is for the workers.
    fn run(&self, worker_slot: &WorkerSlot, claim: Runnable) {
        let turn = BEGUN.get() + 1;
        BEGUN.set(turn);
        let (outer, actor) = worker_slot.now();
        worker_slot.begin(turn, claim.address());
        let rest = claim.run_guarded(Pace::Messages(1));
        if outer == 0 {
            worker_slot.rest();
        } else {
            worker_slot.begin(outer, actor);
        }
        match rest {
            Rest::Released => {}
            Rest::Again(claim) | Rest::Lull(claim) | Rest::Blocking(claim) => {
                self.shared.give_back(claim);
            }
        }
    }
}
