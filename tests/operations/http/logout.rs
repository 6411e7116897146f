//! Server-sent events end when their request no longer authenticates as the same caller.

use std::convert::Infallible;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use akt::actor::Caller;
use akt::http::Api;
use akt::prelude::*;
use akt_tests::support::Wait;
use axum::extract::Request;
use axum::http::request::Parts;
use axum::middleware::{Next, from_fn};
use axum::response::sse::{Event, Sse};
use axum::response::{IntoResponse, Response};
use axum::routing::get;
use futures_util::{Stream, StreamExt, stream};
use tokio::sync::watch;

use crate::http::client::Events;
use crate::http::fixtures::{Account, Server, host, runtime};

struct Ticks(watch::Sender<()>);

/// Yields an item at once, and one after each tick.
fn ticks(system: &ActorSystem) -> impl Stream<Item = u8> + Send + use<> {
    let ticks = system.extension::<Ticks>().unwrap().0.subscribe();
    let later = stream::unfold(ticks, |mut ticks| async move {
        ticks.changed().await.ok()?;
        Some((1, ticks))
    });
    stream::iter([1]).chain(later)
}

#[grain(key = u8, name = "Clock")]
#[derive(Default)]
struct Clock;

#[handlers]
impl Clock {
    #[handler(http(get))]
    pub fn follow(&self, ctx: &Ctx<Self>) -> Streaming<u8> {
        Streaming::from_stream(ticks(&ctx.system()))
    }
}

async fn handwritten(system: axum::extract::State<ActorSystem>) -> Response {
    let events = ticks(&system).map(|_| Ok::<_, Infallible>(Event::default().data("1")));
    Sse::new(events).into_response()
}

#[derive(Debug, Clone, Copy)]
enum Logout {
    Refused,
    ClaimChanged,
    /// A middleware no longer adds the session that `authenticate` reads.
    SessionGone,
    /// A middleware guards a public API.
    MiddlewareRefuses,
}

#[derive(Clone)]
struct Session;

fn start(logout: Logout, has_left: &Arc<AtomicBool>) -> Server {
    let runtime = runtime();
    let node = host()
        .grain::<Clock>()
        .system(|system| system.extension(Ticks(watch::Sender::new(()))));
    let node = runtime.wait(node.start()).unwrap();
    let api = Api::new(node.system()).grain::<Clock>().events::<Account>();
    let api = api
        .route("/own", get(handwritten))
        .reauthenticate_after(Duration::ZERO);
    let is_out = |request: &Parts, has_left: &AtomicBool| {
        request.headers.contains_key("x-ada") && has_left.load(Ordering::SeqCst)
    };

    let shared = Arc::clone(has_left);
    let authenticate = move |request: &Parts| match (logout, is_out(request, &shared)) {
        (Logout::SessionGone, _) => request.extensions.get().map(|Session| Caller::new("user")),
        (Logout::Refused, true) => None,
        (_, true) => Some(Caller::new("user").with_claim("role", "guest")),
        (_, false) => Some(Caller::new("user")),
    };
    let router = match logout {
        Logout::MiddlewareRefuses => api.public(),
        _ => api.authorize(authenticate, |_| true),
    };

    let shared = Arc::clone(has_left);
    let guard = move |request: Request, next: Next| {
        let (mut parts, body) = request.into_parts();
        let is_out = is_out(&parts, &shared);
        async move {
            if !is_out {
                parts.extensions.insert(Session);
            } else if matches!(logout, Logout::MiddlewareRefuses) {
                return axum::http::StatusCode::UNAUTHORIZED.into_response();
            }
            next.run(Request::from_parts(parts, body)).await
        }
    };
    Server::start(&runtime, node.system(), 0, router.layer(from_fn(guard)))
}

fn tick(server: &Server) {
    server
        .system
        .extension::<Ticks>()
        .unwrap()
        .0
        .send_replace(());
    let account = server.system.grain::<Account>("a".into());
    server
        .runtime
        .wait(async { account.deposit(1).await })
        .unwrap();
}

fn open(server: &Server, user: &str) -> [Events; 4] {
    let routes = [
        ("GET", "/Account/a/events"),
        ("GET", "/Clock/1/follow"),
        ("POST", "/Clock/1/follow"),
        ("GET", "/own"),
    ];
    routes.map(|(verb, path)| {
        let mut events = server.begin(verb, path, &[user], "").events();
        assert_gets_item(&mut events);
        events
    })
}

#[track_caller]
fn assert_gets_item(events: &mut Events) {
    let event = events.next().unwrap();
    assert!(!event.contains("event:"), "{event}");
}

/// A generated route reports why it ends.
#[track_caller]
fn assert_end([generated @ .., mut own]: [Events; 4], logout: Logout) {
    for events in generated {
        let rest = Vec::from_iter(events);
        assert!(
            matches!(&rest[..], [last] if last.contains("urn:akt:unauthenticated")),
            "{logout:?}: {rest:?}"
        );
    }
    assert_eq!(own.next(), None, "{logout:?}");
}

#[test]
fn streams_end_after_a_logout_and_those_of_other_users_continue() {
    for logout in [
        Logout::Refused,
        Logout::ClaimChanged,
        Logout::SessionGone,
        Logout::MiddlewareRefuses,
    ] {
        let has_left = Arc::new(AtomicBool::new(false));
        let server = start(logout, &has_left);
        tick(&server);
        let ada = open(&server, "X-Ada: 1");
        let mut bob = open(&server, "X-Bob: 1");

        has_left.store(true, Ordering::SeqCst);
        tick(&server);
        assert_end(ada, logout);
        bob.iter_mut().for_each(assert_gets_item);
    }
}

#[test]
fn idle_streams_end_too() {
    let has_left = Arc::new(AtomicBool::new(false));
    let server = start(Logout::Refused, &has_left);
    tick(&server);
    let ada = open(&server, "X-Ada: 1");
    has_left.store(true, Ordering::SeqCst);
    assert_end(ada, Logout::Refused);
}
