//! Serving through a shutdown, with generated and hand-written routes.

use std::convert::Infallible;
use std::io::{Read, Write};
use std::net::TcpStream;
use std::sync::atomic::Ordering;
use std::time::Duration;

use akt::projection::Feed;
use akt_tests::nodes::until;
use akt_tests::support::Wait;
use axum::response::sse::{Event, Sse};
use axum::routing::get;
use futures_util::StreamExt;
use serde_json::json;

use crate::http::client::reply;
use crate::http::fixtures::{Account, Server, api, bare, host, member, runtime};

/// How long a shutdown waits for the requests in progress.
const DRAIN_LIMIT: Duration = Duration::from_secs(9);

#[test]
fn requests_finish_before_the_node_leaves() {
    let runtime = runtime();
    let owner = runtime.wait(member(host(), None).start()).unwrap();
    let leaving = runtime.wait(member(bare(), Some(&owner)).start()).unwrap();
    let server = Server::start(
        &runtime,
        leaving.system(),
        0,
        api(leaving.system()).public(),
    );
    let shared = owner
        .system()
        .extension::<crate::http::fixtures::Shared>()
        .unwrap();
    let mut kept_alive = TcpStream::connect(server.address).unwrap();
    kept_alive
        .write_all(b"POST /api/Probe/1%2Fa/wait HTTP/1.1\r\nHost: test\r\n\r\n")
        .unwrap();
    let started = server.post("/Review/1/start", json!({ "pages": 1 }));
    assert_eq!(started.status, 200);
    let polling = server.begin("GET", "/Review/1/result", &[], "");
    until("the handler runs", || {
        shared.started.load(Ordering::SeqCst) == 1
    });

    let node = leaving.clone();
    runtime.spawn(async move { node.shutdown().await });
    assert_eq!(polling.response().status, 202);
    until("the listener closes", || {
        TcpStream::connect(server.address).is_err()
    });
    assert_eq!(owner.cluster().members().len(), 2);
    shared.gate.add_permits(1);
    let mut response = String::new();
    kept_alive.read_to_string(&mut response).unwrap();
    assert!(
        response.contains("connection: close") && response.ends_with("true"),
        "{response}"
    );
    server.stop();

    let late = runtime.wait(async { leaving.grain::<Account>("a".into()).balance().await });
    assert!(late.is_err_and(|error| error.is_transient() && error.not_delivered()));
}

#[test]
fn live_query_in_a_hand_written_route_ends() {
    let runtime = runtime();
    let node = runtime.wait(host().start()).unwrap();
    let system = node.system().clone();
    let live = async move || {
        let events = Feed::events::<Account>().entity_live(&system, &"a".to_owned(), 0);
        Sse::new(events.map(|event| {
            Ok::<_, Infallible>(Event::default().data(event.unwrap().number.to_string()))
        }))
    };
    let router = api(node.system()).public().route("/live", get(live));
    let server = Server::start(&runtime, node.system(), 0, router);
    reply(server.post("/Account/a/deposit", serde_json::json!({ "amount": 1 })));
    let mut events = server.begin("GET", "/live", &[], "").events();
    assert_eq!(events.next().unwrap(), "data: 1");
    let _idle = TcpStream::connect(server.address).unwrap();

    let report = runtime.wait(node.shutdown());
    assert_eq!(events.next(), None);
    // Otherwise the server would have waited for its whole timeout, and then cut the connections.
    assert!(report.phases[0].took < DRAIN_LIMIT, "{report}");
}
