//! Hand-written routes that an API guards like its generated ones.

use std::convert::Infallible;
use std::time::Duration;

use akt::actor::{CallInfo, Caller};
use akt::http::{Api, IdempotencyKey, Json, Problem, as_service};
use akt::prelude::*;
use akt_tests::support::Wait;
use axum::Router;
use axum::body::Bytes;
use axum::extract::{Path, State};
use axum::response::IntoResponse;
use axum::response::sse::{Event, Sse};
use axum::routing::{delete, get, post};
use futures_util::{StreamExt, stream};
use serde_json::{Value, json};

use crate::admin::http::{Response, eventually};
use crate::http::client::{JSON, problem, reply};
use crate::http::fixtures::{
    Account, Approval, Probe, ProbeRef, Review, Server, Vault, api, authenticate, host, runtime,
};

const ADA: &str = "Authorization: Bearer ada";
const BOB: &str = "Authorization: Bearer bob";

type System = State<ActorSystem>;

#[grain(key = u32, name = "Locker", durable)]
#[derive(Default)]
struct Locker {
    #[index(unique)]
    holder: Option<String>,
}

#[handlers]
impl Locker {
    #[handler]
    pub fn rent(&mut self, ctx: &Ctx<Self>) {
        self.holder = ctx.caller().user().map(str::to_owned);
    }
}

#[message]
struct Payment {
    to: String,
    cents: u32,
}

async fn pay(
    system: System,
    Path(from): Path<String>,
    IdempotencyKey(key): IdempotencyKey,
    Json(payment): Json<Payment>,
) -> Result<Json<u64>, Problem> {
    let from = system.grain::<Account>(from);
    let to = system.grain::<Account>(payment.to);
    let calls = (
        from.withdraw(payment.cents.into()),
        to.deposit(payment.cents),
    );
    let ((), balance) = system.transaction(calls).idempotency_key(key).await?;
    Ok(Json(balance))
}

/// Only one of the grains gets its call from the route. That grain forwards the others.
async fn rent(system: System, Path(vault): Path<String>) -> Result<Json<()>, Problem> {
    let account = system.grain::<Account>("fees".into());
    let locker = system.grain::<Locker>(7);
    let vault = system.grain::<Vault>(vault);
    let calls = (account.deposit(1), locker.rent(), vault.open());
    system.transaction(calls).await?;
    Ok(Json(()))
}

async fn own_locker(system: System, caller: Caller) -> Result<Json<u32>, Problem> {
    let user = caller.user().unwrap_or_default();
    let locker = system.index(Locker::by_holder()).get(user).await?;
    Ok(Json(locker.ok_or_else(Problem::not_found)?))
}

async fn review(
    system: System,
    IdempotencyKey(id): IdempotencyKey,
    Json(review): Json<Review>,
) -> Result<Json<bool>, Problem> {
    Ok(Json(system.saga::<Review>(id).start(review).await?))
}

async fn approve(
    system: System,
    IdempotencyKey(id): IdempotencyKey,
    Json(approval): Json<Approval>,
) -> Result<Json<u64>, Problem> {
    let saga = system.saga::<Review>(id).existing();
    saga.signal(approval).await?;
    Ok(Json(saga.result().await?))
}

/// A webhook, whose body stands for its signature.
async fn lock(system: System, body: Bytes) -> Result<Json<u32>, Problem> {
    let vault = system.grain::<Vault>("ada".into());
    if body == "signed" {
        return Ok(Json(as_service(vault.lock(true)).await?));
    }
    Ok(Json(vault.lock(true).await?))
}

fn probe(system: &ActorSystem) -> ProbeRef {
    system.grain::<Probe>((0, "a".into()))
}

/// Returns the caller that a grain sees, for each way of calling it.
async fn callers(system: System, caller: Caller) -> Result<Json<Vec<String>>, Problem> {
    let probe = probe(&system);
    let ask = || {
        let probe = probe.clone();
        async move { probe.caller().await.unwrap() }
    };
    Ok(Json(vec![
        probe.caller().await?,
        as_service(probe.caller()).await?,
        as_service(Caller::new("eve").scope(ask())).await,
        tokio::time::timeout(Duration::MAX, ask()).await.unwrap(),
        tokio::spawn(caller.scope(ask())).await.unwrap(),
        tokio::spawn(ask()).await.unwrap(),
    ]))
}

async fn stream_callers(State(system): System) -> impl IntoResponse {
    let events = stream::repeat(probe(&system))
        .take(2)
        .then(|probe| async move {
            Ok::<_, Infallible>(Event::default().data(probe.caller().await.unwrap()))
        });
    Sse::new(events.chain(stream::pending()))
}

