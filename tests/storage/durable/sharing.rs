//! Nodes that share a store, but not a cluster.

use std::time::Duration;

use akt::node::{NodeBuilder, NodeError};
use akt::persistence::StoreSource;
use akt::persistence::store::EntityId;
use akt::system::Phase;
use akt_tests::support::Warnings;
use tokio::time::Instant;

use crate::durable::fixtures::*;
use crate::durable::restore::Strict;

const SHARED: &str = "akt_store_shared_kinds";
const ERROR: &str = "another cluster hosts `Strict` on the same store";

const LIST_ERROR: &str = "another cluster hosts `List` on the same store";

/// The longest that the record of a crashed node may delay a start.
const RESTART_DELAY: Duration = Duration::from_millis(1700);

fn list_host(store: impl Into<StoreSource>) -> NodeBuilder {
    builder(store).grain::<List>()
}

async fn assert_refused(node: NodeBuilder) {
    let error = node.start().await.unwrap_err().to_string();
    assert!(error.contains(LIST_ERROR), "{error}");
}

async fn replica(store: impl Into<StoreSource>) -> Node {
    builder(store)
        .grain::<Strict>()
        .exclusive_store(false)
        .start()
        .await
        .unwrap()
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
    let records = store.scan(&list, b"h", b"i", 100);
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

    // Alone again, the grain serves reads without the store, until another replica could have started.
    store.inject(Fault::Unreachable);
    assert_eq!(here.get().await, Ok(99));
    pass(2).await;
    assert!(here.get().await.unwrap_err().is_transient());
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

#[tokio::test(start_paused = true)]
async fn second_node_is_refused_unless_it_allows_sharing() {
    for (is_exclusive, is_refused) in [(None, true), (Some(true), true), (Some(false), false)] {
        let store = MemoryStore::new();
        let first = list_host(store.clone()).start().await.unwrap();
        list(&first, "a").push(8).await.unwrap();
        let mut second = list_host(store);
        if let Some(is_exclusive) = is_exclusive {
            second = second.exclusive_store(is_exclusive);
        }
        if is_refused {
            assert_refused(second).await;
            list(&first, "a").push(100).await.unwrap();
        } else {
            second.start().await.unwrap().shutdown().await;
        }
        first.shutdown().await;
    }
}

#[tokio::test(start_paused = true)]
async fn running_node_is_noticed_at_any_phase_of_its_reads_and_on_a_slow_store() {
    for latency in [0, 50, 400].map(Duration::from_millis) {
        let store = MemoryStore::new();
        let _first = list_host(store.clone()).start().await.unwrap();
        store.inject(Fault::Slow(latency));
        for tenths in 0..10 {
            tokio::time::sleep(secs(3) + tenths * secs(1) / 10).await;
            assert_refused(list_host(store.clone())).await;
        }
    }
}

/// A backup has the record of a node that never replies, as does the store after a crash.
#[tokio::test(start_paused = true)]
async fn node_starts_after_crashes_and_on_the_copy_of_a_store_in_use() {
    let warnings = Warnings::capture();
    let mut store = MemoryStore::new();
    let mut originals = Vec::new();
    for item in 1..5 {
        let began = Instant::now();
        let node = list_host(store.clone()).start().await.unwrap();
        assert!(began.elapsed() <= RESTART_DELAY, "{:?}", began.elapsed());
        // A node that was only paused could answer from memory until then.
        assert_eq!(list(&node, "a").push(item).await, Ok(item));
        assert!(began.elapsed() < secs(2), "{:?}", began.elapsed());
        originals.push(node);
        store = store.backup();
    }
    pass(60).await;
    assert!(!warnings.take().contains(LIST_ERROR));
}

#[tokio::test(start_paused = true)]
async fn replacement_waits_for_a_node_that_is_stopping() {
    for (signal_delay, shutdown_time) in [(0, 0), (5, 0), (0, 25), (5, 25)] {
        let store = MemoryStore::new();
        let old = list_host(store.clone()).system(|system| system.shutdown_timeout(secs(30)));
        let old = old.start().await.unwrap();
        let drain = move || tokio::time::sleep(secs(shutdown_time));
        let system = old.system();
        system.on_shutdown(Phase::DRAIN, "slow", drain).unwrap();
        let stop = async {
            pass(signal_delay).await;
            old.shutdown().await;
        };
        let start = async {
            let _new = list_host(store.clone()).start().await.unwrap();
            assert_eq!(hosts(&store).await, 1);
        };
        tokio::join!(stop, start);
    }
}

#[tokio::test(start_paused = true)]
async fn one_of_several_nodes_that_start_together_is_admitted() {
    for gap in [0, 10, 100, 700].map(Duration::from_millis) {
        // The record of a crashed node keeps all of them waiting.
        let original = MemoryStore::new();
        let _crashed = list_host(original.clone()).start().await.unwrap();
        let store = original.backup();
        store.inject(Fault::Slow(secs(1) / 100));
        let start = async |number: u32| {
            tokio::time::sleep(number * gap).await;
            list_host(store.clone()).start().await
        };
        let started = join_all((0..3).map(start)).await;
        assert_eq!(started.iter().flatten().count(), 1, "{gap:?}");
    }
}

#[tokio::test(start_paused = true)]
async fn default_refuses_no_tool_and_no_other_kind() {
    let store = MemoryStore::new();
    let _running = list_host(store.clone()).start().await.unwrap();
    let began = Instant::now();
    list_host(store.clone()).check_schema().await.unwrap();
    let other_kind = builder(store.clone()).grain::<Strict>();

    for node in [builder(store.clone()), other_kind] {
        node.start().await.unwrap();
    }
    assert!(began.elapsed() < secs(1));
}

/// Operators need a node to free space.
#[tokio::test(start_paused = true)]
async fn node_that_cannot_list_itself_starts_with_a_warning() {
    let warnings = Warnings::capture();
    let store = MemoryStore::new();
    let earlier = list_host(store.clone()).start().await.unwrap();
    earlier.shutdown().await;
    store.inject(Fault::Full);
    list_host(store).start().await.unwrap();
    assert!(warnings.take().contains("failed to list this node"));
}

#[tokio::test(start_paused = true)]
async fn reads_catch_up_with_a_second_node_that_was_not_refused() {
    let store = MemoryStore::new();
    let first = list_host(store.clone()).start().await.unwrap();
    let here = list(&first, "a");
    here.push(8).await.unwrap();
    let second = list_host(store.clone())
        .exclusive_store(false)
        .start()
        .await
        .unwrap();
    list(&second, "a").push(100).await.unwrap();
    pass(3).await;
    assert_eq!(here.items().await, Ok(vec![8, 100]));

    list(&second, "a").push(1).await.unwrap();
    second.shutdown().await;
    pass(2).await;
    assert_eq!(here.items().await, Ok(vec![8, 100, 1]));

    // Neither a node that is alone nor one that refuses another needs the store for reads.
    assert_refused(list_host(store.clone())).await;
    pass(2).await;
    here.items().await.unwrap();
    store.inject(Fault::Unreachable);
    assert_eq!(here.items().await, Ok(vec![8, 100, 1]));
    pass(2).await;
    assert!(here.items().await.unwrap_err().is_transient());
}

#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn postgres_refuses_a_second_replica() {
    let url = crate::durable::postgres::database("sharing").await;
    let first = replica(url.as_str()).await;
    let error = exclusive(url.as_str()).await.unwrap_err().to_string();
    assert!(error.contains(ERROR), "{error}");
    let second = builder(url.as_str()).grain::<Strict>();
    let error = second.start().await.unwrap_err().to_string();
    assert!(error.contains(ERROR), "{error}");
    first.shutdown().await;
    exclusive(url.as_str()).await.unwrap().shutdown().await;
}
