//! Newer messages do not overtake deferred ones.

use std::future::Future;
use std::time::Duration;

use akt::actor::{MailboxKind, MessageContext, Overflow};
use akt::prelude::*;
use akt_tests::support::{
    GateRef, Latch, Log, gate, in_virtual_time, on_every_runtime, pass, settle, soon, task, until,
};

const SECOND: Duration = Duration::from_secs(1);

/// Handles some messages while it defers others.
#[actor(reentrancy = all, in_flight = 1)]
struct Patient {
    latch: Latch,
    log: Log,
}

#[handlers]
impl Patient {
    #[on(terminated)]
    fn terminated(&mut self, _terminated: Terminated) {
        self.log.add("terminated");
    }

    #[handler(reentrant)]
    pub fn watch(&mut self, sender: SenderRef, ctx: &mut Ctx<Self>) {
        ctx.watch(&sender).expect("it is local");
    }

    /// Defers other messages until the latch opens.
    #[handler]
    pub fn request(&mut self, gate: GateRef, ctx: &mut Ctx<Self>) {
        let asked = ctx.request(gate.enter(1)).exclusive();
        let sent = asked.then(|this: &mut Self, _, _| this.log.add("answered"));
        sent.expect("room");
    }

    #[handler]
    pub fn later(&mut self, number: u32) -> impl Future<Output = ()> + Send + use<> {
        self.log.add(number.to_string());
        let latch = self.latch.clone();
        async move { latch.wait().await }
    }

    #[handler]
    pub fn note(&mut self, text: String) {
        self.log.add(text);
    }

    #[handler]
    pub fn set_timer(&mut self, ctx: &mut Ctx<Self>) {
        let rang = |this: &mut Self, _: &mut Ctx<Self>| this.log.add("rang");
        ctx.timer("once").run_once(SECOND, rang);
    }
}

/// Sends a message and stops.
#[actor]
struct Sender;

#[handlers]
impl Sender {
    #[handler]
    pub fn send(&mut self, to: PatientRef, late: bool, ctx: &mut Ctx) {
        for number in 1..=3 {
            if late {
                to.later(number).tell().expect("alive");
            } else {
                to.note(number.to_string()).tell().expect("alive");
            }
        }
        ctx.stop();
    }
}

async fn patient(system: &ActorSystem) -> (PatientRef, Latch, Log) {
    patient_with(system, MailboxKind::Unbounded).await
}

async fn patient_with(system: &ActorSystem, mailbox: MailboxKind) -> (PatientRef, Latch, Log) {
    let latch = Latch::default();
    let log = Log::default();
    let patient = Patient {
        latch: latch.clone(),
        log: log.clone(),
    };
    let patient = system.spawn(patient).mailbox(mailbox).await;
    (patient.unwrap(), latch, log)
}

#[test]
fn terminated_follows_messages_behind_exclusive_request() {
    on_every_runtime(|system| async move {
        for mailbox in [
            MailboxKind::Unbounded,
            MailboxKind::Fair { capacity: None },
            MailboxKind::Priority {
                capacity: None,
                stable: true,
            },
            MailboxKind::Bounded {
                capacity: 64,
                overflow: Overflow::DropOldest,
            },
        ] {
            let (patient, latch, log) = patient_with(&system, mailbox).await;
            let gate = gate(&system, &latch).await;
            let sender = system.spawn(Sender).await.unwrap();
            soon(patient.watch(sender.clone())).await.unwrap();
            soon(patient.request(gate)).await.unwrap();
            latch.reached().await;
            sender.send(patient.clone(), false).tell().unwrap();
            soon(sender.stopped()).await;
            settle().await;
            latch.open(1);
            until("all are there", || log.all().len() == 5).await;
            assert_eq!(log.all(), ["answered", "1", "2", "3", "terminated"]);
        }
    });
}

#[test]
fn terminated_follows_messages_behind_in_flight_limit() {
    on_every_runtime(|system| async move {
        let (patient, latch, log) = patient(&system).await;
        let sender = system.spawn(Sender).await.unwrap();
        soon(patient.watch(sender.clone())).await.unwrap();
        sender.send(patient.clone(), true).tell().unwrap();
        soon(sender.stopped()).await;
        settle().await;
        latch.open(3);
        until("all are there", || log.all().len() == 4).await;
        assert_eq!(log.all(), ["1", "2", "3", "terminated"]);
    });
}

/// Enough for sends to overlap with completions.
const MESSAGES: u32 = 1_000;

#[test]
fn messages_waiting_at_limit_are_not_overtaken() {
    on_every_runtime(|system| async move {
        let (patient, latch, log) = patient(&system).await;
        latch.open(usize::try_from(MESSAGES).unwrap());
        for number in 0..MESSAGES {
            patient.later(number).tell().unwrap();
            if number % 16 == 0 {
                tokio::task::yield_now().await;
            }
        }
        until("all have begun", || {
            patient
                .stats()
                .is_ok_and(|stats| stats.processed == u64::from(MESSAGES))
        })
        .await;
        let order: Vec<String> = (0..MESSAGES).map(|number| number.to_string()).collect();
        assert!(log.all() == order, "an order was lost");
    });
}

