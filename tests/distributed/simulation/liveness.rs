//! Partial faults end without an operator.
//!
//! The rule: while a majority of the nodes can reach each other and the store, every key answers
//! through every ready node within 20 s of a fault.

use std::collections::BTreeSet;
use std::sync::atomic::{AtomicI64, Ordering};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use akt::Node;
use akt::grain::NotReady;
use akt::prelude::*;
use akt::testkit::sim::Simulation;
use futures_util::future::join_all;

use crate::simulation::consistency::FakeDatabase;
use crate::simulation::register::{Record, all_written, is_linearizable};
use crate::simulation::{SECOND, init_log, register, seed};

const LIMIT: Duration = Duration::from_secs(20);
const KEYS: u64 = 12;

macro_rules! counter {
    ($name:ident, $attribute:meta) => {
        #[$attribute]
        #[derive(Default)]
        struct $name(u64);

        #[handlers]
        impl $name {
            #[handler]
            pub fn add(&mut self, amount: u64) -> u64 {
                self.0 += amount;
                self.0
            }

            #[handler]
            pub fn get(&self) -> u64 {
                self.0
            }
        }
    };
}

counter!(InMemory, grain(key = u64));
counter!(Stored, grain(key = u64, name = "Stored", durable));
counter!(
    StrictStored,
    grain(
        key = u64,
        name = "StrictStored",
        durable,
        consistency = strict
    )
);

#[derive(Debug, Clone, Copy)]
enum Fault {
    Link(usize, usize),
    OneDirection(usize, usize),
    Store(usize),
    DiskFull(usize),
    Slow(usize),
    Partition(usize),
}

/// What else happens during a fault.
#[derive(Debug, Clone, Copy)]
enum Meanwhile {
    Nothing,
    Join,
    RollingRestart,
}

struct Run {
    sim: Simulation,
    /// The nodes that start at once. One more can join later.
    size: usize,
    history: Arc<Mutex<Vec<Record>>>,
    time: Arc<AtomicI64>,
    /// The checks so far. Each adds 1 to every counter, however many nodes repeat it.
    rounds: u64,
}

impl Run {
    fn new(seed: u64, size: usize) -> Self {
        let database = Arc::new(FakeDatabase::default());
        let mut sim = Simulation::new(seed, size + 1, move |_, node| {
            let node = node.data_dir("data").grain::<InMemory>().grain::<Stored>();
            register::configure(node.grain::<StrictStored>(), database.clone(), true)
        });
        sim.set_step(SECOND / 100);
        let mut run = Self {
            sim,
            size,
            history: Arc::default(),
            time: Arc::new(1.into()),
            rounds: 0,
        };
        (0..size).for_each(|node| run.start(node));
        run.sim.run_until("every register is writable", |sim| {
            (0..size).all(|node| sim.node(node).is_some())
                && all_written(&run.history.lock().unwrap())
        });
        crate::simulation::voters(&mut run.sim, 0, if size < 5 { 3 } else { 5 });
        run.check(size);
        run
    }

    fn start(&mut self, node: usize) {
        let history = self.history.clone();
        let time = self.time.clone();
        self.sim.start(node);
        self.sim.spawn(node, move |node| {
            let now = move || time.fetch_add(1, Ordering::Relaxed);
            register::load(node, true, now, move |record| {
                history.lock().unwrap().push(record)
            })
        });
    }

    fn readiness(&mut self, node: usize) -> Option<Result<(), NotReady>> {
        self.sim.node(node)?;
        Some(
            self.sim
                .run_on(node, |node| async move { node.grains().readiness() }),
        )
    }

    fn ready_nodes(&mut self) -> BTreeSet<usize> {
        (0..=self.size)
            .filter(|node| self.readiness(*node) == Some(Ok(())))
            .collect()
    }

