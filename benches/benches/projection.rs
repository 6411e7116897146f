//! A projection's catch-up rate beside a raw ordered `SELECT`, and its lag under load.
//!
//! Runs on SQLite, and on PostgreSQL too under `.ci/services`. Catch-up rates are the median of five
//! interleaved rounds. Lag is the time from the start of a call until the handler gets its event, so
//! it includes the commit. The argument `postgres` skips SQLite.
#![allow(
    clippy::disallowed_methods,
    clippy::print_stdout,
    clippy::unwrap_used,
    clippy::indexing_slicing,
    unreachable_pub,
    reason = "a benchmark uses tokio directly and prints"
)]

use std::hint::black_box;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, LazyLock, Mutex};
use std::time::{Duration, Instant};

use akt::Node;
use akt::node::NodeBuilder;
use akt::prelude::*;
use akt::projection::{Feed, Projection, ProjectionHandle, Upsert};
use tokio::sync::Notify;
use tokio::task::JoinSet;

const GRAINS: u64 = 1000;
const CALLERS: u32 = 256;
const PERIOD: Duration = Duration::from_secs(10);
const SELECT: &str = "SELECT key, number, position, time, data FROM akt_events
                      WHERE kind = 'Sensor' ORDER BY slice, kind, position";

static START: LazyLock<Instant> = LazyLock::new(Instant::now);

#[message]
struct Reading {
    /// Seconds since `START`.
    sent: f64,
    data: String,
}

#[grain(key = u64, name = "Sensor", durable(events = Reading))]
#[derive(Default)]
struct Sensor(f64);

#[handlers]
impl Sensor {
    #[handler]
    pub fn record(&self, sent: f64, count: u64, ctx: &mut Ctx<Self>) {
        for _ in 0..count {
            let data = "x".repeat(200);
            ctx.emit(Reading { sent, data });
        }
    }

    #[on(event)]
    fn apply(&mut self, reading: Reading) {
        self.0 = reading.sent;
    }
}

fn now() -> f64 {
    START.elapsed().as_secs_f64()
}

fn builder(url: &str) -> NodeBuilder {
    let builder = Node::builder("bench").read_env(false).handle_signals(false);
    builder.store(url)
}

/// Reads all events with a plain client, and returns the seconds that it took.
async fn select(url: &str) -> f64 {
    if let Some(path) = url.strip_prefix("sqlite:") {
        let db = rusqlite::Connection::open(path).unwrap();
        let began = now();
        db.execute_batch("PRAGMA cache_size = -32768").unwrap();
        let mut select = db.prepare(SELECT).unwrap();
        for row in select.query_map([], |row| row.try_into()).unwrap() {
            black_box::<(Vec<u8>, i64, i64, i64, Vec<u8>)>(row.unwrap());
        }
        return now() - began;
    }
    let connecting = tokio_postgres::connect(url, tokio_postgres::NoTls);
    let (mut client, connection) = connecting.await.unwrap();
    tokio::spawn(connection);
    let transaction = client.transaction().await.unwrap();
    let began = now();
    let portal = transaction.bind(SELECT, &[]).await.unwrap();
    loop {
        let rows = transaction.query_portal(&portal, 65_536).await.unwrap();
        if rows.is_empty() {
            return now() - began;
        }
        for row in rows {
            let values = (row.get(0), row.get(1), row.get(2), row.get(3), row.get(4));
            black_box::<(Vec<u8>, i64, i64, i64, Vec<u8>)>(values);
        }
    }
}

/// Counts down the events of a rebuild.
#[derive(Default)]
struct Countdown {
    left: AtomicU64,
    done: Notify,
}

impl Countdown {
    fn count(&self) {
        if self.left.fetch_sub(1, Ordering::Relaxed) == 1 {
            self.done.notify_one();
        }
    }

    /// Returns the seconds from the rebuild command until the handler has seen the last event.
    async fn rebuild(&self, projection: &ProjectionHandle, events: u64) -> f64 {
        self.left.store(events, Ordering::Relaxed);
        let began = now();
        projection.force_rebuild().await.unwrap();
        self.done.notified().await;
        let seconds = now() - began;
        projection.pause().await.unwrap();
        seconds
    }
}

