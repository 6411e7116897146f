//! Statements, buffers and log bytes follow the work, not the number of kinds, stored rows or dead rows.
//!
//! The counts are the server's own. A slow host does less work in a second, so it only lowers the rates.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use akt::grain::Grain;
use akt::node::NodeBuilder;
use akt::persistence::PostgresStore;
use akt::projection::{Feed, Projection};
use akt_tests::support::eventually;
use akt_tests::wrapper::Wrapper;
use tokio::time::{Instant, MissedTickBehavior, interval};
use tokio_postgres::Client;

use crate::durable::cluster::identity;
use crate::durable::fixtures::*;
use crate::durable::postgres::{connect, database};

/// Covers several periods of the frequent polls. The poll of the whole past adds at most one statement for each node.
const PERIOD: Duration = Duration::from_secs(10);

/// Selects the test's own database, without the test's own statements.
const OWN: &str = "dbid = (SELECT oid FROM pg_database WHERE datname = current_database())
    AND query NOT LIKE '%pg_stat_statements%'";

struct Meter {
    url: String,
    client: Client,
}

#[derive(Debug)]
struct Cost {
    statements: f64,
    rows: f64,
    buffers: f64,
    log_bytes: f64,
}

impl Meter {
    async fn new(name: &str) -> Self {
        let url = database(name).await;
        let client = connect(&url).await;
        let meter = Self { url, client };
        meter.run("CREATE EXTENSION pg_stat_statements").await;
        meter
    }

    async fn run(&self, sql: &str) {
        self.client.batch_execute(sql).await.unwrap();
    }

    async fn reset(&self) {
        self.run(
            "SELECT pg_stat_statements_reset(0, oid, 0) FROM pg_database WHERE datname = current_database()",
        )
        .await;
    }

    /// Returns the cost since the last reset, divided by `units`.
    async fn cost_per(&self, units: f64) -> Cost {
        let sql = format!(
            "SELECT sum(calls)::float8, sum(rows)::float8, sum(shared_blks_hit + shared_blks_read)::float8,
                sum(wal_bytes)::float8 FROM pg_stat_statements WHERE {OWN}"
        );
        let row = self.client.query_one(&sql, &[]).await.unwrap();
        let [statements, rows, buffers, log_bytes] =
            [0, 1, 2, 3].map(|column| row.get::<_, f64>(column) / units);
        Cost {
            statements,
            rows,
            buffers,
            log_bytes,
        }
    }

    /// Returns the cost per second of doing `work` ten times a second.
    async fn measure(&self, what: &str, work: impl AsyncFn(u64)) -> Cost {
        let mut ticks = interval(Duration::from_millis(100));
        ticks.set_missed_tick_behavior(MissedTickBehavior::Delay);
        self.reset().await;
        let began = Instant::now();
        for number in 0..10 * PERIOD.as_secs() {
            ticks.tick().await;
            work(number).await;
        }
        let cost = self.cost_per(began.elapsed().as_secs_f64()).await;
        println!("{what}, per second: {cost:.0?}");
        cost
    }

    /// Returns the distinct statements since the last reset.
    async fn statements(&self) -> BTreeSet<String> {
        let sql = format!("SELECT query FROM pg_stat_statements WHERE {OWN}");
        let rows = self.client.query(&sql, &[]).await.unwrap();
        rows.iter().map(|row| row.get(0)).collect()
    }

    async fn count(&self, table: &str) -> i64 {
        let sql = format!("SELECT count(*) FROM {table} /* pg_stat_statements */");
        self.client.query_one(&sql, &[]).await.unwrap().get(0)
    }
}