    /// Checks that at least `ready` nodes are ready, and that each key answers through all of them.
    fn check(&mut self, ready: usize) {
        let nodes = self.ready_nodes();
        if nodes.len() < ready {
            let all: Vec<_> = (0..=self.size).map(|node| self.readiness(node)).collect();
            panic!("fewer than {ready} nodes are ready: {all:?}");
        }
        self.rounds += 1;
        let round = self.rounds;
        let written = self.history.lock().unwrap().len();
        let calls: Vec<_> = nodes
            .iter()
            .map(|node| {
                self.sim
                    .spawn(*node, move |node| call_every_key(node, round))
            })
            .collect();
        for (node, calls) in nodes.iter().zip(calls) {
            assert_eq!(
                self.sim.join(calls).unwrap(),
                [""; 0],
                "through node {node}"
            );
        }
        let deadline = self.sim.elapsed() + 10 * SECOND;
        self.sim.run_until("every register is writable", |sim| {
            assert!(sim.elapsed() < deadline, "a register is not writable");
            all_written(&self.history.lock().unwrap()[written..])
        });
    }

    fn inject(&mut self, fault: Fault) {
        println!("{:?}: {fault:?}", self.sim.elapsed());
        match fault {
            Fault::Link(a, b) => {
                self.sim.cut(a, b);
                self.sim.cut(b, a);
            }
            Fault::OneDirection(from, to) => self.sim.cut(from, to),
            Fault::Store(node) => self.sim.cut_store(node),
            Fault::DiskFull(node) => self.sim.set_disk_full(node, true),
            Fault::Slow(node) => self.sim.set_stall(node, SECOND / 10),
            Fault::Partition(node) => self.sim.partition(&[node]),
        }
    }

    /// Advances time, and restarts each node whose start has failed, as a supervisor would.
    fn supervise(&mut self, duration: Duration) {
        let end = self.sim.elapsed() + duration;
        while self.sim.elapsed() < end {
            for node in 0..=self.size {
                if let Some(error) = self.sim.start_error(node) {
                    println!("{:?}: start {node} again: {error}", self.sim.elapsed());
                    self.start(node);
                }
            }
            self.sim.run_for(SECOND);
        }
    }

    /// Repairs everything, and waits for the time that the rule allows.
    fn repair(&mut self) {
        println!("{:?}: repair", self.sim.elapsed());
        self.sim.heal();
        for node in 0..=self.size {
            self.sim.set_disk_full(node, false);
            self.sim.set_stall(node, Duration::ZERO);
        }
        self.supervise(LIMIT);
    }

    /// Restarts each node in turn, and goes on even if it does not come back.
    fn rolling_restart(&mut self) {
        for node in 0..self.size {
            println!("{:?}: restart {node}", self.sim.elapsed());
            self.sim.shutdown(node);
            self.start(node);
            let deadline = self.sim.elapsed() + LIMIT / 2;
            self.sim.run_until("the node is back", |sim| {
                sim.node(node).is_some() || sim.elapsed() > deadline
            });
        }
    }

    fn owners<G: akt::grain::Grain<Key = u64>>(&self, from: usize) -> BTreeSet<usize> {
        let node = self.sim.node(from).unwrap();
        let owner = |key| node.grains().explain::<G>(&key).unwrap().owner.unwrap();
        (0..200)
            .map(|key| self.sim.index(owner(key).addr))
            .collect()
    }
}

/// Returns the calls that failed or gave a wrong value.
async fn call_every_key(node: Node, round: u64) -> Vec<String> {
    let node = &node;
    let timeout = 3 * SECOND;
    let check = |key| async move {
        let id = round.to_string();
        let stored = node
            .grain::<Stored>(key)
            .add(1)
            .idempotency_key(&id)
            .timeout(timeout);
        let strict = node
            .grain::<StrictStored>(key)
            .add(1)
            .idempotency_key(&id)
            .timeout(timeout);
        let in_memory = node
            .grain::<InMemory>(key)
            .get()
            .timeout(timeout)
            .into_future();
        let (stored, strict, in_memory) = tokio::join!(stored, strict, in_memory);
        let is_right = stored == Ok(round) && strict == Ok(round) && in_memory.is_ok();
        (!is_right).then(|| format!("key {key}: {stored:?}, {strict:?}, {in_memory:?}"))
    };
    join_all((0..KEYS).map(check))
        .await
        .into_iter()
        .flatten()
        .collect()
}

