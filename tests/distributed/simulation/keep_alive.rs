//! Grains that stay active without being called.

use akt::grain::GrainKind;
use akt::prelude::*;
use akt::testkit::sim::Simulation;

use crate::simulation::{SECOND, seed, voters};

const RATE: usize = 5;

#[grain(key = u64, idle = "2s")]
#[derive(Default)]
struct Sensor;

#[handlers]
impl Sensor {
    #[handler]
    pub async fn keep(&mut self, is_kept: bool, ctx: &mut Ctx<Self>) -> Result<(), String> {
        let kept = ctx.keep_alive(is_kept).await;
        kept.map_err(|error| error.to_string())
    }

    #[handler]
    pub fn activation(&self, ctx: &Ctx<Self>) -> u64 {
        ctx.uid()
    }
}

/// Its keys are long enough to have equal hashes.
#[grain(key = (u128, u128), name = "Beacon", idle = "2s")]
#[derive(Default)]
struct Beacon;

#[handlers]
impl Beacon {}

fn cluster(nodes: usize) -> Simulation {
    let mut sim = Simulation::new(seed(), nodes, |_, node| {
        let sensors = GrainKind::<Sensor>::default().allow_keep_alive();
        node.data_dir("data")
            .grain_kind(sensors.max_active(1))
            .grains(|grains| grains.reactivation_rate(RATE as u32))
    });
    sim.start_all();
    sim
}

fn keep(sim: &mut Simulation, from: usize, keys: std::ops::Range<u64>, is_kept: bool) {
    sim.run_on(from, move |node| async move {
        for key in keys {
            node.grain::<Sensor>(key).keep(is_kept).await.unwrap();
        }
    });
}

fn active(sim: &Simulation, nodes: &[usize]) -> usize {
    let running = nodes.iter().filter_map(|node| sim.node(*node));
    running.map(|node| node.grains().count()).sum()
}

#[test]
fn kept_grains_return_after_a_crash_and_a_full_restart() {
    let mut sim = cluster(3);
    keep(&mut sim, 0, 0..60, true);
    let nodes = voters(&mut sim, 0, 3);
    sim.crash(nodes[0]);
    assert!(active(&sim, &nodes) < 60);
    sim.run_until("they return", |sim| active(sim, &nodes) == 60);

    keep(&mut sim, nodes[1], 50..60, false);
    sim.run_until("ten are passivated", |sim| active(sim, &nodes) == 50);
    (0..3).for_each(|node| sim.crash(node));
    sim.start_all();
    sim.run_until("the first returns", |sim| active(sim, &nodes) > 0);
    sim.run_for(SECOND);
    assert!(active(&sim, &nodes) <= 3 * (RATE + 2));
    sim.run_until("all return", |sim| active(sim, &nodes) == 50);

    sim.shutdown(0);
    sim.run_for(15 * SECOND);
    assert_eq!(active(&sim, &nodes), 50);
    let schedules = sim.run_on(1, |node| async move { node.grains().schedules().await });
    assert_eq!(schedules, Ok(Vec::new()));
}

#[test]
fn kept_grain_is_not_passivated_or_evicted_and_restarts() {
    let mut sim = cluster(1);
    keep(&mut sim, 0, 0..3, true);
    let activation = |node: akt::Node| node.grain::<Sensor>(0).activation().into_future();
    let first = sim.run_on(0, activation).unwrap();
    sim.run_for(10 * SECOND);
    assert_eq!(sim.run_on(0, activation), Ok(first));
    sim.run_on(0, |node| async move {
        node.grain::<Sensor>(0).kill();
        node.grains().keep_alive::<Sensor>(&9, true).await.unwrap();
    });
    sim.run_for(4 * SECOND);
    assert_eq!(active(&sim, &[0]), 4);
    assert_ne!(sim.run_on(0, activation), Ok(first));
}

#[test]
fn grains_whose_keys_have_one_hash_are_kept_separately() {
    let mut sim = Simulation::new(seed(), 1, |_, node| {
        node.grain_kind(GrainKind::<Beacon>::default().allow_keep_alive())
    });
    sim.start_all();
    let keys = akt_tests::collisions::with_seed(akt::wire::stable_id("Beacon")).map(|bytes| {
        let (halves, _) = bytes.as_chunks();
        (
            u128::from_be_bytes(halves[0]),
            u128::from_be_bytes(halves[1]),
        )
    });
    let mut kept = [false; 2];
    for (index, is_kept) in [
        (0, true),
        (1, true),
        (0, false),
        (1, true),
        (0, true),
        (1, false),
        (0, false),
    ] {
        let key = keys[index];
        sim.run_on(0, move |node| async move {
            node.grains()
                .keep_alive::<Beacon>(&key, is_kept)
                .await
                .unwrap();
        });
        kept[index] = is_kept;
        sim.run_for(6 * SECOND);
        let expected = kept.iter().filter(|is_kept| **is_kept).count();
        assert_eq!(active(&sim, &[0]), expected, "{kept:?}");
    }
}

#[test]
fn kind_must_allow_it() {
    let mut sim = Simulation::new(seed(), 1, |_, node| node.grain::<Sensor>());
    sim.start_all();
    let kept = sim.run_on(0, |node| node.grain::<Sensor>(0).keep(true).into_future());
    assert!(format!("{kept:?}").contains("allow_keep_alive"), "{kept:?}");
}
