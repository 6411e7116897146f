//! Early refusals, and the limits on files and memory, with each kind of server.

use std::io::Read;
use std::net::SocketAddr;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;

use akt::admin::Admin;
use akt_tests::nodes::PATIENCE;
use akt_tests::support::{Wait, threads};
use axum::Extension;
use axum::Router;
use axum::http::StatusCode;
use axum::routing::post;
use serde_json::json;
use tokio::net::TcpListener;
use tokio::runtime::Runtime;

use crate::admin::http::send;
use crate::http::client::{JSON, problem, reply};
use crate::http::fixtures::{Server, api, authenticate, host};

/// Serves a router as an application does without `akt::http::serve`.
pub fn serve_with_axum(runtime: &Runtime, app: Router) -> SocketAddr {
    let listener = runtime.wait(TcpListener::bind("127.0.0.1:0")).unwrap();
    let address = listener.local_addr().unwrap();
    runtime.spawn(async move { axum::serve(listener, app).await.unwrap() });
    address
}

/// Writes more than the socket buffers hold, and only then reads the status.
#[track_caller]
fn upload(to: SocketAddr, request: &str, headers: &[&str]) -> u16 {
    let body = " ".repeat(8 << 20);
    send(to, request, headers, &body).unwrap().status
}

#[test]
fn early_refusals_reach_a_client_that_is_still_sending() {
    let server = Server::single(|api| {
        let router = api.authorize(authenticate, |call| call.key() == "a");
        router.route("/own", post(async || StatusCode::GONE))
    });
    let router = api(&server.system).authorize(authenticate, |call| call.key() == "a");
    let mounted = serve_with_axum(&server.runtime, Router::new().nest("/api", router));
    let user = [JSON, "Authorization: Bearer ada"];
    for to in [server.address, mounted] {
        assert_eq!(upload(to, "POST /api/Account/a/deposit", &[JSON]), 401);
        assert_eq!(upload(to, "POST /api/Account/b/deposit", &user), 403);
        assert_eq!(upload(to, "POST /api/Account/a/missing", &user), 404);
        assert_eq!(upload(to, "PUT /api/Account/a/deposit", &user), 405);
        assert_eq!(upload(to, "POST /api/Account/a/deposit", &user), 413);
    }
    assert_eq!(upload(server.address, "POST /api/own", &[]), 410);
    assert_eq!(upload(server.address, "POST /missing", &[]), 404);
    assert_eq!(upload(server.address, "POST /", &["not a header"]), 400);
}

#[test]
fn admin_refusals_reach_a_client_that_is_still_sending() {
    let runtime = threads(2);
    let node = host().admin(Admin::builder().listen("127.0.0.1:0"));
    let node = runtime.wait(node.start()).unwrap();
    let admin = node.admin().unwrap();
    let mounted = serve_with_axum(&runtime, admin.router());
    for to in [admin.local_addr().unwrap(), mounted] {
        assert_eq!(upload(to, "POST /live", &[]), 405);
        let status = upload(to, "POST /api/v1/data/repair", &[JSON]);
        assert!((400..500).contains(&status), "{status}");
    }
    runtime.wait(node.shutdown());
}

#[test]
fn memory_limit_counts_parsed_json_and_is_released() {
    let server = Server::single(|api| api.memory_limit(1 << 20).public());
    let path = format!("/Echo/{}/join", uuid::Uuid::nil());
    let objects = vec![json!({ "a": 0 }); 10_000];
    let refused = server.post(&path, json!({ "text": objects }));
    problem(&refused, 413, "too-large");
    let text = "x".repeat(100_000);
    for _ in 0..12 {
        let joined = reply(server.post(&path, json!({ "text": text })));
        assert!(joined.as_str().unwrap().starts_with(&text));
    }
}

/// Counts its clones. Applying a layer clones the layer's value.
struct CloneCounter(Arc<AtomicUsize>);

impl Clone for CloneCounter {
    fn clone(&self) -> Self {
        self.0.fetch_add(1, Ordering::Relaxed);
        Self(Arc::clone(&self.0))
    }
}

#[test]
fn serve_applies_layers_once() {
    let clones = Arc::new(AtomicUsize::new(0));
    let routes = |path: &str| -> Router {
        Router::new()
            .route(path, post(async || StatusCode::GONE))
            .route_layer(Extension(CloneCounter(Arc::clone(&clones))))
    };
    let prebuilt: Router = routes("/prebuilt").with_state(());
    let server = Server::single(|_| routes("/plain").merge(prebuilt));
    let clones_for = |path: &str| {
        assert_eq!(server.begin("POST", path, &[], "").response().status, 410);
        clones.swap(0, Ordering::Relaxed)
    };
    // The first count includes the server's start.
    clones_for("/plain");
    assert_eq!(clones_for("/plain"), clones_for("/prebuilt"));
}

#[test]
fn idle_timeout_can_be_set() {
    let server = Server::single(|api| api.idle_timeout(Duration::MAX).public());
    drop(api(&server.system).idle_timeout(Duration::from_millis(50)));
    let mut idle = std::net::TcpStream::connect(server.address).unwrap();
    idle.set_read_timeout(Some(PATIENCE)).unwrap();
    idle.read_to_end(&mut Vec::new()).unwrap();
}
