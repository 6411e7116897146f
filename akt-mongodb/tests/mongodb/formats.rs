//! The stored layout, and exports to and from PostgreSQL.

use std::fs::File;

use akt::persistence::PostgresStore;
use akt::persistence::backup::{self, BackupError};
use akt::persistence::encryption::PostgresKeyStore;
use akt_mongodb::{MongoKeyStore, MongoStore};
use futures_util::TryStreamExt;
use mongodb::Database;
use mongodb::bson::{Document, doc};

use crate::sample;
use crate::support::postgres::Postgres;
use crate::support::servers::ReplicaSet;

/// Returns the path of a layout's golden file, which is one BSON document with an array for each collection.
fn golden_path(layout: u64) -> String {
    format!("../tests/compat/mongodb-{layout}.bson")
}

/// Has sagas, reminders, durable sends and data keys.
const RELEASED_EXPORT: &str = "../tests/compat/in-flight-95e08ac9-encrypted.akt";

async fn dump(database: &Database) -> Document {
    let mut dump = Document::new();
    for name in database.list_collection_names().await.unwrap() {
        let collection = database.collection::<Document>(&name);
        let cursor = collection.find(doc! {}).await.unwrap();
        let documents: Vec<Document> = cursor.try_collect().await.unwrap();
        dump.insert(name, documents);
    }
    dump
}

pub async fn restore_golden(database: &Database, layout: u64) {
    let dump = Document::from_reader(File::open(golden_path(layout)).unwrap()).unwrap();
    for name in database.list_collection_names().await.unwrap() {
        let collection = database.collection::<Document>(&name);
        collection.delete_many(doc! {}).await.unwrap();
    }
    for (name, documents) in dump {
        let collection = database.collection::<Document>(&name);
        for document in documents.as_array().unwrap() {
            collection
                .insert_one(document.as_document().unwrap())
                .await
                .unwrap();
        }
    }
}

/// `AKT_GOLDEN=write` writes the file of the current layout if it is missing.
#[tokio::test]
#[ignore = "needs .ci/services"]
async fn golden_file_loads() {
    let current = golden_path(2);
    let set = ReplicaSet::single().await;
    let url = set.url("akt");
    let database = set.members[0].client.database("akt");
    // Connecting creates the collections' indexes, which the file does not hold.
    let store = MongoStore::connect(&url).await.unwrap();
    let keys = MongoKeyStore::connect(&url).await.unwrap();
    if std::env::var("AKT_GOLDEN").is_ok_and(|mode| mode == "write")
        && !std::fs::exists(&current).unwrap()
    {
        sample::write(&store, &keys).await;
        let written = dump(&database).await;
        written.to_writer(File::create(current).unwrap()).unwrap();
    }

    for layout in [1, 2] {
        restore_golden(&database, layout).await;
        let store = MongoStore::connect(&url).await.unwrap();
        let keys = MongoKeyStore::connect(&url).await.unwrap();
        sample::check(&store, &keys).await;
        sample::check_index(&store).await;
    }
}

/// Omits the ordinals of records, of which an export keeps only the order.
async fn rows(postgres: &Postgres, table: &str) -> Vec<String> {
    let query = format!("SELECT (to_jsonb(t) - 'ordinal')::text FROM akt_{table} t ORDER BY 1");
    let rows = postgres.client.query(query.as_str(), &[]).await.unwrap();
    rows.iter().map(|row| row.get(0)).collect()
}

#[tokio::test]
#[ignore = "needs .ci/services"]
async fn round_trip_from_postgres_keeps_every_row() {
    let set = ReplicaSet::single().await;
    let url = set.url("akt");
    let source = Postgres::create("source").await;
    let target = Postgres::create("target").await;
    backup::import(RELEASED_EXPORT, &source.url, |_| {})
        .await
        .unwrap();
    let store = PostgresStore::connect(&source.url).await.unwrap();
    let keys = PostgresKeyStore::connect(&source.url).await.unwrap();
    sample::write(&store, &keys).await;

    let folder = tempfile::tempdir().unwrap();
    let from_postgres = folder.path().join("postgres.akt");
    let from_mongodb = folder.path().join("mongodb.akt");
    backup::export(&source.url, &from_postgres, |_| {})
        .await
        .unwrap();
    akt_mongodb::import(&from_postgres, &url, |_| {})
        .await
        .unwrap();
    let repeated = akt_mongodb::import(&from_postgres, &url, |_| {}).await;
    assert!(
        matches!(repeated, Err(BackupError::NotEmpty(_))),
        "{repeated:?}"
    );
    akt_mongodb::export(&url, &from_mongodb, |_| {})
        .await
        .unwrap();
    backup::import(&from_mongodb, &target.url, |_| {})
        .await
        .unwrap();

    for table in [
        "entities",
        "slices",
        "events",
        "records",
        "projections",
        "offsets",
        "keys",
    ] {
        let expected = rows(&source, table).await;
        assert!(!expected.is_empty(), "{table}");
        assert_eq!(rows(&target, table).await, expected, "{table}");
    }
    let store = MongoStore::connect(&url).await.unwrap();
    let keys = MongoKeyStore::connect(&url).await.unwrap();
    sample::check(&store, &keys).await;
    sample::check_unbuilt_index(&store).await;
    let store = PostgresStore::connect(&target.url).await.unwrap();
    let keys = PostgresKeyStore::connect(&target.url).await.unwrap();
    sample::check(&store, &keys).await;
}

#[tokio::test]
#[ignore = "needs .ci/services"]
async fn interrupted_import_is_refused_until_the_database_is_dropped() {
    let set = ReplicaSet::single().await;
    let url = set.url("akt");
    let server = &set.members[0];
    let fail_second_insert = doc! {
        "configureFailPoint": "failCommand",
        "mode": { "skip": 1 },
        "data": { "failCommands": ["insert"], "errorCode": 8 },
    };
    server.run(fail_second_insert).await;
    let import = || akt_mongodb::import(RELEASED_EXPORT, &url, |_| {});
    import().await.unwrap_err();
    server
        .run(doc! { "configureFailPoint": "failCommand", "mode": "off" })
        .await;

    let folder = tempfile::tempdir().unwrap();
    let export = akt_mongodb::export(&url, folder.path().join("export"), |_| {});
    for error in [
        MongoStore::connect(&url).await.unwrap_err().to_string(),
        MongoKeyStore::connect(&url).await.unwrap_err().to_string(),
        export.await.unwrap_err().to_string(),
        import().await.unwrap_err().to_string(),
    ] {
        assert!(error.contains("drop the database"), "{error}");
    }
    server.client.database("akt").drop().await.unwrap();
    import().await.unwrap();
    MongoStore::connect(&url).await.unwrap();
}
