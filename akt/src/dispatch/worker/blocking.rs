//! Runs turns on the blocking pool, with a fallback if no thread is available.

use std::sync::Arc;

use parking_lot::Mutex;

use crate::base::panic::contain;
use crate::dispatch::pool::Shared;
use crate::dispatch::runnable::{Pace, Runnable};
use crate::dispatch::task;

/// A turn on a thread that may block.
struct BlockingTurn {
    shared: Arc<Shared>,
    /// Taken by the thread that runs the turn.
    claim: Mutex<Option<Runnable>>,
}

impl BlockingTurn {
    fn run(&self) {
        let claim = self.claim.lock().take();
        let rest = claim.and_then(|claim| claim.run_guarded(Pace::Blocking).claim());
        if let Some(claim) = rest {
            self.shared.give_back(claim);
        }
    }
}

impl Drop for BlockingTurn {
    /// Requeues the claim if the runtime shut down before the turn ran.
    fn drop(&mut self) {
        if let Some(claim) = self.claim.get_mut().take() {
            self.shared.give_back(claim);
        }
    }
}

impl Shared {
    /// Lets an actor have its turn on a thread that may block.
    pub(in crate::dispatch) fn run_blocking(self: &Arc<Self>, claim: Runnable) {
        // The task is detached, since it requeues the claim itself.
        self.run_blocking_by(claim, |turn| drop(task::spawn_blocking(turn)));
    }

    /// [`Shared::run_blocking`] with a custom spawner.
    ///
    /// Like tokio, `start` panics if it cannot spawn a thread, and may still have queued the turn.
    /// The turn then runs here, since blocking a worker is better than an actor that may never run.
    fn run_blocking_by(
        self: &Arc<Self>,
        claim: Runnable,
        start: impl FnOnce(Box<dyn FnOnce() + Send>),
    ) {
        let blocking_turn = Arc::new(BlockingTurn {
            shared: Arc::clone(self),
            claim: Mutex::new(Some(claim)),
        });
        let there = Arc::clone(&blocking_turn);
        if !contain(|| start(Box::new(move || there.run()))) {
            tracing::error!(
                "failed to spawn a thread for a blocking handler; running it on a worker"
            );
            blocking_turn.run();
        }
    }
}

#[cfg(all(test, not(akt_loom)))]
mod tests {
    use std::sync::{Arc, Weak};

    use parking_lot::Mutex;

    use crate::dispatch::Owner;
    use crate::dispatch::pool::Shared;
    use crate::dispatch::runnable::dummy::{Dummy, Witness};

    #[test]
    fn blocking_turn_runs_in_place_without_a_thread() {
        type Turn = Box<dyn FnOnce() + Send>;
        let owner = Arc::new(Witness::default());
        let weak: Weak<dyn Owner> = Arc::<Witness>::downgrade(&owner);
        let shared = Shared::without_workers(weak);
        let dummy = Dummy::new(&shared);
        let queued: Mutex<Option<Turn>> = Mutex::new(None);
        shared.run_blocking_by(dummy.claim(), |turn| {
            *queued.lock() = Some(turn);
            panic!("planned: no thread");
        });
        assert_eq!(dummy.turns(), 1);
        // The thread comes after all.
        let turn = queued.lock().take().expect("it was queued");
        turn();
        assert_eq!(dummy.turns(), 1, "not twice");
        shared.run_blocking_by(dummy.claim(), |turn| turn());
        assert_eq!(dummy.turns(), 2, "a turn that unwinds goes no further");
        assert!(shared.take_one().is_none());
        shared.run_blocking_by(dummy.claim(), drop);
        assert_eq!(dummy.turns(), 2);
        assert!(
            shared.take_one().is_some(),
            "a claim comes back from a runtime that is going"
        );
    }
}
