//! Transfers and snapshot reads are linearizable under faults, in the simulator and on processes.

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicI64, Ordering};
use std::sync::{Arc, Mutex};

use akt::Node;
use akt::grain::{Calls, TransactionError};
use akt::node::NodeBuilder;
use akt::persistence::store::{StoreFuture, Write, WriteOutcome};
use akt::persistence::{Fault, MemoryStore, Store, StoreSource};
use akt::prelude::*;
use akt::testkit::sim::Simulation;
#[cfg(unix)]
use akt_tests::harness::{Harness, History};
#[cfg(unix)]
use akt_tests::support::Wait;
use akt_tests::wrapper::{Hooks, Wrapper};
use porcupine_rs::{Model, Operation};
use serde::{Deserialize, Serialize};

use crate::simulation::{SECOND, init_log, seed};

/// Accounts 0 to 2 store their state, and the others their events.
const ACCOUNTS: usize = 6;
const OPENING: i64 = 10;
const CLIENTS_PER_NODE: u64 = 2;

type Balances = [i64; ACCOUNTS];

#[grain(key = u64, name = "Checking", durable)]
#[derive(Default)]
struct Checking(i64);

#[handlers]
impl Checking {
    #[handler]
    pub fn change(&mut self, amount: i64) -> Result<i64, String> {
        // This comes before the check, so that an abort has something to undo.
        self.0 += amount;
        checked(self.0)
    }

    #[handler]
    pub fn balance(&self) -> i64 {
        OPENING + self.0
    }
}

#[grain(key = u64, name = "Savings", durable(events = i64, snapshot_every = 5))]
#[derive(Default)]
struct Savings(i64);

#[handlers]
impl Savings {
    #[handler]
    pub fn change(&self, amount: i64, ctx: &mut Ctx<Self>) -> Result<i64, String> {
        ctx.emit(amount);
        checked(self.0 + amount)
    }

    #[handler]
    pub fn balance(&self) -> i64 {
        OPENING + self.0
    }

    #[on(event)]
    fn apply(&mut self, amount: i64) {
        self.0 += amount;
    }
}

fn checked(change: i64) -> Result<i64, String> {
    let balance = Some(OPENING + change).filter(|balance| *balance >= 0);
    balance.ok_or_else(|| "insufficient funds".to_owned())
}

fn configure(node: NodeBuilder) -> NodeBuilder {
    node.grain::<Checking>().grain::<Savings>()
}

/// Adds `changes` to the balances, or reads all of them if there are none.
#[derive(Debug, Clone, Serialize, Deserialize)]
struct Op {
    began: i64,
    /// A transfer is also recorded before it is sent, without an end.
    ended: Option<i64>,
    changes: BTreeMap<usize, i64>,
    /// The resulting balances of its accounts, or `None` if the funds were insufficient.
    result: Option<Vec<i64>>,
}

impl Model for Op {
    type State = Balances;
    type Op = Self;
    type Metadata = ();

    fn init() -> Balances {
        [OPENING; ACCOUNTS]
    }

    fn step(before: &Balances, op: &Self) -> (bool, Balances) {
        if op.changes.is_empty() {
            return (op.result.as_deref() == Some(before), *before);
        }
        let mut after = *before;
        for (account, change) in &op.changes {
            after[*account] += change;
        }
        let is_covered = after.iter().all(|balance| *balance >= 0);
        let expected =
            is_covered.then(|| op.changes.keys().map(|account| after[*account]).collect());
        let is_right = op.ended.is_none() || op.result == expected;
        (is_right, if is_covered { after } else { *before })
    }
}

/// Returns the first rule that the history breaks.
fn violation(history: &[Op]) -> Option<String> {
    let mut reads = history.iter().filter(|op| op.changes.is_empty());
    if let Some(read) = reads.find(|read| {
        let balances = read.result.as_deref().unwrap();
        let is_conserved = balances.iter().sum::<i64>() == OPENING * ACCOUNTS as i64;
        !is_conserved || balances.iter().any(|balance| *balance < 0)
    }) {
        return Some(format!(
            "a read has a wrong total or a negative balance: {read:?}"
        ));
    }
    // The record of an end replaces that of the beginning.
    let ops: BTreeMap<_, _> = history.iter().map(|op| (op.began, op)).collect();
    let ops = ops.into_values().map(|op| Operation::<Op> {
        client_id: None,
        call_time: op.began,
        return_time: op.ended.unwrap_or(i64::MAX),
        op: op.clone(),
        metadata: None,
    });
    let ops: Vec<_> = ops.collect();
    (!porcupine_rs::check_operations(&ops)).then(|| "it is not linearizable".to_owned())
}

