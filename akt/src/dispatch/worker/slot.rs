//! What one worker does now, as others see it, and who is next there.
//!
//! A worker notes that a turn begins, and of which actor, and that it is over: stores that nobody waits for. The
//! [watchdog](crate::dispatch::watchdog) reads them.
//!
//! The actor that was scheduled last on a worker has its turn next on the same one, since the message that it will read is in
//! the cache of this core. So it lies in a slot here, and not in a queue where others may take it. A turn that does not end
//! would keep it waiting for ever; hence the watchdog saves who lies behind a long turn, and gives it to the other workers.
//!
//! # Soundness
//!
//! The slot holds a claim, which must have one owner. Between two turns its worker takes the claim by a load and a store, as a
//! slot of its own; an atomic exchange there would cost every message more than all the rest of scheduling. During a turn
//! the worker only puts claims in, and takes out what it displaces by an exchange. So the one who saves may exchange as well,
//! but only during a turn, and has to know that it goes on:
//!
//! ```text
//!   who saves                             the worker, when its turn is over
//!   say that there is a guest             say that the turn is over
//!   heavy barrier                         light barrier
//!   is it still that turn? then take      is there a guest? then wait for it
//! ```
//!
//! Of the two looks at least one sees the other side: that is what a pair of [barriers](crate::dispatch::watchdog::barrier) is for. The barrier of
//! the worker is none for the processor and costs nothing. Only the watchdog saves, so there is one guest at most.

use std::ptr;

use crate::base::sync::{AtomicPtr, AtomicUsize, Ordering, spin};
use crate::dispatch::runnable::{Runnable, TaskHead};
use crate::dispatch::watchdog::barrier;

/// See the head of this file. On lines of its own, since only its worker writes it, but for rare guests.
#[repr(align(128))]
pub(in crate::dispatch) struct WorkerSlot {
    /// Another number for each turn; 0 between two turns.
    turn: AtomicUsize,
    /// Where the actor of the turn lies: for comparing, since it may be gone when somebody looks.
    actor: AtomicUsize,
    /// Who is next: a raw claim, or null.
    next: AtomicPtr<TaskHead>,
    /// Whether somebody looks whether there is somebody to be saved.
    guest: AtomicUsize,
    /// How often its worker has had the thread.
    slices: AtomicUsize,
}

impl Default for WorkerSlot {
    fn default() -> Self {
        Self::new()
    }
}

impl WorkerSlot {
    #[cfg(not(akt_loom))]
    pub(in crate::dispatch) const fn new() -> Self {
        Self {
            turn: AtomicUsize::new(0),
            actor: AtomicUsize::new(0),
            next: AtomicPtr::new(ptr::null_mut()),
            guest: AtomicUsize::new(0),
            slices: AtomicUsize::new(0),
        }
    }

    #[cfg(akt_loom)]
    pub(in crate::dispatch) fn new() -> Self {
        Self {
            turn: AtomicUsize::new(0),
            actor: AtomicUsize::new(0),
            next: AtomicPtr::new(ptr::null_mut()),
            guest: AtomicUsize::new(0),
            slices: AtomicUsize::new(0),
        }
    }

    /// Where the one lies who is next; 0 for nobody.
    #[inline]
    pub(in crate::dispatch) fn next(&self) -> usize {
        self.next.load(Ordering::Relaxed).addr()
    }

    /// Takes the actor at `address` out again if it is still the next one. By whoever has put it in; others may take it at
    /// the same time, if they do so by an exchange.
    #[inline]
    #[allow(unsafe_code)]
    pub(in crate::dispatch) fn take_back(&self, address: usize) -> Option<Runnable> {
        let next = self.next.load(Ordering::Relaxed);
        if next.addr() != address {
            return None;
        }
        let taken =
            self.next
                .compare_exchange(next, ptr::null_mut(), Ordering::AcqRel, Ordering::Relaxed);
        // SAFETY: a claim that was put in here, and the exchange took it out.
        unsafe { Runnable::from_raw(taken.unwrap_or(ptr::null_mut())) }
    }

