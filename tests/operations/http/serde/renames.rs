//! A request from an older page can use the former names that `#[rename_from]` declares.

use akt::http::Api;
use akt::prelude::*;
use akt_tests::support::Wait;
use serde::{Deserialize, Serialize};
use serde_json::json;

use crate::http::fixtures::{Server, bare, runtime};

#[message]
#[derive(Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
struct Offer {
    #[rename_from("currency_code", "iso_code")]
    currency: Option<String>,
    #[rename_from = "sum"]
    #[serde(alias = "sum")]
    amount: u32,
    #[rename_from = "kinds"]
    #[serde(rename = "kinds")]
    categories: Vec<Category>,
    /// Another field has taken its former name in JSON.
    #[rename_from = "note"]
    remark: Option<String>,
    #[serde(rename = "note")]
    comment: Option<String>,
}

#[message]
#[cfg_attr(test, derive(Serialize, Deserialize))]
#[serde(rename_all = "snake_case", rename_all_fields = "UPPERCASE")]
enum Category {
    #[rename_from = "PowerTool"]
    Electric {
        #[rename_from = "power"]
        watts: Option<u32>,
    },
    #[rename_from = "HandTool"]
    Manual,
}

/// A derive above `#[message]` would be refused, but an impl that is written by hand chooses its own names.
#[derive(Debug, PartialEq)]
#[message]
enum Unit {
    #[rename_from = "Kilo"]
    Kilogram,
}

impl<'de> Deserialize<'de> for Unit {
    fn deserialize<D: serde::Deserializer<'de>>(input: D) -> Result<Self, D::Error> {
        String::deserialize(input).map(|_| Self::Kilogram)
    }
}

#[test]
fn type_with_its_own_impl_can_have_former_names() {
    assert_eq!(Unit::deserialize(json!("kg")).unwrap(), Unit::Kilogram);
}

#[grain(key = u64, name = "Catalog")]
#[derive(Default)]
struct Catalog;

#[handlers]
impl Catalog {
    #[handler(http)]
    pub fn echo(&self, offer: Offer) -> Offer {
        offer
    }
}

#[test]
fn former_names_keep_their_values() {
    let runtime = runtime();
    let node = runtime.wait(bare().grain::<Catalog>().start()).unwrap();
    let api = Api::new(node.system()).grain::<Catalog>();
    let server = Server::start(&runtime, node.system(), 0, api.public());
    let current = json!({
        "currency": "EUR", "amount": 5, "kinds": [{ "electric": { "WATTS": 9 } }, "manual"],
        "remark": null, "note": "new",
    });
    let kinds = json!([{ "power_tool": { "POWER": 9 } }, "hand_tool"]);
    for offer in [
        current.clone(),
        json!({ "currencyCode": "EUR", "sum": 5, "kinds": kinds, "note": "new" }),
        json!({ "isoCode": "EUR", "sum": 5, "kinds": kinds, "note": "new" }),
    ] {
        let response = server.post("/Catalog/1/echo", json!({ "offer": offer }));
        assert_eq!(response.json(), current);
    }
}
