//! The place of a durable actor's [`Session`], which follows its cell in the same allocation. Other actors have none.
//!
//! # Soundness
//!
//! The session belongs to the owner of the turn, like the body's `extras`, and no future borrows it. The offset in
//! a vtable is that of its actor type, for whose [`layout`] the cell was allocated. The last turn empties the place,
//! so freeing the cell need not drop it.

use std::alloc::Layout;
use std::mem::offset_of;
use std::num::NonZeroUsize;
use std::ptr::NonNull;

use super::{Base, Cell};
use crate::actor::cell::hosted::steps::Session;
use crate::actor::traits::Actor;

#[repr(C)]
struct DurableCell<A: Actor> {
    cell: Cell<A>,
    session: Option<Session>,
}

/// Returns the layout of the allocation that holds a `Cell<A>`.
pub(super) const fn layout<A: Actor>() -> Layout {
    match offset::<A>() {
        Some(_) => Layout::new::<DurableCell<A>>(),
        None => Layout::new::<Cell<A>>(),
    }
}

pub(super) const fn offset<A: Actor>() -> Option<NonZeroUsize> {
    if A::DURABILITY.is_some() {
        NonZeroUsize::new(offset_of!(DurableCell<A>, session))
    } else {
        None
    }
}

/// Returns the place of the session, or `None` if the actor is not durable.
///
/// # Safety
/// `base` is the start of a live cell.
#[inline]
#[allow(unsafe_code)]
pub(super) unsafe fn session_of(base: NonNull<Base>) -> Option<NonNull<Option<Session>>> {
    // SAFETY: guaranteed by the caller.
    let offset = unsafe { base.as_ref() }.vtable().session_offset?;
    // SAFETY: the offset is within the allocation, over which `base` has provenance.
    Some(unsafe { base.byte_add(offset.get()) }.cast())
}
