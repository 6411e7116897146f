//! Nodes that share a store, but not a cluster.

use akt::node::NodeError;
use akt::persistence::StoreSource;
use akt::persistence::store::EntityId;
use akt_tests::support::Warnings;

use crate::durable::fakes::Unindexed;
use crate::durable::fixtures::*;
use crate::durable::restore::Strict;

const SHARED: &str = "akt_store_shared_kinds";
const ERROR: &str = "another cluster hosts `Strict` on the same store";

async fn replica(store: impl Into<StoreSource>) -> Node {
    builder(store).grain::<Strict>().start().await.unwrap()
}

async fn exclusive(store: impl Into<StoreSource>) -> Result<Node, NodeError> {
    builder(store)
        .grain::<Strict>()
        .exclusive_store(true)
        .start()
        .await
}

async fn hosts(store: &MemoryStore) -> usize {
    let list = EntityId::new("akt.hosts", Vec::new());
    let records = store.indexed().unwrap().scan(&list, b"h", b"i", 100);
    records.await.unwrap().len()
}

#[tokio::test(start_paused = true)]
async fn second_replica_is_reported_until_it_stops() {
    let warnings = Warnings::capture();
    let store = MemoryStore::new();
    let first = replica(store.clone()).await;
    let second = replica(store.clone()).await;
    for seconds in [4, 60] {
        pass(seconds).await;
        assert_eq!([metric(&first, SHARED), metric(&second, SHARED)], [1, 1]);
    }
    assert_eq!(warnings.take().matches(ERROR).count(), 2);
    second.shutdown().await;
    pass(2).await;
    assert_eq!(metric(&first, SHARED), 0);
    first.shutdown().await;
    assert_eq!(hosts(&store).await, 0);
}

#[tokio::test(start_paused = true)]
async fn strict_reads_see_the_writes_of_another_replica() {
    let store = MemoryStore::new();
    let first = replica(store.clone()).await;
    let here = first.grain::<Strict>(0);
    assert_eq!(here.get().await, Ok(0));
    let second = replica(store.clone()).await;
    let there = second.grain::<Strict>(0);
    for value in 1..4 {
        there.set(value).await.unwrap();
        assert_eq!(here.get().await, Ok(value));
        here.set(value + 10).await.unwrap();
        assert_eq!(there.get().await, Ok(value + 10));
    }
    there.set(99).await.unwrap();
    second.shutdown().await;
    pass(2).await;
    assert_eq!(here.get().await, Ok(99));

    // Alone again, the grain serves reads without the store.
    store.inject(Fault::Unreachable);
    pass(15).await;
    assert_eq!(here.get().await, Ok(99));
}

#[tokio::test(start_paused = true)]
async fn exclusive_store_refuses_only_the_same_kinds() {
    let store = MemoryStore::new();
    let other_kinds = node_at(store.clone(), 0).await;
    let first = exclusive(store.clone()).await.unwrap();
    let error = exclusive(store.clone()).await.unwrap_err().to_string();
    assert!(error.contains(ERROR), "{error}");
    pass(60).await;
    assert_eq!(hosts(&store).await, 2);
    assert_eq!(metric(&first, SHARED) + metric(&other_kinds, SHARED), 0);

    let error = exclusive(Unindexed(store)).await.unwrap_err().to_string();
    assert!(error.contains("IndexedStore"), "{error}");
}

#[tokio::test(start_paused = true)]
async fn record_of_a_crashed_node_expires_without_a_report() {
    let warnings = Warnings::capture();
    let original = MemoryStore::new();
    let _crashed = replica(original.clone()).await;
    let store = original.backup();
    let node = exclusive(store.clone()).await.unwrap();
    node.grain::<Strict>(0).set(1).await.unwrap();
    assert_eq!(hosts(&store).await, 2);
    pass(35).await;
    assert_eq!(hosts(&store).await, 1);
    assert!(!warnings.take().contains(ERROR));

    // A restore can also remove the record of a running node.
    store.restore(&MemoryStore::new());
    pass(2).await;
    assert_eq!(hosts(&store).await, 1);
}

#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn postgres_refuses_a_second_replica() {
    let url = crate::durable::postgres::database("sharing").await;
    let first = replica(url.as_str()).await;
    let error = exclusive(url.as_str()).await.unwrap_err().to_string();
    assert!(error.contains(ERROR), "{error}");
    first.shutdown().await;
    exclusive(url.as_str()).await.unwrap().shutdown().await;
}
