//! Collections and indexes: a long log beside a short one, writes beside events, and lookups beside a
//! plain database client.
//!
//! Runs on SQLite, and on PostgreSQL too under `.ci/services`. Arguments select stores and parts by
//! name, as in `sqlite rates`.
#![allow(
    clippy::disallowed_methods,
    clippy::print_stdout,
    clippy::unwrap_used,
    unreachable_pub,
    reason = "a benchmark uses tokio directly and prints"
)]

use std::path::PathBuf;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};

use akt::Node;
use akt::grain::GrainKind;
use akt::node::NodeBuilder;
use akt::persistence::DurableLog;
use akt::prelude::*;
use akt_benches::{median, resident_bytes, selected};
use tokio::task::JoinSet;

const SMALL: u64 = 1000;
const LARGE: u64 = 1_000_000;
const PAGE: u16 = 1000;
const GRAINS: u64 = 1000;
const CALLERS: u64 = 256;
const DATA: &[u8] = &[7; 200];
const PERIOD: Duration = Duration::from_secs(1);

#[grain(key = u64, name = "akt-benches.Room", durable)]
#[derive(Default)]
struct Room {
    posts: DurableLog<Vec<u8>>,
}

#[handlers]
impl Room {
    #[handler]
    pub fn append(&mut self, data: Vec<u8>) {
        self.posts.push(data);
    }

    #[handler]
    pub fn append_page(&mut self) {
        for _ in 0..PAGE {
            self.posts.push(DATA.into());
        }
    }

    #[handler]
    pub fn count(&self) -> u64 {
        self.posts.len()
    }

    #[handler]
    pub async fn read_before(&self, end: u64, limit: u16) {
        let posts = self.posts.range_rev(..end, limit.into()).await;
        assert_eq!(posts.len(), usize::from(limit));
    }

    #[handler]
    pub fn deactivate(&self, ctx: &mut Ctx) {
        ctx.stop();
    }
}

#[grain(key = u64, name = "akt-benches.Journaled", durable(events = Vec<u8>))]
#[derive(Default)]
struct Journaled(Vec<u8>);

#[handlers]
impl Journaled {
    #[handler]
    pub fn write(&self, data: Vec<u8>, ctx: &mut Ctx<Self>) {
        ctx.emit(data);
    }

    #[on(event)]
    fn apply(&mut self, data: Vec<u8>) {
        self.0 = data;
    }
}

#[grain(key = u64, name = "akt-benches.Customer", durable)]
#[derive(Default)]
struct Customer {
    #[index]
    email: Option<String>,
    data: Vec<u8>,
}

#[handlers]
impl Customer {
    #[handler]
    pub fn write(&mut self, email: String, data: Vec<u8>) {
        self.email = Some(email);
        self.data = data;
    }
}

#[grain(key = u64, name = "akt-benches.Login", durable)]
#[derive(Default)]
struct Login {
    #[index(unique)]
    email: Option<String>,
    data: Vec<u8>,
}

#[handlers]
impl Login {
    #[handler]
    pub fn write(&mut self, email: String, data: Vec<u8>) {
        self.email = Some(email);
        self.data = data;
    }
}

fn email(number: u64) -> String {
    format!("{}@example.com", LARGE + number)
}

/// Maps different numbers to different, scattered ones.
fn scatter(number: u64) -> u64 {
    number.wrapping_mul(0x9e37_79b9) % (1 << 32)
}

async fn connect(url: &str) -> tokio_postgres::Client {
    let (client, connection) = tokio_postgres::connect(url, tokio_postgres::NoTls)
        .await
        .unwrap();
    tokio::spawn(connection);
    client
}

enum Database {
    Sqlite(PathBuf),
    Postgres(String),
}

impl Database {
    /// Returns a node with a new store, so that no workload pays for another's rows or indexes.
    async fn node(&self, name: &str) -> NodeBuilder {
        let url = match self {
            Self::Sqlite(folder) => format!("sqlite:{}/{name}.db", folder.display()),
            Self::Postgres(url) => {
                let schema = format!("collections_{name}");
                self.on_server(&format!("CREATE SCHEMA {schema}")).await;
                format!("{url}&schema={schema}")
            }
        };
        Node::builder("bench")
            .read_env(false)
            .handle_signals(false)
            .store(url)
    }

    /// Stops a node and deletes its store, which PostgreSQL would vacuum during later measurements.
    async fn remove(&self, name: &str, node: &Node) {
        node.shutdown().await;
        self.on_server(&format!("DROP SCHEMA collections_{name} CASCADE"))
            .await;
    }

    async fn on_server(&self, sql: &str) {
        if let Self::Postgres(url) = self {
            connect(url).await.batch_execute(sql).await.unwrap();
        }
    }
}

/// Adds the call's duration in microseconds to `samples`.
async fn timed<F: IntoFuture>(samples: &mut Vec<f64>, call: impl FnOnce() -> F) -> F::Output {
    let began = Instant::now();
    let output = call().await;
    samples.push(began.elapsed().as_secs_f64() * 1e6);
    output
}

