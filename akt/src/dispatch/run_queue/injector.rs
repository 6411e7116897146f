//! Per-thread injection queues for actors that tasks schedule.
//!
//! Tasks that spawn, tell or stop many actors would contend on a single global queue. Each thread
//! that has run a worker therefore has a local injector. Only that thread pushes to it, without an
//! atomic exchange, and any worker can steal half of it. A worker prefers its own thread's
//! injector, whose actors are in this core's cache.
//!
//! As with the global injector, a push wakes a worker, and a worker checks for work again after
//! registering as idle, so no wake-up is lost.

use std::cell::Cell;
use std::sync::Arc;

use super::{Queues, until_settled};
use crate::base::sync::{AtomicUsize, Mutex, Ordering};
use crate::dispatch::run_queue::deque::{Stealer, Worker as Deque};
use crate::dispatch::runnable::Runnable;

/// The number of pushes between attempts to shrink a nearly empty queue.
const TRIM_EVERY: usize = 256;

/// Shows that an injector is empty, without the fence that asking its deque costs.
#[derive(Default)]
struct Counts {
    /// The number of pushes, written by the owner after each.
    pushed: AtomicUsize,
    /// A value of `pushed` that was read before the deque was seen empty.
    drained: AtomicUsize,
}

/// The owning thread's end of a local injector.
pub(in crate::dispatch) struct LocalInjector {
    claims: Deque<Runnable>,
    laid: Cell<usize>,
    counts: Arc<Counts>,
}

impl LocalInjector {
    fn new() -> Self {
        Self {
            claims: Deque::new_fifo(),
            laid: Cell::new(0),
            counts: Arc::default(),
        }
    }

    pub(in crate::dispatch) fn lay(&self, claim: Runnable) {
        let laid = self.laid.get().wrapping_add(1);
        self.laid.set(laid);
        if laid.is_multiple_of(TRIM_EVERY)
            && let Some(oldest) = self.claims.pop()
        {
            // A deque shrinks only when its owner pops, and this one is otherwise only stolen from.
            self.claims.push(oldest);
        }
        self.claims.push(claim);
        self.counts.pushed.store(laid, Ordering::Release);
    }

    /// Takes the claim if there is exactly one, which is cheaper than stealing it.
    pub(in crate::dispatch) fn take_single(&self) -> Option<Runnable> {
        if self.claims.len() != 1 {
            return None;
        }
        let claim = self.claims.pop();
        self.counts
            .drained
            .store(self.laid.get(), Ordering::Relaxed);
        claim
    }

    pub(in crate::dispatch) fn take(&self) -> Option<Runnable> {
        self.claims.pop()
    }
}

/// The stealing end of a local injector. Also stores the owner's end while it is unused.
pub(in crate::dispatch) struct Place {
    unused: Mutex<Option<LocalInjector>>,
    claims: Stealer<Runnable>,
    counts: Arc<Counts>,
}

impl Place {
    pub(in crate::dispatch) fn new() -> Self {
        let local_injector = LocalInjector::new();
        Self {
            claims: local_injector.claims.stealer(),
            counts: Arc::clone(&local_injector.counts),
            unused: Mutex::new(Some(local_injector)),
        }
    }

    /// Takes the owner's end, or returns `None` if it is in use.
    pub(in crate::dispatch) fn borrow(&self) -> Option<LocalInjector> {
        self.unused.lock().take()
    }

    pub(in crate::dispatch) fn give_back(&self, local_injector: LocalInjector) {
        *self.unused.lock() = Some(local_injector);
    }

    pub(in crate::dispatch) fn is_empty(&self) -> bool {
        let pushed = self.counts.pushed.load(Ordering::Acquire);
        if pushed == self.counts.drained.load(Ordering::Relaxed) {
            return true;
        }
        let is_empty = self.claims.is_empty();
        if is_empty {
            self.counts.drained.store(pushed, Ordering::Relaxed);
        }
        is_empty
    }

    pub(in crate::dispatch) fn steal(&self) -> Option<Runnable> {
        until_settled(|| self.claims.steal())
    }

    /// Steals one claim and moves up to half of the others to `to`.
    pub(in crate::dispatch) fn steal_half(&self, to: &Queues) -> Option<Runnable> {
        if self.is_empty() {
            return None;
        }
        until_settled(|| self.claims.steal_batch_and_pop(&to.ready))
    }
}

#[cfg(all(test, not(akt_loom)))]
mod tests {
    use std::collections::BTreeSet;
    use std::sync::{Arc, Weak};

    use super::{Place, TRIM_EVERY};
    use crate::dispatch::pool::{Owner, Shared};
    use crate::dispatch::run_queue::Queues;
    use crate::dispatch::runnable::dummy::{Dummy, Witness};

    #[test]
    fn local_injector_yields_once_and_is_reused_by_next_thread() {
        let owner = Arc::new(Witness::default());
        let weak: Weak<dyn Owner> = Arc::<Witness>::downgrade(&owner);
        let shared = Shared::without_workers(weak);
        let dummies: Vec<_> = (0..3 * TRIM_EVERY).map(|_| Dummy::new(&shared)).collect();
        let place = Place::new();
        let queues = Queues::new();
        let local_injector = place.borrow().expect("nobody has it");
        assert!(place.borrow().is_none(), "a thread has it for itself");
        let mut taken = Vec::new();
        for (number, dummy) in dummies.iter().enumerate() {
            local_injector.lay(dummy.claim());
            if number % 100 == 99 {
                taken.extend(place.steal_half(&queues));
                taken.extend(place.steal());
            }
        }
        taken.extend(std::iter::from_fn(|| queues.pop()));
        taken.extend(std::iter::from_fn(|| local_injector.take()));
        assert!(place.is_empty());
        let different: BTreeSet<_> = taken.iter().map(|claim| claim.address()).collect();
        assert_eq!(
            (taken.len(), different.len()),
            (dummies.len(), dummies.len())
        );
        place.give_back(local_injector);
        assert!(place.borrow().is_some());
    }
}
