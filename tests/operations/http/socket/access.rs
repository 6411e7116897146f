//! Origins, authentication, and the loss of access.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU32, Ordering};
use std::time::Duration;

use akt::actor::{CallInfo, Caller};
use akt::http::Problem;
use akt_tests::support::{eventually, soon};
use axum::http::request::Parts;
use serde_json::json;
use tokio::io::AsyncReadExt;

use super::fixtures::{Site, assert_error, call, hello, subscribe};
use crate::http::client::problem;
use crate::http::fixtures::{Server, authenticate};

#[tokio::test(start_paused = true)]
async fn only_own_and_listed_origins_may_connect() {
    let site = Site::with(|api| api.cors(["https://app.test", "*"]).public()).await;
    for (origin, refusal) in [
        ("https://site.test", None),
        ("https://app.test", None),
        ("https://site.test:8443", Some(403)),
        ("https://site.test.other.test", Some(403)),
        ("null", Some(403)),
    ] {
        assert_eq!(
            site.upgrade(&[("origin", origin)]).await.err(),
            refusal,
            "{origin}"
        );
    }
}

#[tokio::test(start_paused = true)]
async fn first_message_authenticates() {
    let site = Site::start().await;
    let caller = call(1, "Probe 1/a caller", json!({}));
    for (message, code) in [(hello("eve"), 4401), (caller.clone(), 1008)] {
        let mut page = site.upgrade(&[]).await.unwrap();
        assert_eq!(page.ask(message).await["close"], code);
    }
    let mut silent = site.upgrade(&[]).await.unwrap();
    assert_eq!(silent.receive().await["close"], 1013);

    let mut page = site
        .upgrade(&[("authorization", "Bearer bob")])
        .await
        .unwrap();
    assert_eq!(page.ask(json!({ "type": "hello" })).await["type"], "ready");
    assert_eq!(page.ask(caller).await["value"], "bob/customer/");
}

#[tokio::test(start_paused = true)]
async fn slow_authentication_is_transient() {
    let hang = |_: &Parts| std::future::pending::<Result<Caller, Problem>>();
    let site = Site::with(|api| api.authorize_async(hang, |_| true)).await;
    let mut page = site.upgrade(&[]).await.unwrap();
    assert_eq!(page.ask(hello("ada")).await["close"], 1013);
}

#[test]
fn slow_authentication_is_transient_over_http_too() {
    let hang = |_: &Parts| std::future::pending::<Result<Caller, Problem>>();
    let timeout = Duration::from_millis(10);
    let server = Server::single(|api| api.timeout(timeout).authorize_async(hang, |_| true));
    problem(&server.get("/Account/a/balance"), 503, "not-delivered");
    let request = server.begin(
        "GET",
        "/Account/a/events",
        &["Accept: text/event-stream"],
        "",
    );
    assert!(request.events().next().unwrap().contains("not-delivered"));
    server.stop();
}

#[tokio::test(start_paused = true)]
async fn old_credentials_are_checked_before_use_and_while_subscribed() {
    for third in [None, Some(Caller::new("ada").with_claim("role", "guest"))] {
        let lookups = Arc::new(AtomicU32::new(0));
        let counter = Arc::clone(&lookups);
        let look_up = move |request: &Parts| match counter.fetch_add(1, Ordering::SeqCst) {
            0 | 1 => authenticate(request),
            _ => third.clone(),
        };
        let age = Duration::from_secs(5);
        let site =
            Site::with(|api| api.reauthenticate_after(age).authorize(look_up, |_| true)).await;
        let mut page = site.open("ada").await;
        page.idle(20).await;
        assert_eq!(lookups.load(Ordering::SeqCst), 1);
        page.follow(subscribe(1, "Board a broadcasts/shout", json!({})))
            .await;
        site.note("seen").await;
        assert_eq!(page.receive().await["value"], "seen");
        page.idle(4).await;
        let closed = tokio::time::timeout(Duration::from_secs(2), page.receive());
        assert_eq!(closed.await.unwrap()["close"], 4401);
        eventually("the viewer to leave", async || site.audience().await == 0).await;
    }
}

#[tokio::test(start_paused = true)]
async fn policy_is_asked_before_each_item() {
    let is_allowed = Arc::new(AtomicBool::new(true));
    let flag = Arc::clone(&is_allowed);
    let policy =
        move |call: &CallInfo| call.method() == "broadcasts/shout" && flag.load(Ordering::SeqCst);
    let site = Site::with(|api| api.authorize(authenticate, policy)).await;
    let mut page = site.open("ada").await;
    page.follow(subscribe(1, "Board a broadcasts/shout", json!({})))
        .await;
    is_allowed.store(false, Ordering::SeqCst);
    site.note("unseen").await;
    assert_error(&page.receive().await, "forbidden");
}

#[tokio::test(start_paused = true)]
async fn hook_ends_every_kind_of_subscription() {
    let site = Site::start().await;
    let mut page = site.open("bob").await;
    let methods = ["events", "broadcasts/shout", "silence", "latest"];
    let request = |id: u32, method: &str| subscribe(id, &format!("Board a {method}"), json!({}));
    for (id, method) in (1..).zip(methods) {
        page.follow(request(id, method)).await;
    }
    assert_eq!(page.receive().await["problem"]["error"], "empty");

    site.note("bob").await;
    for _ in methods {
        assert_error(&page.receive().await, "forbidden");
    }
    for method in methods {
        assert_error(&page.ask(request(1, method)).await, "forbidden");
    }

    site.note("welcome").await;
    page.idle(2).await;
    page.follow(request(1, "latest")).await;
    assert_eq!(page.receive().await["value"], "welcome");
}

#[tokio::test(start_paused = true)]
async fn failed_session_lookup_is_transient() {
    let fail = |_: &Parts| std::future::ready(Err(Problem::unavailable()));
    let site = Site::with(|api| api.authorize_async(fail, |_| true)).await;
    let mut page = site.upgrade(&[]).await.unwrap();
    assert_eq!(page.ask(hello("ada")).await["close"], 1013);
}

#[tokio::test(start_paused = true)]
async fn insecure_page_cannot_open_a_secure_socket() {
    let site = Site::start().await;
    for (origin, refusal) in [("http://site.test", Some(403)), ("https://site.test", None)] {
        let headers = [("origin", origin), ("x-forwarded-proto", "https")];
        assert_eq!(site.upgrade(&headers).await.err(), refusal);
    }
}

#[tokio::test(start_paused = true)]
async fn long_timeout_does_not_extend_the_wait_for_hello() {
    let site = Site::with(|api| api.timeout(Duration::from_secs(50)).public()).await;
    let mut silent = site.upgrade(&[]).await.unwrap();
    let start = tokio::time::Instant::now();
    assert_eq!(silent.receive().await["close"], 1013);
    assert!(start.elapsed() < Duration::from_secs(7));
}

#[tokio::test(start_paused = true)]
async fn hook_also_ends_server_sent_events() {
    let site = Site::start().await;
    site.note("seen").await;
    let mut events = site.event_source("/Board/a/events", "bob").await;
    let mut text = String::new();
    while !text.contains("seen") {
        text.push(soon(events.read_u8()).await.unwrap().into());
    }
    site.note("bob").await;
    soon(events.read_to_string(&mut text)).await.unwrap();
    assert!(text.contains("urn:akt:forbidden"), "{text}");
    assert!(!text.contains("bob"), "{text}");
}
