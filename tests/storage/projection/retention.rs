//! State changes, and the deletion of events that projections have not read.

use std::time::SystemTime;

use akt::node::NodeBuilder;
use akt::persistence::store::{EntityId, ProjectionChange, ProjectionWrite};
use akt::wire::KeyBytes;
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

fn on_day(store: &MemoryStore, day: u64) -> NodeBuilder {
    let now = SystemTime::UNIX_EPOCH + secs(day * 24 * 3600);
    builder(store.clone()).system(|it| it.wall_clock_from(now))
}

/// Runs a release without projections that deletes one event. Returns the number of stored events after its check.
async fn run_without_projection(store: &MemoryStore, day: u64) -> usize {
    let node = on_day(store, day).start().await.unwrap();
    deposit(&node, "a", [day]).await;
    node.grain::<Account>("a".into()).close().await.unwrap();
    pass(secs(800)).await;
    let stored = accounts().history(node.system(), Offset::START);
    let count = stored.count().await;
    node.shutdown().await;
    count
}

async fn run_with_projection(
    store: &MemoryStore,
    day: u64,
    projection: Projection<String, Change>,
) {
    let node = on_day(store, day).projection(projection);
    let node = node.start().await.unwrap();
    pass(secs(10)).await;
    node.shutdown().await;
}

#[tokio::test(start_paused = true)]
async fn dropped_projection_keeps_deleted_events_for_30_days_and_then_halts() {
    let seen = Seen::default();
    let store = MemoryStore::new();
    run_with_projection(&store, 0, seen.projection()).await;
    assert_eq!(run_without_projection(&store, 1).await, 1);
    assert_eq!(run_without_projection(&store, 30).await, 2);
    assert_eq!(run_without_projection(&store, 32).await, 0);
    assert_eq!(run_without_projection(&store, 33).await, 0);

    let node = on_day(&store, 64).projection(seen.projection());
    let node = node.start().await.unwrap();
    deposit(&node, "a", [64]).await;
    pass(secs(10)).await;
    let projection = node.projection("p");
    let halted = projection.status().await.unwrap();
    assert_eq!((halted.state, halted.is_incomplete), (State::Halted, true));
    assert!(last_error(&halted).contains("for 30 days"), "{halted:?}");
    assert!(seen.of("a").is_empty());
    projection.resume().await.unwrap();
    caught_up(&projection).await;
    assert_eq!(seen.of("a"), [64]);
}

#[tokio::test(start_paused = true)]
async fn projection_that_has_run_within_30_days_misses_no_event() {
    let seen = Seen::default();
    let store = MemoryStore::new();
    run_with_projection(&store, 0, seen.projection()).await;
    assert_eq!(run_without_projection(&store, 1).await, 1);
    // Even a runner that handles nothing counts.
    run_with_projection(&store, 29, seen.unless(|_| true)).await;
    assert_eq!(run_without_projection(&store, 32).await, 2);
    run_with_projection(&store, 90, seen.projection()).await;
    assert_eq!(seen.of("a"), [1, 32]);
}

#[tokio::test(start_paused = true)]
async fn dropped_projection_misses_no_event_because_of_an_earlier_deletion() {
    let seen = Seen::default();
    let store = MemoryStore::new();
    assert_eq!(run_without_projection(&store, 1).await, 0);
    run_with_projection(&store, 2, seen.projection()).await;
    for day in [3, 34] {
        let node = on_day(&store, day).start().await.unwrap();
        deposit(&node, "a", [day]).await;
        pass(secs(800)).await;
        node.shutdown().await;
    }
    run_with_projection(&store, 35, seen.projection()).await;
    assert_eq!(seen.of("a"), [3, 34]);
}

#[tokio::test(start_paused = true)]
async fn dropped_projections_lose_only_deleted_events_wherever_those_are() {
    let seen = Seen::default();
    let store = MemoryStore::new();
    let other = Projection::new("other", accounts(), |_, _| async { Ok(()) });
    let node = on_day(&store, 0).projection(other);
    let node = node.projection(seen.projection()).start().await.unwrap();
    pass(secs(10)).await;
    node.shutdown().await;

    // This event stays, and precedes the deleted ones in their slice.
    let slice = |key: &str| {
        let key = KeyBytes::of(&key.to_owned()).unwrap();
        EntityId::new("Account", key.as_slice().to_vec()).slice()
    };
    let mut keys = (0..10_000).map(|number| number.to_string());
    let neighbor = keys.find(|key| slice(key) == slice("a")).unwrap();
    let node = on_day(&store, 1).start().await.unwrap();
    deposit(&node, &neighbor, [7]).await;
    node.shutdown().await;
    assert_eq!(run_without_projection(&store, 1).await, 2);
    assert_eq!(run_without_projection(&store, 32).await, 1);

    let node = on_day(&store, 33).projection(seen.projection());
    let node = node.start().await.unwrap();
    let projection = node.projection("p");
    let halted = projection.status().await.unwrap();
    assert_eq!((halted.state, halted.is_incomplete), (State::Halted, true));
    projection.resume().await.unwrap();
    caught_up(&projection).await;
    assert_eq!((seen.of(&neighbor), seen.of("a")), (vec![7], vec![]));
}

#[tokio::test(start_paused = true)]
async fn dropped_projection_is_not_halted_while_a_paused_one_keeps_its_events() {
    let seen = Seen::default();
    let store = MemoryStore::new();
    let paused = || Projection::new("paused", accounts(), |_, _| async { Ok(()) });
    let node = on_day(&store, 0).projection(paused());
    let node = node.projection(seen.projection()).start().await.unwrap();
    node.projection("paused").pause().await.unwrap();
    node.shutdown().await;
    for day in [1, 32] {
        let node = on_day(&store, day).projection(paused());
        let node = node.start().await.unwrap();
        deposit(&node, "a", [day]).await;
        node.grain::<Account>("a".into()).close().await.unwrap();
        pass(secs(800)).await;
        node.shutdown().await;
    }
    run_with_projection(&store, 33, seen.projection()).await;
    assert_eq!(seen.of("a"), [1, 32]);
}

/// `AKT_GOLDEN=write` creates the file if it is missing. Never replace that of a released format.
#[tokio::test(start_paused = true)]
async fn golden_file_of_a_dropped_projection_loads() {
    let store = MemoryStore::new();
    let path = "compat/projection-abandoned-1.bin";
    let may_write = std::env::var("AKT_GOLDEN").is_ok_and(|value| value == "write");
    if may_write && !std::fs::exists(path).unwrap() {
        let source = MemoryStore::new();
        run_with_projection(&source, 0, Seen::default().projection()).await;
        run_without_projection(&source, 1).await;
        let stored = source.projections().load(Some("p")).await.unwrap();
        std::fs::write(path, &stored[0].data).unwrap();
    }
    let write = ProjectionWrite {
        name: "p".to_owned(),
        kind: "Account".to_owned(),
        version: 1,
        change: ProjectionChange::Create {
            data: std::fs::read(path).unwrap().into(),
            offsets: Box::new([0; _]),
        },
        statements: Vec::new(),
    };
    store.projections().save(write).await.unwrap();
    assert_eq!(run_without_projection(&store, 30).await, 1);
    assert_eq!(run_without_projection(&store, 32).await, 0);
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
