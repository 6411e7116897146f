//! The connections and statements that nodes cost a server with default settings.

use std::time::Duration;

use akt::node::NodeBuilder;
use akt::persistence::encryption::{Encryption, MasterKey, PostgresKeyStore};
use akt::persistence::store::{
    LogSync, ProjectionChange, ProjectionWrite, SaveOutcome, Statement, Write,
};
use akt::persistence::{PostgresStore, StoreSource};
use akt::projection::{Feed, Projection};
use akt_tests::support::{Warnings, eventually};
use akt_tests::wrapper::Wrapper;
use tokio::time::{self, Instant};
use tokio_postgres::Client;

use crate::durable::cluster::identity;
use crate::durable::fixtures::*;
use crate::durable::postgres::connect;
use crate::durable::postgres_server::Server;

const CONNECTIONS: &str = "SELECT FROM pg_stat_activity WHERE usename = 'app'";
const PROJECTED: &str = "SELECT FROM seen";

/// A server with the unprivileged role `app`.
struct Setup {
    server: Server,
    admin: Client,
    url: String,
}

impl Setup {
    async fn new() -> Self {
        let server = Server::start();
        let admin = connect(&server.url()).await;
        let url = server.url().replace("akt@", "app@");
        let setup = Self { server, admin, url };
        setup
            .run("CREATE ROLE app LOGIN; GRANT ALL ON SCHEMA public TO app")
            .await;
        setup
    }

    /// Also creates the tables, whose index is built outside the budget.
    async fn with_tables() -> Self {
        let setup = Self::new().await;
        drop(setup.store("").await);
        setup.wait_for_rows(CONNECTIONS, 0).await;
        setup
    }

    async fn store(&self, parameters: &str) -> PostgresStore {
        let url = format!("{}?{parameters}", self.url);
        PostgresStore::connect(&url).await.unwrap()
    }

    async fn run(&self, sql: &str) {
        self.admin.batch_execute(sql).await.unwrap();
    }

    async fn rows(&self, sql: &str) -> usize {
        self.admin.query(sql, &[]).await.unwrap().len()
    }

    async fn wait_for_rows(&self, sql: &str, count: usize) {
        eventually(sql, async || {
            let rows = self.admin.query(sql, &[]).await;
            rows.is_ok_and(|rows| rows.len() == count)
        })
        .await;
    }

    fn logged(&self, text: &str) -> usize {
        let log = std::fs::read_to_string(self.server.folder.path().join("log"));
        log.unwrap().matches(text).count()
    }
}

fn member(store: impl Into<StoreSource>) -> NodeBuilder {
    builder(store).listen("127.0.0.1:0").identity(identity())
}

/// Starts a member with two durable kinds, encryption and a projection.
async fn host(store: impl Into<StoreSource>, key_url: &str, seed: Option<&Node>) -> Node {
    let keys = PostgresKeyStore::connect(key_url).await.unwrap();
    let projection = Projection::sql("seen", Feed::events::<Account>(), |event, sql| {
        sql.execute("INSERT INTO seen VALUES ($1)", (event.id(),));
        Ok(())
    });
    let builder = member(store)
        .seeds(seed.map(|seed| seed.cluster().local_node().addr))
        .encryption(Encryption::new(MasterKey::new([1; 32]), keys))
        .grain::<List>()
        .grain::<Account>()
        .projection(projection.setup_sql(["CREATE TABLE seen (id TEXT)"]));
    builder.start().await.unwrap()
}

fn deposit(node: &Node, key: usize) -> impl Future<Output = Result<(), AskError>> + Send + use<> {
    let account = node.grain::<Account>(key.to_string());
    let call = account.emit(vec![Change::Deposited(1)]);
    call.timeout(secs(30)).into_future()
}

