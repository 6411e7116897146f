//! How many commits a durable operation waits for, and how writes scale with the number of nodes.
//!
//! The arguments are a PostgreSQL URL and names from `ROWS`. The URL defaults to `STORE`, which
//! `benches/slow-postgres` sets. The row `sqlite` runs if it is named or there is no URL.
//! `DBOS_PYTHON` names an interpreter that has DBOS. `benches/all commits` runs everything, and
//! RESULTS.md describes the method.
#![allow(
    clippy::disallowed_methods,
    clippy::indexing_slicing,
    clippy::print_stdout,
    clippy::unwrap_used,
    unreachable_pub,
    reason = "a benchmark uses tokio directly and prints"
)]

#[allow(dead_code, unreachable_pub, reason = "the tests use the rest")]
#[path = "../../tests/src/wrapper.rs"]
mod wrapper;

use std::process::Stdio;
use std::sync::Arc;
use std::sync::atomic::Ordering::Relaxed;
use std::sync::atomic::{AtomicI64, AtomicU64, AtomicUsize};
use std::time::{Duration, Instant};

use akt::Node;
use akt::persistence::StoreSource;

use akt::prelude::*;
use akt::projection::Feed;
use akt::saga::{Saga, SagaCtx};
use akt_benches::median;
use futures_util::StreamExt;
use futures_util::future::join_all;
use tokio::task::JoinSet;

use crate::wrapper::{Observer, Wrapper};

const ROWS: [&str; 8] = [
    "scaling", "latency", "first", "sagas", "hot", "long", "streams", "sqlite",
];
const GRAINS: u64 = 2000;
const CALLERS: u32 = 16;
const ROUNDS: usize = 3;
const PERIOD: Duration = Duration::from_secs(1);
const TIMEOUT: Duration = Duration::from_secs(30);
const DATA: &[u8] = &[7; 200];

#[grain(key = u64, name = "Register", durable)]
#[derive(Default)]
struct Register {
    total: i64,
    data: Vec<u8>,
}

#[handlers]
impl Register {
    #[handler]
    pub fn add(&mut self, amount: i64) -> i64 {
        self.data = DATA.to_vec();
        self.total += amount;
        self.total
    }

    #[handler]
    pub fn total(&self) -> i64 {
        self.total
    }
}

#[grain(key = u64, name = "Journaled", durable(events = Vec<u8>))]
#[derive(Default)]
struct Journaled {
    total: i64,
    data: Vec<u8>,
}

#[handlers]
impl Journaled {
    #[handler]
    pub fn append(&self, ctx: &mut Ctx<Self>) {
        ctx.emit(DATA.to_vec());
    }

    #[handler]
    pub fn total(&self) -> i64 {
        self.total
    }

    #[on(event)]
    fn apply(&mut self, data: Vec<u8>) {
        self.data = data;
        self.total += 1;
    }
}

#[message(name = "Steps")]
struct Steps {
    count: u32,
    /// The first grain to call, or `None` for empty steps.
    first: Option<u64>,
}

impl Saga for Steps {
    const NAME: &'static str = "Steps";
    type Output = u32;
    type Error = String;

    async fn run(self, ctx: &mut SagaCtx) -> Result<u32, String> {
        let mut done = 0_u32;
        for step in 0..self.count {
            if let Some(first) = self.first {
                let key = (first + u64::from(step)) % GRAINS;
                ctx.call(ctx.grain::<Register>(key).add(1)).await;
                done += 1;
            } else {
                let result: u32 = ctx.step("empty", |_| async { Ok(1) }).await;
                done += result;
            }
        }
        Ok(done)
    }
}

#[derive(Clone, Copy)]
enum Write {
    State,
    Event,
    KeyedEvent,
}

#[derive(Clone, Copy, PartialEq)]
enum Step {
    Empty,
    Call,
}

impl Step {
    fn plural(self) -> &'static str {
        match self {
            Self::Empty => "empty steps",
            Self::Call => "calls",
        }
    }
}

fn next() -> u64 {
    static NEXT: AtomicU64 = AtomicU64::new(0);
    NEXT.fetch_add(1, Relaxed)
}

/// Lets the callers' tasks borrow a value.
fn leak<T: 'static>(value: T) -> &'static T {
    Box::leak(Box::new(value))
}

fn report(label: &str, figures: &str) {
    println!("{label:46}{figures}");
}

