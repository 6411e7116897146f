//! What `Defaults::V2` changes in an API, and the settings that override it.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use akt::Defaults::{self, V1, V2};
use akt::http::Api;
use akt::prelude::*;
use akt::saga::{Saga, SagaCtx};
use akt_tests::nodes::until;
use akt_tests::support::Wait;
use axum::Router;
use serde_json::json;

use crate::http::client::problem;
use crate::http::fixtures::{Account, Server, api, authenticate, bare, host, runtime};
use crate::http::socket::fixtures::Board;

type Setting = fn(Api) -> Api;

const UNSET: Setting = |api| api;

fn start(defaults: Defaults, finish: impl FnOnce(Api) -> Router) -> Server {
    let runtime = runtime();
    let node = host().grain::<Board>().defaults(defaults);
    let node = runtime.wait(node.start()).unwrap();
    let api = api(node.system()).events::<Account>().events::<Board>();
    Server::start(&runtime, node.system(), 0, finish(api))
}

#[test]
fn missing_saga_is_not_found() {
    let cases: [(_, Setting, _); 4] = [
        (V1, UNSET, false),
        (V1, Api::existing_sagas_only, true),
        (V2, UNSET, true),
        (V2, Api::allow_missing_sagas, false),
    ];
    for (defaults, setting, must_exist) in cases {
        let server = start(defaults, |api| setting(api).public());
        let approve = |id: u8| {
            let path = format!("/Review/{id}/signals/approval");
            server.post(&path, json!({ "is_granted": true }))
        };
        if must_exist {
            problem(&approve(1), 404, "not-found");
            problem(&server.get("/Review/1/result"), 404, "not-found");
        } else {
            assert_eq!(approve(1).status, 204);
            let result = server.begin("GET", "/Review/2/result", &["Akt-Timeout: 50"], "");
            assert_eq!(result.response().status, 202);
        }
        server.post("/Review/3/start", json!({ "pages": 1 }));
        assert_eq!(approve(3).status, 204);
        assert_eq!(server.get("/Review/3/result").status, 200);
    }
}

#[message]
struct Doomed;

impl Saga for Doomed {
    const NAME: &'static str = "Doomed";
    type Output = ();
    type Error = String;

    async fn run(self, _: &mut SagaCtx) -> Result<(), String> {
        panic!("db.internal is down");
    }
}

#[test]
fn status_hides_why_a_saga_is_suspended() {
    for (defaults, shows_reason) in [(V1, true), (V2, false)] {
        let runtime = runtime();
        let node = bare().saga::<Doomed>().defaults(defaults);
        let node = runtime.wait(node.start()).unwrap();
        let api = Api::new(node.system()).saga::<Doomed>().public();
        let server = Server::start(&runtime, node.system(), 0, api);
        server.post("/Doomed/1/start", json!({}));
        let status = || server.get("/Doomed/1/status").body;
        until("the saga is suspended", || status().contains("Suspended"));
        assert_eq!(status().contains("db.internal"), shows_reason);
    }
}

/// The settings of streams, and whether a stream then ends when its caller loses access.
const RECHECKS: [(Defaults, Setting, bool); 5] = [
    (V1, UNSET, false),
    (V1, |api| api.recheck_streams(true), true),
    (V1, |api| api.websocket().recheck_streams(false), false),
    (V2, UNSET, true),
    (V2, |api| api.recheck_streams(false), false),
];

#[test]
fn event_stream_ends_when_the_policy_refuses() {
    for (defaults, setting, ends) in RECHECKS {
        let is_allowed = Arc::new(AtomicBool::new(true));
        let shared = Arc::clone(&is_allowed);
        let server = start(defaults, |api| {
            setting(api).authorize(authenticate, move |_| shared.load(Ordering::SeqCst))
        });
        let account = server.system.grain::<Account>("a".into());
        let deposit = || server.runtime.wait(async { account.deposit(1).await });
        let user = ["Authorization: Bearer ada"];
        let mut events = server.begin("GET", "/Account/a/events", &user, "").events();
        deposit().unwrap();
        assert!(events.next().unwrap().contains("Deposited"));

        is_allowed.store(false, Ordering::SeqCst);
        deposit().unwrap();
        let event = events.next().unwrap();
        let expected = if ends { "forbidden" } else { "Deposited" };
        assert!(event.contains(expected), "{defaults:?}: {event}");
    }
}

#[test]
fn public_stream_watches_its_grain_only_for_a_hook() {
    let server = start(V2, Api::public);
    let _account = server.begin("GET", "/Account/a/events", &[], "").events();
    assert_eq!(server.activations(), 0);

    let _board = server.begin("GET", "/Board/a/events", &[], "").events();
    let board = server.system.grain::<Board>("a".into());
    assert_eq!(server.runtime.wait(async { board.audience().await }), Ok(1));
}
