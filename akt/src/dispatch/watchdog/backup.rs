//! Who works while nobody else does.
//!
//! The workers of a system are tasks, and which thread of the runtime a task is on is tokio's choice. When a handler blocks its
//! thread, other workers may lie on the same one, where nobody takes them from, while other threads have nothing to do. The
//! [watchdog](crate::dispatch::watchdog) sees that: something is queued, a turn does not end, and no worker has begun another one since
//! it looked last. Then it lets a thread that may block run what is queued, until a worker moves again. When nothing is left it
//! sleeps where idle workers do, and is woken as they are.
//!
//! So a handler that blocks, or waits for another actor without awaiting it, slows down a system with several workers, and does
//! not stop its actors. Nobody stands in for tokio: when handlers block all threads of the runtime, its timers and sockets wait.
//! A system with one worker has asked for one thread; workers with threads of their own cannot lie on the same one.

use std::future::poll_fn;
use std::sync::Arc;

use crate::base::limits::WORKERS_MAX;
use crate::base::panic::contain;
use crate::base::sync::Ordering;
use crate::dispatch::pool::Shared;
use crate::dispatch::runnable::Pace;
use crate::dispatch::task;

/// What the watchdog remembers of those who stand in.
#[derive(Default)]
pub(in crate::dispatch) struct BackupPool {
    /// Looks in a row at which nobody had moved, since the last one was sent for.
    looks: usize,
    /// Turns that they had ended at the last look.
    turns: usize,
    /// How many were ever sent for.
    sent: usize,
}

impl BackupPool {
    /// Whether one more is to stand in, where so many do and have ended so many `turns`.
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

/// One that stands in, or will.
struct BackupWorker {
    shared: Arc<Shared>,
    runtime: task::Handle,
    /// Its number among those who sleep, which no worker has.
    place: usize,
}

impl Drop for BackupWorker {
    fn drop(&mut self) {
        self.shared.standing.fetch_sub(1, Ordering::Relaxed);
    }
}

impl Shared {
    /// Notes whether no worker moves, and lets somebody stand in if so.
    ///
    /// One that was stood in for by a handler that blocks is followed by another one, the later the more there are. Where
    /// handlers compute instead, turns end all the time, and more threads would only make each of them longer. There are never
    /// more than there may be workers.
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
            // They leave.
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
        // When the runtime goes this is dropped with it, and what is queued is seen to by those who leave. It panics if there
        // is no thread, which must not end the watchdog.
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
        // It may have been woken for something that it leaves behind.
        shared.notify();
    }
}

#[cfg(test)]
mod tests {
    use super::{BackupPool, WORKERS_MAX};

    #[test]
    fn more_stand_in_only_where_those_before_block_and_there_is_an_end_to_it() {
        let mut backups = BackupPool::default();
        assert!(!backups.is_due(false, 0, 0));
        assert!(backups.is_due(true, 0, 0), "at the first look");
        // The one that stands in computes: it ends turns.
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
