//! Builds of an index over grains that were stored without it.

use std::time::Duration;

use akt::grain::index::{IndexError, IndexProblem, IndexStatus};
use akt::persistence::data::DataError;
use akt::persistence::store::{IndexState, StoredIndex};
use futures_util::TryStreamExt;

use super::{INCOMPLETE, OldRoom, Room, deploy, find};
use crate::durable::fixtures::*;

/// Three pages of a build.
const MANY: u64 = 600;

async fn write_without_index(store: &MemoryStore, count: u64, slug: fn(u64) -> String) {
    let node = deploy::<OldRoom>(store).await;
    for key in 0..count {
        node.grain::<OldRoom>(key)
            .set_slug(slug(key))
            .await
            .unwrap();
    }
    node.shutdown().await;
}

async fn stored(store: &MemoryStore) -> Option<StoredIndex> {
    store.indexes("Room").await.unwrap().pop()
}

async fn count_when_ready(node: &Node) -> u64 {
    let rooms = node.index(Room::by_slug());
    soon(rooms.ready()).await.unwrap();
    let entries: Vec<_> = rooms.all().stream().try_collect().await.unwrap();
    entries.len() as u64
}

/// Starts a node whose build takes several seconds for each page.
async fn slow_build(store: &MemoryStore) -> Node {
    write_without_index(store, MANY, |key| key.to_string()).await;
    store.inject(Fault::Slow(Duration::from_millis(100)));
    deploy::<Room>(store).await
}

async fn first_page(node: &Node) {
    let rooms = node.index(Room::by_slug());
    for _ in 0..60 {
        if rooms.status().await != Ok(IndexStatus::Building { grains: 0 }) {
            break;
        }
        pass(1).await;
    }
    assert_eq!(
        rooms.status().await,
        Ok(IndexStatus::Building { grains: 256 })
    );
}

#[tokio::test(start_paused = true)]
async fn start_builds_a_small_kind_and_again_after_a_rollback() {
    let store = MemoryStore::new();
    write_without_index(&store, 3, |key| key.to_string()).await;
    let node = deploy::<Room>(&store).await;
    let built = stored(&store).await.unwrap();
    assert_eq!(built.state, IndexState::Complete);
    assert_eq!(find(&node, "2").await, Ok(Some(2)));
    assert_eq!(node.grains().count(), 0);
    node.shutdown().await;
    deploy::<Room>(&store).await.shutdown().await;
    assert_eq!(stored(&store).await, Some(built));

    // The outdated entries make the swapped values look like duplicates.
    write_without_index(&store, 3, |key| (2 - key).to_string()).await;
    let node = deploy::<Room>(&store).await;
    assert_eq!(find(&node, "2").await, Ok(Some(0)));
    assert_eq!(find(&node, "0").await, Ok(Some(2)));
}

#[tokio::test(start_paused = true)]
async fn build_resumes_after_a_crash_and_includes_concurrent_writes() {
    let store = MemoryStore::new();
    let node = slow_build(&store).await;
    first_page(&node).await;
    assert_eq!(find(&node, "1").await, INCOMPLETE);
    let duplicate = node.grain::<Room>(1).set_slug("599".into()).await;
    assert_eq!(kind(duplicate), IndexIncomplete);
    node.grain::<Room>(1).clear_slug().await.unwrap();
    node.grain::<Room>(257).clear_slug().await.unwrap();
    let crashed = store.backup();
    store.heal();
    let build = stored(&crashed).await.unwrap().build;
    let restarted = deploy::<Room>(&crashed).await;
    for node in [node, restarted] {
        assert_eq!(count_when_ready(&node).await, MANY - 2);
        assert_eq!(find(&node, "1").await, Ok(None));
        assert_eq!(find(&node, "257").await, Ok(None));
    }
    assert_eq!(stored(&crashed).await.unwrap().build, build);
}

#[tokio::test(start_paused = true)]
async fn restore_during_a_build_leaves_no_gap() {
    let store = MemoryStore::new();
    let node = slow_build(&store).await;
    let backup = store.backup();
    first_page(&node).await;
    pass(1).await;
    store.restore(&backup);
    store.heal();
    assert_eq!(count_when_ready(&node).await, MANY);
}

