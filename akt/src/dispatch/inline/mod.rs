//! Inline execution: a caller runs the actor that it asks.
//!
//! A caller that asks an idle actor has nothing to do until the reply arrives. Queuing the actor,
//! waking a worker, sleeping and being woken costs several times as much as a short handler. An ask
//! to a `#[handler(inline)]` therefore leaves the actor's claim in a slot. If it is still there when
//! the caller first polls for the reply, the caller runs the turn itself.
//!
//! ```text
//!                        ask sent                    first poll of the reply
//!   outside of workers   to the thread's inline slot ─▶ still there? run it : wait
//!   in a handler         to the worker's LIFO slot   ─▶ still next?  run it : wait
//! ```
//!
//! A caller that does not poll does not stall the actor. Any worker can steal from an inline slot,
//! and the next ask on the thread moves the previous claim to the injector, so concurrent asks
//! still run in parallel.
//!
//! Handlers must run on a thread of their system's runtime, so only threads that have run one of
//! its workers get an inline slot. The poller must also be a task of that runtime or an actor polled
//! with its own waker, which excludes a runtime nested in a handler. A system with one worker is
//! meant to use one thread, and has no inline slots.
//!
//! # No lost wake-up
//!
//! Waking a worker for every claim would cancel out the savings. A worker that has been woken but
//! has not searched yet is usually enough, since it also checks the inline slots; see
//! [`IdleWorkers::notify_unless_coming`]. A busy task on its thread can delay that worker, so the
//! watchdog injects any claim that it sees in a slot twice. Inline slots are not used without a
//! watchdog.
//!
//! # Soundness
//!
//! An inline slot holds one raw claim. Every modification is an atomic exchange, and the thread
//! that removes the claim owns it.
//!
//! [`IdleWorkers::notify_unless_coming`]: super::worker::idle::IdleWorkers::notify_unless_coming

pub(super) mod stack;

use std::cell::{Cell, RefCell};
use std::rc::Rc;
use std::sync::Arc;
use std::sync::atomic::AtomicUsize;
use std::task::Waker;

use super::worker;
use crate::base::sync::{AtomicUsize as Bits, Ordering};
use crate::dispatch::pool::{Handle, Shared};
use crate::dispatch::run_queue::Queues;
use crate::dispatch::run_queue::injector::{LocalInjector, Place};
use crate::dispatch::runnable::{Pace, Rest, Runnable};
use crate::dispatch::task::{self, TaskId};
use crate::dispatch::worker::slot::WorkerSlot;

/// The maximum number of inline slots per dispatcher: one for each bit of the mask.
const INLINE_SLOTS: usize = usize::BITS as usize;
/// The maximum nesting depth of inline turns.
const DEPTH: u32 = 4;
/// The maximum stack usage at which an inline turn can start. Leaves it most of tokio's 2 MB.
const STACK: usize = 256 << 10;
/// The free stack that an inline turn requires, regardless of the stack size.
const MIN_FREE_STACK: usize = 1 << 20;

/// The vtable address that identifies tokio's task wakers, once a worker has recorded it. This is a
/// `std` atomic because it outlives a shuttle run.
static TASKS: AtomicUsize = AtomicUsize::new(0);

/// The inline slots and [local injectors](crate::dispatch::run_queue::injector) of a dispatcher's
/// threads. An inline slot is a `WorkerSlot`, since it also tracks a next actor and a current turn.
pub(super) struct InlineSlots {
    worker_slots: Box<[WorkerSlot]>,
    local_injectors: Box<[Place]>,
    /// A bit mask of the slots that threads own.
    owned: Bits,
}

impl InlineSlots {
    /// Creates more slots than workers, because tokio replaces threads that block.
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

    /// Takes a claim from any inline slot.
    pub(super) fn take(&self) -> Option<Runnable> {
        self.worker_slots.iter().find_map(WorkerSlot::take_shared)
    }

    /// Returns `true` if any inline slot holds a claim.
    pub(super) fn has_any(&self) -> bool {
        self.worker_slots
            .iter()
            .any(|worker_slot| !worker_slot.is_empty())
    }

    /// Iterates over the local injectors in use, starting at `first`.
    fn local_injectors(&self, first: usize) -> impl Iterator<Item = &Place> {
        // A thread drains its local injector before it releases its slot.
        let owned = self.owned.load(Ordering::Relaxed);
        let first = if first < self.local_injectors.len() {
            first
        } else {
            first % self.local_injectors.len().max(1)
        };
        let later = owned >> first << first;
        let numbers = bits(later).chain(bits(owned ^ later));
        numbers.filter_map(|number| self.local_injectors.get(number))
    }