/// Runs more slow queries at once than the store has connections.
async fn burst(store: &PostgresStore) {
    let slow = || Statement::new("SELECT 1 FROM pg_sleep(0.05)", ());
    for result in join_all((0..12).map(|_| store.projections().query(slow()))).await {
        result.unwrap();
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs PostgreSQL"]
async fn nodes_start_together_and_serve_a_light_load() {
    let count: usize = std::env::var("AKT_TEST_NODES").map_or(3, |count| count.parse().unwrap());
    let setup = Setup::new().await;
    let url = &setup.url;
    let seed = member("memory:").start().await.unwrap();
    let nodes = join_all((0..count).map(|_| Box::pin(host(url.as_str(), url, Some(&seed))))).await;
    let requests = count * 20;
    let mut ticks = time::interval(Duration::from_millis(50));
    let mut calls = Vec::new();
    let mut peak = 0;
    for key in 0..requests {
        let began = ticks.tick().await;
        let call = deposit(&nodes[key % count], key);
        calls.push(tokio::spawn(
            async move { call.await.map(|()| began.elapsed()) },
        ));
        peak = setup.rows(CONNECTIONS).await.max(peak);
    }
    let last = setup.rows(CONNECTIONS).await;
    let times = join_all(calls).await.into_iter();
    let slowest = times.map(|time| time.unwrap().unwrap()).max().unwrap();
    println!(
        "{count} nodes: {peak} connections at most, {last} at the end; slowest call {slowest:?}"
    );
    setup.wait_for_rows(PROJECTED, requests).await;
    eventually("two connections per node", async || {
        setup.rows(CONNECTIONS).await <= 2 * count
    })
    .await;
}

async fn check_idle_node(key_database: &str, connections: usize, is_wrapped: bool) {
    let setup = Setup::new().await;
    setup.run("CREATE DATABASE keys OWNER app").await;
    setup.run("ALTER ROLE app SET log_statement = 'all'").await;
    let url = format!("{}?pool_idle_timeout=2", setup.url);
    let key_url = url.replace("/postgres?", &format!("/{key_database}?"));
    let mut store = StoreSource::from(&*url);
    if is_wrapped {
        store = Wrapper::new(store.open().await.unwrap(), ()).into();
    }
    let node = Box::pin(host(store, &key_url, None)).await;
    deposit(&node, 0).await.unwrap();
    setup.wait_for_rows(PROJECTED, 1).await;
    pass(5).await;
    let statements = || setup.logged("LOG:  execute") + setup.logged("LOG:  statement");
    eventually("at most 5 statements per second", async || {
        let before = statements();
        let began = Instant::now();
        pass(5).await;
        let rate = (statements() - before) as f64 / began.elapsed().as_secs_f64();
        let open = setup.rows(CONNECTIONS).await;
        println!("idle, keys in {key_database:?}: {rate:.1} statements/s, {open} connections");
        rate <= 5.0 && open == connections
    })
    .await;

    // Only polling tells the idle node of another cluster's event and reminder.
    let keys = PostgresKeyStore::connect(&key_url).await.unwrap();
    let other = builder(&*url)
        .exclusive_store(false)
        .encryption(Encryption::new(MasterKey::new([1; 32]), keys));
    let other = other
        .grain::<List>()
        .grain::<Account>()
        .start()
        .await
        .unwrap();
    deposit(&other, 1).await.unwrap();
    let remind = run(&list(&other, "a"), |_, ctx| {
        ctx.reminder("r").once(secs(1), |me| me.push(1));
    });
    remind.await.unwrap();
    other.shutdown().await;
    setup.wait_for_rows(PROJECTED, 2).await;
    let reminders = "SELECT FROM akt_records WHERE kind = 'List' AND due IS NOT NULL";
    setup.wait_for_rows(reminders, 0).await;
    assert_eq!(filled(&list(&node, "a"), 1).await, [1]);
}

#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn idle_node_runs_at_most_five_statements_per_second() {
    tokio::join!(
        Box::pin(check_idle_node("postgres", 1, false)),
        Box::pin(check_idle_node("postgres", 1, true)),
        Box::pin(check_idle_node("keys", 2, false))
    );
}

#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn one_connection_serves_all_jobs() {
    let setup = Setup::new().await;
    setup.run("CREATE SCHEMA keys AUTHORIZATION app").await;
    let url = format!("{}?pool_max=1&pool_idle_timeout=0", setup.url);
    let key_url = format!("{url}&schema=keys");
    let node = Box::pin(host(&*url, &key_url, None)).await;
    let results = join_all((0..50).map(|key| deposit(&node, key))).await;
    results.into_iter().for_each(Result::unwrap);
    setup.wait_for_rows(PROJECTED, 50).await;
    setup.wait_for_rows(CONNECTIONS, 1).await;
}

#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn failed_query_keeps_its_connection() {
    let setup = Setup::new().await;
    let store = setup.store("pool_max=1&pool_idle_timeout=0").await;
    let query = |sql: &'static str| store.projections().query(Statement::new(sql, ()));
    let session = query("SELECT pg_backend_pid()").await.unwrap();
    query("SELECT 1 FROM missing").await.unwrap_err();
    query("SELECT 1 / 0").await.unwrap_err();
    assert_eq!(query("SELECT pg_backend_pid()").await.unwrap(), session);
}

