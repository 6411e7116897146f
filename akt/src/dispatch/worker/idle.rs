//! Parking and waking of idle workers. Notification takes no lock if no worker is parked.
//!
//! # No lost wake-up
//!
//! A scheduler publishes work, issues a `SeqCst` fence and checks for a parked worker. An idle
//! worker joins the idle list, issues a `SeqCst` fence and checks for work again. At least one
//! check sees the other side's write, so either the scheduler wakes the worker or the worker finds
//! the work.
//!
//! ```text
//!   scheduler                 worker
//!   publish work              enter the list
//!   fence                     fence
//!   is anyone in the list?    is there work?
//! ```
//!
//! A woken worker counts as `coming` until it searches for work. While there is one, a scheduler
//! that expects to run the work itself skips the wake-up. The same argument applies: the worker
//! decrements `coming`, issues a fence and then searches.

use std::task::{Context, Poll, Waker};

use crate::base::sync::{AtomicUsize, Mutex, Ordering, fence};

/// A worker that sleeps: its index, and how to wake it.
struct Sleeper {
    index: usize,
    waker: Waker,
}

/// The sleeping workers of one dispatcher.
pub(in crate::dispatch) struct IdleWorkers {
    sleepers: Mutex<Sleepers>,
    /// The number of parked workers, readable without the lock.
    sleeping: AtomicUsize,
    /// The number of woken workers that have not searched yet, readable without the lock.
    coming: AtomicUsize,
}

struct Sleepers {
    sleepers: Vec<Sleeper>,
    coming: usize,
}

impl IdleWorkers {
    pub(in crate::dispatch) fn new(workers: usize) -> Self {
        Self {
            sleepers: Mutex::new(Sleepers {
                sleepers: Vec::with_capacity(workers),
                coming: 0,
            }),
            sleeping: AtomicUsize::new(0),
            coming: AtomicUsize::new(0),
        }
    }

    /// Updates the list under the lock and publishes the new counts.
    fn change<R>(&self, change: impl FnOnce(&mut Sleepers) -> R) -> R {
        let mut sleepers = self.sleepers.lock();
        let result = change(&mut sleepers);
        self.sleeping
            .store(sleepers.sleepers.len(), Ordering::Relaxed);
        self.coming.store(sleepers.coming, Ordering::SeqCst);
        result
    }

    /// Wakes a sleeping worker; false if there is none. Called after work was published.
    pub(in crate::dispatch) fn notify(&self) -> bool {
        fence(Ordering::SeqCst);
        if self.sleeping.load(Ordering::Relaxed) == 0 {
            return false;
        }
        let woken = self.change(|sleepers| {
            let woken = sleepers.sleepers.pop();
            sleepers.coming += usize::from(woken.is_some());
            woken
        });
        woken.is_some_and(|sleeper| {
            sleeper.waker.wake();
            true
        })
    }

    /// Wakes a parked worker, unless one is already waking up and will see the work. The caller
    /// must have published the work with a `SeqCst` exchange, which acts as the fence.
    pub(in crate::dispatch) fn notify_unless_coming(&self) {
        // Loom models sequential consistency only for fences.
        #[cfg(akt_loom)]
        fence(Ordering::SeqCst);
        if self.coming.load(Ordering::SeqCst) == 0 {
            self.notify();
        }
    }

    /// Wakes another worker if one was woken but has not run yet.
    pub(in crate::dispatch) fn notify_if_coming(&self) {
        if self.coming.load(Ordering::Relaxed) > 0 {
            self.notify();
        }
    }

    /// Removes a worker from the list, so that it does not consume a wake-up. A scheduler may
    /// already rely on it, so it must then [notify](Self::notify) another worker or search for work
    /// until it parks again.
    pub(in crate::dispatch) fn leave(&self, index: usize) {
        self.change(|sleepers| {
            let before = sleepers.sleepers.len();
            sleepers.sleepers.retain(|sleeper| sleeper.index != index);
            if sleepers.sleepers.len() == before {
                // The worker was woken or never parked. The latter costs at most one extra wake-up.
                sleepers.coming = sleepers.coming.saturating_sub(1);
            }
        });
    }

    /// Wakes all workers, so that they check whether to exit.
    pub(in crate::dispatch) fn wake_all(&self) {
        fence(Ordering::SeqCst);
        let sleepers = self.change(|sleepers| {
            sleepers.coming += sleepers.sleepers.len();
            std::mem::take(&mut sleepers.sleepers)
        });
        for sleeper in sleepers {
            sleeper.waker.wake();
        }
    }

    /// Parks until woken, unless `is_due` reports work. `asleep` tracks whether the worker is in
    /// the list.
    pub(in crate::dispatch) fn poll_park(
        &self,
        index: usize,
        asleep: &mut bool,
        cx: &Context<'_>,
        is_due: impl FnOnce() -> bool,
    ) -> Poll<()> {
        let was_woken = self.change(|sleepers| {
            let mut all = sleepers.sleepers.iter_mut();
            match all.find(|sleeper| sleeper.index == index) {
                Some(sleeper) => sleeper.waker.clone_from(cx.waker()),
                // A notifier has removed the worker from the list.
                None if *asleep => {
                    sleepers.coming = sleepers.coming.saturating_sub(1);
                    return true;
                }
                None => sleepers.sleepers.push(Sleeper {
                    index,
                    waker: cx.waker().clone(),
                }),
            }
            false
        });
        *asleep = !was_woken;
        fence(Ordering::SeqCst);
        if was_woken {
            return Poll::Ready(());
        }
        if !is_due() {
            return Poll::Pending;
        }
        self.leave(index);
        *asleep = false;
        Poll::Ready(())
    }
}
