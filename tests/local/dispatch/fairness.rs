//! Fairness: an actor does not wait for an unrelated handler, and a flooded actor delays others
//! only by microseconds.

use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use akt::actor::MailboxKind;
use akt::prelude::*;
use akt_tests::support::{Wait, one_thread, soon, task, threads};
use tokio::time::Instant;

/// Forwards a flag, or waits for one without yielding.
#[actor]
struct Member;

#[handlers]
impl Member {
    #[handler]
    pub fn raise(&mut self, flag: Arc<AtomicBool>) {
        flag.store(true, Ordering::Release);
    }

    /// Returns at once.
    #[handler]
    pub fn tell_on(&mut self, other: MemberRef, flag: Arc<AtomicBool>) {
        let _ = other.raise(flag).tell();
    }

    /// Blocks until `other` has run.
    #[handler]
    pub fn tell_and_compute(&mut self, other: MemberRef, flag: Arc<AtomicBool>) {
        let _ = other.raise(Arc::clone(&flag)).tell();
        while !flag.load(Ordering::Acquire) {
            std::thread::yield_now();
        }
    }

    /// Tells several actors and blocks until the first has run.
    #[handler]
    pub fn tell_all_and_compute(&mut self, others: Vec<MemberRef>, flags: Vec<Arc<AtomicBool>>) {
        for (other, flag) in others.iter().zip(&flags) {
            let _ = other.raise(Arc::clone(flag)).tell();
        }
        while !flags.iter().all(|flag| flag.load(Ordering::Acquire)) {
            std::thread::yield_now();
        }
    }

    /// Blocks its thread until the flag is set.
    #[handler]
    pub fn wait_for(&mut self, flag: Arc<AtomicBool>) {
        while !flag.load(Ordering::Acquire) {
            std::thread::yield_now();
        }
    }

    /// Like `wait_for`, with a timeout. Returns whether the flag was set.
    #[handler]
    pub fn is_raised_soon(&mut self, flag: Arc<AtomicBool>) -> bool {
        let since = std::time::Instant::now();
        while !flag.load(Ordering::Acquire) {
            if since.elapsed() > Duration::from_secs(20) {
                return false;
            }
            std::hint::spin_loop();
        }
        true
    }

    #[handler]
    pub fn compute(&mut self, done: Arc<AtomicUsize>) {
        let since = std::time::Instant::now();
        while since.elapsed() < Duration::from_micros(200) {}
        done.fetch_add(1, Ordering::Relaxed);
    }

    #[handler]
    pub fn again(&mut self, ctx: &Ctx<Self>) {
        let _ = ctx.this().again().tell();
    }

    #[handler]
    pub fn get(&self) -> u64 {
        7
    }

    #[handler]
    pub fn write(&mut self, line: &'static str, log: Arc<Mutex<Vec<&'static str>>>) {
        log.lock().unwrap().push(line);
    }
}

/// A worker assumes that handlers are slow until it has measured them.
#[test]
fn caller_resumes_before_next_slow_handler() {
    let mailboxes = [
        MailboxKind::Unbounded,
        MailboxKind::Fair { capacity: None },
        MailboxKind::bounded(8),
    ];
    for mailbox in mailboxes {
        who_was_answered_goes_on(mailbox);
    }
}

fn who_was_answered_goes_on(mailbox: MailboxKind) {
    let log = Arc::new(Mutex::new(Vec::new()));
    one_thread().wait(async {
        let system = ActorSystem::new("answered").unwrap();
        let member = system.spawn(Member).mailbox(mailbox).await.unwrap();
        let answer = member.get().into_future();
        member
            .write("the next message", Arc::clone(&log))
            .tell()
            .unwrap();
        soon(answer).await.unwrap();
        log.lock().unwrap().push("who asked");
        soon(system.shutdown()).await;
    });
    let log = log.lock().unwrap();
    assert_eq!(*log, ["who asked", "the next message"], "{mailbox:?}");
}

#[test]
fn recipient_of_busy_handler_runs_on_another_worker() {
    threads(2).wait(async {
        let system = ActorSystem::new("long").unwrap();
        let busy = system.spawn(Member).await.unwrap();
        let other = system.spawn(Member).await.unwrap();
        for _ in 0..5 {
            let flag = Arc::new(AtomicBool::new(false));
            // This would hang if `other` had to wait for the handler to return.
            soon(busy.tell_and_compute(other.clone(), flag).into_future())
                .await
                .unwrap();
        }
        let mut others = Vec::new();
        for _ in 0..3 {
            others.push(system.spawn(Member).await.unwrap());
        }
        let flags = others.iter().map(|_| Arc::default()).collect();
        soon(busy.tell_all_and_compute(others, flags).into_future())
            .await
            .unwrap();
        soon(system.shutdown()).await;
    });
}

