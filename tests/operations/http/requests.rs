//! Requests as proxies and other clients write them, and the mistakes that are refused.

use serde_json::json;

use crate::http::calls::ECHO;
use crate::http::client::{JSON, problem, reply};
use crate::http::fixtures::{Server, authenticate};

#[test]
fn only_a_compound_key_spans_segments() {
    let server = Server::single(|api| api.authorize(authenticate, |call| call.key() == "1/a%2Fb"));
    let get = |path: &str| {
        let pending = server.begin("GET", path, &["Authorization: Bearer ada"], "");
        pending.response()
    };
    for key in ["1%2Fa%252Fb", "1/a%2Fb"] {
        assert_eq!(reply(get(&format!("/Probe/{key}/caller"))), "ada/customer/");
    }
    assert_eq!(server.activations(), 1);
    problem(&get("/Probe/1/a/caller"), 403, "forbidden");
    problem(&get("/Probe/1/caller"), 400, "invalid-input");
    problem(&get("/Probe/1/a/b/caller"), 400, "invalid-input");
    for path in [
        "/Probe/1/a/nothing",
        "/Account/a/b/balance",
        "/Review/1/signals/status",
    ] {
        problem(&get(path), 404, "not-found");
    }
}

#[test]
fn key_with_a_slash_can_be_in_the_query() {
    let server = Server::public();
    reply(server.post("/Account/-/-/deposit?akt-key=a%2Fb", json!({ "amount": 5 })));
    assert_eq!(reply(server.get("/Account/a%2Fb/balance")), "5");
    assert_eq!(reply(server.get("/Account/-/balance?akt-key=a/b")), "0");
    let start = |path: &str| reply(server.post(path, json!({ "pages": 1 })));
    assert_eq!(start("/Review/-/-/start?akt-key=a/signals"), true);
    assert_eq!(start("/Review/a%2Fsignals/start"), false);
    for key in ["", "a", "a/%FF", "a/b&akt-key=a/c"] {
        let response = server.get(&format!("/Account/-/-/balance?akt-key={key}"));
        assert_eq!(problem(&response, 400, "invalid-input")["field"], "akt-key");
    }
}

#[test]
fn keys_in_query_are_required_authorized_and_documented() {
    let server = Server::single(|api| {
        api.keys_in_query()
            .authorize(authenticate, |call| call.key() == "a")
    });
    let get = |path: &str| {
        let pending = server.begin("GET", path, &["Authorization: Bearer ada"], "");
        pending.response()
    };
    for path in ["/Account/a/balance", "/Account/-/-/balance"] {
        problem(&get(path), 400, "invalid-input");
    }
    problem(&get("/Account/-/-/balance?akt-key=a/"), 403, "forbidden");
    assert_eq!(reply(get("/Account/-/-/balance?akt-key=a")), "0");
    let document = reply(get("/openapi.json"));
    let key = &document["paths"]["/Account/-/-/balance"]["get"]["parameters"][0];
    assert_eq!(key["name"], "akt-key");
    assert_eq!(key["in"], "query");
}

#[test]
fn empty_key_is_refused() {
    let server = Server::public();
    for path in [
        "/Account//balance",
        "/Probe/1//caller",
        "/Review//signals/approval",
    ] {
        let response = server.post(path, json!({}));
        assert_eq!(problem(&response, 400, "invalid-input")["field"], "key");
    }
    assert_eq!(server.activations(), 0);
}

#[test]
fn ambiguous_or_compressed_input_is_refused() {
    let server = Server::public();
    let post = |path: &str, body: &str| server.begin("POST", path, &[JSON], body).response();
    for response in [
        post("/Account/a/deposit", r#"{"amount":1,"amount":2}"#),
        post(
            &format!("{ECHO}/tree"),
            r#"{"tree":{"children":[],"children":[]}}"#,
        ),
    ] {
        problem(&response, 400, "invalid-input");
        assert!(response.body.contains("duplicate field"));
    }
    for response in [
        post(&format!("{ECHO}/join?times=2"), r#"{"text":"a"}"#),
        post("/Account/a/deposit?amount=2", r#"{"amount":1}"#),
        post("/Review/1/start?pages=2", "{}"),
    ] {
        problem(&response, 400, "invalid-input");
        assert!(response.body.contains("not in the query"));
    }
    let gzip = server.begin(
        "POST",
        "/Account/a/deposit",
        &[JSON, "Content-Encoding: gzip"],
        "\x1f",
    );
    problem(&gzip.response(), 415, "unsupported-encoding");
    assert_eq!(server.activations(), 0);
    assert_eq!(
        reply(post(
            "/Account/a/deposit?amount=1&token=x",
            r#"{"amount":1}"#
        )),
        "1"
    );
}

#[test]
fn byte_order_mark_and_head_are_accepted() {
    let server = Server::public();
    let marked = server.begin(
        "POST",
        "/Account/a/deposit",
        &[JSON],
        "\u{feff}{\"amount\":1}",
    );
    assert_eq!(reply(marked.response()), "1");
    for (path, status) in [
        ("/Account/a/balance", 200),
        ("/Account/a/events", 200),
        ("/openapi.json", 200),
        ("/Account/a/deposit", 405),
    ] {
        let response = server.begin("HEAD", path, &[], "").response();
        assert_eq!(response.status, status);
        assert_eq!(response.body, "");
    }
}

#[test]
fn list_is_a_repeated_parameter_or_an_array() {
    let server = Server::public();
    for (query, tags) in [
        ("", json!([])),
        ("tags=a%2Cb&tags=", json!(["a,b", ""])),
        ("tags=[1]", json!(["[1]"])),
        ("tags=[%22a%22,%22b%22]", json!(["a", "b"])),
    ] {
        assert_eq!(reply(server.get(&format!("{ECHO}/tags?{query}"))), tags);
    }
    let invalid = server.get(&format!("{ECHO}/join?text=a&list=1&list=300"));
    assert_eq!(problem(&invalid, 400, "invalid-input")["field"], "list[1]");
    let document = reply(server.get("/openapi.json"));
    let tags = &document["paths"]["/Echo/{key}/tags"]["get"]["parameters"][1];
    assert_eq!(
        tags["schema"],
        json!({ "type": "array", "items": { "type": "string" } })
    );
}

#[test]
fn quoted_idempotency_key_equals_the_plain_one() {
    const PLAIN: &str = "Idempotency-Key: k1";
    const QUOTED: &str = "Idempotency-Key: \"k1\"";
    let server = Server::public();
    let deposit = |account: &str, key: &str| {
        let path = format!("/Account/{account}/deposit");
        reply(server.post_with(&path, &[key], json!({ "amount": 5 })))
    };
    assert_eq!([deposit("a", PLAIN), deposit("a", QUOTED)], ["5", "5"]);
    assert_eq!([deposit("b", QUOTED), deposit("b", PLAIN)], ["5", "5"]);

    let signal = |key: &str, is_granted: bool| {
        server.post_with(
            "/Review/1/signals/approval",
            &[key],
            json!({ "is_granted": is_granted }),
        )
    };
    server.post("/Review/1/start", json!({ "pages": 1 }));
    assert_eq!(signal(QUOTED, true).status, 204);
    problem(&signal(PLAIN, false), 409, "key-reused");
}