async fn catch_up(node: &Node, url: &str) {
    let latest = Upsert::new("latest", ["sensor"]).set("sent");
    let countdown: &Countdown = Box::leak(Box::default());
    let plain = Projection::new("plain", Feed::events::<Sensor>(), move |event, _| {
        black_box(event);
        countdown.count();
        async { Ok(()) }
    });
    let sql = Projection::sql("sql", Feed::events::<Sensor>(), move |event, sql| {
        sql.upsert(&latest, (event.key, event.value.sent));
        countdown.count();
        Ok(())
    });
    let sql = sql.setup_sql([
        "DROP TABLE IF EXISTS latest",
        "CREATE TABLE latest (sensor BIGINT PRIMARY KEY, sent FLOAT)",
    ]);
    let plain = plain.start(node.cluster()).await.unwrap();
    let sql = sql.start(node.cluster()).await.unwrap();
    plain.pause().await.unwrap();
    sql.pause().await.unwrap();
    let mut stored = 0;
    for events in [100_000, 1_000_000] {
        while stored < events {
            let sensors = (0..GRAINS).map(|key| node.grain::<Sensor>(key));
            let calls =
                sensors.map(|sensor| async move { sensor.record(now(), 10).await.unwrap() });
            JoinSet::from_iter(calls).join_all().await;
            stored += 10 * GRAINS;
        }
        let mut raw = Vec::new();
        let mut projected = Vec::new();
        for _ in 0..5 {
            raw.push(select(url).await);
            projected.push(countdown.rebuild(&plain, events).await);
        }
        let [raw, projected] = [raw, projected].map(|all| events as f64 / percentile(all, 50));
        let share = 100.0 * projected / raw;
        println!("{raw:9.0} events/s, raw SELECT of {events}");
        println!("{projected:9.0} events/s, catch-up of {events} ({share:.0} % of raw)");
        let upserts = events as f64 / countdown.rebuild(&sql, events).await;
        println!("{upserts:9.0} events/s, catch-up of {events} with an upsert each (one round)");
    }
}

fn percentile(mut values: Vec<f64>, percent: usize) -> f64 {
    values.sort_by(f64::total_cmp);
    values[values.len() * percent / 100]
}

/// Writes for `PERIOD`, at up to `limit` calls per second, and returns the actual rate.
async fn write(node: &Node, limit: Option<f64>) -> f64 {
    let began = tokio::time::Instant::now();
    let callers = (0..CALLERS).map(|caller| {
        let node = node.clone();
        let mut calls = 0;
        async move {
            while began.elapsed() < PERIOD {
                let turn = calls * CALLERS + caller;
                if let Some(limit) = limit {
                    let due = Duration::from_secs_f64(f64::from(turn) / limit);
                    tokio::time::sleep_until(began + due).await;
                }
                let sensor = node.grain::<Sensor>(u64::from(turn) % GRAINS);
                sensor.record(now(), 1).await.unwrap();
                calls += 1;
            }
            f64::from(calls)
        }
    });
    let calls = JoinSet::from_iter(callers).join_all().await;
    calls.iter().sum::<f64>() / began.elapsed().as_secs_f64()
}

async fn lag(writer: &Node, url: &str) {
    let peak = write(writer, None).await;
    println!("{peak:9.0} events/s, peak write rate");
    // The second node learns of the writes only by polling the store. It hosts no sensors, because
    // only one cluster on a store may host a kind.
    // It lacks the other projections, so its own would look like one of them under a new name.
    let another = builder(url).accept_schema("another");
    let another = another.start().await.unwrap();
    for (name, reader) in [("same", writer.clone()), ("another", another)] {
        let lags = Arc::new(Mutex::new(Vec::new()));
        let handler_lags = Arc::clone(&lags);
        let projection = Projection::new(name, Feed::events::<Sensor>(), move |event, _| {
            let lag = now() - event.value.sent;
            handler_lags.lock().unwrap().push(lag * 1e3);
            async { Ok(()) }
        });
        let projection = projection.start_at_end().start(reader.cluster()).await;
        let projection = projection.unwrap();
        projection.caught_up().await.unwrap();
        let rate = write(writer, Some(peak / 2.0)).await;
        projection.caught_up().await.unwrap();
        projection.pause().await.unwrap();
        let lags = lags.lock().unwrap().clone();
        let [p50, p99] = [50, 99].map(|percent| percentile(lags.clone(), percent));
        println!("{p99:9.1} ms, p99 lag on {name} node at {rate:.0} events/s (p50 {p50:.1} ms)");
        if name == "another" {
            reader.shutdown().await;
        }
    }
}

async fn measure(name: &str, url: &str) {
    println!("{name}");
    let node = builder(url).grain::<Sensor>().start().await.unwrap();
    catch_up(&node, url).await;
    lag(&node, url).await;
    node.shutdown().await;
}

#[tokio::main(worker_threads = 2)]
async fn main() {
    let folder = tempfile::tempdir_in(env!("CARGO_TARGET_TMPDIR")).unwrap();
    let url = format!("sqlite:{}/akt.db", folder.path().display());
    if !std::env::args().any(|arg| arg == "postgres") {
        measure("SQLite", &url).await;
    }
    if let Ok(url) = std::env::var("AKT_TEST_POSTGRES") {
        measure("PostgreSQL", &(url + "?sslmode=disable")).await;
    }
}