/// Returns how often closed-loop callers complete `work` in a second, for one round.
async fn rate<F>(callers: u32, work: impl Fn() -> F + Copy + Send + 'static) -> f64
where
    F: Future<Output = ()> + Send,
{
    let callers = (0..callers).map(|_| async move {
        let began = Instant::now();
        let mut count = 0.0_f64;
        while began.elapsed() < PERIOD {
            work().await;
            count += 1.0;
        }
        count / began.elapsed().as_secs_f64()
    });
    JoinSet::from_iter(callers).join_all().await.iter().sum()
}

/// Returns the median rate, after a round in which connections are opened.
async fn median_rate<F>(callers: u32, work: impl Fn() -> F + Copy + Send + 'static) -> f64
where
    F: Future<Output = ()> + Send,
{
    let mut rates = Vec::new();
    for _ in 0..=ROUNDS {
        rates.push(rate(callers, work).await);
    }
    median(&rates[1..])
}

async fn start_nodes(store: &StoreSource, count: usize) -> Vec<Node> {
    let mut nodes: Vec<Node> = Vec::new();
    for _ in 0..count {
        let mut builder = Node::builder("bench").read_env(false).handle_signals(false);
        if count > 1 {
            let seed = nodes.first().map(|seed| seed.cluster().local_node().addr);
            let identity = Identity::development("bench").unwrap();
            builder = builder.listen("127.0.0.1:0").seeds(seed).identity(identity);
        }
        builder = builder.grain::<Register>().grain::<Journaled>();
        builder = builder.saga::<Steps>().store(store.clone());
        nodes.push(builder.start().await.unwrap());
    }
    for node in nodes.iter().filter(|_| count > 1) {
        let members = node.cluster().wait_for_members(count, TIMEOUT).await;
        assert_eq!(members.unwrap().len(), count);
        node.grains().ready().await;
    }
    nodes
}

/// Activates all grains, and returns the sum of their totals.
async fn total(node: &Node) -> i64 {
    let totals = (0..GRAINS).map(|key| async move {
        let state = node.grain::<Register>(key).total().await.unwrap();
        state + node.grain::<Journaled>(key).total().await.unwrap()
    });
    join_all(totals).await.iter().sum()
}

/// A cluster whose grains are stored and active.
struct Deployment {
    store: StoreSource,
    nodes: Vec<Node>,
    acknowledged: AtomicI64,
}

impl Deployment {
    async fn start(store: StoreSource, nodes: usize) -> &'static Self {
        let nodes = start_nodes(&store, nodes).await;
        let this = leak(Self {
            store,
            nodes,
            acknowledged: AtomicI64::new(0),
        });
        for write in [Write::State, Write::Event] {
            join_all((0..GRAINS).map(|key| this.write(0, write, key))).await;
        }
        this
    }

    async fn write(&self, node: usize, write: Write, key: u64) {
        let node = &self.nodes[node];
        let result = match write {
            Write::State => node.grain::<Register>(key).add(1).await.map(drop),
            Write::Event => node.grain::<Journaled>(key).append().await,
            Write::KeyedEvent => {
                // Like a UUID, the key sorts at a random place.
                let unique = format!("{:032x}", next().wrapping_mul(0x9e37_79b9_7f4a_7c15));
                let grain = node.grain::<Journaled>(key);
                grain.append().idempotency_key(unique).await
            }
        };
        result.unwrap();
        self.acknowledged.fetch_add(1, Relaxed);
    }

    async fn run_saga(&self, step: Step, count: u32) {
        let id = next();
        let first = (step == Step::Call).then_some(id * u64::from(count));
        let saga = self.nodes[0].saga(id.to_string());
        saga.start(Steps { count, first }).await.unwrap();
        assert_eq!(saga.result().await.unwrap(), count);
        if step == Step::Call {
            self.acknowledged.fetch_add(count.into(), Relaxed);
        }
    }

    /// Runs one round, in which each node's callers write in turn to those of the first `grains`
    /// that it hosts. Remote calls would measure the cores that the nodes share.
    async fn write_rate(&'static self, write: Write, callers: u32, grains: u64) -> f64 {
        let mut rates = Vec::new();
        for (index, node) in self.nodes.iter().enumerate() {
            let is_hosted = |key: &u64| {
                let placement = match write {
                    Write::State => node.grains().explain::<Register>(key),
                    Write::Event | Write::KeyedEvent => node.grains().explain::<Journaled>(key),
                };
                placement.unwrap().is_active_here
            };
            let keys = leak((0..grains).filter(is_hosted).collect::<Vec<_>>());
            assert!(!keys.is_empty(), "node {index} hosts no grain");
            let turn = leak(AtomicUsize::new(0));
            rates.push(rate(callers, move || {
                self.write(index, write, keys[turn.fetch_add(1, Relaxed) % keys.len()])
            }));
        }
        join_all(rates).await.iter().sum()
    }

    /// Returns the median rate of each write over interleaved rounds, after a warm-up round.
    async fn write_rates<const N: usize>(
        &'static self,
        writes: [Write; N],
        callers: u32,
        grains: u64,
    ) -> [f64; N] {
        let mut rounds = writes.map(|_| Vec::<f64>::new());
        self.write_rate(Write::State, callers, grains).await;
        // This also activates any grain that has moved since the cluster formed.
        self.check(&self.nodes[0]).await;
        for _ in 0..ROUNDS {
            for (rates, write) in rounds.iter_mut().zip(writes) {
                rates.push(self.write_rate(write, callers, grains).await);
            }
        }
        rounds.map(|rates| median(&rates))
    }

    async fn check(&self, node: &Node) {
        assert_eq!(total(node).await, self.acknowledged.load(Relaxed));
    }

    /// Stops the cluster, and checks that a new node finds exactly the acknowledged writes.
    async fn finish(&self) {
        join_all(self.nodes.iter().map(Node::shutdown)).await;
        let node = start_nodes(&self.store, 1).await.remove(0);
        self.check(&node).await;
        node.shutdown().await;
    }
}

/// A PostgreSQL database, in which the benchmark uses a schema of its own.
struct Database {
    url: String,
    schema: String,
    client: &'static tokio_postgres::Client,
    /// The seconds that a plain client takes to update one row.
    commit: f64,
    has_standby: bool,
}

impl Database {
    async fn connect(url: String) -> Self {
        let connected = tokio_postgres::connect(&url, tokio_postgres::NoTls).await;
        let (client, connection) = connected.unwrap();
        tokio::spawn(connection);
        let client = leak(client);
        let schema = format!("akt_bench_{}", std::process::id());
        let create =
            format!("CREATE SCHEMA {schema}; CREATE TABLE {schema}.plain AS SELECT 0 AS n");
        client.batch_execute(&create).await.unwrap();
        let update = format!("UPDATE {schema}.plain SET n = n + 1");
        let update = leak(client.prepare(&update).await.unwrap());
        let commit = move || async move {
            assert_eq!(client.execute(update, &[]).await.unwrap(), 1);
        };
        let commit = 1.0 / median_rate(1, commit).await;
        let standbys = client
            .query_one("SHOW synchronous_standby_names", &[])
            .await;
        let standbys: String = standbys.unwrap().get(0);
        Self {
            url,
            schema,
            client,
            commit,
            has_standby: !standbys.is_empty(),
        }
    }

    async fn drop_schema(&self) {
        let statement = format!("DROP SCHEMA {} CASCADE", self.schema);
        self.client.batch_execute(&statement).await.unwrap();
    }

    async fn clear(&self) {
        self.drop_schema().await;
        let statement = format!("CREATE SCHEMA {}", self.schema);
        self.client.batch_execute(&statement).await.unwrap();
    }

    async fn empty_store(&self) -> StoreSource {
        self.clear().await;
        let separator = if self.url.contains('?') { '&' } else { '?' };
        format!("{}{separator}schema={}", self.url, self.schema).into()
    }

    fn report_latency(&self, label: &str, seconds: f64) {
        let commits = seconds / self.commit;
        report(
            label,
            &format!("{:.2} ms, {commits:.2} commits", seconds * 1e3),
        );
    }
}

async fn scaling(database: &Database) {
    for nodes in [1, 4, 8] {
        let cluster = Deployment::start(database.empty_store().await, nodes).await;
        let writes = [Write::State, Write::Event];
        let [state, events] = cluster.write_rates(writes, CALLERS, GRAINS).await;
        let share = events / state;
        let figures = format!("{events:.0}/s, {share:.2} of {state:.0} state writes/s");
        report(&format!("Events, {nodes} node(s)"), &figures);
        let latency = f64::from(CALLERS) * nodes as f64 / state;
        database.report_latency(&format!("State write, {nodes} node(s)"), latency);
        cluster.finish().await;
    }
}

async fn latency(database: &Database) {
    let cluster = Deployment::start(database.empty_store().await, 1).await;
    for callers in [1, CALLERS] {
        let [state] = cluster.write_rates([Write::State], callers, GRAINS).await;
        let label = format!("State write, {callers} caller(s)");
        database.report_latency(&label, f64::from(callers) / state);
    }
    cluster.finish().await;
}

async fn first_writes(database: &Database) {
    let store = database.empty_store().await;
    // The second node finds the grains that the first one has stored.
    for (expected, grain) in (1_i64..).zip(["new", "stored"]) {
        let node = start_nodes(&store, 1).await.remove(0);
        let mut seconds = Vec::new();
        for key in 0..61 {
            let began = Instant::now();
            assert_eq!(node.grain::<Register>(key).add(1).await.unwrap(), expected);
            seconds.push(began.elapsed().as_secs_f64());
        }
        database.report_latency(&format!("First write of a {grain} grain"), median(&seconds));
        node.shutdown().await;
    }
}

async fn dbos(database: &Database) {
    const LABEL: &str = "DBOS workflow of 3 empty steps, 1 caller";
    let Some(python) = std::env::var_os("DBOS_PYTHON") else {
        return report(LABEL, "skipped: DBOS_PYTHON is not set");
    };
    database.clear().await;
    let child = tokio::process::Command::new(python)
        .arg(concat!(
            env!("CARGO_MANIFEST_DIR"),
            "/peers/dbos/workflow.py"
        ))
        .arg(&database.schema)
        .env("STORE", &database.url)
        .stdout(Stdio::piped())
        .spawn();
    let output = child.unwrap().wait_with_output().await.unwrap();
    assert!(output.status.success(), "the DBOS script failed");
    let seconds = String::from_utf8(output.stdout).unwrap();
    database.report_latency(LABEL, seconds.trim().parse().unwrap());
}

async fn sagas(database: &Database) {
    dbos(database).await;
    let cluster = Deployment::start(database.empty_store().await, 1).await;
    for (step, callers) in [(Step::Empty, 1), (Step::Call, 1), (Step::Call, CALLERS)] {
        let sagas = median_rate(callers, move || cluster.run_saga(step, 3)).await;
        let label = format!("Saga of 3 {}, {callers} caller(s)", step.plural());
        database.report_latency(&label, f64::from(callers) / sagas);
    }
    cluster.finish().await;
}

async fn hot_account(database: &Database) {
    // Other accounts are on both sides of it in the lock order.
    const HOT: u64 = GRAINS / 2;
    let cluster = Deployment::start(database.empty_store().await, 1).await;
    let node = &cluster.nodes[0];
    let account = node.grain::<Register>(HOT);
    let balance = leak(AtomicI64::new(account.total().await.unwrap()));
    let transfer = move || async move {
        // The stride spreads even a short round over all accounts.
        let other = (HOT + 1 + next() * 773 % (GRAINS - 1)) % GRAINS;
        let from = node.grain::<Register>(other);
        let to = node.grain::<Register>(HOT);
        let transfer = node.transaction((from.add(-1), to.add(1)));
        transfer.await.unwrap();
        balance.fetch_add(1, Relaxed);
    };
    let transfers = median_rate(CALLERS, transfer).await;
    assert_eq!(account.total().await.unwrap(), balance.load(Relaxed));
    let shared = transfers * database.commit;
    let figures = format!("{transfers:.0}/s, {shared:.2} per commit");
    report("Transfers to one account", &figures);
    cluster.finish().await;
}

async fn long_sagas(database: &Database) {
    // Slow commits would hide the cost of the saga's length.
    if database.has_standby {
        return report("Saga of 1,000 steps", "skipped: needs a local disk");
    }
    let cluster = Deployment::start(database.empty_store().await, 1).await;
    for step in [Step::Empty, Step::Call] {
        let mut rounds: [Vec<f64>; 2] = Default::default();
        for _ in 0..ROUNDS {
            for (seconds, count) in rounds.iter_mut().zip([100, 1000]) {
                let began = Instant::now();
                cluster.run_saga(step, count).await;
                seconds.push(began.elapsed().as_secs_f64());
            }
        }
        let [short, long] = rounds.map(|seconds| median(&seconds));
        let figures = format!("{long:.2} s, {:.1} times as long as 100", long / short);
        report(&format!("Saga of 1,000 {}", step.plural()), &figures);
    }
    cluster.finish().await;
}

/// Counts the reads of events, and the polls for them.
#[derive(Default)]
struct Counting {
    reads: AtomicU64,
    polls: AtomicU64,
}

impl Counting {
    fn count(&self, operation: &str) {
        match operation {
            "event_page" | "slice_events" => self.reads.fetch_add(1, Relaxed),
            "heads" | "poll" => self.polls.fetch_add(1, Relaxed),
            _ => 0,
        };
    }

    /// Waits until no more events are read, and resets the number of reads.
    async fn take_reads(&self) -> u64 {
        let mut reads = 0;
        loop {
            tokio::time::sleep(PERIOD / 3).await;
            match self.reads.swap(0, Relaxed) {
                0 => return reads,
                more => reads += more,
            }
        }
    }
}

async fn idle_streams(database: &Database) {
    let source = database.empty_store().await;
    let store = Arc::new(Counting::default());
    let counting = Arc::clone(&store);
    let observer = Observer(move |operation| counting.count(operation));
    let shared = Wrapper::new(source.open().await.unwrap(), observer);
    let cluster = Deployment::start(shared.into(), 1).await;
    let node = &cluster.nodes[0];
    let mut streams = JoinSet::new();
    let mut watched = Vec::new();
    for count in [1000, 4000] {
        for key in (GRAINS..GRAINS + count).skip(watched.len()) {
            let mut events = Feed::events::<Journaled>().entity_live(node.system(), &key, 0);
            streams.spawn(async move { events.next().await.unwrap().unwrap().key });
            watched.push(key);
        }
        store.take_reads().await;
        store.polls.store(0, Relaxed);
        for key in 0..200 {
            cluster.write(0, Write::Event, key).await;
        }
        let polls = store.polls.load(Relaxed);
        let figures = format!("{} queries and {polls} polls", store.take_reads().await);
        report(&format!("{count} idle streams, 200 other writes"), &figures);
    }
    let writes = watched.iter().copied().map(|key| async move {
        node.grain::<Journaled>(key).append().await.unwrap();
    });
    join_all(writes).await;
    let delivered = tokio::time::timeout(TIMEOUT, streams.join_all()).await;
    let mut delivered: Vec<u64> = delivered.unwrap();
    delivered.sort_unstable();
    assert_eq!(delivered, watched);
    cluster.finish().await;
}

/// Uses as many grains and callers as the benchmark `writes`.
async fn sqlite() {
    const KEYS: u64 = 1000;
    let folder = tempfile::tempdir_in(env!("CARGO_TARGET_TMPDIR")).unwrap();
    let url = format!("sqlite:{}/akt.db", folder.path().display());
    let cluster = Deployment::start(url.into(), 1).await;
    for (age, calls) in [("fresh", 0), ("after 600,000 calls", 600_000)] {
        let callers = (0..KEYS).map(|key| async move {
            for _ in 0..calls / KEYS {
                cluster.write(0, Write::KeyedEvent, key).await;
            }
        });
        JoinSet::from_iter(callers).join_all().await;
        let writes = [Write::State, Write::Event, Write::KeyedEvent];
        let rates = cluster.write_rates(writes, 256, KEYS).await;
        for (name, rate) in ["state writes", "events", "keyed events"].iter().zip(rates) {
            let figures = format!("{rate:.0}/s, {:.2} of state writes", rate / rates[0]);
            report(&format!("SQLite, {age}: {name}"), &figures);
        }
    }
    cluster.finish().await;
}

async fn postgres(url: String, rows: Vec<&str>) {
    let database = Database::connect(url).await;
    database.report_latency("Commit of a plain client", database.commit);
    for row in rows {
        match row {
            "scaling" => Box::pin(scaling(&database)).await,
            "latency" => Box::pin(latency(&database)).await,
            "first" => Box::pin(first_writes(&database)).await,
            "sagas" => Box::pin(sagas(&database)).await,
            "hot" => Box::pin(hot_account(&database)).await,
            "long" => Box::pin(long_sagas(&database)).await,
            "streams" => Box::pin(idle_streams(&database)).await,
            _ => unreachable!("{row} does not use PostgreSQL"),
        }
    }
    database.drop_schema().await;
}

#[tokio::main(worker_threads = 2)]
async fn main() {
    let mut url = std::env::var("STORE").ok();
    let mut rows = Vec::new();
    for argument in std::env::args().skip(1) {
        if let Some(row) = ROWS.into_iter().find(|row| *row == argument) {
            rows.push(row);
        } else if argument.starts_with("postgres") {
            url = Some(argument);
        } else {
            assert_eq!(
                argument, "--bench",
                "expected a PostgreSQL URL or one of {ROWS:?}"
            );
        }
    }
    let uses_sqlite = url.is_none() || rows.contains(&"sqlite");
    if rows.is_empty() && url.is_some() {
        rows = ROWS.to_vec();
    }
    rows.retain(|row| *row != "sqlite");
    if !rows.is_empty() {
        Box::pin(postgres(
            url.expect("these rows need a PostgreSQL URL"),
            rows,
        ))
        .await;
    }
    if uses_sqlite {
        Box::pin(sqlite()).await;
    }
}
