//! Routes, the JSON mapping, statuses, idempotency keys and the OpenAPI document.

use akt::actor::{AskError, StoreErrorKind};
use akt::http::Api;
use akt::prelude::*;
use akt::testkit::TestKit;
use akt_tests::support::Wait;
use serde_json::{Value, json};

use crate::http::client::{JSON, problem, reply};
use crate::http::fixtures::{Account, Server, api, authenticate, bare, runtime};

pub const ECHO: &str = "/Echo/67e55044-10b1-426f-9247-bb680e5fe0c8";

fn sample() -> Value {
    json!({
        "wide": "18446744073709551615",
        "widest": "-170141183460469231731687303715884105728",
        "narrow": -129,
        "price": "-1",
        "ratio": 0.1,
        "letter": "é",
        "id": "67e55044-10b1-426f-9247-bb680e5fe0c8",
        "at": "2030-01-31T12:00:00Z",
        "wait": "10.25s",
        "data": "AP8=",
        "octets": [0, 255],
        "host": "127.0.0.1",
        "pair": [true, "\u{0}\n"],
        "by_number": { "-128": "Red" },
        "by_pair": [[[1, 2], 0.5]],
        "colors": ["Red", "Green"],
        "changes": [{ "Deposited": 5 }, { "Withdrawn": { "amount": "1" } }],
        "outcome": { "Err": "no" },
        "nested": { "Some": null },
        "level": 0,
    })
}

fn with(mut value: Value, field: &str, new: Value) -> Value {
    value[field] = new;
    json!({ "sample": value })
}

#[test]
fn values_round_trip() {
    let server = Server::public();
    let echo = |body| reply(server.post(&format!("{ECHO}/sample"), body));
    assert_eq!(echo(json!({ "sample": sample() })), sample());

    let normalized = [
        (
            "wide",
            json!(9_007_199_254_740_991_u64),
            json!("9007199254740991"),
        ),
        ("narrow", json!(2.0), json!(2)),
        (
            "at",
            json!("2030-01-31t13:30:00+01:30"),
            json!("2030-01-31T12:00:00Z"),
        ),
        ("wait", json!("100.0s"), json!("100s")),
        ("nested", json!(null), json!(null)),
    ];
    for (field, sent, returned) in normalized {
        assert_eq!(echo(with(sample(), field, sent))[field], returned);
    }
    let mut partial = sample();
    partial
        .as_object_mut()
        .unwrap()
        .retain(|name, _| name != "level" && name != "nested");
    let completed = echo(json!({ "sample": partial }));
    assert_eq!(
        [&completed["level"], &completed["nested"]],
        [&json!(7), &Value::Null]
    );

    let configuration = json!({ "settings": { "volume": 3 } });
    let body = json!({ "configuration": configuration });
    assert_eq!(
        reply(server.post(&format!("{ECHO}/configure"), body)),
        configuration
    );
    assert_eq!(reply(server.get(&format!("{ECHO}/limit"))), "Infinity");
}

#[test]
fn bad_input_names_its_field_and_activates_nothing() {
    let server = Server::public();
    let cases = [
        ("wide", json!(9_007_199_254_740_993_u64), "sample.wide"),
        ("wide", json!("18446744073709551616"), "sample.wide"),
        ("wide", json!("-1"), "sample.wide"),
        ("narrow", json!(0), "sample.narrow"),
        ("level", json!(256), "sample.level"),
        ("level", json!("1"), "sample.level"),
        ("ratio", json!(1e39), "sample.ratio"),
        ("at", json!("1969-12-31T00:00:00Z"), "sample.at"),
        ("wait", json!("1.s"), "sample.wait"),
        ("wait", json!("18446744073709551616s"), "sample.wait"),
        ("host", json!("localhost"), "sample.host"),
        ("octets", json!([1]), "sample.octets"),
        ("by_number", json!({ "128": "Red" }), "sample.by_number.128"),
        (
            "changes",
            json!([{ "Deposited": 1 }, { "Withdrawn": {} }]),
            "sample.changes[1].Withdrawn.amount",
        ),
        ("colors", json!(["Blue"]), "sample.colors[0]"),
        ("typo", json!(1), "sample.typo"),
    ];
    for (field, value, path) in cases {
        let response = server.post(&format!("{ECHO}/sample"), with(sample(), field, value));
        assert_eq!(problem(&response, 400, "invalid-input")["field"], path);
    }
    let loud = json!({ "configuration": { "settings": { "volume": 300 } } });
    let response = server.post(&format!("{ECHO}/configure"), loud);
    assert_eq!(
        problem(&response, 400, "invalid-input")["field"],
        "configuration.settings"
    );
    for path in [
        "/Echo/no-uuid/limit",
        &format!("/Account/{}/balance", "k".repeat(1017)),
        "/Account/%ff/balance",
    ] {
        assert_eq!(
            problem(&server.get(path), 400, "invalid-input")["field"],
            "key"
        );
    }
    assert_eq!(server.activations(), 0);
}

