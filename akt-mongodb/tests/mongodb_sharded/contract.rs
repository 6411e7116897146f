//! The store's contract, through a router.

use akt::persistence::StoreErrorKind;
use akt::persistence::encryption::KeyStore;
use akt::persistence::store::{EntityId, Store};
use akt_mongodb::{MongoKeyStore, MongoStore};
use mongodb::bson::doc;

use crate::support::account::Account;
use crate::support::servers::{ReplicaSet, ShardedCluster};
use crate::support::{bank, check_conformance, retry};

#[tokio::test]
#[ignore = "slow; run by .ci/full"]
async fn store_conforms_on_two_shards() {
    let cluster = ShardedCluster::start(&[1, 1]).await;
    check_conformance(&cluster.router.url("akt")).await;
}

#[tokio::test]
#[ignore = "slow; run by .ci/full"]
async fn url_of_a_shard_is_refused() {
    let cluster = ShardedCluster::start(&[1]).await;
    let url = cluster.shards[0].url("akt");
    let error = MongoStore::connect(&url).await.unwrap_err();
    assert_eq!(error.kind(), StoreErrorKind::Config, "{error}");
    assert!(error.to_string().contains("routers"), "{error}");
}

#[tokio::test]
#[ignore = "slow; run by .ci/full"]
async fn url_of_a_replica_set_fails_once_it_is_one_of_two_shards() {
    let mut cluster = ShardedCluster::start(&[]).await;
    let first = ReplicaSet::shard(0, 1).await;
    let store = MongoStore::connect(&first.url("akt")).await.unwrap();
    let keys = MongoKeyStore::connect(&first.url("keys")).await.unwrap();
    let old = bank().store(store.clone()).start().await.unwrap();
    old.grain::<Account>(1).post(5).await.unwrap();

    // During the rolling restart, nodes with either URL work.
    cluster.add(first).await;
    let routed = MongoStore::connect(&cluster.router.url("akt")).await;
    let second = ReplicaSet::shard(1, 1).await;
    old.grain::<Account>(1).post(7).await.unwrap();

    cluster.add(second).await;
    let entity = EntityId::new("kind", "key");
    retry("both stores to fail", async || {
        let events = store.events(&entity, 0, 1).await.map(drop);
        let key = keys.load(vec![entity.clone()]).await.map(drop);
        let are_refused = [&events, &key].iter().all(|result| {
            result.as_ref().is_err_and(|error| {
                error.kind() == StoreErrorKind::Config && error.to_string().contains("routers")
            })
        });
        are_refused.then_some(()).ok_or((events, key))
    })
    .await;
    old.grain::<Account>(1).post(100).await.unwrap_err();
    old.grain::<Account>(2).balance().await.unwrap_err();
    old.shutdown().await;

    let new = bank().store(routed.unwrap()).start().await.unwrap();
    let balance = new.grain::<Account>(1).balance().await.unwrap();
    assert_eq!(balance.amount, 12);
    new.shutdown().await;
}

#[tokio::test]
#[ignore = "slow; run by .ci/full"]
async fn restored_store_is_sharded_again() {
    let cluster = ShardedCluster::start(&[1]).await;
    let database = cluster.router.client.database("restored");
    for id in ["store", "keys"] {
        let meta = doc! { "_id": id, "version": 1_i64, "id": 1_i64, "is_sharded": true };
        database
            .collection("akt_meta")
            .insert_one(meta)
            .await
            .unwrap();
    }
    let collections = ["akt_data", "akt_keys"];
    for name in collections {
        database
            .collection(name)
            .insert_one(doc! { "_id": "00-g0" })
            .await
            .unwrap();
    }
    let url = cluster.router.url("restored");
    MongoStore::connect(&url).await.unwrap();
    MongoKeyStore::connect(&url).await.unwrap();
    for name in collections {
        let stats = database.run_command(doc! { "collStats": name }).await;
        assert!(stats.unwrap().get_bool("sharded").unwrap(), "{name}");
    }
}
