//! Changes to a busy PostgreSQL database, and the objects that the store depends on.

use std::process::Command;

use akt::persistence::PostgresStore;
use akt::persistence::encryption::PostgresKeyStore;
use akt::persistence::store::IndexState::Stale;
use akt::persistence::store::{
    FillValue, IndexChange, IndexFill, Record, Statement, Value, WriteOutcome,
};
use akt_tests::support::Warnings;
use bytes::Bytes;
use tokio_postgres::Client;

use crate::durable::fixtures::*;
use crate::durable::index_stores::{
    by_email, check_sample, complete_index, execute, find, new_write, open, write_sample,
};
use crate::durable::postgres::{connect, database};
use crate::durable::stores::open_error;

pub const DROP_FUNCTIONS: &str = "DROP FUNCTION
    akt_claim_values, akt_begin_build, akt_fill_index, akt_drop_index, akt_entity_changed CASCADE";

/// An open transaction of another client.
pub struct Blocker {
    client: Client,
    /// How a warning names it.
    pub name: String,
}

impl Blocker {
    pub async fn hold(url: &str, sql: &str) -> Self {
        let client = connect(url).await;
        let name = text(&client, "SELECT 'PID ' || pg_backend_pid()").await;
        let begin = format!("BEGIN; {sql}");
        client.batch_execute(&begin).await.unwrap();
        Self { client, name }
    }

    pub async fn release(self) {
        self.client.batch_execute("ROLLBACK").await.unwrap();
    }

    /// Fails if `work` queues for one of its locks, since other statements would queue behind that.
    async fn without_waiters<T>(&self, work: impl Future<Output = T>) -> T {
        const WAITERS: &str = "
            SELECT FROM pg_locks WHERE NOT granted AND pg_backend_pid() = ANY (pg_blocking_pids(pid))";
        tokio::select! {
            result = work => result,
            () = until_found(&self.client, WAITERS) => panic!("a statement waits for a lock"),
        }
    }
}

async fn text(client: &Client, sql: &str) -> String {
    client.query_one(sql, &[]).await.unwrap().get(0)
}

async fn until_found(client: &Client, sql: &str) {
    let mut ticks = tokio::time::interval(std::time::Duration::from_millis(10));
    while client.query(sql, &[]).await.unwrap().is_empty() {
        ticks.tick().await;
    }
}

/// Opens a store, and waits for the index that it builds in the background.
async fn open_settled(url: &str) -> std::sync::Arc<dyn Store> {
    const BUILT: &str =
        "SELECT FROM pg_index WHERE indexrelid = to_regclass('akt_records_order') AND indisvalid";
    let store = open(url).await;
    soon(until_found(&connect(url).await, BUILT)).await;
    store
}

/// Creates a role, and returns its URL.
async fn login(url: &str, role: &str) -> String {
    let create = format!("DROP ROLE IF EXISTS {role}; CREATE ROLE {role} LOGIN PASSWORD 'test'");
    execute(url, &create).await;
    format!("postgres://{role}:test@{}", url.rsplit_once('@').unwrap().1)
}

#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn index_maintenance_names_its_blocker_and_does_not_queue() {
    let url = database("blocked_index").await;
    let store = open_settled(&url).await;
    new_write(&*store, "a", IndexChange::Keep).await;
    let fill = IndexFill {
        index: by_email(),
        build: 1,
        is_unique: false,
        values: vec![FillValue {
            key: "a".into(),
            epoch: 1,
            sequence: 0,
            value: None,
        }],
        expected_cursor: Bytes::new(),
        cursor: Bytes::new(),
    };
    for step in ["create", "rebuild", "fill", "finish", "drop"] {
        let run = async || match step {
            "fill" => store.fill_index(fill.clone()).await.map(drop),
            "finish" => store
                .finish_build(by_email(), 1, Bytes::new())
                .await
                .map(drop),
            "drop" => store.drop_index(by_email(), 9).await.map(drop),
            _ => store.begin_build(by_email(), 1).await,
        };
        let sql = match step {
            "finish" => "UPDATE akt_entities SET state = 'x'",
            _ => "DELETE FROM akt_entities",
        };
        let blocker = Blocker::hold(&url, sql).await;
        if matches!(step, "fill" | "finish") {
            // A locked row is found by the first attempt.
            run().await.unwrap_err();
        }
        let error = blocker.without_waiters(run()).await.unwrap_err();
        assert!(error.is_transient(), "{step}: {error}");
        assert!(error.to_string().contains(&blocker.name), "{step}: {error}");
        blocker.release().await;
        run().await.unwrap();
    }
}

