//! The same request has one effect and gets the same reply, and another request under its name is refused.

use std::collections::HashMap;
use std::time::UNIX_EPOCH;

use akt::grain::{Finished, Task, TaskContext};
use akt::saga::{Saga, SagaCtx};
use futures_util::TryStreamExt;

use crate::durable::fixtures::*;

#[grain(key = u64, name = "repeats.Wallet", durable)]
#[derive(Default)]
struct Wallet {
    balance: u64,
    is_provisioning: bool,
}

#[handlers]
impl Wallet {
    #[on(start)]
    fn start(&mut self, ctx: &mut Ctx<Self>) {
        if self.is_provisioning {
            ctx.start_task("provision", Provision);
        }
    }

    #[handler]
    pub fn set_provisioning(&mut self, is_provisioning: bool) {
        self.is_provisioning = is_provisioning;
    }

    #[handler]
    pub fn deposit(&mut self, cents: u64) -> u64 {
        self.balance += cents;
        self.balance
    }

    #[handler]
    pub fn echo(&mut self, bytes: usize) -> String {
        self.balance += 1;
        "x".repeat(bytes)
    }

    #[handler]
    pub fn allow(&mut self, name: String, cents: u64, ctx: &mut Ctx<Self>) {
        ctx.reminder(&name).every(secs(10), |me| me.deposit(cents));
    }

    #[handler]
    pub fn close_later(&mut self, ctx: &mut Ctx<Self>) {
        ctx.reminder("close").every(secs(5), |me| me.close(false));
    }

    /// Its own reminder deposits 1,000.
    #[handler]
    pub fn close(&mut self, declines: bool, ctx: &mut Ctx<Self>) -> Result<(), String> {
        ctx.system().extension::<Log>().unwrap().add("close");
        ctx.reminder("own").once(secs(20), |me| me.deposit(1000));
        ctx.delete_state();
        if declines { Err("no".into()) } else { Ok(()) }
    }

    #[handler]
    pub fn pay_out(&mut self, cents: u64, has_fallback: bool, ctx: &mut Ctx<Self>) {
        let saga = ctx.saga::<Payout>("a");
        if has_fallback {
            ctx.send_durable_or(saga.start(payout(cents)), |me| me.deposit(cents));
        } else {
            ctx.send_durable(saga.start(payout(cents)));
        }
    }
}

#[message]
struct Provision;

impl Task for Provision {
    type Owner = Wallet;
    const NAME: &'static str = "repeats.Provision";

    async fn run(self, task: TaskContext<Self>) -> Finished<Self> {
        task.system().extension::<Log>().unwrap().add("provision");
        pass(60).await;
        task.finish(|wallet| wallet.set_provisioning(false))
    }
}

#[message]
struct Payout {
    cents: u64,
    /// Its order differs each time.
    labels: HashMap<u32, u32>,
}

fn payout(cents: u64) -> Payout {
    let labels = (0..20).map(|label| (label, label)).collect();
    Payout { cents, labels }
}

impl Saga for Payout {
    const NAME: &'static str = "repeats.Payout";
    type Output = u64;
    type Error = String;

    async fn run(self, ctx: &mut SagaCtx) -> Result<u64, String> {
        ctx.sleep(secs(30)).await;
        Ok(self.cents)
    }
}

async fn host(store: &MemoryStore, hour: u64, log: &Log) -> Node {
    let clock = UNIX_EPOCH + secs(3600 * hour);
    let log = log.clone();
    let builder = builder(store.clone()).system(move |it| it.wall_clock_from(clock).extension(log));
    let builder = builder.grain::<Wallet>().task::<Provision>();
    builder.saga::<Payout>().start().await.unwrap()
}

async fn deposit_each(node: &Node, keys: impl Iterator<Item = String>) -> Vec<u64> {
    let wallet = node.grain::<Wallet>(1);
    let calls = keys.map(|key| wallet.deposit(1).idempotency_key(key).into_future());
    let replies = join_all(calls).await;
    replies.into_iter().map(Result::unwrap).collect()
}

