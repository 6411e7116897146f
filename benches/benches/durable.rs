//! Durable grains beside plain database clients, with a sync on every commit.
//!
//! Runs on SQLite, and on PostgreSQL too under `.ci/services`. Prints the median of five
//! interleaved rounds.
#![allow(
    clippy::disallowed_methods,
    clippy::print_stdout,
    clippy::unwrap_used,
    clippy::indexing_slicing,
    unreachable_pub,
    reason = "a benchmark uses tokio directly and prints"
)]

use std::sync::Arc;
use std::sync::atomic::{AtomicI64, Ordering};
use std::time::{Duration, Instant};

use akt::Node;
use akt::node::NodeBuilder;
use akt::persistence::encryption::{
    Encryption, KeyStore, MasterKey, PostgresKeyStore, SqliteKeyStore,
};
use akt::prelude::*;
use tokio::sync::Mutex;
use tokio::task::JoinSet;

const GRAINS: i64 = 1000;
const CALLERS: i64 = 256;
const DATA: &[u8] = &[7; 200];
const PERIOD: Duration = Duration::from_secs(1);
const TABLE: &str =
    "CREATE TABLE plain (key BIGINT, number BIGINT, data BYTEA, PRIMARY KEY (key, number))";

#[grain(key = i64, name = "akt-benches.Register", durable)]
#[derive(Default)]
struct Register {
    data: Vec<u8>,
    /// A handler that leaves its state unchanged writes nothing.
    writes: u64,
}

#[handlers]
impl Register {
    #[handler]
    pub fn write(&mut self, data: Vec<u8>) {
        self.data = data;
        self.writes += 1;
    }
}

#[grain(key = i64, name = "akt-benches.Journaled", durable(events = Vec<u8>))]
#[derive(Default)]
struct Journaled(Vec<u8>);

#[handlers]
impl Journaled {
    #[handler]
    pub fn write(&self, data: Vec<u8>, ctx: &mut Ctx<Self>) {
        ctx.emit(data);
    }

    #[handler]
    pub fn stop(&self, ctx: &mut Ctx) {
        ctx.stop();
    }

    #[on(event)]
    fn apply(&mut self, data: Vec<u8>) {
        self.0 = data;
    }
}

/// A plain client. SQLite gets one connection, because more would only contend for its lock.
enum Plain {
    Sqlite(Arc<Mutex<rusqlite::Connection>>),
    Postgres(deadpool_postgres::Pool),
}

/// Reserves `count` row numbers.
fn numbers(count: i64) -> std::ops::Range<i64> {
    static NEXT: AtomicI64 = AtomicI64::new(0);
    let first = NEXT.fetch_add(count, Ordering::Relaxed);
    first..first + count
}

impl Plain {
    /// Inserts `count` rows in one transaction.
    async fn insert(&self, count: i64) {
        let numbers: Vec<_> = numbers(count).collect();
        let keys: Vec<_> = numbers.iter().map(|number| number % GRAINS).collect();
        match self {
            Self::Sqlite(connection) => {
                let mut connection = Arc::clone(connection).lock_owned().await;
                let insert = move || {
                    let transaction = connection.transaction()?;
                    let mut insert =
                        transaction.prepare_cached("INSERT INTO plain VALUES (?, ?, ?)")?;
                    for (key, number) in keys.into_iter().zip(numbers) {
                        insert.execute((key, number, DATA))?;
                    }
                    drop(insert);
                    transaction.commit()
                };
                tokio::task::spawn_blocking(insert).await.unwrap().unwrap();
            }
            Self::Postgres(pool) if count == 1 => {
                let client = pool.get().await.unwrap();
                let insert = client
                    .prepare_cached("INSERT INTO plain VALUES ($1, $2, $3)")
                    .await
                    .unwrap();
                client
                    .execute(&insert, &[&keys[0], &numbers[0], &DATA])
                    .await
                    .unwrap();
            }
            Self::Postgres(pool) => {
                let sql =
                    "INSERT INTO plain SELECT * FROM unnest($1::int8[], $2::int8[], $3::bytea[])";
                let client = pool.get().await.unwrap();
                let insert = client.prepare_cached(sql).await.unwrap();
                client
                    .execute(&insert, &[&keys, &numbers, &vec![DATA; keys.len()]])
                    .await
                    .unwrap();
            }
        }
    }
}

/// Returns the calls per second of `callers` tasks that each make one call at a time.
async fn rate<F: Future + Send>(callers: i64, call: impl Fn() -> F + Copy + Send + 'static) -> f64 {
    let began = Instant::now();
    let tasks = (0..callers).map(|_| async move {
        let mut calls = 0.0;
        while began.elapsed() < PERIOD {
            call().await;
            calls += 1.0;
        }
        calls
    });
    JoinSet::from_iter(tasks)
        .join_all()
        .await
        .iter()
        .sum::<f64>()
        / began.elapsed().as_secs_f64()
}

fn builder(url: String) -> NodeBuilder {
    Node::builder("bench")
        .read_env(false)
        .handle_signals(false)
        .store(url)
        .grain::<Register>()
        .grain::<Journaled>()
}

fn encrypted(url: String, keys: impl KeyStore) -> NodeBuilder {
    builder(url).encryption(Encryption::new(MasterKey::new([7; 32]), keys))
}

