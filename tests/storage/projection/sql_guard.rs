//! Users' SQL that would leave its transaction, on SQLite and PostgreSQL.

use akt::node::NodeError;
use akt::persistence::store::{ProjectionChange, ProjectionWrite, SaveOutcome, Statement};
use akt::persistence::{PostgresStore, SqliteStore};
use akt::projection::Value;

use crate::projection::fixtures::*;
use crate::projection::sql::postgres;

const CREATE: &str = "CREATE TABLE notes (note TEXT, \"commit\" INT)";

const REFUSED: [&str; 14] = [
    "COMMIT",
    "; /* a */ rollback -- b",
    "END",
    "ABORT",
    "BEGIN",
    "PREPARE TRANSACTION 'a'",
    "SAVEPOINT a",
    "SELECT 1; END",
    "SET search_path = elsewhere",
    "SELECT set_config('search_path', 'elsewhere', false)",
    "DEALLOCATE ALL",
    "ATTACH ':memory:' AS other",
    "SELECT 1; PRAGMA query_only = ON",
    "VACUUM",
];

/// Creates a projection in one transaction with these statements.
async fn save(store: &dyn Store, name: &str, statements: &[&'static str]) -> SaveOutcome {
    let statements = statements.iter().map(|&sql| Statement::new(sql, ()));
    let write = ProjectionWrite {
        name: name.to_owned(),
        kind: "Account".to_owned(),
        version: 1,
        change: ProjectionChange::Create {
            data: "".into(),
            offsets: Box::new([0; _]),
        },
        statements: statements.collect(),
    };
    store.projections().save(write).await.unwrap()
}

/// The last write succeeds only if no earlier one has left its record, its table or a setting behind.
async fn check_statements(store: &dyn Store, refused: &[&'static str], allowed: &[&'static str]) {
    for &sql in REFUSED.iter().chain(refused) {
        let outcome = save(store, "p", &[CREATE, sql]).await;
        let is_rejected = matches!(outcome, SaveOutcome::Rejected { statement: 1, .. });
        assert!(is_rejected, "{sql}: {outcome:?}");
        let error = store.projections().query(Statement::new(sql, ())).await;
        assert_eq!(error.unwrap_err().kind(), StoreErrorKind::Rejected, "{sql}");
    }

    let mut statements = vec![CREATE];
    statements.extend(allowed);
    statements.extend([
        "INSERT INTO notes VALUES ('; commit', 1) -- ; commit",
        "UPDATE notes SET \"commit\" = CASE WHEN TRUE THEN 2 END;",
    ]);
    assert_eq!(save(store, "p", &statements).await, SaveOutcome::Committed);
}

#[tokio::test]
async fn sql_stays_in_its_transaction_on_sqlite() {
    let folder = tempfile::tempdir().unwrap();
    let path = folder.path().join("store.db");
    let store = SqliteStore::open(path).await.unwrap();
    let refused = ["PRAGMA synchronous = OFF", "EXPLAIN PRAGMA query_only = ON"];
    let allowed = [
        "PRAGMA defer_foreign_keys = ON",
        "PRAGMA table_info(notes)",
        "CREATE TRIGGER noted AFTER INSERT ON notes BEGIN UPDATE notes SET note = 'a'; END",
    ];
    check_statements(&store, &refused, &allowed).await;
}

#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn sql_stays_in_its_transaction_on_postgres() {
    let url = format!("{}?pool_max=1", postgres("sql_guard").await);
    let store = PostgresStore::connect(&url).await.unwrap();
    let refused = ["DO $$ BEGIN COMMIT; END $$", "/* /* */ */ COMMIT"];
    let allowed = [
        "SET LOCAL work_mem = '1MB'",
        "SET CONSTRAINTS ALL DEFERRED",
        "DO $$ BEGIN NULL; BEGIN NULL; END; END $$",
        "CREATE FUNCTION one() RETURNS INT LANGUAGE SQL BEGIN ATOMIC SELECT 1; END",
    ];
    check_statements(&store, &refused, &allowed).await;
}

#[tokio::test]
async fn temporary_objects_end_with_their_transaction_on_sqlite() {
    const COPY: &str = "INSERT INTO notes SELECT 'a', 1 FROM t";
    let folder = tempfile::tempdir().unwrap();
    let store = SqliteStore::open(folder.path().join("store.db"))
        .await
        .unwrap();
    assert_eq!(save(&store, "p", &[CREATE]).await, SaveOutcome::Committed);
    let cases: [&[&str]; _] = [
        &["CREATE TEMP TABLE t AS SELECT 1", COPY],
        &["CREATE TABLE \"temp\".t AS SELECT 1", COPY],
        &["CREATE TEMP VIEW t AS SELECT 1", COPY],
        &["CREATE TEMP TABLE akt_projections (name TEXT)"],
        &["CREATE TEMP TRIGGER t BEFORE INSERT ON akt_offsets BEGIN SELECT RAISE(FAIL, 'no'); END"],
        &[
            "CREATE TEMP TABLE t (id INTEGER PRIMARY KEY AUTOINCREMENT)",
            "CREATE TEMP TABLE \"a \"\"child\" (id INT UNIQUE REFERENCES t)",
            "INSERT INTO t VALUES (1)",
            "INSERT INTO \"a \"\"child\" VALUES (1)",
            COPY,
        ],
    ];
    for statements in cases {
        for round in 0..2 {
            let outcome = save(&store, &format!("{round} {statements:?}"), statements).await;
            assert_eq!(outcome, SaveOutcome::Committed, "{statements:?}");
        }
    }

    let copies = cases.iter().filter(|case| case.contains(&COPY)).count();
    let notes = select(&store, "SELECT count(*) FROM notes").await;
    assert_eq!(notes, [[Value::from(2 * copies)]]);
}

