//! Shuttle tests of the whole local runtime. Shuttle picks the next thread at every atomic access
//! and lock.
//!
//! The tests use the real actors, mailboxes, system queue, replies, supervision, registry, shutdown
//! and dispatcher, including the watchdog and inline execution.
//! [`base::shuttle`](crate::base::shuttle) replaces the tokio runtime. Each scenario runs under a
//! random scheduler and under one with few, adversarial preemptions. Shuttle also reports any
//! indefinite wait as a deadlock. It does not check memory orderings; loom does.
//!
//! Run the tests with `.ci/shuttle`. A failure prints its schedule, which
//! `AKT_SHUTTLE_REPLAY=SCHEDULE .ci/shuttle NAME` replays.

#![expect(unreachable_pub, reason = "handlers are `pub` by their meaning")]

use std::future::{Future, IntoFuture as _};
use std::sync::{Arc, Mutex};

use futures_util::future::join;
use shuttle::rand::Rng as _;
use shuttle::scheduler::{PctScheduler, RandomScheduler, ReplayScheduler, Scheduler};
use shuttle::{Config, Runner};
use tokio::sync::Notify;

use crate::base::shuttle::runtime::Runtime;
use crate::base::shuttle::time;
use crate::dispatch::task;
use crate::prelude::*;

/// Iterations per scenario and scheduler. `AKT_SHUTTLE_ITERATIONS` overrides it.
const ITERATIONS: usize = 2000;
/// How often the second scheduler preempts.
const PREEMPTIONS: usize = 3;
/// Threads of the runtime, each with a worker.
const THREADS: usize = 3;

fn run<F: Future<Output = ()>>(scenario: fn(ActorSystem) -> F) {
    time::begin();
    let runtime = Runtime::new(THREADS);
    runtime.block_on(async {
        let system = ActorSystem::builder("runs").workers(THREADS).seed(7);
        // Disable the watchdog in half of the runs, because it can mask lost wakeups.
        let system = if either() {
            system
        } else {
            system.watchdog(None)
        };
        let system = system.start().expect("a system");
        scenario(system.clone()).await;
        system.shutdown().await;
        assert_eq!(system.top_level_actors(), 0);
    });
}

fn under<F: Future<Output = ()> + 'static>(
    scheduler: impl Scheduler + 'static,
    scenario: fn(ActorSystem) -> F,
) {
    let mut config = Config::new();
    config.silence_warnings = true;
    Runner::new(scheduler, config).run(move || run(scenario));
}

/// Runs the scenario under both schedulers, or replays one schedule.
pub(in crate::system) fn check<F: Future<Output = ()> + 'static>(scenario: fn(ActorSystem) -> F) {
    // Do process-wide lazy initialization in a warm-up run, so that each later run can be replayed
    // alone.
    under(RandomScheduler::new_from_seed(0, 1), scenario);
    if let Ok(schedule) = std::env::var("AKT_SHUTTLE_REPLAY") {
        return under(ReplayScheduler::new_from_encoded(&schedule), scenario);
    }
    let iterations = std::env::var("AKT_SHUTTLE_ITERATIONS");
    let iterations = iterations.map_or(ITERATIONS, |number| number.parse().expect("a number"));
    under(RandomScheduler::new(iterations), scenario);
    under(PctScheduler::new(PREEMPTIONS, iterations), scenario);
}

/// Returns a random boolean from shuttle, so that replays get the same value.
pub(in crate::system) fn either() -> bool {
    shuttle::rand::thread_rng().gen_bool(0.5)
}

/// The sender and sequence number of each handled message, in order.
#[derive(Clone, Default)]
pub(in crate::system) struct Log(pub(in crate::system) Arc<(Mutex<Vec<(u64, u64)>>, Notify)>);

impl Log {
    pub(in crate::system) fn add(&self, sender: u64, number: u64) {
        self.0.0.lock().unwrap().push((sender, number));
        self.0.1.notify_one();
    }

    /// Waits until the log has `length` entries.
    pub(in crate::system) async fn reaches(&self, length: u64) {
        while self.len() < length {
            self.0.1.notified().await;
        }
    }