    /// Puts in who is next, where anybody may take it; gives back who was.
    #[allow(unsafe_code)]
    pub(in crate::dispatch) fn put_shared(&self, claim: Runnable) -> Option<Runnable> {
        // SAFETY: a claim that was put in here, and the exchange took it out.
        unsafe { Runnable::from_raw(self.next.swap(claim.into_raw(), Ordering::SeqCst)) }
    }

    /// Takes who is next, where anybody may.
    #[allow(unsafe_code)]
    pub(in crate::dispatch) fn take_shared(&self) -> Option<Runnable> {
        if self.is_empty() {
            return None;
        }
        // SAFETY: as above.
        unsafe { Runnable::from_raw(self.next.swap(ptr::null_mut(), Ordering::AcqRel)) }
    }

    /// Its worker has the thread again.
    #[inline]
    pub(in crate::dispatch) fn enter(&self) {
        // Nobody else writes it.
        let slices = self.slices.load(Ordering::Relaxed);
        self.slices.store(slices.wrapping_add(1), Ordering::Relaxed);
    }

    /// How often its worker has had the thread.
    pub(in crate::dispatch) fn slices(&self) -> usize {
        self.slices.load(Ordering::Relaxed)
    }

    /// A turn begins, with a number that this worker gives once.
    #[inline]
    pub(in crate::dispatch) fn begin(&self, turn: usize, actor: usize) {
        self.actor.store(actor, Ordering::Relaxed);
        self.turn.store(turn, Ordering::Release);
    }

    /// The turn is over.
    #[inline]
    pub(in crate::dispatch) fn rest(&self) {
        self.turn.store(0, Ordering::Release);
        barrier::light();
    }

    /// The number of the turn that goes on, and where its actor lies; 0 for none.
    pub(in crate::dispatch) fn now(&self) -> (usize, usize) {
        let turn = self.turn.load(Ordering::Acquire);
        (turn, self.actor.load(Ordering::Relaxed))
    }

    /// Whether nobody is next.
    #[inline]
    pub(in crate::dispatch) fn is_empty(&self) -> bool {
        self.next.load(Ordering::Relaxed).is_null()
    }

    /// Puts in who is next; gives back who was. For the worker alone, at any time.
    #[inline]
    #[allow(unsafe_code)]
    pub(in crate::dispatch) fn put(&self, claim: Runnable) -> Option<Runnable> {
        let claim = claim.into_raw();
        if self.is_empty() {
            // Nobody else puts anything in.
            self.next.store(claim, Ordering::Release);
            return None;
        }
        // SAFETY: a claim that was put in here, and the exchange took it out; null if it was saved meanwhile.
        unsafe { Runnable::from_raw(self.next.swap(claim, Ordering::AcqRel)) }
    }

    /// Takes who is next. For the worker alone, between two turns.
    #[inline]
    #[allow(unsafe_code)]
    pub(in crate::dispatch) fn take(&self) -> Option<Runnable> {
        if self.guest.load(Ordering::Acquire) != 0 {
            self.see_off();
        }
        let next = self.next.load(Ordering::Relaxed);
        if next.is_null() {
            return None;
        }
        self.next.store(ptr::null_mut(), Ordering::Relaxed);
        // SAFETY: a claim that was put in here; nobody else takes one between two turns.
        unsafe { Runnable::from_raw(next) }
    }

    /// Waits until the guest has gone: it stays for a few instructions.
    #[cold]
    fn see_off(&self) {
        let mut step = 0;
        while self.guest.load(Ordering::Acquire) != 0 {
            spin(&mut step);
        }
    }

    /// Takes who is next out from behind the turn with that number, if it goes on. For one thread at a time.
    #[allow(unsafe_code)]
    pub(in crate::dispatch) fn save(&self, turn: usize) -> Option<Runnable> {
        if self.is_empty() {
            return None;
        }
        self.guest.store(1, Ordering::Relaxed);
        let goes_on = barrier::heavy() && self.turn.load(Ordering::Acquire) == turn;
        let saved = if goes_on {
            self.next.swap(ptr::null_mut(), Ordering::AcqRel)
        } else {
            ptr::null_mut()
        };
        self.guest.store(0, Ordering::Release);
        // SAFETY: a claim that was put in here, and the exchange took it out.
        unsafe { Runnable::from_raw(saved) }
    }
}
