//! Users' SQL that would leave its transaction, on SQLite and PostgreSQL.

use akt::node::NodeError;
use akt::persistence::store::{ProjectionChange, ProjectionWrite, SaveOutcome, Statement};
use akt::persistence::{PostgresStore, SqliteStore};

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
async fn save(store: &dyn Store, statements: &[&'static str]) -> SaveOutcome {
    let statements = statements.iter().map(|&sql| Statement::new(sql, ()));
    let write = ProjectionWrite {
        name: "p".to_owned(),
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
        let outcome = save(store, &[CREATE, sql]).await;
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
    assert_eq!(save(store, &statements).await, SaveOutcome::Committed);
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

    let query = |sql: &'static str| store.projections().query(Statement::new(sql, ()));
    let before = query("SHOW work_mem").await.unwrap();
    let hidden = "DO $$ BEGIN SET work_mem = '77MB'; END $$";
    query(hidden).await.unwrap();
    assert_eq!(query("SHOW work_mem").await.unwrap(), before);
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
