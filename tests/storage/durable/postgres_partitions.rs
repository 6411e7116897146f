//! Partitions repeat the `ctid` of each other's rows, so a statement must not match by it alone.

use akt::persistence::PostgresStore;
use akt::persistence::store::conformance;
use tokio_postgres::Client;

use crate::durable::postgres::{connect, database};

/// Each table whose rows are changed by position, its partition key, the bystanders' value of that,
/// and their row number `n`. The rows are as small as possible, so that they have every `ctid` of
/// their pages.
const TABLES: [(&str, &str, &str, &str); 4] = [
    ("akt_entities", "kind", "'~'", "'~', int4send(n)"),
    (
        "akt_events",
        "kind",
        "'~'",
        "'~', int4send(n), 1, 0, n, 0, ''",
    ),
    (
        "akt_records",
        "kind",
        "'~'",
        "'~', int4send(n), '', NULL, NULL, ''",
    ),
    ("akt_index_values", "index_id", "0", "0, int4send(n), 0"),
];

/// Creates the tables of a store, including those of indexes.
async fn create_tables(url: &str) -> Client {
    PostgresStore::connect(url).await.unwrap();
    let client = connect(url).await;
    let indexes = include_str!("../../../akt/src/persistence/backends/postgres/secondary.sql");
    client.batch_execute(indexes).await.unwrap();
    client
}

/// Returns a digest of the bystanders in each table.
async fn bystanders(client: &Client) -> Vec<(&'static str, String)> {
    let mut digests = Vec::new();
    for (table, ..) in TABLES {
        let select = format!(
            "SELECT count(*) || ' ' || md5(string_agg(b::text, '' ORDER BY key)) FROM {table}_bystanders b"
        );
        digests.push((table, client.query_one(&select, &[]).await.unwrap().get(0)));
    }
    digests
}

#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn statements_change_only_their_own_partition() {
    let url = database("partitions").await;
    let client = create_tables(&url).await;
    for (table, key, value, _) in TABLES {
        let partition = format!(
            "ALTER TABLE {table} RENAME TO old;
            CREATE TABLE {table} (LIKE old INCLUDING ALL) PARTITION BY LIST ({key});
            CREATE TABLE {table}_bystanders PARTITION OF {table} FOR VALUES IN ({value});
            CREATE TABLE {table}_others PARTITION OF {table} DEFAULT;
            INSERT INTO {table} SELECT * FROM old; DROP TABLE old CASCADE"
        );
        client.batch_execute(&partition).await.unwrap();
    }

    // This restores the triggers of indexes, which also empties their table.
    let store = PostgresStore::connect(&url).await.unwrap();
    let other = PostgresStore::connect(&url).await.unwrap();
    for (table, _, _, row) in TABLES {
        let fill = format!("INSERT INTO {table} SELECT {row} FROM generate_series(1, 5000) n");
        client.batch_execute(&fill).await.unwrap();
    }

    let before = bystanders(&client).await;
    conformance::check(&store, &other).await.unwrap();
    assert_eq!(bystanders(&client).await, before);
}
