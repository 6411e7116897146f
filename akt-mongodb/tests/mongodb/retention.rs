//! The deletion of events.

use akt::persistence::store::{
    EntityId, LogSync, ProjectionChange, ProjectionWrite, SLICES, SliceRange, Store, Write,
    WriteOutcome,
};
use akt_mongodb::MongoStore;
use bytes::Bytes;
use futures_util::future::join;
use mongodb::bson::doc;

use crate::support::retry;
use crate::support::servers::ReplicaSet;

const KIND: &str = "log";

fn entity() -> EntityId {
    EntityId::new(KIND, "key")
}

async fn commit(store: &dyn Store, write: Write) {
    let outcomes = store.commit(vec![write]).await.unwrap();
    assert_eq!(outcomes, [WriteOutcome::Committed]);
}

/// Stores `count` events, and returns a write that deletes all but the last.
async fn append(store: &dyn Store, count: u16) -> Write {
    store
        .activate(vec![entity()], LogSync::Awaited)
        .await
        .unwrap();
    let mut write = Write::new(entity(), 1, 0);
    write.events = vec![Bytes::new(); usize::from(count)];
    write.last_event = u64::from(count);
    commit(store, write).await;
    let mut deletion = Write::new(entity(), 1, 1);
    deletion.last_event = u64::from(count);
    deletion.delete_events_to = deletion.last_event - 1;
    deletion
}

async fn create_projection(store: &dyn Store, offset: u64) {
    let create = ProjectionWrite {
        name: "reader".to_owned(),
        kind: KIND.to_owned(),
        version: 1,
        change: ProjectionChange::Create {
            data: Bytes::new(),
            offsets: Box::new([offset; SLICES as usize]),
        },
        statements: Vec::new(),
    };
    store.projections().save(create).await.unwrap();
}

/// Returns the numbers of the first stored events, including expired ones.
async fn stored(store: &dyn Store) -> Vec<u64> {
    let all = [SliceRange {
        slice: entity().slice(),
        after: 0,
        to: u64::MAX,
    }];
    let events = store.slice_events(KIND, &all, 9).await.unwrap();
    events.iter().map(|event| event.number).collect()
}

#[tokio::test]
#[ignore = "needs .ci/services"]
async fn running_commit_keeps_the_events_of_a_new_projection() {
    let set = ReplicaSet::single().await;
    let server = &set.members[0];
    let store = MongoStore::connect(&set.url("akt")).await.unwrap();
    let deletion = append(&store, 2).await;
    let delayed = server.delay_next("bulkWrite", 2000).await;
    let create = async {
        delayed.await;
        create_projection(&store, 0).await;
        stored(&store).await
    };
    let ((), at_creation) = join(commit(&store, deletion), create).await;
    assert_eq!(stored(&store).await, at_creation);
}

/// With a statement for each guard, a busy server never finished within the store's timeout.
#[tokio::test]
#[ignore = "needs .ci/services"]
async fn waiting_for_running_commits_takes_few_statements() {
    let set = ReplicaSet::single().await;
    let store = MongoStore::connect(&set.url("akt")).await.unwrap();
    create_projection(&store, 0).await;
    let status = set.members[0].run(doc! { "serverStatus": 1 }).await;
    let counters = status.get_document("opcounters").unwrap();
    let updates = counters.get_i64("update").unwrap();
    assert!((1..64).contains(&updates), "{updates} updates");
}

#[tokio::test]
#[ignore = "needs .ci/services"]
async fn long_history_is_hidden_at_once_and_deleted_in_pages() {
    let set = ReplicaSet::single().await;
    let store = MongoStore::connect(&set.url("akt")).await.unwrap();
    let deletion = append(&store, 10_000).await;
    create_projection(&store, 9_998).await;
    commit(&store, deletion).await;
    let visible = store.events(&entity(), 0, 1).await.unwrap();
    assert_eq!(visible[0].number, 10_000);

    retry("the deletion of the events that were read", async || {
        let numbers = stored(&store).await;
        (numbers == [9_999, 10_000]).then_some(()).ok_or(numbers)
    })
    .await;
    assert_eq!(store.events(&entity(), 0, 9).await.unwrap(), visible);
}

#[tokio::test]
#[ignore = "needs .ci/services"]
async fn export_applies_an_unfinished_deletion_without_writing() {
    let set = ReplicaSet::single().await;
    let server = &set.members[0];
    let store = MongoStore::connect(&set.url("akt")).await.unwrap();
    let deletion = append(&store, 10_000).await;
    create_projection(&store, 9_998).await;
    // The deletion's own commit is the last write that succeeds.
    let refuse = doc! {
        "configureFailPoint": "failCommand",
        "mode": { "skip": 1 },
        "data": { "failCommands": ["bulkWrite"], "errorCode": 13 },
    };
    server.run(refuse).await;
    commit(&store, deletion).await;

    let folder = tempfile::tempdir().unwrap();
    let file = folder.path().join("export");
    akt_mongodb::export(&set.url("akt"), &file, |_| {})
        .await
        .unwrap();
    akt_mongodb::import(&file, &set.url("copy"), |_| {})
        .await
        .unwrap();
    let copy = MongoStore::connect(&set.url("copy")).await.unwrap();
    assert_eq!(stored(&copy).await, [9_999, 10_000]);
    assert_eq!(copy.events(&entity(), 0, 9).await.unwrap().len(), 1);
}
