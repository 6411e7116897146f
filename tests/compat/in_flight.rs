//! SQL stores and exports that the releases left with [unfinished work](super::samples), which this
//! build must complete.

use std::fs;
use std::io::Write;
use std::time::{Duration, UNIX_EPOCH};

use akt::persistence::{StoreSource, backup};
use futures_util::future::join_all;
use tempfile::NamedTempFile;
use tokio_postgres::NoTls;

use super::samples::{self, ALL_DUE, Mode, ROUNDS, Release};
use super::workload::{self, Sequence, retry, wait_for};

async fn check_completes(store: &str, release: Release, mode: Mode) {
    let mut totals = workload::projection();
    if release.exports_tables() {
        totals = totals.tables(["totals"]);
    }
    let mut node = release.builder().store(store).projection(totals);
    if mode == Mode::Encrypted {
        node = node.encryption(workload::encryption(store).await.unwrap());
    }
    let node = node.start().await.unwrap();
    release.complete(&node).await;
    let workload = samples::workload(&node);
    workload.check_projection(ROUNDS).await.unwrap();
    node.shutdown().await;
}

/// Unlike an export, a database also holds the indexes, which the node must keep.
async fn check_database(url: &str, release: Release, mode: Mode) {
    if !release.has_shelves() {
        return check_completes(url, release, mode).await;
    }
    let store = StoreSource::from(url).open().await.unwrap();
    let indexes = samples::shelf_indexes(&*store).await;
    check_completes(url, release, mode).await;
    assert_eq!(samples::shelf_indexes(&*store).await, indexes);
}