async fn wait(system: System) -> Result<Json<bool>, Problem> {
    Ok(Json(probe(&system).wait().await?))
}

async fn crash() -> Json<()> {
    panic!("secret")
}

async fn echo(Json(review): Json<Review>) -> Json<Review> {
    Json(review)
}

fn routes(api: Api) -> Api {
    api.route("/accounts/{key}/pay", post(pay))
        .route("/rent/{vault}", post(rent))
        .route("/locker", get(own_locker))
        .route("/locker", delete(async || Json(())))
        .route("/reviews", post(review))
        .route("/approvals", post(approve))
        .route("/callers", get(callers))
        .route("/stream", get(stream_callers))
        .route("/wait", post(wait))
        .route("/crash", post(crash))
        .route("/echo", post(echo))
        .route("/number/{n}", get(async |Path(n): Path<u8>| Json(n)))
        .public_route("/public/callers", get(callers))
        .public_route("/public/lock", post(lock))
}

/// Users may use their own key, and the routes that have none.
fn policy(call: &CallInfo) -> bool {
    let is_shared = call.kind() == "akt.route" && call.key().is_empty();
    is_shared || call.caller().user() == Some(call.key())
}

fn start_with(finish: impl FnOnce(Api) -> Router) -> Server {
    let runtime = runtime();
    let node = runtime.wait(host().grain::<Locker>().start()).unwrap();
    let router = finish(routes(api(node.system())));
    Server::start(&runtime, node.system(), 0, router)
}

fn start() -> Server {
    start_with(|api| api.authorize(authenticate, policy))
}

fn send(server: &Server, request: &str, headers: &[&str]) -> Response {
    let (verb, path) = request.split_once(' ').unwrap();
    server.begin(verb, path, headers, "").response()
}

#[test]
fn request_is_authenticated_and_authorized() {
    let server = start_with(|api| {
        api.authorize(authenticate, |call| match call.method() {
            "GET /number/{n}" | "GET /locker" => call.key().is_empty(),
            "POST /accounts/{key}/pay" => call.key() == "a/b",
            _ => false,
        })
    });
    for (request, headers, status) in [
        ("GET /number/1", &[][..], 401),
        ("GET /number/1", &["Authorization: Bearer eve"], 401),
        ("GET /number/1", &[ADA], 200),
        ("HEAD /number/1", &[ADA], 200),
        ("DELETE /locker", &[ADA], 403),
        ("POST /wait", &[ADA], 403),
        ("POST /accounts/a/pay", &[ADA], 403),
        // The policy allows this, and the route then misses its idempotency key.
        ("POST /accounts/a%2Fb/pay", &[ADA], 400),
    ] {
        assert_eq!(send(&server, request, headers).status, status, "{request}");
    }
    assert_eq!(server.activations(), 0);
    assert_eq!(server.get("/public/callers").status, 200);
}

#[test]
fn key_of_a_prefix_is_not_the_routes_key() {
    let server =
        start_with(|api| Router::new().nest("/{key}", api.authorize(authenticate, policy)));
    for (request, status) in [
        ("DELETE /bob/locker", 204),
        ("POST /ada/accounts/bob/pay", 403),
    ] {
        assert_eq!(send(&server, request, &[ADA]).status, status, "{request}");
    }
}

#[test]
fn calls_come_from_the_caller_unless_the_route_chooses_another() {
    let server = start();
    for (path, own) in [("/callers", "ada/customer/"), ("/public/callers", "-/-/")] {
        let seen = reply(send(&server, &format!("GET {path}"), &[ADA]));
        let expected = json!([own, "internal", "eve/-/", own, own, "-/-/"]);
        assert_eq!(seen, expected, "{path}");
    }
}

#[test]
fn streamed_body_keeps_the_caller_and_ends_with_the_shutdown() {
    let server = start();
    let mut events = server.begin("GET", "/stream", &[BOB], "").events();
    for _ in 0..2 {
        assert_eq!(events.next().unwrap(), "data: bob/customer/");
    }
    server.runtime.wait(async {
        let shutdown = tokio::time::timeout(Duration::from_secs(8), server.system.shutdown());
        let report = shutdown.await.expect("the stream delays the shutdown");
        assert!(report.is_complete);
    });
    assert_eq!(events.next(), None);
}

