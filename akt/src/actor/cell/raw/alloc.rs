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

use std::any::Any;
use std::mem::{ManuallyDrop, offset_of};
use std::ptr::NonNull;
use std::sync::Arc;
use std::sync::atomic::AtomicU64;

use super::{BODY, Base, Body, Cell, CellVTable, Head, body_of, session};
use crate::actor::cell::hosted::steps::Session;
use crate::actor::cell::services::{AnyFactory, Handoff};
use crate::actor::cell::shared_extras::LazyExtras;
use crate::actor::cell::{Engine, Idle, Observation, OwnedExtras, SystemMessage};
use crate::actor::context::Ctx;
use crate::actor::error::SpawnError;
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
pub(crate) struct CellInit {
    pub(crate) factory: Option<AnyFactory>,
    pub(crate) options: Option<Box<Options>>,
    pub(crate) spawner: Option<Reply<(), SpawnError>>,
    pub(crate) home: Arc<Home>,
    pub(crate) parent: Option<AnyRef>,
    pub(crate) named: Option<ActorPath>,
    pub(crate) identity: Option<Arc<dyn Any + Send + Sync>>,
    pub(crate) bound: Option<Arc<MailboxPolicy>>,
    pub(crate) handoff: Option<Box<dyn Handoff>>,
    pub(crate) idle: Option<Box<Idle>>,
    pub(crate) observation: Observation,
    /// Whether the spawn is announced to observers.
    pub(crate) is_told: bool,
    pub(crate) uid: u64,
}

impl CellInit {
    /// Returns `true` if the actor needs an initial turn, either for startup work or to order its
    /// spawn announcement before its termination. It cannot terminate until that turn is scheduled.
    #[cfg_attr(not(debug_assertions), inline(always))]
    pub(crate) fn begins(&self, vtable: &CellVTable) -> bool {
        vtable.has_startup
            || vtable.has_started
            || self.is_told
            || self.idle.as_ref().is_some_and(|idle| idle.has_clock())
    }
}

/// Creates a cell with three references: for the actor, its parent or system, and the returned
/// pointer. If it [needs an initial turn](CellInit::begins), the caller must schedule it; otherwise
/// it is idle.
#[cfg_attr(not(debug_assertions), inline(always))]
#[allow(unsafe_code)]
pub(crate) fn create<A: Actor>(actor: A, cell_init: CellInit) -> NonNull<Head<A::Protocol>> {
    const { assert!(offset_of!(Cell<A>, body) == BODY) };
    // Allocation does not unwind. A cleanup path would force the arguments into memory.
    let cell_init = ManuallyDrop::new(cell_init);
    let memory = pool::raw_alloc(const { session::layout::<A>() });
    let cell_init = ManuallyDrop::into_inner(cell_init);
    let cell = memory.cast::<Cell<A>>().as_ptr();
    // SAFETY: fresh memory of this layout.
    let queue = unsafe { &raw mut (*cell).head.lane };
    // SAFETY: as above.
    let state = unsafe { &raw mut (*cell).state };
    // SAFETY: as above.
    unsafe { queue.write(MpscQueue::new()) };
    // SAFETY: as above.
    unsafe { (state as *mut A).write(actor) };
    if let Some(offset) = const { session::offset::<A>() } {
        // SAFETY: the layout includes the session.
        let place = unsafe { memory.byte_add(offset.get()) };
        // SAFETY: as above.
        unsafe { place.cast::<Option<Session>>().write(None) };
    }
    // SAFETY: the queue and the state are written.
    unsafe { init(memory.cast(), CellVTable::of::<A>(), cell_init) };
    memory.cast()
}

#[inline]
fn first_gate(is_open: bool) -> AtomicState {
    if is_open {
        AtomicState::new_open()
    } else {
        AtomicState::new()
    }
}

