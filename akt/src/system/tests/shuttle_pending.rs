//! Scenarios for the [shuttle harness](crate::system::tests::shuttle) that cover passivation,
//! reactivation, stashing, pending requests, blocking handlers and routers.

#![expect(unreachable_pub, reason = "handlers are `pub` by their meaning")]

use std::sync::Arc;
use std::time::Duration;

use crate::actor::{DeadLetterReason, Passivation, StopReason};
use crate::base::shuttle::runtime::Runtime;
use crate::base::shuttle::time;
use crate::dispatch::task;
use crate::pattern::router::Router;
use crate::prelude::*;
use crate::system::tests::shuttle::{Clerk, ClerkRef, Log, check, either};
use crate::system::{DeadLetters, Eviction};

const NOTES: u64 = 3;
const ALL: [u64; 3] = [0, 1, 2];

/// Spawns two tasks that mix tells and asks. Each returns whether all its asks got a reply.
fn senders(clerk: &ClerkRef) -> [task::JoinHandle<bool>; 2] {
    [0, 1].map(|sender| {
        let clerk = clerk.clone();
        task::spawn(async move {
            let mut is_answered = true;
            for number in 0..NOTES {
                // A rejected message also becomes a dead letter.
                let _ = clerk.note(sender, number).tell();
                if number == sender {
                    is_answered &= clerk.count().await.is_ok();
                }
            }
            is_answered
        })
    })
}

fn lost(letters: &DeadLetters) -> u64 {
    let letters = std::iter::from_fn(|| letters.try_recv());
    letters.filter(|letter| letter.method == "note").count() as u64
}

/// Passivates after a few messages or after a timeout.
fn soon() -> Passivation {
    if either() {
        Passivation::Messages(2)
    } else {
        Passivation::Idle(Duration::from_millis(5))
    }
}

#[test]
fn shuttle_passivation_handles_or_reports_every_message() {
    check(|system| async move {
        let log = Log::default();
        let letters = system.dead_letters(64);
        let made = log.clone();
        let clerk = system.spawn_with(move || Clerk::new(&made));
        let clerk = clerk.with(log.clone()).passivate(soon()).await.unwrap();
        for sender in senders(&clerk) {
            sender.await.unwrap();
        }
        assert_eq!(clerk.stopped().await.reason, StopReason::Passivated);
        let left = Arc::strong_count(&log.0) - 1;
        assert_eq!(left, 0, "it has given back what it was given");
        for sender in [0, 1] {
            let handled = log.of(sender);
            assert!(ALL.starts_with(&handled), "{handled:?}");
        }
        assert_eq!(log.len() + lost(&letters), 2 * NOTES, "none disappears");
    });
}

#[test]
fn shuttle_reactivation_handles_messages_once_in_order() {
    check(|system| async move {
        let log = Log::default();
        let letters = system.dead_letters(64);
        let made = log.clone();
        let clerk = system.spawn_with(move || Clerk::new(&made)).name("clerk");
        let clerk = clerk.passivate(soon()).reactivate().await.unwrap();
        for sender in senders(&clerk) {
            assert!(sender.await.unwrap(), "it comes back for each ask");
        }
        log.reaches(2 * NOTES).await;
        assert_eq!([log.of(0), log.of(1)], [ALL, ALL]);
        if either() {
            clerk.stop();
        }
        system.shutdown().await;
        assert_eq!(lost(&letters), 0);
        assert_eq!(Arc::strong_count(&log.0), 1, "every state was dropped");
    });
}

#[test]
fn shuttle_denied_reactivation_reports_waiting_messages() {
    check(|system| async move {
        let log = Log::default();
        let letters = system.dead_letters(64);
        let made = log.clone();
        let clerk = system.spawn_with(move || Clerk::new(&made)).name("clerk");
        let clerk = clerk.passivate(soon()).reactivate().await.unwrap();
        let senders = [0, 1].map(|sender| {
            let clerk = clerk.clone();
            let taken = (0..NOTES).map(move |number| clerk.note(sender, number).tell().is_ok());
            task::spawn(async move { taken.filter(|taken| *taken).count() as u64 })
        });
        if either() {
            clerk.stop();
        }
        system.shutdown().await;
        let mut taken = 0;
        for sender in senders {
            taken += sender.await.unwrap();
        }
        let letters = std::iter::from_fn(|| letters.try_recv());
        let left = letters.filter(|letter| letter.reason == DeadLetterReason::LeftInMailbox);
        assert_eq!(log.len() + left.count() as u64, taken, "none disappears");
        assert_eq!(Arc::strong_count(&log.0), 1, "every state was dropped");
    });
}