#[test]
fn webhook_passes_the_hook_only_as_the_service() {
    let server = start();
    let form = ["Content-Type: text/plain", "Origin: https://bank.test"];
    let deliver = |body| server.begin("POST", "/public/lock", &form, body).response();
    problem(&deliver("forged"), 403, "forbidden");
    assert_eq!(reply(deliver("signed")), 0);
}

#[test]
fn transaction_passes_the_hooks_of_all_its_grains() {
    let server = start();
    problem(&send(&server, "POST /rent/ada", &[BOB]), 403, "forbidden");
    assert_eq!(send(&server, "POST /rent/ada", &[ADA]).status, 204);

    let locker = |user| {
        eventually(
            || send(&server, "GET /locker", &[user]),
            |it| it.status != 503,
        )
    };
    assert_eq!(reply(locker(ADA)), 7);
    problem(&locker(BOB), 404, "not-found");
}

#[test]
fn idempotency_keys_belong_to_their_user() {
    let server = start();
    let pay = |user: &str, key: &str, cents: u32| {
        let headers = [
            &*format!("Authorization: Bearer {user}"),
            &*format!("Idempotency-Key: {key}"),
        ];
        let payment = json!({ "to": "shop", "cents": cents });
        server.post_with(&format!("/accounts/{user}/pay"), &headers, payment)
    };
    for user in ["ada", "bob"] {
        let account = server.system.grain::<Account>(user.into());
        server
            .runtime
            .wait(async { account.deposit(10).await })
            .unwrap();
    }
    assert_eq!(reply(pay("ada", "k", 3)), "3");
    assert_eq!(reply(pay("ada", "\"k\"", 3)), "3");
    assert_eq!(reply(pay("bob", "k", 3)), "6");
    problem(&pay("ada", "k", 4), 409, "key-reused");
    let short = problem(&pay("ada", "other", 8), 422, "handler-error");
    assert_eq!(short["error"], json!({ "Short": { "missing": "1" } }));
    let invalid = problem(&pay("ada", "a b", 1), 400, "invalid-input");
    assert_eq!(invalid["field"], "Idempotency-Key");
}

#[test]
fn saga_is_started_once_per_user_and_key() {
    let server = start();
    let post = |path, user, body| server.post_with(path, &[user, "Idempotency-Key: 1"], body);
    let approve = |user| post("/approvals", user, json!({ "is_granted": true }));
    for is_new in [true, false] {
        assert_eq!(reply(post("/reviews", ADA, json!({ "pages": 3 }))), is_new);
    }
    problem(&approve(BOB), 404, "not-found");
    assert_eq!(reply(approve(ADA)), "3");
}

