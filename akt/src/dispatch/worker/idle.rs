//! Where idle workers sleep, and how they are woken without a lock when nobody sleeps.
//!
//! # No lost wake-up
//!
//! A scheduler publishes work, then (after a SeqCst fence) looks for a sleeper. A worker that found nothing
//! enters the list of sleepers, then (after a SeqCst fence) looks for work once more. Of the two looks at least
//! one sees the other side: either the scheduler wakes the worker, or the worker finds the work.
//!
//! ```text
//!   scheduler                 worker
//!   publish work              enter the list
//!   fence                     fence
//!   is anyone in the list?    is there work?
//! ```
//!
//! A worker that was woken is *coming* until it looks for work. Who publishes work that is most likely done before anybody
//! comes for it wakes nobody while one is coming. That holds by the same argument: the worker says that it is coming no more,
//! and then (after a fence) looks for work.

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
    /// How many sleep, readable without the lock.
    sleeping: AtomicUsize,
    /// How many were woken and have not looked for work since, readable without the lock.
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

    /// Changes who sleeps and who is coming.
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

    /// Wakes a sleeping worker, unless one is coming already, which will see what was published before this. To be called
    /// after a `SeqCst` exchange that has published the work: then the fence is in it.
    pub(in crate::dispatch) fn notify_unless_coming(&self) {
        // Loom takes no access but a fence for sequentially consistent.
        #[cfg(akt_loom)]
        fence(Ordering::SeqCst);
        if self.coming.load(Ordering::SeqCst) == 0 {
            self.notify();
        }
    }

    /// Wakes another worker if one was woken and has not come.
    pub(in crate::dispatch) fn notify_if_coming(&self) {
        if self.coming.load(Ordering::Relaxed) > 0 {
            self.notify();
        }
    }

    /// Takes a worker that is going out of the list, so that it uses up nobody's wake-up. Somebody may have counted on it: it is
    /// to [notify](Self::notify) another one, or to look for work until it sleeps again.
    pub(in crate::dispatch) fn leave(&self, index: usize) {
        self.change(|sleepers| {
            let before = sleepers.sleepers.len();
            sleepers.sleepers.retain(|sleeper| sleeper.index != index);
            if sleepers.sleepers.len() == before {
                // It was woken, or has never slept: then somebody is woken once more than need be.
                sleepers.coming = sleepers.coming.saturating_sub(1);
            }
        });
    }

    /// Wakes everyone, to see that the dispatcher has stopped.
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

    /// Sleeps until there may be work, which `is_due` knows. `asleep` is the worker's memory of whether it is in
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
                // It was in the list and is no more: somebody woke it.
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
