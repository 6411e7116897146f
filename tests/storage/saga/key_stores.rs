//! The contract of the key stores, and of the encrypted store on top of each.

use akt::persistence::StoreSource;
use akt::persistence::encryption::{PostgresKeyStore, SqliteKeyStore, StoredKey};
use akt::persistence::store::{EntityId, LogSync, conformance};

use crate::saga::fixtures::*;

async fn check<K: KeyStore + Clone>(source: StoreSource, keys: &[K]) {
    let wrap = async |keys: &K| {
        let encryption = Encryption::new(master(1), keys.clone());
        encryption.wrap(source.open().await.unwrap()).await.unwrap()
    };
    // Nodes that start together compete to mark the store as encrypted.
    let stores = join_all(keys.iter().cycle().take(6).map(wrap)).await;
    soon(conformance::check(&*stores[0], &*stores[1]))
        .await
        .unwrap();

    // More keys than a rotation reads at once.
    let id = |key: u16| EntityId::new("x'; --", [&key.to_be_bytes()[..], b"\0'"].concat());
    let entities: Vec<_> = (0..1100).map(id).collect();
    stores[0]
        .activate(entities.clone(), LogSync::Awaited)
        .await
        .unwrap();
    let both = Encryption::new(master(2), keys[0].clone()).also_accept(master(1));
    assert!(both.rotate().await.unwrap() > 1100);
    let rotated = Encryption::new(master(2), keys[1].clone());
    assert_eq!(rotated.rotate().await, Ok(0));
    let page = keys[1].list(id(9), 3).await.unwrap();
    assert!(page.iter().map(|key| &key.entity).eq(&entities[10..13]));

    let key = |revision, byte| StoredKey {
        entity: id(2000),
        revision,
        wrapped: vec![byte].into(),
    };
    for (saved, kept) in [
        ((2, 1), (2, 1)),
        ((2, 2), (2, 1)),
        ((1, 3), (2, 1)),
        ((3, 4), (3, 4)),
    ] {
        keys[0].save(vec![key(saved.0, saved.1)]).await.unwrap();
        let found = keys[1].load(vec![id(2000), id(2001)]).await;
        assert_eq!(found, Ok(vec![key(kept.0, kept.1)]));
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn memory_conforms() {
    let keys = MemoryKeyStore::new();
    check(MemoryStore::new().into(), &[keys.clone(), keys]).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn sqlite_conforms_and_refuses_a_newer_schema() {
    let folder = tempfile::tempdir().unwrap();
    let path = folder.path().join("new/keys.db");
    let keys = join_all((0..4).map(|_| async { SqliteKeyStore::open(&path).await.unwrap() })).await;
    check(
        format!("sqlite:{}/data.db", folder.path().display()).into(),
        &keys,
    )
    .await;
    let db = rusqlite::Connection::open(&path).unwrap();
    db.execute("UPDATE akt_keys_meta SET version = 99", [])
        .unwrap();
    let error = SqliteKeyStore::open(&path).await.unwrap_err();
    assert!(error.to_string().contains("schema version 99"), "{error}");
}

#[cfg(unix)]
#[tokio::test]
async fn sqlite_refuses_keys_for_a_replaced_file() {
    let folder = tempfile::tempdir().unwrap();
    let [path, backup] = ["keys.db", "backup.db"].map(|name| folder.path().join(name));
    let keys = SqliteKeyStore::open(&path).await.unwrap();
    drop(SqliteKeyStore::open(&backup).await.unwrap());
    std::fs::rename(backup, path).unwrap();
    let key = StoredKey {
        entity: account(1),
        revision: 1,
        wrapped: vec![1].into(),
    };
    let error = keys.save(vec![key]).await.unwrap_err();
    assert_eq!(error.kind(), StoreErrorKind::Config);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs PostgreSQL"]
async fn postgres_conforms_and_refuses_a_newer_schema() {
    let url = database("keys").await;
    let connect = |_| async { PostgresKeyStore::connect(&url).await.unwrap() };
    check(url.as_str().into(), &join_all((0..4).map(connect)).await).await;
    execute(&url, "UPDATE akt_keys_meta SET version = 99").await;
    let error = PostgresKeyStore::connect(&url).await.unwrap_err();
    assert!(error.to_string().contains("schema version 99"), "{error}");
}