/// Returns `Some(None)` for a handler's error, and `None` if the attempt must be repeated.
async fn attempt<C>(node: &Node, calls: C, key: Option<i64>) -> Option<Option<Vec<i64>>>
where
    C: Calls<Output = (Vec<i64>, Vec<i64>), Error: std::fmt::Debug>,
{
    let mut transaction = node.transaction(calls).timeout(2 * SECOND);
    if let Some(key) = key {
        transaction = transaction.idempotency_key(key.to_string());
    }
    match transaction.await {
        Ok((checking, savings)) => Some(Some([checking, savings].concat())),
        Err(TransactionError::Handler { .. }) => Some(None),
        Err(error) if error.is_transient() => None,
        Err(error) => panic!("a fault caused a permanent error: {error:?}"),
    }
}

/// Transfers and reads forever. `now` must be strictly increasing across all nodes.
async fn load(node: Node, now: impl Fn() -> i64, record: impl Fn(Op)) {
    let checking = [0, 1, 2].map(|key| node.grain::<Checking>(key));
    let savings = [3, 4, 5].map(|key| node.grain::<Savings>(key));
    let client = async |_| {
        let mut ticks = tokio::time::interval(SECOND / 4);
        ticks.set_missed_tick_behavior(tokio::time::MissedTickBehavior::Delay);
        for turn in 0..u64::MAX {
            ticks.tick().await;
            let began = now();
            let mut op = Op {
                began,
                ended: None,
                changes: BTreeMap::new(),
                result: None,
            };
            if turn % 2 == 1 {
                let first: Vec<_> = checking.iter().map(|one| one.balance()).collect();
                let second: Vec<_> = savings.iter().map(|one| one.balance()).collect();
                let Some(result) = attempt(&node, (first, second), None).await else {
                    continue;
                };
                op.result = result;
            } else {
                let random =
                    (began.cast_unsigned().wrapping_mul(0x9E37_79B9_7F4A_7C15) >> 40) as usize;
                let from = random % ACCOUNTS;
                let to = (from + 1 + random / 8 % (ACCOUNTS - 1)) % ACCOUNTS;
                let amount = 1 + (random / 64 % 8) as i64;
                op.changes = [(from, -amount), (to, amount)].into();
                record(op.clone());
                op.result = loop {
                    let first = op
                        .changes
                        .range(..3)
                        .map(|(key, by)| checking[*key].change(*by));
                    let first: Vec<_> = first.collect();
                    let second = op
                        .changes
                        .range(3..)
                        .map(|(key, by)| savings[key - 3].change(*by));
                    let second: Vec<_> = second.collect();
                    match attempt(&node, (first, second), Some(began)).await {
                        Some(result) => break result,
                        None => drop(ticks.tick().await),
                    }
                };
            }
            op.ended = Some(now());
            record(op);
        }
    };
    futures_util::future::join_all((0..CLIENTS_PER_NODE).map(client)).await;
}

/// Returns `true` if the history has a committed transfer and a read.
fn has_progress<'a>(mut ops: impl Iterator<Item = &'a Op> + Clone) -> bool {
    let is_transfer = |op: &Op| !op.changes.is_empty() && op.result.is_some();
    ops.clone().any(is_transfer) && ops.any(|op| op.changes.is_empty())
}

struct Run {
    sim: Simulation,
    /// Each record has the node that made it.
    history: Arc<Mutex<Vec<(usize, Op)>>>,
    time: Arc<AtomicI64>,
}

impl Run {
    const NODES: usize = 3;

