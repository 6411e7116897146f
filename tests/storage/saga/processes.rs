//! Transfers run in real processes while they are killed and the database restarts.
//!
//! The outcome of each transfer is known in advance, so every balance must be exact.
//! Half of them are started by a call, and half by an event. `AKT_TRANSFERS` sets their number.

use std::path::Path;
use std::process::Command;
use std::time::{Duration, Instant};

use akt::node::NodeBuilder;
use akt::persistence::encryption::{PostgresKeyStore, SqliteKeyStore};
use akt::projection::{Feed, Projection};
use akt_tests::harness::Harness;
use futures_util::StreamExt;
use tokio::io::{AsyncBufReadExt, BufReader};

use crate::durable::fixtures::end_leases;
use crate::saga::fixtures::*;

const ACCOUNTS: u64 = 50;
const OPENING: u64 = 1_000_000;
const CREATE: &str = "CREATE TABLE balances (id BIGINT PRIMARY KEY, amount BIGINT)";
const ADD: &str = "INSERT INTO balances VALUES ($1, $2)
                   ON CONFLICT (id) DO UPDATE SET amount = balances.amount + $2";

/// Frozen accounts refuse deposits, so transfers to them are refunded.
fn is_frozen(key: u64) -> bool {
    key < ACCOUNTS / 5
}

fn planned(id: u64) -> Transfer {
    let open = ACCOUNTS - ACCOUNTS / 5;
    transfer(ACCOUNTS - 1 - id % open, id * 7 % ACCOUNTS, 1 + id % 97)
}

async fn configure(builder: NodeBuilder, url: &str) -> NodeBuilder {
    let encryption = match url.strip_prefix("sqlite:") {
        Some(path) => {
            let keys = SqliteKeyStore::open(format!("{path}.keys")).await;
            Encryption::new(master(1), keys.unwrap())
        }
        None => Encryption::new(master(1), PostgresKeyStore::connect(url).await.unwrap()),
    };
    let feed = Feed::events::<Account>();
    let balances = Projection::sql("balances", feed, |event, tx| {
        let change = match event.value {
            Change::Deposited(amount) => amount as i64,
            Change::Withdrawn(amount) => -(amount as i64),
            _ => return Ok(()),
        };
        tx.execute(ADD, (event.key as i64, change));
        Ok(())
    });
    let orders = Projection::new("orders", feed, |event, system| async move {
        if let Change::Ordered(id, transfer) = event.value {
            system.saga(id).start(transfer).await?;
        }
        Ok(())
    });
    builder
        .encryption(encryption)
        .saga::<Transfer>()
        .projection(balances.setup_sql([CREATE]))
        .projection(orders)
}

#[tokio::main(worker_threads = 2)]
async fn serve(_: &Path) {
    let url = std::env::var("AKT_STORE").unwrap();
    let node = configure(Node::builder("saga").grain::<Account>(), &url).await;
    let node = node.start().await.unwrap();
    println!("ready");
    // Standard input closes when the test exits.
    let mut lines = BufReader::new(tokio::io::stdin()).lines();
    while let Some(line) = lines.next_line().await.unwrap() {
        let (first, end) = line.split_once(' ').unwrap();
        let ids = futures_util::stream::iter(first.parse().unwrap()..end.parse().unwrap());
        ids.for_each_concurrent(48, |id| run(&node, id)).await;
    }
}

async fn run(node: &Node, id: u64) {
    let saga = node.saga::<Transfer>(id.to_string());
    let began = Instant::now();
    let mut ticks = tokio::time::interval(Duration::from_millis(200));
    ticks.set_missed_tick_behavior(tokio::time::MissedTickBehavior::Delay);
    loop {
        ticks.tick().await;
        let transfer = planned(id);
        let started = if (id / 10).is_multiple_of(2) {
            saga.start(transfer).timeout(secs(2)).await.map(drop)
        } else {
            let account = node.grain::<Account>(transfer.from);
            account
                .order(id.to_string(), transfer)
                .timeout(secs(2))
                .await
        };
        match started {
            Ok(()) => break,
            Err(error) if error.is_transient() => println!("retry {error}"),
            Err(error) => return println!("fail {id}: {error}"),
        }
    }
    // A call to a killed node would wait for the remoting timeout.
    let result = loop {
        if let Ok(result) = tokio::time::timeout(secs(2), saga.result()).await {
            break result;
        }
    };
    match result {
        Ok(_) | Err(SagaError::Failed(_)) => println!("ack {id} 0 {}", began.elapsed().as_micros()),
        Err(error) => println!("fail {id}: {error}"),
    }
}

