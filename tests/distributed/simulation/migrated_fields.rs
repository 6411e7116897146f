//! A kind carries every field that `migrate` selects, and the schema lock lists their types. A node does not start
//! if a codec is known to lose a part of such a field.

use std::collections::BTreeMap;
use std::marker::PhantomData;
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

/// Stands for a type of another crate that never writes its secret.
#[derive(Serialize, Deserialize)]
struct Login {
    address: IpAddr,
    #[serde(default, skip_serializing, rename = "password")]
    _password: String,
}

/// Its first variant contains the enum.
#[derive(Serialize, Deserialize)]
enum Tree<T> {
    Pair(Box<Self>, Box<Self>),
    Empty,
    Leaves {
        by_name: BTreeMap<String, Option<T>>,
    },
}

#[derive(Serialize, Deserialize)]
struct Receipt {
    #[serde(skip_deserializing)]
    number: u64,
}

#[derive(Serialize, Deserialize)]
#[serde(tag = "type")]
enum Tagged {
    Known { id: u64 },
}

#[derive(Serialize, Deserialize)]
struct Flattened {
    #[serde(flatten)]
    counts: BTreeMap<String, u64>,
}

/// It reads none of akt's samples.
#[derive(Serialize, Deserialize)]
#[serde(try_from = "String")]
struct Token(String);

impl TryFrom<String> for Token {
    type Error = &'static str;

    fn try_from(text: String) -> Result<Self, &'static str> {
        let is_token = text.starts_with("token-");
        is_token.then_some(Self(text)).ok_or("no token")
    }
}

/// It has many of serde's options, but loses nothing.
#[derive(Serialize, Deserialize)]
#[serde(tag = "type", rename_all = "camelCase")]
struct Profile {
    #[serde(alias = "ip")]
    last_address: IpAddr,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    friends: Vec<Self>,
    token: Option<Token>,
    age: Duration,
    details: serde_json::Value,
    #[serde(skip)]
    _cache: u8,
    #[serde(default, skip_serializing)]
    _marker: PhantomData<u8>,
}

#[message]
struct WithLogins(#[message(codec = json)] Vec<Tree<Login>>);

#[message]
struct WithReceipt(#[message(via(Receipt = serde))] Receipt);

#[message(codec = cbor)]
#[derive(Serialize, Deserialize)]
struct WithTagged(Tagged);

#[message]
struct WithFlattened(#[message(codec = json)] Flattened);

#[message]
struct WithToken(#[message(codec = json)] (Token, u64));

#[message]
struct WithProfiles(#[message(codec = json)] Tree<Profile>, serde_json::Value);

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
async fn start_is_refused_only_if_a_codec_skips_a_field() {
    for (refusal, expected) in [
        (refusal::<Option<WithLogins>>().await, "keep `password`"),
        (refusal::<WithReceipt>().await, "keep `number`"),
    ] {
        let is_right = refusal.as_ref().is_some_and(|it| it.contains(expected));
        assert!(is_right, "{expected}: {refusal:?}");
    }
    assert_eq!(refusal::<WithProfiles>().await, None);
    assert_eq!(refusal::<WithTagged>().await, None);
    assert_eq!(refusal::<WithFlattened>().await, None);
    assert_eq!(refusal::<WithToken>().await, None);
}

#[tokio::test]
async fn accepted_kind_starts_although_its_codec_skips_a_field() {
    let kind =
        GrainKind::<Meter>::default().migrate::<WithReceipt>(|_| unreachable!("no grain moves"));
    let node = Node::builder("meters").grain_kind(kind);
    let node = node.accept_schema("Meter").start().await;
    node.expect("the kind is accepted").shutdown().await;
}
