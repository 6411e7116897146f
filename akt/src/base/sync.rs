//! Synchronization primitives from `std`, loom (`--cfg akt_loom`) or shuttle (`--cfg akt_shuttle`).
//!
//! Lock-free code must take its atomics from here, so that loom sees every step. The cfg is
//! specific to akt because `cfg(loom)` would also affect tokio and crossbeam. Other atomics that
//! affect control flow come from [`wide`], which shuttle interleaves but loom ignores to keep
//! models small. Purely informational counters always use `std`.

use std::sync::atomic::AtomicUsize as Plain;
use std::sync::atomic::Ordering::Relaxed;

#[cfg(not(any(akt_loom, akt_shuttle)))]
pub(crate) use std::sync::atomic::{
    AtomicBool, AtomicPtr, AtomicU8, AtomicU32, AtomicU64, AtomicUsize, Ordering, fence,
};

#[cfg(akt_loom)]
pub(crate) use loom::sync::atomic::{
    AtomicBool, AtomicPtr, AtomicU8, AtomicU32, AtomicU64, AtomicUsize, Ordering, fence,
};

#[cfg(akt_shuttle)]
pub(crate) use shuttle::sync::atomic::{
    AtomicBool, AtomicPtr, AtomicU8, AtomicU32, AtomicU64, AtomicUsize, Ordering, fence,
};

/// Atomics for code outside the lock-free core.
pub(crate) mod wide {
    #[cfg(akt_shuttle)]
    pub(crate) use shuttle::sync::atomic::{
        AtomicBool, AtomicU32, AtomicU64, AtomicUsize, Ordering,
    };
    #[cfg(not(akt_shuttle))]
    pub(crate) use std::sync::atomic::{AtomicBool, AtomicU32, AtomicU64, AtomicUsize, Ordering};
}

#[cfg(akt_shuttle)]
pub(crate) use crate::base::shuttle::local::LocalKey;
#[cfg(akt_shuttle)]
pub(crate) use crate::base::shuttle::time::park_timeout;
#[cfg(akt_shuttle)]
pub(crate) use shuttle::thread::Thread;
#[cfg(not(akt_shuttle))]
pub(crate) use std::thread::{LocalKey, Thread, park_timeout};

/// A value that one owner at a time writes and other threads read as a hint.
///
/// It is not modeled, which keeps models small. The owner always sees the latest write, because
/// ownership is transferred through a modeled atomic. Correctness must not depend on what other
/// threads read.
pub(crate) struct Gauge(Plain);

impl Gauge {
    pub(crate) const fn new(value: usize) -> Self {
        Self(Plain::new(value))
    }

    #[cfg_attr(not(debug_assertions), inline(always))]
    pub(crate) fn get(&self) -> usize {
        self.0.load(Relaxed)
    }

    #[cfg_attr(not(debug_assertions), inline(always))]
    pub(crate) fn set(&self, value: usize) {
        self.0.store(value, Relaxed);
    }
}

#[cfg(not(akt_loom))]
pub(crate) use parking_lot::Mutex;

/// loom's lock, with the interface of the real one.
#[cfg(akt_loom)]
pub(crate) struct Mutex<T>(loom::sync::Mutex<T>);

#[cfg(akt_loom)]
impl<T: Default> Default for Mutex<T> {
    fn default() -> Self {
        Self::new(T::default())
    }
}

#[cfg(akt_loom)]
impl<T> Mutex<T> {
    pub(crate) fn new(value: T) -> Self {
        Self(loom::sync::Mutex::new(value))
    }

    pub(crate) fn lock(&self) -> loom::sync::MutexGuard<'_, T> {
        match self.0.lock() {
            Ok(guard) => guard,
            Err(poisoned) => poisoned.into_inner(),
        }
    }
}

/// A lazily initialized [`OnceBox`](once_cell::race::OnceBox) that loom can model.
#[cfg(not(akt_loom))]
pub(crate) use once_cell::race::OnceBox as LazyBox;

/// Mirrors the memory ordering of `OnceBox` in a loom atomic, so a reader can miss a recent write.
#[cfg(akt_loom)]
pub(crate) struct LazyBox<T> {
    is_made: AtomicBool,
    value: once_cell::race::OnceBox<T>,
}

#[cfg(akt_loom)]
impl<T> Default for LazyBox<T> {
    fn default() -> Self {
        Self {
            is_made: AtomicBool::new(false),
            value: once_cell::race::OnceBox::new(),
        }
    }
}

#[cfg(akt_loom)]
impl<T> LazyBox<T> {
    pub(crate) fn get(&self) -> Option<&T> {
        let is_made = self.is_made.load(Ordering::Acquire);
        is_made.then(|| self.value.get()).flatten()
    }

    pub(crate) fn get_or_init(&self, make: impl FnOnce() -> Box<T>) -> &T {
        if let Some(value) = self.get() {
            return value;
        }
        let value = self.value.get_or_init(make);
        let success = Ordering::AcqRel;
        let failure = Ordering::Acquire;
        // Another thread may have won the race.
        let _ = self.is_made.compare_exchange(false, true, success, failure);
        value
    }
}

/// Performs one step of a spin wait for a thread that is about to finish an operation.
pub(crate) fn spin(step: &mut u32) {
    #[cfg(akt_loom)]
    loom::thread::yield_now();
    #[cfg(akt_shuttle)]
    shuttle::hint::spin_loop();
    #[cfg(not(any(akt_loom, akt_shuttle)))]
    {
        // The other thread is a few instructions from done unless it was preempted: then give it
        // the core.
        if *step < 64 {
            std::hint::spin_loop();
        } else {
            std::thread::yield_now();
        }
    }
    *step = step.wrapping_add(1);
}

/// A cell without checks in release, and with loom's access checks under `--cfg akt_loom`.
#[cfg(not(akt_loom))]
#[derive(Debug)]
pub(crate) struct UnsafeCell<T>(std::cell::UnsafeCell<T>);

#[cfg(not(akt_loom))]
impl<T> UnsafeCell<T> {
    pub(crate) const fn new(value: T) -> Self {
        Self(std::cell::UnsafeCell::new(value))
    }

    pub(crate) fn into_inner(self) -> T {
        self.0.into_inner()
    }

    /// Passes a raw pointer to `access`. The caller is responsible for using it soundly.
    #[cfg_attr(not(debug_assertions), inline(always))]
    pub(crate) fn with_mut<R>(&self, access: impl FnOnce(*mut T) -> R) -> R {
        access(self.0.get())
    }
}

#[cfg(akt_loom)]
pub(crate) use loom::cell::UnsafeCell;