    pub(in crate::system) fn of(&self, sender: u64) -> Vec<u64> {
        let log = self.0.0.lock().unwrap();
        let own = log.iter().filter(|(other, _)| *other == sender);
        own.map(|(_, number)| *number).collect()
    }

    pub(in crate::system) fn len(&self) -> u64 {
        self.0.0.lock().unwrap().len() as u64
    }
}

/// A test actor that logs the messages it receives.
#[actor]
pub(in crate::system) struct Clerk {
    log: Log,
    asked: u64,
}

impl Clerk {
    pub(in crate::system) fn new(log: &Log) -> Self {
        Self {
            log: log.clone(),
            asked: 0,
        }
    }
}

#[handlers]
impl Clerk {
    #[handler(inline)]
    pub fn note(&mut self, sender: u64, number: u64) {
        self.log.add(sender, number);
    }

    /// Increments and returns the call count.
    #[handler(inline)]
    pub fn count(&mut self) -> u64 {
        self.asked += 1;
        self.asked
    }

    /// Asks `other` for its count and awaits the reply in the handler.
    #[handler]
    pub async fn count_of(&mut self, other: ClerkRef) -> Option<u64> {
        other.count().await.ok()
    }

    /// Like `count`, but on a blocking thread.
    #[handler(blocking)]
    pub fn compute(&mut self) -> u64 {
        self.asked += 1;
        self.asked
    }

    /// Panics without invoking the panic hook, which would print the schedule each time.
    #[handler]
    pub fn burst(&mut self) {
        std::panic::resume_unwind(Box::new("planned"));
    }

    #[handler]
    pub fn watch(&mut self, target: ClerkRef, ctx: &mut Ctx) {
        ctx.watch(&target).expect("of this process");
    }

    #[handler]
    pub fn child(&mut self, ctx: &mut Ctx) -> Option<ClerkRef> {
        ctx.spawn(Self::new(&self.log)).start().ok()
    }

    /// Spawns children that have start hooks, without waiting for them to start.
    #[handler]
    pub fn train(&mut self, ctx: &mut Ctx) -> Vec<TraineeRef> {
        let trainees = (0..3).map(|_| ctx.spawn(Trainee(self.log.clone())).start());
        trainees.flatten().collect()
    }

    #[on(terminated)]
    fn terminated(&mut self, terminated: Terminated) {
        self.log.add(terminated.uid, 0);
    }
}

/// Has a start hook, which may fail.
#[actor]
pub(in crate::system) struct Trainee(Log);

#[handlers]
impl Trainee {
    #[on(start)]
    fn start(&mut self, ctx: &Ctx<Self>) -> Result<(), StartError> {
        self.0.add(ctx.this().uid(), 0);
        either()
            .then_some(())
            .ok_or(StartError::new(std::fmt::Error))
    }

    #[handler]
    pub fn greet(&self, ctx: &Ctx<Self>) -> u64 {
        ctx.this().uid()
    }
}

#[test]
fn shuttle_messages_are_handled_in_order_or_reported() {
    check(|system| async move {
        const NOTES: u64 = 4;
        let logs = [Log::default(), Log::default()];
        let letters = system.dead_letters(64);
        let first = system.spawn(Clerk::new(&logs[0])).await.unwrap();
        let second = system.spawn(Clerk::new(&logs[1]));
        // Sometimes use a dedicated thread.
        let second = if either() { second.pinned() } else { second };
        let second = second.await.unwrap();
        let senders = [0, 1].map(|sender| {
            let clerks = [first.clone(), second.clone()];
            task::spawn(async move {
                for number in 0..NOTES {
                    for clerk in &clerks {
                        // A rejected message also becomes a dead letter.
                        let _ = clerk.note(sender, number).tell();
                    }
                    if number == sender {
                        let [first, second] = &clerks;
                        let _ = first.count().await;
                        second.count().await.expect("nobody stops it");
                    }
                }
            })
        });
        if either() {
            first.kill();
        } else {
            first.stop();
        }
        for sender in senders {
            sender.await.unwrap();
        }
        second.count().await.expect("nobody stops it");
        first.stopped().await;
        for sender in [0, 1] {
            let handled = logs[0].of(sender);
            let in_order: Vec<_> = (0..handled.len() as u64).collect();
            assert_eq!(handled, in_order, "a part from the beginning");
            assert_eq!(logs[1].of(sender), [0, 1, 2, 3]);
        }
        let letters = std::iter::from_fn(|| letters.try_recv());
        let lost = letters.filter(|letter| letter.method == "note").count();
        assert_eq!(logs[0].len() + lost as u64, 2 * NOTES, "none disappears");
    });
}

