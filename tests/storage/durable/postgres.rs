//! The PostgreSQL store, against the server that `.ci/services` starts.

use std::env;

use akt::persistence::PostgresStore;
pub use akt_tests::postgres::{connect, database};

use crate::durable::fixtures::*;
use crate::durable::stores::{
    BY_TIME, SEND_LAST, check_conformance, check_first_write_is_fenced, check_sample, open_error,
    read_unknown_keys, write_sample,
};

#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn conforms() {
    check_conformance(&database("conformance").await).await;
}

#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn reads_what_it_wrote() {
    let url = database("sample").await;
    write_sample(&url).await;
    if let Ok(golden) = env::var("AKT_GOLDEN_POSTGRES") {
        let dump = std::process::Command::new("pg_dump")
            .args(["--inserts", "--no-owner", "-f", &golden, &url])
            .status();
        assert!(dump.unwrap().success());
    }
    check_sample(&url, BY_TIME).await;
}

#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn reads_revision_2() {
    let url = database("golden_r2").await;
    let dump = std::fs::read_to_string("compat/store-2-r2.sql").unwrap();
    connect(&url).await.batch_execute(&dump).await.unwrap();
    check_sample(&url, BY_TIME).await;
}

#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn reads_format_1_and_rejects_a_newer_one() {
    let url = database("golden").await;
    let client = connect(&url).await;
    let dump = std::fs::read_to_string("compat/store-1.sql").unwrap();
    client.batch_execute(&dump).await.unwrap();
    check_sample(&url, SEND_LAST).await;
    client
        .batch_execute("UPDATE public.akt_meta SET version = 99")
        .await
        .unwrap();
    assert!(
        open_error(&url)
            .await
            .to_string()
            .contains("schema version 99")
    );
}

#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn has_rows_only_for_written_entities() {
    let url = database("rows").await;
    read_unknown_keys(&url).await;
    check_first_write_is_fenced(&url).await;
    let rows = connect(&url)
        .await
        .query("SELECT FROM akt_entities WHERE kind NOT LIKE 'akt.%'", &[])
        .await;
    assert_eq!(rows.unwrap().len(), 1);
}

#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn keeps_sends_in_commit_order() {
    crate::durable::due_work::check_commit_order(database("order").await).await;
}

#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn tls_and_credentials_are_checked() {
    let url = database("tls").await;
    let root = env::var("AKT_TEST_POSTGRES_CA").unwrap();
    let verified = format!("{url}?sslmode=verify-full&sslrootcert={root}");
    for url in [
        &verified,
        &format!("{url}?sslmode=require"),
        &format!("{url}?sslmode=disable"),
    ] {
        PostgresStore::connect(url).await.unwrap();
    }
    for (url, reason) in [
        (format!("{url}?sslmode=verify-full"), "certificate"),
        (
            verified.replace("127.0.0.1", "localhost") + "&hostaddr=127.0.0.1",
            "certificate",
        ),
        (format!("{url}?sslrootcert=missing.pem"), "missing.pem"),
        (url.replace('@', "x@"), "password"),
        (format!("{url}x"), "does not exist"),
    ] {
        let error = open_error(&url).await;
        assert!(
            error.to_string().contains(reason) && !error.may_have_written(),
            "{error}"
        );
    }
}

#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn rejected_and_interrupted_commits_are_told_apart() {
    let url = database("errors").await;
    let a = list(&node_at(&*url, 0).await, "a");
    let client = connect(&url).await;
    for (action, expected) in [
        ("RAISE disk_full", Unavailable),
        (
            "PERFORM pg_terminate_backend(pg_backend_pid())",
            OutcomeUnknown,
        ),
    ] {
        let length = a.push(1).await.unwrap();
        let trigger = format!(
            "CREATE FUNCTION fail() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN {action}; END';
             CREATE TRIGGER fail AFTER UPDATE ON akt_entities EXECUTE FUNCTION fail()"
        );
        client.batch_execute(&trigger).await.unwrap();
        assert_eq!(kind(a.push(2).await), expected);
        client
            .batch_execute("DROP FUNCTION fail CASCADE")
            .await
            .unwrap();
        assert_eq!(a.push(3).await, Ok(length + 1));
    }
}

#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn database_without_system_columns_is_refused() {
    let url = database("system_columns").await;
    PostgresStore::connect(&url).await.unwrap();
    // A view has no system columns.
    let hide = "ALTER TABLE akt_meta RENAME TO meta; CREATE VIEW akt_meta AS TABLE meta";
    connect(&url).await.batch_execute(hide).await.unwrap();
    let error = PostgresStore::connect(&url).await.unwrap_err();
    assert!(error.to_string().contains("`ctid` and `xmax`"), "{error}");
    assert!(!error.is_transient());
}