#[test]
fn shuttle_message_during_eviction_reactivates_actor() {
    check(|_| async move {
        let eviction = Eviction::lru(0).every(Duration::from_millis(10));
        let system = ActorSystem::builder("evicts").workers(2).seed(7);
        let system = system.eviction(eviction).start().unwrap();
        let log = Log::default();
        let made = log.clone();
        let clerk = system.spawn_with(move || Clerk::new(&made)).name("clerk");
        let clerk = clerk.evictable().reactivate().await.unwrap();
        for sender in senders(&clerk) {
            assert!(sender.await.unwrap(), "it comes back for each ask");
        }
        log.reaches(2 * NOTES).await;
        assert_eq!([log.of(0), log.of(1)], [ALL, ALL]);
        system.shutdown().await;
        assert_eq!(Arc::strong_count(&log.0), 1, "every state was dropped");
    });
}

/// Stashes notes while closed, and handles none while waiting for a reply.
#[actor(reentrancy = exclusive)]
struct Porter {
    log: Log,
    is_open: bool,
    waits: bool,
}

/// The sender IDs logged for a reply and for an invariant violation.
const ANSWER: u64 = 8;
const FAULT: u64 = 9;

impl Porter {
    fn new(log: &Log, is_open: bool) -> Self {
        Self {
            log: log.clone(),
            is_open,
            waits: false,
        }
    }
}

#[handlers]
impl Porter {
    #[handler]
    pub fn note(&mut self, sender: u64, number: u64, ctx: &mut Ctx<Self>) {
        if self.waits {
            self.log.add(FAULT, number);
        }
        if self.is_open {
            self.log.add(sender, number);
        } else if ctx.stash(ctx.this().note(sender, number)).is_err() {
            self.log.add(FAULT, number);
        }
    }

    #[handler]
    pub fn open(&mut self, is_open: bool, ctx: &mut Ctx<Self>) {
        self.is_open = is_open;
        if is_open {
            ctx.unstash_all();
        }
    }

    #[handler]
    pub fn is_open(&self) -> bool {
        self.is_open
    }

    /// Asks `other`, deferring further messages until the reply arrives.
    #[handler]
    pub fn ask(&mut self, other: PorterRef, ctx: &mut Ctx<Self>) {
        self.waits = true;
        let asked = ctx.request(other.is_open());
        let sent = asked.then(|this: &mut Self, _, answer| {
            this.waits = false;
            let is_expected = matches!(answer, Ok(true) | Err(AskError::Deadlock(_)));
            this.log.add(if is_expected { ANSWER } else { FAULT }, 0);
        });
        if sent.is_err() {
            self.log.add(FAULT, 0);
        }
    }

    #[handler]
    pub fn burst(&mut self) {
        std::panic::resume_unwind(Box::new("planned"));
    }
}

/// Spawns two tasks that send to every porter.
fn visitors(porters: &[PorterRef]) -> [task::JoinHandle<()>; 2] {
    [0, 1].map(|sender| {
        let porters = porters.to_vec();
        task::spawn(async move {
            for number in 0..NOTES {
                for porter in &porters {
                    let _ = porter.note(sender, number).tell();
                }
            }
        })
    })
}

