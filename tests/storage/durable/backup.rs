//! Exports, imports and copies of whole stores.

use std::fs;
use std::path::Path;
use std::sync::Arc;
use std::time::Instant;

use akt::persistence::backup::{self, BackupError, ExportReader, ExportWriter};
use akt::persistence::encryption::SqliteKeyStore;
use akt::persistence::store::EntityId;
use akt::persistence::{KindRename, StoreSource};
use akt_tests::support::Wait;
use rusqlite::Connection;
use rusqlite::types::Value;
use tokio::sync::Notify;

use crate::durable::stores::{BY_TIME, check_sample, write_sample};

fn sqlite(folder: &Path, name: &str) -> String {
    format!("sqlite:{}", folder.join(name).display())
}

fn connect(url: &str) -> Connection {
    Connection::open(url.strip_prefix("sqlite:").unwrap()).unwrap()
}

/// Returns every column of every table that holds data, so that a new one cannot be forgotten.
fn contents(url: &str) -> Vec<String> {
    let db = connect(url);
    let select = "SELECT name FROM sqlite_schema WHERE type = 'table' AND name NOT LIKE '%meta'";
    let mut tables = db.prepare(select).unwrap();
    let mut lines = Vec::new();
    for table in tables.query_map([], |row| row.get::<_, String>(0)).unwrap() {
        let table = table.unwrap();
        let mut select = db.prepare(&format!("SELECT * FROM {table}")).unwrap();
        let columns = 0..select.column_count();
        let values = |row: &rusqlite::Row<'_>| -> rusqlite::Result<Vec<Value>> {
            columns.clone().map(|column| row.get(column)).collect()
        };
        let rows: Vec<_> = select.query_map([], values).unwrap().collect();
        assert!(!rows.is_empty(), "the sample has no row in {table}");
        lines.extend(rows.iter().map(|row| format!("{table} {row:?}")));
    }
    lines.sort();
    lines
}

/// Writes the sample, and rows for the tables and columns that it leaves empty.
async fn write_full_sample(url: &str) {
    write_sample(url).await;
    SqliteKeyStore::open(url.strip_prefix("sqlite:").unwrap())
        .await
        .unwrap();
    let rows = "
        INSERT INTO akt_projections VALUES ('totals', 'Other', 3, x'01');
        INSERT INTO akt_offsets VALUES ('Other', 5, 'totals', 8);
        INSERT INTO akt_events VALUES ('Other', x'', 1, 5, 9, 0, TRUE, x'0100');
        INSERT INTO akt_keys VALUES ('Other', x'00ff', 2, x'aa')";
    connect(url).execute_batch(rows).unwrap();
}

async fn check_round_trip(folder: &Path, via: &str) {
    let [first, last] = ["first.db", "last.db"].map(|name| sqlite(folder, name));
    write_full_sample(&first).await;
    let copied = backup::copy(&first, via, |_| {}).await.unwrap();
    assert!(copied.projections == ["totals"] && copied.data_keys == 1);
    let again = backup::copy(&first, via, |_| {}).await;
    assert!(matches!(again, Err(BackupError::NotEmpty(_))), "{again:?}");
    let file = folder.join("store.akt");
    assert_eq!(backup::export(via, &file, |_| {}).await.unwrap(), copied);
    assert_eq!(backup::import(&file, &last, |_| {}).await.unwrap(), copied);
    assert_eq!(contents(&last), contents(&first));
    let checked = backup::check(via, |_| {}).await.unwrap();
    assert_eq!(checked.damaged, []);

    let id = async |url: &str| StoreSource::from(url).open().await.unwrap().id();
    assert_ne!(id(&first).await, id(via).await);
    // This depends on the order of the durable sends.
    check_sample(via, BY_TIME).await;
    check_sample(&last, BY_TIME).await;
}

#[tokio::test]
async fn round_trip_keeps_every_row() {
    let folder = tempfile::tempdir().unwrap();
    check_round_trip(folder.path(), &sqlite(folder.path(), "via.db")).await;
}

#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn round_trip_through_postgres_keeps_every_row() {
    let folder = tempfile::tempdir().unwrap();
    check_round_trip(
        folder.path(),
        &crate::durable::postgres::database("backup").await,
    )
    .await;
}

/// Copies an export as custom stores would import and export it.
async fn copy_rows(from: &Path, to: &Path) -> Result<backup::Totals, BackupError> {
    let mut reader = ExportReader::open(from).await?;
    let mut writer = ExportWriter::create(to, reader.scope())?;
    while let Some(rows) = reader.read().await? {
        for row in rows {
            writer.write(row).await?;
        }
    }
    writer.finish().await
}

