//! Counts the commits for which a saga waits, one after the other.

use std::time::Duration;

use tokio::time::Instant;

use crate::saga::fixtures::*;

pub const COMMIT: Duration = Duration::from_millis(100);

/// Runs a script from its start to its result, and returns how many commits that took.
pub async fn sequential_commits(store: &MemoryStore, node: &Node) -> u128 {
    store.inject(Fault::SlowCommits(COMMIT));
    let began = Instant::now();
    let saga = node.saga::<Script>("a");
    saga.start(Script).await.unwrap();
    soon(saga.result()).await.unwrap();
    began.elapsed().as_millis() / COMMIT.as_millis()
}

#[tokio::test(start_paused = true)]
async fn each_step_takes_one_commit() {
    let code: Code = |ctx| {
        Box::pin(async move {
            for name in ["a", "b", "c"] {
                logged(ctx, name).await;
            }
            Ok(0)
        })
    };
    let world = World::default();
    let node = world.node(0, code).await;
    pass(1).await;
    let commits = sequential_commits(&world.store, &node).await;
    assert!((4..=5).contains(&commits), "{commits}");
    assert_eq!(world.log.all(), ["a", "b", "c"]);
}