/// One seed for each fault, with a join or a rolling restart. In the last two, a node that restarted
/// behind the broken link gives up a few seconds after the repair, and has to be started again.
const SEEDS: [u64; 7] = [5, 6, 8, 13, 19, 20, 9_458_046_733_278_473_144];

/// Checks three of [`SEEDS`]. `AKT_RUNS=500` checks all of them and that many random ones, and
/// `AKT_SEED` a given one.
#[test]
fn every_key_replies_after_random_fault() {
    init_log();
    let seeds: Vec<u64> = match (std::env::var("AKT_SEED"), std::env::var("AKT_RUNS")) {
        (Ok(given), _) => vec![given.parse().unwrap()],
        (_, Ok(runs)) => {
            let random = (0..runs.parse::<u32>().unwrap()).map(|_| seed());
            SEEDS.into_iter().chain(random).collect()
        }
        _ => SEEDS[4..].into(),
    };
    for seed in seeds {
        let size = 3 + (seed % 2) as usize;
        let mut run = Run::new(seed, size);
        let a = run.sim.random(size);
        let b = (a + 1 + run.sim.random(size - 1)) % size;
        let faults = [
            Fault::Link(a, b),
            Fault::OneDirection(a, b),
            Fault::Store(a),
            Fault::DiskFull(a),
            Fault::Slow(a),
            Fault::Partition(a),
        ];
        let fault = faults[run.sim.random(faults.len())];
        let meanwhile = match (run.sim.random(3), fault) {
            (0, _) => Meanwhile::Join,
            // A node that restarts behind a partition is a second fault.
            (1, fault) if !matches!(fault, Fault::Partition(_)) => Meanwhile::RollingRestart,
            _ => Meanwhile::Nothing,
        };
        run.inject(fault);
        let delay = SECOND / 10 * run.sim.random(100) as u32;
        println!("{size} nodes; {meanwhile:?} after {delay:?}");
        match meanwhile {
            Meanwhile::Nothing => {}
            Meanwhile::Join => {
                run.sim.run_for(delay);
                run.start(size);
            }
            Meanwhile::RollingRestart => {
                run.sim.run_for(delay);
                run.rolling_restart();
            }
        }
        run.supervise(LIMIT);
        let running = size + usize::from(matches!(meanwhile, Meanwhile::Join));
        run.check(running - 1);
        run.repair();
        run.check(running);
        assert!(is_linearizable(&run.history.lock().unwrap()));
    }
}

#[test]
fn one_end_of_a_broken_link_withdraws_until_it_heals() {
    let mut run = Run::new(seed(), 3);
    run.inject(Fault::Link(0, 1));
    run.sim.run_for(LIMIT);
    run.check(2);
    let hosts = run.owners::<Stored>(2);
    let withdrawn = usize::from(hosts.contains(&0));
    let other = run.sim.addr(1 - withdrawn);
    for _ in 0..20 {
        run.sim.run_for(SECOND);
        assert_eq!(
            run.readiness(withdrawn),
            Some(Err(NotReady::Withdrawn(vec![other])))
        );
        assert_eq!(run.ready_nodes(), hosts);
    }
    run.repair();
    run.check(3);
    assert_eq!(run.owners::<Stored>(2).len(), 3);
}

#[test]
fn starved_node_withdraws_until_it_recovers() {
    let mut run = Run::new(seed(), 3);
    run.sim.set_stall(1, SECOND / 2);
    run.sim.run_for(LIMIT + 5 * SECOND);
    assert_eq!(run.readiness(1), Some(Err(NotReady::Starved)));
    assert_eq!(run.owners::<Stored>(0), BTreeSet::from([0, 2]));
    run.check(2);
    run.repair();
    run.check(3);
    assert!(is_linearizable(&run.history.lock().unwrap()));
}

#[test]
fn no_node_withdraws_if_all_are_starved() {
    let mut run = Run::new(seed(), 3);
    (0..3).for_each(|node| run.sim.set_stall(node, SECOND / 2));
    for node in (0..3).cycle().take(20) {
        run.sim.run_for(SECOND);
        assert_ne!(run.readiness(node), Some(Err(NotReady::Starved)));
    }
}

