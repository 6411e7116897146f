//! A WebSocket behind a middleware that looks sessions up, and restricts access by path.

use std::net::SocketAddr;
use std::sync::Arc;
use std::sync::atomic::{AtomicU16, Ordering};
use std::time::Duration;

use akt::actor::Caller;
use akt::http::Api;
use axum::Router;
use axum::extract::{Request, State};
use axum::http::request::Parts;
use axum::http::{Method, StatusCode};
use axum::middleware::{Next, from_fn_with_state};
use axum::response::{IntoResponse, Response};
use serde_json::{Value, json};
use tokio::net::TcpListener;

use crate::http::client::begin;
use crate::http::fixtures::{Account, api, host};
use crate::http::socket::fixtures::{Page, Site, assert_error, call, subscribe};

const VALID: u16 = 0;
/// The middleware passes requests on without a session.
const EXPIRED: u16 = 1;
/// Nobody may use the restricted paths.
const REVOKED: u16 = 2;

#[derive(Clone)]
struct Session(String);

/// `state` is [`VALID`], [`EXPIRED`], [`REVOKED`] or the status of every response.
async fn guard(State(state): State<Arc<AtomicU16>>, mut request: Request, next: Next) -> Response {
    let user = request.headers()["cookie"].to_str().unwrap().to_owned();
    let path = request.uri().path();
    let is_restricted = path.starts_with("/api/Vault/")
        || path.ends_with("/events")
        || (request.method() == Method::POST && path.ends_with("/deposit"));
    match state.load(Ordering::SeqCst) {
        VALID if is_restricted && user == "guest" => {
            return StatusCode::UNAUTHORIZED.into_response();
        }
        VALID if is_restricted && user != "ada" => return StatusCode::FORBIDDEN.into_response(),
        REVOKED if is_restricted => return StatusCode::FORBIDDEN.into_response(),
        VALID | REVOKED => drop(request.extensions_mut().insert(Session(user))),
        EXPIRED => {}
        status => return StatusCode::from_u16(status).unwrap().into_response(),
    }
    next.run(request).await
}

fn with_sessions(api: Api) -> Router {
    let user = |request: &Parts| Some(Caller::new(request.extensions.get::<Session>()?.0.as_str()));
    api.authorize(user, |call| call.key() != "secret")
}

struct Guarded {
    address: SocketAddr,
    state: Arc<AtomicU16>,
}

impl Guarded {
    async fn start(finish: fn(Api) -> Router) -> Self {
        let node = host().start().await.unwrap();
        let api = api(node.system()).events::<Account>().websocket();
        let state = Arc::default();
        let app = Router::new()
            .nest("/api", finish(api.reauthenticate_after(Duration::ZERO)))
            .layer(from_fn_with_state(Arc::clone(&state), guard));
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let address = listener.local_addr().unwrap();
        tokio::spawn(async move { node.serve(listener, app).await });
        Self { address, state }
    }

    async fn assert_forbidden(&self, request: &str) {
        let pending = begin(self.address, request, &["Cookie: bob"], "");
        let response = tokio::task::spawn_blocking(|| pending.response());
        assert_eq!(response.await.unwrap().status, 403);
    }
}

fn deposit() -> Value {
    call(1, "Account a deposit", json!({ "amount": 1 }))
}

#[tokio::test]
async fn middleware_restricts_calls_and_subscriptions() {
    let apis: [fn(Api) -> Router; 2] = [with_sessions, |api| api.keys_in_query().public()];
    for finish in apis {
        let site = Guarded::start(finish).await;
        let mut bob = Page::connect(site.address, "bob").await;
        for message in [
            deposit(),
            call(1, "Account a/balance?b deposit", json!({ "amount": 1 })),
            call(1, "Vault bob unseal", json!({})),
            subscribe(1, "Account a events", json!({})),
        ] {
            assert_error(&bob.ask(message).await, "forbidden");
        }
        let mut ada = Page::connect(site.address, "ada").await;
        assert_eq!(ada.ask(deposit()).await["value"], "1");
        let balance = call(1, "Account a balance", json!({}));
        assert_eq!(bob.ask(balance).await["value"], "1");
    }
}

#[tokio::test]
async fn socket_passes_the_middleware_only_once_if_the_api_declines() {
    let site = Guarded::start(|api| with_sessions(api.socket_middleware(false))).await;
    site.assert_forbidden("POST /api/Account/a/deposit").await;
    let mut bob = Page::connect(site.address, "bob").await;
    assert_eq!(bob.ask(deposit()).await["value"], "1");
}

#[tokio::test]
async fn unauthenticated_call_closes_the_socket() {
    let site = Guarded::start(with_sessions).await;
    let mut page = Page::connect(site.address, "guest").await;
    assert_error(&page.ask(deposit()).await, "not-delivered");
    assert_eq!(page.receive().await["close"], 4401);
}

#[tokio::test]
async fn socket_ends_with_the_session_of_a_middleware() {
    let site = Guarded::start(with_sessions).await;
    for (state, code) in [
        (EXPIRED, 4401),
        (401, 4401),
        (302, 4401),
        (200, 4401),
        (408, 1013),
        (429, 1013),
        (503, 1013),
    ] {
        site.state.store(VALID, Ordering::SeqCst);
        let mut page = Page::connect(site.address, "ada").await;
        site.state.store(state, Ordering::SeqCst);
        let mut reply = page.ask(deposit()).await;
        if reply["type"] == "error" {
            reply = page.receive().await;
        }
        assert_eq!(reply["close"], code, "{state}");
    }
}

#[tokio::test]
async fn socket_ends_when_the_path_of_a_subscription_is_revoked() {
    let site = Guarded::start(with_sessions).await;
    let mut page = Page::connect(site.address, "ada").await;
    assert_eq!(page.ask(deposit()).await["value"], "1");
    let mut reply = page.ask(subscribe(2, "Account a events", json!({}))).await;
    assert_ne!(reply["type"], "error");
    site.state.store(REVOKED, Ordering::SeqCst);
    while reply["close"].is_null() {
        reply = page.receive().await;
    }
    assert_eq!(reply["close"], 4401);
}

#[tokio::test]
async fn socket_is_refused_if_it_cannot_reach_the_middleware() {
    let site = Site::with(|api| api.socket_middleware(true).public()).await;
    assert_eq!(site.upgrade(&[]).await.err(), Some(500));
}
