//! What the threads of the runtime schedule beside their workers.
//!
//! A task that spawns, tells or stops one actor after the other schedules each of them, and so do others at the same time. In one
//! queue for everybody they would meet at each claim. So each thread on which a worker has run has a *tray* of its own: it alone
//! lays claims there, without an exchange, and any worker takes half of them at once. A worker looks into the tray of its own
//! thread first, where lies what is in this core's cache.
//!
//! To lay a claim somewhere wakes a worker, as for the queue of everybody else; and who has looked for work in vain looks once more
//! after it has put itself to sleep. So nobody is missed.

use std::cell::Cell;

use super::{Queues, until_settled};
use crate::base::sync::Mutex;
use crate::dispatch::run_queue::deque::{Stealer, Worker as Deque};
use crate::dispatch::runnable::Runnable;

/// After so many claims the tray of a flood is made smaller again, if it is nearly empty.
const TRIM_EVERY: u32 = 256;

/// The end of a tray that belongs to its thread.
pub(in crate::dispatch) struct LocalInjector {
    claims: Deque<Runnable>,
    laid: Cell<u32>,
}

impl LocalInjector {
    fn new() -> Self {
        Self {
            claims: Deque::new_fifo(),
            laid: Cell::new(0),
        }
    }

    pub(in crate::dispatch) fn lay(&self, claim: Runnable) {
        let laid = self.laid.get().wrapping_add(1);
        self.laid.set(laid);
        if laid.is_multiple_of(TRIM_EVERY)
            && let Some(oldest) = self.claims.pop()
        {
            // A deque gives memory back when its owner takes something, and thieves take the rest.
            self.claims.push(oldest);
        }
        self.claims.push(claim);
    }

    pub(in crate::dispatch) fn take(&self) -> Option<Runnable> {
        self.claims.pop()
    }
}

/// A place for a tray: its thread has one end, and everybody the other.
pub(in crate::dispatch) struct Place {
    unused: Mutex<Option<LocalInjector>>,
    claims: Stealer<Runnable>,
}

impl Place {
    pub(in crate::dispatch) fn new() -> Self {
        let local_injector = LocalInjector::new();
        Self {
            claims: local_injector.claims.stealer(),
            unused: Mutex::new(Some(local_injector)),
        }
    }

    /// The thread's end of it; `None` while a thread has it.
    pub(in crate::dispatch) fn borrow(&self) -> Option<LocalInjector> {
        self.unused.lock().take()
    }

    pub(in crate::dispatch) fn give_back(&self, local_injector: LocalInjector) {
        *self.unused.lock() = Some(local_injector);
    }

    pub(in crate::dispatch) fn is_empty(&self) -> bool {
        self.claims.is_empty()
    }

    pub(in crate::dispatch) fn steal(&self) -> Option<Runnable> {
        until_settled(|| self.claims.steal())
    }

    /// Takes one, and moves up to half of what lies beside it to `to`.
    pub(in crate::dispatch) fn steal_half(&self, to: &Queues) -> Option<Runnable> {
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
    fn what_is_laid_is_taken_once_and_the_tray_goes_to_the_next_thread() {
        let owner = Arc::new(Witness::default());
        let weak: Weak<dyn Owner> = Arc::<Witness>::downgrade(&owner);
        let shared = Shared::without_workers(weak);
        let dummies: Vec<_> = (0..3 * TRIM_EVERY).map(|_| Dummy::new(&shared)).collect();
        let (place, queues) = (Place::new(), Queues::new());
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
