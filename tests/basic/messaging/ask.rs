//! Asks: replies, errors, timeouts and missing replies.

use std::time::Duration;

use akt::prelude::*;
use akt_tests::support::{
    Latch, Log, OnDrop, in_virtual_time, on_every_runtime, outside, pass, settle, soon, task,
    thread, until,
};

#[derive(Debug, Clone, PartialEq)]
struct Refusal(u32);

#[actor]
struct Answers {
    latch: Latch,
    log: Log,
    next: Option<AnswersRef>,
}

type AnswersProtocol = <Answers as Actor>::Protocol;

#[handlers]
impl Answers {
    #[handler]
    pub fn double(&self, number: u64) -> u64 {
        number * 2
    }

    #[handler]
    pub async fn double_late(&self, number: u64) -> u64 {
        self.latch.wait().await;
        number * 2
    }

    #[handler]
    pub fn refuse(&mut self, number: u32) -> Result<u32, Refusal> {
        if number == 0 {
            Ok(0)
        } else {
            Err(Refusal(number))
        }
    }

    #[handler]
    pub async fn refuse_late(&mut self, number: u32) -> Result<u32, Refusal> {
        tokio::task::yield_now().await;
        self.refuse(number)
    }

    #[handler]
    pub fn burst(&mut self) -> u32 {
        panic!("planned: sync handler")
    }

    #[handler]
    pub async fn burst_late(&mut self) -> u32 {
        tokio::task::yield_now().await;
        panic!("planned: async handler")
    }

    #[handler]
    pub async fn relay(&self, number: u64) -> Result<u64, AskError> {
        match &self.next {
            Some(next) => next.double(number).await,
            None => Ok(number),
        }
    }

    #[handler]
    pub async fn guarded(&self) -> OnDrop {
        let guard = OnDrop(self.log.clone(), "answer dropped");
        self.latch.wait().await;
        guard
    }
}

fn answers() -> (Answers, Latch, Log) {
    let latch = Latch::default();
    let log = Log::default();
    let actor = Answers {
        latch: latch.clone(),
        log: log.clone(),
        next: None,
    };
    (actor, latch, log)
}

#[test]
fn handler_error_is_a_reply_and_actor_continues() {
    on_every_runtime(|system| async move {
        let actor = system.spawn(answers().0).await.unwrap();
        assert_eq!(actor.refuse(3).await, Err(AskError::Handler(Refusal(3))));
        assert_eq!(
            actor.refuse_late(4).await,
            Err(AskError::Handler(Refusal(4)))
        );
        assert_eq!(actor.refuse(0).await, Ok(0));
        assert_eq!(actor.double(4).await, Ok(8));
    });
}

#[test]
fn panic_fails_ask_immediately() {
    on_every_runtime(|system| async move {
        let actor = system.spawn(answers().0).await.unwrap();
        assert_eq!(soon(actor.burst()).await, Err(AskError::Panicked));
        assert_eq!(soon(actor.stopped()).await.reason, StopReason::Failed);
        let actor = system.spawn(answers().0).await.unwrap();
        assert_eq!(soon(actor.burst_late()).await, Err(AskError::Panicked));
        assert_eq!(soon(actor.stopped()).await.reason, StopReason::Failed);
        assert_eq!(actor.double(1).await, Err(AskError::Stopped));
    });
}

#[test]
fn asks_queued_behind_panic_fail_on_termination() {
    on_every_runtime(|system| async move {
        let (actor, latch, _) = answers();
        let actor = system.spawn(actor).await.unwrap();
        let late = task(actor.double_late(1).into_future());
        latch.reached().await;
        let burst = task(actor.burst().into_future());
        settle().await;
        let behind: Vec<_> = (0..50)
            .map(|number| task(actor.double(number).into_future()))
            .collect();
        settle().await;
        latch.open(1);
        assert_eq!(late.await, Ok(2));
        assert_eq!(burst.await, Err(AskError::Panicked));
        for ask in behind {
            assert_eq!(soon(ask).await, Err(AskError::Stopped));
        }
    });
}

#[test]
fn concurrent_asks_get_their_own_replies() {
    on_every_runtime(|system| async move {
        let actor = system.spawn(answers().0).await.unwrap();
        let asks: Vec<_> = (0..1000)
            .map(|number| (number, actor.double(number).into_future()))
            .collect();
        // Await in reverse order, so that most replies arrive before the first poll.
        for (number, ask) in asks.into_iter().rev() {
            assert_eq!(soon(ask).await, Ok(number * 2));
        }
    });
}

