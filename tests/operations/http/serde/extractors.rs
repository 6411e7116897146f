//! A derived `Deserialize` runs its type's check, except when akt decodes a value that is already inside.

use std::fmt::{self, Display};
use std::marker::PhantomData;
use std::str::FromStr;

use akt::http::Api;
use akt::persistence::MemoryStore;
use akt::prelude::*;
use akt::wire::{CodecError, MessageCodec};
use akt_tests::support::Wait;
use axum::extract::{Path, Query};
use axum::routing::{get, post};
use axum::{Json, Router};
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use crate::http::fixtures::{Server, bare, member, runtime};

const REASON: &str = "must be at most 100";

fn at_most_100(number: u8) -> Result<(), &'static str> {
    if number > 100 { Err(REASON) } else { Ok(()) }
}

#[message(check = Self::validate)]
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct Percent(u8);

impl Percent {
    fn validate(&self) -> Result<(), &'static str> {
        at_most_100(self.0)
    }
}

#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct Plain {
    percent: Percent,
}

/// Declares a checked type with these attributes and generics.
macro_rules! checked {
    ($(#[$attribute:meta])* $name:ident [$($declared:tt)*] [$($used:tt)*] { $($fields:tt)* }) => {
        #[message(check = Self::validate)]
        $(#[$attribute])*
        struct $name<$($declared)*> {
            percent: u8,
            $($fields)*
        }

        impl<$($declared)*> $name<$($used)*> {
            fn validate(&self) -> Result<(), &'static str> {
                at_most_100(self.percent)
            }
        }
    };
}

checked!(#[derive(Deserialize)] OnlyRead [] [] {});
checked!(#[cfg_attr(test, derive(Serialize, Deserialize))] Conditional [] [] {});
checked!(#[derive(Deserialize)] #[serde(crate = "::serde")] Renamed [] [] {});
checked!(#[derive(Serialize, Deserialize)] Owned [T: DeserializeOwned] [T] { item: Option<T> });
checked!(
    #[derive(Serialize, Deserialize)]
    Inferred [T, U, M] [T, U, M] {
        item: Option<T>,
        #[serde(default)]
        more: Vec<U>,
        #[serde(skip)]
        marker: PhantomData<M>,
    }
);
checked!(
    #[derive(Deserialize)]
    #[serde(bound(deserialize = "T: Deserialize<'de> + Copy"))]
    Stated [T] [T] { item: Option<T> }
);
checked!(
    #[derive(Default, Serialize, Deserialize)]
    #[serde(default, tag = "type")]
    Defaulted [T] [T] { item: Option<T> }
);
checked!(
    #[derive(Serialize, Deserialize)]
    #[serde(tag = "type", rename(serialize = "Link"))]
    Linked [] [] {
        #[serde(skip_serializing_if = "Self::is_last")]
        next: Option<Box<Self>>,
        #[cfg(not(test))]
        absent: u8,
    }
);

impl Linked {
    fn is_last<T>(next: &Option<T>) -> bool {
        next.is_none()
    }
}

/// It has no `Debug` impl, which serde asks of a remote enum that is not exhaustive.
#[message(check = Self::validate)]
#[derive(Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
#[non_exhaustive]
enum Share {
    Percent(u8),
}

impl Share {
    fn validate(&self) -> Result<(), &'static str> {
        let Self::Percent(percent) = self;
        at_most_100(*percent)
    }
}

#[derive(Deserialize)]
struct Delegating {
    #[serde(rename = "percent", deserialize_with = "Percent::deserialize")]
    _percent: Percent,
}

#[test]
fn every_derived_impl_runs_the_check() {
    fn read<T: DeserializeOwned>(json: Value) -> Option<String> {
        let error = serde_json::from_value::<T>(json).err();
        error.map(|error| error.to_string())
    }
    fn read_by_path(json: Value) -> Option<String> {
        let error = Percent::deserialize(&json["percent"]).err();
        error.map(|error| error.to_string())
    }
    struct NotSerde;

    let readers = [
        read::<Plain>,
        read::<OnlyRead>,
        read::<Conditional>,
        read::<Renamed>,
        read::<Owned<u8>>,
        read::<Inferred<u8, u8, NotSerde>>,
        read::<Stated<u8>>,
        read::<Defaulted<u8>>,
        read::<Linked>,
        read::<Share>,
        read::<Delegating>,
        read_by_path,
    ];
    for (index, read) in readers.into_iter().enumerate() {
        assert_eq!(read(json!({ "percent": 100 })), None, "{index}");
        let refusal = read(json!({ "percent": 101 }));
        assert_eq!(refusal.as_deref(), Some(REASON), "{index}");
    }
}

#[test]
fn checked_type_keeps_its_name_and_its_serde_options() {
    let defaulted = Defaulted::<u8>::deserialize(json!({})).unwrap();
    let expected = json!({ "type": "Defaulted", "percent": 0, "item": null });
    assert_eq!(json!(defaulted), expected);

    let linked = Linked::deserialize(json!({ "percent": 1 })).unwrap();
    assert_eq!(json!(linked), json!({ "type": "Link", "percent": 1 }));

    let error = OnlyRead::deserialize(json!(true)).err().unwrap();
    assert!(error.to_string().ends_with("struct OnlyRead"), "{error}");
}

#[test]
fn extractors_of_axum_refuse_a_value() {
    let runtime = runtime();
    let node = runtime.wait(bare().start()).unwrap();
    let api = Api::new(node.system())
        .public_route("/path/{percent}", get(async |_: Path<Percent>| ()))
        .public_route("/query", get(async |_: Query<Plain>| ()))
        .public_route("/json", post(async |_: Json<Plain>| ()));
    let outside = Router::new().route("/outside", post(async |_: Json<Plain>| ()));
    let server = Server::start(&runtime, node.system(), 0, api.public().merge(outside));

    for percent in [100, 101] {
        let body = json!({ "percent": percent });
        for (response, status) in [
            (server.get(&format!("/path/{percent}")), 400),
            (server.get(&format!("/query?percent={percent}")), 400),
            (server.post("/json", body.clone()), 422),
            (server.post("/outside", body), 422),
        ] {
            let expected = if percent == 100 { 200 } else { status };
            assert_eq!(response.status, expected, "{response:?}");
            assert_eq!(response.body.contains(REASON), percent > 100);
        }
    }
}

impl Display for Plain {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}", json!(self))
    }
}

impl FromStr for Plain {
    type Err = serde_json::Error;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        serde_json::from_str(text)
    }
}

pub struct OwnCodec;

impl MessageCodec<Plain> for OwnCodec {
    const NAME: &'static str = "own";

    fn encode(value: &Plain, out: &mut Vec<u8>) -> Result<(), CodecError> {
        Ok(serde_json::to_writer(out, value)?)
    }

    fn decode(bytes: &[u8]) -> Result<Plain, CodecError> {
        Ok(serde_json::from_slice(bytes)?)
    }
}

#[message]
#[derive(Debug, Clone, PartialEq)]
pub enum Coded {
    Json(#[message(codec = json)] Plain),
    Cbor(#[message(codec = cbor)] Plain),
    Own(#[message(codec = OwnCodec)] Plain),
    Serde(#[message(via(Plain = serde))] Plain),
    Text(#[message(via(Plain = text))] Plain),
}

#[grain(key = u8, name = "Shelf", durable)]
#[derive(Default)]
struct Shelf(Vec<Coded>);

#[handlers]
impl Shelf {
    #[handler]
    pub fn swap(&mut self, values: Vec<Coded>) -> Vec<Coded> {
        std::mem::replace(&mut self.0, values)
    }
}

#[tokio::test]
async fn refused_value_stays_readable_in_the_store_and_between_nodes() {
    let refused = Plain {
        percent: Percent(200),
    };
    let ways = [
        Coded::Json,
        Coded::Cbor,
        Coded::Own,
        Coded::Serde,
        Coded::Text,
    ];
    let values = ways.map(|way| way(refused.clone())).to_vec();

    let store = MemoryStore::new();
    let writer = bare().store(store.clone()).grain::<Shelf>();
    let writer = writer.start().await.unwrap();
    writer.grain::<Shelf>(1).swap(values.clone()).await.unwrap();
    writer.shutdown().await;

    let host = member(bare(), None).store(store.clone()).grain::<Shelf>();
    let host = host.start().await.unwrap();
    let other = member(bare(), Some(&host)).store(store);
    let other = other.start().await.unwrap();
    let stored = other.grain::<Shelf>(1).swap(values.clone()).await;
    assert_eq!(stored.unwrap(), values);

    // The decoding has not left the checks of this thread off.
    assert!(refused.to_string().parse::<Plain>().is_err());
}
