//! Mailbox ordering is preserved during an exclusive request.

use akt::actor::{DeadLetterReason, MailboxKind};
use akt::prelude::*;
use akt_tests::support::{GateRef, Latch, Log, gate, in_virtual_time, settle, soon};

#[actor(mailbox = priority, reentrancy = exclusive)]
struct Ward {
    gate: GateRef,
    pause: Latch,
    log: Log,
}

#[handlers]
impl Ward {
    #[handler]
    pub fn request(&mut self, ctx: &mut Ctx<Self>) {
        let asked = ctx.request(self.gate.enter(1));
        let sent = asked.then(|this: &mut Self, _, _| this.log.add("answered"));
        sent.expect("room");
    }

    #[handler]
    pub fn plain(&mut self, text: String) {
        self.log.add(text);
    }

    #[handler(priority = 1)]
    pub fn urgent(&mut self, text: String) {
        self.log.add(text);
    }

    /// Holds up the mailbox until the latch opens, without making a request.
    #[handler(priority = 2)]
    pub async fn pause(&mut self) {
        self.pause.wait().await;
    }

    /// Reentrant, so it can run while the request is in flight.
    #[handler(reentrant, priority = 255)]
    pub fn panic(&mut self) {
        panic!("planned: panic");
    }
}

/// Sends messages with an actor as the sender.
#[actor]
struct Sender;

#[handlers]
impl Sender {
    #[handler]
    pub fn send(&self, to: WardRef, texts: Vec<String>) {
        for text in texts {
            to.plain(text).tell().expect("alive");
        }
    }
}

struct Begun {
    ward: WardRef,
    answers: Latch,
    pause: Latch,
    log: Log,
}

/// An actor whose exclusive request is in flight.
async fn begun(system: &ActorSystem, mailbox: MailboxKind) -> Begun {
    let answers = Latch::default();
    let pause = Latch::default();
    let log = Log::default();
    let gate = gate(system, &answers).await;
    let own = (pause.clone(), log.clone());
    let factory = move || Ward {
        gate: gate.clone(),
        pause: own.0.clone(),
        log: own.1.clone(),
    };
    let ward = system.spawn_with(factory).mailbox(mailbox).await.unwrap();
    soon(ward.request()).await.unwrap();
    answers.reached().await;
    Begun {
        ward,
        answers,
        pause,
        log,
    }
}

fn priority(stable: bool) -> MailboxKind {
    let capacity = None;
    MailboxKind::Priority { capacity, stable }
}

#[test]
fn priority_applies_behind_exclusive_request() {
    in_virtual_time(|system| async move {
        for stable in [true, false] {
            let begun = begun(&system, priority(stable)).await;
            let Begun { ward, log, .. } = &begun;
            ward.plain("plain".into()).tell().unwrap();
            settle().await;
            ward.urgent("urgent".into()).tell().unwrap();
            ward.pause().tell().unwrap();
            settle().await;
            assert!(log.all().is_empty());
            begun.answers.open(1);
            begun.pause.reached().await;
            ward.plain("newer".into()).tell().unwrap();
            ward.urgent("newer and urgent".into()).tell().unwrap();
            begun.pause.open(1);
            settle().await;
            let order = ["answered", "urgent", "newer and urgent", "plain", "newer"];
            assert_eq!(log.all(), order);
        }
    });
}

#[test]
fn sender_fairness_applies_behind_exclusive_request() {
    in_virtual_time(|system| async move {
        let begun = begun(&system, MailboxKind::Fair { capacity: None }).await;
        let ward = &begun.ward;
        let [busy, modest] = [Sender, Sender].map(|sender| system.spawn(sender));
        let busy = busy.await.unwrap();
        let modest = modest.await.unwrap();
        let texts = |all: &[&str]| all.iter().map(|text| (*text).to_owned()).collect();
        let sent = busy.send(ward.clone(), texts(&["busy 1", "busy 2", "busy 3"]));
        soon(sent).await.unwrap();
        settle().await;
        let sent = modest.send(ward.clone(), texts(&["modest 1", "modest 2"]));
        soon(sent).await.unwrap();
        settle().await;
        begun.answers.open(1);
        settle().await;
        let order = [
            "answered", "busy 1", "modest 1", "busy 2", "modest 2", "busy 3",
        ];
        assert_eq!(begun.log.all(), order);
    });
}

#[test]
fn priority_applies_when_restart_ends_exclusive_request() {
    in_virtual_time(|system| async move {
        let begun = begun(&system, priority(true)).await;
        let ward = &begun.ward;
        ward.plain("plain".into()).tell().unwrap();
        settle().await;
        ward.urgent("urgent".into()).tell().unwrap();
        settle().await;
        assert_eq!(soon(ward.panic()).await, Err(AskError::Panicked));
        settle().await;
        assert_eq!(begun.log.all(), ["urgent", "plain"]);
    });
}

#[test]
fn drain_handles_deferred_messages_by_priority() {
    in_virtual_time(|system| async move {
        let begun = begun(&system, priority(true)).await;
        let ward = &begun.ward;
        ward.plain("plain".into()).tell().unwrap();
        settle().await;
        ward.urgent("urgent".into()).tell().unwrap();
        settle().await;
        ward.drain();
        settle().await;
        begun.answers.open(1);
        soon(ward.stopped()).await;
        assert_eq!(begun.log.all(), ["answered", "urgent", "plain"]);
    });
}

#[test]
fn messages_behind_exclusive_request_are_not_reported_as_stashed() {
    in_virtual_time(|system| async move {
        let letters = system.dead_letters(16);
        let begun = begun(&system, MailboxKind::Unbounded).await;
        let ward = &begun.ward;
        ward.plain("first".into()).tell().unwrap();
        ward.urgent("second".into()).tell().unwrap();
        settle().await;
        ward.kill();
        soon(ward.stopped()).await;
        for method in ["plain", "urgent"] {
            let letter = soon(letters.recv()).await.unwrap();
            let expected = (method, DeadLetterReason::LeftInMailbox);
            assert_eq!((letter.method, letter.reason), expected);
        }
    });
}
