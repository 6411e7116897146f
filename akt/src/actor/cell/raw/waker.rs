//! The actor's waker: a pointer to its `Base`, with reference-counted clones.
//!
//! # Soundness
//!
//! Two kinds of waker share one vtable. A turn's waker is uncounted and lives on the turn's stack,
//! while the actor's own reference keeps the cell alive. It is only borrowed and never dropped,
//! which would release a reference it does not own. Clones are counted, so they may be used on any
//! thread and outlive the actor.
//!
//! Waking accesses the state word and the run queue but never the body, so a future may wake its
//! actor while being polled. Dropping the last clone may free the cell on any thread. Waking by
//! value releases the reference afterwards, or leaks it if waking panics.

use std::mem::ManuallyDrop;
use std::ptr::{self, NonNull};
use std::task::{RawWaker, RawWakerVTable, Waker};

use super::Base;
use crate::dispatch::woke_actor;

/// A `static` has a single address, so `Waker::will_wake` recognizes wakers of the same actor.
static WAKER: RawWakerVTable =
    RawWakerVTable::new(waker_clone, waker_wake, waker_wake_by_ref, waker_drop);

/// # Safety
/// Of this and the next three: `base` is what `waker` or `waker_clone` put there, and the turn or
/// the count that belongs to it keeps the cell alive.
#[allow(unsafe_code)]
unsafe fn waker_clone(base: *const ()) -> RawWaker {
    // SAFETY: as above.
    unsafe { &*base.cast::<Base>() }.retain();
    RawWaker::new(base, &WAKER)
}

#[allow(unsafe_code)]
unsafe fn waker_wake(base: *const ()) {
    // SAFETY: as above.
    unsafe { waker_wake_by_ref(base) };
    // SAFETY: only a clone can be woken by value, and that uses it up with its count.
    unsafe { waker_drop(base) };
}

#[allow(unsafe_code)]
unsafe fn waker_wake_by_ref(base: *const ()) {
    woke_actor();
    if let Some(base) = NonNull::new(base.cast_mut().cast::<Base>()) {
        // SAFETY: as above.
        unsafe { Base::wake(base) };
    }
}

#[allow(unsafe_code)]
unsafe fn waker_drop(base: *const ()) {
    if let Some(base) = NonNull::new(base.cast_mut().cast::<Base>()) {
        // SAFETY: a waker that is dropped owns a count; the one of a turn is never dropped.
        unsafe { Base::release(base) };
    }
}

/// The waker of a turn. It owns no count, so it must not be dropped, only borrowed and cloned.
///
/// # Safety
/// `base` is the start of a cell that outlives the result.
#[inline]
#[allow(unsafe_code)]
pub(super) unsafe fn waker(base: NonNull<Base>) -> ManuallyDrop<Waker> {
    let raw = RawWaker::new(base.as_ptr().cast_const().cast(), &WAKER);
    // SAFETY: the vtable upholds the `RawWaker` contract: it is thread-safe and counts references.
    ManuallyDrop::new(unsafe { Waker::from_raw(raw) })
}

/// Whether it is the waker of the actor at `base`.
pub(super) fn is_waker_of(waker: &Waker, base: *const Base) -> bool {
    ptr::eq(waker.data(), base.cast()) && ptr::eq(waker.vtable(), &raw const WAKER)
}
