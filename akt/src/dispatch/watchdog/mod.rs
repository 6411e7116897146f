//! Who sees that a handler keeps a worker.
//!
//! Each worker notes in its [seat](crate::dispatch::worker::slot) that a turn begins, and that it is over. The watchdog, a thread, looks there:
//! every few milliseconds while there are turns, and seldom when there are none. A turn that it sees twice is long: what waits
//! behind it on that worker is given to the others. One that it has seen for as long as a turn may take is told, once.
//!
//! The rounds of the [watchdog](super::watchdog): what it does about what it sees.
//!
//! A turn that does not end keeps who waits behind it: that goes to other workers, and is told when it is long enough. What was
//! scheduled from outside, or lies in the hand of an asker, may wait although workers sleep, since the one that was woken for it
//! can be kept on its way, by a task that computes on its thread: then another one is woken. The same task may keep workers that
//! have given it the thread for a moment. Tokio has these wait for the end of the task, unless somebody wakes them. And it has
//! its timers and sockets wait, if it was the thread which looked for them that has the long turn.

pub(super) mod backup;
pub(super) mod barrier;

use std::io;
use std::sync::{Arc, Weak};
use std::task::Waker;
use std::time::{Duration, Instant};

use crate::base::limits::LONG_TURN;
use crate::base::panic::contain;
use crate::base::sync::{Ordering, park_timeout};
use crate::base::time::cpu_now;
use crate::dispatch::pool::{Dispatcher, Owner, Shared};
use crate::dispatch::task;
use crate::dispatch::watchdog::backup::BackupPool;
use crate::dispatch::worker::slot::WorkerSlot;

/// Looks in a row without a turn after which the watchdog looks seldom.
const QUIET: u32 = 16;

/// A turn that goes on and on.
#[derive(Debug, PartialEq, Eq)]
pub(super) struct Long {
    pub(super) worker: usize,
    pub(super) turn: usize,
    pub(super) actor: usize,
    pub(super) since: Duration,
    /// Whether it is to be told: it is longer than a turn may be, and was not told before.
    pub(super) blocks: bool,
}

/// What the watchdog has seen of one worker.
#[derive(Clone, Copy)]
struct Seen {
    turn: usize,
    first: Instant,
    told: bool,
}

/// The memory of the watchdog.
pub(super) struct Watch {
    limit: Duration,
    /// Whether there are other workers, who can take what waits.
    helps: bool,
    seen: Vec<Option<Seen>>,
    quiet: u32,
    stuck: bool,
}

impl Watch {
    pub(super) fn new(limit: Duration, helps: bool) -> Self {
        Self {
            limit,
            helps,
            seen: Vec::new(),
            // The first actors may begin at once, and nobody would rouse it.
            quiet: 0,
            stuck: false,
        }
    }

    /// Whether a turn was long at the last look, and no worker had begun another one since the look before it.
    pub(super) fn is_stuck(&self) -> bool {
        self.stuck
    }

    /// Whether no worker has had a turn for a while.
    pub(super) fn is_quiet(&self) -> bool {
        self.quiet >= QUIET
    }

    /// A worker has begun after a rest: it is worth looking for a while.
    pub(super) fn rouse(&mut self) {
        if self.is_quiet() {
            self.quiet = 0;
        }
    }

    /// How long until the next look.
    pub(super) fn pause(&self) -> Duration {
        if self.helps && !self.is_quiet() {
            LONG_TURN.min(self.limit / 2)
        } else {
            self.limit / 2
        }
    }

    /// The long turns at `now`: of the workers, and of the askers, who have numbers behind them. Whether work goes on is seen
    /// in the workers alone, since askers of other systems have a turn there as well.
    pub(super) fn look<'a>(
        &mut self,
        workers: impl ExactSizeIterator<Item = &'a WorkerSlot>,
        askers: &'a [WorkerSlot],
        now: Instant,
    ) -> Vec<Long> {
        let own = workers.len();
        self.quiet = self.quiet.saturating_add(1);
        let (mut long, mut moved) = (Vec::new(), false);
        for (worker, worker_slot) in workers.chain(askers).enumerate() {
            if worker == self.seen.len() {
                self.seen.push(None);
            }
            let Some(seen) = self.seen.get_mut(worker) else {
                break;
            };
            let (turn, actor) = worker_slot.now();
            if worker < own {
                if turn != 0 {
                    self.quiet = 0;
                }
                moved |= seen.is_none_or(|seen| seen.turn != turn);
            }
            let Some(known) = seen.as_mut().filter(|seen| seen.turn == turn && turn != 0) else {
                *seen = Some(Seen {
                    turn,
                    first: now,
                    told: false,
                });
                continue;
            };
            let since = now.saturating_duration_since(known.first);
            if since < LONG_TURN.min(self.limit) {
                continue;
            }
            let blocks = since >= self.limit && !std::mem::replace(&mut known.told, true);
            long.push(Long {
                worker,
                turn,
                actor,
                since,
                blocks,
            });
        }
        self.stuck = !moved && !long.is_empty();
        long
    }
}

