//! Loom models of parking, worker slots and run queues. They race a worker against schedulers, the
//! watchdog and stealers. `injector.rs` covers local injectors.
//!
//! Models of `IdleWorkers` alone use a `Relaxed` counter as the run queue, so the ordering that
//! prevents lost wake-ups must come from `IdleWorkers` itself.

mod injector;

use std::task::{Context, Poll, Wake, Waker};

use loom::sync::Arc;
use loom::sync::atomic::{AtomicUsize, Ordering};
use loom::thread;

use crate::base::sync::UnsafeCell;
use crate::dispatch::inline::InlineSlots;
use crate::dispatch::pool::Handle;
use crate::dispatch::run_queue::Queues;
use crate::dispatch::runnable::{Runnable, claim};
use crate::dispatch::worker::Worker;
use crate::dispatch::worker::idle::IdleWorkers;
use crate::dispatch::worker::slot::WorkerSlot;

/// A dispatcher without actors.
struct Model {
    idle_workers: IdleWorkers,
    queued: AtomicUsize,
}

impl Model {
    fn new(workers: usize) -> Arc<Self> {
        Arc::new(Self {
            idle_workers: IdleWorkers::new(workers),
            queued: AtomicUsize::new(0),
        })
    }

    fn schedule(&self) {
        self.queued.fetch_add(1, Ordering::Relaxed);
        self.idle_workers.notify();
    }

    fn take(&self) -> bool {
        self.queued
            .try_update(Ordering::Relaxed, Ordering::Relaxed, |count| {
                count.checked_sub(1)
            })
            .is_ok()
    }
}

/// The waker of a worker's task: counts, as tokio would note that the task is to be polled.
struct Task(AtomicUsize);

impl Wake for Task {
    fn wake(self: std::sync::Arc<Self>) {
        self.0.fetch_add(1, Ordering::AcqRel);
    }
}

/// A worker as a task that is polled by hand.
struct Sleeper {
    index: usize,
    asleep: bool,
    task: std::sync::Arc<Task>,
    waker: Waker,
}

impl Sleeper {
    fn new(index: usize) -> Self {
        let task = std::sync::Arc::new(Task(AtomicUsize::new(0)));
        Self {
            index,
            asleep: false,
            waker: Waker::from(std::sync::Arc::clone(&task)),
            task,
        }
    }

    fn poll(&mut self, model: &Model) -> Poll<()> {
        let cx = Context::from_waker(&self.waker);
        let is_due = || model.queued.load(Ordering::Relaxed) > 0;
        model
            .idle_workers
            .poll_park(self.index, &mut self.asleep, &cx, is_due)
    }

    /// Takes work until there is none; sleeps. Returns how much it did.
    fn work(&mut self, model: &Model) -> usize {
        let mut done = 0;
        loop {
            while model.take() {
                done += 1;
            }
            if self.poll(model).is_pending() {
                return done;
            }
        }
    }

    fn was_woken(&self) -> bool {
        self.task.0.load(Ordering::Acquire) > 0
    }
}

#[test]
fn loom_parking_worker_sees_new_work() {
    loom::model(|| {
        let model = Model::new(1);
        let scheduler = {
            let model = Arc::clone(&model);
            thread::spawn(move || model.schedule())
        };
        let mut worker = Sleeper::new(0);
        let mut done = worker.work(&model);
        scheduler.join().unwrap();
        if done == 0 {
            assert!(worker.was_woken(), "the worker sleeps beside work");
            done += worker.work(&model);
        }
        assert_eq!(done, 1);
    });
}

#[test]
fn loom_active_worker_does_not_consume_wakeup() {
    loom::model(|| {
        let model = Model::new(2);
        // The lowest index is woken first.
        let mut awake = Sleeper::new(0);
        let mut sleeper = Sleeper::new(1);
        assert!(sleeper.poll(&model).is_pending());
        model.queued.store(1, Ordering::Relaxed);
        assert!(awake.poll(&model).is_ready(), "there is work");
        assert!(model.take());
        let scheduler = {
            let model = Arc::clone(&model);
            thread::spawn(move || model.schedule())
        };
        scheduler.join().unwrap();
        assert!(sleeper.was_woken() && !awake.was_woken());
    });
}

#[test]
fn loom_two_schedulers_wake_two_workers() {
    let mut builder = loom::model::Builder::new();
    builder.preemption_bound = Some(3);
    builder.check(|| {
        let model = Model::new(2);
        let mut first = Sleeper::new(0);
        let mut second = Sleeper::new(1);
        assert_eq!(first.work(&model) + second.work(&model), 0, "both sleep");
        let schedulers: Vec<_> = (0..2)
            .map(|_| {
                let model = Arc::clone(&model);
                thread::spawn(move || model.schedule())
            })
            .collect();
        for scheduler in schedulers {
            scheduler.join().unwrap();
        }
        assert!(first.was_woken() && second.was_woken(), "one wake-up each");
        assert_eq!(first.work(&model) + second.work(&model), 2);
    });
}

