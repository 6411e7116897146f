//! Backup workers, which run actors while all regular workers are stalled.
//!
//! Workers are tokio tasks. When a handler blocks its thread, other workers can be stuck on that
//! thread, where idle threads cannot steal them. The [watchdog](crate::dispatch::watchdog) detects
//! that work is queued, a turn is not ending, and no worker has started a turn since its last
//! check. It then runs queued actors on the blocking pool until a worker makes progress. A backup
//! worker parks and is woken like a regular one.
//!
//! A handler that blocks, even on another actor, thus slows a multi-worker system but does not halt
//! it. There is no backup for tokio itself: if handlers block all runtime threads, timers and
//! sockets stall. Backups are not used with a single worker, which is meant to use one thread, or
//! with dedicated threads, which workers never share.

use std::future::poll_fn;
use std::sync::Arc;

use crate::base::limits::WORKERS_MAX;
use crate::base::panic::contain;
use crate::base::sync::Ordering;
use crate::dispatch::pool::Shared;
use crate::dispatch::runnable::Pace;
use crate::dispatch::task;

/// The watchdog's state for starting backup workers.
#[derive(Default)]
pub(in crate::dispatch) struct BackupPool {
    /// Consecutive checks without progress since the last backup was started.
    looks: usize,
    /// The number of turns that backups had completed at the last check.
    turns: usize,
    /// The total number of backups started.
    sent: usize,
}

impl BackupPool {
    /// Returns `true` if another backup is needed, given `standing` active ones and their completed
    /// `turns`.
    fn is_due(&mut self, is_stuck: bool, turns: usize, standing: usize) -> bool {
        let moved = std::mem::replace(&mut self.turns, turns) != turns;
        self.looks = if is_stuck && !moved {
            self.looks + 1
        } else {
            0
        };
        let is_due = self.looks > standing && standing < WORKERS_MAX;
        if is_due {
            self.looks = 0;
        }
        is_due
    }
}

/// A backup worker that is running or about to start.
struct BackupWorker {
    shared: Arc<Shared>,
    runtime: task::Handle,
    /// Its index in the idle list, distinct from all worker indices.
    place: usize,
}

impl Drop for BackupWorker {
    fn drop(&mut self) {
        self.shared.standing.fetch_sub(1, Ordering::Relaxed);
    }
}

impl Shared {
    /// Records whether the workers are stalled, and starts a backup if necessary.
    ///
    /// If the backups block too, another one starts after a delay that grows with their number, up
    /// to `WORKERS_MAX`. None is added while they complete turns, since more threads would only
    /// slow down CPU-bound handlers.
    pub(in crate::dispatch) fn see_to_work(
        self: &Arc<Self>,
        runtime: &task::Handle,
        backups: &mut BackupPool,
        is_stuck: bool,
    ) {
        let was_stuck = self.stuck.swap(is_stuck, Ordering::AcqRel);
        let turns = self.stood.load(Ordering::Relaxed);
        let standing = self.standing.load(Ordering::Relaxed);
        if was_stuck && !is_stuck && standing > 0 {
            // Wake the backups so that they exit.
            self.idle_workers.wake_all();
        }
        if !backups.is_due(is_stuck && self.has_work(), turns, standing) {
            return;
        }
        self.standing.fetch_add(1, Ordering::Relaxed);
        let place = WORKERS_MAX + backups.sent;
        backups.sent += 1;
        let one = BackupWorker {
            shared: Arc::clone(self),
            runtime: runtime.clone(),
            place,
        };
        // On runtime shutdown the closure is dropped, and the exiting workers handle queued actors.
        // Spawning panics if no thread is available, which must not kill the watchdog.
        contain(|| drop(task::spawn_blocking_on(runtime, move || one.work())));
    }
}

impl BackupWorker {
    fn work(&self) {
        let shared = &self.shared;
        let is_over = || !shared.stuck.load(Ordering::Acquire);
        let mut asleep = false;
        while !is_over() && !shared.is_stopped() {
            if let Some(claim) = shared.take_any() {
                if let Some(again) = claim.run_guarded(Pace::Blocking).claim() {
                    shared.give_back(again);
                }
                shared.stood.fetch_add(1, Ordering::Relaxed);
                continue;
            }
            let sleep = poll_fn(|cx| shared.poll_park_unless(self.place, &mut asleep, cx, is_over));
            self.runtime.block_on(sleep);
        }
        shared.idle_workers.leave(self.place);
        // Pass on a wake-up that this backup may have consumed.
        shared.notify();
    }
}

#[cfg(test)]
mod tests {
    use super::{BackupPool, WORKERS_MAX};

    #[test]
    fn backup_workers_start_only_when_blocked_and_are_bounded() {
        let mut backups = BackupPool::default();
        assert!(!backups.is_due(false, 0, 0));
        assert!(backups.is_due(true, 0, 0), "at the first look");
        // The backup is busy but completes turns.
        for turns in 1..100 {
            assert!(!backups.is_due(true, turns, 1));
        }
        // It blocks.
        let looks = (0..9).map(|_| backups.is_due(true, 99, 1));
        let due: Vec<_> = looks.collect();
        assert_eq!(due.iter().filter(|due| **due).count(), 4, "{due:?}");
        for _ in 0..10 * WORKERS_MAX {
            assert!(!backups.is_due(true, 99, WORKERS_MAX));
        }
    }
}
