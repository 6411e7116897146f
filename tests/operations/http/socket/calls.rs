//! Calls, bad input, limits and shutdown.

use std::sync::atomic::Ordering;

use akt_tests::support::eventually;
use serde_json::{Value, json};
use tokio::io::AsyncWriteExt;
use tokio_tungstenite::tungstenite::{self, Message};

use super::fixtures::{Site, assert_error, call, hello, subscribe, with};
use crate::http::client::{problem, reply};
use crate::http::fixtures::{Server, authenticate};

#[tokio::test(start_paused = true)]
async fn calls_run_in_order_and_do_not_wait_for_other_grains() {
    let site = Site::start().await;
    let mut page = site.open("ada").await;
    page.send(call(0, "Probe 1/a wait", json!({}))).await;
    for id in 1..=5 {
        page.send(call(id, "Account a deposit", json!({ "amount": 1 })))
            .await;
    }
    for _ in 1..=5 {
        let result = page.receive().await;
        assert_eq!(result["value"].as_str().unwrap(), result["id"].to_string());
    }
    site.shared().gate.add_permits(1);
    assert_eq!(
        page.receive().await,
        json!({ "type": "result", "id": 0, "value": true })
    );

    let withdraw = |amount: u32| call(1, "Account a withdraw", json!({ "amount": amount }));
    assert_eq!(
        page.ask(withdraw(1)).await,
        json!({ "type": "result", "id": 1, "value": null })
    );
    let refusal = page.ask(withdraw(0)).await;
    assert_error(&refusal, "handler-error");
    assert_eq!(refusal["problem"]["error"], "Zero");
}

#[tokio::test(start_paused = true)]
async fn result_of_a_running_saga_is_pending() {
    let site = Site::start().await;
    let mut page = site.open("ada").await;
    let started = page
        .ask(call(1, "Review a start", json!({ "pages": 3 })))
        .await;
    assert_eq!(started["value"], true);
    let result = page.ask(call(2, "Review a result", json!({}))).await;
    assert_eq!(result, json!({ "type": "pending", "id": 2 }));
}

#[test]
fn socket_shares_authentication_and_keys_with_http() {
    let server = Server::single(|api| {
        api.websocket().authorize_async(
            |request| {
                std::future::ready(
                    authenticate(request).ok_or_else(akt::http::Problem::unauthenticated),
                )
            },
            |_| true,
        )
    });
    problem(&server.get("/Account/a/balance"), 401, "unauthenticated");
    problem(&server.get("/socket"), 400, "invalid-input");
    let headers = ["Authorization: Bearer ada", "Idempotency-Key: k"];
    let input = json!({ "amount": 5 });
    assert_eq!(
        reply(server.post_with("/Account/a/deposit", &headers, input.clone())),
        "5"
    );

    let deposit = with(call(1, "Account a deposit", input), "idempotency_key", "k");
    for (user, balance) in [("ada", "5"), ("bob", "10")] {
        let url = format!("ws://{}/api/socket", server.address);
        let (mut socket, _) = tungstenite::connect(url).unwrap();
        let mut ask = |message: &Value| -> Value {
            socket.send(Message::text(message.to_string())).unwrap();
            serde_json::from_str(socket.read().unwrap().to_text().unwrap()).unwrap()
        };
        assert_eq!(ask(&hello(user))["type"], "ready");
        assert_eq!(ask(&deposit)["value"], balance);
    }
    server.stop();
}

#[test]
fn socket_is_opt_in() {
    let server = Server::public();
    assert_eq!(server.get("/socket").status, 404);
    server.stop();
}

#[tokio::test(start_paused = true)]
async fn bad_request_fails_alone() {
    let site = Site::start().await;
    let mut page = site.open("ada").await;
    for (route, kind) in [
        ("Nothing a balance", "not-found"),
        ("Account a tamper", "not-found"),
        ("Account  balance", "invalid-input"),
        ("Account a deposit", "invalid-input"),
        ("Account secret balance", "forbidden"),
        ("Vault bob open", "forbidden"),
        ("Board a events", "wrong-method"),
        ("Board a broadcasts/shout", "wrong-method"),
    ] {
        assert_error(&page.ask(call(1, route, json!({}))).await, kind);
    }
    let unmarked = subscribe(1, "Account a balance", json!({}));
    assert_error(&page.ask(unmarked).await, "wrong-method");
    // JavaScript writes this for a string that was cut inside a surrogate pair.
    let note = call(1, "Board a note", json!({ "text": "?" })).to_string();
    assert_error(
        &page.ask(note.replace('?', r"\ud83d")).await,
        "invalid-input",
    );
    assert_eq!(
        page.ask(json!({ "type": "ping" })).await,
        json!({ "type": "pong" })
    );
}

#[tokio::test(start_paused = true)]
async fn malformed_message_closes_the_socket() {
    let site = Site::start().await;
    let shouts = subscribe(1, "Board a broadcasts/shout", json!({}));
    for (message, code) in [
        ("{".to_owned(), 1008),
        (json!({ "type": "call" }).to_string(), 1008),
        (hello("bob").to_string(), 1008),
        (shouts.to_string(), 1008),
        (" ".repeat(65_537), 1009),
    ] {
        let mut page = site.open("ada").await;
        page.follow(shouts.clone()).await;
        assert_eq!(page.ask(message).await["close"], code);
    }
}