#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn migration_names_its_blocker_and_does_not_queue() {
    let warnings = Warnings::capture();
    let url = database("blocked_revision").await;
    execute(&url, include_str!("../../compat/store-2.sql")).await;
    let backup = Blocker::hold(&url, "SELECT FROM akt_entities").await;
    let error = backup.without_waiters(open_error(&url)).await;
    assert!(error.is_transient(), "{error}");
    assert!(error.to_string().contains(&backup.name), "{error}");
    backup.release().await;

    // A concurrent build waits for every older snapshot.
    let snapshot = "SET TRANSACTION ISOLATION LEVEL REPEATABLE READ; SELECT";
    let report = Blocker::hold(&url, snapshot).await;
    open(&url).await;
    soon(async {
        while !warnings.take().contains(&report.name) {
            pass(1).await;
        }
    })
    .await;
}

#[cfg(unix)]
#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn ordinary_autovacuum_yields_to_the_first_index() {
    const SLOW_VACUUM: &str = "
        ALTER TABLE akt_entities SET (autovacuum_vacuum_cost_delay = 100, autovacuum_vacuum_cost_limit = 1);
        INSERT INTO akt_entities (kind, key) SELECT 'Other', int4send(n) FROM generate_series(1, 50000) n";
    const RUNNING: &str =
        "SELECT FROM pg_stat_progress_vacuum WHERE relid = 'akt_entities'::regclass";
    let server = crate::durable::postgres_server::Server::start();
    server.shell("echo 'autovacuum_naptime = 1' >>data/postgresql.conf; pg_ctl -D data reload");
    let url = server.url();
    let store = open_settled(&url).await;
    execute(&url, SLOW_VACUUM).await;
    soon(until_found(&connect(&url).await, RUNNING)).await;
    soon(async { while store.begin_build(by_email(), 1).await.is_err() {} }).await;
}

/// Lists the store's objects with their definitions.
const OBJECTS: &str = "
    SELECT string_agg(line, E'\\n' ORDER BY line) FROM (
        SELECT relname::text FROM pg_class WHERE relname LIKE 'akt%'
        UNION SELECT pg_get_indexdef(indexrelid) FROM pg_index WHERE indisvalid AND indrelid::regclass::text LIKE 'akt%'
        UNION SELECT proname FROM pg_proc WHERE proname LIKE 'akt%'
        UNION SELECT tgname || tgenabled::text FROM pg_trigger
        UNION SELECT pg_get_expr(adbin, adrelid) FROM pg_attrdef
    ) objects (line)";

