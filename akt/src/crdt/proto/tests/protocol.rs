//! The protocol under loss, partitions and restarts.

use std::time::Duration;

use super::sim::Sim;
use super::{below, seeds};
use crate::base::limits;
use crate::base::rng::Rng;
use crate::crdt::error::CrdtError;
use crate::crdt::key::Key;
use crate::crdt::proto::dots;
use crate::crdt::proto::message::{Message, Purpose};
use crate::crdt::proto::replica::{Config, Operation, Replica};
use crate::crdt::proto::roster::Consistency::{All, Majority};
use crate::crdt::proto::state::State;
use crate::crdt::proto::store::Store;
use crate::crdt::types::{GCounter, LWWRegister, ORSet};

const HOUR: Duration = Duration::from_secs(3600);

fn three() -> (Sim, Key<ORSet<u64>>, Key<GCounter>) {
    (
        Sim::new(3, Rng::seeded(0)),
        Key::new("set"),
        Key::new("counter"),
    )
}

fn write(sim: &mut Sim, node: usize, name: &str) -> u64 {
    sim.replicas[node].request(Operation::Write(name.into(), Majority))
}

/// Runs five nodes through random faults. Nodes 0 and 1 restart from stale snapshots, and the others
/// keep their data. Returns the number of acknowledged writes.
fn run_faults(sim: &mut Sim) -> usize {
    let set = Key::<ORSet<u64>>::new("set");
    let counter = Key::<GCounter>::new("counter");
    let mut snapshots = <[Store; 2]>::default();
    let mut inserts = Vec::new();
    let mut removals = Vec::new();
    let mut increments = Vec::new();
    for step in 0..120 {
        let node = below(&mut sim.rng, 5);
        let random = sim.rng.next_u64();
        match below(&mut sim.rng, 12) {
            0 => sim.partition(random),
            1 => sim.partition(0),
            2 => {
                let store = snapshots
                    .get(node)
                    .unwrap_or(&sim.replicas[node].store)
                    .clone();
                sim.restart(node, store);
            }
            3 => snapshots[node % 2] = sim.replicas[node % 2].store.clone(),
            4 => sim.tick(),
            5 | 6 => {
                if let Some(element) = sim.value(node, &set).pop_last() {
                    sim.update(node, &set, |set| set.remove(&element)).unwrap();
                    removals.push((write(sim, node, "set"), element));
                }
            }
            // Each increment has its own pair of bits, which shows how often it was counted.
            7 | 8 if increments.len() < 32 => {
                let amount = 1 << (2 * increments.len());
                sim.update(node, &counter, |counter| counter.increment(amount))
                    .unwrap();
                increments.push((write(sim, node, "counter"), amount));
            }
            _ => {
                sim.update(node, &set, |set| set.insert(&step)).unwrap();
                inserts.push((write(sim, node, "set"), step));
            }
        }
        sim.run_faulty(8);
    }
    sim.restart(0, Store::default());
    sim.restart(1, Store::default());
    sim.converge();

    let elements = sim.value(0, &set);
    let count = sim.value(0, &counter);
    let is_acknowledged = |(request, _): &&(u64, u64)| sim.completed.contains(request);
    for (_, element) in inserts.iter().filter(is_acknowledged) {
        assert!(
            elements.contains(element) || removals.iter().any(|(_, removed)| removed == element)
        );
    }
    for (_, element) in removals.iter().filter(is_acknowledged) {
        assert!(!elements.contains(element));
    }
    for (_, amount) in increments.iter().filter(is_acknowledged) {
        assert_ne!(count & amount, 0);
    }
    assert_eq!(
        count & !increments.iter().map(|(_, amount)| amount).sum::<u64>(),
        0
    );
    sim.completed.len()
}

#[test]
fn faults_lose_no_acknowledged_update() {
    for rng in seeds(30) {
        assert!(run_faults(&mut Sim::new(5, rng)) > 0);
    }
}