#[test]
fn requests_have_limits() {
    let server = Server::single(|api| api.body_limit(1000).public());
    let send = |headers: &[&str], body: &str| {
        server
            .begin("POST", &format!("{ECHO}/tree"), headers, body)
            .response()
    };
    let tree = |levels| {
        format!(
            r#"{{"tree":{}{}}}"#,
            r#"{"children":["#.repeat(levels),
            "]}".repeat(levels)
        )
    };
    assert_eq!(send(&[JSON], &tree(15)).status, 200);
    problem(&send(&[JSON], &"[".repeat(1000)), 400, "invalid-input");
    problem(&send(&[JSON], &" ".repeat(1001)), 413, "too-large");
    for (media_type, is_json) in [
        ("application/cloudevents+json; charset=utf-8", true),
        ("Application/VND.API+JSON", true),
        ("text/plain", false),
        ("text/plain; a=application/b+json", false),
        ("application/json-seq", false),
        (
            "application/x-www-form-urlencoded, application/b+json",
            false,
        ),
    ] {
        let response = send(&[&format!("Content-Type: {media_type}")], &tree(1));
        if is_json {
            assert_eq!(response.status, 200, "{media_type}");
        } else {
            problem(&response, 415, "not-json");
        }
    }

    let balance = |headers: &[&str]| {
        server
            .begin("POST", "/Account/a/balance", headers, "")
            .response()
    };
    assert_eq!(reply(balance(&[])), "0");
    problem(&balance(&["Origin: http://127.0.0.1:1"]), 415, "not-json");
    for (origin, other, status) in [
        ("http://shop.test", "Accept: */*", 200),
        ("https://shop.test", "X-Forwarded-Proto: https", 200),
        ("https://proxy.test", "Sec-Fetch-Site: same-origin", 200),
        ("http://shop.test", "Sec-Fetch-Site: cross-site", 415),
        ("http://shop.test", "X-Forwarded-Proto: https", 415),
        ("http://shop.test:81", "Accept: */*", 415),
        ("http://a.shop.test", "Accept: */*", 415),
        ("null", "Accept: */*", 415),
    ] {
        let response = balance(&["Host: shop.test", &format!("Origin: {origin}"), other]);
        assert_eq!(response.status, status, "{origin}, {other}");
    }
}

#[test]
fn only_marked_handlers_and_methods_are_served() {
    let server = Server::public();
    problem(&server.post("/Account/a/view", json!({})), 404, "not-found");
    let response = server.get("/Account/a/deposit?amount=1");
    problem(&response, 405, "wrong-method");
    assert!(response.head.contains("allow: post"));

    let join = |query: &str| server.get(&format!("{ECHO}/join?{query}"));
    assert_eq!(reply(join("text=a+%26&other=1")), "a & None 1 None");
    assert_eq!(
        reply(join("text=1&big=18446744073709551615&times=2&list=[-1]")),
        "1 Some(18446744073709551615) 2 Some([-1])"
    );
    for (query, field) in [
        ("", "text"),
        ("text=a&text=b", "text"),
        ("text=&times=x", "times"),
    ] {
        assert_eq!(problem(&join(query), 400, "invalid-input")["field"], field);
    }
}

#[test]
fn outcomes_have_distinct_statuses() {
    let server = Server::public();
    assert_eq!(
        reply(server.post("/Account/a/deposit", json!({ "amount": 5 }))),
        "5"
    );
    assert_eq!(
        server
            .post("/Account/a/withdraw", json!({ "amount": 1 }))
            .status,
        204
    );
    let refused = server.post("/Account/a/withdraw", json!({ "amount": "6" }));
    let error = &problem(&refused, 422, "handler-error")["error"];
    assert_eq!(*error, json!({ "Short": { "missing": "2" } }));

    problem(
        &server.post("/Probe/1%2Fa/hang", json!({})),
        504,
        "outcome-unknown",
    );
    let crashed = server.post("/Probe/2%2Fa/crash", json!({}));
    problem(&crashed, 500, "internal");
    assert!(!crashed.body.contains("secret"));

    let runtime = runtime();
    let node = runtime.wait(bare().start()).unwrap();
    let without_host = Server::start(&runtime, node.system(), 0, api(node.system()).public());
    let response = without_host.get("/Account/a/balance");
    problem(&response, 503, "not-delivered");
    assert!(response.head.contains("retry-after: 1"));
}