#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn each_missing_object_is_restored_or_refused() {
    const DAMAGE: &str = "
        SELECT 'DROP FUNCTION ' || proname || ' CASCADE' FROM pg_proc WHERE proname LIKE 'akt%'
        UNION SELECT 'ALTER TABLE akt_entities DISABLE TRIGGER ' || tgname FROM pg_trigger
        UNION SELECT 'DROP SEQUENCE ' || sequencename || ' CASCADE' FROM pg_sequences
        UNION SELECT 'DROP INDEX ' || indexname FROM pg_indexes WHERE indexdef LIKE 'CREATE INDEX akt%'
        UNION SELECT 'DROP TABLE ' || tablename FROM pg_tables WHERE tablename LIKE 'akt_index%'
        UNION SELECT 'ALTER TABLE akt_events DROP CONSTRAINT akt_events_slice_kind_position_key'";
    const KEYS: &str = "
        SELECT conrelid::regclass::text, pg_get_constraintdef(oid) FROM pg_constraint
        WHERE conname LIKE 'akt%pkey' AND conname <> 'akt_meta_pkey'";
    let url = database("objects").await;
    complete_index(&*open_settled(&url).await).await;
    let client = connect(&url).await;
    let expected = text(&client, OBJECTS).await;
    for row in client.query(DAMAGE, &[]).await.unwrap() {
        let damage: &str = row.get(0);
        println!("{damage}");
        client.batch_execute(damage).await.unwrap();
        open(&url).await;
        soon(async { while text(&client, OBJECTS).await != expected {} }).await;
    }
    for row in client.query(KEYS, &[]).await.unwrap() {
        let table: &str = row.get(0);
        let key: &str = row.get(1);
        execute(
            &url,
            &format!("ALTER TABLE {table} DROP CONSTRAINT {table}_pkey"),
        )
        .await;
        let error = PostgresStore::connect(&url).await.unwrap_err();
        assert_eq!(error.kind(), Config);
        assert!(error.to_string().contains(table), "{error}");
        execute(&url, &format!("ALTER TABLE {table} ADD {key}")).await;
    }
}

/// Replaces the database's objects with a dump of its tables, which has no functions.
fn restore_tables(url: &str, options: &str) {
    let script = format!(
        "dump=$(pg_dump -t 'akt_*' {options} {url})
        printf '%s\\n' 'DROP SCHEMA public CASCADE; CREATE SCHEMA public;' \"$dump\" | psql {url}"
    );
    let output = Command::new("sh").args(["-ec", &script]).output().unwrap();
    assert!(output.status.success(), "{output:?}");
}

#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn index_is_rebuilt_after_a_restore_without_triggers() {
    let url = database("table_dump").await;
    write_sample(&*open_settled(&url).await).await;
    restore_tables(&url, "");
    execute(&url, "DELETE FROM akt_entities").await;
    let store = open(&url).await;
    let found = find(&*store).await;
    assert_eq!(found.state, Stale);
    assert_eq!(found.rows, [], "a build would keep the deleted row's value");
    write_sample(&*store).await;
    check_sample(&*store).await;
}

async fn send(store: &dyn Store, name: &'static str) {
    let mut write = new_write(store, "a", IndexChange::Keep).await;
    write.put.push(Record {
        entity: write.entity.clone(),
        name: name.into(),
        data: Bytes::new(),
        due: Some(0),
    });
    let outcomes = store.commit(vec![write]).await.unwrap();
    assert_eq!(outcomes, [WriteOutcome::Committed]);
}

fn pooled(url: &str) -> String {
    let pooler = std::env::var("AKT_TEST_PGBOUNCER").unwrap();
    format!("{pooler}/{}", url.rsplit_once('/').unwrap().1)
}