#[tokio::test]
async fn typed_rows_keep_every_column() {
    let folder = tempfile::tempdir().unwrap();
    let [first, last] = ["first.db", "last.db"].map(|name| sqlite(folder.path(), name));
    let [file, copy, unfinished] = ["a", "b", "c"].map(|name| folder.path().join(name));
    write_full_sample(&first).await;
    let slice = EntityId::new("Other", "").slice();
    let update = format!("UPDATE akt_events SET slice = {slice} WHERE kind = 'Other'");
    connect(&first).execute_batch(&update).unwrap();
    let exported = backup::export(&first, &file, |_| {}).await.unwrap();
    assert_eq!(copy_rows(&file, &copy).await.unwrap(), exported);
    backup::import(&copy, &last, |_| {}).await.unwrap();
    assert_eq!(contents(&last), contents(&first));

    let again = copy_rows(&file, &copy).await;
    assert!(matches!(again, Err(BackupError::File { .. })), "{again:?}");
    let whole = fs::read(&file).unwrap();
    fs::write(&file, &whole[..whole.len() - 1]).unwrap();
    let cut = copy_rows(&file, &unfinished).await;
    assert!(matches!(cut, Err(BackupError::Damaged(_))), "{cut:?}");
    assert!(!unfinished.exists());
}

/// Release 0.1 refuses an export whose version is above 2.
#[tokio::test]
async fn only_export_of_a_migrated_store_has_a_version_that_0_1_refuses() {
    let folder = tempfile::tempdir().unwrap();
    let version = |file: &Path| fs::read(file).unwrap()["akt-export".len()];
    let [migrated, custom, unmigrated, keys] =
        ["a", "b", "c", "d"].map(|name| folder.path().join(name));
    let [store, key_store] = ["store.db", "keys.db"].map(|name| sqlite(folder.path(), name));
    write_sample(&store).await;

    backup::export(&store, &migrated, |_| {}).await.unwrap();
    copy_rows(&migrated, &custom).await.unwrap();
    assert_eq!([version(&migrated), version(&custom)], [3, 3]);

    let downgrade = "UPDATE akt_meta SET version = 2";
    connect(&store).execute_batch(downgrade).unwrap();
    backup::export(&store, &unmigrated, |_| {}).await.unwrap();
    drop(
        SqliteKeyStore::open(folder.path().join("keys.db"))
            .await
            .unwrap(),
    );
    backup::export(&key_store, &keys, |_| {}).await.unwrap();
    assert_eq!([version(&unmigrated), version(&keys)], [1, 1]);
}

#[tokio::test]
async fn mongodb_url_names_the_crate() {
    let url = "mongodb://me:secret@127.0.0.1/shop";
    let opened = StoreSource::from(url).open().await.map(drop);
    let checked = backup::check(url, |_| {}).await;
    let renamed = KindRename::new("a", "b").run(url).await;
    for error in [
        opened.unwrap_err().to_string(),
        checked.unwrap_err().to_string(),
        renamed.unwrap_err().to_string(),
    ] {
        assert!(error.contains("`akt-mongodb`"), "{error}");
        assert!(!error.contains("secret"), "{error}");
    }
}

#[tokio::test]
async fn damaged_export_imports_nothing() {
    let folder = tempfile::tempdir().unwrap();
    let [source, target] = ["source.db", "target.db"].map(|name| sqlite(folder.path(), name));
    write_sample(&source).await;
    let file = folder.path().join("store.akt");
    fs::write(folder.path().join("store.akt.partial"), [7; 99_999]).unwrap();
    backup::export(&source, &file, |_| {}).await.unwrap();
    let whole = fs::read(&file).unwrap();
    let flipped = |at: usize| {
        let mut bytes = whole.clone();
        bytes[at] ^= 2;
        bytes
    };
    for (bytes, reason) in [
        (Vec::new(), "truncated"),
        (whole[..whole.len() - 13].to_vec(), "truncated"),
        (flipped(whole.len() - 1), "checksum"),
        (flipped(60), "checksum"),
        (flipped(0), "another format"),
        (flipped(11), "format version 515"),
        ([&*whole, b"\n"].concat(), "after its end"),
    ] {
        fs::write(&file, bytes).unwrap();
        let error = backup::import(&file, &target, |_| {}).await.unwrap_err();
        assert!(error.to_string().contains(reason), "{error}");
    }
    fs::write(&file, whole).unwrap();
    backup::import(&file, &target, |_| {}).await.unwrap();
    check_sample(&target, BY_TIME).await;

    let later = "UPDATE akt_meta SET revision = 99";
    connect(&source).execute_batch(later).unwrap();
    let refused = backup::export(&source, folder.path().join("later"), |_| {}).await;
    assert!(matches!(refused, Err(BackupError::Unsupported(_))));
}