#[test]
fn metadata_stays_bounded_over_1000_restarts() {
    let (mut sim, set, counter) = three();
    sim.update(0, &set, |set| set.insert(&5000) && set.insert(&0))
        .unwrap();
    sim.update(0, &counter, |counter| counter.increment(1))
        .unwrap();
    sim.converge();
    let stale = sim.replicas[0].store.clone();
    for restart in 0..1000 {
        let node = below(&mut sim.rng, 3);
        sim.now += 12 * HOUR;
        sim.restart(node, sim.replicas[node].store.clone());
        sim.update(node, &counter, |counter| counter.increment(1))
            .unwrap();
        sim.update(node, &set, |set| {
            set.remove(&restart) && set.insert(&(restart + 1))
        })
        .unwrap();
        sim.tick();
        sim.run_faulty(4);
        sim.converge();
        for name in ["set", "counter"] {
            let state = sim.replicas[node].store.get(name);
            assert!(state.context.ranges().len().max(state.under(&[]).count()) <= 48);
        }
    }
    // A node returns with its first snapshot, and runs alone for a while.
    sim.partition(1);
    sim.restart(0, stale);
    sim.update(0, &counter, |counter| counter.increment(1))
        .unwrap();
    sim.tick();
    sim.converge();
    assert_eq!(sim.value(0, &counter), 1002);
    assert_eq!(sim.value(0, &set), [1000, 5000].into());

    // Its clock is then reset to 1970, which is in the pruned range.
    sim.now = HOUR;
    sim.restart(0, sim.replicas[0].store.clone());
    sim.update(0, &counter, |counter| counter.increment(1))
        .unwrap();
    sim.converge();
    assert_eq!(sim.value(1, &counter), 1003);
}

#[test]
fn absent_node_cannot_undo_a_deletion() {
    let (mut sim, set, _) = three();
    sim.update(0, &set, |set| set.insert(&1)).unwrap();
    sim.converge();
    sim.partition(1);
    sim.replicas[1]
        .commit("set", &mut State::tombstone())
        .unwrap();
    sim.now += 10_000 * HOUR;
    sim.tick();
    sim.update(0, &set, |set| set.insert(&2)).unwrap();
    sim.converge();
    assert_eq!(sim.update(0, &set, |_| ()), Err(CrdtError::Deleted));
}

#[test]
fn acknowledgment_covers_lost_deltas() {
    let (mut sim, set, _) = three();
    sim.update(0, &set, |set| set.insert(&1)).unwrap();
    sim.run();
    sim.partition(1);
    sim.update(0, &set, |set| set.insert(&1)).unwrap();
    sim.partition(0);
    sim.update(0, &set, |set| set.remove(&1)).unwrap();
    let request = sim.replicas[0].request(Operation::Write("set".into(), All));
    sim.run();
    assert!(sim.completed.contains(&request));
    assert!(sim.value(1, &set).is_empty());
}

#[test]
fn majority_read_sees_majority_write() {
    let (mut sim, _, counter) = three();
    sim.partition(0b100);
    sim.update(0, &counter, |counter| counter.increment(7))
        .unwrap();
    let written = write(&mut sim, 0, "counter");
    let read = sim.replicas[2].request(Operation::Read("counter".into(), Majority));
    sim.run();
    assert_eq!(sim.completed, [written].into());
    sim.partition(0b001);
    sim.run();
    assert!(sim.completed.contains(&read));
    assert_eq!(sim.value(2, &counter), 7);
}

#[test]
fn down_replicas_count_until_forgotten() {
    let (mut sim, ..) = three();
    let config = Config {
        min_replicas: 1,
        max_keys: 1,
        forget_after: HOUR,
        prune_after: HOUR,
    };
    sim.replicas[0] = Replica::new(config, Store::default(), Rng::seeded(1));
    sim.partition(0);
    sim.partition(1);
    let [first, second] = [(); 2].map(|()| write(&mut sim, 0, "set"));
    sim.tick();
    assert_eq!(
        sim.replicas[0].cancel(first),
        Err(CrdtError::NotReached {
            acknowledged: 1,
            required: 2
        })
    );
    sim.now += HOUR;
    sim.tick();
    assert_eq!(sim.replicas[0].cancel(second), Ok(()));
}

#[test]
fn traffic_does_not_depend_on_the_amount_of_data() {
    let traffic = |size: u64| {
        let (mut sim, set, _) = three();
        for n in 0..size {
            sim.update(0, &set, |set| set.insert(&n)).unwrap();
            sim.update(0, &Key::<GCounter>::new(n.to_string()), |counter| {
                counter.increment(1)
            })
            .unwrap();
        }
        sim.run();
        sim.update(0, &set, |set| set.insert(&u64::MAX)).unwrap();
        write(&mut sim, 0, "set");
        let insertion = sim.run();
        sim.tick();
        (insertion, sim.run())
    };
    assert_eq!(traffic(10), traffic(1000));
    assert!(traffic(10).0 < 1024);
}