#[test]
fn drain_at_in_flight_limit_handles_no_newer_messages() {
    in_virtual_time(|system| async move {
        let (patient, latch, log) = patient(&system).await;
        for number in 0..2 {
            patient.later(number).tell().unwrap();
        }
        settle().await;
        patient.drain();
        settle().await;
        patient.note("newer".into()).tell().unwrap();
        let context = MessageContext::new().with("tenant", "acme");
        let note = || patient.note("newer, with a context".into()).tell();
        context.enter(note).unwrap();
        settle().await;
        latch.open(2);
        assert_eq!(soon(patient.stopped()).await.reason, StopReason::Stopped);
        assert_eq!(log.all(), ["0", "1"]);
    });
}

#[test]
fn timer_callback_waits_for_an_exclusive_request() {
    in_virtual_time(|system| async move {
        let (patient, latch, log) = patient(&system).await;
        let gate = gate(&system, &latch).await;
        soon(patient.set_timer()).await.unwrap();
        soon(patient.request(gate)).await.unwrap();
        pass(SECOND * 2).await;
        assert!(log.all().is_empty(), "{:?}", log.all());
        latch.open(1);
        settle().await;
        assert_eq!(log.all(), ["answered", "rang"]);
    });
}

/// Handles its timer in only one state.
#[actor(states(Open, Shut))]
struct Door {
    log: Log,
}

#[handlers]
impl Door {
    #[handler]
    pub fn set(&mut self, ctx: &mut Ctx<Self>) {
        ctx.timer("every").every(SECOND, |me| me.tick());
        let me = ctx.this();
        ctx.timer("once").once(SECOND * 2, me.tick());
        ctx.become_(DoorState::Shut);
    }

    #[handler(in(Open), otherwise = dead_letter)]
    pub fn tick(&mut self) {
        self.log.add("tick");
    }

    #[handler]
    pub fn open(&mut self, ctx: &mut Ctx<Self>) -> usize {
        ctx.become_(DoorState::Open);
        ctx.timers()
    }
}

#[test]
fn timer_fires_again_after_rejected_message() {
    in_virtual_time(|system| async move {
        let log = Log::default();
        let door = system.spawn(Door { log: log.clone() }).await.unwrap();
        soon(door.set()).await.unwrap();
        for _ in 0..35 {
            pass(SECOND / 10).await;
        }
        assert!(log.all().is_empty());
        assert_eq!(
            soon(door.open()).await,
            Ok(1),
            "the one that rings once is over"
        );
        pass(SECOND).await;
        assert_eq!(log.count("tick"), 1);
    });
}

/// Resumes after a failure.
#[actor]
struct Stubborn {
    log: Log,
    latch: Latch,
}

#[handlers]
impl Stubborn {
    #[handler]
    pub fn tick(&mut self, ctx: &mut Ctx<Self>) {
        let mut runs = 0;
        ctx.timer("runs")
            .run_every(SECOND, move |this: &mut Self, _| {
                runs += 1;
                this.log.add(format!("runs {runs}"));
                assert_ne!(runs, 2, "planned: a callback");
            });
        let mut makes = 0;
        ctx.timer("makes").every(SECOND, move |me| {
            makes += 1;
            assert_ne!(makes, 2, "planned: a message is not made");
            me.note(makes)
        });
    }

    #[handler]
    pub fn note(&mut self, number: u32) {
        self.log.add(format!("made {number}"));
    }

    #[handler]
    pub async fn burst(&mut self) {
        self.latch.wait().await;
        panic!("planned: burst");
    }

    #[handler]
    pub fn restarts(&self, ctx: &Ctx) -> u32 {
        ctx.restarts()
    }
}

#[test]
fn interval_continues_when_actor_resumes_after_panic() {
    in_virtual_time(|system| async move {
        let log = Log::default();
        let latch = Latch::default();
        let actor = Stubborn {
            log: log.clone(),
            latch,
        };
        let actor = system
            .spawn(actor)
            .decide(|_| akt::supervision::DirectiveOnce::Resume);
        let actor = actor.await.unwrap();
        soon(actor.tick()).await.unwrap();
        for _ in 0..40 {
            pass(SECOND / 10).await;
        }
        for entry in ["runs 1", "runs 2", "runs 3", "made 1", "made 3"] {
            assert_eq!(log.count(entry), 1, "{entry}: {:?}", log.all());
        }
    });
}

#[test]
fn failure_during_a_pending_restart_restarts_once() {
    in_virtual_time(|system| async move {
        let log = Log::default();
        let latch = Latch::default();
        let own = latch.clone();
        let factory = move || Stubborn {
            log: log.clone(),
            latch: own.clone(),
        };
        let actor = system.spawn_with(factory).await.unwrap();
        let bursts = task(actor.burst().into_future());
        latch.reached().await;
        actor.restart().unwrap();
        settle().await;
        latch.open(1);
        assert_eq!(soon(bursts).await, Err(AskError::Panicked));
        assert_eq!(soon(actor.restarts()).await, Ok(1));
    });
}