/// Permissions do not bind root, so a dangling link keeps SQLite from creating its lock file.
#[cfg(unix)]
#[tokio::test]
async fn export_needs_no_lock_file() {
    let folder = tempfile::tempdir().unwrap();
    let path = |name: &str| folder.path().join(name);
    let live = sqlite(folder.path(), "live.db");
    generate(&live, 3).await;
    let db = connect(&live);
    db.execute_batch("DELETE FROM akt_events WHERE slice = 1")
        .unwrap();
    fs::copy(path("live.db"), path("with log.db")).unwrap();
    fs::copy(path("live.db-wal"), path("with log.db-wal")).unwrap();
    drop(db);
    fs::copy(path("live.db"), path("closed.db")).unwrap();
    for name in ["with log.db", "closed.db"] {
        std::os::unix::fs::symlink("missing/file", path(&format!("{name}-shm"))).unwrap();
        let file = path(&format!("{name}.akt"));
        let totals = backup::export(&sqlite(folder.path(), name), file, |_| {}).await;
        assert_eq!(totals.unwrap().events, 2, "{name}");
    }
}

/// A server whose log fills the disk also ends the session in the middle of a `COPY`.
#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn import_reports_why_the_server_ended_the_session() {
    const TRIGGER: &str = "
        CREATE FUNCTION quit() RETURNS trigger LANGUAGE plpgsql
        AS 'BEGIN PERFORM pg_terminate_backend(pg_backend_pid()); RETURN NEW; END';
        CREATE TRIGGER quit BEFORE INSERT ON akt_entities FOR EACH ROW EXECUTE FUNCTION quit()";
    let folder = tempfile::tempdir().unwrap();
    let source = sqlite(folder.path(), "source.db");
    generate(&source, 200).await;
    let target = crate::durable::postgres::database("ended_import").await;
    StoreSource::from(&*target).open().await.unwrap();
    let client = crate::durable::postgres::connect(&target).await;
    client.batch_execute(TRIGGER).await.unwrap();
    let error = backup::copy(&source, &target, |_| {}).await.unwrap_err();
    assert!(error.to_string().contains("57P01"), "{error}");
}

/// Creates entities that each have a state of 100 bytes and one event.
async fn generate(url: &str, count: u64) {
    StoreSource::from(url).open().await.unwrap();
    let sql = format!(
        "WITH RECURSIVE n (i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < {count})
         INSERT INTO akt_entities (kind, key, last_event, state)
         SELECT 'Many', CAST(printf('%08d', i) AS BLOB), 1, randomblob(100) FROM n;
         INSERT INTO akt_events SELECT kind, key, 1, rowid % 64, rowid, 0, FALSE, randomblob(40)
         FROM akt_entities"
    );
    connect(url).execute_batch(&sql).unwrap();
}

/// Cancels a copy after its first rows, and repeats it while the source is written.
async fn check_interrupted_and_live(
    source: &str,
    target: &str,
    count: u64,
    write: impl Fn() + Sync,
) {
    let began = Arc::new(Notify::new());
    let signal = Arc::clone(&began);
    let report = move |totals: &backup::Totals| {
        if totals.entities > 0 {
            signal.notify_one();
        }
    };
    tokio::select! {
        biased;
        () = began.notified() => {}
        _ = backup::copy(source, target, report) => unreachable!("there are many batches"),
    }
    let started = Instant::now();
    let mut has_written = false;
    let report = |totals: &backup::Totals| {
        if totals.entities > 0 && !std::mem::replace(&mut has_written, true) {
            write();
        }
    };
    let totals = backup::copy(source, target, report).await.unwrap();
    println!("copied {totals:?} in {:?}", started.elapsed());
    assert_eq!([totals.entities, totals.events], [count; 2]);
}

/// `.ci/full` runs this with a million.
fn entities() -> u64 {
    std::env::var("AKT_TEST_ENTITIES").map_or(40_000, |count| count.parse().unwrap())
}

const DELETE_EVENTS: &str = "DELETE FROM akt_events WHERE slice = 0";

#[tokio::test]
async fn large_copy_is_atomic_and_consistent() {
    let folder = tempfile::tempdir().unwrap();
    let [source, target] = ["source.db", "target.db"].map(|name| sqlite(folder.path(), name));
    generate(&source, entities()).await;
    let write = || connect(&source).execute_batch(DELETE_EVENTS).unwrap();
    check_interrupted_and_live(&source, &target, entities(), write).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs PostgreSQL"]
async fn large_copy_through_postgres_is_atomic_and_consistent() {
    let folder = tempfile::tempdir().unwrap();
    let [first, last] = ["first.db", "last.db"].map(|name| sqlite(folder.path(), name));
    let via = crate::durable::postgres::database("large_copy").await;
    generate(&first, entities()).await;
    check_interrupted_and_live(&first, &via, entities(), || {}).await;
    let client = crate::durable::postgres::connect(&via).await;
    // The copy pauses meanwhile, for longer than the timeouts of a node's connections.
    let slow_delete = format!("{DELETE_EVENTS}; SELECT pg_sleep(7)");
    let runtime = tokio::runtime::Handle::current();
    let delete = || runtime.wait(client.batch_execute(&slow_delete));
    let write = || std::thread::scope(|scope| scope.spawn(delete).join().unwrap().unwrap());
    check_interrupted_and_live(&via, &last, entities(), write).await;
}