/// Changes of a PostgreSQL session that the check of the text does not see.
const HIDDEN: [&str; 13] = [
    "DO $$ BEGIN SET work_mem = '77MB'; END $$",
    "DO $$ BEGIN SET search_path = elsewhere; END $$",
    "DO $$ BEGIN SET statement_timeout = 0; END $$",
    "DO $$ BEGIN SET synchronous_commit = off; END $$",
    "DO $$ BEGIN SET application_name = other; END $$",
    "DO $$ BEGIN PERFORM set_config('app.tenant', 'a', false); END $$",
    "DO $$ BEGIN RESET ALL; END $$",
    "DO $$ BEGIN SET ROLE pg_monitor; END $$",
    "DO $$ BEGIN SET SESSION AUTHORIZATION pg_monitor; END $$",
    "DO $$ BEGIN PERFORM pg_advisory_lock(1); END $$",
    "DO $$ BEGIN LISTEN a; END $$",
    "DO $$ BEGIN EXECUTE 'DECLARE a CURSOR WITH HOLD FOR SELECT 1'; END $$",
    "CREATE TEMP TABLE akt_projections (name TEXT)",
];

const SESSION: &str = "
    SELECT current_user::text, session_user::text, coalesce(current_setting('app.tenant', true), ''),
        (SELECT string_agg(current_setting(name), ' ') FROM unnest(ARRAY[
            'akt.schema', 'application_name', 'default_transaction_isolation', 'search_path',
            'statement_timeout', 'synchronous_commit', 'tcp_user_timeout', 'work_mem'
        ]) name),
        (SELECT count(*) FROM pg_class WHERE relnamespace = pg_my_temp_schema()),
        (SELECT count(*) FROM pg_locks WHERE locktype = 'advisory' AND pid = pg_backend_pid()),
        (SELECT count(*) FROM pg_listening_channels()),
        (SELECT count(*) FROM pg_cursors WHERE is_holdable)";

/// A table whose deferred trigger reads one setting and makes another.
const WITH_TRIGGER: [&str; 4] = [
    "CREATE TABLE ids (id INT UNIQUE DEFERRABLE INITIALLY DEFERRED)",
    "CREATE TABLE seen (tenant TEXT, lsn PG_LSN)",
    "CREATE FUNCTION note() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN
        INSERT INTO seen VALUES (current_setting('app.tenant'), pg_current_wal_insert_lsn());
        SET work_mem = '77MB';
        RETURN NULL;
    END $$",
    "CREATE CONSTRAINT TRIGGER note AFTER INSERT ON ids INITIALLY DEFERRED
        FOR EACH ROW WHEN (NEW.id = 2) EXECUTE FUNCTION note()",
];

async fn select(store: &dyn Store, sql: &'static str) -> Vec<Vec<Value>> {
    let rows = store.projections().query(Statement::new(sql, ())).await;
    rows.unwrap()
}

/// Returns a store that keeps its only connection.
async fn with_one_connection(url: &str) -> PostgresStore {
    let url = format!("{url}?pool_max=1&pool_idle_timeout=0&application_name=kept");
    PostgresStore::connect(&url).await.unwrap()
}

async fn check_session(store: &dyn Store) {
    const DUPLICATES: &str = "INSERT INTO ids VALUES (1), (1)";
    let before = select(store, SESSION).await;
    let created = save(store, "setup", &WITH_TRIGGER).await;
    assert_eq!(created, SaveOutcome::Committed);

    for sql in HIDDEN {
        for (statements, rejected_at) in [
            (vec![sql], None),
            (vec![sql, "SELECT 1 / 0"], Some(1)),
            (vec![DUPLICATES, sql], Some(2)),
        ] {
            let name = statements.concat();
            let rejected = match save(store, &name, &statements).await {
                SaveOutcome::Committed => None,
                SaveOutcome::Rejected { statement, .. } => Some(statement),
                SaveOutcome::Conflict => panic!("{name}: a conflict"),
            };
            assert_eq!(rejected, rejected_at, "{name}");
            assert_eq!(select(store, SESSION).await, before, "{name}");
        }
        let queried = store.projections().query(Statement::new(sql, ())).await;
        assert_eq!(queried.is_ok(), sql.starts_with("DO"), "{sql}");
        assert_eq!(select(store, SESSION).await, before, "{sql}");
    }

    // The transaction's own statements and triggers see its changes, but its commit does not.
    let statements = [
        "SET LOCAL app.tenant = 'a'",
        "SET LOCAL synchronous_commit = off",
        "CREATE TEMP TABLE scratch AS SELECT 2 AS id",
        "INSERT INTO ids SELECT id FROM scratch",
    ];
    assert_eq!(save(store, "p", &statements).await, SaveOutcome::Committed);
    let seen = "SELECT tenant, lsn < pg_current_wal_flush_lsn() FROM seen";
    let expected = [[Value::from("a"), Value::from(true)]];
    assert_eq!(select(store, seen).await, expected);
    assert_eq!(select(store, SESSION).await, before);
    let name = select(store, "SELECT current_setting('application_name')").await;
    assert_eq!(name, [[Value::from("kept")]]);
}

