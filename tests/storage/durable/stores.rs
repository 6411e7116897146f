//! The memory and SQLite stores, and the stored format.

use std::fs;
use std::path::PathBuf;

use akt::persistence::store::{LogSync, SliceRange, conformance};
use akt::persistence::{StoreError, StoreSource};
use rusqlite::Connection;
use tempfile::TempDir;

use crate::durable::fixtures::*;

pub const KEY: &str = "it's \"é\"\0😀; --";

/// Stores one value of each kind. The golden files were written by this function.
pub async fn write_sample(url: &str) {
    let node = node_at(url, 0).await;
    for _ in 0..12 {
        node.grain::<Account>(KEY.into())
            .emit(vec![Change::Deposited(2)])
            .await
            .unwrap();
    }
    let a = list(&node, KEY);
    a.push(1).idempotency_key(KEY).await.unwrap();
    run(&a, |_, ctx| {
        ctx.become_(ListState::Closed);
        ctx.reminder("a").once(secs(500), |me| me.push(2));
        ctx.reminder("b").every(secs(1000), |me| me.push(3));
        ctx.reminder("c")
            .cron(&akt::cron::Cron::parse("0 * * * *", "UTC").unwrap(), |me| {
                me.push(4)
            });
        ctx.send_durable(ctx.this().push(5));
    })
    .await
    .unwrap();
    node.shutdown().await;
}

/// The order of the sample's calls. The durable send, 5, is older than the reminders' due times.
pub const BY_TIME: [u64; 5] = [1, 5, 2, 3, 4];
/// The same, if the send was stored without a time.
pub const SEND_LAST: [u64; 5] = [1, 2, 3, 4, 5];

pub async fn check_sample(url: &str, order: [u64; 5]) {
    let node = node_at(url, 4000).await;
    assert_eq!(node.grain::<Account>(KEY.into()).read().await, Ok((24, 2)));
    assert_eq!(filled(&list(&node, KEY), 5).await, order);
    assert_eq!(list(&node, KEY).push(1).idempotency_key(KEY).await, Ok(1));
    node.shutdown().await;
    let store = StoreSource::from(url).open().await.unwrap();
    let range = SliceRange {
        slice: entity("Account", KEY).slice(),
        after: 0,
        to: 99,
    };
    assert_eq!(
        store
            .slice_events("Account", &[range], 99)
            .await
            .unwrap()
            .len(),
        7
    );
    assert_eq!(
        store
            .due(&entity("List", KEY), 7_200_000, 9)
            .await
            .unwrap()
            .len(),
        2
    );
}

/// Opens an empty store several times at once, and runs the conformance suite.
pub async fn check_conformance(url: &str) {
    let source = StoreSource::from(url);
    let stores: Vec<_> = join_all((0..6).map(|_| source.open()))
        .await
        .into_iter()
        .map(Result::unwrap)
        .collect();
    soon(conformance::check(&*stores[0], &*stores[5]))
        .await
        .unwrap();
    check_required_records(&*stores[0]).await;
}

/// The conformance suite leaves this out, because a store may ignore `Write::require` and `Write::depends_on`.
async fn check_required_records(store: &dyn Store) {
    use akt::persistence::store::WriteOutcome::{Committed, Conflict};
    use akt::persistence::store::{EntityId, Record, RecordId, Write};

    let begin = async |key: &'static str, required: &[&'static str]| {
        let id = EntityId::new("required", key);
        let found = store
            .activate(vec![id.clone()], LogSync::Awaited)
            .await
            .unwrap()
            .remove(0);
        let mut write = Write::new(id, found.epoch, found.sequence);
        write.require = required.iter().map(|name| (*name).into()).collect();
        write
    };
    let mut send = begin("sender", &[]).await;
    for key in ["a", "b"] {
        send.put.push(Record {
            entity: EntityId::new("required", key),
            name: "kept".into(),
            data: "call".into(),
            due: Some(0),
        });
    }
    assert_eq!(store.commit(vec![send]).await, Ok(vec![Committed]));
    let lone = vec![begin("a", &["lost"]).await];
    assert_eq!(store.commit(lone).await, Ok(vec![Conflict]));
    let batch = vec![
        begin("a", &["kept", "lost"]).await,
        begin("b", &["kept"]).await,
    ];
    assert_eq!(store.commit(batch).await, Ok(vec![Conflict, Committed]));
    let transactions = vec![
        vec![begin("a", &["lost"]).await, begin("c", &[]).await],
        vec![begin("b", &["kept"]).await, begin("d", &[]).await],
    ];
    assert_eq!(
        store.commit_transactions(transactions).await,
        Ok(vec![Conflict, Committed])
    );
    assert_eq!(begin("c", &[]).await.sequence, 0);

    for (owner, name, outcome) in [
        ("a", "kept", Committed),
        ("a", "lost", Conflict),
        ("absent", "kept", Conflict),
    ] {
        let dependent = async || {
            let mut write = begin("b", &[]).await;
            write.depends_on.push(RecordId {
                entity: EntityId::new("required", owner),
                name: name.into(),
            });
            write
        };
        assert_eq!(
            store.commit(vec![dependent().await]).await,
            Ok(vec![outcome])
        );
        let transactions = vec![
            vec![dependent().await, begin("c", &[]).await],
            vec![begin("a", &["kept"]).await, begin("d", &[]).await],
        ];
        assert_eq!(
            store.commit_transactions(transactions).await,
            Ok(vec![outcome, Committed])
        );
    }
}

/// Reads 1,000 unknown keys.
pub async fn read_unknown_keys(url: &str) {
    let node = node_at(url, 0).await;
    let reads = (0..1000).map(|key| list(&node, &key.to_string()).items().into_future());
    assert!(
        join_all(reads)
            .await
            .iter()
            .all(|items| items == &Ok(Vec::new()))
    );
    node.shutdown().await;
}

