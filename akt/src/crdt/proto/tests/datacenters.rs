//! The exchange between two datacenters, each with one replica.

use std::time::Duration;

use super::sim::Sim;
use crate::base::rng::Rng;
use crate::crdt::key::Key;
use crate::crdt::proto::foreign::Foreign;
use crate::crdt::proto::state::EMPTY;
use crate::crdt::types::{GCounter, ORMap, transact};

const DAY: Duration = Duration::from_secs(24 * 3600);

fn datacenters(max_keys: usize) -> [Sim; 2] {
    [1, 2].map(|seed| {
        let mut sim = Sim::new(1, Rng::seeded(seed));
        sim.limit_keys(max_keys);
        sim.replicas[0].store.share(vec!["global.".into()]);
        sim
    })
}

/// Delivers chunks until both ends are idle.
fn exchange(sims: &mut [Sim; 2], mut ends: [Foreign; 2]) {
    while !ends.iter().all(Foreign::is_empty) {
        for (from, to) in [(0, 1), (1, 0)] {
            if let Some(chunk) = ends[from].poll_chunk() {
                let sim = &mut sims[to];
                ends[to].receive(&mut sim.replicas[0], &chunk, sim.now);
            }
        }
    }
}

/// Runs an anti-entropy round in each direction.
fn repair(sims: &mut [Sim; 2]) {
    for side in 0..2 {
        let mut ends = [1, 2].map(Foreign::new);
        ends[side].repair(&sims[side].replicas[0].store);
        exchange(sims, ends);
        sims[side].tick();
    }
}

#[test]
fn absent_datacenter_discards_a_deleted_key() {
    let mut sims = datacenters(4);
    let key = Key::<GCounter>::new("global.gone");
    sims[0].update(0, &key, |count| count.increment(1)).unwrap();
    repair(&mut sims);
    assert_eq!(sims[1].value(0, &key), 1);
    sims[0].delete(0, key.name());
    sims[0].churn(0, 10);
    (0..3).for_each(|_| repair(&mut sims));
    for sim in &sims {
        assert_eq!(*sim.replicas[0].store.get(key.name()), EMPTY);
    }
}

#[test]
fn foreign_tombstone_cannot_delete_a_new_key_of_the_same_name() {
    let mut sims = datacenters(4);
    let key = Key::<GCounter>::new("global.reused");
    sims[1].update(0, &key, |count| count.increment(1)).unwrap();
    sims[1].delete(0, key.name());
    repair(&mut sims);
    assert!(sims[0].replicas[0].store.get(key.name()).is_deleted);
    sims[1].churn(0, 10);
    sims[1].update(0, &key, |count| count.increment(5)).unwrap();
    (0..4).for_each(|_| repair(&mut sims));
    for sim in &sims {
        assert_eq!(sim.value(0, &key), 5);
    }
}

#[test]
fn key_that_an_absent_datacenter_creates_again_stays_in_a_third() {
    let mut sims = datacenters(4);
    let key = Key::<GCounter>::new("global.reused");
    sims[0].update(0, &key, |count| count.increment(1)).unwrap();
    repair(&mut sims);
    sims[0].delete(0, key.name());
    let tombstone = sims[0].replicas[0].store.get(key.name()).clone();
    sims[0].churn(0, 10);
    (0..3).for_each(|_| repair(&mut sims));
    sims[1].update(0, &key, |count| count.increment(5)).unwrap();

    [sims[0], _] = datacenters(4);
    repair(&mut sims);
    sims[0].replicas[0].merge(key.name(), &tombstone);
    assert_eq!(sims[0].value(0, &key), 5);
}

/// A counter under the key 0, and an entry for each write.
fn visits() -> Key<ORMap<u64, GCounter>> {
    Key::new("global.visits")
}

/// Writes every other day, each time as a new writer. A link passes the updates on.
fn write(sims: &mut [Sim; 2], sides: &[usize], times: usize, is_linked: bool) {
    let key = visits();
    for _ in 0..times {
        sims.iter_mut().for_each(|sim| sim.now += 2 * DAY);
        for side in sides {
            let sim = &mut sims[*side];
            let id = sim.rng.next_u64();
            let replica = &mut sim.replicas[0];
            let writer = replica.writer(key.name(), sim.now);
            let base = replica.store.get(key.name());
            let ((), mut delta) = transact(&key, base, writer, sim.now, |map| {
                map.entry(&0).increment(1);
                map.entry(&id).increment(1);
            })
            .unwrap();
            replica.commit(key.name(), &mut delta).unwrap();
            sim.tick();
            if is_linked {
                let mut ends = [1, 2].map(Foreign::new);
                ends[*side].update(key.name(), &delta);
                exchange(sims, ends);
            }
        }
    }
}

/// Checks each side's counter and its number of entries, and whether a divergence was reported.
#[track_caller]
fn check(sims: &[Sim; 2], counts: [u64; 2], is_diverged: bool) {
    for (sim, count) in sims.iter().zip(counts) {
        let map = sim.value(0, &visits());
        assert_eq!([map[&0], map.len() as u64 - 1], [count; 2]);
        assert_eq!(!sim.replicas[0].diverged.is_empty(), is_diverged);
    }
}

#[test]
fn separately_pruned_copies_are_both_kept() {
    // In the second case, only one side has pruned.
    for other in [40, 3] {
        let mut sims = datacenters(4);
        write(&mut sims, &[1], other, false);
        write(&mut sims, &[0], 50, false);
        write(&mut sims, &[0, 1], 1, true);
        repair(&mut sims);
        check(&sims, [51, other as u64 + 1], true);
    }
}

#[test]
fn copies_are_kept_after_a_long_outage() {
    let mut sims = datacenters(4);
    write(&mut sims, &[0, 1], 5, true);
    write(&mut sims, &[0, 1], 40, false);
    repair(&mut sims);
    check(&sims, [50, 50], true);
}

#[test]
fn recent_copy_merges_with_a_pruned_one() {
    let mut sims = datacenters(4);
    write(&mut sims, &[0], 40, false);
    write(&mut sims, &[1], 1, false);
    repair(&mut sims);
    check(&sims, [41, 41], false);
}

#[test]
fn linked_datacenters_prune_and_catch_up() {
    let mut sims = datacenters(4);
    write(&mut sims, &[0, 1], 40, true);
    check(&sims, [80, 80], false);
    write(&mut sims, &[0, 1], 1, false);
    repair(&mut sims);
    check(&sims, [82, 82], false);
    // A side that only falls behind loses nothing, however long that lasts.
    write(&mut sims, &[0], 40, false);
    repair(&mut sims);
    check(&sims, [122, 122], false);
}
