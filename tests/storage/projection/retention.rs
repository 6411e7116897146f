//! State changes, and the deletion of events that projections have not read.

use akt_tests::support::Warnings;

use crate::projection::fixtures::*;

fn describe(event: Event<u64, Option<Label>>) -> String {
    let text = event.value.map_or("deleted".into(), |label| label.text);
    format!("{}:{text}", event.number)
}

async fn stored(node: &Node) -> Vec<String> {
    let states = Feed::states::<Label>().history(node.system(), Offset::START);
    states.map_ok(describe).try_collect().await.unwrap()
}

#[tokio::test(start_paused = true)]
async fn every_state_change_is_delivered_and_only_the_latest_is_kept() {
    let store = MemoryStore::new();
    let log = Log::default();
    let node = builder(store.clone()).start().await.unwrap();
    let label = node.grain::<Label>(1);
    let set = |text: Option<&str>| label.set(text.map(str::to_owned));
    set(Some("a")).await.unwrap();
    set(Some("b")).await.unwrap();
    assert_eq!(stored(&node).await, ["2:b"]);

    let handler_log = log.clone();
    let projection = Projection::new("p", Feed::states::<Label>(), move |event, _| {
        handler_log.add(describe(event));
        async { Ok(()) }
    });
    let projection = projection.start(node.cluster()).await.unwrap();
    caught_up(&projection).await;
    projection.pause().await.unwrap();
    // These share one write.
    set(Some("c")).tell().unwrap();
    set(None).tell().unwrap();
    set(Some("d")).await.unwrap();
    let Err(AskError::Store(error)) = set(Some(&"x".repeat(300_000))).await else {
        panic!("an oversized change was stored");
    };
    assert_eq!(error.kind(), StoreErrorKind::Rejected);
    pass(secs(20)).await;
    projection.resume().await.unwrap();
    caught_up(&projection).await;
    assert_eq!(log.all(), ["2:b", "3:c", "4:deleted", "5:d"]);
    pass(secs(6)).await;
    assert_eq!(stored(&node).await, ["5:d"]);

    node.shutdown().await;
    let other = builder(store).start().await.unwrap();
    assert_eq!(other.grain::<Label>(1).get().await.unwrap(), "d");
}

#[tokio::test(start_paused = true)]
async fn deleted_events_stay_until_the_slowest_projection_is_removed() {
    let seen = Seen::default();
    let store = MemoryStore::new();
    let stopped = Projection::new("stopped", accounts(), |_, _| async { Ok(()) });
    start(store.clone(), stopped).await.0.shutdown().await;
    let (node, projection) = start(store, seen.projection()).await;
    deposit(&node, "a", [1, 2]).await;
    node.grain::<Account>("a".into()).close().await.unwrap();
    caught_up(&projection).await;
    assert_eq!(seen.of("a"), [1, 2]);
    pass(secs(20)).await;
    let count = || accounts().history(node.system(), Offset::START).count();
    assert_eq!(count().await, 2);
    let own = accounts().entity_history(node.system(), &"a".into(), 0);
    assert_eq!(own.count().await, 0);

    node.projection("stopped").remove().await.unwrap();
    assert_eq!(count().await, 0);
    projection.force_rebuild().await.unwrap();
    caught_up(&projection).await;
    assert_eq!(seen.of("a"), [1, 2], "a rebuild gets past the gap");
}

#[tokio::test(start_paused = true)]
async fn projection_without_a_runner_is_reported_once() {
    let named = |name: &'static str| Projection::new(name, accounts(), |_, _| async { Ok(()) });
    let store = MemoryStore::new();
    for name in ["old", "late"] {
        start(store.clone(), named(name)).await.0.shutdown().await;
    }
    let warnings = Warnings::capture();
    let (node, _) = start(store, named("p")).await;
    let paused = named("paused").start(node.cluster()).await.unwrap();
    paused.pause().await.unwrap();
    // This one has no runner at the first check, but has one at the second.
    pass(secs(660)).await;
    named("late").start(node.cluster()).await.unwrap();
    pass(secs(800)).await;
    let logged = warnings.take();
    assert_eq!(logged.matches("no member runs").count(), 1, "{logged}");
    assert!(logged.contains(r#"projection="old""#), "{logged}");
}

#[tokio::test(start_paused = true)]
async fn only_projection_of_a_program_can_be_dropped_and_is_reported() {
    let store = MemoryStore::new();
    let old = Projection::new("old", accounts(), |_, _| async { Ok(()) });
    start(store.clone(), old).await.0.shutdown().await;
    let warnings = Warnings::capture();
    let _node = builder(store).start().await.unwrap();
    pass(secs(800)).await;
    let logged = warnings.take();
    assert_eq!(logged.matches("no member runs").count(), 1, "{logged}");
}

#[tokio::test(start_paused = true)]
async fn encrypted_events_are_read_unless_their_entity_was_erased() {
    use akt::persistence::encryption::{Encryption, MasterKey, MemoryKeyStore};

    let seen = Seen::default();
    let master = MasterKey::from_hex(&"7b".repeat(32));
    let encryption = Encryption::new(master.unwrap(), MemoryKeyStore::new());
    let node = builder("memory:").encryption(encryption);
    let node = node.projection(seen.projection()).start().await.unwrap();
    let projection = node.projection("p");
    projection.pause().await.unwrap();
    join_all(["a", "b"].map(|key| deposit(&node, key, [1, 2]))).await;
    node.erase::<Account>("a".into()).await.unwrap();
    deposit(&node, "a", [3]).await;
    projection.resume().await.unwrap();
    caught_up(&projection).await;
    assert_eq!((seen.of("a"), seen.of("b")), (vec![3], vec![1, 2]));
    node.grain::<Label>(1).set(Some("x".into())).await.unwrap();
    assert_eq!(stored(&node).await, ["1:x"]);
}