fn heading(title: &str, baseline: &str, measured: &str) {
    println!("{title:44}{baseline:>12}{measured:>12}   ratio");
}

fn report(name: &str, baseline: &[f64], measured: &[f64]) {
    let baseline = median(baseline);
    let measured = median(measured);
    let ratio = measured / baseline;
    println!("  {name:42}{baseline:12.1}{measured:12.1}{ratio:8.2}");
}

#[derive(Default)]
struct Latencies {
    activation: Vec<f64>,
    read: Vec<f64>,
    append: Vec<f64>,
}

impl Latencies {
    async fn sample(&mut self, room: &RoomRef) {
        room.deactivate().await.unwrap();
        // Keeps the end of the previous activation out of the measurement.
        tokio::time::sleep(Duration::from_millis(1)).await;
        let end = timed(&mut self.activation, || room.count()).await.unwrap();
        timed(&mut self.read, || room.read_before(end, 50))
            .await
            .unwrap();
        timed(&mut self.append, || room.append(DATA.into()))
            .await
            .unwrap();
    }
}

/// Writes and reads a whole log in one activation, and returns the peak resident memory in MB.
async fn fill(room: &RoomRef, entries: u64) -> f64 {
    let pages = entries / u64::from(PAGE);
    let mut peak = 0;
    for _ in 0..pages {
        room.append_page().await.unwrap();
        peak = resident_bytes().max(peak);
    }
    for page in 1..=pages {
        room.read_before(page * u64::from(PAGE), PAGE)
            .await
            .unwrap();
        peak = resident_bytes().max(peak);
    }
    peak as f64 / 1e6
}

async fn sizes(database: &Database) {
    let small_node = database.node("small").await.grain::<Room>();
    let small_node = small_node.start().await.unwrap();
    let large_node = database.node("large").await.grain::<Room>();
    let large_node = large_node.start().await.unwrap();
    let small_room = small_node.grain::<Room>(0);
    let large_room = large_node.grain::<Room>(0);
    let small_memory = fill(&small_room, SMALL).await;
    let large_memory = fill(&large_room, LARGE).await;
    let mut small = Latencies::default();
    let mut large = Latencies::default();
    for _ in 0..301 {
        small.sample(&small_room).await;
        large.sample(&large_room).await;
    }
    heading("Entries in the log", "1,000", "1,000,000");
    report("append, µs", &small.append, &large.append);
    report("activation, µs", &small.activation, &large.activation);
    report("last 50 entries, µs", &small.read, &large.read);
    report("peak resident memory, MB", &[small_memory], &[large_memory]);
    database.remove("small", &small_node).await;
    database.remove("large", &large_node).await;
}

async fn write(node: &Node, workload: &str) {
    static NEXT: AtomicU64 = AtomicU64::new(0);
    let number = NEXT.fetch_add(1, Ordering::Relaxed);
    let key = number % GRAINS;
    let data = DATA.to_vec();
    let value = || email(scatter(number));
    let result = match workload {
        "events" => node.grain::<Journaled>(key).write(data).await,
        "appends" => node.grain::<Room>(key).append(data).await,
        "indexed" => node.grain::<Customer>(key).write(value(), data).await,
        _ => node.grain::<Login>(key).write(value(), data).await,
    };
    result.unwrap();
}

struct Workload {
    name: &'static str,
    node: Node,
    rates: Vec<f64>,
}

impl Workload {
    async fn start(
        database: &Database,
        name: &'static str,
        register: fn(NodeBuilder) -> NodeBuilder,
    ) -> Self {
        let node = register(database.node(name).await).start().await.unwrap();
        Self {
            name,
            node,
            rates: Vec::new(),
        }
    }

    async fn run_round(&mut self) {
        let began = Instant::now();
        let mut callers = JoinSet::new();
        for _ in 0..CALLERS {
            let node = self.node.clone();
            let name = self.name;
            callers.spawn(async move {
                let mut calls = 0.0_f64;
                while began.elapsed() < PERIOD {
                    write(&node, name).await;
                    calls += 1.0;
                }
                calls
            });
        }
        let calls: f64 = callers.join_all().await.iter().sum();
        self.rates.push(calls / began.elapsed().as_secs_f64());
    }
}

async fn rates(database: &Database) {
    let mut events = Workload::start(database, "events", NodeBuilder::grain::<Journaled>).await;
    let mut others = [
        Workload::start(database, "appends", NodeBuilder::grain::<Room>).await,
        Workload::start(database, "indexed", NodeBuilder::grain::<Customer>).await,
        Workload::start(database, "unique", NodeBuilder::grain::<Login>).await,
    ];
    for _ in 0..5 {
        events.run_round().await;
        for workload in &mut others {
            workload.run_round().await;
        }
    }
    heading("Writes per second", "events", "workload");
    for workload in &others {
        report(workload.name, &events.rates, &workload.rates);
        database.remove(workload.name, &workload.node).await;
    }
    database.remove(events.name, &events.node).await;
}

