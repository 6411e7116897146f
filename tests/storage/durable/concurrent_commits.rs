//! How many commits a call waits for while other calls are being committed.

use std::time::Duration;

use tokio::time::{Instant, timeout};

use crate::durable::fixtures::*;

const COMMIT: Duration = Duration::from_millis(40);

/// Makes a call after `millis`, and returns its latency in commits.
async fn commits_after(millis: u64, call: impl Future<Output = ()>) -> f64 {
    let _ = timeout(Duration::from_millis(millis), std::future::pending::<()>()).await;
    let began = Instant::now();
    call.await;
    began.elapsed().div_duration_f64(COMMIT)
}

async fn push(node: &Node, key: u64) {
    list(node, &key.to_string()).push(1).await.unwrap();
}

async fn deposit(node: &Node, key: u64) {
    let account = node.grain::<Account>(key.to_string());
    account.emit(vec![Change::Deposited(1)]).await.unwrap();
}

/// Returns a node with 50 active lists, which has measured its commit time.
async fn slow_node() -> Node {
    let store = MemoryStore::new();
    let node = node_at(store.clone(), 0).await;
    join_all((0..50).map(|key| push(&node, key))).await;
    store.inject(Fault::SlowCommits(COMMIT));
    for _ in 0..10 {
        push(&node, 0).await;
    }
    node
}

#[tokio::test(start_paused = true)]
async fn steady_state_writes_wait_for_little_more_than_their_own_commit() {
    let node = slow_node().await;
    let calls = (0..300).map(|call| commits_after(3 * call, push(&node, call % 50)));
    let mean = join_all(calls).await.iter().sum::<f64>() / 300.0;
    assert!((1.0..=1.25).contains(&mean), "{mean}");
}

#[tokio::test(start_paused = true)]
async fn lone_write_does_not_wait_for_the_end_of_a_larger_batch() {
    let node = slow_node().await;
    let burst = join_all((1..4).map(|key| push(&node, key)));
    let (_, lone) = tokio::join!(burst, commits_after(4, push(&node, 0)));
    assert!(lone < 1.3, "{lone}");
}

#[tokio::test(start_paused = true)]
async fn only_events_of_a_locked_slice_wait_for_its_commit() {
    let slice = |key: u64| entity("Account", &key.to_string()).slice();
    let same = (1..10_000).find(|key| slice(*key) == slice(0)).unwrap();
    let other = (1..10_000).find(|key| slice(*key) != slice(0)).unwrap();
    let node = slow_node().await;
    for key in [0, same, other] {
        deposit(&node, key).await;
    }
    let (first, other_slice, same_slice, state) = tokio::join!(
        commits_after(1, deposit(&node, 0)),
        commits_after(5, deposit(&node, other)),
        commits_after(9, deposit(&node, same)),
        commits_after(13, push(&node, 0)),
    );
    for commits in [first, other_slice, state] {
        assert!(commits < 1.1, "{commits}");
    }
    assert!((1.7..1.9).contains(&same_slice), "{same_slice}");
}
