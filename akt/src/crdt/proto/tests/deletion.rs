//! Discarding tombstones.

use std::time::Duration;

use super::seeds;
use super::sim::Sim;
use crate::base::rng::Rng;
use crate::cluster::service::framing::Reader;
use crate::crdt::error::CrdtError;
use crate::crdt::key::Key;
use crate::crdt::proto::replica::Operation;
use crate::crdt::proto::roster::Consistency::Majority;
use crate::crdt::proto::state::{EMPTY, State};
use crate::crdt::proto::store::{DISCARDED, Store};
use crate::crdt::types::GCounter;

const YEAR: Duration = Duration::from_secs(365 * 24 * 3600);

fn limited(rng: Rng) -> Sim {
    let mut sim = Sim::new(3, rng);
    sim.limit_keys(8);
    sim
}

fn add(sim: &mut Sim, node: usize, name: &str) -> Result<(), CrdtError> {
    sim.update(node, &Key::<GCounter>::new(name), |count| {
        count.increment(1)
    })
}

#[test]
fn churn_needs_constant_space() {
    let mut sim = limited(Rng::seeded(0));
    add(&mut sim, 0, "kept").unwrap();
    (0..30).for_each(|round| sim.churn(round % 3, 10));
    sim.delete(0, "kept");
    sim.churn(1, 7);
    sim.converge();
    for replica in &sim.replicas {
        assert!((8..=10).contains(&replica.store.keys));
        assert!(replica.store.get(DISCARDED).context.ranges().len() <= 5);
    }
    assert_eq!(add(&mut sim, 2, "kept"), Err(CrdtError::Deleted));
    assert!(sim.deleted_unseen.is_empty());
}

#[test]
fn absent_node_cannot_revive_a_discarded_key() {
    for rng in seeds(10) {
        let mut sim = limited(rng);
        add(&mut sim, 0, "gone").unwrap();
        add(&mut sim, 0, "kept").unwrap();
        sim.converge();
        sim.partition(0b100);
        sim.delete(0, "gone");
        sim.churn(0, 20);
        assert!(sim.replicas[0].store.get("gone").is_deleted);
        sim.now += YEAR;
        sim.churn(0, 1);
        assert_eq!(*sim.replicas[0].store.get("gone"), EMPTY);

        // The replicas that knew the name are replaced, and the absent one has gone on writing.
        sim.restart(0, Store::default());
        sim.churn(1, 5);
        add(&mut sim, 2, "own").unwrap();
        sim.partition(0);
        add(&mut sim, 2, "gone").unwrap();
        sim.tick();
        sim.run_faulty(10);
        sim.converge();
        assert_eq!(*sim.replicas[2].store.get("gone"), EMPTY);
        for name in ["kept", "own"] {
            assert_eq!(sim.value(0, &Key::<GCounter>::new(name)), 1);
        }
    }
}

#[test]
fn old_snapshot_cannot_delete_a_new_key_of_the_same_name() {
    for has_tombstone in [true, false] {
        for rng in seeds(10) {
            let mut sim = limited(rng);
            add(&mut sim, 0, "reused").unwrap();
            sim.converge();
            sim.delete(0, "reused");
            if has_tombstone {
                sim.run();
            }
            let snapshot = sim.replicas[2].store.clone();
            assert_eq!(snapshot.get("reused").is_deleted, has_tombstone);
            sim.churn(0, 20);
            add(&mut sim, 0, "reused").unwrap();
            sim.converge();

            // The update reaches the restored replica before the discarded set does.
            sim.restart(2, snapshot);
            add(&mut sim, 0, "reused").unwrap();
            sim.run();
            sim.converge();
            assert_eq!(sim.value(2, &Key::<GCounter>::new("reused")), 2);
            assert!(sim.deleted_unseen.is_empty());
        }
    }
}

#[test]
fn new_key_survives_old_states_in_any_order() {
    let key = Key::<GCounter>::new("reused");
    for rng in seeds(40) {
        let mut sim = limited(rng);
        let current = |sim: &Sim| sim.replicas[0].store.get("reused").clone();
        add(&mut sim, 0, "reused").unwrap();
        let old_copy = current(&sim);
        sim.delete(0, "reused");
        let tombstone = current(&sim);
        sim.churn(0, 20);
        sim.update(0, &key, |count| count.increment(5)).unwrap();
        sim.converge();
        let reply = sim.replicas[0].store.discarded_tombstone(&old_copy.origins);
        let mut states = [old_copy, tombstone, reply, current(&sim)];

        // They all arrive before the discarded set.
        states.sort_by_cached_key(|_| sim.rng.next_u64());
        sim.restart(1, Store::default());
        for state in &states {
            sim.replicas[1].merge("reused", state);
        }
        sim.converge();
        assert_eq!(sim.value(1, &key), 5);
        assert!(sim.deleted_unseen.is_empty());
    }
}