#[test]
fn value_with_a_lost_chunk_is_repaired() {
    let mut sim = Sim::new(2, Rng::seeded(0));
    let key = Key::<LWWRegister<String>>::new("large");
    let text = "x".repeat(3 * limits::SERVICE_BATCH_BYTES);
    sim.update(0, &key, |register| register.set(&text)).unwrap();
    sim.collect();
    assert_eq!(sim.network.len(), 4);
    sim.network.remove(1);
    sim.run();
    assert_eq!(sim.value(1, &key), None);
    sim.converge();
    assert_eq!(sim.value(1, &key), Some(text));
}

#[test]
fn full_queue_drops_messages_and_repeats_the_round() {
    let mut sim = Sim::new(2, Rng::seeded(0));
    let peer = sim.ids[1];
    let name = "x".repeat(1 << 20);
    let offer = Message::Offer {
        name: &name,
        purpose: Purpose::Replicate,
        digest: 0,
    };
    let roster = &mut sim.replicas[0].roster;
    for _ in 0..(limits::CRDT_QUEUE_BYTES >> 20) + 5 {
        roster.send(&[peer], &offer);
    }
    assert_eq!(roster.dropped, 5);
    while roster.poll_chunk(peer).is_some() {}

    let round = sim.replicas[1].request(Operation::Sync(sim.ids[0]));
    sim.run();
    assert!(sim.completed.is_empty());
    sim.tick();
    sim.converge();
    assert_eq!(sim.completed, [round].into());
}

#[test]
fn corrupt_chunks_are_counted_without_a_panic() {
    for rng in seeds(5) {
        let (mut sim, set, counter) = three();
        sim.rng = rng;
        sim.update(0, &set, |set| set.insert(&1)).unwrap();
        sim.update(0, &counter, |counter| counter.increment(1))
            .unwrap();
        write(&mut sim, 0, "set");
        sim.replicas[0].request(Operation::Read("set".into(), All));
        sim.replicas[0].request(Operation::Sync(sim.ids[1]));
        sim.collect();
        let (from, _, chunk) = sim.network.pop_front().unwrap();
        for index in 0..chunk.len() {
            let mut corrupt = chunk.clone();
            corrupt[index] = sim.rng.next_u64().to_le_bytes()[0];
            sim.replicas[1].receive(from, &corrupt, sim.now);
        }
        assert!(sim.replicas[1].roster.dropped > 0);
    }
}

#[test]
fn pruning_keeps_the_count_on_a_replica_that_missed_a_delta() {
    let (mut sim, _, counter) = three();
    sim.update(0, &counter, |counter| counter.increment(100))
        .unwrap();
    sim.converge();
    sim.partition(1);
    sim.update(0, &counter, |counter| counter.increment(1))
        .unwrap();
    sim.partition(0);
    sim.replicas[0].request(Operation::Prune("counter".into(), dots::writer(1, 0)));
    sim.run();
    sim.restart(0, Store::default());
    sim.converge();
    assert_eq!(sim.value(1, &counter), 101);
}

#[test]
fn updates_that_pruning_discards_are_reported() {
    let (_, set, counter) = three();
    let mut sim = Sim::new(2, Rng::seeded(0));
    // Each replica may prune alone once it has forgotten the other.
    sim.require_replicas(1);
    let write = |sim: &mut Sim, node| {
        let element = sim.rng.next_u64();
        sim.update(node, &set, |set| set.insert(&element)).unwrap();
        sim.update(node, &counter, |count| count.increment(1))
            .unwrap();
    };
    let write_every_other_day = |sim: &mut Sim| {
        for _ in 0..40 {
            sim.now += 48 * HOUR;
            write(sim, 0);
            sim.tick();
            sim.run();
        }
    };
    write_every_other_day(&mut sim);
    write(&mut sim, 1);
    sim.converge();
    let context = &sim.replicas[1].store.get(set.name()).context;
    assert!(context.contains(0), "nothing was pruned");
    assert_eq!(sim.pruned_unseen, [""; 0]);

    sim.partition(1);
    write(&mut sim, 1);
    write_every_other_day(&mut sim);
    sim.converge();
    assert_eq!(sim.value(1, &counter), 81, "one increment is lost");
    assert_eq!(sim.value(1, &set).len(), 81, "one element is lost");
    sim.pruned_unseen.sort();
    assert_eq!(sim.pruned_unseen, ["counter", "set"]);
}
