//! The migration of the SQL stores to version 3. The nodes of akt 0.1 are fakes here; `.ci/compat` runs real ones.

use std::fs;
use std::io::{BufRead, BufReader, Read};
use std::path::Path;
use std::process::{Child, Command, Stdio};

use akt::persistence::encryption::SqliteKeyStore;
use akt::persistence::{PostgresStore, SqliteStore, StoreError, backup};
use rusqlite::Connection;
use tempfile::TempDir;
use tokio_postgres::Client;

use crate::durable::fixtures::*;
use crate::durable::postgres::{connect, database};
use crate::durable::stores::{BY_TIME, SEND_LAST, check_sample, open_error};

/// The golden files of the earlier versions, with their version and the order of their calls.
const EARLIER: [(&str, i64, [u64; 5]); 2] = [("store-1", 1, SEND_LAST), ("store-2-r2", 2, BY_TIME)];

/// The settings of every session of akt 0.1.
const EARLIER_SESSION: &str =
    "SET statement_timeout = '8s'; SET idle_in_transaction_session_timeout = '5s'";

fn assert_in_use(error: &StoreError, evidence: &str) {
    let text = error.to_string();
    assert_eq!(error.kind(), Config, "{text}");
    assert!(text.contains(evidence), "{text}");
    assert!(text.contains("stop every node and client of akt 0.1"));
}

struct SqliteFile {
    folder: TempDir,
}

impl SqliteFile {
    fn copy_of(golden: &str) -> Self {
        let folder = tempfile::tempdir().unwrap();
        let file = Self { folder };
        fs::copy(format!("compat/{golden}.sqlite"), file.path()).unwrap();
        file
    }

    fn path(&self) -> std::path::PathBuf {
        self.folder.path().join("store.db")
    }

    fn url(&self) -> String {
        format!("sqlite:{}", self.path().display())
    }

    fn version(&self) -> i64 {
        let db = Connection::open(self.path()).unwrap();
        db.query_row("SELECT version FROM akt_meta", [], |row| row.get(0))
            .unwrap()
    }

    /// Starts a process that keeps the file open after running `sql`.
    fn hold(&self, sql: &str) -> Child {
        let mut child = Command::new(std::env::current_exe().unwrap())
            .args(["--exact", "durable::migration::holder", "--nocapture"])
            .env("HELD_FILE", self.path())
            .env("HELD_SQL", sql)
            .stdin(Stdio::piped())
            .stdout(Stdio::null())
            .stderr(Stdio::piped())
            .spawn()
            .unwrap();
        let mut line = String::new();
        let mut output = BufReader::new(child.stderr.as_mut().unwrap());
        output.read_line(&mut line).unwrap();
        assert_eq!(line.trim(), "open");
        child
    }
}

fn open_like_a_node(path: impl AsRef<Path>) -> Connection {
    let db = Connection::open(path).unwrap();
    db.execute_batch("PRAGMA journal_mode = WAL; SELECT * FROM akt_meta")
        .unwrap();
    db
}

/// Is the process of [`SqliteFile::hold`]. It ends with its standard input.
#[test]
fn holder() {
    let Some(path) = std::env::var_os("HELD_FILE") else {
        return;
    };
    let db = open_like_a_node(path);
    db.execute_batch(&std::env::var("HELD_SQL").unwrap())
        .unwrap();
    eprintln!("open");
    std::io::stdin().read_to_end(&mut Vec::new()).unwrap();
}

