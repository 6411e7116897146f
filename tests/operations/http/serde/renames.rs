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