#[test]
fn late_reply_after_timeout_is_harmless() {
    in_virtual_time(|system| async move {
        let (actor, latch, _) = answers();
        let actor = system.spawn(actor).await.unwrap();
        let start = tokio::time::Instant::now();
        let limit = Duration::from_millis(50);
        let timed = actor.double_late(1).timeout(limit).await;
        assert_eq!(timed, Err(AskError::Timeout));
        assert_eq!(start.elapsed(), limit);
        latch.open(1);
        assert_eq!(actor.double(2).await, Ok(4), "the actor went on");
        let timed = task(actor.double_late(3).timeout(limit).into_future());
        latch.reached().await;
        latch.reached().await;
        pass(limit - Duration::from_millis(1)).await;
        latch.open(1);
        assert_eq!(timed.await, Ok(6), "just in time");
        let none = Duration::ZERO;
        assert_eq!(
            actor.double_late(4).timeout(none).await,
            Err(AskError::Timeout)
        );
        latch.open(1);
        assert_eq!(actor.double(5).timeout(limit).await, Ok(10));
    });
}

/// A thread keeps the timer of an answered ask, which may be due before or after the next deadline.
#[test]
fn timeout_does_not_depend_on_the_previous_ask() {
    const SHORT: Duration = Duration::from_millis(5);
    const MEDIUM: Duration = Duration::from_millis(80);
    const LONG: Duration = Duration::from_secs(3600);

    on_every_runtime(|system| async move {
        let quick = system.spawn(answers().0).await.unwrap();
        let (actor, latch, _) = answers();
        let blocked = system.spawn(actor).await.unwrap();
        let caller = task(async move {
            for (previous, limit) in [(LONG, SHORT), (LONG, MEDIUM), (SHORT, MEDIUM)] {
                let _ = quick.double(1).timeout(previous).await;
                let start = tokio::time::Instant::now();
                let outcome = blocked.double_late(1).timeout(limit).await;
                assert_eq!(outcome, Err(AskError::Timeout));
                assert!(start.elapsed() >= limit, "{limit:?} after {previous:?}");
            }
            latch.open(3);
        });
        caller.await;
    });
}

/// After an answered ask, a long timeout starts without a reading of the clock.
#[test]
fn long_timeout_counts_from_the_send_however_late_it_is_awaited() {
    const LIMIT: Duration = Duration::from_secs(1);

    on_every_runtime(|system| async move {
        let quick = system.spawn(answers().0).await.unwrap();
        let (actor, latch, _) = answers();
        let blocked = system.spawn(actor).await.unwrap();
        let awaited_at_once = task({
            let quick = quick.clone();
            let blocked = blocked.clone();
            async move {
                quick.double(1).timeout(60 * LIMIT).await.unwrap();
                let start = tokio::time::Instant::now();
                let outcome = blocked.double_late(1).timeout(LIMIT).await;
                assert_eq!(outcome, Err(AskError::Timeout));
                assert!(start.elapsed() >= LIMIT);
            }
        });
        let awaited_late = task(async move {
            quick.double(1).timeout(60 * LIMIT).await.unwrap();
            let ask = blocked.double_late(1).timeout(LIMIT).into_future();
            // The first of these ends after any timer that the thread has kept.
            for limit in [LIMIT / 10, LIMIT] {
                let later = blocked.double_late(1).timeout(limit).await;
                assert_eq!(later, Err(AskError::Timeout));
            }
            let outcome = tokio::time::timeout(LIMIT * 9 / 10, ask).await;
            assert_eq!(outcome, Ok(Err(AskError::Timeout)));
        });
        awaited_at_once.await;
        awaited_late.await;
        latch.open(4);
    });
}

#[test]
fn a_call_with_a_timeout_sends_nothing_before_it_is_awaited() {
    in_virtual_time(|system| async move {
        let (actor, latch, log) = answers();
        let actor = system.spawn(actor).await.unwrap();
        latch.open(2);
        let limit = Duration::from_millis(50);
        drop(actor.guarded().timeout(limit));
        assert_eq!(actor.double(1).await, Ok(2));
        assert!(log.all().is_empty(), "nothing was handled");
        let call = actor.double_late(1).timeout(limit);
        pass(limit * 2).await;
        assert_eq!(call.await, Ok(2), "the limit counts from the await");
        // The timeout starts when the ask is sent, not when it is polled.
        let asked = actor.double_late(2).timeout(limit).into_future();
        let held = actor.double_late(3).timeout(limit).into_future();
        assert_eq!(asked.await, Ok(4));
        pass(limit * 2).await;
        let start = tokio::time::Instant::now();
        assert_eq!(held.await, Err(AskError::Timeout));
        assert!(start.elapsed() < limit, "{:?}", start.elapsed());
    });
}

#[test]
fn dropped_ask_is_handled_and_its_reply_discarded() {
    on_every_runtime(|system| async move {
        let (actor, latch, log) = answers();
        let actor = system.spawn(actor).await.unwrap();
        let mut ask = Box::pin(actor.guarded().into_future());
        tokio::select! {
            biased;
            _ = &mut ask => panic!("nobody opened the latch"),
            () = latch.reached() => {}
        }
        drop(ask);
        assert!(log.all().is_empty());
        latch.open(1);
        assert_eq!(actor.double(1).await, Ok(2));
        assert_eq!(log.all(), ["answer dropped"]);
        // Dropped before the actor dequeues the message.
        drop(actor.guarded().into_future());
        latch.open(1);
        assert_eq!(actor.double(1).await, Ok(2));
        assert_eq!(log.count("answer dropped"), 2);
    });
}