#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn settings_do_not_pass_between_jobs() {
    let setup = Setup::new().await;
    let store = setup.store("pool_max=1").await;
    assert_eq!(store.concurrent_commits(), 1);
    let select = Statement::new("SELECT 1 WHERE current_setting('enable_seqscan')::bool", ());
    assert_eq!(store.projections().query(select).await.unwrap().len(), 1);
    let hidden_set = "DO $$ BEGIN SET default_transaction_read_only = on; END $$";
    let write = ProjectionWrite {
        name: "a".to_owned(),
        kind: "List".to_owned(),
        version: 1,
        change: ProjectionChange::Create {
            data: "".into(),
            offsets: Box::new([0; _]),
        },
        statements: vec![Statement::new(hidden_set, ())],
    };
    assert_eq!(
        store.projections().save(write).await.unwrap(),
        SaveOutcome::Committed
    );
    store
        .activate(vec![entity("List", "a")], LogSync::Awaited)
        .await
        .unwrap();
}

#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn budget_grows_with_load_and_shrinks_on_a_refusal() {
    let setup = Setup::with_tables().await;
    setup.run("ALTER ROLE app CONNECTION LIMIT 3").await;
    let store = setup.store("pool_idle_timeout=0").await;
    eventually("a refusal, and one connection fewer", async || {
        burst(&store).await;
        setup.logged("too many connections") > 0 && setup.rows(CONNECTIONS).await == 2
    })
    .await;
}

#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn busy_node_leaves_the_last_connections_to_others() {
    let setup = Setup::with_tables().await;
    let url = setup.server.url();
    let _others = join_all((0..88).map(|_| connect(&url))).await;
    // A query that waits for a second may take a connection, so a slow round is repeated.
    eventually("a burst on one connection", async || {
        let store = setup.store("pool_idle_timeout=0").await;
        burst(&store).await;
        setup.rows(CONNECTIONS).await == 1
    })
    .await;
}

#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn full_server_is_awaited_at_startup_and_reported_later() {
    let warnings = Warnings::capture();
    let setup = Setup::with_tables().await;
    setup.run("ALTER ROLE app CONNECTION LIMIT 0").await;
    let admit = async {
        eventually("retries", async || {
            setup.logged("too many connections") >= 6
        })
        .await;
        setup.run("ALTER ROLE app CONNECTION LIMIT -1").await;
    };
    let start = Box::pin(node_at(&*setup.url, 0));
    let (node, keys, ()) = tokio::join!(start, PostgresKeyStore::connect(&setup.url), admit);
    keys.unwrap();
    assert!(warnings.take().contains("retrying"));

    setup.run("ALTER ROLE app CONNECTION LIMIT 0").await;
    let end = CONNECTIONS.replace("SELECT", "SELECT pg_terminate_backend(pid)");
    eventually("a warning", async || {
        setup.run(&end).await;
        warnings
            .take()
            .contains("starved of PostgreSQL connections")
    })
    .await;
    setup.run("ALTER ROLE app CONNECTION LIMIT -1").await;
    eventually("a write", async || deposit(&node, 0).await.is_ok()).await;
}

#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn old_snapshot_is_reported() {
    const TRANSACTIONS: &str =
        "DO $$ BEGIN FOR i IN 0..10000 LOOP PERFORM pg_current_xact_id(); COMMIT; END LOOP; END $$";
    let warnings = Warnings::capture();
    let setup = Setup::with_tables().await;
    let store = setup.store("pool_idle_timeout=0").await;
    let holder = connect(&setup.server.url()).await;
    holder
        .batch_execute("BEGIN ISOLATION LEVEL REPEATABLE READ")
        .await
        .unwrap();
    let row = holder.query_one("SELECT pg_backend_pid()", &[]).await;
    let advice = format!("end the session with PID {}", row.unwrap().get::<_, i32>(0));
    setup.run(TRANSACTIONS).await;
    let mut is_reported = false;
    for _ in 0..100 {
        time::pause();
        time::advance(secs(61)).await;
        time::resume();
        let write = Write::new(entity("List", "a"), 1, 0);
        store.commit(vec![write]).await.unwrap();
        // The check runs in the background, and the next jump of the clock would time it out.
        setup.run("SELECT pg_sleep(0.1)").await;
        is_reported = warnings.take().contains(&advice);
        if is_reported {
            break;
        }
    }
    assert!(is_reported);
}