#[test]
fn loom_empty_wakeup_does_not_block_later_wakeups() {
    let mut builder = loom::model::Builder::new();
    builder.preemption_bound = Some(3);
    builder.check(|| {
        let model = Model::new(2);
        // The first scheduler's wake-up may be used up by a worker whose work the other one takes.
        let thief = {
            let model = Arc::clone(&model);
            thread::spawn(move || {
                let mut thief = Sleeper::new(1);
                let done = thief.work(&model);
                (done, thief)
            })
        };
        let mut worker = Sleeper::new(0);
        model.schedule();
        let mut done = worker.work(&model);
        model.schedule();
        let (taken, mut thief) = thief.join().unwrap();
        done += taken;
        if done < 2 {
            assert!(
                worker.was_woken() || thief.was_woken(),
                "both sleep beside work"
            );
            if thief.was_woken() {
                done += thief.work(&model);
            }
            if worker.was_woken() {
                done += worker.work(&model);
            }
        }
        assert_eq!(done, 2, "work was left behind");
    });
}

#[test]
fn loom_shutdown_wakes_parking_worker() {
    loom::model(|| {
        let model = Model::new(1);
        let stopper = {
            let model = Arc::clone(&model);
            thread::spawn(move || {
                model.queued.store(1, Ordering::Relaxed);
                model.idle_workers.wake_all();
            })
        };
        let mut worker = Sleeper::new(0);
        let slept = worker.poll(&model).is_pending();
        stopper.join().unwrap();
        assert!(!slept || worker.was_woken(), "the worker slept on");
    });
}

/// One actor state per claim. The claim's holder accesses it as a turn would, so that loom detects
/// missing synchronization between owners.
#[derive(Default)]
struct States([UnsafeCell<usize>; 3]);

// SAFETY: only the owner of its claim accesses a state, which loom checks.
#[allow(unsafe_code)]
unsafe impl Sync for States {}

impl States {
    /// A turn of the actor; its number.
    #[allow(unsafe_code)]
    fn touch(&self, number: usize) -> usize {
        // SAFETY: as above.
        self.0[number].with_mut(|state| unsafe { *state += 1 });
        number
    }

    /// A claim that was scheduled by a turn of its actor.
    fn claim(&self, number: usize) -> Runnable {
        claim(self.touch(number))
    }

    fn run(&self, claim: Runnable) -> usize {
        self.touch(claim.address() / 64)
    }
}

#[test]
fn loom_lifo_actor_is_rescued_or_run_but_not_both() {
    check(|| {
        let worker_slot = Arc::new(WorkerSlot::default());
        let states = Arc::new(States::default());
        let watchdog = {
            let worker_slot = Arc::clone(&worker_slot);
            let states = Arc::clone(&states);
            thread::spawn(move || {
                let (turn, _) = worker_slot.now();
                let saved = (turn != 0).then(|| worker_slot.save(turn)).flatten();
                saved.map(|claim| states.run(claim))
            })
        };
        let mut had = Vec::new();
        let mut note = |claim: Option<Runnable>| had.extend(claim.map(|claim| states.run(claim)));
        for turn in 1..=2 {
            worker_slot.begin(turn, 0);
            note(worker_slot.put(states.claim(turn)));
            worker_slot.rest();
            note(worker_slot.take());
        }
        had.extend(watchdog.join().unwrap());
        had.sort_unstable();
        assert_eq!(had, [1, 2]);
    });
}

#[test]
fn loom_lifo_displacement_races_watchdog() {
    loom::model(|| {
        let worker_slot = Arc::new(WorkerSlot::default());
        let states = Arc::new(States::default());
        worker_slot.begin(1, 0);
        assert!(worker_slot.put(states.claim(1)).is_none());
        let watchdog = {
            let worker_slot = Arc::clone(&worker_slot);
            let states = Arc::clone(&states);
            thread::spawn(move || worker_slot.save(1).map(|claim| states.run(claim)))
        };
        let displaced = worker_slot.put(states.claim(2));
        let mut had: Vec<usize> = displaced
            .map(|claim| states.run(claim))
            .into_iter()
            .collect();
        worker_slot.rest();
        had.extend(worker_slot.take().map(|claim| states.run(claim)));
        had.extend(watchdog.join().unwrap());
        had.sort_unstable();
        assert_eq!(had, [1, 2]);
    });
}

