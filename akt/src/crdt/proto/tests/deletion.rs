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
        assert!(replica.store.get(DISCARDED).context.ranges().len() <= 4);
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
fn old_tombstone_that_deletes_a_new_key_is_reported() {
    for has_old_copy in [false, true] {
        let mut sim = limited(Rng::seeded(0));
        add(&mut sim, 0, "reused").unwrap();
        let outdated = if has_old_copy {
            sim.replicas[0].store.clone()
        } else {
            Store::default()
        };
        sim.delete(0, "reused");
        let tombstone = sim.replicas[0].store.get("reused").clone();
        sim.churn(0, 20);
        add(&mut sim, 0, "reused").unwrap();
        sim.converge();
        let new_key = sim.replicas[0].store.get("reused").clone();

        // The new key and the old tombstone both arrive before the discarded set.
        sim.restart(1, outdated);
        sim.replicas[1].merge("reused", &new_key);
        sim.replicas[1].merge("reused", &tombstone);
        sim.converge();
        assert_eq!(*sim.replicas[0].store.get("reused"), EMPTY);
        assert_eq!(sim.deleted_unseen, ["reused"]);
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
    assert!(sim.replicas[2].store.get("gone").is_deleted);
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