async fn records(store: &MemoryStore) -> u64 {
    let usage = store.usage().await.unwrap();
    let usage = usage.iter().find(|usage| usage.kind == "repeats.Wallet");
    usage.unwrap().records
}

#[tokio::test(start_paused = true)]
async fn busy_grain_keeps_each_key_until_its_maximum_age() {
    let store = MemoryStore::new();
    let log = Log::default();
    let keys = || (0..1100).map(|key| format!("event-{key}"));
    for (hour, first) in [(0, 1), (2, 1), (29 * 24, 1), (34 * 24, 1101)] {
        let node = host(&store, hour, &log).await;
        pass(12).await;
        let expected = Vec::from_iter(first..first + 1100);
        assert_eq!(deposit_each(&node, keys()).await, expected, "hour {hour}");
        node.shutdown().await;
    }
}

#[tokio::test(start_paused = true)]
async fn only_the_keys_of_a_clients_own_retries_are_deleted_early() {
    let store = MemoryStore::new();
    let log = Log::default();
    let node = host(&store, 0, &log).await;
    let prefixes = ["a", "akt.http/", "akt.http/retry/", "z"].into_iter();
    let keys = prefixes.flat_map(|prefix| (0..300).map(move |key| format!("{prefix}{key}")));
    deposit_each(&node, keys).await;
    pass(3590).await;
    assert_eq!(records(&store).await, 1200);
    pass(1900).await;
    assert_eq!(records(&store).await, 900);
}

#[tokio::test(start_paused = true)]
async fn large_reply_is_kept_or_reported_as_done() {
    let store = MemoryStore::new();
    let log = Log::default();
    for hour in 0..2 {
        let node = host(&store, hour, &log).await;
        let wallet = node.grain::<Wallet>(1);
        let ordinary = wallet.echo(190_000).idempotency_key("ordinary").await;
        assert_eq!(ordinary.unwrap().len(), 190_000);
        let huge = wallet.echo(300_000).idempotency_key("huge").await;
        match hour {
            0 => assert_eq!(huge.unwrap().len(), 300_000),
            _ => assert_eq!(kind(huge), ReplyNotKept),
        }
        assert_eq!(wallet.deposit(0).await, Ok(2));
        node.shutdown().await;
    }
}

#[tokio::test(start_paused = true)]
async fn saga_refuses_another_input_by_each_way_while_and_after_it_runs() {
    for delay in [0, 60] {
        let store = MemoryStore::new();
        let log = Log::default();
        let node = host(&store, 0, &log).await;
        assert_eq!(node.saga::<Payout>("a").start(payout(10)).await, Ok(true));
        pass(delay).await;
        node.shutdown().await;

        let node = host(&store, 0, &log).await;
        let saga = node.saga::<Payout>("a");
        assert_eq!(saga.start(payout(10)).await, Ok(false));
        assert_eq!(kind(saga.start(payout(99)).await), KeyReused);
        let keyed = saga.start(payout(99)).idempotency_key("k");
        assert_eq!(kind(keyed.await), KeyReused);

        let wallet = node.grain::<Wallet>(1);
        for (cents, has_fallback) in [(10, true), (10, false), (99, true), (77, false)] {
            wallet.pay_out(cents, has_fallback).await.unwrap();
        }
        pass(120).await;
        assert_eq!(wallet.deposit(0).await, Ok(99));
        let id = entity("repeats.Payout", "a");
        let waiting = store.due(&id, i64::MAX as u64, 10).await.unwrap();
        assert_eq!(waiting.len(), 1);

        assert_eq!(saga.result().await, Ok(10));
        saga.delete().await.unwrap();
        assert_eq!(saga.start(payout(99)).await, Ok(true));
    }
}

