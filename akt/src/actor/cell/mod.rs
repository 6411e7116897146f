//! The actor cell: one allocation per actor, and the engine that runs it.
//!
//! ```text
//! Cell<A>
//! ├─ Head<P>          what references see; P is the actor's protocol
//! │  ├─ Base          what type-erased references see: state word, count, system queue, identity
//! │  └─ lane          the mailbox
//! ├─ Body             what only the owner of a turn sees: context, flags, the pending future
//! └─ state            the user's `A`, which also belongs to the owner
//! ```
//!
//! Everything before the state has the same layout for all actor types. The engine is therefore not
//! generic, and reaches the queue, the state and the handlers through the cell's `vtable`.
//!
//! Senders enter through `enqueue` and workers through `turn`. `lifecycle` starts, restarts and
//! stops the actor, `pending` holds deferred messages, requests and timers, and `deadlock` detects
//! wait cycles.
//!
//! Rarely used fields are allocated lazily, and one flag guards all slow paths of a turn, such as the call hook.
//! Messages own their data, because they can be stashed or handed off. To stay small, they carry no sender, and
//! those with a context use a boxed variant. `Terminated` holds no reference, so it does not keep a dead cell
//! allocated.
//!
//! # Soundness
//!
//! - `Base` and `Head` are shared, and contain only atomics, immutable values and the queue.
//! - `Body` and the state belong to the holder of the actor's single claim (see `queue::state` and
//!   `dispatch::runnable`). Ownership is transferred by Acquire/Release on the state word or
//!   through a run queue.
//! - A cell is freed when its reference count reaches zero. Actor references and cloned wakers each
//!   count once. A live actor also holds a reference to itself until the end of its last turn, so a
//!   claim never outlives its cell.
//! - A parked future borrows the state and the body's `ctx`. Meanwhile the engine accesses only
//!   `engine`, `pending` and `extras`, through field pointers and never through a reference to the
//!   whole body.
//! - The state is initialized exactly while `Engine::has_state` is set. The last turn drops it.

mod authorize;
pub(crate) mod current;
pub(crate) mod deadlock;
mod deliver;
#[cfg(feature = "persistence")]
mod durable;
mod enqueue;
mod future;
mod lifecycle;
mod log;
pub(crate) mod message;
mod metrics;
mod observation;
mod owned_extras;
pub(crate) mod pending;
pub(crate) mod services;
mod shared_extras;
#[cfg(feature = "cluster")]
pub(crate) mod subscribers;
mod system_queue;
#[cfg(test)]
pub(crate) mod tests;
mod turn;
pub(crate) mod vtable;
mod waker;
mod weak;

use std::any::Any;
use std::mem::MaybeUninit;
use std::ptr::NonNull;
use std::sync::Arc;
use std::sync::atomic::AtomicU64;

use crate::actor::cell::services::{HomeServices, Services};
use crate::actor::context::Ctx;
use crate::actor::event::Lifecycle;
use crate::actor::mailbox::policy::MailboxPolicy;
use crate::actor::message::{StopReason, Terminated};
use crate::actor::path::ActorPath;
use crate::actor::refs::any::AnyRef;
use crate::actor::refs::target::StopKind;
use crate::actor::traits::Actor;
use crate::base::id::{BASE36_MAX, push_base36};
use crate::base::panic::Contained;
#[cfg(not(akt_sanitize))]
use crate::base::sync::fence;
use crate::base::sync::wide::{AtomicBool, AtomicU32};
use crate::base::sync::{AtomicU8, AtomicUsize, Ordering, UnsafeCell};
use crate::dispatch::{Home, Runnable, TaskHead};
use crate::queue::{AtomicState, MpscQueue, Stack};
use crate::supervision::ChildFailure;
use lifecycle::alloc::free;
use metrics::Observer;
use owned_extras::{Due, OwnedExtras};
use shared_extras::{LazyExtras, Order};
use vtable::AnyQueue;

pub(crate) use future::Parked;
pub use future::{HookSlot, Slot, Step};
pub(crate) use lifecycle::alloc::{CellInit, abort, create};
#[cfg(feature = "cluster")]
pub(crate) use lifecycle::eviction::{EvictionOutcome, EvictionRequest, EvictionScope};
pub(crate) use lifecycle::passivation::{Idle, Leave};
pub(crate) use lifecycle::watchers::{Watcher, notify};
pub(crate) use metrics::Observation;
pub(crate) use pending::timers::{Action, Timer};
pub(crate) use pending::{Wait, Work};
pub(crate) use vtable::{CellVTable, Parts};
pub(crate) use waker::is_waker_of;
pub(crate) use weak::WeakPlace;

