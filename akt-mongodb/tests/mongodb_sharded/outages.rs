//! Paused servers, which keep their connections open and never reply.

use std::collections::BTreeSet;
use std::pin::pin;
use std::time::Duration;

use akt::Node;
use akt::persistence::store::{Claim, EntityId, InspectableStore, LogSync, SLICES, Store, Write};
use akt::prelude::*;
use akt_mongodb::{MongoKeyStore, MongoStore};
use futures_util::future::{join, join_all, select};
use mongodb::Client;
use mongodb::bson::{Document, doc};
use tokio::time::{Instant, timeout};

use crate::app::encryption;
use crate::support::account::Account;
use crate::support::servers::{ReplicaSet, ShardedCluster};
use crate::support::{bank, retry};
use crate::transfers::Transfers;
use crate::world::pass;

const ACCOUNTS: u64 = 400;
const WRITES: u32 = 80;

/// Longer than the store's timeout.
const OUTAGE: Duration = Duration::from_secs(16);

/// A call that waits behind one for a paused server takes longer than this.
const PATIENCE: Duration = akt::persistence::store::STORE_TIMEOUT;

#[grain(key = u64, name = "bank.Order", durable)]
#[derive(Default)]
struct Order {
    payments: u64,
}

#[handlers]
impl Order {
    #[handler]
    pub fn schedule(&mut self, ctx: &mut Ctx<Self>) {
        ctx.reminder("pay")
            .once(Duration::from_secs(4), |order| order.pay());
    }

    #[handler]
    pub fn pay(&mut self) {
        self.payments += 1;
    }

    #[handler]
    pub fn payments(&self) -> u64 {
        self.payments
    }
}

/// A node on two shards, with stored grains of which none is active.
struct Bank {
    cluster: ShardedCluster,
    store: MongoStore,
    node: Node,
}

impl Bank {
    async fn start(is_encrypted: bool) -> Self {
        let cluster = ShardedCluster::start(&[1, 1]).await;
        let store = MongoStore::connect(&cluster.router.url("akt"))
            .await
            .unwrap();
        let start = async || {
            let mut node = bank().grain::<Order>().store(store.clone());
            if is_encrypted {
                let keys = MongoKeyStore::connect(&cluster.router.url("keys")).await;
                node = node.encryption(encryption(keys.unwrap()));
            }
            node.start().await.unwrap()
        };
        let first = start().await;
        let create = async |key: u64| {
            retry("an account", async || {
                first.grain::<Account>(key).post(0).await
            })
            .await;
            retry("an order", async || first.grain::<Order>(key).pay().await).await;
        };
        join_all((0..ACCOUNTS).map(create)).await;
        first.shutdown().await;
        let node = start().await;
        Self {
            cluster,
            store,
            node,
        }
    }

    /// Returns the grains that have neither their data nor their key on `shard`.
    async fn independent_of(&self, shard: usize, kind: &str) -> Vec<u64> {
        let database = self.cluster.shards[shard].members[0]
            .client
            .database("keys");
        let keys = database.collection::<Document>("akt_keys");
        let ids = keys.distinct("_id", doc! {}).await.unwrap();
        let ids: BTreeSet<_> = ids.iter().filter_map(|id| id.as_str()).collect();
        let digits = hex::encode(kind);
        assert!(self.store.read(&entity(kind, 1)).await.unwrap().is_some());
        let is_independent = |key: &u64| {
            usize::from(entity(kind, *key).slice() * 2 / SLICES) != shard
                && !ids.contains(format!("{digits}.{key:016x}").as_str())
        };
        (0..ACCOUNTS).filter(is_independent).collect()
    }

    /// Writes to `healthy` for the length of an outage, while the `others` get 200 writes a second.
    async fn check_writes(&self, healthy: &[u64], others: &[u64]) {
        let disturb = async {
            let mut ticks = tokio::time::interval(Duration::from_millis(5));
            for &key in others.iter().cycle() {
                ticks.tick().await;
                let account = self.node.grain::<Account>(key);
                tokio::spawn(async move { timeout(PATIENCE, account.post(0)).await });
            }
        };
        let writes = on_schedule(WRITES, OUTAGE, async |number| {
            let key = healthy[number as usize % healthy.len()];
            let result = timeout(PATIENCE, self.node.grain::<Account>(key).post(1)).await;
            let has_succeeded = matches!(result, Ok(Ok(())));
            if !has_succeeded {
                println!("write {number}: {result:?}");
            }
            has_succeeded
        });
        let calls = tokio::select! {
            calls = writes => calls,
            () = disturb => panic!("no other grains"),
        };
        println!("healthy shard: {calls:.2?}");
        assert_eq!(calls.succeeded, WRITES as usize);
    }