/// Writes the parts of a cell that do not depend on its type.
///
/// # Safety
/// `cell` is fresh memory for a cell with this vtable, in which the queue and state are written.
#[cfg_attr(not(debug_assertions), inline(always))]
#[allow(unsafe_code)]
unsafe fn init(cell: NonNull<Base>, vtable: &'static CellVTable, cell_init: CellInit) {
    let begins = cell_init.begins(vtable);
    let CellInit {
        factory,
        options,
        spawner,
        home,
        parent,
        named,
        identity,
        bound,
        handoff,
        idle,
        observation,
        uid,
        ..
    } = cell_init;
    let may_passivate = idle.is_some();
    let is_observed = observation.is_needed();
    let engine = Engine::new(vtable, bound.as_deref(), is_observed, may_passivate);
    let dependencies = options.as_ref().map(|options| options.dependencies.clone());
    let is_plain = factory.is_none() && options.is_none() && spawner.is_none() && handoff.is_none();
    let extras = if is_plain && !may_passivate {
        // All are `None`, and their destructors are not inlined.
        std::mem::forget((factory, options, spawner, handoff, idle));
        None
    } else {
        Some(Box::new(OwnedExtras {
            factory,
            options,
            spawner,
            handoff,
            idle,
            ..OwnedExtras::default()
        }))
    };
    let shared_extras = LazyExtras::new(named, observation);
    let ctx = Ctx::new(cell, identity, dependencies);
    let base = Base {
        task: TaskHead {
            vtable: NonNull::from(vtable).cast(),
            home,
        },
        gate: first_gate(begins),
        refs: AtomicUsize::new(3),
        system: Stack::new(),
        bound,
        uid,
        shared_extras,
        parent,
        processed: AtomicU64::new(0),
        place: AtomicU32::new(u32::MAX),
        reason: AtomicU8::new(StopReason::AlreadyStopped.code()),
        suspended: AtomicBool::new(false),
        state: AtomicU8::new(0),
        evictable: may_passivate,
    };
    let body = Body {
        ctx,
        parked: None,
        has_state: true,
        engine,
        extras,
    };
    // SAFETY: guaranteed by the caller.
    unsafe { cell.write(base) };
    // SAFETY: `create` checks the offset.
    let place = unsafe { cell.byte_add(BODY) }.cast();
    // SAFETY: as above.
    unsafe { place.write(UnsafeCell::new(body)) };
    // SAFETY: the cell is initialized now.
    let body = unsafe { body_of(cell) };
    // SAFETY: the cell is not shared yet.
    let ctx = unsafe { &mut (*body).ctx };
    // SAFETY: the context was created for this cell, and is in its final place.
    unsafe { ctx.stays_here() };
}

/// Terminates, on this thread, an actor that was never shared or run. Its handoff is not notified,
/// because the spawn never took effect.
///
/// # Safety
/// `cell` is the start of a cell that [`create`] made, to which the caller has the only references.
#[allow(unsafe_code)]
pub(crate) unsafe fn abort(cell: NonNull<Base>) {
    // SAFETY: guaranteed by the caller.
    let body = unsafe { body_of(cell) };
    // SAFETY: the cell has never been in a run queue, so nothing else accesses its body.
    let extras = unsafe { &mut (*body).extras }.get_or_insert_default();
    extras.handoff = None;
    extras.is_attached = true;
    // SAFETY: guaranteed by the caller.
    let base = unsafe { cell.as_ref() };
    // A cell that was never run is not closed, and takes the message.
    let _ = base.system.push(SystemMessage::Stop(StopKind::Kill));
    // The result is irrelevant: the caller holds the only claim whether the cell is idle or open.
    let _ = base.gate.notify();
    // SAFETY: we hold the claim, because the cell was created open or is idle and unshared.
    let over = unsafe { Runnable::claim(cell.cast()) }.run(Pace::Blocking);
    debug_assert!(
        over.claim().is_none(),
        "an actor without children ends in one turn"
    );
}

/// Frees a cell, and returns its parent reference for the caller to release. The actor's last turn
/// has already emptied the queue and dropped the state.
///
/// # Safety
/// `base` is the start of a cell whose count is zero.
#[allow(unsafe_code)]
pub(super) unsafe fn free(mut base: NonNull<Base>) -> Option<NonNull<Base>> {
    // SAFETY: the count is zero, and the cell is not freed yet.
    unsafe { base.as_ref() }.forget_weak();
    // SAFETY: as above. Loom checks that every owner has finished.
    let body = unsafe { body_of(base) };
    // SAFETY: the cell is unreachable now.
    let shared = unsafe { base.as_mut() };
    let layout = shared.vtable().layout;
    let parent = shared.parent.take();
    // SAFETY: as above, and the count reaches zero only once.
    contain(|| unsafe { base.drop_in_place() });
    // SAFETY: as above.
    contain(|| unsafe { body.drop_in_place() });
    // SAFETY: `create` allocated it from the pool with this layout.
    unsafe { pool::raw_free(base.cast(), layout) };
    parent.map(AnyRef::into_base)
}
