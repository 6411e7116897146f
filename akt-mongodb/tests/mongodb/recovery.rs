//! Faults that must not outlast their cause.

use std::pin::pin;

use akt::persistence::StoreErrorKind;
use akt::persistence::store::{Claim, EntityId, LogSync, Store, Write, WriteOutcome};
use akt_mongodb::MongoStore;
use futures_util::future::select;
use mongodb::bson::{Document, doc};

use crate::support::retry;
use crate::support::servers::ReplicaSet;

#[tokio::test]
#[ignore = "needs .ci/services"]
async fn dropped_index_is_created_again() {
    let set = ReplicaSet::single().await;
    let database = set.members[0].client.database("akt");
    let data = database.collection::<Document>("akt_data");
    MongoStore::connect(&set.url("akt")).await.unwrap();
    data.drop_index("wake").await.unwrap();
    let store = MongoStore::connect(&set.url("akt")).await.unwrap();
    store.claim(Claim::new("kind", 0, 0, 1)).await.unwrap();

    data.drop_index("wake").await.unwrap();
    retry("the index", async || {
        store.claim(Claim::new("kind", 0, 0, 1)).await
    })
    .await;
}

#[tokio::test]
#[ignore = "needs .ci/services"]
async fn interrupted_authentication_is_transient() {
    let set = ReplicaSet::single().await;
    let server = &set.members[0];
    let create = doc! { "createUser": "node", "pwd": "right", "roles": ["readWrite"] };
    server
        .client
        .database("akt")
        .run_command(create)
        .await
        .unwrap();
    let url = |password: &str| {
        set.url("akt")
            .replace("://", &format!("://node:{password}@"))
    };
    MongoStore::connect(&url("right")).await.unwrap();
    let error = MongoStore::connect(&url("wrong")).await.unwrap_err();
    assert_eq!(error.kind(), StoreErrorKind::Config, "{error}");

    let shutting_down = doc! {
        "configureFailPoint": "failCommand",
        "mode": "alwaysOn",
        "data": { "failCommands": ["saslContinue"], "errorCode": 91 },
    };
    server.run(shutting_down).await;
    let error = MongoStore::connect(&url("right")).await.unwrap_err();
    assert_eq!(error.kind(), StoreErrorKind::Unavailable, "{error}");
}

#[tokio::test]
#[ignore = "needs .ci/services"]
async fn canceled_load_does_not_supersede_its_successor() {
    let set = ReplicaSet::single().await;
    let server = &set.members[0];
    let store = MongoStore::connect(&set.url("akt")).await.unwrap();
    let entity = EntityId::new("kind", "key");
    let delayed = server.delay_next("bulkWrite", 1000).await;
    select(
        store.activate(vec![entity.clone()], LogSync::Awaited),
        pin!(delayed),
    )
    .await;
    let row = store
        .activate(vec![entity.clone()], LogSync::Awaited)
        .await
        .unwrap()
        .remove(0);
    // This write arrives after the delayed one.
    drop(server.delay_next("bulkWrite", 2000).await);
    let write = Write::new(entity, row.epoch, row.sequence);
    assert_eq!(
        store.commit(vec![write]).await,
        Ok(vec![WriteOutcome::Committed])
    );
}
