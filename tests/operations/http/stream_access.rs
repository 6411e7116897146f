//! Server-sent events end when their caller loses access, also in an API without a WebSocket.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use akt::http::Api;
use akt::prelude::*;
use akt_tests::support::Wait;
use axum::Router;

use crate::http::fixtures::{Account, Server, api, authenticate, host, runtime};
use crate::http::socket::fixtures::Board;

fn start(finish: impl FnOnce(Api) -> Router) -> Server {
    let runtime = runtime();
    let node = runtime.wait(host().grain::<Board>().start()).unwrap();
    let api = api(node.system()).events::<Account>().events::<Board>();
    Server::start(&runtime, node.system(), 0, finish(api))
}

#[test]
fn event_stream_ends_when_the_policy_refuses() {
    let is_allowed = Arc::new(AtomicBool::new(true));
    let shared = Arc::clone(&is_allowed);
    let server = start(|api| api.authorize(authenticate, move |_| shared.load(Ordering::SeqCst)));
    let account = server.system.grain::<Account>("a".into());
    let deposit = || server.runtime.wait(async { account.deposit(1).await });
    let user = ["Authorization: Bearer ada"];
    let mut events = server.begin("GET", "/Account/a/events", &user, "").events();
    deposit().unwrap();
    assert!(events.next().unwrap().contains("Deposited"));

    is_allowed.store(false, Ordering::SeqCst);
    deposit().unwrap();
    let event = events.next().unwrap();
    assert!(event.contains("forbidden"), "{event}");
}

#[test]
fn public_stream_watches_its_grain_only_for_a_hook() {
    let server = start(Api::public);
    let _account = server.begin("GET", "/Account/a/events", &[], "").events();
    assert_eq!(server.activations(), 0);

    let _board = server.begin("GET", "/Board/a/events", &[], "").events();
    let board = server.system.grain::<Board>("a".into());
    assert_eq!(server.runtime.wait(async { board.audience().await }), Ok(1));
}
