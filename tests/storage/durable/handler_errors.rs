//! What an `Err` does with `commit_on_error` and to transient fields, and what a reused key does.

use akt::persistence::DurableMap;
use akt::saga::{Saga, SagaCtx, SagaSignal};

use crate::durable::fixtures::*;

#[grain(key = u64, name = "handler_errors.Counter", durable)]
#[derive(Default)]
struct Counter {
    count: u64,
}

#[handlers]
impl Counter {
    #[handler]
    pub fn add(&mut self, amount: u64) -> u64 {
        self.count += amount;
        self.count
    }

    #[handler]
    pub fn fail(&mut self) -> Result<(), String> {
        self.count += 1;
        Err("no".to_owned())
    }

    #[handler(commit_on_error)]
    pub fn count_failure(&mut self) -> Result<(), String> {
        self.count += 10;
        Err("no".to_owned())
    }

    #[handler(commit_on_error)]
    pub fn count_aliased_failure(&mut self) -> Aliased<()> {
        self.count_failure()
    }

    #[handler(commit_on_error)]
    pub fn count_sent_failure(&mut self, reply: Reply<(), String>) {
        reply.send(self.count_failure());
    }
}

#[tokio::test(start_paused = true)]
async fn only_a_handler_with_commit_on_error_keeps_its_changes() {
    let store = MemoryStore::new();
    let host = || builder(store.clone()).grain::<Counter>();
    let node = host().start().await.unwrap();
    let counter = node.grain::<Counter>(1);
    counter.fail().await.unwrap_err();
    counter.fail().idempotency_key("k").await.unwrap_err();
    counter.count_failure().await.unwrap_err();
    counter.count_aliased_failure().await.unwrap().unwrap_err();
    let keyed = counter.count_sent_failure().idempotency_key("k");
    keyed.await.unwrap_err();
    // A transaction aborts in spite of the option.
    let other = node.grain::<Counter>(2);
    let calls = (counter.count_failure(), other.add(1));
    drop(node.transaction(calls).await.unwrap_err());
    node.shutdown().await;

    let node = host().start().await.unwrap();
    assert_eq!(node.grain::<Counter>(1).add(0).await, Ok(30));
}

#[tokio::test(start_paused = true)]
async fn events_are_discarded_without_a_rebuild() {
    let builder = builder(MemoryStore::new());
    let node = builder.grain::<Account>().start().await.unwrap();
    let account = node.grain::<Account>("a".into());
    account.emit(vec![Change::Deposited(5)]).await.unwrap();
    account.deposit_and_err().await.unwrap_err();
    assert_eq!(account.read().await, Ok((5, 1)));
}

#[grain(key = u64, name = "handler_errors.Desk", durable)]
#[derive(Default)]
struct Desk {
    papers: u64,
    drawers: DurableMap<u8, u8>,
    #[transient(keep)]
    is_touched: bool,
}

#[handlers]
impl Desk {
    #[handler]
    pub async fn prepare(&mut self) {
        self.drawers.insert(0, 0).await;
    }

    #[handler]
    pub async fn fail(&mut self, change: String, ctx: &mut Ctx<Self>) -> Result<(), String> {
        self.is_touched = true;
        match change.as_str() {
            "field" => self.papers += 1,
            "entry" => _ = self.drawers.insert(0, 1).await,
            "deletion" => ctx.delete_state(),
            "timer" => ctx.timer("t").after(secs(1), |me| me.file()),
            "reminder" => ctx.reminder("r").once(secs(1), |me| me.file()),
            "tell" => ctx.this().file().tell().unwrap(),
            _ => _ = self.drawers.get(&0).await,
        }
        Err(change)
    }

    #[handler]
    pub fn fail_later(&self, ctx: &mut Ctx<Self>) {
        ctx.send_durable_ignoring_refusal(ctx.grain::<Self>(1).fail("nothing".to_owned()));
    }

    #[handler]
    pub fn file(&mut self) {
        self.papers += 1;
    }

    #[handler]
    pub async fn is_touched(&self, ctx: &Ctx<Self>) -> bool {
        let drawer = self.drawers.get(&0).await;
        assert_eq!((self.papers, drawer, ctx.restarts()), (0, Some(0), 0));
        self.is_touched
    }
}

