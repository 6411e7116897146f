//! A read keeps to its own index, whatever the tables held when they were analyzed.

use akt::persistence::PostgresStore;
use akt::persistence::store::{EntityId, InspectableStore, PollRead, PollResult, RecordId, Store};
use bytes::Bytes;
use tokio_postgres::Client;

use crate::durable::postgres::{connect, database};

const TABLES: [&str; 4] = ["akt_entities", "akt_records", "akt_events", "akt_slices"];

/// The rows that no read concerns. Each full index then has more than 100 pages.
const BYSTANDERS: u32 = 20_000;
const MOST_BUFFERS: f64 = 40.0;

/// The rows of other kinds at the time when the plans are made.
#[derive(Debug)]
struct Past {
    deleted: u32,
    analyzed: u32,
    added: u32,
    /// The percentage of the rows that are in the partial indexes.
    marked: u32,
}

impl Past {
    fn insert(&self, first: u32, rows: u32) -> String {
        let numbers = format!("generate_series({first}, {first} + {rows} - 1) n");
        let is_marked = format!("n % 100 < {}", self.marked);
        format!(
            "INSERT INTO akt_records (kind, key, name, due, data)
            SELECT 'K1', int8send(0), int8send(n), CASE WHEN {is_marked} THEN n END, '' FROM {numbers};
            INSERT INTO akt_events SELECT 'K1', int8send(0), n, 0, n, 0, '', {is_marked} FROM {numbers};"
        )
    }

    async fn create(&self, client: &Client) {
        let tables = TABLES.join(", ");
        for sql in [
            format!("TRUNCATE {tables}"),
            self.insert(1, self.deleted),
            "DELETE FROM akt_records; DELETE FROM akt_events".to_owned(),
            self.insert(1, self.analyzed),
            format!("ANALYZE {tables}"),
            self.insert(10_000, self.added),
        ] {
            client.batch_execute(&sql).await.unwrap();
        }
    }
}

/// Runs each read that has a choice of indexes. The events of `b` and its records are the bystanders.
async fn read(store: &PostgresStore) {
    let entity = EntityId::new("Cart", "b");
    assert!(store.due(&entity, 1, 10).await.unwrap().is_empty());
    let first = RecordId {
        entity,
        name: Bytes::new(),
    };
    assert!(store.scheduled(&first, 10).await.unwrap().is_empty());

    let poll = store.poll(vec![PollRead::ExpiredEvents("Cart".to_owned())]);
    assert_eq!(poll.await.unwrap(), [PollResult::ExpiredEvents(false)]);
    let projections = store.projections();
    assert_eq!(projections.purge("Cart", &[], 10).await.unwrap(), 0);
    projections.histories("Cart", b"", 10).await.unwrap();
}

/// Returns the statement that has read the most buffers for each call, and that number.
async fn most_buffers(client: &Client) -> (String, f64) {
    let sql =
        "SELECT query, (shared_blks_hit + shared_blks_read)::float8 / calls FROM pg_stat_statements
        WHERE dbid = (SELECT oid FROM pg_database WHERE datname = current_database())
        AND query NOT LIKE '%pg_stat_statements%' AND calls > 0 ORDER BY 2 DESC LIMIT 1";
    let worst = client.query_one(sql, &[]).await.unwrap();
    (worst.get(0), worst.get(1))
}

#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn reads_skip_the_rows_that_were_added_after_their_plans() {
    let url = database("kept_plans").await;
    // One connection makes all plans, and keeps them.
    let store = PostgresStore::connect(&format!("{url}?pool_readers=1&pool_idle_timeout=0")).await;
    let store = store.unwrap();
    let client = connect(&url).await;
    let run = async |sql: &str| client.batch_execute(sql).await.unwrap();
    run("CREATE EXTENSION pg_stat_statements").await;
    for table in TABLES {
        run(&format!(
            "ALTER TABLE {table} SET (autovacuum_enabled = off)"
        ))
        .await;
    }
    let grow = format!(
        "INSERT INTO akt_entities (kind, key, last_event) VALUES ('Cart', 'a', 2);
        INSERT INTO akt_slices VALUES ('Cart', 0, {BYSTANDERS});
        INSERT INTO akt_records (kind, key, name, data)
        SELECT 'Cart', 'b', int8send(n), '' FROM generate_series(1, {BYSTANDERS}) n;
        INSERT INTO akt_events SELECT 'Cart', 'b', n, 0, n, 0, '' FROM generate_series(1, {BYSTANDERS}) n;
        SELECT pg_stat_statements_reset(0, oid, 0) FROM pg_database WHERE datname = current_database()"
    );

    for (deleted, analyzed, added, marked) in [
        (0, 0, 0, 0),
        (0, 1, 700, 100),
        (0, 30, 700, 100),
        (1000, 100, 700, 100),
    ] {
        let past = Past {
            deleted,
            analyzed,
            added,
            marked,
        };
        past.create(&client).await;
        read(&store).await;
        run(&grow).await;
        read(&store).await;
        let (query, buffers) = most_buffers(&client).await;
        assert!(buffers <= MOST_BUFFERS, "{buffers} after {past:?}: {query}");
    }
}