async fn write_state(node: &Node) {
    let grain = node.grain::<Register>(numbers(1).start % GRAINS);
    grain.write(DATA.into()).await.unwrap();
}

/// The key sorts at a random place, as a UUID does.
async fn write_keyed_state(node: &Node) {
    let number = numbers(1).start;
    let key = format!("{:032x}", number.wrapping_mul(0x1e37_79b9_7f4a_7c15));
    let grain = node.grain::<Register>(number % GRAINS);
    let write = grain.write(DATA.into()).idempotency_key(key);
    write.await.unwrap();
}

async fn write_event(node: &Node) {
    let grain = node.grain::<Journaled>(numbers(1).start % GRAINS);
    grain.write(DATA.into()).await.unwrap();
}

/// Starts a node, and stores the events of the grains whose recovery is measured.
async fn start(builder: NodeBuilder) -> &'static Node {
    let node = builder.start().await.unwrap();
    for events in [10_050, 100_050] {
        let grain = node.grain::<Journaled>(events);
        (0..events).for_each(|_| grain.write(DATA.into()).tell().unwrap());
        grain.stop().await.unwrap();
    }
    Box::leak(Box::new(node))
}

/// The encrypted node has its own database.
async fn compare(name: &str, node: NodeBuilder, encrypted: NodeBuilder, plain: Plain) {
    let node = start(node).await;
    let encrypted = start(encrypted).await;
    let plain = &*Box::leak(Box::new(plain));
    let state = move || write_state(node);
    let keyed = move || write_keyed_state(node);
    let event = move || write_event(node);
    let recover =
        move |events: i64| async move { node.grain::<Journaled>(events).stop().await.unwrap() };
    let mut rounds = Vec::new();
    for _ in 0..5 {
        rounds.push([
            (
                "writes/s, one transaction each",
                rate(CALLERS, || plain.insert(1)).await,
            ),
            (
                "writes/s, raw batches of 256",
                rate(1, || plain.insert(CALLERS)).await * CALLERS as f64,
            ),
            ("writes/s, durable state", rate(CALLERS, state).await),
            ("writes/s, durable state, keyed", rate(CALLERS, keyed).await),
            (
                "writes/s, durable state, encrypted",
                rate(CALLERS, move || write_state(encrypted)).await,
            ),
            ("writes/s, events", rate(CALLERS, event).await),
            (
                "writes/s, events, encrypted",
                rate(CALLERS, move || write_event(encrypted)).await,
            ),
            (
                "µs, one raw commit",
                1e6 / rate(1, || plain.insert(1)).await,
            ),
            ("µs, one caller, durable state", 1e6 / rate(1, state).await),
            ("µs, one caller, events", 1e6 / rate(1, event).await),
            (
                "µs, recovery after 10,050 events",
                1e6 / rate(1, move || recover(10_050)).await,
            ),
            (
                "µs, recovery after 100,050 events",
                1e6 / rate(1, move || recover(100_050)).await,
            ),
        ]);
    }
    node.shutdown().await;
    encrypted.shutdown().await;
    println!("{name}");
    for (row, (name, _)) in rounds[0].iter().enumerate() {
        let mut values: Vec<_> = rounds.iter().map(|round| round[row].1).collect();
        values.sort_by(f64::total_cmp);
        println!("{:9.0} {name}", values[2]);
    }
}

#[tokio::main(worker_threads = 2)]
async fn main() {
    let folder = tempfile::tempdir_in(env!("CARGO_TARGET_TMPDIR")).unwrap();
    let connection = rusqlite::Connection::open(folder.path().join("plain.db")).unwrap();
    let settings = "PRAGMA journal_mode = WAL; PRAGMA synchronous = FULL; PRAGMA fullfsync = ON;
                    PRAGMA cache_size = -32768; PRAGMA wal_autocheckpoint = 8192";
    connection
        .execute_batch(&format!("{settings}; {TABLE}"))
        .unwrap();
    let url = |name| format!("sqlite:{}/{name}.db", folder.path().display());
    let keys = SqliteKeyStore::open(folder.path().join("keys.db")).await;
    compare(
        "SQLite",
        builder(url("akt")),
        encrypted(url("encrypted"), keys.unwrap()),
        Plain::Sqlite(Arc::new(Mutex::new(connection))),
    )
    .await;

    if let Ok(url) = std::env::var("AKT_TEST_POSTGRES") {
        let other = format!(
            "{}/encrypted?sslmode=disable",
            url.rsplit_once('/').unwrap().0
        );
        let url = url + "?sslmode=disable";
        let manager = deadpool_postgres::Manager::new(url.parse().unwrap(), tokio_postgres::NoTls);
        let pool = deadpool_postgres::Pool::builder(manager)
            .max_size(16)
            .queue_mode(deadpool_postgres::QueueMode::Lifo)
            .build()
            .unwrap();
        for sql in [TABLE, "CREATE DATABASE encrypted"] {
            pool.get().await.unwrap().batch_execute(sql).await.unwrap();
        }
        let keys = PostgresKeyStore::connect(&other).await.unwrap();
        let encrypted = encrypted(other, keys);
        compare("PostgreSQL", builder(url), encrypted, Plain::Postgres(pool)).await;
    }
}