#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn sends_stay_in_order_if_the_sequence_is_not_copied() {
    const ORDER: &str =
        "SELECT string_agg(encode(name, 'escape'), '' ORDER BY ordinal) FROM akt_records";
    const WITHOUT_SEQUENCE: &str = "--exclude-table-data akt_records_ordinal";
    let url = database("cut_over").await;
    let running = open_settled(&url).await;
    let behind_pooler = open(&pooled(&url)).await;
    send(&*running, "a").await;
    send(&*running, "b").await;
    restore_tables(&url, WITHOUT_SEQUENCE);
    send(&*open(&url).await, "c").await;
    restore_tables(&url, WITHOUT_SEQUENCE);
    send(&*running, "d").await;
    // The previous server's clock was ahead.
    execute(&url, "UPDATE akt_records SET ordinal = 2 * ordinal").await;
    restore_tables(&url, WITHOUT_SEQUENCE);
    send(&*behind_pooler, "e").await;
    assert_eq!(text(&connect(&url).await, ORDER).await, "abcde");

    let app = login(&url, "cut_over_app").await;
    let grant = "GRANT USAGE ON SCHEMA public TO cut_over_app;
        GRANT SELECT, INSERT, UPDATE, DELETE ON ALL TABLES IN SCHEMA public TO cut_over_app";
    execute(&url, grant).await;
    open(&app).await;
    execute(&url, "ALTER SEQUENCE akt_records_ordinal RESTART").await;
    let error = PostgresStore::connect(&app).await.unwrap_err();
    assert_eq!(error.kind(), Config);
    assert!(error.to_string().contains("akt_records_ordinal"), "{error}");
    execute(&url, "GRANT UPDATE ON akt_records_ordinal TO cut_over_app").await;
    send(&*open(&app).await, "f").await;
    assert_eq!(text(&connect(&url).await, ORDER).await, "abcdef");
}

#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn objects_outlive_the_login_that_created_them() {
    const OWNED: &str = "
        SELECT coalesce(string_agg(pg_describe_object(classid, objid, 0), ', '), '') FROM pg_shdepend
        WHERE refobjid = 'retired_login'::regrole";
    let url = database("owners").await;
    let client = connect(&url).await;
    let owner = login(&url, "lasting_owner").await;
    let member = login(&url, "retired_login").await;
    let grant = "GRANT ALL ON SCHEMA public TO lasting_owner; GRANT lasting_owner TO retired_login";
    execute(&url, grant).await;
    execute(&owner, include_str!("../../compat/store-1.sql")).await;
    complete_index(&*open_settled(&member).await).await;
    PostgresKeyStore::connect(&member).await.unwrap();
    assert_eq!(text(&client, OWNED).await, "");

    let as_released = "ALTER FUNCTION akt_entity_changed OWNER TO retired_login;
        ALTER TABLE akt_indexes OWNER TO retired_login; ALTER SEQUENCE akt_records_ordinal OWNER TO retired_login";
    execute(&url, as_released).await;
    let warnings = Warnings::capture();
    let store = open(&owner).await;
    assert!(
        warnings
            .take()
            .contains("REASSIGN OWNED BY retired_login TO lasting_owner")
    );
    open(&member).await;
    execute(&url, "DROP ROLE retired_login").await;
    write_sample(&*store).await;
    execute(&owner, "DELETE FROM akt_entities").await;
    assert_eq!(find(&*store).await.rows, []);
}

#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn dates_of_any_year_are_parameters() {
    const SECONDS: &str = "SELECT extract(epoch FROM $1::date)::bigint,
        extract(epoch FROM $2::timestamp)::bigint, extract(epoch FROM $3::timestamptz)::bigint, $4::text";
    let url = database("dates").await;
    for store in [open(&url).await, open(&pooled(&url)).await] {
        for year in [-4712, -44, 0, 4, 2032, 20_304, 262_140] {
            let date = chrono::NaiveDate::from_ymd_opt(year, 2, 29).unwrap();
            let local = date.and_time(chrono::NaiveTime::MIN);
            let utc = local.and_utc();
            let mut expected = vec![Value::from(utc.timestamp()); 3];
            expected.push(date.into());
            let mut statements = vec![Statement::new(SECONDS, (date, local, utc, date))];
            if let Ok(time) = jiff::Timestamp::from_second(utc.timestamp()) {
                let zoned = time.to_zoned_datetime(jiff::tz::TimeZone::UTC);
                statements.push(Statement::new(
                    SECONDS,
                    (zoned.date(), zoned.datetime(), zoned, date),
                ));
            }
            for statement in statements {
                let rows = store.projections().query(statement).await.unwrap();
                assert_eq!(rows[0], expected);
            }
        }
    }
}