#[test]
fn loom_waking_worker_sees_unnotified_work() {
    loom::model(|| {
        let model = Model::new(1);
        let mut worker = Sleeper::new(0);
        assert!(worker.poll(&model).is_pending());
        model.schedule();
        let caller = {
            let model = Arc::clone(&model);
            thread::spawn(move || {
                model.queued.fetch_add(1, Ordering::Relaxed);
                model.idle_workers.notify_unless_coming();
            })
        };
        let mut done = worker.work(&model);
        caller.join().unwrap();
        if done < 2 {
            let woken = worker.task.0.load(Ordering::Acquire);
            assert_eq!(woken, 2, "the worker sleeps beside work");
            done += worker.work(&model);
        }
        assert_eq!(done, 2);
    });
}

#[test]
fn loom_work_is_seen_when_worker_aborts_parking() {
    check(|| {
        let model = Model::new(1);
        let scheduler = {
            let model = Arc::clone(&model);
            thread::spawn(move || {
                model.schedule();
                model.queued.fetch_add(1, Ordering::Relaxed);
                model.idle_workers.notify_unless_coming();
            })
        };
        let mut worker = Sleeper::new(0);
        let mut done = worker.work(&model);
        scheduler.join().unwrap();
        if done < 2 {
            assert!(worker.was_woken(), "the worker sleeps beside work");
            done += worker.work(&model);
        }
        assert_eq!(done, 2);
    });
}

/// The watchdog takes a claim from an inline slot while the caller may take it back.
#[test]
fn loom_watchdog_sees_state_of_rescued_inline_actor() {
    loom::model(|| {
        let slot_index = Arc::new(WorkerSlot::default());
        let states = Arc::new(States::default());
        let watchdog = {
            let slot_index = Arc::clone(&slot_index);
            let states = Arc::clone(&states);
            thread::spawn(move || {
                let seen = slot_index.next();
                let taken = (seen != 0).then(|| slot_index.take_back(seen)).flatten();
                taken.map(|claim| states.run(claim))
            })
        };
        assert!(slot_index.put_shared(states.claim(1)).is_none());
        let mut had: Vec<usize> = slot_index
            .take_back(claim(1).address())
            .map(|claim| states.run(claim))
            .into_iter()
            .collect();
        had.extend(watchdog.join().unwrap());
        assert_eq!(had, [1]);
    });
}

#[test]
fn loom_inline_actor_runs_once() {
    loom::model(|| {
        let slot_index = Arc::new(WorkerSlot::default());
        let states = Arc::new(States::default());
        let worker = {
            let slot_index = Arc::clone(&slot_index);
            let states = Arc::clone(&states);
            thread::spawn(move || slot_index.take_shared().map(|claim| states.run(claim)))
        };
        let mut had = Vec::new();
        let mut note = |claim: Option<Runnable>| had.extend(claim.map(|claim| states.run(claim)));
        note(slot_index.put_shared(states.claim(1)));
        note(slot_index.put_shared(states.claim(2)));
        note(slot_index.take_back(claim(2).address()));
        note(slot_index.take_shared());
        had.extend(worker.join().unwrap());
        had.sort_unstable();
        assert_eq!(had, [1, 2]);
    });
}

#[test]
fn loom_wake_slot_actor_runs_once() {
    check(|| {
        let wake_slot = Arc::new(WorkerSlot::default());
        let states = Arc::new(States::default());
        let threads = [1, 2].map(|number| {
            let wake_slot = Arc::clone(&wake_slot);
            let states = Arc::clone(&states);
            thread::spawn(move || {
                let refused = wake_slot.try_put_shared(states.claim(number)).err();
                let claims = refused.into_iter().chain(wake_slot.take_shared());
                claims.map(|claim| states.run(claim)).collect::<Vec<_>>()
            })
        });
        let mut had = threads.map(|thread| thread.join().unwrap()).concat();
        had.sort_unstable();
        assert_eq!(had, [1, 2]);
    });
}

#[test]
fn loom_inline_slot_has_one_owner() {
    check(|| {
        let inline_slots = Arc::new(InlineSlots::new(2));
        let states = Arc::new(States::default());
        let have = |inline_slots: &InlineSlots, states: &States| {
            let slot_index = inline_slots.own().expect("there are four");
            states.touch(slot_index);
            inline_slots.disown(slot_index);
        };
        let others = [0, 1].map(|_| {
            let inline_slots = Arc::clone(&inline_slots);
            let states = Arc::clone(&states);
            thread::spawn(move || have(&inline_slots, &states))
        });
        have(&inline_slots, &states);
        others.into_iter().for_each(|other| other.join().unwrap());
    });
}

