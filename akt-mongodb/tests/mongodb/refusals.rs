//! Configurations that must fail at startup, with an error that names the fix.

use akt::persistence::{StoreError, StoreErrorKind};
use akt::projection::{Feed, Projection};
use akt_mongodb::{MongoKeyStore, MongoStore};
use mongodb::bson::doc;

use crate::support::account::Account;
use crate::support::bank;
use crate::support::servers::{ReplicaSet, Server};

async fn check_refused(url: &str, fix: &str) {
    let errors: [StoreError; 2] = [
        MongoStore::connect(url).await.unwrap_err(),
        MongoKeyStore::connect(url).await.unwrap_err(),
    ];
    for error in errors {
        assert_eq!(error.kind(), StoreErrorKind::Config, "{error}");
        assert!(error.to_string().contains(fix), "{error}");
    }
}

#[tokio::test]
#[ignore = "needs .ci/services"]
async fn standalone_server() {
    let server = Server::mongod("").await;
    check_refused(&server.url("akt"), "replica set").await;
}

#[tokio::test]
#[ignore = "needs .ci/services"]
async fn unsafe_write_concern() {
    let set = ReplicaSet::single().await;
    let url = set.url("akt");
    check_refused(&format!("{url}&w=1"), "majority").await;
    check_refused(&format!("{url}&journal=false"), "journal").await;
    for timeout in ["wtimeoutMS", "waitQueueTimeoutMS"] {
        check_refused(&format!("{url}&{timeout}=100"), timeout).await;
    }
    MongoStore::connect(&format!("{url}&w=majority"))
        .await
        .unwrap();
}

#[tokio::test]
#[ignore = "needs .ci/services"]
async fn sql_projection() {
    let set = ReplicaSet::single().await;
    let store = MongoStore::connect(&set.url("akt")).await.unwrap();
    let projection = Projection::sql("balances", Feed::events::<Account>(), |_, _| Ok(()));
    let node = bank().store(store).projection(projection);
    let error = node.start().await.unwrap_err();
    assert!(error.to_string().contains("Projection::new"), "{error}");
}

#[tokio::test]
#[ignore = "needs .ci/services"]
async fn collection_with_a_collation() {
    let set = ReplicaSet::single().await;
    let database = set.members[0].client.database("akt");
    for name in ["akt_data", "akt_keys"] {
        let create = doc! { "create": name, "collation": { "locale": "en" } };
        database.run_command(create).await.unwrap();
    }
    check_refused(&set.url("akt"), "collation").await;
}