#[test]
fn failed_join_costs_the_cluster_nothing() {
    let mut run = Run::new(seed(), 3);
    run.inject(Fault::Link(3, 1));
    run.start(3);
    while run.sim.start_error(3).is_none() {
        assert!(run.sim.node(3).is_none());
        run.check(3);
        assert_eq!(run.owners::<InMemory>(0), [0, 1, 2].into());
    }
    run.check(3);
}

#[test]
fn only_durable_grains_leave_a_node_without_the_store() {
    let mut run = Run::new(seed(), 3);
    let add = |node: Node| async move {
        let calls = (0..KEYS).map(|key| node.grain::<InMemory>(key).add(1).into_future());
        join_all(calls).await
    };
    run.sim.run_on(0, add);
    run.inject(Fault::Store(1));
    run.sim.run_for(LIMIT);
    run.check(2);
    assert_eq!(run.readiness(1), Some(Err(NotReady::NoStore)));
    assert_eq!(run.owners::<Stored>(1), [0, 2].into());
    assert_eq!(run.sim.run_on(0, add), vec![Ok(2); KEYS as usize]);
}

#[test]
fn nothing_moves_while_no_node_reaches_the_store() {
    let mut run = Run::new(seed(), 3);
    (0..3).for_each(|node| run.inject(Fault::Store(node)));
    for second in 0..30 {
        if second == 20 {
            run.sim.heal();
        }
        run.sim.run_for(SECOND);
        assert_eq!(run.ready_nodes().len(), 3);
        assert_eq!(run.owners::<Stored>(0).len(), 3);
    }
    run.check(3);
}

#[test]
fn writes_of_the_smaller_side_are_read_after_a_partition() {
    for has_crashed in [false, true] {
        let mut run = Run::new(seed(), 3);
        // The second half of the keys has no row until the smaller side writes.
        let read = |node: Node| async move {
            let calls = (0..2 * KEYS).map(|key| node.grain::<Stored>(key).get().into_future());
            join_all(calls).await
        };
        run.inject(Fault::Partition(2));
        run.sim.run_for(12 * SECOND);
        run.sim.run_on(0, read);
        assert_eq!(run.readiness(2), Some(Err(NotReady::NoQuorum)));
        let written = run.sim.run_on(2, |node| async move {
            let mut values = Vec::new();
            for key in 0..2 * KEYS {
                // The first attempt may find that the other side has taken the grain.
                let add = || node.grain::<Stored>(key).add(5).into_future();
                values.push(match add().await {
                    Err(_) => add().await,
                    value => value,
                });
            }
            values
        });
        if has_crashed {
            run.sim.crash(2);
        }
        run.sim.heal();
        run.sim.run_for(if has_crashed { 15 } else { 5 } * SECOND);
        assert_eq!(run.sim.run_on(0, read), written);
    }
}

#[test]
fn separately_founded_clusters_merge_without_stale_reads() {
    let add = |node: Node| async move {
        let calls = (0..KEYS).map(|key| node.grain::<Stored>(key).add(1).into_future());
        join_all(calls).await
    };
    let read = |node: Node| async move {
        let calls = (0..KEYS).map(|key| node.grain::<Stored>(key).get().into_future());
        join_all(calls).await
    };
    // Node 0 has no seeds and no data directory, so it founds a cluster whenever it starts alone.
    for [reader, writer] in [[0, 1], [1, 0]] {
        let mut sim = Simulation::new(seed(), 3, |index, node| {
            let seeds = (index > 0).then_some("10.0.0.1:7000");
            node.seeds(seeds).grain::<Stored>()
        });
        sim.set_step(SECOND / 100);
        sim.start_all();
        sim.run_on(1, add);
        sim.shutdown(0);
        sim.partition(&[0]);
        sim.start(0);
        sim.run_on(reader, read);
        // The first attempt may find that the other side has taken the grain.
        sim.run_on(writer, add);
        let written = sim.run_on(writer, add);
        assert!(written.iter().all(Result::is_ok), "{written:?}");
        assert_eq!(sim.node(0).unwrap().cluster().members().len(), 1);

        sim.heal();
        sim.start_all();
        sim.run_for(SECOND);
        for node in 0..3 {
            assert_eq!(sim.run_on(node, read), written, "through node {node}");
        }
    }
}
