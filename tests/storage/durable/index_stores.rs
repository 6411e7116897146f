//! Stored indexes under the writers and tools that do not maintain them, and under encryption.

use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use akt::persistence::encryption::{Encryption, MasterKey, MemoryKeyStore, SqliteKeyStore};
use akt::persistence::store::IndexState::{Complete, Stale};
use akt::persistence::store::{
    EntityId, IndexChange, IndexId, IndexScan, IndexUpdate, LogSync, ScannedIndex,
    SecondaryIndexStore, Snapshot, ValueRange, Write, WriteOutcome,
};
use akt::persistence::{KindRename, MemoryStore, Store, StoreErrorKind, StoreSource, backup};
use bytes::Bytes;
use tokio_postgres::error::SqlState;

use crate::durable::postgres::{connect, database};

const EMAIL: &str = "a@example.com";

pub fn by_email() -> IndexId {
    IndexId::new("User", "email")
}

fn sqlite_url(path: &Path) -> String {
    format!("sqlite:{}", path.display())
}

pub async fn open(url: &str) -> Arc<dyn Store> {
    StoreSource::from(url).open().await.unwrap()
}

pub async fn complete_index(store: &dyn Store) {
    store.begin_build(by_email(), 1).await.unwrap();
    assert!(
        store
            .finish_build(by_email(), 1, Bytes::new())
            .await
            .unwrap()
    );
}

pub async fn claim(store: &dyn Store, key: &'static str) -> WriteOutcome {
    commit(store, key, IndexChange::Claim(EMAIL.into())).await
}

pub async fn commit(store: &dyn Store, key: &'static str, change: IndexChange) -> WriteOutcome {
    let write = new_write(store, key, change).await;
    store.commit(vec![write]).await.unwrap()[0]
}

pub async fn new_write(store: &dyn Store, key: &'static str, change: IndexChange) -> Write {
    let id = EntityId::new("User", key);
    let row = store
        .activate(vec![id.clone()], LogSync::Awaited)
        .await
        .unwrap()
        .remove(0);
    let mut write = Write::new(id, row.epoch, row.sequence);
    write.snapshot = Some(Snapshot {
        state: Some(row.sequence.to_string().into()),
        event: 0,
    });
    write.indexes.push(IndexUpdate {
        name: by_email().name,
        change,
    });
    write
}

pub async fn find(store: &dyn Store) -> ScannedIndex {
    let scan = IndexScan::new(by_email(), ValueRange::Equal(EMAIL.into()), 9);
    store.scan_index(scan).await.unwrap()
}

pub async fn write_sample(store: &dyn Store) {
    complete_index(store).await;
    assert_eq!(claim(store, "a").await, WriteOutcome::Committed);
}

pub async fn check_sample(store: &dyn Store) {
    let found = find(store).await;
    assert_eq!(found.state, Complete);
    assert_eq!(found.rows[0].key, "a");
    assert_eq!(found.rows[0].value, EMAIL);
    assert_eq!(claim(store, "b").await, WriteOutcome::Conflict);
}

pub async fn execute(url: &str, sql: &str) {
    match url.strip_prefix("sqlite:") {
        Some(path) => rusqlite::Connection::open(path)
            .unwrap()
            .execute_batch(sql)
            .unwrap(),
        None => connect(url).await.batch_execute(sql).await.unwrap(),
    }
}

async fn check_other_writers(url: &str, copy: &str) {
    write_sample(&*open(url).await).await;
    let store = open(url).await;
    // Each update assigns the state, but does not maintain the indexes.
    let update =
        |columns: &str| format!("UPDATE akt_entities SET sequence = sequence + 1, {columns}");
    execute(url, &update("state = state")).await;
    check_sample(&*store).await;

    for deletion in [
        update("state = NULL"),
        "DELETE FROM akt_entities".to_owned(),
    ] {
        execute(url, &deletion).await;
        let found = find(&*store).await;
        assert_eq!(found.state, Complete);
        assert!(found.rows.is_empty());
        assert_eq!(claim(&*store, "a").await, WriteOutcome::Committed);
    }
    for change in ["state = key", "state = state, last_event = 1"] {
        execute(url, &update(change)).await;
        assert_eq!(find(&*store).await.state, Stale);
        write_sample(&*store).await;
    }

    // A node has started on the empty target.
    let target = open(copy).await;
    complete_index(&*target).await;
    backup::copy(url, copy, |_| {}).await.unwrap();
    assert_eq!(find(&*target).await.state, Stale);
    assert_eq!(claim(&*target, "b").await, WriteOutcome::Conflict);

    KindRename::new("User", "Member").run(url).await.unwrap();
    assert!(find(&*store).await.rows.is_empty());
    KindRename::new("Member", "User").run(url).await.unwrap();
    assert_eq!(claim(&*store, "b").await, WriteOutcome::Conflict);
    assert_eq!(find(&*store).await.state, Stale);
}

