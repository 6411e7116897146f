//! Making a cell, and freeing it.
//!
//! # Soundness
//!
//! - Every pointer to a cell is a copy of the one that [`create`] gets from the pool, and may reach all of its memory. One that is
//!   made from a `&Base` may not: whoever casts from `Base` to `Cell<A>` relies on there being none.
//! - The context is made with the address of its cell before anything is written there; nothing follows it before that.
//! - [`abort`] may touch the body without a turn, since the cell is in no queue and the references to it are the caller's.
//!   Its own turn, then, is the first and the last.
//! - [`free`] is called once, by whoever brought the count to zero, from where nobody raises it. Weak references still find the
//!   address then: it is taken from them first, under their lock. The cell still has the error that the actor ended by, a user's value
//!   whose drop may panic: that ends here, so that memory and the parent's count are given back, each once.

use std::alloc::Layout;
use std::any::Any;
use std::ptr::NonNull;
use std::sync::Arc;
use std::sync::atomic::AtomicU64;

use crate::actor::cell::services::Handoff;
use crate::actor::cell::{
    Activity, Base, Body, Cell, CellVTable, Engine, Head, Idle, LazyExtras, Observation, Observer,
    OwnedExtras, Phase, Present, Start, State, SystemMessage, VTableOf,
};
use crate::actor::context::Ctx;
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

/// What a new cell is made of.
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
    /// Whether somebody is told of its birth.
    pub(crate) is_told: bool,
    pub(crate) uid: u64,
}

impl<A: Actor> CellInit<A> {
    /// Whether the actor has none of what most actors do not have.
    #[inline]
    fn is_plain(&self) -> bool {
        self.factory.is_none()
            && self.spawner.is_none()
            && self.handoff.is_none()
            && self.options.is_none()
            && self.idle.is_none()
            && !self.observation.is_needed()
    }

    /// Whether the actor has a turn before its first message: because it has something to do, or because somebody is told of its
    /// birth, which is to be before its end. Until that turn is scheduled, nothing can end it.
    pub(crate) fn begins(&self) -> bool {
        A::HAS_START
            || A::HAS_STARTED
            || self.is_told
            || self.idle.as_ref().is_some_and(|idle| idle.has_clock())
    }
}

/// Makes a cell with three counts: one for the actor itself, one for whoever is above it, one for the returned pointer. If it
/// [begins with a turn](CellInit::begins), the cell is open and the caller must schedule it; else it is idle.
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
            observer: observed.then(|| Observer::new(birth.observation)),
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
    // SAFETY: nobody else knows of it yet.
    unsafe { &mut (*body).ctx }.stays_here();
    memory.cast()
}

/// The engine of a new actor.
#[cfg_attr(not(debug_assertions), inline(always))]
fn engine<A: Actor>(bound: Option<&MailboxPolicy>, observed: bool, present: Present) -> Engine {
    let side = bound.is_some_and(|bound| bound.side::<A::Protocol>().is_some());
    Engine {
        phase: if A::HAS_START {
            Phase::New
        } else {
            Phase::after_start::<A>()
        },
        activity: Activity::Message,
        stop: None,
        cause: None,
        present,
        start: if A::HAS_START {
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

/// Ends an actor that nobody else knows and that has never run, on this thread. Its heir is not told: for the one
/// who wanted to spawn it, it never was.
///
/// # Safety
/// `head` is the start of a `Cell<A>` that [`create`] made, to which the caller has the only references.
#[allow(unsafe_code)]
pub(crate) unsafe fn abort<A: Actor>(head: NonNull<Head<A::Protocol>>) {
    // SAFETY: as the caller promises.
    let body = unsafe { head.cast::<Cell<A>>().as_ref() }
        .body
        .with_mut(|body| body);
    // SAFETY: the cell is in no queue, so nobody else has a reference to its body.
    // SAFETY: the actor has never been scheduled, so nothing else accesses its body.
    let extras = unsafe { &mut (*body).rare }.get_or_insert_default();
    (extras.handoff, extras.is_attached) = (None, true);
    // SAFETY: as the caller promises.
    let base = unsafe { &head.as_ref().base };
    // A cell that was never run is not closed, and takes the message.
    let _ = base.system.push(SystemMessage::Stop(StopKind::Kill));
    // The answer does not matter: idle or open, the one claim is the caller's.
    let _ = base.gate.nudge();
    // SAFETY: the claim is ours, since the cell is open by its creation or idle and known to nobody else.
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
    // SAFETY: the count is zero: nobody else can reach the cell. Loom checks that every owner is through.
    unsafe { cell.as_ref() }.body.with_mut(|_| ());
    // SAFETY: as above; no reference to a part of the cell is left here either.
    let parent = unsafe { cell.as_mut() }.head.base.parent.take();
    contain(|| {
        // SAFETY: as above, and whoever brings the count to zero comes here once.
        unsafe { cell.drop_in_place() };
    });
    // SAFETY: `create` took it from there with this layout.
    unsafe { pool::raw_free(cell.cast(), Layout::new::<Cell<A>>()) };
    parent.map(AnyRef::into_base)
}
