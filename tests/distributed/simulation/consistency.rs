//! Linearizability of strict grains, singletons and named actors under random faults.

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicI64, Ordering};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use akt::testkit::sim::Simulation;
use futures_core::future::BoxFuture;
use futures_util::StreamExt;
use futures_util::stream::FuturesUnordered;

use crate::simulation::register::{Database, Record, all_written, is_linearizable};
use crate::simulation::{SECOND, register, seed};

const NODES: usize = 5;

#[derive(Default)]
pub struct FakeDatabase {
    ignores_tokens: bool,
    rows: Mutex<BTreeMap<u64, Row>>,
}

#[derive(Debug, Default, Clone, Copy, PartialEq)]
struct Row {
    token: u64,
    value: u64,
}

impl Database for FakeDatabase {
    fn open(&self, key: u64, token: u64) -> u64 {
        let mut rows = self.rows.lock().unwrap();
        let row = rows.entry(key).or_default();
        row.token = row.token.max(token);
        row.value
    }

    fn write(&self, key: u64, token: u64, value: u64) -> BoxFuture<'_, bool> {
        Box::pin(async move {
            tokio::time::sleep(SECOND / 20).await;
            let mut rows = self.rows.lock().unwrap();
            let row = rows.get_mut(&key).unwrap();
            let is_accepted = self.ignores_tokens || token >= row.token;
            if is_accepted {
                row.value = value;
            }
            is_accepted
        })
    }
}

struct Run {
    database: Arc<FakeDatabase>,
    sim: Simulation,
    history: Arc<Mutex<Vec<Record>>>,
    time: Arc<AtomicI64>,
    is_strict: bool,
}

impl Run {
    fn new(seed: u64, is_strict: bool, ignores_tokens: bool) -> Self {
        let database = Arc::new(FakeDatabase {
            ignores_tokens,
            ..FakeDatabase::default()
        });
        let shared = database.clone();
        let mut sim = Simulation::new(seed, NODES, move |_, node| {
            register::configure(
                node.data_dir("data")
                    .join_timeout(600 * SECOND)
                    .cluster(|cluster| cluster.gossip_interval(SECOND / 2)),
                shared.clone(),
                is_strict,
            )
        });
        sim.set_step(SECOND / 100);
        let mut run = Self {
            database,
            sim,
            history: Arc::default(),
            time: Arc::new(1.into()),
            is_strict,
        };
        (0..NODES).for_each(|node| run.start(node));
        run.recover();
        run
    }

    fn start(&mut self, node: usize) {
        let history = self.history.clone();
        let time = self.time.clone();
        let is_strict = self.is_strict;
        self.sim.start(node);
        self.sim.spawn(node, move |node| {
            register::load(
                node,
                is_strict,
                move || time.fetch_add(1, Ordering::Relaxed),
                move |record| history.lock().unwrap().push(record),
            )
        });
    }

    fn recover(&mut self) {
        let from = self.history.lock().unwrap().len();
        self.sim.run_until("every register is writable", |_| {
            all_written(&self.history.lock().unwrap()[from..])
        });
    }

    fn inject_fault(&mut self) {
        let sim = &mut self.sim;
        let a = sim.random(NODES);
        let b = sim.random(NODES);
        let fault = sim.random(7);
        let length = SECOND / 10 * (5 + sim.random(90) as u32);
        println!(
            "{:?}: fault {fault} on {a} and {b} for {length:?}",
            sim.elapsed()
        );
        match fault {
            0 => {
                sim.crash(a);
                sim.crash(b);
            }
            1 => {
                sim.pause(a);
                sim.pause(b);
            }
            2 => sim.partition(&[a, b]),
            3 => (0..NODES).for_each(|to| sim.cut(a, to)),
            4 => {
                sim.cut(a, b);
                sim.cut(b, a);
            }
            5 => {
                sim.set_loss(0.2);
                sim.set_delay(Duration::ZERO..SECOND / 5);
            }
            _ => drop(sim.spawn(a, |node| async move { node.shutdown().await })),
        }
        sim.run_for(length);
        sim.heal();
        sim.set_loss(0.0);
        sim.set_delay(Duration::ZERO..Duration::ZERO);
        sim.resume(a);
        sim.resume(b);
        for node in 0..NODES {
            if (fault == 0 && node == b)
                || (matches!(fault, 0 | 6) && node == a)
                || self.sim.start_error(node).is_some()
            {
                self.start(node);
            }
        }
        let pause = SECOND / 10 * self.sim.random(20) as u32;
        self.sim.run_for(pause);
    }

