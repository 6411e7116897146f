//! The exchange between two datacenters, each with one replica.

use super::sim::Sim;
use crate::base::rng::Rng;
use crate::crdt::key::Key;
use crate::crdt::proto::foreign::Foreign;
use crate::crdt::proto::state::EMPTY;
use crate::crdt::types::GCounter;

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
                ends[to].receive(&mut sims[to].replicas[0], &chunk);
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
