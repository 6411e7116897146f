//! Stores that 1c411a0f left with unfinished work, which this build must complete.
//!
//! `write_sample` in `.ci/fixtures/upgrade.sh` wrote them with the released build. Each holds six
//! rounds of the [workload](super::workload) with their idempotency keys. No reminder has fired, the
//! last three rounds have reached neither the inboxes nor the projection, and two sagas are waiting
//! for approval.

use std::fs;
use std::time::{Duration, UNIX_EPOCH};

use akt::persistence::backup;
use tokio_postgres::NoTls;

use super::workload::{self, Workload};

const ROUNDS: u64 = 6;

/// The writer's clock started at 1,000,000 s, and each reminder was due an hour after it was set.
const ALL_DUE: Duration = Duration::from_secs(1_005_000);

#[derive(Clone, Copy, PartialEq)]
enum Mode {
    Plain,
    Encrypted,
}

impl Mode {
    fn name(self) -> &'static str {
        match self {
            Self::Plain => "plain",
            Self::Encrypted => "encrypted",
        }
    }

    fn sample(self, extension: &str) -> String {
        format!("compat/in-flight-1c411a0f-{}.{extension}", self.name())
    }
}

async fn check_completes(store: &str, mode: Mode) {
    let mut node = workload::builder(store)
        .read_env(false)
        .system(|system| system.wall_clock_from(UNIX_EPOCH + ALL_DUE));
    if mode == Mode::Encrypted {
        node = node.encryption(workload::encryption(store).await.unwrap());
    }
    let node = workload::with_projection(workload::with_inboxes(node));
    let node = node.start().await.unwrap();
    let workload = Workload {
        node: &node,
        keys: 2,
        reminder_delay: Duration::from_millis(1),
    };

    // The stored replies are returned, and the check shows that no handler ran again.
    for round in 1..=ROUNDS {
        workload.round(round).await;
    }
    workload.check(ROUNDS).await.unwrap();
    workload.finish_transfer(10).await;
    workload.finish_transfer(11).await;
    node.shutdown().await;
}

async fn check_sqlite(mode: Mode) {
    let folder = tempfile::tempdir().unwrap();
    let path = folder.path().join("store.db");
    fs::copy(mode.sample("sqlite"), &path).unwrap();
    check_completes(&format!("sqlite:{}", path.display()), mode).await;
}

async fn execute(url: &str, sql: &str) {
    let (client, connection) = tokio_postgres::connect(url, NoTls).await.unwrap();
    tokio::spawn(connection);
    client.batch_execute(sql).await.unwrap();
}

async fn database(name: &str) -> String {
    let server = std::env::var("AKT_TEST_POSTGRES").unwrap();
    let name = format!("akt_test_in_flight_{name}");
    let drop = format!("DROP DATABASE IF EXISTS {name} WITH (FORCE)");
    execute(&server, &drop).await;
    execute(&server, &format!("CREATE DATABASE {name}")).await;
    format!("{}/{name}", server.rsplit_once('/').unwrap().0)
}

async fn check_postgres(mode: Mode) {
    let url = database(mode.name()).await;
    execute(&url, &fs::read_to_string(mode.sample("sql")).unwrap()).await;
    check_completes(&url, mode).await;
}

#[tokio::test]
async fn sqlite_plain() {
    check_sqlite(Mode::Plain).await;
}

#[tokio::test]
async fn sqlite_encrypted() {
    check_sqlite(Mode::Encrypted).await;
}

#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn postgres_plain() {
    check_postgres(Mode::Plain).await;
}

#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn postgres_encrypted() {
    check_postgres(Mode::Encrypted).await;
}

/// The projection's own table, which an export does not include.
const TOTALS: &str = "CREATE TABLE totals (id BIGINT PRIMARY KEY, amount BIGINT, events BIGINT);
    INSERT INTO totals VALUES (0, 6, 3), (1, 6, 3)";

/// `akt store export` wrote the file from the encrypted SQLite sample.
#[tokio::test]
async fn imports_export_format_1() {
    let folder = tempfile::tempdir().unwrap();
    let path = folder.path().join("store.db");
    let url = format!("sqlite:{}", path.display());
    let imported = backup::import("compat/export-1.akt", &url, |_| {}).await;
    assert!(imported.unwrap().is_encrypted);
    let db = rusqlite::Connection::open(path).unwrap();
    db.execute_batch(TOTALS).unwrap();
    check_completes(&url, Mode::Encrypted).await;
}

#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn copies_an_encrypted_release_store_between_databases() {
    let source = database("source").await;
    let sample = fs::read_to_string(Mode::Encrypted.sample("sql")).unwrap();
    execute(&source, &sample).await;
    let folder = tempfile::tempdir().unwrap();
    let via = format!("sqlite:{}/store.db", folder.path().display());
    let target = database("target").await;
    backup::copy(&source, &via, |_| {}).await.unwrap();
    backup::copy(&via, &target, |_| {}).await.unwrap();
    execute(&target, TOTALS).await;
    check_completes(&target, Mode::Encrypted).await;
}