#[test]
fn idempotency_keys_belong_to_their_caller() {
    let server = Server::single(|api| api.authorize(authenticate, |_| true));
    let post = |path: &str, user: &str, key: &str, body| {
        let headers = [
            format!("Authorization: Bearer {user}"),
            format!("Idempotency-Key: {key}"),
        ];
        server.post_with(path, &[&headers[0], &headers[1]], body)
    };
    let deposit =
        |user, key, amount: u32| post("/Account/a/deposit", user, key, json!({ "amount": amount }));
    assert_eq!(reply(deposit("ada", "1", 5)), "5");
    assert_eq!(reply(deposit("bob", "1", 5)), "10");
    assert_eq!(reply(deposit("ada", "1", 5)), "5");
    problem(&deposit("ada", "1", 6), 409, "key-reused");
    for _ in 0..2 {
        problem(
            &post("/Account/a/withdraw", "ada", "1", json!({ "amount": 11 })),
            422,
            "handler-error",
        );
        deposit("ada", "2", 5);
    }
    let long = "k".repeat(256);
    for response in [
        deposit("ada", &long, 1),
        post(&format!("{ECHO}/limit"), "ada", "1", json!({})),
    ] {
        assert_eq!(
            problem(&response, 400, "invalid-input")["field"],
            "Idempotency-Key"
        );
    }
}

#[test]
fn trace_context_propagates_without_baggage() {
    let server = Server::public();
    let trace = |parent: &str| {
        let headers = [&format!("traceparent: {parent}"), "baggage: tenant=other"];
        reply(
            server
                .begin("GET", "/Probe/1%2Fa/trace", &headers, "")
                .response(),
        )
    };
    let parent = "00-4bf92f3577b34da6a3ce929d0e0e4736-00f067aa0ba902b7-01";
    assert_eq!(trace(parent), format!("{parent} 0"));
    assert_eq!(trace("malformed"), Value::Null);
}

#[test]
fn document_has_the_types_and_their_docs() {
    let document = reply(Server::public().get("/openapi.json"));
    assert_eq!(document["openapi"], "3.1.0");
    assert_eq!(document["servers"][0]["url"], "/api");
    let balance = &document["paths"]["/Account/{key}/balance"]["get"];
    assert_eq!(balance["summary"], "Returns the balance.");
    assert_eq!(
        balance["description"],
        "Returns the balance.\n\nIt is in cents."
    );
    assert!(document["paths"].get("/Account/{key}/view").is_none());

    let schemas = &document["components"]["schemas"];
    assert_eq!(
        schemas["Refusal"]["description"],
        "Why a withdrawal failed."
    );
    assert_eq!(
        schemas["RefusalShort"]["description"],
        "The balance is too low."
    );
    let wide = &schemas["Sample"]["properties"]["wide"];
    assert_eq!(wide["type"], "string");
    assert_eq!(wide["description"], "Wider than a JavaScript number.");
    let requires_level = |name: &str| {
        schemas[name]["required"]
            .as_array()
            .unwrap()
            .contains(&json!("level"))
    };
    assert!(requires_level("Sample") && !requires_level("SampleInput"));
}

#[grain(key = u8)]
struct Generic<T: akt::wire::Schema>(Option<T>);

impl<T: akt::wire::Schema> Default for Generic<T> {
    fn default() -> Self {
        Self(None)
    }
}

#[handlers]
impl<T: akt::wire::Schema> Generic<T> {
    #[handler(http)]
    pub fn swap(&mut self, value: T) -> Option<T> {
        self.0.replace(value)
    }
}

#[tokio::test]
#[should_panic(expected = "cannot cross HTTP")]
async fn reference_behind_a_type_parameter_is_refused_at_startup() {
    let system = ActorSystem::new("generic").unwrap();
    drop(Api::new(&system).grain::<Generic<Vec<crate::http::fixtures::AccountRef>>>());
}

#[test]
fn transient_handler_changes_only_transient_fields() {
    TestKit::builder().grain::<Account>().run(async |kit| {
        let account = kit.grain::<Account>("a".into());
        assert_eq!([account.view().await, account.view().await], [Ok(1), Ok(2)]);
        let Err(AskError::Store(error)) = account.tamper().await else {
            panic!("a stored field was changed without an event");
        };
        assert_eq!(error.kind(), StoreErrorKind::Rejected);
        assert_eq!(account.balance().await, Ok(0));
    });
}
