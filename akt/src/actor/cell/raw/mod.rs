//! The cell's memory, and all of its `unsafe` code.
//!
//! ```text
//! Cell<A>
//! ├─ Head<P>          what references see; P is the actor's protocol
//! │  ├─ Base          what type-erased references see: state word, count, system queue, identity
//! │  └─ lane          the mailbox
//! ├─ Body             what only the owner of a turn sees: context, flags, the parked future
//! └─ state            the user's `A`, which also belongs to the owner
//! Session             only for a durable actor; see `session`
//! ```
//!
//! Everything before the state has the same layout for all actor types. The engine is therefore not
//! generic, and reaches the queue, the state and the handlers through the cell's `vtable`.
//!
//! The rest of the cell is safe code. It reaches the body, the state and the mailbox through a
//! [`Claim`], which checks each borrow, and it asks `run` to release the actor.
//!
//! # Soundness
//!
//! - `Base` and `Head` are shared, and contain only atomics, immutable values and the queue.
//! - `Body` and the state belong to the holder of the actor's single claim (see `queue::state` and
//!   `dispatch::runnable`). Ownership is transferred by Acquire/Release on the state word or
//!   through a run queue. The state word is private to this module.
//! - A cell is freed when its reference count reaches zero. Actor references and cloned wakers each
//!   count once. A live actor also holds a reference to itself until the end of its last turn, so a
//!   claim never outlives its cell.
//! - A parked future borrows the state and the body's `ctx`. So the body is accessed through field
//!   pointers, and never through a reference to all of it.
//! - The state is initialized exactly while `Body::has_state` is set. The last turn drops it.

mod alloc;
mod claim;
mod context;
pub(super) mod current;
mod future;
mod run;
mod send;
mod session;
#[cfg(test)]
pub(super) mod tests;
pub(crate) mod vtable;
mod waker;
mod weak;

use std::mem::MaybeUninit;
use std::ptr::NonNull;
use std::sync::Arc;
use std::sync::atomic::AtomicU64;

use super::shared_extras::LazyExtras;
use super::{Engine, OwnedExtras, SystemMessage};
use crate::actor::context::Ctx;
use crate::actor::mailbox::policy::MailboxPolicy;
use crate::actor::refs::any::AnyRef;
use crate::actor::traits::Actor;
#[cfg(not(akt_sanitize))]
use crate::base::sync::fence;
use crate::base::sync::wide::{AtomicBool, AtomicU32};
use crate::base::sync::{AtomicU8, AtomicUsize, Ordering, UnsafeCell};
use crate::dispatch::{Home, Runnable, TaskHead};
use crate::queue::{AtomicState, MpscQueue, Stack};
use alloc::free;
use future::Parked;
use vtable::{AnyQueue, CellVTable};

pub(crate) use alloc::{CellInit, abort, create};
pub(super) use claim::Claim;
pub(super) use context::Lent;
pub(super) use future::Outcome;
pub use future::{HandlerName, HookSlot, Slot, Step};
pub(crate) use weak::WeakPlace;

/// The type-erased part of a cell.
///
/// The fields that senders use for each message fill the first cache line. The owner does not write
/// to that line while handling messages, which avoids false sharing.
#[repr(C)]
pub(crate) struct Base {
    task: TaskHead,
    gate: AtomicState,
    refs: AtomicUsize,
    pub(super) system: Stack<SystemMessage>,
    /// The capacity and policy of a non-default mailbox.
    pub(crate) bound: Option<Arc<MailboxPolicy>>,
    pub(crate) uid: u64,
    pub(super) shared_extras: LazyExtras,
    pub(super) parent: Option<AnyRef>,
    /// How many messages the actor has taken. Only the owner of a turn writes it.
    pub(super) processed: AtomicU64,
    /// A top-level actor's slot in the system's root table.
    pub(super) place: AtomicU32,
    /// The [`StopReason::code`], written before the system queue is closed.
    pub(super) reason: AtomicU8,
    /// Whether the actor is suspended. Only the owning turn writes it.
    pub(super) suspended: AtomicBool,
    /// The behavior state, for statistics. Only the owning turn writes it.
    pub(super) state: AtomicU8,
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
    base: Base,
    lane: MpscQueue<P>,
}

/// An actor.
#[repr(C)]
struct Cell<A: Actor> {
    head: Head<A::Protocol>,
    body: UnsafeCell<Body>,
    state: MaybeUninit<A>,
}

/// The offset of the body in every cell.
const BODY: usize = size_of::<Head<()>>();

/// The part of a cell that only the owning turn accesses.
struct Body {
    /// First, so that it is dropped before what it borrows.
    parked: Option<Parked>,
    ctx: Ctx,
    has_state: bool,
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
    unsafe fn schedule(base: NonNull<Self>) {
        // SAFETY: as the caller promises, it has the one claim; the base is the start of its cell.
        let claim = unsafe { Runnable::claim(base.cast()) };
        // SAFETY: as the caller promises, the cell lives until this returns.
        unsafe { claim.schedule() };
    }

    /// Wakes the actor to read its system queue and poll its pending future.
    ///
    /// # Safety
    /// `base` is the start of a cell that lives until this returns.
    unsafe fn wake(base: NonNull<Self>) {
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

    /// Returns the actor's dispatcher and system binding.
    #[inline]
    pub(crate) fn home(&self) -> &Arc<Home> {
        &self.task.home
    }

    /// Returns the cell's type-erased operations.
    #[inline]
    pub(crate) fn vtable(&self) -> &'static CellVTable {
        // SAFETY: `create` derived the pointer from a whole `&'static CellVTable`.
        unsafe { self.task.vtable.cast::<CellVTable>().as_ref() }
    }

    #[cfg(feature = "persistence")]
    pub(crate) fn has_call_hook(&self) -> bool {
        self.vtable().call_hook.is_some()
    }

    /// Returns `true` if the mailbox is permanently closed.
    #[inline]
    pub(crate) fn is_dead(&self) -> bool {
        self.gate.is_dead()
    }

    /// See [`AtomicState::is_idle`].
    #[inline]
    pub(crate) fn is_idle(&self) -> bool {
        self.gate.is_idle()
    }

    /// See [`AtomicState::is_busy`].
    #[inline]
    pub(crate) fn is_busy(&self) -> Option<bool> {
        self.gate.is_busy()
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
