//! The commits that an activation's first call waits for, and epochs that the store loses.

use std::time::Duration;

use akt::grain::GrainKind;
use akt::persistence::store::{Write, WriteOutcome};
use akt::persistence::{PostgresStore, SqliteStore};
use tokio::time::{Instant, timeout};

use crate::durable::fixtures::*;
use crate::durable::postgres::database;
use crate::durable::restore::Strict;

const COMMIT: Duration = Duration::from_millis(100);
const RESTORES: &str = "akt_store_errors_total{operation=\"restore\"}";

/// Returns the number of sequential commits that a successful call waits for.
async fn commits<T, E>(store: &MemoryStore, call: impl IntoFuture<Output = Result<T, E>>) -> u128 {
    pass(1).await;
    store.inject(Fault::SlowCommits(COMMIT));
    let began = Instant::now();
    assert!(call.await.is_ok());
    store.heal();
    began.elapsed().as_millis() / COMMIT.as_millis()
}

/// Runs a write, and restores `backup` while it waits for its commit.
async fn check_lost_epoch(store: &MemoryStore, node: &Node, backup: &MemoryStore) {
    assert_eq!(metric(node, RESTORES), 0);
    store.inject(Fault::SlowCommits(COMMIT));
    let mut write = Box::pin(list(node, "a").push(9).into_future());
    assert!(timeout(COMMIT / 2, &mut write).await.is_err());
    store.restore(backup);
    assert_eq!(kind(write.await), Unavailable);
    store.heal();
    pass(30).await;
    assert_eq!(metric(node, RESTORES), 0);
}

#[tokio::test(start_paused = true)]
async fn new_grain_waits_for_one_commit() {
    let (store, node, _) = start().await;
    assert_eq!(commits(&store, list(&node, "b").items()).await, 0);
    assert_eq!(commits(&store, list(&node, "c").push(1)).await, 1);
    let account = node.grain::<Account>("d".to_owned());
    let deposit = account.emit(vec![Change::Deposited(1)]);
    assert_eq!(commits(&store, deposit.idempotency_key("k")).await, 1);
}

#[tokio::test(start_paused = true)]
async fn strict_grain_waits_for_its_epoch() {
    let store = MemoryStore::new();
    let node = builder(store.clone()).grain::<Strict>();
    let node = node.start().await.unwrap();
    let strict = node.grain::<Strict>(0);
    strict.get().await.unwrap();
    assert_eq!(commits(&store, strict.set(1)).await, 2);
    strict.stop();
    assert_eq!(commits(&store, strict.set(2)).await, 2);
}

#[tokio::test(start_paused = true)]
async fn lost_row_fails_the_first_write_and_is_no_restore() {
    let (store, node, a) = start().await;
    pass(1).await;
    check_lost_epoch(&store, &node, &store.backup()).await;
    assert_eq!(a.push(1).await, Ok(1));
}

/// Writes an item, and ends the activation.
async fn store_and_stop(list: &ListRef) {
    list.push(1).await.unwrap();
    list.stop();
    pass(1).await;
}

#[tokio::test(start_paused = true)]
async fn stored_grain_waits_for_one_commit() {
    let (store, _node, a) = start().await;
    store_and_stop(&a).await;
    assert_eq!(commits(&store, a.push(2)).await, 1);
    assert_eq!(commits(&store, a.items()).await, 0);
    store_and_stop(&a).await;
    assert_eq!(commits(&store, a.items()).await, 1);
    assert_eq!(commits(&store, a.items()).await, 0);
}

#[tokio::test(start_paused = true)]
async fn expiring_grain_waits_for_its_load() {
    let store = MemoryStore::new();
    let expiring = GrainKind::<List>::default().expire_after(secs(3600));
    let node = builder(store.clone()).grain_kind(expiring);
    let node = node.start().await.unwrap();
    let a = list(&node, "a");
    assert_eq!(commits(&store, a.push(1)).await, 1);
    store_and_stop(&a).await;
    assert_eq!(commits(&store, a.push(2)).await, 2);
}

#[tokio::test(start_paused = true)]
async fn transaction_waits_for_the_epochs_of_its_grains() {
    let (store, node, a) = start().await;
    let b = list(&node, "b");
    b.push(1).await.unwrap();
    store_and_stop(&a).await;
    let both = node.transaction((a.push(2), b.push(2)));
    assert_eq!(commits(&store, both).await, 2);

    let c = list(&node, "c");
    let d = list(&node, "d");
    for list in [&a, &b, &c, &d] {
        store_and_stop(list).await;
    }
    // Four syncs in turn would make five commits.
    let all = node.transaction((a.push(3), b.push(3), c.push(3), d.push(3)));
    assert!(commits(&store, all).await < 5);
}

#[tokio::test(start_paused = true)]
async fn lost_epoch_fails_the_first_write_and_is_no_restore() {
    let (store, node, a) = start().await;
    store_and_stop(&a).await;
    check_lost_epoch(&store, &node, &store.backup()).await;
    assert_eq!(a.push(2).await, Ok(2));
}

#[tokio::test(start_paused = true)]
async fn lost_epoch_fails_the_first_reads() {
    let (store, _node, a) = start().await;
    store_and_stop(&a).await;
    let backup = store.backup();
    store.inject(Fault::SlowCommits(COMMIT));
    let mut first = Box::pin(a.items().into_future());
    let second = a.items().into_future();
    assert!(timeout(COMMIT / 2, &mut first).await.is_err());
    store.restore(&backup);
    assert_eq!(kind(first.await), Unavailable);
    assert_eq!(kind(second.await), Unavailable);
    assert_eq!(a.items().await, Ok(vec![1]));
}

#[tokio::test(start_paused = true)]
async fn node_that_only_reads_detects_a_restore() {
    let (store, _node, a) = start().await;
    let reader = node_at(store.clone(), 0).await;
    store_and_stop(&a).await;
    let backup = store.backup();
    store_and_stop(&a).await;
    assert_eq!(list(&reader, "a").items().await, Ok(vec![1, 1]));
    store.restore(&backup);
    pass(30).await;
    assert_eq!(list(&reader, "a").items().await, Ok(vec![1]));
}

async fn check_syncs(store: &dyn Store) {
    use WriteOutcome::{Committed, Conflict};
    let ids = ["a", "b", "c", "d"].map(|key| entity("List", key));
    for _ in 0..2 {
        store.activate(ids.to_vec()).await.unwrap();
    }
    let row = |key, epoch, sequence| Write::new(entity("List", key), epoch, sequence);
    let rows = vec![
        row("a", 1, 0),
        row("b", 3, 0),
        row("c", 2, 0),
        row("d", 2, 1),
        row("e", 1, 0),
    ];
    let outcomes = store.sync_epochs(rows).await.unwrap();
    assert_eq!(
        outcomes,
        [Committed, Conflict, Committed, Conflict, Conflict]
    );
}

#[tokio::test]
async fn sync_fails_for_rows_that_went_back() {
    check_syncs(&MemoryStore::new()).await;
    let folder = tempfile::tempdir().unwrap();
    let store = SqliteStore::open(folder.path().join("store.db")).await;
    check_syncs(&store.unwrap()).await;
}

#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn postgres_sync_fails_for_rows_that_went_back() {
    let url = database("epoch_syncs").await;
    check_syncs(&PostgresStore::connect(&url).await.unwrap()).await;
}
