//! A type's `check` and its serde validation hold inside codecs, in keys, and for a more permissive client.

use std::collections::BTreeMap;

use akt::http::Api;
use akt::prelude::*;
use akt::remote::Identity;
use akt_tests::support::Wait;
use serde::{Deserialize, Deserializer, Serialize};
use serde_json::json;

use super::checks::client;
use crate::http::fixtures::{PHRASE, Server, bare, member, runtime};

const REASON: &str = "must be at most 100";

fn at_most_100(number: u8) -> Result<u8, &'static str> {
    if number > 100 {
        Err(REASON)
    } else {
        Ok(number)
    }
}

#[message(check = Self::validate)]
#[derive(Debug, Clone, PartialEq, Eq, Hash, Serialize, Deserialize, GrainKey)]
struct Percent(u8);

impl Percent {
    fn validate(&self) -> Result<(), &'static str> {
        at_most_100(self.0).map(drop)
    }
}

#[message]
#[derive(Debug, Clone, PartialEq, Eq, Hash, Serialize, Deserialize, GrainKey)]
#[serde(try_from = "u8")]
struct Share(u8);

impl TryFrom<u8> for Share {
    type Error = &'static str;

    fn try_from(number: u8) -> Result<Self, Self::Error> {
        at_most_100(number).map(Self)
    }
}

#[message]
#[derive(Clone, Serialize, Deserialize)]
#[serde(try_from = "(u8, u8)", into = "(u8, u8)")]
struct Span {
    low: u8,
    high: u8,
}

impl TryFrom<(u8, u8)> for Span {
    type Error = &'static str;

    fn try_from((low, high): (u8, u8)) -> Result<Self, Self::Error> {
        at_most_100(high).map(|high| Self { low, high })
    }
}

impl From<Span> for (u8, u8) {
    fn from(span: Span) -> Self {
        (span.low, span.high)
    }
}

#[message(codec = json)]
#[derive(Serialize, Deserialize)]
enum Coded {
    Discounts { all: Vec<Percent> },
}

#[message(codec = json, check = Self::validate)]
#[derive(PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
struct Rank(u8);

impl Rank {
    fn validate(&self) -> Result<(), &'static str> {
        at_most_100(self.0).map(drop)
    }
}

/// Is no message, so only serde can see into it.
#[derive(Serialize, Deserialize)]
struct Plain<T> {
    inner: T,
}