/// What the watchdog has seen that nobody had begun with.
#[derive(Default)]
struct Left {
    /// Whether something came from outside.
    waits: bool,
    /// How often each worker had had a thread.
    slices: Vec<usize>,
    /// Which actors askers had in their hands.
    lent: Vec<usize>,
}

impl Dispatcher {
    /// Looks from time to time whether an actor keeps a worker: gives what waits behind it to other workers, and tells the
    /// owner when it is for longer than `limit`. Workers that are tasks of `runtime` have stand-ins there.
    ///
    /// # Errors
    /// When the operating system refuses a thread.
    pub(crate) fn watch(&self, limit: Duration, runtime: &task::Handle) -> io::Result<()> {
        let (shared, owner) = (
            Arc::downgrade(&self.handle().0),
            Weak::clone(&self.handle().0.owner),
        );
        let mut watch = Watch::new(limit, self.workers() > 1);
        let (mut backups, mut left) = (BackupPool::default(), Left::default());
        let runtime = runtime.clone();
        let thread = task::spawn_thread("akt-watchdog", move || {
            loop {
                park_timeout(watch.pause());
                let (Some(shared), Some(owner)) = (shared.upgrade(), owner.upgrade()) else {
                    return;
                };
                if shared.is_stopped() {
                    return;
                }
                // Code of users runs here: whoever reads the log, and the last references to actors. The next round is due whatever
                // that does.
                contain(|| {
                    if shared.look(&mut watch, &*owner) {
                        see_to_driver(&runtime);
                    }
                    if shared.collect(&mut left) {
                        watch.rouse();
                    }
                    if shared.is_last && shared.is_parallel() {
                        shared.see_to_work(&runtime, &mut backups, watch.is_stuck());
                    }
                });
            }
        })?;
        // A second one goes on until it looks.
        let _ = self.handle().0.watchdog.set(thread.thread().clone());
        Ok(())
    }
}

/// Lets a thread of the runtime that sleeps look for timers and sockets, if there is one. One thread at a time does that, and
/// none while it runs a task, until another one has had something to do: so a long turn on that thread would hold them all up.
fn see_to_driver(runtime: &task::Handle) {
    drop(task::spawn_on(runtime, async {}));
}

impl Shared {
    /// One look of the watchdog. Whether there is a long turn.
    fn look(&self, watch: &mut Watch, owner: &dyn Owner) -> bool {
        if !self.dozes.load(Ordering::Relaxed) {
            // This look may fall between two turns of whoever has roused it.
            watch.rouse();
        }
        let workers = self.worker_slots.iter().map(|worker_slot| &**worker_slot);
        let turns = watch.look(workers, self.inline_slots.worker_slots(), cpu_now());
        for long in &turns {
            self.help(long.worker, long.turn);
            if long.blocks {
                owner.blocked(long.actor, long.worker, long.since);
            }
        }
        self.dozes.store(watch.is_quiet(), Ordering::Relaxed);
        !turns.is_empty()
    }

    /// Sees to what has lain somewhere since the last look, although a worker may sleep: one that was woken for it may be kept on
    /// its way, by a task that computes on its thread. Whether there is more to be looked at soon.
    fn collect(&self, left: &mut Left) -> bool {
        for (worker_slot, seen) in self.inline_slots.worker_slots().iter().zip(&left.lent) {
            if *seen != 0
                && let Some(claim) = worker_slot.take_back(*seen)
            {
                self.inject(claim);
            }
        }
        let waits = self.has_injected();
        let waited = std::mem::replace(&mut left.waits, waits) && waits;
        self.call_back(&left.slices, waited && !self.notify());
        left.slices.clear();
        left.slices.extend(
            self.worker_slots
                .iter()
                .map(|worker_slot| worker_slot.slices()),
        );
        left.lent.clear();
        left.lent.extend(
            self.inline_slots
                .worker_slots()
                .iter()
                .map(WorkerSlot::next),
        );
        waits || self.inline_slots.has_any()
    }