async fn prepared_desk() -> (Node, DeskRef) {
    let builder = builder(MemoryStore::new());
    let node = builder.grain::<Desk>().start().await.unwrap();
    let desk = node.grain::<Desk>(1);
    desk.prepare().await.unwrap();
    (node, desk)
}

#[tokio::test(start_paused = true)]
async fn kept_fields_outlast_each_change_that_is_undone() {
    for change in ["field", "entry", "deletion", "timer", "reminder", "tell"] {
        let (_node, desk) = prepared_desk().await;
        for _ in 0..2 {
            let error = AskError::Handler(change.to_owned());
            assert_eq!(desk.fail(change.to_owned()).await, Err(error));
        }
        pass(3).await;
        assert_eq!(desk.is_touched().await, Ok(true), "{change}");
    }
}

#[tokio::test(start_paused = true)]
async fn error_before_any_change_keeps_the_transient_fields() {
    for delivery in ["ask", "tell", "keyed", "durable"] {
        let (_node, desk) = prepared_desk().await;
        let call = desk.fail("nothing".to_owned());
        match delivery {
            "ask" => drop(call.await.unwrap_err()),
            "tell" => call.tell().unwrap(),
            "keyed" => drop(call.idempotency_key("k").await.unwrap_err()),
            _ => desk.fail_later().await.unwrap(),
        }
        pass(3).await;
        assert_eq!(desk.is_touched().await, Ok(true), "{delivery}");
    }
}

#[actor(name = "akt-tests.Tally", durable)]
#[derive(Default)]
struct Tally {
    count: u64,
    #[transient]
    cached: u64,
}

#[handlers]
impl Tally {
    #[on(start)]
    fn start(&mut self) {
        self.cached = self.count;
    }

    #[on(abort)]
    fn repair(&mut self) {
        self.start();
    }

    /// Fails above 10, after the change.
    #[handler]
    pub fn add(&mut self, amount: u64) -> Result<u64, u64> {
        self.count += amount;
        self.cached += amount;
        if self.count > 10 {
            return Err(self.cached);
        }
        Ok(self.cached)
    }
}

#[tokio::test(start_paused = true)]
async fn actor_without_a_factory_survives_a_discard() {
    let builder = builder(MemoryStore::new());
    let node = builder.start().await.unwrap();
    let tally = node.system().spawn(Tally::default()).name("tally");
    let tally = tally.await.unwrap();
    assert_eq!(tally.add(3).await, Ok(3));
    // No supervision limit counts these.
    for _ in 0..20 {
        assert_eq!(tally.add(20).await, Err(AskError::Handler(23)));
    }
    assert_eq!(tally.add(1).await, Ok(4));
}

#[message]
struct Vote(u64);

impl SagaSignal for Vote {
    const NAME: &'static str = "vote";
}

#[message]
struct Poll;

impl Saga for Poll {
    const NAME: &'static str = "handler_errors.Poll";
    type Output = u64;
    type Error = String;

    async fn run(self, ctx: &mut SagaCtx) -> Result<u64, String> {
        Ok(ctx.receive::<Vote>().await.0 + ctx.receive::<Vote>().await.0)
    }
}

#[tokio::test(start_paused = true)]
async fn key_of_a_signal_is_checked_but_not_that_of_a_sagas_call() {
    let builder = builder(MemoryStore::new());
    let node = builder.grain::<Counter>().saga::<Poll>();
    let node = node.start().await.unwrap();
    let poll = node.saga::<Poll>("a");
    poll.start(Poll).await.unwrap();
    let vote = async |value, key| poll.signal(Vote(value)).idempotency_key(key).await;
    vote(1, "first").await.unwrap();
    vote(1, "first").await.unwrap();
    assert_eq!(kind(vote(2, "first").await), KeyReused);
    vote(10, "second").await.unwrap();
    assert_eq!(poll.result().await, Ok(11));

    // A deploy has changed the arguments of a call that a saga must repeat.
    let counter = node.grain::<Counter>(1);
    for amount in [1, 2] {
        let call = counter.add(amount);
        assert_eq!(call.idempotency_key("akt.saga/1").await, Ok(1));
    }
}
