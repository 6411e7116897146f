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
        node.seeds(Vec::<String>::new()).grain::<Meter>()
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
    let mut sim = Simulation::new(seed(), 3, |_, node| {
        node.data_dir("data").grain::<Meter>().exclusive_store(true)
    });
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