/// A plain client with one connection and a prepared statement.
enum Plain {
    Sqlite(Arc<Mutex<rusqlite::Connection>>),
    Postgres(Box<tokio_postgres::Client>, tokio_postgres::Statement),
}

const SELECT: &str = "SELECT id FROM customers WHERE email = $1";

fn select(connection: &Mutex<rusqlite::Connection>, email: &str) -> i64 {
    let connection = connection.lock().unwrap();
    let mut statement = connection.prepare_cached(SELECT).unwrap();
    statement.query_row([email], |row| row.get(0)).unwrap()
}

impl Plain {
    async fn create(database: &Database) -> Self {
        let table = format!(
            "CREATE TABLE customers (id BIGINT, email TEXT);
             WITH RECURSIVE ids (id) AS (SELECT 0 UNION ALL SELECT id + 1 FROM ids WHERE id + 1 < {LARGE})
             INSERT INTO customers SELECT id, ({LARGE} + id) || '@example.com' FROM ids;
             CREATE INDEX customers_by_email ON customers (email)"
        );
        match database {
            Database::Sqlite(folder) => {
                let connection = rusqlite::Connection::open(folder.join("plain.db")).unwrap();
                let sql = format!("{table}; PRAGMA journal_mode = WAL; PRAGMA cache_size = -32768");
                connection.execute_batch(&sql).unwrap();
                Self::Sqlite(Arc::new(Mutex::new(connection)))
            }
            Database::Postgres(url) => {
                let client = connect(url).await;
                let sql = format!("SET search_path = collections_lookups; {table}");
                client.batch_execute(&sql).await.unwrap();
                // Autovacuum would otherwise reach only some tables before the measurement.
                client.batch_execute("VACUUM ANALYZE").await.unwrap();
                let statement = client.prepare(SELECT).await.unwrap();
                Self::Postgres(Box::new(client), statement)
            }
        }
    }

    async fn find(&self, email: String) -> i64 {
        match self {
            Self::Sqlite(connection) => {
                let connection = Arc::clone(connection);
                let task = tokio::task::spawn_blocking(move || select(&connection, &email));
                task.await.unwrap()
            }
            Self::Postgres(client, statement) => {
                client.query_one(statement, &[&email]).await.unwrap().get(0)
            }
        }
    }
}

async fn create_customers(node: &Node) {
    const WRITERS: u16 = 1024;
    let mut writers = JoinSet::new();
    for first in 0..u64::from(WRITERS) {
        let node = node.clone();
        writers.spawn(async move {
            for key in (first..LARGE).step_by(WRITERS.into()) {
                let customer = node.grain::<Customer>(key);
                while let Err(error) = customer.write(email(key), Vec::new()).await {
                    assert!(error.is_transient(), "{error}");
                }
            }
        });
    }
    writers.join_all().await;
}

async fn lookups(database: &Database) {
    let kind = GrainKind::<Customer>::default().max_active(100_000);
    let node = database.node("lookups").await.grain_kind(kind);
    let node = node.start().await.unwrap();
    let index = node.index(Customer::by_email());
    index.ready().await.unwrap();
    create_customers(&node).await;
    let plain = Plain::create(database).await;
    let mut indexed = Vec::new();
    let mut queried = Vec::new();
    let mut blocking = Vec::new();
    for number in 0..10_001 {
        let key = scatter(number) % LARGE;
        let value = email(key);
        let found = timed(&mut indexed, || index.get(value.as_str())).await;
        assert_eq!(found.unwrap(), Some(key));
        let found = timed(&mut queried, || plain.find(value)).await;
        assert_eq!(found.unsigned_abs(), key);
        if let Plain::Sqlite(connection) = &plain {
            let other = email(LARGE - 1 - key);
            timed(&mut blocking, || {
                std::future::ready(select(connection, &other))
            })
            .await;
        }
    }
    heading("Lookup among a million, µs", "SELECT", "index");
    report("async client", &queried, &indexed);
    if !blocking.is_empty() {
        report("client that blocks its thread", &blocking, &indexed);
    }
    database.remove("lookups", &node).await;
}

async fn run() {
    let folder = tempfile::tempdir_in(env!("CARGO_TARGET_TMPDIR")).unwrap();
    // The sizes come first, because memory that the other parts have freed would hide a log's growth.
    for part in selected(&["sizes", "rates", "lookups"]) {
        for store in selected(&["postgres", "sqlite"]) {
            let database = if store == "sqlite" {
                Database::Sqlite(folder.path().to_owned())
            } else if let Ok(url) = std::env::var("AKT_TEST_POSTGRES") {
                Database::Postgres(url + "?sslmode=disable")
            } else {
                continue;
            };
            println!("\n{store}");
            match part {
                "sizes" => Box::pin(sizes(&database)).await,
                "rates" => Box::pin(rates(&database)).await,
                _ => Box::pin(lookups(&database)).await,
            }
        }
    }
}

#[tokio::main(worker_threads = 2)]
async fn main() {
    // On the main thread, each call would also wait for a worker thread to wake.
    tokio::spawn(run()).await.unwrap();
}
