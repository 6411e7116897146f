//! The memory that a large body takes while it is parsed.

use akt_tests::support::rerun_test;

use crate::ALLOCATOR;
use crate::http::calls::ECHO;
use crate::http::client::{JSON, problem};
use crate::http::fixtures::Server;

const IS_CHILD: &str = "TEST_IS_CHILD";
/// Ten times the body for the server, and two for the client.
const PEAK_FACTOR: usize = 12;

/// Runs in its own process, which aborts if an allocation exceeds the limit.
#[test]
fn refused_body_takes_a_small_multiple_of_its_size() {
    if std::env::var_os(IS_CHILD).is_none() {
        let output = rerun_test().env(IS_CHILD, "1").output().unwrap();
        assert!(output.status.success(), "{output:?}");
        return;
    }
    let server = Server::public();
    let refuse = |path: &str, body: String| {
        let limit = ALLOCATOR.allocated() + PEAK_FACTOR * body.len();
        ALLOCATOR.set_limit(limit).unwrap();
        let response = server.begin("POST", path, &[JSON], &body).response();
        ALLOCATOR.set_limit(usize::MAX).unwrap();
        problem(&response, 400, "invalid-input")
    };

    let objects = r#"{"a":0},"#.repeat(125_000);
    let body = format!(r#"{{"amount":[{objects}0]}}"#);
    assert_eq!(refuse("/Account/a/deposit", body)["field"], "amount");
    let body = format!(r#"{{"configuration":{{"settings":[{objects}0]}}}}"#);
    refuse(&format!("{ECHO}/configure"), body);

    let leaves = r#"{"children":[]},"#.repeat(60_000);
    let body = format!(r#"{{"tree":{{"children":[{leaves}0]}}}}"#);
    let refused = refuse(&format!("{ECHO}/tree"), body);
    assert_eq!(refused["field"], "tree.children[60000]");

    let fields = Vec::from_iter((0..100_000).map(|name| format!(r#""{name}":0"#)));
    let body = format!("{{{}}}", fields.join(","));
    assert_eq!(refuse("/Account/a/deposit", body)["field"], "0");
}
