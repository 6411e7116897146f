//! Weak references, which do not keep the cell allocated.
//!
//! # Soundness
//!
//! The cell and its weak references share a lazily created slot that holds the cell's address. An
//! upgrade holds the slot's lock and succeeds only if the reference count is nonzero. The thread
//! that brings the count to zero clears the slot under the lock before freeing the cell, so an
//! address in the slot is valid while the lock is held.

use std::ptr::NonNull;
use std::sync::Arc;

use super::Base;
use crate::actor::refs::any::{AnyRef, Counted};
use crate::base::sync::{Mutex, Ordering};

/// The slot through which weak references reach the cell.
#[derive(Default)]
pub(crate) struct WeakPlace(Mutex<Option<Address>>);

struct Address(NonNull<Base>);

// SAFETY: every thread accesses the address only as described in the module docs.
#[allow(unsafe_code)]
unsafe impl Send for Address {}

#[allow(unsafe_code)]
impl WeakPlace {
    /// Returns the slot of a cell.
    pub(in crate::actor) fn of(cell: &Counted) -> Arc<Self> {
        let place = cell.base().weak_place();
        *place.0.lock() = Some(Address(cell.as_ptr()));
        Arc::clone(place)
    }

    /// Acquires a counted reference unless the cell is being freed.
    pub(crate) fn upgrade(&self) -> Option<AnyRef> {
        let address = self.0.lock();
        let base = address.as_ref()?.0;
        // SAFETY: see the module docs; the lock is held.
        let refs = &unsafe { base.as_ref() }.refs;
        let mut count = refs.load(Ordering::Relaxed);
        while count > 0 {
            match refs.compare_exchange(count, count + 1, Ordering::AcqRel, Ordering::Relaxed) {
                // SAFETY: the exchange has acquired a count.
                Ok(_) => return Some(unsafe { AnyRef::from_base(base) }),
                Err(now) => count = now,
            }
        }
        None
    }

    /// The cell is being freed.
    pub(in crate::actor::cell) fn clear(&self) {
        *self.0.lock() = None;
    }
}
