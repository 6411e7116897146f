//! Databases on the PostgreSQL server that `.ci/services` starts.

use std::env;

use tokio_postgres::{Client, NoTls};

pub async fn connect(url: &str) -> Client {
    let (client, connection) = tokio_postgres::connect(url, NoTls).await.unwrap();
    tokio::spawn(connection);
    client
}

/// Creates an empty database and returns its URL. Tests run in parallel, so each needs a `name` of its own.
pub async fn database(name: &str) -> String {
    let url = env::var("AKT_TEST_POSTGRES").unwrap();
    let client = connect(&url).await;
    client
        .batch_execute(&format!(
            "DROP DATABASE IF EXISTS akt_test_{name} WITH (FORCE)"
        ))
        .await
        .unwrap();
    client
        .batch_execute(&format!("CREATE DATABASE akt_test_{name}"))
        .await
        .unwrap();
    format!("{}/akt_test_{name}", url.rsplit_once('/').unwrap().0)
}
