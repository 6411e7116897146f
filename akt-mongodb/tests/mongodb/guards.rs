//! The wait for running commits, after an index or a projection has changed.

use std::pin::pin;
use std::time::Duration;

use akt::persistence::store::{
    IndexId, IndexState, ProjectionChange, ProjectionWrite, SLICES, SecondaryIndexStore, Store,
};
use akt::projection::{Feed, Projection};
use akt_mongodb::MongoStore;
use bytes::Bytes;
use futures_util::future::select;
use mongodb::bson::{Document, doc};
use mongodb::{ClientSession, Collection};
use tokio::sync::mpsc;
use tokio::time::timeout;

use crate::support::account::Account;
use crate::support::servers::{ReplicaSet, Server};
use crate::support::{DEADLINE, bank, retry};

const FIRST_GUARD: &str = "00-g0";
const LAST_GUARD: &str = "3f-gf";

/// After this time, the server aborts a transaction.
const TRANSACTION_LIFETIME: Duration = Duration::from_secs(60);

const SHORT: Duration = Duration::from_millis(300);

async fn read_histories(store: &MongoStore) {
    let histories = store.projections().histories("kind", &[], 1);
    histories.await.unwrap();
}

fn data(server: &Server) -> Collection<Document> {
    server.client.database("akt").collection("akt_data")
}

/// Starts a transaction that writes a guard, as a commit does.
async fn start_commit(server: &Server, guard: &str) -> ClientSession {
    let data = data(server);
    // It conflicts with a round that is writing the same guard.
    retry("a guard", async || -> mongodb::error::Result<_> {
        let mut session = server.client.start_session().await?;
        session.start_transaction().await?;
        let update = data.update_one(doc! { "_id": guard }, doc! { "$inc": { "test": 1 } });
        let result = update.session(&mut session).await?;
        assert_eq!(result.modified_count, 1);
        Ok(session)
    })
    .await
}

/// Counts the rounds that have written the first guard.
async fn rounds(server: &Server) -> usize {
    let guard = data(server).find_one(doc! { "_id": FIRST_GUARD }).await;
    guard.unwrap().unwrap().get_array("marks").unwrap().len()
}

async fn wait_for_rounds(server: &Server, expected: usize) {
    retry("a round to start", async || {
        let count = rounds(server).await;
        (count >= expected).then_some(()).ok_or(count)
    })
    .await;
}

/// Saves a projection through another client, and returns while that still waits for running commits.
async fn save_without_waiting(set: &ReplicaSet, version: u64, change: ProjectionChange) {
    let other = MongoStore::connect(&set.url("akt")).await.unwrap();
    let expected = rounds(&set.members[0]).await + 1;
    let write = ProjectionWrite {
        name: "reader".to_owned(),
        kind: "kind".to_owned(),
        version,
        change,
        statements: Vec::new(),
    };
    let save = other.projections().save(write);
    let started = pin!(wait_for_rounds(&set.members[0], expected));
    select(save, started).await;
}

#[tokio::test]
#[ignore = "needs .ci/services"]
async fn retried_read_of_histories_uses_its_earlier_round_until_a_rewind() {
    let set = ReplicaSet::single().await;
    let server = &set.members[0];
    let store = MongoStore::connect(&set.url("akt")).await.unwrap();
    read_histories(&store).await;

    let mut commit = start_commit(server, LAST_GUARD).await;
    let create = ProjectionChange::Create {
        data: Bytes::new(),
        offsets: Box::new([0; SLICES as usize]),
    };
    save_without_waiting(&set, 1, create).await;
    let first = Box::pin(read_histories(&store));
    select(first, pin!(wait_for_rounds(server, 3))).await;
    for _ in 0..8 {
        timeout(SHORT, read_histories(&store)).await.unwrap_err();
    }
    // A new round would wait for this commit, which has seen the projection.
    let mut later = start_commit(server, FIRST_GUARD).await;
    commit.commit_transaction().await.unwrap();
    timeout(TRANSACTION_LIFETIME / 2, read_histories(&store))
        .await
        .unwrap();
    later.commit_transaction().await.unwrap();
    assert_eq!(rounds(server).await, 3);

    let mut commit = start_commit(server, LAST_GUARD).await;
    let rewind = ProjectionChange::Update {
        data: Bytes::new(),
        rewinds: true,
    };
    save_without_waiting(&set, 1, rewind).await;
    timeout(SHORT, read_histories(&store)).await.unwrap_err();
    commit.commit_transaction().await.unwrap();
    read_histories(&store).await;
    assert_eq!(rounds(server).await, 5);
}

