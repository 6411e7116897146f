//! Who may read a grain's events, and what they get.

use akt::Node;
use akt::actor::CallInfo;
use akt::http::Api;
use akt::prelude::*;
use akt_tests::support::Wait;
use serde_json::{Value, json};

use crate::admin::http::{Response, eventually};
use crate::http::client::{Pending, problem, reply};
use crate::http::fixtures::{Server, authenticate, bare, member, runtime};

const ADA: &str = "Authorization: Bearer ada";

#[grain(key = String, name = "Room", durable(events = String, snapshot_every = 5, keep_events = 0))]
#[derive(Default)]
struct Room {
    said: u32,
}

#[handlers]
impl Room {
    #[handler(http)]
    pub fn say(&self, text: String, ctx: &mut Ctx<Self>) {
        ctx.emit(text);
    }

    #[handler(http)]
    pub fn invite(&self, user: String, #[redact] code: String, ctx: &mut Ctx<Self>) {
        let invitation = ctx.grain::<Invitation>(user.clone());
        ctx.send_durable(invitation.set_code(code));
        ctx.emit(user);
    }

    #[on(event)]
    fn apply(&mut self, _text: String) {
        self.said += 1;
    }

    #[on(call)]
    fn check(&self, call: &CallInfo) -> bool {
        assert!(call.key() != "faulty", "planned");
        call.caller().user() == Some("ada") && ["say", "invite", "events"].contains(&call.method())
    }
}

#[grain(key = String, name = "Invitation", durable)]
#[derive(Default)]
struct Invitation {
    #[redact]
    code: String,
}

#[handlers]
impl Invitation {
    #[handler]
    pub fn set_code(&mut self, #[redact] code: String) {
        self.code = code;
    }

    #[handler(http)]
    pub fn accepts(&self, #[redact] code: String) -> bool {
        self.code == code
    }
}

/// Serves the grains' host, and another member on the same store.
fn servers() -> [Server; 2] {
    let runtime = runtime();
    let store = akt::persistence::MemoryStore::new();
    let host = bare()
        .store(store.clone())
        .grain::<Room>()
        .grain::<Invitation>();
    let host = runtime.wait(member(host, None).start()).unwrap();
    let other = runtime
        .wait(member(bare().store(store), Some(&host)).start())
        .unwrap();
    [host, other].map(|node| Server::start(&runtime, node.system(), 0, router(&node)))
}

fn router(node: &Node) -> axum::Router {
    let api = Api::new(node.system())
        .grain::<Room>()
        .grain::<Invitation>();
    api.events::<Room>().authorize(authenticate, |_| true)
}

fn say(server: &Server, text: &str) -> Response {
    server.post_with("/Room/a/say", &[ADA], json!({ "text": text }))
}

fn read(server: &Server, after: u64) -> Pending {
    let resume = format!("Last-Event-ID: {after}");
    server.begin("GET", "/Room/a/events", &[ADA, &resume], "")
}

#[test]
fn hook_decides_on_any_node() {
    let servers = servers();
    assert_eq!(say(&servers[0], "hi").status, 204);
    for server in &servers {
        assert_eq!(
            read(server, 0).events().next().unwrap(),
            r#"id: 1|data: "hi""#
        );
        let stranger = server.begin("GET", "/Room/a/events", &["Authorization: Bearer bob"], "");
        problem(&stranger.response(), 403, "forbidden");
    }
    // A stream watches its grain, and for a watcher, a panic in the hook is a refusal.
    let faulty = servers[1].begin("GET", "/Room/faulty/events", &[ADA], "");
    problem(&faulty.response(), 403, "forbidden");
}

#[test]
fn nothing_is_sent_without_the_hooks_decision() {
    let runtime = runtime();
    let node = runtime.wait(bare().start()).unwrap();
    let server = Server::start(&runtime, node.system(), 0, router(&node));
    problem(&read(&server, 0).response(), 503, "not-delivered");
}

#[test]
fn reader_is_told_of_deleted_events() {
    const GAP: &str = r#"event: gap|id: 5|data: {"first":"4","last":"5"}"#;
    const NEXT: &str = r#"id: 6|data: "new""#;
    let [server, _other] = servers();
    for _ in 0..5 {
        say(&server, "old");
    }
    let mut early = read(&server, 3).events();
    assert_eq!(early.next().unwrap(), GAP);
    say(&server, "new");
    assert_eq!(early.next().unwrap(), NEXT);
    let late: Vec<_> = read(&server, 3).events().take(2).collect();
    assert_eq!(late, [GAP, NEXT]);
    for after in [0, 5] {
        assert_eq!(read(&server, after).events().next().unwrap(), NEXT);
    }
}

#[test]
fn oversized_event_is_refused_on_any_node() {
    for server in &servers() {
        let refusal = problem(
            &say(server, &"x".repeat(300_000)),
            413,
            "too-large-to-store",
        );
        assert!(refusal["detail"].as_str().unwrap().contains("limit 262144"));
    }
}

#[test]
fn secret_in_another_grain_stays_out_of_the_events() {
    let [server, _other] = servers();
    let post = |path: &str, body: Value| server.post_with(path, &[ADA], body);
    post("/Room/a/invite", json!({ "user": "bob", "code": "secret" }));
    assert_eq!(
        read(&server, 0).events().next().unwrap(),
        r#"id: 1|data: "bob""#
    );
    eventually(
        || reply(post("/Invitation/bob/accepts", json!({ "code": "secret" }))),
        |is_accepted| *is_accepted == json!(true),
    );
}