#[tokio::test(start_paused = true)]
async fn index_lost_in_a_restore_is_built_without_a_query() {
    let store = MemoryStore::new();
    write_without_index(&store, 1, |_| "old".into()).await;
    let backup = store.backup();
    let node = deploy::<Room>(&store).await;
    node.grain::<Room>(0).set_slug("new".into()).await.unwrap();
    pass(1).await;
    store.restore(&backup);
    pass(60).await;
    assert_eq!(stored(&store).await.unwrap().state, IndexState::Complete);
    assert_eq!(find(&node, "old").await, Ok(Some(0)));
}

#[tokio::test(start_paused = true)]
async fn duplicates_block_the_build_until_all_are_cleared() {
    let store = MemoryStore::new();
    // More than the progress of a build holds.
    write_without_index(&store, 20, |_| "same".into()).await;
    let node = deploy::<Room>(&store).await;
    for key in 1..20 {
        let problem = IndexProblem::Duplicate {
            grain: format!("/grain/Room/{key}"),
            holder: "/grain/Room/0".into(),
        };
        let ready = soon(node.index(Room::by_slug()).ready()).await;
        assert_eq!(ready, Err(IndexError::Blocked(problem)));
        assert_eq!(find(&node, "same").await, INCOMPLETE);
        node.grain::<Room>(key).clear_slug().await.unwrap();
    }
    assert_eq!(count_when_ready(&node).await, 1);
}

#[tokio::test(start_paused = true)]
async fn repair_replaces_a_duplicate_that_blocks_the_build() {
    let store = MemoryStore::new();
    write_without_index(&store, 3, |key| (key / 2).to_string()).await;
    let node = deploy::<Room>(&store).await;
    let blocked = stored(&store).await;
    let room = node.stored::<Room>().entity(&1).unwrap();
    let repair = async |slug: &str| {
        let version = room.state().await.unwrap().version;
        let state = serde_json::json!({ "slug": slug });
        room.replace_state(version, &state).await
    };
    repair("0").await.unwrap();
    assert_eq!(stored(&store).await, blocked, "the value is unchanged");
    let refused = repair("1").await;
    assert!(matches!(refused, Err(DataError::Store(error)) if error.kind() == Taken));
    repair("free").await.unwrap();
    assert_eq!(count_when_ready(&node).await, 3);
    assert_eq!(find(&node, "free").await, Ok(Some(1)));
}

#[tokio::test(start_paused = true)]
async fn oversized_value_blocks_the_build_until_it_is_purged() {
    let store = MemoryStore::new();
    write_without_index(&store, 1, |_| "a".repeat(2000)).await;
    let node = deploy::<Room>(&store).await;
    let ready = soon(node.index(Room::by_slug()).ready()).await;
    assert!(matches!(
        ready,
        Err(IndexError::Blocked(IndexProblem::Invalid { .. }))
    ));
    node.stored::<Room>()
        .entity(&0)
        .unwrap()
        .purge()
        .await
        .unwrap();
    assert_eq!(count_when_ready(&node).await, 0);
}

#[tokio::test(start_paused = true)]
async fn progress_matches_the_golden_file() {
    const FILE: &str = "compat/index-build-1.cbor";
    let store = MemoryStore::new();
    write_without_index(&store, 2, |_| "same".into()).await;
    let _node = deploy::<Room>(&store).await;
    let cursor = stored(&store).await.unwrap().cursor;
    if std::env::var("AKT_GOLDEN").is_ok_and(|mode| mode == "write") {
        std::fs::write(FILE, &cursor).unwrap();
    }
    assert_eq!(cursor, std::fs::read(FILE).unwrap());
}

#[tokio::test(start_paused = true)]
async fn index_is_dropped_once_no_host_declares_it() {
    let store = MemoryStore::new();
    let node = deploy::<Room>(&store).await;
    pass(310).await;
    node.shutdown().await;
    let _node = deploy::<OldRoom>(&store).await;
    pass(290).await;
    assert!(stored(&store).await.is_some());
    pass(20).await;
    assert_eq!(stored(&store).await, None);
}
