//! A kind carries every field that `migrate` selects, and the schema lock lists their types.

use std::time::Duration;

use akt::Node;
use akt::grain::GrainKind;
use akt::prelude::*;
use akt::testkit::sim::Simulation;

#[message]
#[derive(Default)]
struct Window {
    samples: Vec<u64>,
}

#[grain(key = u64, name = "Meter")]
#[derive(Default)]
struct Meter {
    window: Window,
    sum: u64,
}

#[handlers]
impl Meter {
    #[handler]
    pub fn add(&mut self, sample: u64) -> (u64, u64) {
        self.window.samples.push(sample);
        self.sum += sample;
        (self.window.samples.len() as u64, self.sum)
    }
}

fn meters() -> GrainKind<Meter> {
    GrainKind::<Meter>::default()
        .migrate(|meter| &mut meter.window)
        .migrate(|meter| &mut meter.sum)
}

#[test]
fn handoff_carries_both_fields() {
    let mut sim = Simulation::new(1, 2, |_, node| node.grain_kind(meters()));
    sim.start_all();
    sim.run_on(0, async |node| {
        for key in 0..20 {
            assert_eq!(node.grain::<Meter>(key).add(5).await, Ok((1, 5)));
        }
    });
    sim.shutdown(1);
    sim.run_for(Duration::from_secs(5));
    sim.run_on(0, async |node| {
        for key in 0..20 {
            assert_eq!(node.grain::<Meter>(key).add(2).await, Ok((2, 7)));
        }
    });
}

#[tokio::test]
async fn lock_lists_only_the_migrated_types() {
    let lock = async |kind: GrainKind<Meter>| {
        let builder = Node::builder("meters").grain_kind(kind);
        builder.schema_lock().await.unwrap().text()
    };
    let migrating = lock(meters()).await;
    for line in ["migrate Meter", "  field 1 types", "Window types"] {
        assert!(migrating.contains(line), "{migrating}");
    }
    let plain = lock(GrainKind::default()).await;
    assert!(!plain.contains("migrate"), "{plain}");
    assert!(!plain.contains("Window"), "{plain}");
}