    /// Cuts off the singleton's node until its successor has written, with its clock at `rate`.
    fn isolate_singleton(&mut self, rate: f64) -> usize {
        let owner = self
            .sim
            .node(0)
            .unwrap()
            .grains()
            .explain::<register::Plain>(&register::SINGLETON)
            .unwrap()
            .owner
            .unwrap();
        let owner = self.sim.index(owner.addr);
        self.sim.set_clock_rate(owner, rate);
        self.sim.partition(&[owner]);
        self.sim.run_for(16 * SECOND);
        owner
    }

    fn is_linearizable(&self) -> bool {
        is_linearizable(&self.history.lock().unwrap())
    }
}

/// `AKT_RUNS=2000` checks more seeds.
#[test]
fn strict_histories_are_linearizable() {
    for _ in 0..std::env::var("AKT_RUNS").map_or(3, |runs| runs.parse().unwrap()) {
        let mut run = Run::new(seed(), true, false);
        for node in 0..NODES {
            let rate = 0.99 + run.sim.random(21) as f64 / 1000.0;
            run.sim.set_clock_rate(node, rate);
        }
        for _ in 0..3 {
            run.inject_fault();
        }
        run.recover();
        assert!(run.is_linearizable());
    }
}

#[test]
fn checker_rejects_available_grains() {
    let mut run = Run::new(seed(), false, false);
    run.isolate_singleton(1.0);
    assert!(!run.is_linearizable());
}

/// A clock at a fifth of its speed keeps the lease from expiring.
#[test]
fn checker_rejects_a_lease_that_does_not_expire() {
    for (rate, passes) in [(1.0, true), (0.2, false)] {
        let mut run = Run::new(seed(), true, false);
        crate::simulation::voters(&mut run.sim, 0, NODES);
        run.isolate_singleton(rate);
        assert_eq!(run.is_linearizable(), passes);
    }
}

/// The previous owner's last write reaches the database late, and is read from there.
#[test]
fn checker_rejects_a_database_that_ignores_epochs() {
    for ignores_tokens in [false, true] {
        let mut run = Run::new(seed(), true, ignores_tokens);
        let key = register::SINGLETON;
        let database = run.database.clone();
        let Row { token, value } = database.rows.lock().unwrap()[&key];
        let owner = run.isolate_singleton(1.0);
        let began = run.time.fetch_add(1, Ordering::Relaxed);
        let value = run.sim.run_on((owner + 1) % NODES, move |_| async move {
            database.write(key, token, value).await;
            database.open(key, 0)
        });
        run.sim.run_for(SECOND);
        let ended = run.time.fetch_add(1, Ordering::Relaxed);
        run.history.lock().unwrap().push(Record {
            key,
            is_write: false,
            value,
            began,
            ended,
        });
        assert_eq!(run.is_linearizable(), !ignores_tokens);
    }
}

/// `AKT_RUNS` sets the number of seeds.
#[test]
fn same_seed_gives_the_same_run() {
    for _ in 0..std::env::var("AKT_RUNS").map_or(1, |runs| runs.parse().unwrap()) {
        let seed = seed();
        let replay = || {
            let mut run = Run::new(seed, true, false);
            for _ in 0..2 {
                run.inject_fault();
            }
            run.recover();
            // The order of calls to different actors depends on their IDs.
            let replies = run.sim.run_on(0, |node| async move {
                let calls = FuturesUnordered::new();
                for key in 0..20 {
                    let spawned = node.spawn_global::<register::Named>(key).await;
                    calls.push(async move {
                        let actor = spawned.ok()?;
                        Some((key, register::NamedRef::call(&actor, None).await.ok()))
                    });
                }
                calls.collect::<Vec<_>>().await
            });
            let history = run.history.lock().unwrap().clone();
            (run, history, replies)
        };
        let (first, expected, expected_replies) = replay();
        let (second, actual, replies) = replay();
        let difference = std::iter::zip(&expected, &actual).position(|(a, b)| a != b);
        assert_eq!((difference, expected.len()), (None, actual.len()));
        assert_eq!(replies, expected_replies);
        assert_eq!(first.sim.elapsed(), second.sim.elapsed());
        // The rows have fencing tokens, which count the entries of the control log.
        assert_eq!(
            *first.database.rows.lock().unwrap(),
            *second.database.rows.lock().unwrap()
        );
    }
}