    /// Waits until every account accepts writes, and returns the sum of their balances.
    async fn total(&self) -> i64 {
        let amount = async |key: u64| {
            let account = self.node.grain::<Account>(key);
            retry("a write", async || account.post(0).await).await;
            retry("a balance", async || account.balance().await)
                .await
                .amount
        };
        join_all((0..ACCOUNTS).map(amount)).await.iter().sum()
    }
}

fn entity(kind: &str, key: u64) -> EntityId {
    EntityId::new(kind, key.to_be_bytes().to_vec())
}

fn all_but(keys: &[u64]) -> Vec<u64> {
    (0..ACCOUNTS).filter(|key| !keys.contains(key)).collect()
}

#[derive(Debug)]
struct Calls {
    succeeded: usize,
    #[expect(dead_code, reason = "it is only printed")]
    median: Duration,
    longest: Duration,
}

/// Starts `count` calls at even intervals, whether or not the earlier ones have ended.
async fn on_schedule(count: u32, length: Duration, call: impl AsyncFn(u32) -> bool) -> Calls {
    let timed = async |number: u32| {
        pass(length * number / count).await;
        let began = Instant::now();
        let has_succeeded = call(number).await;
        (began.elapsed(), has_succeeded)
    };
    let mut calls = join_all((0..count).map(timed)).await;
    calls.sort_unstable();
    Calls {
        succeeded: calls
            .iter()
            .filter(|(_, has_succeeded)| *has_succeeded)
            .count(),
        median: calls[calls.len() / 2].0,
        longest: calls[calls.len() - 1].0,
    }
}