#[test]
fn shuttle_deferred_messages_keep_order_or_are_reported() {
    check(|system| async move {
        let log = Log::default();
        let letters = system.dead_letters(64);
        let made = log.clone();
        let porter = system.spawn_with(move || Porter::new(&made, false));
        let porter = porter.await.unwrap();
        let visitors = visitors(&[porter.clone()]);
        porter.open(true).tell().unwrap();
        if either() {
            // The stash survives the restart.
            porter.burst().tell().unwrap();
        } else {
            porter.open(false).tell().unwrap();
        }
        let stays = either();
        if stays {
            for visitor in visitors {
                visitor.await.unwrap();
            }
            porter.open(true).tell().unwrap();
            log.reaches(2 * NOTES).await;
        } else {
            porter.stop();
            porter.stopped().await;
            for visitor in visitors {
                visitor.await.unwrap();
            }
        }
        for sender in [0, 1] {
            let handled = log.of(sender);
            assert!(ALL.starts_with(&handled), "{handled:?}");
        }
        let lost = lost(&letters);
        assert_eq!(log.len() + lost, 2 * NOTES, "none disappears");
        assert!(!stays || lost == 0);
    });
}

#[test]
fn shuttle_exclusive_request_defers_messages_until_reply() {
    check(|system| async move {
        let logs = [Log::default(), Log::default()];
        let porters = logs
            .each_ref()
            .map(|log| system.spawn(Porter::new(log, true)));
        let [first, second] = porters;
        let porters = [first.await.unwrap(), second.await.unwrap()];
        let visitors = visitors(&porters);
        let [first, second] = &porters;
        // If the two asks overlap, at least one must detect the deadlock.
        first.ask(second.clone()).tell().unwrap();
        second.ask(first.clone()).tell().unwrap();
        for visitor in visitors {
            visitor.await.unwrap();
        }
        for log in &logs {
            log.reaches(2 * NOTES + 1).await;
            assert_eq!([log.of(0), log.of(1)], [ALL, ALL]);
            assert_eq!((log.of(ANSWER).len(), log.of(FAULT).len()), (1, 0));
        }
    });
}

#[test]
fn shuttle_blocking_turn_is_exclusive() {
    check(|system| async move {
        const ASKS: u64 = 3;
        let log = Log::default();
        let clerk = system.spawn(Clerk::new(&log)).await.unwrap();
        let callers = [0, 1].map(|caller| {
            let clerk = clerk.clone();
            task::spawn(async move {
                let mut last = 0;
                for number in 0..ASKS {
                    clerk.note(caller, number).tell().unwrap();
                    let asked = if number % 2 == caller {
                        clerk.compute().await
                    } else {
                        clerk.count().await
                    };
                    let count = asked.expect("nobody stops it");
                    assert!(count > last, "handled once, and in order");
                    last = count;
                }
            })
        });
        for caller in callers {
            caller.await.unwrap();
        }
        assert_eq!(clerk.count().await, Ok(2 * ASKS + 1));
        assert_eq!([log.of(0), log.of(1)], [ALL, ALL]);
    });
}

#[test]
fn shuttle_blocked_thread_does_not_starve_actors() {
    check(|_| async move {
        time::watch_on();
        let island = Runtime::new(2);
        let task = island.spawn(async {
            let system = ActorSystem::builder("kept").workers(2).seed(7);
            let system = system.start().unwrap();
            let log = Log::default();
            let clerk = system.spawn(Clerk::new(&log)).await.unwrap();
            for number in 1..=2 {
                // The replying worker yields its thread to this task.
                clerk.count().await.unwrap();
                clerk.note(0, number).tell().unwrap();
                while log.len() < number {
                    shuttle::thread::yield_now();
                }
            }
            system.shutdown().await;
        });
        task.await.unwrap();
    });
}

#[test]
fn shuttle_a_router_loses_nothing_while_its_routees_change() {
    check(|system| async move {
        let log = Log::default();
        let letters = system.dead_letters(64);
        let made = log.clone();
        let pool = Router::<Clerk>::pool(&system).size(2);
        let router = pool.spawn_with(move || Clerk::new(&made)).await.unwrap();
        let senders = senders(&router);
        let kills = either();
        if kills {
            router.routees()[0].kill();
        } else {
            router.resize(1).await.unwrap();
        }
        for sender in senders {
            assert!(sender.await.unwrap() || kills);
        }
        router.drain();
        router.stopped().await;
        let lost = lost(&letters);
        assert_eq!(log.len() + lost, 2 * NOTES, "none disappears");
        assert!(kills || lost == 0);
    });
}
