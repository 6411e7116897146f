//! Stores and exports that the releases left with unfinished work, which this build must complete.
//!
//! `write_sample` in `.ci/fixtures/upgrade.sh` wrote them with the released build. Each holds six
//! rounds of the [workload](super::workload) with their idempotency keys. No reminder has fired, the
//! last three rounds have reached neither the inboxes nor the projection, and two sagas are waiting
//! for approval. Those of 0.1.2 also hold the keys of each round's transactions, and two started
//! [orders](super::orders).

use std::fs;
use std::time::{Duration, UNIX_EPOCH};

use akt::Node;
use akt::persistence::backup;
use tokio_postgres::NoTls;

use super::orders::{self, Orders};
use super::workload::{self, Workload};

const ROUNDS: u64 = 6;

const KEYS: u64 = 2;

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
}

#[derive(Clone, Copy, PartialEq, PartialOrd)]
enum Release {
    V0_1_1,
    V0_1_2,
}

impl Release {
    fn commit(self) -> &'static str {
        match self {
            Self::V0_1_1 => "1c411a0f",
            Self::V0_1_2 => "95e08ac9",
        }
    }

    fn has_orders(self) -> bool {
        self >= Self::V0_1_2
    }

    fn sample(self, mode: Mode, extension: &str) -> String {
        let commit = self.commit();
        format!("compat/in-flight-{commit}-{}.{extension}", mode.name())
    }
}

async fn check_completes(store: &str, release: Release, mode: Mode) {
    let mut node = workload::builder(store)
        .read_env(false)
        .system(|system| system.wall_clock_from(UNIX_EPOCH + ALL_DUE));
    if mode == Mode::Encrypted {
        node = node.encryption(workload::encryption(store).await.unwrap());
    }
    if release.has_orders() {
        node = orders::with_orders(node);
    }
    let node = workload::with_projection(workload::with_inboxes(node));
    let node = node.start().await.unwrap();
    let workload = Workload {
        node: &node,
        keys: KEYS,
        reminder_delay: Duration::from_millis(1),
    };

    // The stored replies are returned, and the check shows that no handler ran again.
    for round in 1..=ROUNDS {
        workload.round(round).await;
    }
    workload.check(ROUNDS).await.unwrap();
    // Each transfer sleeps before it sees its approval, so the waits overlap.
    tokio::join!(workload.finish_transfer(10), workload.finish_transfer(11));
    if release.has_orders() {
        check_orders(&node).await;
    }
    node.shutdown().await;
}

async fn check_orders(node: &Node) {
    let orders = Orders { node, keys: KEYS };
    // The last round is new, and builds on the stored state.
    for round in 1..=ROUNDS + 1 {
        orders.round(round).await;
    }
    orders.check(ROUNDS + 1).await;
    orders.finish(10).await;
    orders.finish(11).await;
}

async fn check_sqlite(release: Release, mode: Mode) {
    let folder = tempfile::tempdir().unwrap();
    let path = folder.path().join("store.db");
    fs::copy(release.sample(mode, "sqlite"), &path).unwrap();
    check_completes(&format!("sqlite:{}", path.display()), release, mode).await;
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

async fn check_postgres(release: Release, mode: Mode) {
    let url = database(&format!("{}_{}", release.commit(), mode.name())).await;
    let dump = fs::read_to_string(release.sample(mode, "sql")).unwrap();
    execute(&url, &dump).await;
    check_completes(&url, release, mode).await;
}

#[tokio::test]
async fn sqlite_plain_0_1_1() {
    check_sqlite(Release::V0_1_1, Mode::Plain).await;
}

#[tokio::test]
async fn sqlite_encrypted_0_1_1() {
    check_sqlite(Release::V0_1_1, Mode::Encrypted).await;
}

#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn postgres_plain_0_1_1() {
    check_postgres(Release::V0_1_1, Mode::Plain).await;
}

#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn postgres_encrypted_0_1_1() {
    check_postgres(Release::V0_1_1, Mode::Encrypted).await;
}

#[tokio::test]
async fn sqlite_plain_0_1_2() {
    check_sqlite(Release::V0_1_2, Mode::Plain).await;
}

#[tokio::test]
async fn sqlite_encrypted_0_1_2() {
    check_sqlite(Release::V0_1_2, Mode::Encrypted).await;
}

#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn postgres_plain_0_1_2() {
    check_postgres(Release::V0_1_2, Mode::Plain).await;
}

#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn postgres_encrypted_0_1_2() {
    check_postgres(Release::V0_1_2, Mode::Encrypted).await;
}

/// The projection's own table, which an export does not include.
const TOTALS: &str = "CREATE TABLE totals (id BIGINT PRIMARY KEY, amount BIGINT, events BIGINT);
    INSERT INTO totals VALUES (0, 6, 3), (1, 6, 3)";

async fn import(file: &str, url: &str, mode: Mode) {
    let imported = backup::import(file, url, |_| {}).await.unwrap();
    assert_eq!(imported.is_encrypted, mode == Mode::Encrypted);
}

async fn check_sqlite_import(file: &str, release: Release, mode: Mode) {
    let folder = tempfile::tempdir().unwrap();
    let path = folder.path().join("store.db");
    let url = format!("sqlite:{}", path.display());
    import(file, &url, mode).await;
    let db = rusqlite::Connection::open(path).unwrap();
    db.execute_batch(TOTALS).unwrap();
    check_completes(&url, release, mode).await;
}

async fn check_postgres_import(release: Release, mode: Mode) {
    let url = database(&format!("import_{}_{}", release.commit(), mode.name())).await;
    import(&release.sample(mode, "akt"), &url, mode).await;
    execute(&url, TOTALS).await;
    check_completes(&url, release, mode).await;
}

/// `akt store export` wrote the file from the encrypted SQLite sample of 0.1.1.
#[tokio::test]
async fn imports_export_format_1() {
    check_sqlite_import("compat/export-1.akt", Release::V0_1_1, Mode::Encrypted).await;
}

#[tokio::test]
async fn sqlite_imports_plain_0_1_2() {
    let file = Release::V0_1_2.sample(Mode::Plain, "akt");
    check_sqlite_import(&file, Release::V0_1_2, Mode::Plain).await;
}

#[tokio::test]
async fn sqlite_imports_encrypted_0_1_2() {
    let file = Release::V0_1_2.sample(Mode::Encrypted, "akt");
    check_sqlite_import(&file, Release::V0_1_2, Mode::Encrypted).await;
}

#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn postgres_imports_plain_0_1_2() {
    check_postgres_import(Release::V0_1_2, Mode::Plain).await;
}

#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn postgres_imports_encrypted_0_1_2() {
    check_postgres_import(Release::V0_1_2, Mode::Encrypted).await;
}

#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn copies_an_encrypted_release_store_between_databases() {
    let source = database("source").await;
    let sample = fs::read_to_string(Release::V0_1_1.sample(Mode::Encrypted, "sql")).unwrap();
    execute(&source, &sample).await;
    let folder = tempfile::tempdir().unwrap();
    let via = format!("sqlite:{}/store.db", folder.path().display());
    let target = database("target").await;
    backup::copy(&source, &via, |_| {}).await.unwrap();
    backup::copy(&via, &target, |_| {}).await.unwrap();
    execute(&target, TOTALS).await;
    check_completes(&target, Release::V0_1_1, Mode::Encrypted).await;
}