#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn session_is_restored_on_postgres() {
    const PROCESS: &str = "SELECT pg_backend_pid()";
    let store = with_one_connection(&postgres("session").await).await;
    let process = select(&store, PROCESS).await;
    check_session(&store).await;
    assert_eq!(select(&store, PROCESS).await, process);
}

#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn session_is_restored_behind_a_pooler() {
    let direct = postgres("pooled_session").await;
    let pooler = std::env::var("AKT_TEST_PGBOUNCER").unwrap();
    let url = format!("{pooler}/{}", direct.rsplit_once('/').unwrap().1);
    check_session(&with_one_connection(&url).await).await;
}

#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn prepared_statements_of_a_function_lose_no_event() {
    let preparing = Projection::sql("p", accounts(), |event, sql| {
        sql.execute("INSERT INTO notes VALUES ('a', $1)", (amount(&event),));
        match amount(&event) {
            1 | 2 => sql.execute("DO $$ BEGIN EXECUTE 'PREPARE a AS SELECT 1'; END $$", ()),
            _ => sql.execute("DO $$ BEGIN EXECUTE 'DEALLOCATE ALL'; END $$", ()),
        }
        Ok(())
    });
    let url = format!("{}?pool_max=1", postgres("prepared").await);
    let (node, projection) = start(url, preparing.setup_sql([CREATE])).await;
    for amount in 1..=4 {
        deposit(&node, "a", [amount]).await;
        caught_up(&projection).await;
    }
    let projections = node.projections();
    let sum = projections.query("SELECT sum(\"commit\") FROM notes", ());
    assert_eq!(sum.await.unwrap()[0][0].as_i64(), Some(1 + 2 + 3 + 4));
    node.shutdown().await;
}

#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn settings_of_a_setup_do_not_move_its_manifest() {
    for (index, setting) in [
        "SET LOCAL search_path = reports",
        "SET LOCAL ROLE pg_monitor",
    ]
    .into_iter()
    .enumerate()
    {
        let projection = Projection::sql("p", accounts(), |_, _| Ok(()));
        let setup = [
            "CREATE SCHEMA reports",
            "CREATE TABLE reports.notes (note TEXT)",
            setting,
        ];
        let projection = projection.setup_sql(setup).tables(["reports.notes"]);
        let (node, projection) =
            start(postgres(&format!("manifest_{index}")).await, projection).await;
        caught_up(&projection).await;
        let projections = node.projections();
        let names = projections.query("SELECT max(table_name) FROM akt_projection_tables", ());
        assert_eq!(
            names.await.unwrap(),
            [[Value::from("reports.notes")]],
            "{setting}"
        );
        node.shutdown().await;
    }
}

#[tokio::test]
async fn event_that_commits_fails_without_an_effect() {
    let committing = Projection::sql("p", accounts(), |event, sql| {
        sql.execute("INSERT INTO notes VALUES ('a', $1)", (amount(&event),));
        if amount(&event) == 2 {
            sql.execute("COMMIT", ());
        }
        Ok(())
    });
    let (_folder, url) = sqlite();
    let (node, projection) = start(url, committing.setup_sql([CREATE])).await;
    deposit(&node, "a", [1, 2, 3]).await;
    let failing = status(&projection, |status| status.failing_slices == 1).await;
    assert!(last_error(&failing).contains("`COMMIT` is not allowed"));

    projection.skip().await.unwrap();
    caught_up(&projection).await;
    let projections = node.projections();
    let sum = projections.query("SELECT sum(\"commit\") FROM notes", ());
    assert_eq!(sum.await.unwrap()[0][0].as_i64(), Some(1 + 3));
    node.shutdown().await;
}

#[tokio::test]
async fn setup_that_commits_is_refused_at_the_start() {
    let (_folder, url) = sqlite();
    let projection = balances().setup_sql([CREATE, "COMMIT"]);
    let Err(NodeError::Store(error)) = builder(url).projection(projection).start().await else {
        panic!("the start was not refused");
    };
    assert_eq!(error.kind(), StoreErrorKind::Rejected);
}