#[tokio::main]
async fn open_accounts(url: &str) {
    let node = configure(builder(url), url).await.start().await.unwrap();
    let open = async |key| {
        let account = node.grain::<Account>(key);
        account.deposit(OPENING).await.unwrap();
        account.freeze(is_frozen(key)).await.unwrap();
    };
    join_all((0..ACCOUNTS).map(open)).await;
    node.shutdown().await;
}

#[tokio::main]
async fn verify(url: &str, count: u64) {
    end_leases(url).await;
    let node = configure(builder(url), url).await.start().await.unwrap();
    let mut expected = vec![OPENING; ACCOUNTS as usize];
    let mut refunds = 0;
    for ids in Vec::from_iter(0..count).chunks(200) {
        let status = |id: &u64| node.saga::<Transfer>(id.to_string()).status().into_future();
        for (id, status) in ids.iter().zip(join_all(ids.iter().map(status)).await) {
            let Transfer { from, to, amount } = planned(*id);
            if is_frozen(to) {
                assert_eq!(status, Ok(SagaStatus::Compensated), "transfer {id}");
                refunds += 1;
            } else {
                assert_eq!(status, Ok(SagaStatus::Completed), "transfer {id}");
                expected[from as usize] -= amount;
                expected[to as usize] += amount;
            }
        }
    }
    let balances = join_all((0..ACCOUNTS).map(|key| balance(&node, key))).await;
    assert_eq!(balances.iter().sum::<u64>(), ACCOUNTS * OPENING);
    assert_eq!(balances, expected);
    assert!(refunds > 0);
    soon(node.projection("balances").caught_up()).await.unwrap();
    let projections = node.projections();
    let select = "SELECT amount FROM balances ORDER BY id";
    let rows = projections.query(select, ()).await.unwrap();
    let table = rows.iter().map(|row| row[0].as_i64().unwrap() as u64);
    assert_eq!(Vec::from_iter(table), balances);
    println!("{count} transfers ended, {refunds} of them compensated");
}

#[derive(Debug, Clone, Copy)]
enum Failure {
    Kill,
    RestartDatabase,
}

/// Runs the transfers in rounds, and injects one failure a quarter into each.
fn transfer_through(mut harness: Harness, url: &str, failures: &[Failure]) {
    let count = std::env::var("AKT_TRANSFERS").map_or(100 * failures.len(), |n| n.parse().unwrap());
    let rounds = failures.len().max(count / 1000);
    open_accounts(url);
    harness.env = vec![("AKT_STORE", url.to_owned().leak())];
    (0..3).for_each(|node| harness.start(node));
    let wait_for = |harness: &mut Harness, target| {
        while harness.history.acks.len() < target {
            let seen = harness.history.acks.len();
            harness.until("a transfer to end", |history| history.acks.len() > seen);
        }
    };
    for (round, failure) in failures.iter().cycle().take(rounds).enumerate() {
        let first = count * round / rounds;
        let end = count * (round + 1) / rounds;
        let victim = round % 3;
        let caller = (round + 1) % 3;
        harness.send(caller, &format!("{first} {end}"));
        wait_for(&mut harness, first + (end - first) / 4);
        match *failure {
            Failure::Kill => {
                harness.kill(victim);
                harness.start(victim);
            }
            Failure::RestartDatabase => {
                let restart = std::env::var("AKT_TEST_POSTGRES_RESTART").unwrap();
                let status = Command::new("sh").args(["-c", &restart]).status();
                assert!(status.unwrap().success());
            }
        }
        wait_for(&mut harness, end);
        let slowest = harness.history.latency(100, |ack| ack.key >= first as u64);
        println!("{failure:?}: {end} ended, the slowest after {slowest:.1?}");
    }
    (0..3).for_each(|node| harness.kill(node));
    verify(url, count as u64);
}

#[test]
fn sqlite_transfers_survive_a_kill() {
    let harness = Harness::new(serve);
    let folder = tempfile::tempdir().unwrap();
    let url = format!("sqlite:{}/shared.db", folder.path().display());
    transfer_through(harness, &url, &[Failure::Kill]);
}

#[test]
#[ignore = "needs PostgreSQL"]
fn postgres_transfers_survive_kills_and_restarts() {
    use Failure::{Kill, RestartDatabase};
    let harness = Harness::new(serve);
    let url = akt_tests::support::outside(database("processes"));
    transfer_through(harness, &url, &[Kill, RestartDatabase]);
}
