//! Runs the marketplace on three nodes, through an election, a new shard, range moves and exports.

use std::sync::Arc;
use std::time::{Duration, SystemTime};

use akt::Node;
use akt::persistence::backup;
use akt::persistence::encryption::PostgresKeyStore;
use akt_mongodb::{MongoKeyStore, MongoStore};
use akt_tests::support::quiet_planned_panics;
use futures_util::future::{join, join_all};
use mongodb::bson::doc;
use tempfile::TempDir;

use crate::app::encryption;
use crate::loopback;
use crate::plan::{Feature, PlannedFault};
use crate::support::account::Account;
use crate::support::postgres::Postgres;
use crate::support::servers::{ReplicaSet, ShardedCluster};
use crate::support::{bank, retry};
use crate::transfers::{Transfers, balances};
use crate::world::{World, pass};

const NODES: usize = 3;
const LENGTH: Duration = Duration::from_secs(60);
const PATIENCE: Duration = Duration::from_secs(120);
const DATABASE: &str = "market";

/// An export that was taken while transfers ran.
struct Export {
    folder: TempDir,
    acknowledged_before: u64,
    started_by_the_end: u64,
}

impl Export {
    async fn take(url: &str, transfers: &Transfers) -> Self {
        let folder = tempfile::tempdir().unwrap();
        let file = folder.path().join("export");
        let acknowledged_before = transfers.acknowledged.get();
        retry("an export", async || {
            let result = akt_mongodb::export(url, &file, |_| {}).await;
            result.inspect_err(|error| assert!(error.is_transient(), "{error}"))
        })
        .await;
        Self {
            folder,
            acknowledged_before,
            started_by_the_end: transfers.started.get(),
        }
    }

    /// Imports it into PostgreSQL, and adds up the accounts there.
    async fn check(&self, schema: &str) {
        let url = Postgres::create(schema).await.url;
        backup::import(self.folder.path().join("export"), &url, |_| {})
            .await
            .unwrap();
        let keys = PostgresKeyStore::connect(&url).await.unwrap();
        let node = bank().store(url).encryption(encryption(keys));
        let node = node.start().await.unwrap();
        let found = balances(&node).await;
        node.shutdown().await;

        let total: i64 = found.values().map(|balance| balance.amount).sum();
        assert_eq!(total, 0, "the export has half of a transfer: {found:?}");
        let postings: u64 = found.values().map(|balance| balance.postings).sum();
        let possible = (2 * self.acknowledged_before)..=(2 * self.started_by_the_end);
        assert!(
            possible.contains(&postings),
            "{postings} postings instead of {possible:?}"
        );
    }
}

async fn start(world: &Arc<World>, url: &str, seed: Option<&Node>) -> Node {
    let store = MongoStore::connect(url).await.unwrap();
    // On busy servers, creating a projection can outlast the store's timeout.
    retry("a node to start", async || {
        let keys = MongoKeyStore::connect(url).await.unwrap();
        let node = loopback::builder(world, keys, seed);
        let result = node.grain::<Account>().store(store.clone()).start().await;
        result.inspect_err(|error| assert!(error.is_transient(), "{error}"))
    })
    .await
}

/// Moves a third of each of the first two shards to the third one.
async fn move_ranges(cluster: &ShardedCluster) {
    // An ID starts with its slice, in hexadecimal.
    for range in ["15".."20", "20".."2b"] {
        let command = doc! {
            "moveRange": format!("{DATABASE}.akt_data"),
            "min": { "_id": range.start },
            "max": { "_id": range.end },
            "toShard": cluster.shards[2].name.as_str(),
        };
        cluster.router.run(command).await;
    }
}

/// Requires transfers to succeed before and after each step.
async fn inject_faults(
    world: &World,
    cluster: &mut ShardedCluster,
    transfers: &Transfers,
) -> [Export; 3] {
    let url = cluster.router.url(DATABASE);
    let log = |step: &str| {
        world.log(step);
        println!(
            "{:.1?}, {} transfers: {step}",
            world.now(),
            transfers.acknowledged.get()
        );
    };
    transfers.progress().await;
    let before = Export::take(&url, transfers).await;

    log("a primary is killed");
    cluster.shards[0].fail_over().await;
    transfers.progress().await;

    log("a shard is added");
    cluster.add(ReplicaSet::shard(2, 1).await).await;
    transfers.progress().await;

    log("ranges move");
    let ((), during) = join(move_ranges(cluster), Export::take(&url, transfers)).await;
    transfers.progress().await;
    let after = Export::take(&url, transfers).await;
    log("the faults are over");
    [before, during, after]
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow; run by .ci/full"]
async fn marketplace_keeps_every_rule() {
    quiet_planned_panics();
    let mut cluster = Box::pin(ShardedCluster::start(&[3, 1])).await;
    let url = cluster.router.url(DATABASE);
    let mut plan = loopback::plan(LENGTH);
    // This only tells the audit that the store was unreachable for a while.
    plan.faults.push(PlannedFault {
        kind: Feature::StoreCut,
        after: Duration::ZERO,
        length: LENGTH,
        node: 0,
        is_variant: false,
    });
    let last_start = plan.operations.last().unwrap().at;
    let world = World::new(plan, PATIENCE, SystemTime::now);
    let mut nodes: Vec<Node> = Vec::new();
    for _ in 0..NODES {
        let node = Box::pin(start(&world, &url, nodes.first())).await;
        nodes.push(node);
    }

    let transfers = Transfers::default();
    // The servers keep the machine busy, so any operation may lose work that is only in memory.
    world.begin_fault();
    let faults = async {
        let injected = Box::pin(inject_faults(&world, &mut cluster, &transfers));
        let (exports, ()) = join(injected, pass(last_start)).await;
        transfers.stop();
        world.end_fault();
        exports
    };
    let load = join(loopback::perform_all(&world, &nodes), transfers.run(&nodes));
    let (exports, _) = join(faults, load).await;
    join_all(nodes.iter().map(Node::shutdown)).await;

    let node = Box::pin(start(&world, &url, None)).await;
    let stored = balances(&node).await;
    assert_eq!(stored, transfers.expected.take());
    Box::pin(loopback::audit_and_stop(&world, node)).await;
    drop(cluster);
    for (number, export) in exports.iter().enumerate() {
        Box::pin(export.check(&format!("export_{number}"))).await;
    }
}