/// A message on the system queue.
pub(crate) enum SystemMessage {
    Stop(StopKind),
    Watch(Watcher),
    Unwatch {
        watcher: u64,
    },
    /// Handle no messages until further notice.
    Suspend,
    /// Resume after a suspension.
    Reinstate,
    /// Restart without a failure.
    Restart,
    /// Restart or stop because a sibling failed.
    Follow(Order),
    /// A child failed, is suspended, and waits for what this actor decides.
    Escalated(Contained<Arc<ChildFailure>>),
    /// The result of a request or pipe has arrived.
    Answer {
        id: u64,
        answer: Box<dyn Any + Send>,
    },
    /// An in-flight future completed, freeing capacity for another.
    Room,
    /// A request or pipe timed out.
    Late {
        id: u64,
    },
    /// Control passivation.
    Leave(Leave),
    /// Stop a grain's activation if it is idle.
    #[cfg(feature = "cluster")]
    Evict(Arc<EvictionRequest>),
    /// The grain had subscribers before this activation.
    #[cfg(feature = "cluster")]
    Subscribed,
    /// Drain a moving grain once its pipes have ended.
    #[cfg(feature = "cluster")]
    Depart,
    #[cfg(feature = "cluster")]
    InterruptPipes,
    /// An ask failed with a deadlock error, and its queued message must be discarded.
    Refused,
    /// Metrics were turned on after the actor was spawned.
    #[cfg(feature = "metrics")]
    Observe,
    /// Runs a function between two messages, to spawn a child for another node.
    #[cfg(feature = "remote")]
    Run(Box<dyn FnOnce(&mut Ctx) + Send>),
}

/// The type-erased part of a cell.
///
/// The fields that senders use for each message fill the first cache line. The owner does not write
/// to that line while handling messages, which avoids false sharing.
#[repr(C)]
pub(crate) struct Base {
    task: TaskHead,
    pub(crate) gate: AtomicState,
    refs: AtomicUsize,
    system: Stack<SystemMessage>,
    /// The capacity and policy of a non-default mailbox.
    pub(crate) bound: Option<Arc<MailboxPolicy>>,
    pub(crate) uid: u64,
    shared_extras: LazyExtras,
    parent: Option<AnyRef>,
    /// How many messages the actor has taken. Only the owner of a turn writes it.
    processed: AtomicU64,
    /// A top-level actor's slot in the system's root table.
    place: AtomicU32,
    /// The [`StopReason::code`], written before the system queue is closed.
    reason: AtomicU8,
    /// Whether the actor is suspended. Only the owning turn writes it.
    suspended: AtomicBool,
    /// The behavior state, for statistics. Only the owning turn writes it.
    state: AtomicU8,
    /// Whether the actor may be evicted when idle.
    pub(crate) evictable: bool,
}

/// Not checked under shuttle, whose atomics are larger.
#[cfg(not(akt_shuttle))]
const _: () = assert!(
    std::mem::offset_of!(Base, uid) < 64,
    "senders need one cache line"
);

/// The part of a cell that references see.
#[repr(C)]
pub(crate) struct Head<P> {
    pub(crate) base: Base,
    pub(crate) lane: MpscQueue<P>,
}

/// An actor.
#[repr(C)]
pub(crate) struct Cell<A: Actor> {
    head: Head<A::Protocol>,
    body: UnsafeCell<Body>,
    state: MaybeUninit<A>,
}

/// The offset of the body in every cell.
const BODY: usize = size_of::<Head<()>>();

/// The part of a cell that only the owning turn accesses.
struct Body {
    /// First, so that it is dropped before what it borrows.
    pending: Option<Parked>,
    ctx: Ctx,
    engine: Engine,
    extras: Option<Box<OwnedExtras>>,
}

/// Returns the cell's body. Loom checks here that one owner's access happens after the other's.
///
/// # Safety
/// `base` is the start of a live cell.
#[inline]
#[allow(unsafe_code)]
unsafe fn body_of(base: NonNull<Base>) -> *mut Body {
    // SAFETY: `create` checks the offset.
    let body = unsafe { base.byte_add(BODY) }.cast::<UnsafeCell<Body>>();
    // SAFETY: as above; this makes no reference to what is inside.
    unsafe { body.as_ref() }.with_mut(|body| body)
}

