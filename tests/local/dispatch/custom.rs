//! Custom mailboxes, and priorities that are computed from the message.

use std::collections::VecDeque;

use akt::actor::{Mailbox, MailboxEntry, MessageInfo, PriorityMailbox, PushOutcome, SendFault};
use akt::prelude::*;
use akt::testkit::mailbox::{Sample, check};
use akt_tests::nodes::Node;
use akt_tests::support::{Latch, Log, on_every_runtime, quiet_planned_panics, soon, until};

fn amount(message: &MessageInfo<'_>) -> u64 {
    let amount = message.argument::<u64>("amount").copied();
    assert_ne!(amount, Some(13), "planned");
    amount.unwrap_or(message.priority().into())
}

#[actor(remote, mailbox = custom(PriorityMailbox::new(amount).capacity(4)))]
struct Desk {
    latch: Latch,
    log: Log,
}

#[handlers]
impl Desk {
    #[handler]
    pub async fn wait(&self) {
        self.latch.wait().await;
    }

    #[handler]
    pub fn pay(&mut self, amount: u64) {
        self.log.add(amount.to_string());
    }

    #[handler(priority = 5)]
    pub fn audit(&mut self) {
        self.log.add("audit");
    }

    #[handler]
    pub async fn sum(&mut self, values: Streaming<u64>) -> u64 {
        values.collect().await.unwrap().iter().sum()
    }

    #[handler]
    pub fn watch(&mut self, other: DeskRef, ctx: &mut Ctx) {
        ctx.watch(&other).unwrap();
    }

    #[on(terminated)]
    fn terminated(&mut self, _terminated: Terminated) {
        self.log.add("terminated");
    }
}

/// Handles the newest message first, and keeps only the newest two.
#[derive(Default)]
struct Newest(VecDeque<MailboxEntry>);

impl Mailbox for Newest {
    fn push(&mut self, entry: MailboxEntry, _: &MessageInfo<'_>) -> PushOutcome {
        self.0.push_back(entry);
        if self.0.len() <= 2 {
            return PushOutcome::Accepted;
        }
        PushOutcome::Dropped(self.0.pop_front().unwrap())
    }

    fn pop(&mut self) -> Option<MailboxEntry> {
        self.0.pop_back()
    }
}

struct Forgetful;

impl Mailbox for Forgetful {
    fn push(&mut self, _: MailboxEntry, _: &MessageInfo<'_>) -> PushOutcome {
        PushOutcome::Accepted
    }

    fn pop(&mut self) -> Option<MailboxEntry> {
        None
    }
}

struct Fixture {
    desk: DeskRef,
    latch: Latch,
    log: Log,
}

impl Fixture {
    async fn new(system: &ActorSystem, name: &str, mailbox: Option<MailboxKind>) -> Self {
        let latch = Latch::default();
        let log = Log::default();
        let mut spawn = system.spawn(Desk {
            latch: latch.clone(),
            log: log.clone(),
        });
        if let Some(mailbox) = mailbox {
            spawn = spawn.mailbox(mailbox);
        }
        let desk = spawn.name(name).await.unwrap();
        Self { desk, latch, log }
    }

    async fn suspend(&self) {
        self.desk.wait().tell().unwrap();
        self.latch.reached().await;
    }

    async fn expect(&self, handled: &[&str]) {
        self.latch.open(1);
        until("the messages are handled", || {
            self.log.all().len() >= handled.len()
        })
        .await;
        assert_eq!(self.log.all(), handled);
    }
}

#[test]
fn priority_is_computed_from_the_arguments() {
    quiet_planned_panics();
    on_every_runtime(|system| async move {
        let fixture = Fixture::new(&system, "desk", None).await;
        let desk = &fixture.desk;
        fixture.suspend().await;
        let panicked = desk.pay(13).tell().unwrap_err();
        assert_eq!(panicked.fault(), &SendFault::MailboxFull);
        desk.pay(1).tell().unwrap();
        desk.audit().tell().unwrap();
        desk.pay(900).tell().unwrap();
        desk.pay(20).tell().unwrap();
        assert_eq!(soon(desk.pay(999)).await, Err(AskError::MailboxFull));
        fixture.expect(&["900", "20", "audit", "1"]).await;
    });
}