/// Two activations find no row, and the second still sees the write of the first.
pub async fn check_first_write_is_fenced(url: &str) {
    let first = list(&node_at(url, 0).await, "a");
    let second = list(&node_at(url, 0).await, "a");
    assert_eq!(first.items().await, second.items().await);
    assert_eq!(first.push(1).await, Ok(1));
    assert_eq!(second.push(2).await, Ok(2));
}

pub async fn open_error(url: &str) -> StoreError {
    StoreSource::from(url)
        .open()
        .await
        .err()
        .expect("the store opened")
}

fn file() -> (TempDir, PathBuf, String) {
    let folder = tempfile::tempdir().unwrap();
    let path = folder.path().join("a b.db");
    let url = format!("sqlite:{}", path.display());
    (folder, path, url)
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn memory_conforms() {
    let store = MemoryStore::new();
    soon(conformance::check(&store, &store)).await.unwrap();
    check_required_records(&store).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn sqlite_conforms() {
    let (_folder, _, url) = file();
    check_conformance(&url).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn sqlite_reads_what_it_wrote() {
    let (_folder, path, url) = file();
    write_sample(&url).await;
    if let Ok(golden) = std::env::var("AKT_GOLDEN_SQLITE") {
        Connection::open(path)
            .unwrap()
            .execute("VACUUM INTO ?", [golden])
            .unwrap();
    }
    check_sample(&url, BY_TIME).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn sqlite_has_rows_only_for_written_entities() {
    let (_folder, path, url) = file();
    read_unknown_keys(&url).await;
    check_first_write_is_fenced(&url).await;
    let db = Connection::open(path).unwrap();
    let select = "SELECT count(*) FROM akt_entities WHERE kind NOT LIKE 'akt.%'";
    let rows = db.query_row(select, [], |row| row.get(0));
    assert_eq!(rows, Ok(1_i64));
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn sqlite_keeps_sends_in_commit_order() {
    let (_folder, _, url) = file();
    crate::durable::due_work::check_commit_order(url).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn sqlite_accepts_a_later_revision_of_its_version() {
    let (_folder, path, url) = file();
    write_sample(&url).await;
    let db = Connection::open(path).unwrap();
    db.execute_batch("ALTER TABLE akt_entities ADD later TEXT; UPDATE akt_meta SET revision = 99")
        .unwrap();
    check_sample(&url, BY_TIME).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn sqlite_reads_revision_2() {
    let (_folder, path, url) = file();
    fs::copy("compat/store-2-r2.sqlite", path).unwrap();
    check_sample(&url, BY_TIME).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn sqlite_reads_format_1() {
    let (_folder, path, url) = file();
    fs::copy("compat/store-1.sqlite", path).unwrap();
    check_sample(&url, SEND_LAST).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn sqlite_leaves_foreign_and_newer_files_alone() {
    let (_folder, path, url) = file();
    fs::write(&path, "not a database").unwrap();
    assert_eq!(open_error(&url).await.kind(), Config);
    assert_eq!(fs::read(&path).unwrap(), b"not a database");
    fs::copy("compat/store-1.sqlite", &path).unwrap();
    Connection::open(path)
        .unwrap()
        .execute("UPDATE akt_meta SET version = 99", [])
        .unwrap();
    assert!(
        open_error(&url)
            .await
            .to_string()
            .contains("schema version 99")
    );
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn sqlite_recovers_after_another_writer_held_the_lock() {
    let (_folder, path, url) = file();
    let a = list(&node_at(url, 0).await, "a");
    a.push(1).await.unwrap();
    let other = Connection::open(path).unwrap();
    other.execute_batch("BEGIN IMMEDIATE").unwrap();
    assert_eq!(kind(a.push(2).await), Unavailable);
    drop(other);
    assert_eq!(a.push(3).await, Ok(2));
}

#[cfg(unix)]
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn sqlite_refuses_writes_to_a_replaced_file() {
    let (folder, path, url) = file();
    let a = list(&node_at(url, 0).await, "a");
    a.push(1).await.unwrap();
    let backup = folder.path().join("backup.db");
    fs::copy("compat/store-2-r2.sqlite", &backup).unwrap();
    fs::rename(backup, path).unwrap();
    let error = a.push(2).await.unwrap_err();
    assert!(error.to_string().contains("was replaced"), "{error}");
    assert!(!error.is_transient());
}

#[cfg(unix)]
#[tokio::test]
async fn sqlite_keeps_writing_a_file_whose_folder_is_renamed() {
    let folder = tempfile::tempdir().unwrap();
    let [old, new] = ["old", "new"].map(|name| folder.path().join(name));
    let url = |folder: &PathBuf| format!("sqlite:{}/a.db", folder.display());
    let a = list(&node_at(url(&old), 0).await, "a");
    a.push(1).await.unwrap();
    fs::rename(&old, &new).unwrap();
    a.push(2).await.unwrap();
    let moved = list(&node_at(url(&new), 0).await, "a");
    assert_eq!(moved.push(3).await, Ok(3));
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn invalid_urls_are_rejected_without_quoting_passwords() {
    for url in [
        "",
        "data.db",
        "sqlite:",
        "mysql://u:secret@127.0.0.1",
        "postgres://u:secret@127.0.0.1:x/",
        "postgres://u:secret@127.0.0.1?sslmode=x",
    ] {
        let error = open_error(url).await;
        assert!(
            error.kind() == Config && !error.to_string().contains("secret"),
            "{url}: {error}"
        );
    }
}