/// An actor's lifecycle phase.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Phase {
    /// The start hook has not run.
    New,
    /// The actor is visible, and its `started` hook has not completed.
    Started,
    Running,
    /// The restart hook is running on the old state.
    RestartHook,
    /// Waits for its children to end, and for the pause before a restart to pass, before fresh
    /// state is built.
    Restarting,
    /// The passivation hook is running.
    Passivating,
    /// Waits for its children to end before its stop hook runs.
    Stopping,
    /// The actor terminates as soon as its stop hook, if any, completes.
    Ended,
}

/// The progress of an actor's startup.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Start {
    /// The actor has never started.
    First,
    /// The previous state failed, or its replacement has not started yet.
    Again,
    /// The state has started and not failed since, so the stop hook must run.
    Complete,
}

/// Why an actor ends by itself.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Cause {
    Failed,
    /// It had nothing to do.
    Passivated,
}

/// The kind of handler or hook that is running.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Activity {
    Message,
    /// Loading the state of a durable actor.
    #[cfg_attr(not(feature = "persistence"), allow(dead_code))]
    Recovery,
    StartHook,
    StartedHook,
    StopHook,
    RestartHook,
    PassivateHook,
    #[cfg_attr(not(feature = "persistence"), allow(dead_code))]
    AbortHook,
    /// The state-change hook, with the index of the previous state.
    StateHook(u8),
}

/// The runtime's per-actor flags and counters.
struct Engine {
    phase: Phase,
    activity: Activity,
    /// The strongest stop that was asked for.
    stop: Option<StopKind>,
    /// The cause of a termination that was not requested.
    cause: Option<Cause>,
    has_state: bool,
    start: Start,
    /// Whether it is suspended.
    is_suspended: bool,
    /// The index of the behavior state.
    state: u8,
    /// Whether the actor has a locked mailbox.
    has_locked_mailbox: bool,
    /// Whether the message that is handled carries a context.
    has_context: bool,
    /// Whether to take the slow path before the next message, such as for a stop or suspension.
    needs_attention: bool,
    /// Whether the children were told to stop in this phase.
    has_stopped_children: bool,
    /// Whether to check for passivation when the mailbox is empty.
    may_passivate: bool,
    /// Whether each message must be inspected, for metrics or to find a refused one.
    is_observed: bool,
    /// Messages taken from a bounded mailbox whose permits are not given back yet.
    taken: u8,
    /// The number of permits released at once, or 0 if unbounded. Cached here to avoid reading the
    /// senders' cache line.
    batch: u8,
}

impl Engine {
    /// Marks the state as no longer started.
    fn mark_not_started(&mut self) {
        if self.start == Start::Complete {
            self.start = Start::Again;
        }
    }
}

/// Bounds the cell's overhead, so that a cell with a two-word state takes 192 bytes. Not checked
/// under loom and shuttle, whose atomics are larger.
#[cfg(not(any(akt_loom, akt_shuttle)))]
const _: () = assert!(
    BODY + size_of::<Body>() <= 176,
    "a million idle actors are 192 MB"
);

#[allow(unsafe_code)]
impl Base {
    /// Schedules the actor.
    ///
    /// # Safety
    /// `base` is the start of a cell. The caller holds a counted reference until this returns, and
    /// has won the right to schedule from the state word.
    #[inline]
    pub(crate) unsafe fn schedule(base: NonNull<Self>) {
        // SAFETY: as the caller promises, it has the one claim; the base is the start of its cell.
        let claim = unsafe { Runnable::claim(base.cast()) };
        // SAFETY: as the caller promises, the cell lives until this returns.
        unsafe { claim.schedule() };
    }

    /// Wakes the actor to read its system queue and poll its pending future.
    ///
    /// # Safety
    /// `base` is the start of a cell that lives until this returns.
    pub(crate) unsafe fn wake(base: NonNull<Self>) {
        // SAFETY: guaranteed by the caller.
        if unsafe { base.as_ref() }.gate.notify() {
            // SAFETY: `notify` granted the right to schedule.
            unsafe { Self::schedule(base) };
        }
    }

    /// Sends a system message; gives it back if the actor has ended.
    ///
    /// # Safety
    /// `base` is the start of a cell that lives until this returns.
    pub(crate) unsafe fn system(
        base: NonNull<Self>,
        message: SystemMessage,
    ) -> Result<(), SystemMessage> {
        // SAFETY: guaranteed by the caller.
        unsafe { base.as_ref() }.system.push(message)?;
        // SAFETY: guaranteed by the caller.
        unsafe { Self::wake(base) };
        Ok(())
    }