#[test]
fn shuttle_caller_may_run_actor_inline() {
    check(|system| async move {
        const ASKS: u64 = 6;
        let clerks = [Log::default(), Log::default()].map(|log| system.spawn(Clerk::new(&log)));
        let [first, second] = clerks;
        let first = first.await.unwrap();
        let second = second.await.unwrap();
        let callers = [0, 1].map(|caller| {
            let first = first.clone();
            let second = second.clone();
            task::spawn(async move {
                let mut last = 0;
                for _ in 0..ASKS {
                    // From a task, and from inside of a handler.
                    let count = if caller == 0 {
                        first.count().await.unwrap()
                    } else {
                        second.count_of(first.clone()).await.unwrap().unwrap()
                    };
                    assert!(count > last, "handled once, and in order");
                    last = count;
                }
            })
        });
        for caller in callers {
            caller.await.unwrap();
        }
        assert_eq!(first.count().await, Ok(2 * ASKS + 1));
    });
}

#[test]
fn shuttle_concurrent_asks_get_replies() {
    check(|system| async move {
        let clerks = [0, 1].map(|_| system.spawn(Clerk::new(&Log::default())));
        let [first, second] = clerks;
        let first = first.await.unwrap();
        let second = second.await.unwrap();
        let callers = [0, 1].map(|_| {
            let first = first.clone();
            let second = second.clone();
            task::spawn(async move {
                for _ in 0..3 {
                    // The second ask displaces the first actor from this thread's inline slot.
                    let (one, other) =
                        join(first.count().into_future(), second.count().into_future()).await;
                    assert!(one.is_ok() && other.is_ok());
                }
            })
        });
        for caller in callers {
            caller.await.unwrap();
        }
    });
}

#[test]
fn shuttle_inline_actor_runs_despite_late_poll() {
    check(|system| async move {
        let callers = [0, 1].map(|_| {
            let system = system.clone();
            task::spawn(async move {
                let log = Log::default();
                let clerk = system.spawn(Clerk::new(&log)).await.unwrap();
                // A thread gets an inline slot once it has run a worker.
                for number in 1..=4 {
                    clerk.note(0, number).await.unwrap();
                }
                for number in 5..=8 {
                    let mut answer = clerk.note(0, number).into_future();
                    answer.sent().await;
                    log.reaches(number).await;
                    answer.await.unwrap();
                }
            })
        });
        for caller in callers {
            caller.await.unwrap();
        }
    });
}

#[test]
fn shuttle_capacity_waiter_succeeds_or_fails() {
    check(|system| async move {
        let log = Log::default();
        let clerk = system.spawn(Clerk::new(&log));
        let clerk = clerk.mailbox(MailboxKind::bounded(1)).await.unwrap();
        let letters = system.dead_letters(64);
        let senders = [0, 1].map(|sender| {
            let clerk = clerk.clone();
            task::spawn(async move {
                for number in 0..3 {
                    let _ = clerk.note(sender, number).send().await;
                }
            })
        });
        let ends = either();
        if ends {
            clerk.stop();
        }
        for sender in senders {
            sender.await.unwrap();
        }
        clerk.drain();
        clerk.stopped().await;
        let lost = std::iter::from_fn(|| letters.try_recv()).count() as u64;
        assert_eq!(log.len() + lost, 6);
        assert!(ends || lost == 0, "there was room for all");
        for sender in [0, 1] {
            let handled = log.of(sender);
            assert!(handled.is_sorted_by(|one, next| one < next), "{handled:?}");
        }
    });
}
