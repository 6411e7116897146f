//! Two clusters on one store, and a node that loses its key store.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use akt::grain::NotReady;
use akt::persistence::encryption::{Encryption, KeyStore, MasterKey, MemoryKeyStore, StoredKey};
use akt::persistence::store::{EntityId, StoreFuture};
use akt::testkit::sim::Simulation;
use akt_tests::support::Warnings;

use crate::simulation::durable::Meter;
use crate::simulation::{SECOND, seed, voters};

const ERROR: &str = "another cluster hosts `Meter` on the same store";

#[test]
fn clusters_with_the_same_name_report_each_other() {
    let warnings = Warnings::capture();
    let mut sim = Simulation::new(seed(), 2, |_, node| {
        let node = node.seeds(Vec::<String>::new()).exclusive_store(false);
        node.grain::<Meter>()
    });
    sim.start(0);
    sim.start(1);
    sim.run_until("both have started", |sim| {
        sim.node(0).is_some() && sim.node(1).is_some()
    });
    sim.run_for(5 * SECOND);
    assert_eq!(warnings.take().matches(ERROR).count(), 2);
}

#[test]
fn partition_and_restarts_are_not_another_cluster() {
    let warnings = Warnings::capture();
    let mut sim = Simulation::new(seed(), 3, |_, node| node.data_dir("data").grain::<Meter>());
    sim.start_all();
    sim.partition(&[2]);
    sim.run_for(25 * SECOND);
    sim.heal();
    sim.crash(2);
    sim.start_all();
    (0..3).for_each(|node| sim.crash(node));
    sim.start_all();
    sim.run_for(5 * SECOND);
    let logged = warnings.take();
    assert!(!logged.contains(ERROR), "{logged}");
}

/// Returns the addresses of these machines of a simulation.
fn addresses(machines: std::ops::Range<usize>) -> impl Iterator<Item = String> {
    machines.map(|machine| format!("10.0.0.{}:7000", machine + 1))
}

/// Starts `nodes`, none of which may be refused, and returns how long that took.
fn start(sim: &mut Simulation, nodes: &[usize]) -> std::time::Duration {
    let began = sim.elapsed();
    nodes.iter().for_each(|node| sim.start(*node));
    sim.run_until("the nodes have started", |sim| {
        nodes.iter().all(|node| {
            if let Some(error) = sim.start_error(*node) {
                panic!("node {node} did not start: {error}");
            }
            sim.node(*node).is_some()
        })
    });
    sim.elapsed() - began
}

fn assert_refused(sim: &mut Simulation, node: usize) {
    sim.run_until("the start has ended", |sim| {
        sim.start_error(node).is_some() || sim.node(node).is_some()
    });
    let error = sim.start_error(node).expect("the node is refused");
    assert!(error.to_string().contains(ERROR), "{error}");
}

#[test]
fn crashed_cluster_restarts_at_its_own_or_at_other_addresses() {
    let warnings = Warnings::capture();
    let mut sim = Simulation::new(seed(), 6, |index, node| {
        let seeds = if index < 3 { 0..3 } else { 3..6 };
        let node = node.grain::<Meter>();
        node.seeds(addresses(seeds))
    });
    let first_start = start(&mut sim, &[0, 1, 2]);
    // At other addresses, the start waits for the leases of the crashed nodes.
    for (nodes, seconds) in [([0, 1, 2], 5), ([3, 4, 5], 70), ([0, 1, 2], 70)] {
        (0..6).for_each(|node| sim.crash(node));
        let restart = start(&mut sim, &nodes);
        assert!(restart < first_start + seconds * SECOND, "{restart:?}");
    }
    let logged = warnings.take();
    assert!(!logged.contains(ERROR), "{logged}");
}

/// Node 3 has no seeds, so it is a cluster of its own.
fn cluster_and_stray(is_stray_exclusive: bool) -> Simulation {
    let mut sim = Simulation::new(seed(), 5, move |index, node| {
        let node = node.grain::<Meter>();
        match index {
            3 => node
                .exclusive_store(is_stray_exclusive)
                .seeds(Vec::<String>::new()),
            _ => node,
        }
    });
    start(&mut sim, &[0, 1, 2]);
    sim
}