    /// Returns `true` if any local injector holds a claim.
    #[inline]
    pub(super) fn has_laid(&self) -> bool {
        bits(self.owned.load(Ordering::Relaxed))
            .filter_map(|number| self.local_injectors.get(number))
            .any(|local_injector| !local_injector.is_empty())
    }

    /// Takes a claim from any local injector.
    pub(super) fn take_laid(&self) -> Option<Runnable> {
        self.local_injectors(0).find_map(Place::steal)
    }

    /// Takes a claim from a local injector and moves a batch of others to `to`. The search starts
    /// at `first`, or by default at this thread's injector.
    pub(super) fn take_many_laid(&self, first: Option<usize>, to: &Queues) -> Option<Runnable> {
        let (own, single) = HOME
            .try_with(|home| {
                let home = home.borrow();
                let home = home
                    .as_ref()
                    .filter(|home| std::ptr::eq(&home.shared.inline_slots, self))?;
                let single = home.local_injector.as_ref().filter(|_| first.is_none());
                Some((home.slot_index, single.and_then(LocalInjector::take_single)))
            })
            .ok()
            .flatten()
            .unwrap_or_default();
        single.or_else(|| {
            self.local_injectors(first.unwrap_or(own))
                .find_map(|local_injector| local_injector.steal_half(to))
        })
    }

    /// Acquires a free slot, synchronizing with its previous owner.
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

    /// Releases a slot that this thread owns.
    pub(super) fn disown(&self, slot_index: usize) {
        self.owned.fetch_and(!(1 << slot_index), Ordering::AcqRel);
    }
}

/// Returns the positions of the bits that are set.
fn bits(mut mask: usize) -> impl Iterator<Item = usize> {
    std::iter::from_fn(move || {
        let lowest = (mask != 0).then(|| mask.trailing_zeros() as usize);
        mask &= mask.wrapping_sub(1);
        lowest
    })
}

/// A thread's registration with the dispatcher whose worker last ran on it.
pub(super) struct Home {
    shared: Arc<Shared>,
    slot_index: usize,
    /// `Some` until the registration is dropped.
    pub(super) local_injector: Option<LocalInjector>,
    /// Caches a task that is known to belong to the dispatcher's runtime.
    task: Cell<Option<TaskId>>,
}

impl Home {
    /// Acquires a free slot and its local injector, if there is one.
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

    /// Returns `true` if `waker` belongs to a task of the dispatcher's runtime.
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

#[cfg(not(akt_loom))]
thread_local! {
    static HOME: RefCell<Option<Rc<Home>>> = const { RefCell::new(None) };
}

// Loom runs all threads of a model on one real thread.
#[cfg(akt_loom)]
loom::thread_local! {
    static HOME: RefCell<Option<Rc<Home>>> = RefCell::new(None);
}

thread_local! {
    /// Whether this thread is sending an ask that may run inline.
    static LENDS: Cell<bool> = const { Cell::new(false) };
    /// The address of the actor last put in this thread's slot. Used only for comparison.
    static LENT: Cell<usize> = const { Cell::new(0) };
    static DEPTHS: Cell<u32> = const { Cell::new(0) };
    /// The stack position when a worker last ran on this thread.
    static BOTTOM: Cell<usize> = const { Cell::new(0) };
    /// The number of turns started from this thread's slot.
    static BEGUN: Cell<usize> = const { Cell::new(0) };
}

fn home() -> Option<Rc<Home>> {
    // An exiting thread has no registration.
    HOME.try_with(|home| home.borrow().clone()).ok().flatten()
}

/// Records the vtable of a tokio task's waker.
pub(super) fn know_task(waker: &Waker) {
    TASKS.store(std::ptr::from_ref(waker.vtable()).addr(), Ordering::Relaxed);
}

/// Records that a worker of this dispatcher is running on this thread.
#[inline]
pub(super) fn settle(shared: &Arc<Shared>) {
    BOTTOM.set(std::ptr::from_ref(&shared).addr());
    let is_new = HOME.try_with(|home| match home.borrow().as_ref() {
        Some(home) => !Arc::ptr_eq(&home.shared, shared),
        None => shared.has_threads(),
    });
    if is_new.unwrap_or(false) {
        move_to(shared);
    }
}

#[cold]
fn move_to(shared: &Arc<Shared>) {
    let home = shared.has_threads().then(|| Home::new(shared));
    stay(home.flatten());
}

/// Replaces this thread's registration.
pub(super) fn stay(home: Option<Home>) {
    let next = home.map(Rc::new);
    // Dropping the old registration can run actors, which access `HOME`.
    let before = HOME.try_with(|home| home.replace(next));
    drop(before);
}

/// Identifies an actor that the caller may run inline.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct InlineTicket(usize);

impl InlineTicket {
    /// Returns `true` if the ticket is for the actor at `address`.
    #[inline]
    pub(crate) fn is_at(self, address: usize) -> bool {
        self.0 == address
    }
}

/// The actor in the LIFO slot of the current worker, at the time of a check.
#[derive(Clone, Copy)]
pub(crate) struct NextActor(usize);

impl NextActor {
    /// Returns `None` outside a worker.
    #[inline]
    pub(crate) fn check() -> Option<Self> {
        worker::next().map(Self)
    }