    fn new(seed: u64, store: Option<StoreSource>) -> Self {
        let mut sim = Simulation::new(seed, Self::NODES, move |_, node| match &store {
            Some(store) => configure(node).store(store.clone()),
            None => configure(node),
        });
        sim.set_step(SECOND / 200);
        // This leaves time for a fault between the messages of a transaction.
        sim.set_delay(SECOND / 200..SECOND / 25);
        let mut run = Self {
            sim,
            history: Arc::default(),
            time: Arc::default(),
        };
        (0..Self::NODES).for_each(|node| run.start(node));
        run.recover();
        run
    }

    fn start(&mut self, index: usize) {
        let history = self.history.clone();
        let time = self.time.clone();
        self.sim.start(index);
        self.sim.spawn(index, move |node| {
            let now = move || time.fetch_add(1, Ordering::Relaxed);
            load(node, now, move |op| {
                history.lock().unwrap().push((index, op))
            })
        });
    }

    /// Waits until every node transfers and reads again.
    fn recover(&mut self) {
        let from = self.history.lock().unwrap().len();
        let deadline = self.sim.elapsed() + 40 * SECOND;
        loop {
            self.sim.run_for(SECOND / 2);
            for node in 0..Self::NODES {
                if self.sim.start_error(node).is_some() {
                    self.start(node);
                }
            }
            let history = &self.history.lock().unwrap()[from..];
            let ops = |node| {
                history
                    .iter()
                    .filter(move |op| op.0 == node)
                    .map(|op| &op.1)
            };
            if (0..Self::NODES).all(|node| has_progress(ops(node))) {
                return;
            }
            assert!(self.sim.elapsed() < deadline, "a node is stuck");
        }
    }

    /// Makes transactions arrive during commits, so that they build on uncommitted ones.
    fn slow_down_commits(&mut self) {
        for node in 0..Self::NODES {
            self.sim.store(node).inject(Fault::SlowCommits(SECOND / 10));
        }
        self.sim.run_for(3 * SECOND);
    }

    fn fault(&mut self, fault: usize) {
        let node = self.sim.random(Self::NODES);
        let duration = SECOND / 10 * (1 + self.sim.random(150) as u32);
        let delay = SECOND / 200 * self.sim.random(100) as u32;
        self.sim.run_for(delay);
        println!(
            "{:?}: fault {fault} at node {node} for {duration:?}",
            self.sim.elapsed()
        );
        match fault {
            0 => {
                self.sim.crash(node);
                self.sim.run_for(duration / 2);
                self.start(node);
            }
            1 => {
                self.sim.pause(node);
                self.sim.run_for(duration);
                self.sim.resume(node);
            }
            2 => {
                self.sim.partition(&[node]);
                self.sim.run_for(duration);
            }
            3 => {
                self.sim.cut_store(node);
                self.sim.run_for(duration);
            }
            _ => {
                for node in 0..Self::NODES {
                    self.sim.shutdown(node);
                    self.start(node);
                    self.recover();
                }
            }
        }
        self.sim.heal();
        self.recover();
    }

    fn violation(&self) -> Option<String> {
        let history = self.history.lock().unwrap();
        violation(&history.iter().map(|(_, op)| op.clone()).collect::<Vec<_>>())
    }
}

/// Checks a seed with every fault. `AKT_RUNS=500` checks that many random seeds, with three random
/// faults each, and `AKT_SEED` repeats one of them.
#[test]
fn transfers_are_linearizable_under_random_faults() {
    init_log();
    let seeds: Vec<u64> = match (std::env::var("AKT_SEED"), std::env::var("AKT_RUNS")) {
        (Ok(given), _) => vec![given.parse().unwrap()],
        (_, Ok(runs)) => (0..runs.parse::<u32>().unwrap()).map(|_| seed()).collect(),
        _ => {
            let mut run = Run::new(1, None);
            (0..5).for_each(|fault| run.fault(fault));
            run.slow_down_commits();
            run.fault(0);
            return assert_eq!(run.violation(), None);
        }
    };
    for seed in seeds {
        println!("seed {seed}");
        let mut run = Run::new(seed, None);
        for _ in 0..3 {
            if seed % 2 == 1 {
                run.slow_down_commits();
            }
            let fault = run.sim.random(5);
            run.fault(fault);
        }
        assert_eq!(run.violation(), None, "seed {seed}");
    }
}