#[test]
fn members_join_and_restart_while_another_cluster_is_refused_or_running() {
    for is_stray_exclusive in [false, true] {
        let mut sim = cluster_and_stray(is_stray_exclusive);
        for node in [4, 0, 1, 2] {
            sim.start(3);
            sim.run_for(3 * SECOND);
            match node {
                4 => {}
                0 => sim.kill(node),
                _ => sim.shutdown(node),
            }
            start(&mut sim, &[node]);
            if is_stray_exclusive {
                assert_refused(&mut sim, 3);
            }
        }
    }
}

#[test]
fn cluster_restarts_while_one_of_its_members_is_cut_off() {
    for isolated in [2, 4] {
        let mut sim = cluster_and_stray(true);
        start(&mut sim, &[4]);
        sim.partition(&[isolated]);
        let mut others = vec![0, 1, 2, 4];
        others.retain(|node| *node != isolated);
        others.iter().for_each(|node| sim.crash(*node));
        start(&mut sim, &others);
    }
}

#[test]
fn only_seed_restarts_while_its_cluster_runs() {
    let mut sim = Simulation::new(seed(), 3, |index, node| {
        let seeds = if index == 0 { 0..0 } else { 0..1 };
        let node = node.grain::<Meter>();
        node.seeds(addresses(seeds))
    });
    sim.start_all();
    for is_cut_off in [false, true] {
        sim.crash(0);
        sim.run_for(40 * SECOND);
        if is_cut_off {
            sim.partition(&[0]);
        }
        start(&mut sim, &[0]);
    }
}

/// A connection to a key store, which never replies to what is sent while it is cut.
struct Connection {
    keys: MemoryKeyStore,
    is_cut: Arc<AtomicBool>,
}

impl Connection {
    fn run<'a, T: Send + 'a>(&self, operation: StoreFuture<'a, T>) -> StoreFuture<'a, T> {
        if self.is_cut.load(Ordering::Relaxed) {
            return Box::pin(std::future::pending());
        }
        operation
    }
}

impl KeyStore for Connection {
    fn load(&self, entities: Vec<EntityId>) -> StoreFuture<'_, Vec<StoredKey>> {
        self.run(self.keys.load(entities))
    }

    fn save(&self, keys: Vec<StoredKey>) -> StoreFuture<'_, ()> {
        self.run(self.keys.save(keys))
    }

    fn list(&self, after: EntityId, limit: usize) -> StoreFuture<'_, Vec<StoredKey>> {
        self.run(self.keys.list(after, limit))
    }
}

#[test]
fn node_without_its_key_store_hands_over() {
    let keys = MemoryKeyStore::new();
    let cuts: [Arc<AtomicBool>; 3] = Default::default();
    let is_cut = Arc::clone(&cuts[2]);
    let mut sim = Simulation::new(seed(), 3, move |index, node| {
        let connection = Connection {
            keys: keys.clone(),
            is_cut: Arc::clone(&cuts[index]),
        };
        node.grain::<Meter>()
            .encryption(Encryption::new(MasterKey::new([1; 32]), connection))
    });
    let readiness =
        |sim: &mut Simulation| sim.run_on(2, |node| async move { node.grains().readiness() });
    sim.start_all();
    voters(&mut sim, 0, 3);
    is_cut.store(true, Ordering::Relaxed);
    sim.run_for(20 * SECOND);
    assert_eq!(readiness(&mut sim), Err(NotReady::NoStore));
    sim.run_on(0, |node| async move {
        for key in 0..12 {
            assert_eq!(node.grain::<Meter>(key).add(0).await, Ok(1));
        }
    });
    is_cut.store(false, Ordering::Relaxed);
    sim.run_for(15 * SECOND);
    assert_eq!(readiness(&mut sim), Ok(()));
}