/// The woken caller may block the thread of the worker that replied.
#[test]
fn work_scheduled_by_handler_does_not_wait_for_resumed_caller() {
    threads(2).wait(async {
        let system = ActorSystem::new("kept").unwrap();
        let member = system.spawn(Member).await.unwrap();
        let other = system.spawn(Member).await.unwrap();
        let caller = task(async move {
            for _ in 0..2_000 {
                let flag = Arc::new(AtomicBool::new(false));
                let raised = Arc::clone(&flag);
                member.tell_on(other.clone(), raised).await.unwrap();
                // Spin without yielding.
                let since = std::time::Instant::now();
                while !flag.load(Ordering::Acquire) {
                    assert!(since.elapsed() < Duration::from_secs(30), "it waits");
                    std::thread::yield_now();
                }
            }
        });
        soon(caller).await;
        soon(system.shutdown()).await;
    });
}

/// One thread at a time drives the timers. It also runs the woken task and the actor that the task
/// tells.
#[test]
fn timers_fire_while_handler_blocks_driver_thread() {
    const MOMENT: Duration = Duration::from_millis(20);
    threads(4).wait(async {
        let system = ActorSystem::new("timers").unwrap();
        let member = system.spawn(Member).await.unwrap();
        for _ in 0..5 {
            let rang = Arc::new(AtomicBool::new(false));
            let member = member.clone();
            let waits = Arc::clone(&rang);
            let start = Instant::now();
            let computes = task(async move {
                tokio::time::interval_at(start + MOMENT, MOMENT)
                    .tick()
                    .await;
                member.is_raised_soon(waits).await
            });
            let rings = task(async move {
                tokio::time::interval_at(start + 3 * MOMENT, MOMENT)
                    .tick()
                    .await;
                rang.store(true, Ordering::Release);
            });
            assert_eq!(computes.await, Ok(true), "no timer fired meanwhile");
            rings.await;
        }
        soon(system.shutdown()).await;
    });
}

#[test]
fn actors_run_while_all_workers_are_blocked() {
    threads(2).wait(async {
        let system = ActorSystem::new("kept").unwrap();
        let flag = Arc::new(AtomicBool::new(false));
        let mut kept = Vec::new();
        for _ in 0..4 {
            let busy = system.spawn(Member).await.unwrap();
            kept.push(busy.wait_for(Arc::clone(&flag)).into_future());
        }
        let other = system.spawn(Member).await.unwrap();
        // Only the first ask waits for a backup worker to start.
        assert_eq!(soon(other.get().into_future()).await, Ok(7));
        let asks = async {
            for _ in 0..10_000 {
                assert_eq!(other.get().await, Ok(7));
            }
        };
        soon(asks).await;
        soon(other.raise(flag).into_future()).await.unwrap();
        for kept in kept {
            soon(kept).await.unwrap();
        }
        soon(system.shutdown()).await;
    });
}

/// Returns the 75th percentile of ask latency. Higher percentiles are sensitive to preemption by
/// other processes.
async fn usual(member: &MemberRef, asks: usize) -> Duration {
    let mut took = Vec::with_capacity(asks);
    for _ in 0..asks {
        let asked = Instant::now();
        assert_eq!(member.get().await, Ok(7));
        took.push(asked.elapsed());
    }
    took.sort_unstable();
    took[asks * 3 / 4]
}

#[test]
fn flooded_actor_keeps_other_replies_under_a_millisecond() {
    // Sanitizers slow everything down.
    let limit = Duration::from_millis(if cfg!(akt_sanitize) { 100 } else { 1 });
    threads(2).wait(async {
        let system = ActorSystem::new("flood").unwrap();
        // One for each worker.
        let flooded = [
            system.spawn(Member).await.unwrap(),
            system.spawn(Member).await.unwrap(),
        ];
        for _ in 0..1000 {
            flooded.iter().for_each(|one| one.again().tell().unwrap());
        }
        let quiet = system.spawn(Member).await.unwrap();
        // This is not a runtime thread, so it never runs an actor inline.
        soon(async { while usual(&quiet, 2000).await >= limit {} }).await;
        flooded.iter().for_each(|one| one.kill());
        soon(system.shutdown()).await;
    });
}

/// Each task wakes the worker for a single turn, as the connections of an HTTP server do.
#[test]
fn backlog_of_slow_handlers_does_not_delay_tasks() {
    const CALLS: usize = 200;
    let test = async {
        let system = ActorSystem::new("backlog").unwrap();
        let member = system.spawn(Member).await.unwrap();
        for _ in 0..1000 {
            member.get().await.unwrap();
        }
        let done = Arc::new(AtomicUsize::new(0));
        let mut tasks = tokio::task::JoinSet::new();
        for _ in 0..CALLS {
            let member = member.clone();
            let done = Arc::clone(&done);
            tasks.spawn(async move {
                member.compute(Arc::clone(&done)).tell().unwrap();
                done.load(Ordering::Relaxed)
            });
        }
        tasks.join_all().await.into_iter().max().unwrap()
    };
    let runtime = threads(1);
    let ran_first = runtime.wait(runtime.spawn(test)).unwrap();
    assert!(ran_first < CALLS * 3 / 4, "{ran_first}");
}
