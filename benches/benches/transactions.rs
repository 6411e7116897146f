//! Random transfers as transactions, beside a plain client that runs `BEGIN`, two `UPDATE`s and
//! `COMMIT`.
//!
//! Runs on SQLite, and on PostgreSQL too under `.ci/services`. The three nodes are in this process,
//! and talk over QUIC. Prints the median of three interleaved rounds.
#![allow(
    clippy::disallowed_methods,
    clippy::indexing_slicing,
    clippy::print_stdout,
    clippy::unwrap_used,
    unreachable_pub,
    reason = "a benchmark uses tokio directly and prints"
)]

use std::hash::{BuildHasher, RandomState};
use std::sync::Arc;
use std::time::{Duration, Instant};

use akt::Node;
use akt::prelude::*;
use akt_benches::percentile;
use tokio::sync::Mutex;
use tokio::task::JoinSet;

const ACCOUNTS: u32 = 10_000;
const CALLERS: usize = 256;
const PERIOD: Duration = Duration::from_secs(2);

#[grain(key = u32, name = "Account", durable)]
#[derive(Default)]
struct Account(i64);

#[handlers]
impl Account {
    #[handler]
    pub fn change(&mut self, amount: i64) -> i64 {
        self.0 += amount;
        self.0
    }
}

enum Bank {
    Akt(Vec<Node>),
    Sqlite(Arc<Mutex<rusqlite::Connection>>),
    Postgres(deadpool_postgres::Pool),
}

impl Bank {
    /// Returns `false` if the transfer was aborted.
    async fn transfer(&self, caller: usize, from: u32, to: u32) -> bool {
        // A plain client must sort its rows too, or it deadlocks.
        let mut changes = [(i64::from(from), -1_i64), (i64::from(to), 1)];
        changes.sort_unstable();
        match self {
            Self::Akt(nodes) => {
                let node = &nodes[caller % nodes.len()];
                let [from, to] = [from, to].map(|key| node.grain::<Account>(key));
                let transfer = node.transaction((from.change(-1), to.change(1)));
                transfer.await.is_ok()
            }
            Self::Sqlite(connection) => {
                const UPDATE: &str = "UPDATE balances SET balance = balance + ?2 WHERE key = ?1";
                let mut connection = Arc::clone(connection).lock_owned().await;
                let transfer = tokio::task::spawn_blocking(move || {
                    let transaction = connection.transaction()?;
                    for change in changes {
                        transaction.prepare_cached(UPDATE)?.execute(change)?;
                    }
                    transaction.commit()
                });
                transfer.await.unwrap().is_ok()
            }
            Self::Postgres(pool) => {
                const UPDATE: &str = "UPDATE balances SET balance = balance + $2 WHERE key = $1";
                let mut client = pool.get().await.unwrap();
                let update = client.prepare_cached(UPDATE).await.unwrap();
                let transaction = client.transaction().await.unwrap();
                for (key, amount) in changes {
                    let updated = transaction.execute(&update, &[&key, &amount]).await;
                    updated.unwrap();
                }
                transaction.commit().await.is_ok()
            }
        }
    }
}

#[derive(Default)]
struct Tally {
    committed: f64,
    aborted: u64,
}

/// Runs closed-loop callers, and returns their commits per second and their aborts.
async fn measure(bank: &Arc<Bank>, accounts: u32) -> Tally {
    let began = Instant::now();
    let callers = (0..CALLERS).map(|caller| {
        let bank = Arc::clone(bank);
        async move {
            let random = RandomState::new();
            let mut tally = Tally::default();
            while began.elapsed() < PERIOD {
                let number = random.hash_one(began.elapsed());
                let pick = |shift: u32, bound: u32| {
                    u32::try_from((number >> shift) % u64::from(bound)).unwrap()
                };
                let from = pick(0, accounts);
                let to = (from + 1 + pick(32, accounts - 1)) % accounts;
                if bank.transfer(caller, from, to).await {
                    tally.committed += 1.0;
                } else {
                    tally.aborted += 1;
                }
            }
            tally
        }
    });
    let tallies = JoinSet::from_iter(callers).join_all().await;
    let committed: f64 = tallies.iter().map(|tally| tally.committed).sum();
    Tally {
        committed: committed / began.elapsed().as_secs_f64(),
        aborted: tallies.iter().map(|tally| tally.aborted).sum(),
    }
}