#[message]
#[derive(Serialize, Deserialize)]
enum Place {
    InPlain(#[message(codec = json)] Plain<Percent>),
    ViaPlain(#[message(via(Plain = serde))] Plain<Share>),
    Json(#[message(codec = json)] Percent),
    Cbor(#[message(codec = cbor)] Vec<Option<Percent>>),
    Via(#[message(via(Percent = serde))] Vec<Percent>),
    Coded(Coded),
    MapKey(BTreeMap<Rank, ()>),
    Newtype(Vec<Share>),
    Converted(Span),
}

fn places(number: u8) -> [Place; 9] {
    [
        Place::InPlain(Plain {
            inner: Percent(number),
        }),
        Place::ViaPlain(Plain {
            inner: Share(number),
        }),
        Place::Json(Percent(number)),
        Place::Cbor(vec![None, Some(Percent(number))]),
        Place::Via(vec![Percent(number)]),
        Place::Coded(Coded::Discounts {
            all: vec![Percent(number)],
        }),
        Place::MapKey(BTreeMap::from([(Rank(number), ())])),
        Place::Newtype(vec![Share(number)]),
        Place::Converted(Span {
            low: 0,
            high: number,
        }),
    ]
}

#[message]
#[derive(Debug, Clone, PartialEq, Eq, Hash, Serialize, Deserialize, GrainKey)]
#[serde(from = "String")]
struct Email(String);

impl From<String> for Email {
    fn from(text: String) -> Self {
        Self(text.to_lowercase())
    }
}

/// Is no message, and has a hand-written impl.
#[derive(Debug, Clone, PartialEq, Eq, Hash, Serialize, GrainKey)]
struct Country(String);

impl<'de> Deserialize<'de> for Country {
    fn deserialize<D: Deserializer<'de>>(input: D) -> Result<Self, D::Error> {
        String::deserialize(input).map(|text| Self(text.to_uppercase()))
    }
}

/// Its conversion changes every value, so it has no normal form.
#[message]
#[derive(Debug, Clone, PartialEq, Eq, Hash, Serialize, Deserialize, GrainKey)]
#[serde(from = "u32")]
struct Cents(u32);

impl From<u32> for Cents {
    fn from(euros: u32) -> Self {
        Self(100 * euros)
    }
}

#[derive(Debug, Clone, PartialEq, Eq, Hash, GrainKey)]
enum Owner {
    Checked(Percent),
    Converted((u8, Share)),
    User(Email),
    Country(Country),
    Price(Cents),
}

#[grain(key = Owner, name = "Coupon", durable)]
#[derive(Default)]
struct Coupon {
    uses: u32,
}

#[handlers]
impl Coupon {
    #[handler(http)]
    pub fn take(&mut self, _place: Place) {
        self.uses += 1;
    }

    #[handler(http)]
    pub fn invite(&self, email: Email, price: Cents) -> String {
        format!("{} {}", email.0, price.0)
    }

    #[handler(http)]
    pub fn key(&self, ctx: &Ctx<Self>) -> String {
        format!("{:?}", ctx.key())
    }
}

fn start() -> (akt::Node, akt::Client, Server) {
    let runtime = runtime();
    let node = runtime
        .wait(member(bare().grain::<Coupon>(), None).start())
        .unwrap();
    let identity = Identity::development_client(PHRASE, "web").unwrap();
    let client = runtime.wait(client(identity, &node));
    let api = Api::new(node.system()).grain::<Coupon>();
    let server = Server::start(&runtime, node.system(), 0, api.public());
    (node, client, server)
}

#[track_caller]
fn assert_outcome<T>(result: Result<T, impl ToString>, refusal: Option<&str>, case: &str) {
    match (result.map(drop).map_err(|error| error.to_string()), refusal) {
        (Ok(()), None) => {}
        (Err(error), Some(reason)) if error.contains(reason) => {}
        (result, _) => panic!("{case}: {result:?}"),
    }
}

#[test]
fn rule_holds_for_outsiders_in_every_place() {
    let (node, client, server) = start();
    let owner = || Owner::Checked(Percent(1));
    for (number, refusal) in [(200, Some(REASON)), (100, None)] {
        for index in 0..places(0).len() {
            let place = || places(number).into_iter().nth(index).unwrap();
            let case = format!("{index}-{number}");
            for headers in [&[][..], &[&*format!("Idempotency-Key: {case}")]] {
                let body = json!({ "place": place() });
                let response = server.post_with("/Coupon/Checked/1/take", headers, body);
                let result = if response.status < 300 {
                    Ok(())
                } else {
                    Err(response.body)
                };
                assert_outcome(result, refusal, &case);
            }
            server.runtime.block_on(async {
                let coupon = client.grain::<Coupon>(owner());
                assert_outcome(coupon.take(place()).await, refusal, &case);
                let keyed = coupon
                    .take(place())
                    .idempotency_key(format!("typed-{case}"));
                assert_outcome(keyed.await, refusal, &case);
                // A member may hold a value from before the rule, unless a codec reads it with `try_from`.
                if !matches!(place(), Place::ViaPlain(_)) {
                    let kept = node.grain::<Coupon>(owner());
                    let kept = kept.take(place()).idempotency_key(format!("own-{case}"));
                    assert_outcome(kept.await, None, &case);
                }
            });
        }
    }
}

#[test]
fn route_validates_and_normalizes_its_key() {
    let (_node, _client, server) = start();
    for (key, reached) in [
        ("Checked/200", None),
        ("Checked/100", Some("Checked(Percent(100))")),
        ("Converted/1/200", None),
        ("Converted/1/100", Some("Converted((1, Share(100)))")),
        (
            "User/Ada@example.com",
            Some(r#"User(Email("ada@example.com"))"#),
        ),
        ("Country/de", Some(r#"Country(Country("DE"))"#)),
        ("Price/5", Some("Price(Cents(5))")),
    ] {
        let response = server.post(&format!("/Coupon/{key}/key"), json!({}));
        match reached {
            Some(reached) => assert_eq!(response.json(), reached),
            None => assert_eq!(response.status, 400, "{key}"),
        }
    }
}

#[test]
fn client_cannot_use_a_key_that_its_type_would_not_give() {
    let (node, client, server) = start();
    server.runtime.block_on(async {
        let other = Owner::Checked(Percent(1));
        for (key, refusal) in [
            (Owner::Checked(Percent(200)), Some(REASON)),
            (Owner::Converted((1, Share(200))), Some(REASON)),
            (Owner::User(Email("Ada".into())), Some("normal form")),
            (Owner::Country(Country("de".into())), Some("normal form")),
            (Owner::User(Email("ada".into())), None),
            (Owner::Price(Cents(5)), None),
        ] {
            let case = format!("{key:?}");
            let coupon = client.grain::<Coupon>(key.clone());
            assert_outcome(coupon.key().await, refusal, &case);
            // A member reaches every grain, and that does not open it to the client.
            assert_outcome(node.grain::<Coupon>(key).key().await, None, &case);
            assert_outcome(coupon.key().await, refusal, &case);

            let [first, second, ..] = places(1);
            let partner = client.grain::<Coupon>(other.clone());
            let calls = (partner.take(first), coupon.take(second));
            assert_outcome(client.system().transaction(calls).await, refusal, &case);
        }
    });
}

#[test]
fn client_cannot_send_a_value_that_its_type_would_normalize() {
    let (_node, client, server) = start();
    let body = json!({ "email": "Ada", "price": 5 });
    assert_eq!(
        server.post("/Coupon/Checked/1/invite", body).json(),
        "ada 500"
    );
    server.runtime.block_on(async {
        let coupon = client.grain::<Coupon>(Owner::Checked(Percent(1)));
        for (email, refusal) in [("Ada", Some("normal form")), ("ada", None)] {
            assert_outcome(
                coupon.invite(Email(email.into()), Cents(5)).await,
                refusal,
                email,
            );
        }
    });
}