async fn check_sqlite(release: Release, mode: Mode) {
    let folder = tempfile::tempdir().unwrap();
    let path = folder.path().join("store.db");
    fs::write(&path, release.sample(mode, "sqlite")).unwrap();
    check_database(&format!("sqlite:{}", path.display()), release, mode).await;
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

async fn restore(url: &str, release: Release, mode: Mode) {
    let dump = String::from_utf8(release.sample(mode, "sql")).unwrap();
    execute(url, &dump).await;
}

async fn check_postgres(release: Release, mode: Mode) {
    let url = database(&release.database(mode)).await;
    restore(&url, release, mode).await;
    check_database(&url, release, mode).await;
}

/// The projection's own table, which only an export in format 2 includes.
const TOTALS: &str = "CREATE TABLE totals (id BIGINT PRIMARY KEY, amount BIGINT, events BIGINT);
    INSERT INTO totals VALUES (0, 6, 3), (1, 6, 3)";

async fn import(export: &[u8], url: &str, mode: Mode) {
    let mut file = NamedTempFile::new().unwrap();
    file.write_all(export).unwrap();
    let imported = backup::import(file.path(), url, |_| {}).await.unwrap();
    assert_eq!(imported.is_encrypted, mode == Mode::Encrypted);
}

async fn check_sqlite_export(export: &[u8], release: Release, mode: Mode) {
    let folder = tempfile::tempdir().unwrap();
    let path = folder.path().join("store.db");
    let url = format!("sqlite:{}", path.display());
    import(export, &url, mode).await;
    let db = rusqlite::Connection::open(path).unwrap();
    if !release.exports_tables() {
        db.execute_batch(TOTALS).unwrap();
    }
    // A node would rebuild an empty table, so this is checked before one starts.
    let amount = db.query_row("SELECT amount FROM totals WHERE id = 0", [], |row| {
        row.get(0)
    });
    assert_eq!(amount, Ok(workload::balance_after(3)));
    check_completes(&url, release, mode).await;
}

async fn check_sqlite_import(release: Release, mode: Mode) {
    check_sqlite_export(&release.sample(mode, "akt"), release, mode).await;
}

async fn check_postgres_import(release: Release, mode: Mode) {
    let url = database(&format!("import_{}", release.database(mode))).await;
    import(&release.sample(mode, "akt"), &url, mode).await;
    if !release.exports_tables() {
        execute(&url, TOTALS).await;
    }
    check_completes(&url, release, mode).await;
}

/// Declares a test for each of a release's samples on each store.
macro_rules! check_release {
    ($module:ident, $release:ident: $($kind:ident),+) => {
        mod $module {
            use super::*;

            const RELEASE: Release = Release::$release;

            $(check_release!(@$kind);)+
        }
    };
    (@databases) => {
        check_release!(@modes sqlite, check_sqlite);
        check_release!(@modes postgres, check_postgres, #[ignore = "needs PostgreSQL"]);
    };
    (@exports) => {
        check_release!(@modes sqlite_imports, check_sqlite_import);
        check_release!(@modes postgres_imports, check_postgres_import, #[ignore = "needs PostgreSQL"]);
    };
    (@modes $module:ident, $check:ident $(, #[$attribute:meta])?) => {
        mod $module {
            use super::*;

            #[tokio::test]
            $(#[$attribute])?
            async fn plain() {
                $check(RELEASE, Mode::Plain).await;
            }

            #[tokio::test]
            $(#[$attribute])?
            async fn encrypted() {
                $check(RELEASE, Mode::Encrypted).await;
            }
        }
    };
}

check_release!(v0_1_1, V0_1_1: databases);
check_release!(v0_1_2, V0_1_2: databases, exports);
check_release!(v0_1_3, V0_1_3: databases, exports);
check_release!(v0_1_4, V0_1_4: databases, exports);
check_release!(v0_1_5_v1, V0_1_5V1: databases, exports);
check_release!(v0_1_5_v2, V0_1_5V2: databases, exports);
check_release!(v0_2_0, V0_2_0: databases, exports);

/// `akt store export` wrote the file from the encrypted SQLite sample of 0.1.1.
#[tokio::test]
async fn imports_export_format_1() {
    let export = fs::read("compat/export-1.akt").unwrap();
    check_sqlite_export(&export, Release::V0_1_1, Mode::Encrypted).await;
}

#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn copies_an_encrypted_release_store_between_databases() {
    let source = database("source").await;
    restore(&source, Release::V0_1_1, Mode::Encrypted).await;
    let folder = tempfile::tempdir().unwrap();
    let via = format!("sqlite:{}/store.db", folder.path().display());
    let target = database("target").await;
    backup::copy(&source, &via, |_| {}).await.unwrap();
    backup::copy(&via, &target, |_| {}).await.unwrap();
    execute(&target, TOTALS).await;
    check_completes(&target, Release::V0_1_1, Mode::Encrypted).await;
}

/// Returns whether a key of the sample is still honored after the first sweep, 40 days later.
async fn keeps_old_keys(release: Release) -> bool {
    let folder = tempfile::tempdir().unwrap();
    let path = folder.path().join("store.db");
    fs::write(&path, release.sample(Mode::Plain, "sqlite")).unwrap();
    let start = |days: u64| {
        let now = UNIX_EPOCH + ALL_DUE + Duration::from_hours(24 * days);
        workload::builder()
            .read_env(false)
            .system(|system| system.wall_clock_from(now))
            .store(format!("sqlite:{}", path.display()).as_str())
            .start()
    };

    // This build's own key in the same grain shows when the sweep has passed it.
    let node = start(0).await.unwrap();
    let sequence = node.grain::<Sequence>(0);
    let stored = retry(|| sequence.advance().idempotency_key("witness")).await;
    node.shutdown().await;

    let node = start(40).await.unwrap();
    let sequence = node.grain::<Sequence>(0);
    let witness = || sequence.advance().idempotency_key("witness");
    wait_for("the reply to the expired key", &(stored + 1), witness).await;
    let reply = retry(|| sequence.advance().idempotency_key("round-1")).await;
    node.shutdown().await;
    reply == 1
}

/// A key that was stored without a maximum age only begins to age with the first sweep.
#[tokio::test]
async fn first_sweep_deletes_only_keys_that_had_a_maximum_age() {
    let cases = [
        (Release::V0_1_1, true),
        (Release::V0_1_5V1, true),
        (Release::V0_1_5V2, false),
        (Release::V0_2_0, false),
    ];
    // Each case waits for a sweep, so they overlap.
    let checks = cases.map(|(release, is_kept)| async move {
        assert_eq!(keeps_old_keys(release).await, is_kept, "{release:?}");
    });
    join_all(checks).await;
}
