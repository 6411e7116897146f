//! The contracts of the store and the key store.

use std::time::Duration;

use akt::persistence::encryption::{KeyStore, StoredKey};
use akt::persistence::store::{
    EntityId, IndexedStore, LogSync, Record, RecordId, Store, Write, WriteOutcome,
};
use akt_mongodb::{MongoKeyStore, MongoStore};
use futures_util::future::try_join_all;

use crate::support::check_conformance;
use crate::support::servers::ReplicaSet;

#[tokio::test]
#[ignore = "needs .ci/services"]
async fn store_conforms() {
    let set = ReplicaSet::single().await;
    check_conformance(&set.url("akt")).await;
}

#[tokio::test]
#[ignore = "needs .ci/services"]
async fn primary_without_a_majority_reports_no_entity_as_missing() {
    let mut set = ReplicaSet::pair().await;
    let store = MongoStore::connect(&set.url("akt")).await.unwrap();
    set.kill_secondaries().await;
    let load = store.load(vec![EntityId::new("a", "b")]);
    let result = tokio::time::timeout(Duration::from_secs(1), load).await;
    assert!(!matches!(result, Ok(Ok(_))));
}

#[tokio::test]
#[ignore = "needs .ci/services"]
async fn primary_without_a_majority_gives_no_export() {
    let mut set = ReplicaSet::pair().await;
    MongoStore::connect(&set.url("akt")).await.unwrap();
    set.kill_secondaries().await;
    let url = set.url("akt");
    let folder = tempfile::tempdir().unwrap();
    let export = akt_mongodb::export(&url, folder.path().join("export"), |_| {});
    let result = tokio::time::timeout(Duration::from_secs(2), export).await;
    assert!(!matches!(result, Ok(Ok(_))));
}

/// MongoDB documents this only for a read of one document.
#[tokio::test]
#[ignore = "needs .ci/services"]
async fn primary_without_a_majority_completes_no_linearizable_read() {
    let mut set = ReplicaSet::pair().await;
    let store = MongoStore::connect(&set.url("akt")).await.unwrap();
    let keys = MongoKeyStore::connect(&set.url("akt")).await.unwrap();
    let entities = ["a", "b"].map(|key| EntityId::new("kind", key));
    let stored = entities.iter().map(|one| key(one, 1, "key")).collect();
    keys.save(stored).await.unwrap();
    let histories = || store.projections().histories("kind", &[], 1);
    histories().await.unwrap();
    set.kill_secondaries().await;
    let patience = Duration::from_secs(1);
    let result = tokio::time::timeout(patience, keys.load(entities.to_vec())).await;
    assert!(!matches!(result, Ok(Ok(_))));
    let result = tokio::time::timeout(patience, histories()).await;
    assert!(!matches!(result, Ok(Ok(_))));
}

fn key(entity: &EntityId, revision: u64, wrapped: &'static str) -> StoredKey {
    StoredKey {
        entity: entity.clone(),
        revision,
        wrapped: wrapped.into(),
    }
}

#[tokio::test]
#[ignore = "needs .ci/services"]
async fn key_store_lists_in_order_and_keeps_the_highest_revision() {
    let set = ReplicaSet::single().await;
    let url = set.url("akt");
    let keys = MongoKeyStore::connect(&url).await.unwrap();
    let other = MongoKeyStore::connect(&url).await.unwrap();
    // MongoDB would sort binary values by their length first.
    let entities = [
        EntityId::new("a", ""),
        EntityId::new("a", "\0\0"),
        EntityId::new("a", "z"),
        EntityId::new("a.b", "a"),
        EntityId::new("b", "a"),
    ];
    let all: Vec<_> = entities.iter().map(|one| key(one, 1, "first")).collect();
    keys.save(all.clone()).await.unwrap();
    assert_eq!(other.list(EntityId::new("", ""), 9).await.unwrap(), all);
    assert_eq!(other.list(entities[1].clone(), 2).await.unwrap(), all[2..4]);

    let entity = EntityId::new("c", "raced");
    assert!(other.load(vec![entity.clone()]).await.unwrap().is_empty());
    let saves = (1..=8).map(|revision| keys.save(vec![key(&entity, revision, "raced")]));
    try_join_all(saves).await.unwrap();
    for revision in [8, 7] {
        keys.save(vec![key(&entity, revision, "late")])
            .await
            .unwrap();
    }
    let found = other.load(vec![entity.clone()]).await.unwrap();
    assert_eq!(found, [key(&entity, 8, "raced")]);
}

#[tokio::test]
#[ignore = "needs .ci/services"]
async fn write_conflicts_without_the_record_that_it_depends_on() {
    let set = ReplicaSet::single().await;
    let store = MongoStore::connect(&set.url("akt")).await.unwrap();
    let begin = async |key: &'static str| {
        let id = EntityId::new("dependent", key);
        let row = store
            .activate(vec![id.clone()], LogSync::Awaited)
            .await
            .unwrap()
            .remove(0);
        Write::new(id, row.epoch, row.sequence)
    };
    let mut first = begin("a").await;
    let owner = first.entity.clone();
    first.put.push(Record {
        entity: owner.clone(),
        name: "kept".into(),
        data: "data".into(),
        due: None,
    });
    store.commit(vec![first]).await.unwrap();
    for (name, outcome) in [
        ("lost", WriteOutcome::Conflict),
        ("kept", WriteOutcome::Committed),
    ] {
        let mut write = begin("b").await;
        write.depends_on.push(RecordId {
            entity: owner.clone(),
            name: name.into(),
        });
        assert_eq!(store.commit(vec![write]).await, Ok(vec![outcome]));
    }
}