fn kill(mut child: Child) {
    child.kill().unwrap();
    child.wait().unwrap();
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn sqlite_migrates_only_after_an_idle_process_has_ended() {
    let check = async |(golden, version, order)| {
        let file = SqliteFile::copy_of(golden);
        let url = file.url();
        let idle = file.hold("");
        let evidence = match cfg!(unix) {
            true => format!("the process {}", idle.id()),
            false => "another connection".to_owned(),
        };
        let (store, keys) = tokio::join!(open_error(&url), SqliteKeyStore::open(file.path()));
        assert_in_use(&store, &evidence);
        assert_in_use(&keys.unwrap_err(), &evidence);
        assert_eq!(file.version(), version);

        kill(idle);
        check_sample(&url, order).await;
        assert_eq!(file.version(), 3);
    };
    join_all(EARLIER.map(check)).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn sqlite_migrates_after_a_process_was_killed_in_a_migration() {
    let file = SqliteFile::copy_of("store-1");
    // Without a cache, the unfinished transaction reaches the log.
    kill(file.hold(concat!(
        "PRAGMA cache_size = 0; BEGIN IMMEDIATE;",
        include_str!("../../../akt/src/persistence/backends/sqlite/v2.sql"),
    )));
    assert_eq!(file.version(), 1);
    check_sample(&file.url(), SEND_LAST).await;
}

#[cfg(unix)]
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn sqlite_migrates_beside_other_connections_of_the_program() {
    let file = SqliteFile::copy_of("store-2-r2");
    let _own = open_like_a_node(file.path());
    let stores = join_all((0..4).map(|_| SqliteStore::open(file.path())));
    let (stores, keys) = tokio::join!(stores, SqliteKeyStore::open(file.path()));
    assert!(stores.iter().all(Result::is_ok), "{stores:?}");
    keys.unwrap();
    check_sample(&file.url(), BY_TIME).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn sqlite_of_this_version_opens_beside_another_process() {
    let file = SqliteFile::copy_of("store-3");
    let other = file.hold("");
    check_sample(&file.url(), BY_TIME).await;
    kill(other);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn sqlite_is_exported_without_a_migration() {
    let file = SqliteFile::copy_of("store-2-r2");
    let running = file.hold("");
    let copy = format!("sqlite:{}/copy.db", file.folder.path().display());
    backup::copy(&file.url(), &copy, |_| {}).await.unwrap();
    assert_eq!(file.version(), 2);
    kill(running);
    check_sample(&copy, BY_TIME).await;
}

/// Returns the URL of a new database with a golden file's contents, and a connection to it.
async fn restored(name: &str, golden: &str) -> (String, Client) {
    let url = database(&format!("{name}_{}", golden.replace('-', "_"))).await;
    let dump = fs::read_to_string(format!("compat/{golden}.sql")).unwrap();
    connect(&url).await.batch_execute(&dump).await.unwrap();
    let client = connect(&url).await;
    (url, client)
}

async fn version(client: &Client) -> i64 {
    let row = client.query_one("SELECT version FROM akt_meta", &[]).await;
    row.unwrap().get(0)
}

/// Repeats a statement once a second, as an idle node does.
async fn poll(client: &Client, sql: &str) -> ! {
    loop {
        client.batch_execute(sql).await.unwrap();
        pass(1).await;
    }
}

async fn until_a_migration_has_its_locks(client: &Client) {
    const LOCKED: &str = "
        SELECT FROM pg_locks WHERE relation = 'akt_entities'::regclass AND mode = 'AccessExclusiveLock' AND granted
            AND database = (SELECT oid FROM pg_database WHERE datname = current_database())";
    soon(async { while client.query(LOCKED, &[]).await.unwrap().is_empty() {} }).await;
}

#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn node_that_cannot_migrate_names_the_missing_privilege() {
    let start_error = async |url: &str| {
        let server = url.rsplit_once('@').unwrap().1;
        let node = builder(format!("postgres://migration_app:app@{server}")).grain::<List>();
        node.start().await.unwrap_err().to_string()
    };
    let (url, client) = restored("migration_privileges", "store-2-r2").await;
    let create =
        "DROP ROLE IF EXISTS migration_app; CREATE ROLE migration_app LOGIN PASSWORD 'app';
        GRANT SELECT, INSERT, UPDATE, DELETE ON ALL TABLES IN SCHEMA public TO migration_app";
    client.batch_execute(create).await.unwrap();
    let error = start_error(&url).await;
    assert!(error.contains("ownership of the `akt_*` tables"), "{error}");
    assert_eq!(version(&client).await, 2);

    let url = database("creation_privileges").await;
    let revoke = "REVOKE CREATE ON SCHEMA public FROM PUBLIC";
    connect(&url).await.batch_execute(revoke).await.unwrap();
    let error = start_error(&url).await;
    assert!(error.contains("`CREATE` on the schema"), "{error}");
}

#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn postgres_migrates_only_after_a_polling_session_has_stopped() {
    let check = async |(golden, before, order)| {
        let (url, client) = restored("in_use", golden).await;
        let pid = client.query_one("SELECT pg_backend_pid()", &[]).await;
        let pid: i32 = pid.unwrap().get(0);
        let error = tokio::select! {
            never = poll(&client, "SELECT FROM akt_records") => never,
            error = open_error(&url) => error,
        };
        assert_in_use(&error, &format!("PID {pid}"));
        assert_eq!(version(&client).await, before);

        check_sample(&url, order).await;
        assert_eq!(version(&client).await, 3);
    };
    join_all(EARLIER.map(check)).await;
}

#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn postgres_migrates_once_beside_the_users_of_other_tables() {
    let (url, client) = restored("bystanders", "store-2-r2").await;
    let other_store =
        "CREATE SCHEMA other; CREATE TABLE other.akt_records (); CREATE TABLE orders ()";
    client.batch_execute(other_store).await.unwrap();
    let stores = tokio::select! {
        never = poll(&client, "SELECT FROM other.akt_records, orders") => never,
        stores = join_all((0..4).map(|_| PostgresStore::connect(&url))) => stores,
    };
    assert!(stores.iter().all(Result::is_ok), "{stores:?}");
    check_sample(&url, BY_TIME).await;
}

#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn postgres_migrates_after_a_single_query_and_after_a_killed_attempt() {
    const KILL: &str = "
        SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE datname = current_database() AND wait_event = 'PgSleep'";
    let (url, client) = restored("interrupted", "store-1").await;
    let killed = async {
        until_a_migration_has_its_locks(&client).await;
        soon(async { while client.query(KILL, &[]).await.unwrap().is_empty() {} }).await;
    };
    tokio::join!(killed, open_error(&url));
    assert_eq!(version(&client).await, 1);

    let report = async {
        until_a_migration_has_its_locks(&client).await;
        let query = client.batch_execute("SELECT FROM akt_entities");
        query.await.unwrap();
    };
    let ((), store) = tokio::join!(report, PostgresStore::connect(&url));
    store.unwrap();
    check_sample(&url, SEND_LAST).await;
}

#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn postgres_refuses_the_writes_of_a_node_that_was_paused_but_not_an_operator() {
    let (url, operator) = restored("fence", "store-2-r2").await;
    let paused = connect(&url).await;
    paused.batch_execute(EARLIER_SESSION).await.unwrap();
    check_sample(&url, BY_TIME).await;

    for table in ["entities", "records", "events", "projections", "offsets"] {
        for write in [
            format!("INSERT INTO akt_{table} SELECT * FROM akt_{table} LIMIT 0"),
            format!("UPDATE akt_{table} SET kind = kind"),
            format!("DELETE FROM akt_{table}"),
        ] {
            let error = paused.batch_execute(&write).await.unwrap_err();
            let message = error.as_db_error().unwrap().message();
            assert!(message.contains("upgraded to akt 0.2"), "{write}");
            operator.batch_execute(&write).await.unwrap();
        }
    }
}

#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn postgres_reads_version_3() {
    let (url, _) = restored("golden", "store-3").await;
    check_sample(&url, BY_TIME).await;
}