#[test]
fn asks_of_a_stopped_actor_fail_at_once() {
    on_every_runtime(|system| async move {
        let actor = system.spawn(answers().0).await.unwrap();
        actor.stop();
        soon(actor.stopped()).await;
        let error = actor.double(1).await.unwrap_err();
        assert_eq!(error, AskError::Stopped);
        assert!(error.not_delivered());
        let timed = actor.double(1).timeout(Duration::from_secs(1)).await;
        assert_eq!(timed, Err(AskError::Stopped));
    });
}

#[test]
fn asks_racing_termination_all_complete() {
    on_every_runtime(|system| async move {
        let rounds = if cfg!(akt_sanitize) { 20 } else { 100 };
        for round in 0..rounds {
            let actor = system.spawn(answers().0).await.unwrap();
            let caller = {
                let actor = actor.clone();
                task(async move {
                    let mut answered = 0;
                    for number in 0..200 {
                        match actor.double(number).await {
                            Ok(answer) => {
                                assert_eq!(answer, number * 2);
                                answered += 1;
                            }
                            Err(AskError::Stopped) => return answered,
                            Err(other) => panic!("{other:?}"),
                        }
                        if number % 16 == 0 {
                            tokio::task::yield_now().await;
                        }
                    }
                    answered
                })
            };
            for _ in 0..round % 7 {
                tokio::task::yield_now().await;
            }
            match round % 3 {
                0 => actor.stop(),
                1 => actor.kill(),
                _ => actor.drain(),
            }
            soon(caller).await;
            soon(actor.stopped()).await;
        }
    });
}

#[test]
fn actors_ask_each_other() {
    on_every_runtime(|system| async move {
        let last = system.spawn(answers().0).await.unwrap();
        let mut first = answers().0;
        first.next = Some(last.clone());
        let first = system.spawn(first).await.unwrap();
        let asks: Vec<_> = (0..100)
            .map(|number| (number, task(first.relay(number).into_future())))
            .collect();
        for (number, ask) in asks {
            assert_eq!(soon(ask).await, Ok(number * 2));
        }
        last.kill();
        soon(last.stopped()).await;
        assert_eq!(
            first.relay(1).await,
            Err(AskError::Handler(AskError::Stopped)),
            "the error of the second ask is the answer of the first"
        );
    });
}

#[test]
fn asks_come_from_other_runtimes_and_threads() {
    on_every_runtime(|system| async move {
        let actor = system.spawn(answers().0).await.unwrap();
        let callers: Vec<_> = (0..3)
            .map(|_| {
                let actor = actor.clone();
                thread(move || {
                    outside(async {
                        for number in 0..200 {
                            assert_eq!(actor.double(number).await, Ok(number * 2));
                        }
                    });
                })
            })
            .collect();
        for caller in callers {
            until("the caller has finished", || caller.is_finished()).await;
            caller.join().unwrap();
        }
    });
}

#[test]
fn reply_port_receives_failure_reason() {
    struct Port(Log);
    impl akt::actor::ReplyPort<u64, std::convert::Infallible> for Port {
        fn complete(self: Box<Self>, outcome: Result<u64, AskError>) {
            self.0.add(format!("{outcome:?}"));
        }
    }
    on_every_runtime(|system| async move {
        let (actor, latch, _) = answers();
        let actor = system.spawn(actor).await.unwrap();
        let log = Log::default();
        let port = || Reply::to_port(Box::new(Port(log.clone())));
        let ask = |reply| AnswersProtocol::Double {
            number: 4,
            __reply: reply,
        };
        actor.deliver(ask(port())).unwrap();
        assert_eq!(actor.double(1).await, Ok(2));
        let late = task(actor.double_late(1).into_future());
        latch.reached().await;
        actor.deliver(ask(port())).unwrap();
        actor.stop();
        latch.open(1);
        late.await.unwrap();
        soon(actor.stopped()).await;
        drop(actor.deliver(ask(port())).unwrap_err());
        assert_eq!(log.all(), ["Ok(8)", "Err(Stopped)", "Err(NoReply)"]);
    });
}

#[test]
fn reply_panicking_on_drop_is_contained() {
    #[actor]
    struct Bombs;
    #[handlers]
    impl Bombs {
        #[handler]
        pub fn bomb(&self) -> akt_tests::support::Bomb {
            akt_tests::support::Bomb
        }
        #[handler]
        pub fn nothing(&self) {}
    }
    on_every_runtime(|system| async move {
        let bombs = system.spawn_with(|| Bombs).await.unwrap();
        // A tell has no caller waiting, so the actor drops the reply, which panics.
        bombs.bomb().tell().unwrap();
        assert_eq!(soon(bombs.nothing()).await, Ok(()), "restarted");
        let other = system.spawn(answers().0).await.unwrap();
        assert_eq!(other.double(1).await, Ok(2));
    });
}
