//! Cell allocation and deallocation.
//!
//! # Soundness
//!
//! - Every cell pointer is a copy of the one that [`create`] gets from the pool, with provenance
//!   over the whole allocation. Casts from `Base` to `Cell<A>` rely on none being derived from a
//!   `&Base`.
//! - The context receives the cell's address early, but does not dereference it until the cell is
//!   initialized.
//! - [`abort`] may access the body outside a turn because the cell is in no run queue and the
//!   caller holds every reference. It then runs the actor's only turn.
//! - [`free`] is called once, by the thread that brings the reference count to zero; the count
//!   never rises again. It first clears the address seen by weak references, under their lock. The
//!   cell may still hold a user's error whose destructor panics. That panic is caught, so the
//!   memory and the parent reference are each released exactly once.

use std::alloc::Layout;
use std::any::Any;
use std::ptr::NonNull;
use std::sync::Arc;
use std::sync::atomic::AtomicU64;

use crate::actor::cell::services::Handoff;
use crate::actor::cell::{
    Activity, Base, Body, Cell, CellVTable, Engine, Head, Idle, LazyExtras, Observation,
    OwnedExtras, Phase, Present, Start, State, SystemMessage, VTableOf,
};
use crate::actor::context::Ctx;
use crate::actor::durable::has_startup;
use crate::actor::error::SpawnError;
use crate::actor::macro_support::future_size::assert_futures_fit;
use crate::actor::mailbox::policy::MailboxPolicy;
use crate::actor::message::StopReason;
use crate::actor::path::ActorPath;
use crate::actor::refs::any::AnyRef;
use crate::actor::refs::target::StopKind;
use crate::actor::reply::Reply;
use crate::actor::spawn::options::Options;
use crate::actor::traits::Actor;
use crate::base::panic::contain;
use crate::base::sync::wide::{AtomicBool, AtomicU32};
use crate::base::sync::{AtomicU8, AtomicUsize, UnsafeCell};
use crate::dispatch::{Home, Pace, Runnable, TaskHead};
use crate::queue::{AtomicState, MpscQueue, Stack, pool};

/// The arguments for creating a cell.
pub(crate) struct CellInit<A: Actor> {
    pub(crate) actor: A,
    pub(crate) factory: Option<Box<dyn Fn() -> A + Send + Sync>>,
    pub(crate) options: Option<Box<Options<A>>>,
    pub(crate) spawner: Option<Reply<(), SpawnError>>,
    pub(crate) home: Arc<Home>,
    pub(crate) parent: Option<AnyRef>,
    pub(crate) named: Option<ActorPath>,
    pub(crate) identity: Option<Arc<dyn Any + Send + Sync>>,
    pub(crate) bound: Option<Arc<MailboxPolicy>>,
    pub(crate) handoff: Option<Box<dyn Handoff<A::Protocol>>>,
    pub(crate) idle: Option<Box<Idle>>,
    pub(crate) observation: Observation,
    /// Whether the spawn is announced to observers.
    pub(crate) is_told: bool,
    pub(crate) uid: u64,
}

impl<A: Actor> CellInit<A> {
    /// Returns `true` if the actor needs no `OwnedExtras`.
    #[inline]
    fn is_plain(&self) -> bool {
        self.factory.is_none()
            && self.spawner.is_none()
            && self.handoff.is_none()
            && self.options.is_none()
            && self.idle.is_none()
    }

    /// Returns `true` if the actor needs an initial turn, either for startup work or to order its
    /// spawn announcement before its termination. It cannot terminate until that turn is scheduled.
    pub(crate) fn begins(&self) -> bool {
        has_startup::<A>()
            || A::HAS_STARTED
            || self.is_told
            || self.idle.as_ref().is_some_and(|idle| idle.has_clock())
    }
}

