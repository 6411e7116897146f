//! Server-sent events.

use std::sync::atomic::Ordering;

use akt_tests::nodes::until;
use akt_tests::support::Wait;
use serde_json::json;

use crate::admin::http::eventually;
use crate::http::client::{problem, reply};
use crate::http::fixtures::{Account, Server, api, bare, host, member, runtime};

#[test]
fn streaming_reply_resumes_on_another_node() {
    let runtime = runtime();
    let owner = runtime.wait(member(host(), None).start()).unwrap();
    let other = runtime.wait(member(bare(), Some(&owner)).start()).unwrap();
    let [owner, other] = [owner, other]
        .map(|node| Server::start(&runtime, node.system(), 0, api(node.system()).public()));
    let path = "/Probe/1%2Fa/squares?until=4";
    let first: Vec<_> = owner.begin("GET", path, &[], "").events().take(2).collect();
    assert_eq!(first, ["id: 1|data: 1", "id: 2|data: 4"]);
    let rest: Vec<_> = other
        .begin("GET", path, &["Last-Event-ID: 2"], "")
        .events()
        .collect();
    assert_eq!(
        rest,
        ["id: 3|data: 9", "id: 4|data: 16", "event: end|data: null"]
    );
}

#[test]
fn failures_are_not_taken_for_the_end() {
    let server = Server::public();
    problem(
        &server.get("/Probe/1%2Fa/squares?until=0"),
        422,
        "handler-error",
    );
    let invalid = server
        .begin("GET", "/Account/a/events", &["Last-Event-ID: x"], "")
        .response();
    assert_eq!(
        problem(&invalid, 400, "invalid-input")["field"],
        "Last-Event-ID"
    );
    let events: Vec<_> = server
        .begin("GET", "/Probe/1%2Fa/broken", &[], "")
        .events()
        .collect();
    assert_eq!(events.len(), 2);
    assert_eq!(events[0], r#"data: "first""#);
    assert!(events[1].starts_with("event: failure") && events[1].contains("urn:akt:interrupted"));

    // A browser gives up after any other status than 200.
    let runtime = runtime();
    let node = runtime.wait(bare().start()).unwrap();
    let server = Server::start(&runtime, node.system(), 0, api(node.system()).public());
    problem(&server.get("/Probe/1%2Fa/broken"), 503, "not-delivered");
    let pending = server.begin(
        "GET",
        "/Probe/1%2Fa/broken",
        &["Accept: text/event-stream"],
        "",
    );
    assert!(
        pending
            .events()
            .next()
            .unwrap()
            .contains("urn:akt:not-delivered")
    );
}

#[test]
fn entity_events_are_stored_then_live() {
    let server = Server::single(|api| api.public());
    let deposit =
        |amount: u32| reply(server.post("/Account/a/deposit", json!({ "amount": amount })));
    deposit(10);
    deposit(20);
    let mut events = server
        .begin(
            "GET",
            "/Account/a/events?last_event_id=0",
            &["Last-Event-ID: 1"],
            "",
        )
        .events();
    assert_eq!(events.next().unwrap(), r#"id: 2|data: {"Deposited":20}"#);
    server.post("/Account/a/withdraw", json!({ "amount": 5 }));
    assert_eq!(
        events.next().unwrap(),
        r#"id: 3|data: {"Withdrawn":{"amount":"5"}}"#
    );
    let mut ahead = server
        .begin(
            "GET",
            "/Account/a/events?last_event_id=18446744073709551615",
            &[],
            "",
        )
        .events();
    assert!(ahead.next().unwrap().contains("urn:akt:wrong-state"));
    server.stop();
    assert!(events.all(|event| event.contains("urn:akt:interrupted")));
}

#[test]
#[should_panic(expected = "added twice")]
fn route_cannot_be_added_twice() {
    Server::single(|api| api.events::<Account>().public());
}

#[test]
fn slow_reader_holds_back_its_source() {
    let server = Server::public();
    let shared = server.shared();
    let mut events = server.begin("GET", "/Probe/1%2Fa/flood", &[], "").events();
    events.next().unwrap();
    let mut counts = Vec::new();
    let sample = || {
        counts.push(shared.produced.load(Ordering::SeqCst));
        counts.clone()
    };
    let counts = eventually(
        sample,
        |counts| matches!(counts[..], [.., first, _, _, last] if first == last),
    );
    // Each value has 64 KiB, and the kernel's socket buffers hold a few MiB.
    assert!(counts[counts.len() - 1] < 1024, "{counts:?}");
    drop(events);
    until("the sender sees that the reader is gone", || {
        shared.gate.available_permits() == 1
    });
}
