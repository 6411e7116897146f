//! serde does not read akt's attributes, so the API names the renames that old requests would miss.

use akt::http::Api;
use akt::prelude::*;
use akt_tests::support::Warnings;
use axum::Router;
use serde::{Deserialize, Serialize};

use crate::http::fixtures::bare;

#[message]
#[derive(Serialize, Deserialize)]
struct Offer {
    #[rename_from = "currency_code"]
    #[serde(default)]
    currency: String,
    #[rename_from = "sum"]
    #[serde(alias = "sum")]
    amount: u32,
    #[rename_from = "kinds"]
    #[serde(rename = "kinds")]
    categories: Vec<Category>,
    /// It has neither a JSON form nor a stored one.
    #[message(codec = skip)]
    #[serde(skip)]
    cache: std::sync::OnceLock<String>,
}

#[message]
#[derive(Serialize, Deserialize)]
enum Category {
    #[rename_from = "PowerTool"]
    Electric {
        #[rename_from = "power"]
        watts: Option<u32>,
    },
    #[rename_from = "HandTool"]
    #[serde(alias = "HandTool")]
    Manual,
}

/// It occurs only in responses.
#[message]
#[derive(Serialize, Deserialize)]
struct Receipt {
    #[rename_from = "sum"]
    total: u32,
}

#[grain(key = u64, name = "Catalog")]
#[derive(Default)]
struct Catalog;

#[handlers]
impl Catalog {
    #[handler(http)]
    pub fn add(&self, offers: Vec<Offer>) -> Receipt {
        assert!(offers.iter().all(|offer| offer.cache.get().is_none()));
        let total = offers.iter().map(|offer| offer.amount).sum();
        Receipt { total }
    }
}

#[tokio::test]
async fn api_warns_of_each_former_name_that_serde_would_not_read() {
    let warnings = Warnings::capture();
    let node = bare().start().await.unwrap();
    let _router: Router = Api::new(node.system()).grain::<Catalog>().public();
    let log = warnings.take();
    let lines: Vec<_> = log
        .lines()
        .filter(|it| it.contains("rename_from"))
        .collect();
    let expected = ["Category::Electric", "Category::watts", "Offer::currency"];
    assert_eq!(lines.len(), expected.len(), "{log}");
    for (line, item) in lines.iter().zip(expected) {
        assert!(line.contains(item), "{log}");
    }
}
