//! Strict grains that call each other while their shards move.

use std::collections::BTreeMap;
use std::time::Duration;

use akt::prelude::*;
use akt::testkit::sim::Simulation;

use crate::simulation::{SECOND, seed, voters};

#[grain(key = u64, name = "test.Relay", consistency = strict)]
#[derive(Default)]
struct Relay;

#[handlers]
impl Relay {
    #[handler]
    pub fn token(&self, ctx: &Ctx) -> u64 {
        ctx.fencing_token().unwrap()
    }

    /// Returns the token of `to` after a delay, or `None` if that call stalls.
    #[handler]
    pub async fn relay(&mut self, to: u64, millis: u64, ctx: &mut Ctx<Self>) -> Option<u64> {
        tokio::time::sleep(Duration::from_millis(millis)).await;
        ctx.grain::<Self>(to).token().timeout(SECOND).await.ok()
    }
}

/// Starts three nodes. Returns two pairs of keys on node 0, each of which shares a shard.
fn cluster() -> (Simulation, [[u64; 2]; 2]) {
    let mut sim = Simulation::new(seed(), 3, |_, node| {
        node.grain::<Relay>()
            .cluster(|cluster| cluster.suspect_after(SECOND).down_after(SECOND))
    });
    sim.start_all();
    voters(&mut sim, 0, 3);
    sim.run_for(SECOND);
    let node = sim.node(0).unwrap();
    let mut seen = BTreeMap::new();
    let mut pairs = (0..).filter_map(|key| {
        let placed = node.grains().explain::<Relay>(&key).unwrap();
        (placed.owner == Some(node.cluster().local_node())).then_some(())?;
        Some([seen.insert(placed.shard, key)?, key])
    });
    (sim, [pairs.next().unwrap(), pairs.next().unwrap()])
}

fn token(sim: &mut Simulation, key: u64) -> u64 {
    sim.run_on(1, move |node| async move {
        node.grain::<Relay>(key).token().timeout(20 * SECOND).await
    })
    .unwrap()
}

#[test]
fn moving_grains_can_call_into_their_own_and_each_others_shards() {
    for is_crossed in [false, true] {
        let (mut sim, [[a, b], [c, d]]) = cluster();
        let before = [a, b, c, d].map(|key| token(&mut sim, key));
        let calls = if is_crossed {
            [(a, d), (c, b)]
        } else {
            [(a, b), (c, d)]
        };
        let calls = calls.map(|(from, to)| {
            sim.spawn(1, move |node| {
                node.grain::<Relay>(from).relay(to, 500).into_future()
            })
        });
        sim.run_for(SECOND / 10);
        sim.shutdown(0);
        let during = calls.map(|call| sim.join(call).unwrap().unwrap().expect("no stall"));
        assert!(during.iter().min() > before.iter().max());
        sim.run_for(SECOND);
        assert!(token(&mut sim, a) > before[0]);
        // The grains that moved early keep their activations.
        let mut after = [b, d].map(|key| token(&mut sim, key));
        after.rotate_left(usize::from(is_crossed));
        assert_eq!(after, during);
    }
}

#[test]
fn grain_that_has_not_stopped_is_protected_by_its_lease() {
    let (mut sim, [[busy, other], _]) = cluster();
    token(&mut sim, busy);
    sim.spawn(1, move |node| {
        node.grain::<Relay>(busy).relay(other, 60_000).into_future()
    });
    sim.run_for(SECOND / 10);
    sim.spawn(0, |node| async move { node.shutdown().await });
    sim.run_for(SECOND);
    let began = sim.elapsed();
    token(&mut sim, other);
    assert!(sim.elapsed() < began + SECOND);
    // Node 0 is marked down long before its lease ends.
    let began = sim.elapsed();
    sim.partition(&[0]);
    sim.run_for(3 * SECOND);
    token(&mut sim, busy);
    assert!(sim.elapsed() > began + 4 * SECOND);
}