#[tokio::test(start_paused = true)]
async fn invalid_frame_gets_a_close_code() {
    let site = Site::start().await;
    let unmasked: &[u8] = b"\x81\x01a";
    let reserved_opcode = b"\x83\x80\0\0\0\0";
    let not_utf8 = b"\x81\x81\0\0\0\0\xff";
    for (frame, code) in [(unmasked, 1002), (reserved_opcode, 1002), (not_utf8, 1007)] {
        let mut page = site.open("ada").await;
        page.0.get_mut().write_all(frame).await.unwrap();
        assert_eq!(page.receive().await["close"], code);
    }
}

#[test]
fn refused_handshake_names_the_supported_version() {
    let server = Server::single(|api| api.websocket().public());
    let headers = ["Upgrade: websocket", "Sec-WebSocket-Version: 8"];
    let response = server.begin("GET", "/socket", &headers, "").response();
    assert_eq!(response.status, 400);
    assert!(response.head.contains("sec-websocket-version: 13"));
}

#[tokio::test(start_paused = true)]
async fn open_requests_are_limited() {
    let site = Site::start().await;
    for (count, padding) in [(1024, 0), (4, 60_000)] {
        let mut page = site.open("ada").await;
        let input = json!(" ".repeat(padding));
        let shouts = |id| subscribe(id, "Board a broadcasts/shout", input.clone());
        for id in 0..count {
            page.follow(shouts(id)).await;
        }
        assert_error(&page.ask(shouts(count)).await, "overloaded");
        let balance = page.ask(call(count, "Account a balance", json!({}))).await;
        assert_eq!(balance["type"], "result");
        page.send(json!({ "type": "cancel", "id": 0 })).await;
        page.follow(shouts(count)).await;
    }
}

#[tokio::test(start_paused = true)]
async fn shutdown_finishes_running_calls_and_refuses_new_ones() {
    let site = Site::start().await;
    let shared = site.shared();
    let mut idle = site.open("bob").await;
    let mut page = site.open("ada").await;
    page.send(call(1, "Probe 1/a wait", json!({}))).await;
    eventually("the call", async || {
        shared.started.load(Ordering::SeqCst) == 1
    })
    .await;

    let system = site.node.system().clone();
    let shutdown = tokio::spawn(async move { system.shutdown().await });
    assert_eq!(idle.receive().await["close"], 1001);
    assert_eq!(site.upgrade(&[]).await.err(), Some(503));
    assert_error(
        &page.ask(call(2, "Account a balance", json!({}))).await,
        "not-delivered",
    );
    shared.gate.add_permits(1);
    assert_eq!(page.receive().await["value"], true);
    assert_eq!(page.receive().await["close"], 1001);
    assert!(shutdown.await.unwrap().is_complete);
}

#[tokio::test(start_paused = true)]
async fn canceled_calls_count_until_they_end() {
    let site = Site::start().await;
    let mut page = site.open("ada").await;
    let wait = call(1, "Probe 1/a wait", json!({}));
    for _ in 0..256 {
        page.send(wait.clone()).await;
        page.send(json!({ "type": "cancel", "id": 1 })).await;
    }
    assert_error(&page.ask(wait).await, "overloaded");
}

#[tokio::test(start_paused = true)]
async fn canceled_call_is_skipped_if_it_is_still_queued() {
    let site = Site::start().await;
    let mut page = site.open("ada").await;
    for id in 1..=3 {
        page.send(call(id, "Probe 1/a wait", json!({}))).await;
    }
    for id in 1..=2 {
        page.send(json!({ "type": "cancel", "id": id })).await;
    }
    page.idle(1).await;
    site.shared().gate.add_permits(1);
    assert_eq!(page.receive().await["id"], 3);
    assert_eq!(site.shared().started.load(Ordering::SeqCst), 2);
}

#[tokio::test(start_paused = true)]
async fn page_of_another_release_is_told_and_can_call_an_alias() {
    let mut client = String::new();
    let site = Site::with(|api| {
        client = api.typescript();
        api.authorize(authenticate, |call| call.method() != "unseal")
    })
    .await;
    let mut page = site.upgrade(&[]).await.unwrap();
    let ready = page.ask(with(hello("ada"), "fingerprint", "0")).await;
    assert_eq!(ready, json!({ "type": "ready", "outdated": true }));
    let opened = page.ask(call(1, "Vault ada unseal", json!({}))).await;
    assert_eq!(opened["value"], 1);

    // This page has version 2 of every message.
    let lists = client.split(r#""versions":""#).skip(1);
    let lists: Vec<_> = lists.filter_map(|rest| rest.split('"').next()).collect();
    let versions = lists.join("-").replace(".1", ".2");
    let shouts = subscribe(2, "Board a broadcasts/shout", json!({}));
    let start = call(3, "Review a start", json!({ "pages": 1 }));
    for request in [shouts, start] {
        assert_error(
            &page.ask(with(request, "versions", &versions)).await,
            "outdated",
        );
    }
}