fn projection<G>(name: &'static str) -> Projection<u64, u64>
where
    G: Grain<Key = u64> + akt::persistence::EventSourced<Event = u64>,
{
    let projection = Projection::sql(name, Feed::events::<G>(), |event, sql| {
        sql.execute("INSERT INTO seen VALUES ($1)", (event.id(),));
        Ok(())
    });
    projection.setup_sql(["SELECT 1"])
}

macro_rules! kinds {
    ($($kind:ident = $name:literal)*) => {
        $(
            #[grain(key = u64, name = $name, durable(events = u64))]
            #[derive(Default)]
            struct $kind;

            #[handlers]
            impl $kind {
                #[on(event)]
                fn apply(&mut self, _event: u64) {}

                #[handler]
                pub fn add(&self, ctx: &mut Ctx<Self>) {
                    ctx.emit(1);
                }
            }
        )*

        fn with_all_kinds(node: NodeBuilder) -> NodeBuilder {
            node$(.grain::<$kind>().projection(projection::<$kind>(stringify!($kind))))*
        }

        /// Adds an event to each of the kinds in turn.
        async fn add_event(node: &Node, number: u64) {
            let names = [$(stringify!($kind)),*];
            let name = names[number as usize % names.len()];
            $(if name == stringify!($kind) {
                node.grain::<$kind>(number).add().await.unwrap();
            })*
        }
    };
}

kinds! {
    Kind0 = "akt-tests.Kind0"
    Kind1 = "akt-tests.Kind1"
    Kind2 = "akt-tests.Kind2"
    Kind3 = "akt-tests.Kind3"
    Kind4 = "akt-tests.Kind4"
    Kind5 = "akt-tests.Kind5"
    Kind6 = "akt-tests.Kind6"
    Kind7 = "akt-tests.Kind7"
    Kind8 = "akt-tests.Kind8"
    Kind9 = "akt-tests.Kind9"
    Kind10 = "akt-tests.Kind10"
    Kind11 = "akt-tests.Kind11"
    Kind12 = "akt-tests.Kind12"
    Kind13 = "akt-tests.Kind13"
    Kind14 = "akt-tests.Kind14"
    Kind15 = "akt-tests.Kind15"
    Kind16 = "akt-tests.Kind16"
    Kind17 = "akt-tests.Kind17"
    Kind18 = "akt-tests.Kind18"
    Kind19 = "akt-tests.Kind19"
    Kind20 = "akt-tests.Kind20"
    Kind21 = "akt-tests.Kind21"
    Kind22 = "akt-tests.Kind22"
    Kind23 = "akt-tests.Kind23"
    Kind24 = "akt-tests.Kind24"
    Kind25 = "akt-tests.Kind25"
    Kind26 = "akt-tests.Kind26"
    Kind27 = "akt-tests.Kind27"
    Kind28 = "akt-tests.Kind28"
    Kind29 = "akt-tests.Kind29"
}

/// Each commit deletes an event.
#[grain(key = u64, name = "Gauge", durable(events = u64, snapshot_every = 1, keep_events = 0))]
#[derive(Default)]
struct Gauge(u64);

#[handlers]
impl Gauge {
    #[on(event)]
    fn apply(&mut self, value: u64) {
        self.0 = value;
    }

    #[handler]
    pub fn set(&self, value: u64, ctx: &mut Ctx<Self>) {
        ctx.emit(value);
    }
}

#[grain(key = u64, name = "Document", durable)]
#[derive(Default)]
struct Document {
    content: Vec<u8>,
    reviews: u64,
}

#[handlers]
impl Document {
    #[handler]
    pub fn save(&mut self, content: Vec<u8>) {
        self.content = content;
    }

    #[handler]
    pub fn review_in(&mut self, delay: Duration, ctx: &mut Ctx<Self>) {
        ctx.reminder("review").once(delay, |this| this.review());
    }

    #[handler]
    pub fn forward(&mut self, to: u64, ctx: &mut Ctx<Self>) {
        ctx.send_durable(ctx.grain::<Self>(to).review());
    }

    #[handler]
    pub fn review(&mut self) {
        self.reviews += 1;
    }

    #[handler]
    pub fn reviews(&self) -> u64 {
        self.reviews
    }

    #[handler]
    pub fn content(&self) -> Vec<u8> {
        self.content.clone()
    }
}

async fn remind(node: &Node, key: u64) {
    let document = node.grain::<Document>(key);
    document.review_in(secs(1)).await.unwrap();
}

async fn await_review(node: &Node, key: u64) {
    let document = node.grain::<Document>(key);
    eventually("a review", async || document.reviews().await.unwrap() > 0).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs PostgreSQL"]
async fn quiet_cluster_with_many_kinds_is_cheap() {
    let meter = Meter::new("quiet_cost").await;
    meter.run("CREATE TABLE seen (id TEXT)").await;
    let mut nodes: Vec<Node> = Vec::new();
    for _ in 0..3 {
        let seed = nodes.first().map(|seed| seed.cluster().local_node().addr);
        let node = builder(&*meter.url).listen("127.0.0.1:0").seeds(seed);
        let node = with_all_kinds(node.identity(identity())).grain::<Document>();
        nodes.push(node.start().await.unwrap());
    }
    let node = &nodes[0];
    // This lets the slices of all projections reach their owners.
    for number in 1000..1090 {
        add_event(node, number).await;
    }
    eventually("the first events", async || meter.count("seen").await == 90).await;

    let events = meter.measure("events", async |number| add_event(node, number).await);
    assert!(events.await.statements <= 350.0);
    eventually("all events", async || meter.count("seen").await == 190).await;

    let reminders = meter.measure("reminders", async |key| remind(node, key).await);
    assert!(reminders.await.statements <= 250.0);
    await_review(node, 99).await;

    assert!(meter.measure("idle", async |_| {}).await.rows <= 2500.0);
    join_all(nodes.iter().map(Node::shutdown)).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs PostgreSQL"]
async fn dead_records_under_an_old_snapshot_cost_little() {
    let meter = Meter::new("dead_records").await;
    let node = builder(&*meter.url).grain::<Document>().start().await;
    let node = &node.unwrap();
    let clean = meter.measure("clean", async |key| remind(node, key).await);
    let clean = clean.await;

    // These rows are what 50,000 durable sends leave behind.
    let dump = connect(&meter.url).await;
    let snapshot = "BEGIN ISOLATION LEVEL REPEATABLE READ; SELECT FROM akt_meta";
    dump.batch_execute(snapshot).await.unwrap();
    meter.run(
        "INSERT INTO akt_records (kind, key, name, due, wake, data)
        SELECT 'Document', int8send(n), 'send', 0, extract(epoch FROM now()) * 1000 - 60000 + n % 5000, ''
        FROM generate_series(1, 50000) n; DELETE FROM akt_records WHERE name = 'send'",
    )
    .await;
    let dead = meter.measure("dead", async |key| remind(node, 100 + key).await);
    assert!(dead.await.buffers <= 20.0 * clean.buffers);
    await_review(node, 199).await;

    // A record that is older than any poll's range, as after a restore, is still found.
    let document = node.grain::<Document>(1000);
    document.review_in(secs(3600)).await.unwrap();
    meter
        .run("UPDATE akt_records SET due = 1, wake = 1 WHERE due > 0")
        .await;
    await_review(node, 1000).await;
    node.shutdown().await;
}

/// Makes a node run its recurring statements, mostly for several grains at once.
async fn exercise(meter: &Meter, node: &Node, first_key: u64) {
    let seen = meter.count("seen").await;
    let use_grains = async |key: u64| {
        let document = node.grain::<Document>(key);
        let other = node.grain::<Document>(key + 100);
        let save = document.save(vec![1]).idempotency_key("save");
        save.await.unwrap();
        document.forward(key + 100).await.unwrap();
        remind(node, key).await;
        let both = (document.save(vec![2]), other.save(vec![2]));
        node.transaction(both).await.unwrap();
        node.grain::<Kind0>(key).add().await.unwrap();
        for value in 0..2 {
            node.grain::<Gauge>(key).set(value).await.unwrap();
        }
        await_review(node, key).await;
        await_review(node, key + 100).await;
        document.stop();
        document.review().idempotency_key("review").await.unwrap();
    };
    join_all((first_key..first_key + 4).map(use_grains)).await;
    use_grains(first_key + 4).await;
    eventually("the events", async || meter.count("seen").await == seen + 5).await;
}

/// Returns the statements of a fixed workload and of the idle time after it.
async fn statements_of_round(meter: &Meter, node: &Node, key: u64) -> BTreeSet<String> {
    meter.reset().await;
    let document = node.grain::<Document>(key);
    let other = node.grain::<Document>(key + 1);
    document
        .save(vec![1])
        .idempotency_key("save")
        .await
        .unwrap();
    let both = (document.save(vec![2]), other.save(vec![2]));
    node.transaction(both).await.unwrap();
    let seen = meter.count("seen").await;
    node.grain::<Kind0>(key).add().await.unwrap();
    eventually("the event", async || meter.count("seen").await > seen).await;
    remind(node, key).await;
    await_review(node, key).await;
    pass(2).await;
    let statements = meter.statements().await;
    statements
        .iter()
        .map(|sql| without_constants(sql))
        .collect()
}

/// PostgreSQL shows a statement's constants as parameters only if it has parsed it since the reset.
fn without_constants(sql: &str) -> String {
    let unquoted = sql.split('\'').step_by(2);
    let words = unquoted.flat_map(|part| part.split(|it: char| !it.is_alphanumeric() && it != '_'));
    let names = words.filter(|word| {
        word.starts_with(char::is_alphabetic) && !["true", "false", "epoch", "NULL"].contains(word)
    });
    names.collect::<Vec<_>>().join(" ")
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs PostgreSQL"]
async fn forwarding_wrapper_runs_the_same_statements() {
    let start = async |name, wrap: fn(Arc<dyn Store>) -> Arc<dyn Store>| {
        let meter = Meter::new(name).await;
        meter.run("CREATE TABLE seen (id TEXT)").await;
        let store = PostgresStore::connect(&meter.url).await.unwrap();
        let node = builder(wrap(Arc::new(store)))
            .grain::<Document>()
            .grain::<Kind0>();
        let node = node.projection(projection::<Kind0>("seen")).start().await;
        (meter, node.unwrap())
    };
    let (bare, wrapped) = tokio::join!(
        start("bare_store", |store| store),
        start("wrapped_store", |store| Arc::new(Wrapper::new(store, ())))
    );

    // A rare job or a new connection can fall into one node's round and not into the other's. So some round must
    // agree, or all rounds together.
    let keys = AtomicU64::new(0);
    let totals = std::sync::Mutex::<[BTreeSet<String>; 2]>::default();
    eventually("the same statements", async || {
        let key = keys.fetch_add(2, Ordering::Relaxed);
        let (expected, found) = tokio::join!(
            statements_of_round(&bare.0, &bare.1, key),
            statements_of_round(&wrapped.0, &wrapped.1, key)
        );
        println!("only one has run {:#?}", &expected ^ &found);
        let has_merged_poll = found.iter().any(|sql| sql.contains("first_wake"));
        let is_same = expected == found;
        let mut totals = totals.lock().unwrap();
        totals[0].extend(expected);
        totals[1].extend(found);
        has_merged_poll && (is_same || totals[0] == totals[1])
    })
    .await;
    tokio::join!(bare.1.shutdown(), wrapped.1.shutdown());
}

fn fill(first: u64, rows: u64) -> String {
    let numbers = format!("generate_series({first}, {first} + {rows} - 1) n");
    format!(
        "INSERT INTO akt_entities (kind, key) SELECT 'Document', 'f' || int8send(n) FROM {numbers};
        INSERT INTO akt_records (kind, key, name, due, wake, data)
        SELECT 'Document', 'f' || int8send(n), 'r', 1e15, 1e15, '' FROM {numbers};
        INSERT INTO akt_events SELECT (ARRAY['Document', 'Gauge'])[n % 2 + 1], 'f' || int8send(n), 1, n % 64, n, 0, '' FROM {numbers};"
    )
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs PostgreSQL"]
async fn no_plan_depends_on_the_statistics() {
    const ROWS: u64 = 100_000;
    /// The index of any table has more pages than this.
    const MOST_BUFFERS: f64 = 300.0;
    /// What a statement may read besides those, for each row that it returns.
    const BUFFERS_PER_ROW: u32 = 5;
    const TABLES: [&str; 3] = ["akt_entities", "akt_records", "akt_events"];

    // The rows at the last analysis, and those that are added before the plans are made.
    for (analyzed_rows, later_rows) in [
        (None, 0),
        (Some(0), 0),
        (Some(1), 700),
        (Some(3), 0),
        (Some(1000), 0),
        (Some(ROWS), 0),
    ] {
        let meter = Meter::new("plans").await;
        meter.run("CREATE TABLE seen (id TEXT)").await;
        drop(PostgresStore::connect(&meter.url).await.unwrap());
        for table in TABLES {
            let manual = format!("ALTER TABLE {table} SET (autovacuum_enabled = off)");
            meter.run(&manual).await;
        }
        if let Some(rows) = analyzed_rows {
            meter.run(&fill(1, rows)).await;
            meter
                .run(&format!("VACUUM ANALYZE {}", TABLES.join(", ")))
                .await;
        }
        meter.run(&fill(ROWS + 1, later_rows)).await;

        // The connections keep the plans that they make now.
        let node = builder(format!("{}?pool_idle_timeout=0", meter.url));
        let node = node.grain::<Document>().grain::<Kind0>().grain::<Gauge>();
        let node = node.projection(projection::<Kind0>("seen")).start().await;
        let node = node.unwrap();
        exercise(&meter, &node, 0).await;
        meter.run(&fill(2 * ROWS, ROWS)).await;
        meter.reset().await;
        exercise(&meter, &node, 10).await;

        // A background job may list a page of the new rows meanwhile, with a lookup in an index for each.
        let sql = format!(
            "SELECT (shared_blks_hit + shared_blks_read - {BUFFERS_PER_ROW} * rows)::float8 / calls, query
            FROM pg_stat_statements WHERE {OWN} ORDER BY 1 DESC LIMIT 1"
        );
        let worst = meter.client.query_one(&sql, &[]).await.unwrap();
        let buffers: f64 = worst.get(0);
        let query: &str = worst.get(1);
        println!("{analyzed_rows:?} rows analyzed: at most {buffers:.0} buffers");
        assert!(buffers <= MOST_BUFFERS, "{query}");

        // An activation of a stored grain reads a few pages of two indexes.
        let document = node.grain::<Document>(0);
        document.stop();
        meter.reset().await;
        document.reviews().await.unwrap();
        let sql = format!(
            "SELECT sum(shared_blks_hit + shared_blks_read)::float8 FROM pg_stat_statements WHERE {OWN}
            AND (query LIKE '%raised%' OR query LIKE '%w.epoch%' OR query LIKE '%due IS NULL%')"
        );
        let load: f64 = meter.client.query_one(&sql, &[]).await.unwrap().get(0);
        println!("an activation: {load} buffers");
        assert!(load <= 30.0);
        node.shutdown().await;
    }
}

#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn unchanged_state_is_not_logged_again_and_a_changed_byte_is() {
    const WRITES: u32 = 200;
    let meter = Meter::new("unchanged_state").await;
    let start = || builder(&*meter.url).grain::<Document>().start();
    let node = start().await.unwrap();
    let mut random = akt_tests::support::Seeded::from(1);
    let mut content: Vec<u8> = (0..200_000).map(|_| random.below(256) as u8).collect();
    let document = node.grain::<Document>(1);
    document.save(content.clone()).await.unwrap();

    meter.reset().await;
    for _ in 0..WRITES / 2 {
        document.save(content.clone()).await.unwrap();
        document.review_in(secs(3600)).await.unwrap();
    }
    let cost = meter.cost_per(WRITES.into()).await;
    println!("per write: {cost:.0?}");
    assert!(cost.log_bytes <= 1000.0);

    content[100_000] ^= 1;
    document.save(content.clone()).await.unwrap();
    node.shutdown().await;
    let node = start().await.unwrap();
    assert!(node.grain::<Document>(1).content().await.unwrap() == content);
}
