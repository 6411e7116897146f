//! Listing sagas through the index by status.

use std::time::Duration;

use akt::saga::SagaFilter;
use futures_util::TryStreamExt;

use crate::durable::fakes::minimal;
use crate::saga::fixtures::*;

/// Declares a release of the kind `Job`. Only the saga `open` keeps running.
macro_rules! job {
    ($name:ident, $is_indexed:literal) => {
        #[message(name = "Job")]
        struct $name;

        impl Saga for $name {
            const NAME: &'static str = "Job";
            const INDEX_STATUS: bool = $is_indexed;
            type Output = u64;
            type Error = String;

            async fn run(self, ctx: &mut SagaCtx) -> Result<u64, String> {
                if ctx.id() == "open" {
                    return Ok(ctx.receive::<Approval>().await.0);
                }
                Ok(0)
            }
        }
    };
}

job!(Indexed, true);
job!(Scanned, false);

async fn host<S: Saga>(store: &MemoryStore) -> Node {
    builder(store.clone()).saga::<S>().start().await.unwrap()
}

async fn ids(node: &Node, filter: SagaFilter) -> Vec<String> {
    let sagas = node.sagas::<Indexed>().list(filter);
    sagas.map_ok(|saga| saga.id).try_collect().await.unwrap()
}

#[tokio::test(start_paused = true)]
async fn listing_reads_only_the_selected_sagas() {
    let store = MemoryStore::new();
    let node = host::<Indexed>(&store).await;
    let done: Vec<_> = (0..300).map(|number| number.to_string()).collect();
    for id in &done {
        node.saga(id).start(Indexed).await.unwrap();
    }
    node.saga("open").start(Indexed).await.unwrap();
    assert_eq!(ids(&node, SagaFilter::Completed).await, done);

    store.inject(Fault::Slow(Duration::from_millis(100)));
    let running = tokio::time::timeout(Duration::from_secs(1), ids(&node, SagaFilter::Running));
    assert_eq!(running.await.unwrap(), ["open"]);
    store.heal();
    node.saga::<Indexed>("open").cancel().await.unwrap();
    assert_eq!(ids(&node, SagaFilter::Compensated).await, ["open"]);
}

#[tokio::test(start_paused = true)]
async fn listing_scans_after_a_write_without_the_index() {
    let store = MemoryStore::new();
    let new = host::<Indexed>(&store).await;
    new.saga("open").start(Indexed).await.unwrap();
    pass(60).await;
    let old = builder(store).exclusive_store(false).saga::<Scanned>();
    let old = old.start().await.unwrap();
    old.saga::<Scanned>("open").cancel().await.unwrap();
    assert_eq!(ids(&new, SagaFilter::Compensated).await, ["open"]);
}

async fn commits<S: Saga>(input: S) -> u64 {
    let store = MemoryStore::new();
    let node = host::<S>(&store).await;
    pass(1).await;
    let before = store.commits();
    let saga = node.saga::<S>("open");
    saga.start(input).await.unwrap();
    saga.cancel().await.unwrap();
    pass(1).await;
    store.commits() - before
}

#[tokio::test(start_paused = true)]
async fn index_adds_no_commit() {
    assert_eq!(commits(Indexed).await, commits(Scanned).await);
}

#[tokio::test(start_paused = true)]
async fn saga_runs_on_a_store_without_indexes() {
    let node = builder(minimal(MemoryStore::new())).saga::<Indexed>();
    let node = node.start().await.unwrap();
    let saga = node.saga::<Indexed>("done");
    saga.start(Indexed).await.unwrap();
    assert_eq!(soon(saga.result()).await, Ok(0));
}