    /// Notes how a worker is woken that is a task.
    pub(super) fn know_worker(&self, index: usize, waker: &Waker) {
        if let Some(task) = self.tasks.get(index) {
            // It is the same one for as long as the task lives.
            let _ = task.set(waker.clone());
        }
    }

    /// Wakes workers that gave back their thread and have had none since, where `slices` says how often each had had one: then
    /// any thread may run them. Those that have left something in their queues, or `all` of them.
    fn call_back(&self, slices: &[usize], all: bool) {
        let workers = self
            .worker_slots
            .iter()
            .zip(&self.stealers)
            .zip(&self.tasks);
        for (((worker_slot, queue), task), slices) in workers.zip(slices) {
            let is_away = worker_slot.slices() == *slices && worker_slot.now().0 == 0;
            if is_away
                && (all || !queue.is_empty())
                && let Some(task) = task.get()
            {
                task.wake_by_ref();
            }
        }
    }

    /// Gives what waits behind a long turn to the other workers.
    fn help(&self, worker: usize, turn: usize) {
        let next = self
            .worker_slots
            .get(worker)
            .and_then(|worker_slot| worker_slot.save(turn));
        if let Some(claim) = next {
            self.inject(claim);
        }
        // What is put into the queue of a worker during a turn wakes nobody.
        if self
            .stealers
            .get(worker)
            .is_some_and(|queue| !queue.is_empty())
        {
            self.notify();
        }
    }

    /// A worker begins after a rest: the watchdog looks more often again. If it falls asleep at this moment that comes
    /// later, at the next rest, or when it looks by itself.
    pub(super) fn rouse_watchdog(&self) {
        if self.dozes.load(Ordering::Relaxed)
            && self.dozes.swap(false, Ordering::Relaxed)
            && let Some(watchdog) = self.watchdog.get()
        {
            watchdog.unpark();
        }
    }
}

#[cfg(all(test, not(akt_loom)))]
mod tests {
    use std::time::{Duration, Instant};

    use super::{Long, QUIET, Watch, WorkerSlot};
    use crate::base::limits::LONG_TURN;
    use crate::base::time::cpu_now;

    const SECOND: Duration = Duration::from_secs(1);

    fn look(watch: &mut Watch, worker_slots: &[WorkerSlot], now: Instant) -> Vec<Long> {
        watch.look(worker_slots.iter(), &[], now)
    }

    fn told(watch: &mut Watch, worker_slots: &[WorkerSlot], now: Instant) -> usize {
        let long = look(watch, worker_slots, now);
        long.iter().filter(|long| long.blocks).count()
    }

    #[test]
    fn a_long_turn_is_told_once_and_a_short_or_an_idle_one_never() {
        let start = cpu_now();
        let worker_slots = [WorkerSlot::default(), WorkerSlot::default()];
        let mut watch = Watch::new(SECOND, true);
        worker_slots[0].begin(1, 7);
        assert_eq!(told(&mut watch, &worker_slots, start), 0);
        assert_eq!(told(&mut watch, &worker_slots, start + SECOND / 2), 0);
        let long = look(&mut watch, &worker_slots, start + SECOND);
        let expected = Long {
            worker: 0,
            turn: 1,
            actor: 7,
            since: SECOND,
            blocks: true,
        };
        assert_eq!(long, [expected]);
        assert_eq!(
            told(&mut watch, &worker_slots, start + 5 * SECOND),
            0,
            "told once"
        );
        worker_slots[0].begin(2, 8);
        assert_eq!(told(&mut watch, &worker_slots, start + 6 * SECOND), 0);
        worker_slots[0].begin(3, 9);
        let another = told(&mut watch, &worker_slots, start + 8 * SECOND);
        assert_eq!(another, 0, "another turn");
        worker_slots[0].rest();
        assert_eq!(told(&mut watch, &worker_slots, start + 9 * SECOND), 0);
        let resting = look(&mut watch, &worker_slots, start + 99 * SECOND);
        assert_eq!(resting, [], "a worker may rest for as long as it likes");
    }

