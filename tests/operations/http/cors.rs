//! Requests from pages of other origins.

use serde_json::json;

use crate::admin::http::Response;
use crate::http::client::problem;
use crate::http::fixtures::{Server, authenticate};

const APP: &str = "https://app.example";
const FROM_APP: &str = "Origin: https://app.example";
const DEPOSIT: &str = "/Account/ada/deposit";

fn preflight(server: &Server, origin: &str) -> Response {
    let origin = format!("Origin: {origin}");
    let headers = [
        origin.as_str(),
        "Access-Control-Request-Method: POST",
        "Access-Control-Request-Headers: authorization,content-type",
    ];
    server.begin("OPTIONS", DEPOSIT, &headers, "").response()
}

/// Returns the value of `Access-Control-Allow-{name}`.
fn allowed<'a>(response: &'a Response, name: &str) -> Option<&'a str> {
    let prefix = format!("access-control-allow-{name}: ");
    let mut lines = response.head.lines();
    lines.find_map(|line| line.strip_prefix(&prefix))
}

#[test]
fn listed_origin_reads_replies_and_errors() {
    let server = Server::single(|api| api.cors([APP]).authorize(authenticate, |_| true));
    let checked = preflight(&server, APP);
    assert_eq!(
        allowed(&checked, "headers"),
        Some("authorization,content-type")
    );
    assert_eq!(server.activations(), 0);

    let deposit = |headers: &[&str]| server.post_with(DEPOSIT, headers, json!({ "amount": 1 }));
    let accepted = deposit(&[FROM_APP, "Authorization: Bearer ada"]);
    let refused = deposit(&[FROM_APP]);
    for (response, status) in [(checked, 204), (accepted, 200), (refused, 401)] {
        assert_eq!(response.status, status, "{response:?}");
        assert_eq!(allowed(&response, "origin"), Some(APP));
        assert_eq!(allowed(&response, "credentials"), Some("true"));
        assert!(response.head.contains("vary: origin"), "{response:?}");
    }
}

#[test]
fn other_origins_get_no_access() {
    let server = Server::single(|api| api.cors([APP]).public());
    for origin in ["http://app.example", "https://app.example.test", "null"] {
        let checked = preflight(&server, origin);
        problem(&checked, 403, "forbidden");
        assert_eq!(allowed(&checked, "origin"), None);

        let header = format!("Origin: {origin}");
        let read = server.begin("GET", "/Account/ada/balance", &[&header], "");
        assert_eq!(allowed(&read.response(), "origin"), None);
    }
}

#[test]
fn wildcard_allows_no_cookies() {
    let server = Server::single(|api| api.cors(["*"]).public());
    let checked = preflight(&server, APP);
    assert_eq!(allowed(&checked, "origin"), Some("*"));
    assert_eq!(allowed(&checked, "credentials"), None);
    // A browser would send this request with cookies, and without a preflight.
    let simple = server.begin("POST", "/Vault/ada/open", &[FROM_APP], "");
    problem(&simple.response(), 415, "not-json");
}

#[test]
fn cors_is_off_by_default() {
    let checked = preflight(&Server::public(), APP);
    problem(&checked, 405, "wrong-method");
    assert_eq!(allowed(&checked, "origin"), None);
}