/// Creates a cell with three references: for the actor, its parent or system, and the returned
/// pointer. If it [needs an initial turn](CellInit::begins), the caller must schedule it; otherwise
/// it is idle.
#[cfg_attr(not(debug_assertions), inline(always))]
#[allow(unsafe_code)]
pub(crate) fn create<A: Actor>(birth: CellInit<A>) -> NonNull<Head<A::Protocol>> {
    const { assert_futures_fit(A::FUTURES, A::BOXED, A::MAX_FUTURE) };
    let vtable: &'static CellVTable = const { &VTableOf::<A>::VTABLE };
    let (begins, leaves) = (birth.begins(), birth.idle.is_some());
    let observed = birth.observation.is_needed();
    let memory = pool::raw_alloc(Layout::new::<Cell<A>>()).cast::<Cell<A>>();
    let rare = if birth.is_plain() {
        None
    } else {
        Some(Box::new(OwnedExtras {
            factory: birth.factory,
            options: birth.options,
            spawner: birth.spawner,
            handoff: birth.handoff,
            idle: birth.idle,
            ..OwnedExtras::default()
        }))
    };
    let base = Base {
        task: TaskHead {
            vtable: NonNull::from(vtable).cast(),
            home: birth.home,
        },
        gate: if begins {
            AtomicState::new_open()
        } else {
            AtomicState::new()
        },
        refs: AtomicUsize::new(3),
        system: Stack::new(),
        bound: birth.bound,
        uid: birth.uid,
        cold: LazyExtras::new(birth.named, birth.observation),
        parent: birth.parent,
        processed: AtomicU64::new(0),
        place: AtomicU32::new(u32::MAX),
        reason: AtomicU8::new(StopReason::AlreadyStopped.code()),
        suspended: AtomicBool::new(false),
        state: AtomicU8::new(0),
        evictable: leaves,
    };
    let (state, present) = State::new(birth.actor);
    let engine = Engine {
        leaves,
        ..engine::<A>(base.bound.as_deref(), observed, present)
    };
    let dependencies = rare
        .as_ref()
        .and_then(|rare| rare.options.as_ref())
        .map(|options| options.dependencies.clone());
    let ctx = Ctx::new(memory.cast(), birth.identity, dependencies);
    let body = Body {
        state,
        ctx,
        pending: None,
        engine,
        rare,
    };
    let cell = Cell {
        head: Head {
            base,
            lane: MpscQueue::new(),
        },
        body: UnsafeCell::new(body),
    };
    // SAFETY: fresh memory of this layout.
    unsafe { memory.write(cell) };
    // SAFETY: the cell was written just now.
    let body = unsafe { memory.as_ref() }.body.with_mut(|body| body);
    // SAFETY: the cell is not shared yet.
    unsafe { &mut (*body).ctx }.stays_here();
    memory.cast()
}

/// The engine of a new actor.
#[cfg_attr(not(debug_assertions), inline(always))]
fn engine<A: Actor>(bound: Option<&MailboxPolicy>, observed: bool, present: Present) -> Engine {
    let side = bound.is_some_and(|bound| bound.side::<A::Protocol>().is_some());
    Engine {
        phase: if has_startup::<A>() {
            Phase::New
        } else {
            Phase::after_start::<A>()
        },
        activity: Activity::Message,
        stop: None,
        cause: None,
        present,
        start: if has_startup::<A>() {
            Start::First
        } else {
            Start::Through
        },
        held: false,
        state: 0,
        side,
        carries: false,
        attention: side || observed,
        children_told: false,
        leaves: false,
        observed,
        taken: 0,
        batch: bound.map_or(0, MailboxPolicy::batch),
    }
}

/// Terminates, on this thread, an actor that was never shared or run. Its handoff is not notified,
/// because the spawn never took effect.
///
/// # Safety
/// `head` is the start of a `Cell<A>` that [`create`] made, to which the caller has the only
/// references.
#[allow(unsafe_code)]
pub(crate) unsafe fn abort<A: Actor>(head: NonNull<Head<A::Protocol>>) {
    // SAFETY: guaranteed by the caller.
    let body = unsafe { head.cast::<Cell<A>>().as_ref() }
        .body
        .with_mut(|body| body);
    // SAFETY: the cell has never been in a run queue, so nothing else accesses its body.
    let extras = unsafe { &mut (*body).rare }.get_or_insert_default();
    (extras.handoff, extras.is_attached) = (None, true);
    // SAFETY: guaranteed by the caller.
    let base = unsafe { &head.as_ref().base };
    // A cell that was never run is not closed, and takes the message.
    let _ = base.system.push(SystemMessage::Stop(StopKind::Kill));
    // The result is irrelevant: the caller holds the only claim whether the cell is idle or open.
    let _ = base.gate.nudge();
    // SAFETY: we hold the claim, because the cell was created open or is idle and unshared.
    let over = unsafe { Runnable::claim(head.cast()) }.run(Pace::Blocking);
    debug_assert!(
        over.claim().is_none(),
        "an actor without children ends in one turn"
    );
}

/// # Safety
/// `base` is the start of a `Cell<A>` whose count is zero.
#[allow(unsafe_code)]
pub(in crate::actor::cell) unsafe fn free<A: Actor>(base: NonNull<Base>) -> Option<NonNull<Base>> {
    let mut cell = base.cast::<Cell<A>>();
    // SAFETY: the count is zero, and the cell is not freed yet.
    unsafe { base.as_ref() }.forget_weak();
    // SAFETY: the count is zero, so the cell is unreachable. Loom checks that every owner has
    // finished.
    unsafe { cell.as_ref() }.body.with_mut(|_| ());
    // SAFETY: as above; no reference to a part of the cell is left here either.
    let parent = unsafe { cell.as_mut() }.head.base.parent.take();
    contain(|| {
        // SAFETY: as above, and the count reaches zero only once.
        unsafe { cell.drop_in_place() };
    });
    // SAFETY: `create` allocated it from the pool with this layout.
    unsafe { pool::raw_free(cell.cast(), Layout::new::<Cell<A>>()) };
    parent.map(AnyRef::into_base)
}