#[tokio::test]
#[ignore = "needs .ci/services"]
async fn start_that_times_out_creating_a_projection_tries_again() {
    let set = ReplicaSet::single().await;
    let store = MongoStore::connect(&set.url("akt")).await.unwrap();
    let (sender, mut keys) = mpsc::unbounded_channel();
    let projection = Projection::new("keys", Feed::events::<Account>(), move |event, _| {
        sender.send(event.key).unwrap();
        async { Ok(()) }
    });
    read_histories(&store).await;

    // The first attempt stores the projection, and then times out while it waits for this commit.
    let mut commit = start_commit(&set.members[0], LAST_GUARD).await;
    let node = bank().store(store).projection(projection);
    let node = node.start().await.unwrap();
    commit.commit_transaction().await.unwrap();

    node.grain::<Account>(7).post(1).await.unwrap();
    assert_eq!(timeout(DEADLINE, keys.recv()).await.unwrap(), Some(7));
    node.shutdown().await;
}

async fn state(store: &MongoStore, name: &str) -> Option<IndexState> {
    let indexes = store.indexes("kind").await;
    let index = indexes.unwrap().into_iter().find(|it| &*it.name == name);
    index.map(|index| index.state)
}

async fn wait_for_state(store: &MongoStore, name: &str, expected: IndexState) {
    retry("the state of an index", async || {
        let found = state(store, name).await;
        (found == Some(expected)).then_some(()).ok_or(found)
    })
    .await;
}

#[tokio::test]
#[ignore = "needs .ci/services"]
async fn build_begins_although_each_attempt_times_out() {
    let set = ReplicaSet::single().await;
    let server = &set.members[0];
    let store = MongoStore::connect(&set.url("akt")).await.unwrap();
    read_histories(&store).await;

    let mut earlier = start_commit(server, LAST_GUARD).await;
    let first = store.begin_build(IndexId::new("kind", "first"), 1);
    select(first, pin!(wait_for_rounds(server, 2))).await;
    for build in 2..8 {
        let begin = store.begin_build(IndexId::new("kind", "first"), build);
        timeout(SHORT, begin).await.unwrap_err();
    }
    assert_eq!(rounds(server).await, 2);
    assert_eq!(state(&store, "first").await, Some(IndexState::Stale));

    // The running round has passed this commit's guard, so it does not count for the second index.
    let mut later = start_commit(server, FIRST_GUARD).await;
    let mut second = store.begin_build(IndexId::new("kind", "second"), 1);
    let stored = wait_for_state(&store, "second", IndexState::Stale);
    select(&mut second, pin!(stored)).await;
    earlier.commit_transaction().await.unwrap();
    wait_for_state(&store, "first", IndexState::Building).await;
    timeout(SHORT, &mut second).await.unwrap_err();
    assert_eq!(state(&store, "second").await, Some(IndexState::Stale));

    later.commit_transaction().await.unwrap();
    second.await.unwrap();
    assert_eq!(state(&store, "second").await, Some(IndexState::Building));
}

#[tokio::test]
#[ignore = "needs .ci/services"]
async fn retries_of_a_build_share_one_round_with_a_time_limit() {
    let set = ReplicaSet::single().await;
    let server = &set.members[0];
    let store = MongoStore::connect(&set.url("akt")).await.unwrap();
    let begin = || store.begin_build(IndexId::new("kind", "first"), 1);
    read_histories(&store).await;

    let mut commit = start_commit(server, LAST_GUARD).await;
    select(begin(), pin!(wait_for_rounds(server, 2))).await;
    let mut retried = begin();
    timeout(SHORT, &mut retried).await.unwrap_err();
    commit.commit_transaction().await.unwrap();
    retried.await.unwrap();
    assert_eq!(rounds(server).await, 2);

    // A round continues after the server has ended one of its statements.
    let expire = doc! {
        "configureFailPoint": "failCommand",
        "mode": { "times": 1 },
        "data": { "failCommands": ["update"], "errorCode": 50 },
    };
    server.run(expire).await;
    let second = store.begin_build(IndexId::new("kind", "second"), 1);
    second.await.unwrap();
    assert_eq!(rounds(server).await, 3);
}