/// Commits each write of a transaction on its own.
struct Separately;

impl Hooks for Separately {
    fn commit_transactions<'a>(
        &'a self,
        inner: &'a dyn Store,
        all: Vec<Vec<Write>>,
    ) -> StoreFuture<'a, Vec<WriteOutcome>> {
        Box::pin(async move {
            let mut outcomes = Vec::new();
            for writes in all {
                let has_conflict = inner
                    .commit(writes)
                    .await?
                    .contains(&WriteOutcome::Conflict);
                outcomes.push(match has_conflict {
                    true => WriteOutcome::Conflict,
                    false => WriteOutcome::Committed,
                });
            }
            Ok(outcomes)
        })
    }
}

#[test]
fn check_fails_if_grains_commit_separately() {
    let store = StoreSource::from(Wrapper::new(Arc::new(MemoryStore::new()), Separately));
    let mut run = Run::new(1, Some(store));
    // Both sides of a partition activate the grains, so some writes of a transaction are stale.
    run.sim.partition(&[0]);
    let deadline = run.sim.elapsed() + 60 * SECOND;
    while run.violation().is_none() {
        assert!(run.sim.elapsed() < deadline, "the check found nothing");
        run.sim.run_for(2 * SECOND);
    }
}

#[cfg(unix)]
fn ops(history: &History, from: usize, nodes: &[usize]) -> Vec<Op> {
    let lines = history.lines[from..].iter();
    let lines = lines.filter(|(node, _)| nodes.contains(node));
    // A process that is killed may leave half a line, of an operation that has had no effect yet or
    // whose beginning is recorded.
    lines
        .filter_map(|(_, line)| serde_json::from_str(line.strip_prefix("op ")?).ok())
        .collect()
}

#[test]
#[cfg(unix)]
#[ignore = "needs PostgreSQL"]
fn processes_are_linearizable_under_kills_pauses_partitions_and_restarts() {
    #[tokio::main(flavor = "current_thread")]
    async fn member(_: &std::path::Path) {
        let node = configure(Node::builder("bank")).start().await.unwrap();
        println!("ready");
        let now = || std::time::UNIX_EPOCH.elapsed().unwrap().as_nanos() as i64;
        let print = |op| println!("op {}", serde_json::to_string(&op).unwrap());
        tokio::select! {
            () = load(node.clone(), now, print) => {}
            _ = node.terminated() => {}
        }
    }
    let mut harness = Harness::new(member);
    let url = std::env::var("AKT_TEST_POSTGRES").unwrap();
    let schema = format!("transactions_{}", seed());
    tokio::runtime::Runtime::new().unwrap().wait(async {
        let (client, connection) = tokio_postgres::connect(&url, tokio_postgres::NoTls)
            .await
            .unwrap();
        tokio::spawn(connection);
        client
            .batch_execute(&format!("CREATE SCHEMA {schema}"))
            .await
            .unwrap();
    });
    harness.env = vec![("AKT_STORE", format!("{url}?schema={schema}").leak())];
    let recover = |harness: &mut Harness, nodes: &[usize]| {
        let from = harness.history.lines.len();
        harness.until("transfers and reads", |history| {
            nodes
                .iter()
                .all(|node| has_progress(ops(history, from, &[*node]).iter()))
        });
    };
    let all = [0, 1, 2];
    all.into_iter().for_each(|node| harness.start(node));
    recover(&mut harness, &all);
    harness.pause(1);
    recover(&mut harness, &[0, 2]);
    harness.resume(1);
    recover(&mut harness, &all);
    harness.partition(&[2]);
    recover(&mut harness, &[0, 1]);
    harness.heal();
    recover(&mut harness, &all);
    harness.kill(1);
    harness.spawn(1);
    recover(&mut harness, &all);
    for node in [1, 2] {
        harness.terminate(node);
        harness.start(node);
        recover(&mut harness, &all);
    }
    assert_eq!(violation(&ops(&harness.history, 0, &all)), None);
}