#[test]
fn mailbox_drops_messages_and_a_termination_follows_the_rest() {
    on_every_runtime(|system| async move {
        let newest = MailboxKind::custom(|| Box::new(Newest::default()));
        let fixture = Fixture::new(&system, "desk", Some(newest)).await;
        let other = Fixture::new(&system, "other", None).await.desk;
        let desk = &fixture.desk;
        desk.watch(other.clone()).await.unwrap();
        fixture.suspend().await;
        let letters = system.stats().dead_letters;
        (1..=3).for_each(|amount| desk.pay(amount).tell().unwrap());
        until("the dead letter", || {
            system.stats().dead_letters == letters + 1
        })
        .await;
        other.stop();
        soon(other.stopped()).await;
        fixture.expect(&["3", "2", "terminated"]).await;
    });
}

#[test]
fn faulty_mailbox_loses_no_message() {
    on_every_runtime(|system| async move {
        let forgetful = MailboxKind::custom(|| Box::new(Forgetful));
        let fixture = Fixture::new(&system, "desk", Some(forgetful)).await;
        fixture.suspend().await;
        (1..=2).for_each(|amount| fixture.desk.pay(amount).tell().unwrap());
        fixture.expect(&["1", "2"]).await;
    });
}

#[test]
fn remote_calls_are_ordered_by_their_arguments() {
    let host = Node::start("host", &[], |grains| grains);
    let caller = Node::start("caller", &[host.addr()], |grains| grains);
    let fixture = host.run(Fixture::new(&host.system, "desk", None));
    caller.run(async {
        let desk = caller
            .remote
            .lookup::<Desk>(host.addr(), "desk")
            .await
            .unwrap();
        // Reading the arguments must not consume the stream.
        assert_eq!(desk.sum((1..=4).collect()).await, Ok(10));
        fixture.suspend().await;
        for amount in [1, 30, 2, 40] {
            desk.pay(amount).tell().unwrap();
        }
        assert!(desk.pay(99).await.is_err(), "the mailbox is full");
        fixture.expect(&["40", "30", "2", "1"]).await;
    });
}

/// Records the amounts that its mailbox has seen.
#[grain(key = u64, name = "akt-tests.Ledger", durable, mailbox = custom(PriorityMailbox::new(note)))]
#[derive(Default)]
struct Ledger {
    total: u64,
}

static NOTED: std::sync::Mutex<Vec<Option<u64>>> = std::sync::Mutex::new(Vec::new());

fn note(message: &MessageInfo<'_>) {
    NOTED
        .lock()
        .unwrap()
        .push(message.argument("amount").copied());
}

#[handlers]
impl Ledger {
    #[handler]
    pub fn add(&mut self, amount: u64) -> u64 {
        self.total += amount;
        self.total
    }
}

#[tokio::test]
async fn mailbox_reads_a_call_with_an_idempotency_key() {
    let builder = akt::Node::builder("test")
        .read_env(false)
        .handle_signals(false);
    let node = builder
        .store("memory:")
        .grain::<Ledger>()
        .start()
        .await
        .unwrap();
    for _ in 0..2 {
        let call = node.grain::<Ledger>(1).add(7).idempotency_key("once");
        assert_eq!(soon(call).await, Ok(7));
    }
    assert_eq!(*NOTED.lock().unwrap(), [Some(7); 2]);
}

fn samples() -> [Sample; 2] {
    [
        Sample::new("pay").argument("amount", 7_u64),
        Sample::new("audit").priority(5),
    ]
}

#[test]
fn correct_mailboxes_pass_the_check() {
    check(PriorityMailbox::new(amount), &samples());
    check(PriorityMailbox::new(amount).capacity(3), &samples());
    check(Newest::default(), &samples());
}

#[test]
#[should_panic(expected = "accepted entries remain")]
fn forgetful_mailbox_fails_the_check() {
    check(Forgetful, &samples());
}
