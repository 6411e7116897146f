//! Placement by slice, for kinds that store events.

use std::collections::BTreeMap;

use akt::grain::GrainKind;
use akt::persistence::store::EntityId;
use akt::prelude::*;
use akt::testkit::sim::Simulation;
use akt::wire::KeyBytes;
use futures_util::future::join_all;

use crate::simulation::{SECOND, seed};

#[grain(key = u64, name = "Meter", durable(events = u64))]
#[derive(Default)]
struct Meter(u64);

#[handlers]
impl Meter {
    /// Returns the number of earlier calls.
    #[handler]
    pub fn tick(&self, ctx: &mut Ctx<Self>) -> u64 {
        ctx.emit(1_u64);
        self.0
    }

    #[on(event)]
    fn apply(&mut self, ticks: u64) {
        self.0 += ticks;
    }
}

fn tick_all(sim: &mut Simulation, earlier: u64) {
    let replies = sim.run_on(0, |node| {
        join_all((0..40_u64).map(|key| node.grain::<Meter>(key).tick().into_future()))
    });
    for reply in replies {
        assert_eq!(reply.unwrap(), earlier);
    }
}

/// Returns `true` if no two nodes append to the same slice of the store.
fn has_one_owner_per_slice(sim: &Simulation) -> bool {
    let node = sim.node(0).unwrap();
    let mut owners = BTreeMap::new();
    (0..500_u64).all(|key| {
        let bytes = KeyBytes::of(&key).unwrap().as_slice().to_vec();
        let slice = EntityId::new("Meter", bytes).slice();
        let owner = node.grains().explain::<Meter>(&key).unwrap().owner.unwrap();
        *owners.entry(slice).or_insert(owner) == owner
    })
}

#[test]
fn slices_have_one_owner_unless_a_host_places_by_key() {
    for is_strict in [false, true] {
        let mut sim = Simulation::new(seed(), 4, move |node, builder| {
            let mut kind = GrainKind::<Meter>::default();
            if is_strict {
                kind = kind.singleton(0);
            }
            if node == 3 {
                kind = kind.place_by_key();
            }
            builder.grain_kind(kind)
        });
        sim.start_all();
        sim.run_for(2 * SECOND);
        assert!(!has_one_owner_per_slice(&sim));
        tick_all(&mut sim, 0);

        sim.shutdown(3);
        sim.run_for(10 * SECOND);
        assert!(has_one_owner_per_slice(&sim));
        tick_all(&mut sim, 1);

        sim.start_all();
        sim.run_for(2 * SECOND);
        assert!(!has_one_owner_per_slice(&sim));
        tick_all(&mut sim, 2);
    }
}
