//! Storage for one value that is passed between threads under the control of a separate atomic.
//!
//! # Soundness
//!
//! A `Place` does no synchronization. Its accessors are unsafe, and callers justify them by the
//! protocol of that atomic. Under `--cfg akt_loom`, loom checks every access.

use std::mem::MaybeUninit;

use crate::base::sync::UnsafeCell;

/// A possibly uninitialized value.
pub(crate) struct Place<T>(UnsafeCell<MaybeUninit<T>>);

#[allow(unsafe_code)]
impl<T> Place<T> {
    pub(crate) const VACANT: fn() -> Self = || Self(UnsafeCell::new(MaybeUninit::uninit()));

    /// Stores a value.
    ///
    /// # Safety
    ///
    /// The caller must have exclusive access and must not overwrite a value that needs dropping.
    #[cfg_attr(not(debug_assertions), inline(always))]
    pub(crate) unsafe fn put(&self, value: T) {
        self.0.with_mut(|place| {
            // SAFETY: as the caller promises.
            let place = unsafe { &mut *place };
            place.write(value);
        });
    }

    /// Tells loom that the storage is about to be freed, so concurrent or later accesses are
    /// errors.
    #[cfg_attr(not(debug_assertions), inline(always))]
    pub(crate) fn retire(&self) {
        self.0.with_mut(|_| ());
    }

    /// Borrows the value.
    ///
    /// # Safety
    ///
    /// A value must be present, and must not be taken or otherwise accessed during the borrow.
    #[cfg_attr(not(debug_assertions), inline(always))]
    pub(crate) unsafe fn peek(&self) -> &T {
        self.0.with_mut(|place| {
            // SAFETY: as the caller promises.
            let place = unsafe { &*place };
            // SAFETY: as the caller promises.
            unsafe { place.assume_init_ref() }
        })
    }

    /// Moves the value out.
    ///
    /// # Safety
    ///
    /// A value must be present, and the caller must have exclusive access.
    #[cfg_attr(not(debug_assertions), inline(always))]
    pub(crate) unsafe fn take(&self) -> T {
        self.0.with_mut(|place| {
            // SAFETY: as the caller promises.
            let place = unsafe { &*place };
            // SAFETY: as the caller promises.
            unsafe { place.assume_init_read() }
        })
    }
}
