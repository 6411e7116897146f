//! A kind carries every field that `migrate` selects, and the schema lock lists their types. A node does not start
//! if a codec could lose a part of such a field.

use std::collections::LinkedList;
use std::net::IpAddr;
use std::time::Duration;

use akt::Node;
use akt::grain::{GrainKind, GrainsError};
use akt::node::NodeError;
use akt::prelude::*;
use akt::testkit::sim::Simulation;
use akt::wire::Wire;
use serde::{Deserialize, Serialize};

#[message]
#[derive(Default)]
struct Window {
    samples: Vec<u64>,
}

/// The handler sets it to NaN, which JSON cannot represent.
#[message(codec = json)]
#[derive(Default, Serialize, Deserialize)]
struct Ratio(f64);

#[grain(key = u64, name = "Meter")]
#[derive(Default)]
struct Meter {
    window: Window,
    sum: u64,
    ratio: Ratio,
}

#[handlers]
impl Meter {
    #[handler]
    pub fn add(&mut self, sample: u64) -> (u64, u64) {
        self.window.samples.push(sample);
        self.sum += sample;
        self.ratio.0 = f64::NAN;
        (self.window.samples.len() as u64, self.sum)
    }
}

fn meters() -> GrainKind<Meter> {
    GrainKind::<Meter>::default()
        .migrate(|meter| &mut meter.window)
        .migrate(|meter| &mut meter.ratio)
        .migrate(|meter| &mut meter.sum)
}

#[test]
fn handoff_carries_both_fields_beside_one_that_is_refused() {
    let mut sim = Simulation::new(1, 2, |_, node| {
        node.grain_kind(meters()).accept_schema("Meter/codecs")
    });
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

#[message]
struct WithSerde(#[message(via(IpAddr = serde))] IpAddr);

#[message]
struct WithText(#[message(via(IpAddr = text))] IpAddr);

#[message]
struct WithCbor(#[message(codec = cbor)] u64);

/// akt itself writes each of these.
#[message]
struct Lossless {
    meter: MeterRef,
    details: Option<serde_json::Value>,
    #[message(via(LinkedList = list))]
    samples: LinkedList<u64>,
    #[message(codec = skip)]
    cache: Vec<u8>,
}

/// Returns why a node that migrates an `S` does not start.
async fn refusal<S: Wire>() -> Option<String> {
    let kind = GrainKind::<Meter>::default().migrate::<S>(|_| unreachable!("no grain moves"));
    match Node::builder("meters").grain_kind(kind).start().await {
        Ok(node) => {
            node.shutdown().await;
            None
        }
        Err(NodeError::Grains(GrainsError::MigratedCodec { problem, .. })) => Some(problem),
        Err(other) => panic!("{other}"),
    }
}

#[tokio::test]
async fn start_is_refused_only_if_akt_cannot_check_a_format() {
    for (refusal, expected) in [
        (refusal::<Option<Ratio>>().await, "the json format"),
        (refusal::<WithSerde>().await, "the json format"),
        (refusal::<WithText>().await, "the text format"),
        (refusal::<WithCbor>().await, "the cbor format"),
    ] {
        let is_right = refusal.as_ref().is_some_and(|it| it.contains(expected));
        assert!(is_right, "{expected}: {refusal:?}");
    }
    assert_eq!(refusal::<Window>().await, None);
    assert_eq!(refusal::<Lossless>().await, None);
}

#[tokio::test]
async fn codecs_are_accepted_by_the_name_that_the_error_gives() {
    let node = |name: &str| {
        Node::builder("meters")
            .grain_kind(meters())
            .accept_schema(name)
    };
    let error = node("Meter").start().await.unwrap_err().to_string();
    assert!(
        error.contains(r#"accept_schema("Meter/codecs")"#),
        "{error}"
    );
    node("Meter/codecs").start().await.unwrap().shutdown().await;
}