fn check(model: impl Fn() + Sync + Send + 'static) {
    check_within(4, model);
}

/// Checks a model with a preemption bound, which the environment can override.
fn check_within(preemptions: usize, model: impl Fn() + Sync + Send + 'static) {
    let mut builder = loom::model::Builder::new();
    builder.preemption_bound.get_or_insert(preemptions);
    builder.check(model);
}

/// Takes claims until none is left.
fn drain(take: impl FnMut() -> Option<Runnable>) -> impl Iterator<Item = usize> {
    std::iter::from_fn(take).map(|claim| claim.address() / 64)
}

#[test]
fn loom_owner_and_thief_take_each_actor_once() {
    check(|| {
        let queues = Queues::new();
        let stealers = queues.stealers();
        queues.push_newborn(claim(1));
        queues.push_newborn(claim(2));
        // The fourth call steals the oldest new actor from the owner's own queue.
        assert!((1..4).all(|_| queues.pop_oldest().is_none()));
        let thief = thread::spawn(move || {
            let own = Queues::new();
            let first = stealers.steal_half(&own).map(|claim| claim.address() / 64);
            let more = drain(|| own.pop());
            first.into_iter().chain(more).collect::<Vec<_>>()
        });
        let mut had = Vec::new();
        let mut note =
            |claim: Option<Runnable>| had.extend(claim.map(|claim| claim.address() / 64));
        note(queues.pop_oldest());
        queues.ready.push(claim(3));
        queues.push_newborn(claim(4));
        note(queues.pop_newborn());
        note(queues.pop());
        had.extend(thief.join().unwrap());
        had.extend(drain(|| queues.pop()));
        had.sort_unstable();
        assert_eq!(had, [1, 2, 3, 4]);
    });
}

#[test]
fn loom_contended_steal_is_retried() {
    check(|| {
        let queues = Queues::new();
        let stealers = queues.stealers();
        (1..4).for_each(|number| queues.ready.push(claim(number)));
        let thief = thread::spawn(move || stealers.steal().map(|claim| claim.address() / 64));
        let mut had: Vec<_> = drain(|| queues.pop_oldest()).take(2).collect();
        let stolen = thief.join().unwrap();
        assert!(stolen.is_some(), "there was one for each");
        had.extend(stolen);
        had.sort_unstable();
        assert_eq!(had, [1, 2, 3]);
    });
}

/// A real worker that the test drives manually.
struct Idler {
    worker: Worker,
    handle: Handle,
    sleeper: Sleeper,
}

impl Idler {
    /// Takes what it finds until it sleeps. Returns how much that was.
    fn work(&mut self) -> usize {
        let Sleeper {
            index,
            asleep,
            waker,
            ..
        } = &mut self.sleeper;
        let cx = Context::from_waker(waker);
        let mut done = 0;
        loop {
            done += drain(|| self.worker.pick()).count();
            if self.handle.0.poll_park(*index, asleep, &cx).is_pending() {
                return done;
            }
        }
    }
}

/// Parks the second worker while `share` schedules actors and returns how many it ran itself. The
/// two must run `due` actors in total.
fn while_another_falls_asleep(
    are_tasks: bool,
    due: usize,
    share: impl FnOnce(&Handle, &Worker) -> usize,
) {
    let (handle, [busy, idle]) = Handle::with_two(are_tasks);
    let mut idler = Idler {
        worker: idle,
        handle: handle.clone(),
        sleeper: Sleeper::new(1),
    };
    let other = thread::spawn(move || {
        let done = idler.work();
        (idler, done)
    });
    let mut done = share(&handle, &busy);
    let (mut idler, taken) = other.join().unwrap();
    done += taken;
    if done < due {
        assert!(idler.sleeper.was_woken(), "it sleeps beside work");
        done += idler.work();
    }
    assert_eq!(done, due);
}

/// Has a worker schedule two actors.
fn push_two(busy: &Worker) {
    busy.push_lifo(claim(1));
    busy.push_lifo(claim(2));
}

#[test]
fn loom_surplus_work_wakes_parking_worker() {
    check(|| {
        while_another_falls_asleep(true, 2, |_, busy| {
            push_two(busy);
            // Its slice ends, and the first turn of the next one takes long.
            busy.call_for_help(1);
            usize::from(busy.pick().is_some())
        });
    });
}

#[test]
fn loom_long_turn_wakes_parking_worker() {
    check(|| {
        // The last actor stays in the LIFO slot, where the watchdog would find it.
        while_another_falls_asleep(false, 1, |_, busy| {
            push_two(busy);
            0
        });
    });
}