#[tokio::test]
async fn sqlite_detects_other_writers() {
    let folder = tempfile::tempdir().unwrap();
    let url = |name: &str| sqlite_url(&folder.path().join(name));
    Box::pin(check_other_writers(&url("store.db"), &url("copy.db"))).await;
}

#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn postgres_detects_other_writers() {
    let url = database("index_writers").await;
    let copy = database("index_copy").await;
    Box::pin(check_other_writers(&url, &copy)).await;
}

#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn role_without_privileges_keeps_writing() {
    let url = database("index_roles").await;
    let owner = open(&url).await;
    let create = "DROP ROLE IF EXISTS index_app; CREATE ROLE index_app LOGIN PASSWORD 'app';
        GRANT SELECT, INSERT, UPDATE, DELETE ON ALL TABLES IN SCHEMA public TO index_app";
    execute(&url, create).await;
    let server = url.rsplit_once('@').unwrap().1;
    let app = open(&format!("postgres://index_app:app@{server}")).await;
    let refused = app.begin_build(by_email(), 1).await;
    assert_eq!(refused.unwrap_err().kind(), StoreErrorKind::Config);

    complete_index(&*owner).await;
    write_sample(&*app).await;
    check_sample(&*app).await;

    execute(
        &url,
        "REVOKE ALL ON akt_indexes, akt_index_values FROM index_app",
    )
    .await;
    assert_eq!(claim(&*app, "b").await, WriteOutcome::Conflict);
    assert_eq!(
        commit(&*app, "a", IndexChange::Keep).await,
        WriteOutcome::Committed
    );
    assert_eq!(find(&*owner).await.state, Stale);
}

#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn claim_waits_only_for_claims_of_its_kind() {
    let url = database("index_claim_locks").await;
    let store = open(&url).await;
    complete_index(&*store).await;
    execute(&url, "SELECT akt_begin_build('User', 'login', 1)").await;
    let values = format!("ARRAY['{EMAIL}'::bytea]");
    let other_claim = format!("SELECT akt_claim_values(ARRAY['Team'], ARRAY['email'], {values})");
    let hold = format!(
        "BEGIN; {other_claim};
        SELECT akt_fill_index('User', 'login', 1, true, '', '', '{{b}}', '{{1}}', '{{0}}', {values})"
    );
    let holder = connect(&url).await;
    holder.batch_execute(&hold).await.unwrap();
    let mut write = new_write(&*store, "a", IndexChange::Claim(EMAIL.into())).await;
    write.indexes.push(IndexUpdate {
        name: "login".into(),
        change: IndexChange::Keep,
    });
    let outcomes = store.commit(vec![write]).await.unwrap();
    assert_eq!(outcomes, [WriteOutcome::Committed]);

    // With a longer wait, the other writes of a large batch would expire while it is halved.
    let wait = format!("SET statement_timeout = '900ms'; {other_claim}");
    let error = connect(&url).await.batch_execute(&wait).await.unwrap_err();
    assert_eq!(error.code(), Some(&SqlState::LOCK_NOT_AVAILABLE));
}

#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn deletion_locks_values_in_key_order() {
    const WAITERS: &str =
        "SELECT FROM pg_locks WHERE NOT granted AND pg_backend_pid() = ANY (pg_blocking_pids(pid))";
    let url = database("index_lock_order").await;
    let store = open(&url).await;
    write_sample(&*store).await;
    let outcome = commit(&*store, "b", IndexChange::Set("old".into())).await;
    assert_eq!(outcome, WriteOutcome::Committed);
    let mut deletion = new_write(&*store, "a", IndexChange::Keep).await;
    deletion.snapshot.as_mut().unwrap().state = None;
    let update = new_write(&*store, "b", IndexChange::Set("new".into())).await;

    // Locks the rows in the order of a fill.
    let builder = connect(&url).await;
    let first = "BEGIN; SELECT FROM akt_index_values WHERE key = 'a' FOR UPDATE";
    builder.batch_execute(first).await.unwrap();
    let fill = tokio::time::timeout(Duration::from_secs(10), async {
        while builder.query(WAITERS, &[]).await.unwrap().is_empty() {}
        let second = "SELECT FROM akt_index_values WHERE key = 'b' FOR UPDATE NOWAIT; COMMIT";
        builder.batch_execute(second).await.unwrap();
    });
    let (outcomes, filled) = tokio::join!(store.commit(vec![deletion, update]), fill);
    filled.unwrap();
    assert_eq!(outcomes.unwrap(), [WriteOutcome::Committed; 2]);
    assert!(find(&*store).await.rows.is_empty());
}

