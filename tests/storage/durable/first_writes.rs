//! The commits that an activation's first call waits for, and epochs that the store loses.

use std::time::Duration;

use tokio::time::{Instant, timeout};

use crate::durable::fixtures::*;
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
}

#[tokio::test(start_paused = true)]
async fn lost_row_fails_the_first_write_and_is_no_restore() {
    let (store, node, a) = start().await;
    pass(1).await;
    check_lost_epoch(&store, &node, &store.backup()).await;
    assert_eq!(a.push(1).await, Ok(1));
}
