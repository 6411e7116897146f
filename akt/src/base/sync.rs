//! The atomics of the lock-free parts: the ones of `std`, loom's under `--cfg akt_loom`, or shuttle's under
//! `--cfg akt_shuttle`.
//!
//! Nobody else in the lock-free files names `std::sync::atomic`, so that a loom run sees every step. The cfg is
//! our own, since `cfg(loom)` would switch tokio and crossbeam as well. What decides something elsewhere takes its atomics
//! from [`wide`]: models would grow by them, while runs of shuttle interleave them too. Counters that nobody acts on are those
//! of `std` everywhere.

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

/// The atomics beside the lock-free parts.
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

/// A number that one owner at a time writes and that others read as a hint.
///
/// It is none of the modelled atomics, so that models do not grow by it: the owner reads what it wrote, or what the owner
/// before it did, since ownership passes by an atomic that is modelled; and nothing may depend on what others read.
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

/// A place for what is made by whoever needs it first: a [`OnceBox`](once_cell::race::OnceBox) that models look into.
#[cfg(not(akt_loom))]
pub(crate) use once_cell::race::OnceBox as LazyBox;

/// The real one, with its order of memory accesses in an atomic of loom, so that who looks may miss what was just made.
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
        let (success, failure) = (Ordering::AcqRel, Ordering::Acquire);
        // Somebody else may have been first.
        let _ = self.is_made.compare_exchange(false, true, success, failure);
        value
    }
}

/// One step of waiting for another thread that is between two instructions.
pub(crate) fn spin(step: &mut u32) {
    #[cfg(akt_loom)]
    loom::thread::yield_now();
    #[cfg(akt_shuttle)]
    shuttle::hint::spin_loop();
    #[cfg(not(any(akt_loom, akt_shuttle)))]
    {
        // The other thread is a few instructions from done unless it was preempted: then give it the core.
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

    /// Passes a pointer to the value; what is done with it is the caller's argument to make.
    #[cfg_attr(not(debug_assertions), inline(always))]
    pub(crate) fn with_mut<R>(&self, access: impl FnOnce(*mut T) -> R) -> R {
        access(self.0.get())
    }
}

#[cfg(akt_loom)]
pub(crate) use loom::cell::UnsafeCell;