async fn check_refused_write(store: &dyn Store) {
    write_sample(store).await;
    let accepted = new_write(store, "a", IndexChange::Keep).await;
    let mut omitting = new_write(store, "b", IndexChange::Keep).await;
    omitting.indexes.clear();
    let mut refused = omitting.clone();
    refused.sequence += 1;
    let outcomes = store.commit(vec![accepted, refused]).await.unwrap();
    assert_eq!(outcomes, [WriteOutcome::Committed, WriteOutcome::Conflict]);
    assert_eq!(find(store).await.state, Complete);
    store.commit(vec![omitting]).await.unwrap();
    assert_eq!(find(store).await.state, Stale);
}

#[tokio::test]
async fn refused_write_leaves_index_complete() {
    check_refused_write(&MemoryStore::new()).await;
    let folder = tempfile::tempdir().unwrap();
    let url = sqlite_url(&folder.path().join("store.db"));
    check_refused_write(&*open(&url).await).await;
}

#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn refused_write_leaves_postgres_index_complete() {
    let url = database("index_refused").await;
    check_refused_write(&*open(&url).await).await;
}

#[tokio::test]
async fn hashes_survive_rotation_but_not_erasure() {
    let plain = Arc::new(MemoryStore::new());
    write_sample(&*plain).await;
    let keys = MemoryKeyStore::new();
    let encryption = |byte: u8| Encryption::new(MasterKey::new([byte; 32]), keys.clone());
    let store = encryption(1).wrap(plain.clone()).await.unwrap();
    assert_eq!(
        find(&*store).await.state,
        Stale,
        "the old index has no hashes"
    );
    let old = store.indexes("User").await.unwrap().remove(0);
    assert!(
        store
            .drop_index(IndexId::new("User", old.name), 9)
            .await
            .unwrap()
    );
    assert!(find(&*plain).await.rows.is_empty());

    write_sample(&*store).await;
    let all = ValueRange::Between {
        from: Bytes::new(),
        to: None,
    };
    let scan = IndexScan::new(IndexId::new("User", "#email"), all, 9);
    let stored = plain.scan_index(scan).await;
    assert_eq!(stored.unwrap().rows[0].value.len(), 32);

    let both = encryption(2).also_accept(MasterKey::new([1; 32]));
    both.rotate().await.unwrap();
    let store = encryption(2).wrap(plain.clone()).await.unwrap();
    check_sample(&*store).await;
    let before = plain.backup();
    store.erase(&EntityId::new("User", "a")).await.unwrap();
    assert_eq!(claim(&*store, "b").await, WriteOutcome::Committed);
    assert_eq!(find(&*store).await.state, Complete);
    plain.restore(&before);
    assert!(find(&*store).await.rows.is_empty());
}

async fn open_encrypted(path: &Path) -> Arc<dyn Store> {
    let keys = SqliteKeyStore::open(path).await.unwrap();
    let store = open(&sqlite_url(path)).await;
    Encryption::new(MasterKey::new([1; 32]), keys)
        .wrap(store)
        .await
        .unwrap()
}

#[tokio::test]
async fn golden_file_loads() {
    const GOLDEN: &str = "compat/indexes-1.sqlite";
    let folder = tempfile::tempdir().unwrap();
    if std::env::var("AKT_GOLDEN").is_ok_and(|mode| mode == "write") && !Path::new(GOLDEN).exists()
    {
        let path = folder.path().join("new.db");
        write_sample(&*open_encrypted(&path).await).await;
        execute(&sqlite_url(&path), &format!("VACUUM INTO '{GOLDEN}'")).await;
    }
    let path = folder.path().join("golden.db");
    std::fs::copy(GOLDEN, &path).unwrap();
    check_sample(&*open_encrypted(&path).await).await;
}

#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn golden_dump_loads() {
    let url = database("index_golden").await;
    let dump = std::fs::read_to_string("compat/indexes-1.sql").unwrap();
    execute(&url, &dump).await;
    check_sample(&*open(&url).await).await;
}