async fn start(store: &str, count: usize) -> Vec<Node> {
    let mut nodes: Vec<Node> = Vec::new();
    for _ in 0..count {
        let mut builder = Node::builder("bench").read_env(false).store(store);
        if count > 1 {
            let seed = nodes.first().map(|seed| seed.cluster().local_node().addr);
            let identity = Identity::development("bench").unwrap();
            builder = builder.listen("127.0.0.1:0").seeds(seed).identity(identity);
        }
        nodes.push(builder.grain::<Account>().start().await.unwrap());
    }
    let accounts = (0..ACCOUNTS).map(|key| nodes[0].grain::<Account>(key).change(0).into_future());
    let activated = JoinSet::from_iter(accounts).join_all().await;
    assert!(activated.iter().all(Result::is_ok));
    nodes
}

async fn compare(database: &str, store: &str, plain: Bank) {
    let plain = Arc::new(plain);
    for count in [1, 3] {
        let nodes = start(store, count).await;
        let akt = Arc::new(Bank::Akt(nodes.clone()));
        for accounts in [ACCOUNTS, 10] {
            let mut ours = Vec::new();
            let mut theirs = Vec::new();
            let mut aborted = 0;
            for _ in 0..3 {
                let tally = measure(&akt, accounts).await;
                ours.push(tally.committed);
                aborted += tally.aborted;
                theirs.push(measure(&plain, accounts).await.committed);
            }
            let ours = percentile(&ours, 50);
            let theirs = percentile(&theirs, 50);
            let ratio = ours / theirs;
            println!(
                "{database}, {count} node(s), {accounts} accounts: {ours:.0}/s with {aborted} aborts, \
                 {ratio:.2} times the plain client's {theirs:.0}/s"
            );
        }
        for node in nodes {
            node.shutdown().await;
        }
    }
}

#[tokio::main(worker_threads = 2)]
async fn main() {
    let table = format!(
        "CREATE TABLE balances (key BIGINT PRIMARY KEY, balance BIGINT);
         WITH RECURSIVE keys (key) AS (SELECT 0 UNION ALL SELECT key + 1 FROM keys WHERE key < {ACCOUNTS})
         INSERT INTO balances SELECT key, 0 FROM keys"
    );
    let folder = tempfile::tempdir_in(env!("CARGO_TARGET_TMPDIR")).unwrap();
    let connection = rusqlite::Connection::open(folder.path().join("plain.db")).unwrap();
    let settings = "PRAGMA journal_mode = WAL; PRAGMA synchronous = FULL";
    connection
        .execute_batch(&format!("{settings}; {table}"))
        .unwrap();
    let store = format!("sqlite:{}", folder.path().join("akt.db").display());
    compare(
        "SQLite",
        &store,
        Bank::Sqlite(Arc::new(Mutex::new(connection))),
    )
    .await;

    if let Ok(url) = std::env::var("AKT_TEST_POSTGRES") {
        let url = url + "?sslmode=disable";
        let manager = deadpool_postgres::Manager::new(url.parse().unwrap(), tokio_postgres::NoTls);
        let pool = deadpool_postgres::Pool::builder(manager).max_size(16);
        let pool = pool.build().unwrap();
        pool.get()
            .await
            .unwrap()
            .batch_execute(&table)
            .await
            .unwrap();
        compare("PostgreSQL", &url, Bank::Postgres(pool)).await;
    }
}