    /// Returns a ticket if another actor has been scheduled to run next since the check.
    #[inline]
    pub(crate) fn replacement(self) -> Option<InlineTicket> {
        let next = worker::next().filter(|next| *next != 0 && *next != self.0);
        next.map(InlineTicket)
    }
}

/// Lasts for one send, and finds out whether that schedules an actor.
pub(crate) struct TicketWatch {
    /// `None` outside a worker, where the actor goes to this thread's inline slot.
    before: Option<NextActor>,
}

impl TicketWatch {
    #[inline]
    pub(crate) fn begin() -> Self {
        let before = NextActor::check();
        if before.is_none() {
            LENT.set(0);
            LENDS.set(true);
        }
        Self { before }
    }

    /// Returns a ticket to [run](help) the scheduled actor inline.
    #[inline]
    pub(crate) fn end(self) -> Option<InlineTicket> {
        if let Some(before) = self.before {
            return before.replacement();
        }
        let ticket = LENT.get();
        (ticket != 0).then_some(InlineTicket(ticket))
    }
}

impl Drop for TicketWatch {
    #[inline]
    fn drop(&mut self) {
        if self.before.is_none() {
            LENDS.set(false);
        }
    }
}

/// Puts a claim scheduled outside a worker in this thread's inline slot if an ask requested that.
/// Otherwise returns the claim.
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

/// Pushes a claim scheduled outside a worker to this thread's local injector, or returns it if
/// there is none.
pub(super) fn lay(dispatcher: &Handle, claim: Runnable) -> Result<(), Runnable> {
    let mut claim = Some(claim);
    // An exiting thread has no registration.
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

/// Runs the ticket's actor inline, unless another thread has taken it. `poller` is the calling
/// task's waker, or `None` if the caller is an actor.
pub(crate) fn help(ticket: InlineTicket, poller: Option<&Waker>) {
    struct Deeper(u32);
    impl Drop for Deeper {
        fn drop(&mut self) {
            DEPTHS.set(self.0);
        }
    }
    let depth = DEPTHS.get();
    let used = BOTTOM.get().abs_diff(std::ptr::from_ref(&depth).addr());
    if depth == DEPTH || used > STACK || stack::left() < MIN_FREE_STACK {
        return release_ticket(ticket);
    }
    let _deeper = Deeper(depth);
    DEPTHS.set(depth + 1);
    if worker::next().is_some() {
        return worker::help(ticket.0);
    }
    let Some(home) = home() else { return };
    let Some(worker_slot) = home.worker_slot() else {
        return;
    };
    let Some(claim) = worker_slot.take_back(ticket.0) else {
        return;
    };
    if poller.is_none_or(|waker| home.is_polling(waker)) {
        home.run(worker_slot, claim);
    } else {
        home.shared.give_back(claim);
    }
}

/// Hands the ticket's actor to the workers.
pub(crate) fn release_ticket(ticket: InlineTicket) {
    if let Some(home) = home()
        && let Some(claim) = home
            .worker_slot()
            .and_then(|worker_slot| worker_slot.take_back(ticket.0))
    {
        home.shared.give_back(claim);
    }
}

impl Home {
    /// Runs the actor outside a worker for one message. The actor was idle, so that message is the
    /// caller's. Any others are left to the workers.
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
