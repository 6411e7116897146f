//! Requests as proxies and other clients write them, and the mistakes that are refused.

use serde_json::json;

use crate::http::client::{problem, reply};
use crate::http::fixtures::{Server, authenticate};

#[test]
fn only_a_compound_key_spans_segments() {
    let server = Server::single(|api| api.authorize(authenticate, |call| call.key() == "1/a/b"));
    let get = |path: &str| {
        let pending = server.begin("GET", path, &["Authorization: Bearer ada"], "");
        pending.response()
    };
    for key in ["1/a/b", "1%2Fa%2Fb", "1/a%2Fb"] {
        assert_eq!(reply(get(&format!("/Probe/{key}/caller"))), "ada/customer/");
    }
    assert_eq!(server.activations(), 1);
    problem(&get("/Probe/1/a/caller"), 403, "forbidden");
    problem(&get("/Probe/1/caller"), 400, "invalid-input");
    for path in [
        "/Probe/1/a/nothing",
        "/Account/a/b/balance",
        "/Review/1/signals/status",
    ] {
        problem(&get(path), 404, "not-found");
    }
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