    /// Returns the actor's path, computing it if it is not stored.
    pub(crate) fn path(&self) -> ActorPath {
        if let Some(path) = self.named() {
            return path.clone();
        }
        // Iterate, because recursing through a deep tree could overflow the stack.
        let mut nameless = vec![self.uid];
        let mut above = &self.parent;
        let named = loop {
            let Some(parent) = above else {
                break ActorPath::USER;
            };
            if let Some(path) = parent.base().named() {
                break path.as_str();
            }
            nameless.push(parent.base().uid);
            above = &parent.base().parent;
        };
        let mut path = String::with_capacity(named.len() + nameless.len() * (BASE36_MAX + 2));
        path.push_str(named);
        for uid in nameless.iter().rev() {
            path.push_str("/$");
            push_base36(&mut path, *uid);
        }
        ActorPath::new(path)
    }

    /// Returns the actor's dispatcher and system binding.
    #[inline]
    pub(crate) fn home(&self) -> &Arc<Home> {
        &self.task.home
    }

    /// The system of the actor.
    pub(crate) fn services(&self) -> &dyn Services {
        HomeServices::of(&self.task.home)
    }

    /// Returns the cell's type-erased operations.
    #[inline]
    pub(crate) fn vtable(&self) -> &'static CellVTable {
        // SAFETY: `create` derived the pointer from a whole `&'static CellVTable`.
        unsafe { self.task.vtable.cast::<CellVTable>().as_ref() }
    }

    /// How many messages the actor has taken.
    #[inline]
    pub(crate) fn processed(&self) -> u64 {
        self.processed.load(Ordering::Relaxed)
    }

    /// Whether the actor is suspended.
    pub(crate) fn is_suspended(&self) -> bool {
        self.suspended.load(Ordering::Acquire)
    }

    /// Builds the termination notice for watchers.
    pub(crate) fn terminated(&self) -> Terminated {
        let reason = StopReason::from_code(self.reason.load(Ordering::Relaxed));
        Terminated::new(self.path(), self.uid, reason, self.ended_by())
    }

    /// Publishes a lifecycle event, building it only if there are subscribers.
    pub(crate) fn event(&self, make: impl FnOnce(ActorPath, u64) -> Lifecycle) {
        let services = self.services();
        if services.observes_lifecycle() {
            services.lifecycle(make(self.path(), self.uid));
        }
    }

    /// Remembers where the system keeps this top-level actor.
    pub(crate) fn set_place(&self, place: u32) {
        self.place.store(place, Ordering::Relaxed);
    }

    fn place(&self) -> u32 {
        self.place.load(Ordering::Relaxed)
    }

    pub(crate) fn retain(&self) {
        // An overflow would need more references than there are bytes of memory.
        self.refs.fetch_add(1, Ordering::Relaxed);
    }

    /// Releases one reference.
    ///
    /// # Safety
    /// The caller owns a count and does not use the cell again.
    pub(crate) unsafe fn release(base: NonNull<Self>) {
        let mut next = Some(base);
        // Freeing a cell releases its parent reference. Iterate, because recursing through a deep
        // tree could overflow the stack.
        while let Some(base) = next {
            // SAFETY: the caller's count, or the child's, keeps the cell alive until the
            // subtraction.
            let refs = &unsafe { base.as_ref() }.refs;
            if refs.fetch_sub(1, Ordering::Release) != 1 {
                return;
            }
            // ThreadSanitizer does not support fences, so use an equivalent load.
            #[cfg(akt_sanitize)]
            refs.load(Ordering::Acquire);
            #[cfg(not(akt_sanitize))]
            fence(Ordering::Acquire);
            // SAFETY: the count is zero.
            next = unsafe { free(base) };
        }
    }

    /// Returns the lock-free mailbox queue.
    ///
    /// # Safety
    /// `base` is the start of a cell that lives for `'a`.
    #[inline]
    unsafe fn queue<'a>(base: NonNull<Self>) -> &'a dyn AnyQueue {
        // SAFETY: guaranteed by the caller.
        let queue = unsafe { base.as_ref() }.vtable().queue;
        // SAFETY: the vtable fits the cell.
        let queue = unsafe { queue(base) };
        // SAFETY: the queue is shared, and lives as long as the cell.
        unsafe { queue.as_ref() }
    }
}
