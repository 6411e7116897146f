//! Aliases of `Result`, retryable errors, internal causes, and the JSON of other crates' types.

use std::collections::BTreeMap;
use std::io;
use std::ops::Range;
use std::sync::Arc;

use akt::http::{Api, Problem};
use akt::prelude::*;
use akt_tests::support::{Wait, Warnings};
use serde::{Deserialize, Serialize};
use serde_json::json;
use tracing::Level;

use crate::http::client::{problem, reply};
use crate::http::fixtures::{Server, bare, runtime};

/// Stands for a host or a file, which no client may learn.
const SECRET: &str = "db.internal";

#[message]
#[derive(Debug, thiserror::Error)]
enum ShopError {
    #[error("no funds")]
    #[message(status = 402)]
    NoFunds,
    #[error("{0} is down")]
    #[message(status = 503)]
    Down(String),
    #[error(transparent)]
    #[message(status = 500)]
    Parse(#[from] std::num::ParseIntError),
    #[error(transparent)]
    Io(#[from] io::Error),
    #[error(transparent)]
    #[message(status = 404)]
    Missing(anyhow::Error),
}

type ShopResult<T> = Result<T, ShopError>;

#[message]
enum OrderError {
    Shop(ShopError),
}

fn outcome(case: &str) -> ShopResult<u8> {
    match case {
        "funds" => Err(ShopError::NoFunds),
        "down" => Err(ShopError::Down(SECRET.to_owned())),
        "io" => Err(io::Error::other(SECRET).into()),
        "missing" => Err(ShopError::Missing(anyhow::anyhow!(SECRET))),
        number => Ok(number.parse()?),
    }
}

#[derive(PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
enum Size {
    Small,
}

type Extras = (Vec<Option<Size>>, BTreeMap<Size, u8>, Range<u8>, Arc<str>);

#[grain(key = u8, name = "Shop", durable)]
#[derive(Default)]
struct Shop;

#[handlers]
impl Shop {
    #[handler(http)]
    pub fn aliased(&self, case: String) -> ShopResult<u8> {
        outcome(&case)
    }

    #[handler(http, result)]
    pub fn declared(&self, case: String) -> ShopResult<u8> {
        outcome(&case)
    }

    #[handler(http)]
    pub fn untyped(&self, case: String) -> anyhow::Result<u8> {
        Ok(outcome(&case)?)
    }

    #[allow(clippy::type_complexity)]
    #[handler(http, via(Size = serde, Level = text))]
    pub fn echo(
        &self,
        extras: (Vec<Option<Size>>, BTreeMap<Size, u8>, Range<u8>, Arc<str>),
        levels: Vec<Level>,
        size: Option<Size>,
    ) -> (
        (Vec<Option<Size>>, BTreeMap<Size, u8>, Range<u8>, Arc<str>),
        Vec<Level>,
        Option<Size>,
    ) {
        (extras, levels, size)
    }
}

fn start() -> Server {
    let runtime = runtime();
    let node = runtime.wait(bare().grain::<Shop>().start()).unwrap();
    let api = Api::new(node.system()).grain::<Shop>().public();
    Server::start(&runtime, node.system(), 0, api)
}

#[test]
fn alias_is_served_as_a_result() {
    let server = start();
    let document = server.get("/openapi.json").json();
    for route in ["aliased", "declared"] {
        let call = |case| server.post(&format!("/Shop/1/{route}"), json!({ "case": case }));
        let responses = &document["paths"][format!("/Shop/{{key}}/{route}")]["post"]["responses"];
        assert!(responses["402"].is_object(), "{route}");
        assert_eq!(reply(call("7")), json!(7));
        assert_eq!(
            problem(&call("funds"), 402, "handler-error")["error"],
            "NoFunds"
        );
    }
}

#[test]
fn causes_are_not_sent() {
    let server = start();
    let cases = [
        ("down", 503, "unavailable"),
        ("not a number", 500, "internal"),
        ("io", 500, "internal"),
        ("missing", 404, "internal"),
    ];
    for (case, status, kind) in cases {
        for (route, status, kind) in [
            ("declared", status, kind),
            ("aliased", status, kind),
            ("untyped", 500, "internal"),
        ] {
            let response = server.post(&format!("/Shop/1/{route}"), json!({ "case": case }));
            let body = problem(&response, status, kind);
            assert!(
                body.get("error").is_none() && !response.body.contains(SECRET),
                "{body}"
            );
        }
        assert_eq!(
            Problem::from_error(outcome(case).unwrap_err()).status(),
            status
        );
    }

    let warnings = Warnings::capture();
    drop(Problem::from_error(outcome("io").unwrap_err()));
    assert!(warnings.take().contains(SECRET));
}

#[test]
fn failure_inside_another_error_is_not_sent() {
    let status = |case| Problem::from_error(OrderError::Shop(outcome(case).unwrap_err())).status();
    assert_eq!(status("down"), 500);
    assert_eq!(status("funds"), 422);
}

#[test]
fn key_is_free_after_a_retryable_error() {
    let server = start();
    let call = |case| {
        server.post_with(
            "/Shop/1/declared",
            &["Idempotency-Key: k"],
            json!({ "case": case }),
        )
    };
    let response = call("down");
    problem(&response, 503, "unavailable");
    assert!(response.head.contains("retry-after"));
    assert_eq!(reply(call("7")), json!(7));
}

#[test]
fn foreign_types_have_the_json_of_serde() {
    let server = start();
    let (sizes, counts, range, text): Extras = (
        vec![Some(Size::Small), None],
        [(Size::Small, 1)].into(),
        1..2,
        "a".into(),
    );
    let extras = json!((sizes, Vec::from_iter(counts), range, &*text));
    let echo = |arguments| server.post("/Shop/1/echo", arguments);
    let response = echo(json!({ "extras": extras, "levels": ["WARN"], "size": "small" }));
    assert_eq!(reply(response), json!([extras, ["WARN"], "small"]));
    let response = echo(json!({ "extras": extras, "levels": [] }));
    assert_eq!(reply(response), json!([extras, [], null]));

    let refusal = problem(
        &echo(json!({ "extras": extras, "levels": ["loud"] })),
        400,
        "invalid-input",
    );
    assert_eq!(refusal["field"], "levels");
    assert!(
        refusal["detail"]
            .as_str()
            .unwrap()
            .contains("error parsing level"),
        "{refusal}"
    );
}
