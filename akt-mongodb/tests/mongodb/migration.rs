//! The migration from layout 1. The nodes of akt 0.1 are fakes here; `.ci/compat` runs real ones.

use akt::persistence::StoreErrorKind;
use akt::persistence::store::EntityId;
use akt_mongodb::{MongoKeyStore, MongoStore};
use futures_util::future::try_join_all;
use mongodb::bson::{Document, doc};
use mongodb::options::{ClientOptions, DriverInfo};
use mongodb::{Client, Database};

use crate::formats::restore_golden;
use crate::sample;
use crate::support::retry;
use crate::support::servers::ReplicaSet;

const IN_USE: &str = "stop every node and client of akt 0.1";

async fn layout_1() -> (ReplicaSet, String, Database) {
    let set = ReplicaSet::single().await;
    let url = set.url("akt");
    let database = set.members[0].client.database("akt");
    // Connecting creates the collections' indexes, which the file does not hold.
    MongoStore::connect(&url).await.unwrap();
    MongoKeyStore::connect(&url).await.unwrap();
    restore_golden(&database, 1).await;
    (set, url, database)
}

async fn version(database: &Database) -> i64 {
    let meta = database.collection::<Document>("akt_meta");
    let found = meta.find_one(doc! { "_id": "store" }).await.unwrap();
    found.unwrap().get_i64("version").unwrap()
}

/// Connects as akt 0.1 does to the database `name`.
async fn fake_connection(url: &str, name: &str) -> Client {
    let mut options = ClientOptions::parse(url).await.unwrap();
    let driver = format!("akt/{}", hex::encode(name));
    options.driver_info = Some(DriverInfo::builder().name(driver).build());
    let client = Client::with_options(options).unwrap();
    let ping = client.database(name).run_command(doc! { "ping": 1 }).await;
    ping.unwrap();
    client
}

async fn list_fake_host(database: &Database) {
    let kind = "akt.hosts";
    let slice = EntityId::new(kind, "").slice();
    let id = format!("{slice:02x}.{}..r6830", hex::encode(kind));
    let data = database.collection::<Document>("akt_data");
    let update = data.update_one(doc! { "_id": id }, doc! { "$set": { "data": "host" } });
    update.upsert(true).await.unwrap();
}

async fn assert_refused(url: &str, database: &Database) {
    let error = MongoStore::connect(url).await.unwrap_err();
    assert_eq!(error.kind(), StoreErrorKind::Config, "{error}");
    assert!(error.to_string().contains(IN_USE), "{error}");
    assert_eq!(version(database).await, 1);
}

/// Three nodes start together.
async fn assert_migrates(url: &str, database: &Database) {
    let keys = MongoKeyStore::connect(url).await.unwrap();
    let stores = try_join_all((0..3).map(|_| MongoStore::connect(url))).await;
    sample::check(&stores.unwrap()[0], &keys).await;
    assert_eq!(version(database).await, 2);
}

#[tokio::test]
#[ignore = "needs .ci/services"]
async fn waits_for_an_idle_connection_to_this_database_only() {
    let (_set, url, database) = layout_1().await;
    let _bystander = fake_connection(&url, "other").await;
    let idle = fake_connection(&url, "akt").await;
    assert_refused(&url, &database).await;
    idle.shutdown().await;
    assert_migrates(&url, &database).await;
}

#[tokio::test]
#[ignore = "needs .ci/services"]
async fn waits_for_a_host_that_lists_itself_but_not_for_a_crashed_one() {
    let (_set, url, database) = layout_1().await;
    let running = retry("the refusal", async || {
        list_fake_host(&database).await;
        Err::<(), _>("the host keeps running")
    });
    let refusals = async {
        tokio::join!(
            assert_refused(&url, &database),
            assert_refused(&url, &database)
        )
    };
    tokio::select! {
        () = running => {}
        _ = refusals => {}
    }
    list_fake_host(&database).await;
    assert_migrates(&url, &database).await;
}

#[tokio::test]
#[ignore = "needs .ci/services"]
async fn interrupted_migration_starts_again() {
    let (_set, url, database) = layout_1().await;
    list_fake_host(&database).await;
    let meta = database.collection::<Document>("akt_meta");
    let has_begun = retry("the migration", async || {
        let found = meta.find_one(doc! { "host_removals": 1 }).await.unwrap();
        found.ok_or("it has not begun")
    });
    tokio::select! {
        _ = has_begun => {}
        _ = MongoStore::connect(&url) => panic!("the migration did not wait"),
    }
    assert_eq!(version(&database).await, 1);
    assert_migrates(&url, &database).await;
}

#[tokio::test]
#[ignore = "needs .ci/services"]
async fn export_does_not_migrate() {
    let (_set, url, database) = layout_1().await;
    let _running = fake_connection(&url, "akt").await;
    let folder = tempfile::tempdir().unwrap();
    let export = akt_mongodb::export(&url, folder.path().join("export"), |_| {});
    export.await.unwrap();
    assert_eq!(version(&database).await, 1);
}