#[test]
fn key_that_is_created_again_during_a_partition_stays() {
    for rng in seeds(40) {
        let mut sim = Sim::new(4, rng);
        sim.limit_keys(4);
        add(&mut sim, 0, "reused").unwrap();
        sim.converge();
        // Node 2 keeps the old copy, and node 3 the tombstone.
        sim.partition(0b0100);
        sim.delete(0, "reused");
        sim.run();
        sim.partition(0b1100);
        sim.now += YEAR;
        let outdated = [2, 3].map(|node| sim.replicas[node].store.clone());
        sim.churn(0, 10);
        add(&mut sim, 1, "reused").unwrap();
        sim.run();
        for (node, store) in (2..).zip(outdated) {
            sim.restart(node, store);
        }
        // A repeat is not a new deletion.
        sim.delete(3, "reused");

        sim.partition(0);
        add(&mut sim, 0, "reused").unwrap();
        sim.tick();
        sim.run_faulty(40);
        sim.converge();
        assert_eq!(sim.value(3, &Key::<GCounter>::new("reused")), 2);
    }
}

#[test]
fn key_that_a_client_creates_again_stays() {
    let key = Key::<GCounter>::new("reused");
    let mut sim = limited(Rng::seeded(0));
    add(&mut sim, 0, "reused").unwrap();
    sim.delete(0, "reused");
    let tombstone = sim.replicas[0].store.get("reused").clone();
    sim.churn(0, 20);
    let client = sim.add_client();
    let replica = &mut sim.replicas[client];
    replica.cache.as_mut().unwrap().retain("reused");
    replica.request(Operation::Read("reused".into(), Majority));
    sim.run();
    sim.restart(1, Store::default());
    add(&mut sim, client, "reused").unwrap();
    sim.run();
    for node in [1, client] {
        sim.replicas[node].merge("reused", &tombstone);
        assert_eq!(sim.value(node, &key), 1);
    }
}

#[test]
fn deletion_overrides_a_concurrent_creation_after_a_discard() {
    for clock_lag in [Duration::ZERO, YEAR] {
        let mut sim = limited(Rng::seeded(0));
        sim.churn(0, 20);
        sim.now -= clock_lag;
        sim.delete(1, "gone");
        sim.now += 2 * YEAR;
        add(&mut sim, 0, "gone").unwrap();
        sim.run();
        for node in 0..3 {
            assert_eq!(add(&mut sim, node, "gone"), Err(CrdtError::Deleted));
        }
        assert!(!sim.deleted_unseen.is_empty());
    }
}

#[test]
fn deletion_covers_a_creation_that_its_node_has_not_seen() {
    let mut sim = limited(Rng::seeded(0));
    add(&mut sim, 0, "gone").unwrap();
    let origins = sim.replicas[0].store.get("gone").origins.clone();
    sim.delete(1, "gone");
    sim.churn(1, 20);
    sim.converge();
    assert!(sim.replicas[1].store.is_discarded(&origins));
}

#[test]
fn majority_read_of_a_discarded_key_finds_the_deletion() {
    let mut sim = limited(Rng::seeded(0));
    add(&mut sim, 0, "gone").unwrap();
    sim.converge();
    let stale = sim.replicas[2].store.clone();
    sim.delete(0, "gone");
    sim.churn(0, 20);
    sim.restart(2, stale);
    sim.replicas[2].request(Operation::Read("gone".into(), Majority));
    sim.run();
    assert_eq!(add(&mut sim, 2, "gone"), Err(CrdtError::Deleted));
}

#[test]
fn tombstone_of_a_key_without_an_origin_is_kept() {
    let mut sim = limited(Rng::seeded(0));
    add(&mut sim, 0, "source").unwrap();
    let mut released = sim.replicas[0].store.get("source").clone();
    released.origins.clear();
    sim.replicas[0].merge("old", &released);
    add(&mut sim, 0, "old").unwrap();
    sim.converge();
    sim.delete(1, "old");
    sim.churn(1, 30);
    assert_eq!(add(&mut sim, 0, "old"), Err(CrdtError::Deleted));
}

#[test]
fn tags_are_encoded_but_leave_the_digest_of_a_tombstone() {
    let mut sim = limited(Rng::seeded(0));
    add(&mut sim, 0, "gone").unwrap();
    sim.delete(0, "gone");
    let tombstone = sim.replicas[0].store.get("gone");
    assert!(tombstone.is_discardable());
    assert_eq!(tombstone.digest(), State::tombstone().digest());
    let mut bytes = Vec::new();
    tombstone.encode(&mut bytes);
    assert_eq!(State::decode(&mut Reader(&bytes)).as_ref(), Some(tombstone));
}

#[test]
fn horizons_keep_their_encoding() {
    let mut sim = limited(Rng::seeded(0));
    sim.churn(0, 11);
    add(&mut sim, 0, "new").unwrap();
    let store = &sim.replicas[0].store;
    let range = store.get(DISCARDED).context.ranges().last();
    assert_eq!(range, Some(3 << 126..(3 << 126) + 1_800_000_002_000));
    assert_eq!(store.get("new").types[1..], ["|1800000002000".into()]);
}