/// Pauses each shard in turn, because only one has the unsharded collections.
async fn check_paused_shards(is_encrypted: bool) {
    let bank = Bank::start(is_encrypted).await;
    let mut expected = 0;
    for (number, shard) in bank.cluster.shards.iter().enumerate() {
        let healthy = bank.independent_of(number, "bank.Account").await;
        let orders = bank.independent_of(number, "bank.Order").await;
        let order = bank.node.grain::<Order>(orders[0]);
        let payments = order.payments().await.unwrap();
        order.schedule().await.unwrap();
        let pause = async {
            pass(Duration::from_millis(100)).await;
            shard.members[0].pause();
        };
        join(pause, bank.check_writes(&healthy, &all_but(&healthy))).await;
        assert_eq!(order.payments().await.unwrap(), payments + 1);
        // This is how an idle node checks that its store responds.
        bank.store
            .claim(Claim::new("akt.probe", 0, 0, 1))
            .await
            .unwrap();
        shard.members[0].resume();
        expected += i64::from(WRITES);
        assert_eq!(bank.total().await, expected);
    }
    bank.node.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow; run by .ci/full"]
async fn paused_shard_fails_only_its_own_grains() {
    check_paused_shards(false).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow; run by .ci/full"]
async fn paused_shard_fails_only_the_grains_whose_data_or_key_it_has() {
    check_paused_shards(true).await;
}

/// Such a transaction holds locks on the healthy shard. Once it is prepared, nothing can abort it.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow; run by .ci/full"]
async fn shard_that_pauses_in_a_transaction_blocks_only_its_documents() {
    let bank = Bank::start(false).await;
    let server = &bank.cluster.shards[1].members[0];
    let on_healthy = bank.independent_of(1, "bank.Account").await;
    // Each half is still inactive when its outage begins.
    let halves = on_healthy.chunks(on_healthy.len() / 2);
    for (command, half) in ["bulkWrite", "prepareTransaction"].into_iter().zip(halves) {
        let keys = [half[0], all_but(&on_healthy)[0]];
        let entities = keys.map(|key| entity("bank.Account", key));
        let is_locked = |key: &u64| {
            command == "prepareTransaction"
                && entity("bank.Account", *key).slice() == entities[0].slice()
        };
        let (mut others, healthy): (Vec<_>, Vec<_>) = half.iter().copied().partition(is_locked);
        others.push(keys[1]);
        let rows = bank
            .store
            .activate(entities.to_vec(), LogSync::Awaited)
            .await
            .unwrap();
        let mut writes = Vec::new();
        for (entity, row) in entities.into_iter().zip(rows) {
            let mut write = Write::new(entity, row.epoch, row.sequence);
            let first = bank.store.events(&write.entity, 0, 1).await.unwrap();
            write.events.push(first[0].data.clone());
            write.last_event = row.last_event + 1;
            writes.push(write);
        }
        let delayed = server.delay_next(command, 1000).await;
        let mut commit = bank.store.commit_transactions(vec![writes]);
        select(&mut commit, pin!(delayed)).await;
        server.pause();
        let (result, ()) = join(
            timeout(OUTAGE, commit),
            bank.check_writes(&healthy, &others),
        )
        .await;
        let error = result.unwrap().unwrap_err();
        assert_eq!(error.may_have_written(), command == "prepareTransaction");
        server.resume();
        for key in keys {
            let account = bank.node.grain::<Account>(key);
            retry("a write", async || account.post(0).await).await;
        }
    }
    bank.node.shutdown().await;
}

async fn trio_with_default_timeouts() -> ReplicaSet {
    let set = ReplicaSet::trio().await;
    let primary = &set.members[set.primary().await];
    retry("MongoDB's default election timeout", async || {
        let reply = primary.run(doc! { "replSetGetConfig": 1 }).await;
        let mut config = reply.get_document("config").unwrap().clone();
        config.insert("version", config.get_i32("version").unwrap() + 1);
        let settings = config.get_document_mut("settings").unwrap();
        settings.insert("electionTimeoutMillis", 10_000);
        settings.insert("heartbeatIntervalMillis", 2000);
        primary.try_run(doc! { "replSetReconfig": config }).await
    })
    .await;
    set
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow; run by .ci/full"]
async fn paused_primary_delays_calls_no_longer_than_those_of_a_plain_client() {
    let set = trio_with_default_timeouts().await;
    let primary = &set.members[set.primary().await];
    let store = MongoStore::connect(&set.url("akt")).await.unwrap();
    let node = bank().store(store).start().await.unwrap();
    let client = Client::with_uri_str(set.url("plain")).await.unwrap();
    let collection = client.database("plain").collection::<Document>("plain");
    let calls = on_schedule(WRITES, OUTAGE, async |number| {
        let account = node.grain::<Account>(u64::from(number % 8));
        account.post(1).await.is_ok()
    });
    let plain = on_schedule(WRITES, OUTAGE, async |number| {
        if number == 10 {
            primary.pause();
        }
        collection.insert_one(doc! {}).await.is_ok()
    });
    let (calls, plain) = join(calls, plain).await;
    println!("akt: {calls:.2?}\nplain client: {plain:.2?}");
    assert!(calls.longest <= plain.longest + Duration::from_secs(5));
    retry("a write", async || node.grain::<Account>(0).post(1).await).await;
    node.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow; run by .ci/full"]
async fn transfers_resume_with_a_plain_client_after_a_step_down_a_kill_and_a_pause() {
    let mut set = trio_with_default_timeouts().await;
    let store = MongoStore::connect(&set.url("akt")).await.unwrap();
    let node = bank().store(store).start().await.unwrap();
    // As in the store, so that this client does not wait for the paused server either.
    let url = set.url("plain") + "&w=majority&heartbeatFrequencyMS=2000&connectTimeoutMS=5000";
    let client = Client::with_uri_str(url).await.unwrap();
    let collection = client.database("plain").collection::<Document>("plain");

    let transfers = Transfers::default();
    let faults = async {
        transfers.progress().await;
        set.step_down().await;
        transfers.progress().await;
        set.fail_over().await;
        transfers.progress().await;

        set.members[set.primary().await].pause();
        let calls = on_schedule(WRITES, OUTAGE, async |number| {
            let [from, to] = [0, 1].map(|side| node.grain::<Account>(u64::from(number % 8 + side)));
            node.transaction((from.post(-1), to.post(1))).await.is_ok()
        });
        let plain = on_schedule(WRITES, OUTAGE, async |_| {
            collection.insert_one(doc! {}).await.is_ok()
        });
        let (calls, plain) = join(calls, plain).await;
        println!("akt: {calls:.2?}\nplain client: {plain:.2?}");
        assert!(calls.longest <= plain.longest + PATIENCE);
        transfers.progress().await;
        transfers.stop();
    };
    let nodes = vec![node.clone(); 4];
    join(transfers.run(&nodes), faults).await;
    node.shutdown().await;
}