#[tokio::test(start_paused = true)]
async fn deletion_cancels_only_the_earlier_reminders() {
    for way in ["stored", "unwritten", "transaction", "reminder", "declined"] {
        let store = MemoryStore::new();
        let log = Log::default();
        let node = host(&store, 0, &log).await;
        let [wallet, other] = [1, 2].map(|key| node.grain::<Wallet>(key));
        other.allow("a".into(), 1).await.unwrap();
        wallet.allow("a".into(), 1).await.unwrap();
        match way {
            "unwritten" => {
                wallet.allow("b".into(), 1).tell().unwrap();
                wallet.close(false).await.unwrap();
            }
            "transaction" => {
                let allow = node.transaction(vec![wallet.allow("b".into(), 1)]);
                let close = node.transaction(vec![wallet.close(false)]);
                let (allowed, closed) = tokio::join!(allow.into_future(), close.into_future());
                assert!(allowed.is_ok() && closed.is_ok());
            }
            "reminder" => wallet.close_later().await.unwrap(),
            _ => assert_eq!(
                wallet.close(way == "declined").await.is_ok(),
                way == "stored"
            ),
        }
        pass(45).await;

        let expected = if way == "declined" { 4 } else { 1000 };
        assert_eq!(wallet.deposit(0).await, Ok(expected), "{way}");
        assert_eq!(log.count("close"), 1, "{way}");
        assert_eq!(other.deposit(0).await, Ok(4), "{way}");
    }
}

#[tokio::test(start_paused = true)]
async fn start_hook_does_not_replace_its_running_task() {
    let store = MemoryStore::new();
    let log = Log::default();
    let node = host(&store, 0, &log).await;
    let wallet = node.grain::<Wallet>(1);
    wallet.set_provisioning(true).await.unwrap();
    for _ in 0..8 {
        wallet.stop();
        pass(1).await;
        wallet.deposit(0).await.unwrap();
        pass(10).await;
    }
    assert_eq!(log.count("provision"), 1);
    let stored = node.stored::<Wallet>().entity(&1).unwrap();
    let waiting: Vec<_> = stored.calls().try_collect().await.unwrap();
    assert!(waiting.is_empty());
}

/// Returns a golden file. With `AKT_GOLDEN=write`, a missing one is written first.
pub fn golden(file: &str, current: &[u8]) -> Vec<u8> {
    let path = format!("compat/{file}");
    let may_write = std::env::var("AKT_GOLDEN").is_ok_and(|value| value == "write");
    if may_write && !std::fs::exists(&path).unwrap() {
        std::fs::write(&path, current).unwrap();
    }
    std::fs::read(path).unwrap()
}

#[tokio::test(start_paused = true)]
async fn golden_files_load() {
    let store = MemoryStore::new();
    let node = host(&store, 0, &Log::default()).await;
    let saga = node.saga::<Payout>("a");
    saga.start(payout(10)).await.unwrap();
    saga.result().await.unwrap();
    let wallet = node.grain::<Wallet>(1);
    wallet.echo(300_000).idempotency_key("huge").await.unwrap();
    node.shutdown().await;

    let listed = store.list("repeats.Wallet", &[], 1).await.unwrap();
    let wallet = akt::persistence::store::EntityId::new("repeats.Wallet", listed[0].key.clone());
    let key = store.scan(&wallet, b"k", b"l", 1).await.unwrap().remove(0);
    let file = golden("key-of-large-reply-1.bin", &key.data);
    // The time of the call precedes this note.
    let notes = |data: &[u8]| {
        let at = data.windows(13).position(|it| it == b"akt.arguments");
        data[at.unwrap()..].to_vec()
    };
    assert_eq!(notes(&key.data), notes(&file));

    let id = entity("repeats.Payout", "a");
    let row = store.read(&id).await.unwrap().unwrap();
    let state = golden("saga-first-input-1.bin", &row.snapshot.state.unwrap());
    crate::durable::stored_schema::overwrite(&store, id, Some(state)).await;
    let node = host(&store, 0, &Log::default()).await;
    let saga = node.saga::<Payout>("a");
    assert_eq!(saga.start(payout(10)).await, Ok(false));
    assert_eq!(kind(saga.start(payout(99)).await), KeyReused);
}