#[test]
fn json_is_refused_like_that_of_a_generated_route() {
    const LIMIT: usize = 40_000;
    let server = start_with(|api| api.body_limit(LIMIT).public().route("/outside", post(echo)));
    let padded = |bytes: usize| format!("{{\"pages\": 1}}{}", " ".repeat(bytes));
    let deep = format!("{}{}", "[".repeat(40), "]".repeat(40));
    let refused = [
        (JSON, r#"{"pages": -1}"#, 400),
        (JSON, r#"{"pages": 1, "pages": 2}"#, 400),
        (JSON, r#"{"pages": 1, "other": 2}"#, 400),
        (JSON, "{}", 400),
        (JSON, "{", 400),
        (JSON, "", 400),
        (JSON, &deep, 400),
        ("Content-Type: text/plain", r#"{"pages": 1}"#, 415),
        ("Origin: https://other.test", "", 415),
        (JSON, &padded(LIMIT), 413),
    ];
    let post = |path, header, body: &str| server.begin("POST", path, &[header], body).response();
    for (header, body, status) in refused {
        let generated = post("/Review/1/start", header, body);
        assert_eq!(generated.status, status, "{generated:?}");
        assert_eq!(post("/echo", header, body).body, generated.body);
        // A route outside of the API has the default limit.
        if status != 413 {
            assert_eq!(post("/outside", header, body).body, generated.body);
        }
    }
    problem(&post("/outside", JSON, &padded(1 << 20)), 413, "too-large");
    problem(
        &post("/public/lock", JSON, &padded(LIMIT)),
        413,
        "too-large",
    );
    for path in ["/echo", "/outside"] {
        let echoed = reply(post(path, JSON, &padded(LIMIT / 2)));
        assert_eq!(echoed, json!({ "pages": "1" }));
    }
}

#[test]
fn slow_route_times_out_but_its_stream_does_not() {
    let late = |State(system): System| async move {
        Sse::new(stream::once(async move {
            let is_open = probe(&system).wait().await.unwrap();
            Ok::<_, Infallible>(Event::default().data(is_open.to_string()))
        }))
    };
    let limit = Duration::from_millis(200);
    let server = start_with(|api| api.timeout(limit).route("/late", get(late)).public());
    let mut events = server.begin("GET", "/late", &[], "").events();
    problem(&send(&server, "POST /wait", &[]), 504, "outcome-unknown");
    server.shared().gate.add_permits(1);
    assert_eq!(events.next().unwrap(), "data: true");
}

#[test]
fn client_shortens_the_timeout() {
    let server = start_with(|api| api.timeout(Duration::from_secs(3600)).public());
    let response = send(&server, "POST /wait", &["Akt-Timeout: 50"]);
    problem(&response, 504, "outcome-unknown");
}

#[test]
fn failures_are_problems() {
    let server = start_with(|api| api.public().route("/outside", get(async |_: Caller| "")));
    for (request, status, kind) in [
        ("POST /crash", 500, "internal"),
        ("GET /number/256", 400, "invalid-input"),
        ("PUT /locker", 405, "wrong-method"),
        ("GET /outside", 500, "internal"),
    ] {
        let response = send(&server, request, &[]);
        let found: Value = problem(&response, status, kind);
        assert!(!found.to_string().contains("secret"), "{found}");
    }
    assert!(
        send(&server, "GET /crash", &[])
            .head
            .contains("allow: post")
    );
}

#[test]
fn other_sites_need_cors() {
    const LISTED: &str = "Origin: https://app.test";
    const OTHER: &str = "Origin: https://other.test";
    let server = start_with(|api| {
        api.cors(["https://app.test"])
            .authorize(authenticate, policy)
    });
    for (headers, status) in [
        (&[ADA, OTHER][..], 415),
        (&[ADA, OTHER, "Content-Type: text/plain"], 415),
        (&[ADA, LISTED], 204),
        (&[ADA, OTHER, "Host: other.test"], 204),
    ] {
        let response = send(&server, "POST /rent/ada", headers);
        assert_eq!(response.status, status, "{headers:?}");
    }
    let asks = [LISTED, "Access-Control-Request-Method: DELETE"];
    let preflight = send(&server, "OPTIONS /locker", &asks);
    assert_eq!(preflight.status, 204);
    assert!(preflight.head.contains("delete"), "{preflight:?}");
}

#[test]
fn calls_of_a_route_use_the_key_of_its_request() {
    static AMOUNT: std::sync::atomic::AtomicU32 = std::sync::atomic::AtomicU32::new(1);

    /// Each attempt of `changing` has other arguments, as it would with a time or a new ID.
    async fn top_up(system: System, Path(way): Path<String>) -> Result<Json<u64>, Problem> {
        let account = system.grain::<Account>(way.clone());
        let changing = AMOUNT.fetch_add(1, std::sync::atomic::Ordering::Relaxed);
        let balance = match way.as_str() {
            "twice" => account.deposit(30).await.and(account.deposit(30).await)?,
            // The route gives up on its first attempt, whose reply it never gets.
            "retry" => {
                drop(account.deposit(30).into_future());
                account.deposit(30).await?
            }
            "service" => as_service(account.deposit(30)).await?,
            "changing" => account.deposit(changing).await?,
            _ => system.transaction(vec![account.deposit(30)]).await?[0],
        };
        Ok(Json(balance))
    }

    let server = start_with(|api| {
        let api = api.route("/top-up/{way}", post(top_up));
        api.authorize(authenticate, |_| true)
    });
    for way in ["twice", "retry", "service", "changing", "transaction"] {
        let top_up = |query: &str, headers: &[&str]| {
            server.post_with(&format!("/top-up/{way}{query}"), headers, json!({}))
        };
        let keyed = [ADA, "Idempotency-Key: akt-retry-1"];
        let first = reply(top_up("", &keyed));
        let repeat = top_up("", &keyed);
        if way == "changing" {
            problem(&repeat, 409, "key-reused");
        } else {
            assert_eq!(reply(repeat), first, "{way}");
        }
        if way == "retry" {
            assert_eq!(first, "30");
        }
        if way == "twice" {
            assert_eq!(first, "60");
            problem(&top_up("?other", &keyed), 409, "key-reused");
        }

        let others = [
            &[ADA][..],
            &[ADA],
            &[ADA, "Idempotency-Key: 2"],
            &[BOB, keyed[1]],
        ];
        let mut replies = Vec::from(others.map(|headers| reply(top_up("", headers))));
        replies.insert(0, first);
        replies.dedup();
        assert_eq!(replies.len(), 5, "{way}");
    }
}
