//! The stores behind PgBouncer in transaction mode, which `.ci/services` gives two server connections.

use std::env;

use akt::persistence::PostgresStore;
use akt::persistence::encryption::{KeyStore, PostgresKeyStore, StoredKey};
use akt::persistence::store::{
    EntityId, ProjectionChange, ProjectionWrite, SaveOutcome, Statement, Value,
};
use tokio_postgres::Client;

use crate::durable::fixtures::*;
use crate::durable::postgres::{connect, database};
use crate::durable::stores::check_conformance;

async fn pooled_database(name: &str) -> String {
    let direct = database(name).await;
    let pooler = env::var("AKT_TEST_PGBOUNCER").unwrap();
    format!("{pooler}/{}", direct.rsplit_once('/').unwrap().1)
}

/// Checks that both server connections are as new.
async fn check_sessions(url: &str) {
    const LEFTOVERS: &str = "
        SELECT name FROM pg_settings WHERE source = 'session' AND name <> 'application_name'
        UNION ALL SELECT statement FROM pg_prepared_statements
        UNION ALL SELECT mode FROM pg_locks WHERE locktype = 'advisory' AND pid = pg_backend_pid()";
    let clients: [Client; 2] = [connect(url).await, connect(url).await];
    for client in &clients {
        client.batch_execute("BEGIN").await.unwrap();
        let rows = client.query_typed(LEFTOVERS, &[]).await.unwrap();
        let leftovers: Vec<String> = rows.iter().map(|row| row.get(0)).collect();
        assert_eq!(leftovers, [""; 0]);
    }
}

#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn conforms_and_leaves_nothing_in_a_session() {
    let url = pooled_database("pooled").await;
    check_conformance(&url).await;
    let client = connect(&url).await;
    let index =
        "SELECT FROM pg_index WHERE indexrelid = to_regclass('akt_records_order') AND indisvalid";
    soon(async { while client.query_typed(index, &[]).await.unwrap().is_empty() {} }).await;
    let keys = PostgresKeyStore::connect(&url).await.unwrap();
    let key = StoredKey {
        entity: EntityId::new("a", "b"),
        revision: 1,
        wrapped: "c".into(),
    };
    keys.save(vec![key.clone()]).await.unwrap();
    assert_eq!(keys.load(vec![key.entity.clone()]).await.unwrap(), [key]);

    let node = node_at(&*url, 0).await;
    let calls = (0..200).map(|key| {
        list(&node, &key.to_string())
            .push(1)
            .idempotency_key("k")
            .into_future()
    });
    assert_eq!(join_all(calls).await, vec![Ok(1); 200]);
    node.shutdown().await;
    check_sessions(&url).await;
}

/// Returns the outcome of running `statements` as a new projection's first write.
async fn save(store: &PostgresStore, name: &str, statements: Vec<Statement>) -> SaveOutcome {
    let write = ProjectionWrite {
        name: name.to_owned(),
        kind: "kind".to_owned(),
        version: 1,
        change: ProjectionChange::Create {
            data: "".into(),
            offsets: Box::new([0; _]),
        },
        statements,
    };
    store.projections().save(write).await.unwrap()
}

#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn users_sql_works_as_in_a_session() {
    const INSERT: &str = "INSERT INTO app.t (n, mood, data) VALUES ($1, $2, $3)";
    let url = pooled_database("pooled_sql").await;
    connect(&url)
        .await
        .batch_execute("CREATE SCHEMA app")
        .await
        .unwrap();
    let store = PostgresStore::connect(&format!("{url}?schema=app"))
        .await
        .unwrap();
    let statements = vec![
        Statement::new("CREATE TYPE mood AS ENUM ('good')", ()),
        Statement::new("CREATE TABLE t (n INT, mood mood, data BYTEA)", ()),
        Statement::new(INSERT, (1, "good", &b"\0"[..])),
    ];
    assert_eq!(save(&store, "a", statements).await, SaveOutcome::Committed);
    let escaped = Statement::new("INSERT INTO t (n, data) VALUES (2, $1)", (r"\x41",));
    assert_eq!(
        save(&store, "b", vec![escaped]).await,
        SaveOutcome::Committed
    );
    for faulty in [
        Statement::new(INSERT, (3,)),
        Statement::new(INSERT, (3, "bad", "")),
    ] {
        let statements = vec![Statement::new(INSERT, (4, "good", "")), faulty];
        let outcome = save(&store, "c", statements).await;
        assert!(
            matches!(outcome, SaveOutcome::Rejected { statement: 1, .. }),
            "{outcome:?}"
        );
    }
    let select = Statement::new("SELECT data FROM t WHERE n > $1 ORDER BY n", (0,));
    let rows = store.projections().query(select).await.unwrap();
    assert_eq!(
        rows,
        [[Value::from(&b"\0"[..])], [Value::from(&br"\x41"[..])]]
    );
    check_sessions(&url).await;
}

#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn only_a_direct_connection_keeps_prepared_statements() {
    let url = database("direct").await;
    for (parameters, is_prepared) in [
        ("sslmode=disable", true),
        ("sslmode=require", true),
        ("pool_mode=transaction", false),
    ] {
        let store = PostgresStore::connect(&format!("{url}?{parameters}"))
            .await
            .unwrap();
        let select = Statement::new("SELECT count(*) > 0 FROM pg_prepared_statements", ());
        let rows = store.projections().query(select).await.unwrap();
        assert_eq!(rows, [[Value::from(is_prepared)]], "{parameters}");
    }
}