    #[test]
    fn askers_that_run_actors_are_told_of_and_hide_no_workers_that_are_stuck() {
        let start = cpu_now();
        let (workers, askers) = ([WorkerSlot::default()], [WorkerSlot::default()]);
        let mut watch = Watch::new(SECOND, true);
        workers[0].begin(1, 7);
        askers[0].begin(1, 8);
        let mut look = |after| watch.look(workers.iter(), &askers, start + after);
        assert_eq!(look(Duration::ZERO), []);
        let told = look(SECOND);
        let told: Vec<_> = told.iter().map(|long| (long.worker, long.actor)).collect();
        assert_eq!(told, [(0, 7), (1, 8)]);
        askers[0].begin(2, 8);
        assert_eq!(look(2 * SECOND).len(), 1);
        assert!(watch.is_stuck(), "an asker that goes on is no worker");
    }

    #[test]
    fn a_turn_is_long_when_it_is_seen_again_after_the_pause() {
        let start = cpu_now();
        let worker_slots = [WorkerSlot::default()];
        let mut watch = Watch::new(SECOND, true);
        assert_eq!(watch.pause(), LONG_TURN, "the first turn may begin at once");
        worker_slots[0].begin(1, 7);
        assert_eq!(look(&mut watch, &worker_slots, start), []);
        assert_eq!(watch.pause(), LONG_TURN);
        let later = start + watch.pause();
        let long = look(&mut watch, &worker_slots, later);
        assert_eq!(long.len(), 1);
        assert!(!long[0].blocks);
        worker_slots[0].rest();
        for _ in 0..QUIET {
            assert_eq!(watch.pause(), LONG_TURN);
            look(&mut watch, &worker_slots, start + SECOND);
        }
        assert_eq!(watch.pause(), SECOND / 2);
    }
}

#[cfg(test)]
mod round_tests {
    use std::sync::Arc;
    use std::sync::atomic::{AtomicUsize, Ordering};
    use std::task::{Context, Wake, Waker};

    use super::Left;
    use crate::dispatch::pool::Handle;
    use crate::dispatch::runnable::claim;

    /// Counts how often a worker is woken.
    #[derive(Default)]
    struct Task(AtomicUsize);

    impl Wake for Task {
        fn wake(self: Arc<Self>) {
            self.0.fetch_add(1, Ordering::Relaxed);
        }
    }

    /// One thread and no race; but what can be taken away for a test is taken away from models.
    fn run(test: fn()) {
        #[cfg(akt_loom)]
        loom::model(test);
        #[cfg(not(akt_loom))]
        test();
    }

    #[test]
    fn loom_workers_that_have_had_no_thread_since_the_last_look_are_called_back() {
        run(|| {
            let (handle, workers) = Handle::with_two(true);
            let shared = &handle.0;
            let tasks: [Arc<Task>; 2] = Default::default();
            let wakers = tasks.clone().map(Waker::from);
            for (index, waker) in wakers.iter().enumerate() {
                shared.know_worker(index, waker);
            }
            let mut left = Left::default();
            // How often each worker has been woken since the look before.
            let mut look = || {
                shared.collect(&mut left);
                tasks
                    .each_ref()
                    .map(|task| task.0.swap(0, Ordering::Relaxed))
            };

            let mut asleep = false;
            let context = Context::from_waker(&wakers[1]);
            assert!(shared.poll_park(1, &mut asleep, &context).is_pending());
            assert_eq!([look(), look()], [[0, 0]; 2], "nothing waits for them");

            // The first one has a turn in which it schedules two actors: one of them lies in its queue then.
            shared.worker_slots[0].enter();
            shared.worker_slots[0].begin(1, 64);
            workers[0].push_lifo(claim(2));
            workers[0].push_lifo(claim(3));
            assert_eq!([look(), look()], [[0, 0]; 2], "it has its thread");
            shared.worker_slots[0].rest();
            assert_eq!(look(), [1, 0], "it had it since long ago");
            shared.worker_slots[0].enter();
            assert_eq!(look(), [0, 0], "it had it a moment ago");
            assert_eq!([look(), look()], [[1, 0]; 2], "it is out of reach");

            // What comes from outside is for whoever sleeps, and then for everybody.
            assert!(workers[0].pick().is_some() && workers[0].pick().is_some());
            shared.injector.push(claim(4));
            assert_eq!(look(), [0, 0], "somebody may be coming for it");
            assert_eq!(look(), [0, 1], "the other one sleeps");
            assert_eq!(look(), [1, 1], "nobody sleeps, and nobody comes");
        });
    }
}
