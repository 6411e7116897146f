//! The metrics, tables and dashboard page of requests, sockets and subscriptions.

use akt::Node;
use akt::admin::Admin;
use akt::telemetry::Metrics;
use akt_tests::support::Wait;
use serde_json::{Value, json};

use crate::admin::fixtures::{Api, TOKEN};
use crate::admin::http::eventually;
use crate::admin::webdriver::Browser;
use crate::http::client::Events;
use crate::http::fixtures::{Server, api, host, runtime};
use crate::http::socket::fixtures::{Board, Page, Shout, call, subscribe};

/// A node with one subscription of each type.
struct Traffic {
    page: Page,
    events: Events,
    node: Node,
    _server: Server,
}

impl Traffic {
    fn start() -> Self {
        let runtime = runtime();
        let admin = Admin::builder().listen("127.0.0.1:0").token(TOKEN);
        let node = runtime
            .wait(host().grain::<Board>().admin(admin).start())
            .unwrap();
        let api = api(node.system()).grain::<Board>().events::<Board>();
        let api = api.broadcasts::<Board, Shout>().websocket().public();
        let server = Server::start(&runtime, node.system(), 0, api);
        server.get("/Account/private/balance");
        server.get("/Account/private/private");
        server.post("/Probe/1/private/hang", json!({}));
        let events = server.begin("GET", "/Board/a/events", &[], "").events();
        let page = runtime.wait(async {
            let mut page = Page::connect(server.address, "ada").await;
            for route in ["Account a deposit", "Account a withdraw", "private a b"] {
                page.ask(call(1, route, json!({ "amount": 0 }))).await;
            }
            for (id, method) in (1..).zip(["events", "broadcasts/shout", "latest"]) {
                page.follow(subscribe(id, &format!("Board a {method}"), json!({})))
                    .await;
            }
            page
        });
        Self {
            page,
            events,
            node,
            _server: server,
        }
    }
}

fn await_metric(node: &Node, line: &str) {
    let metrics = Metrics::of(node.system());
    eventually(
        || metrics.prometheus(),
        |text| text.contains(&format!("akt_http_{line}\n")),
    );
}

#[test]
fn requests_sockets_and_subscriptions_are_counted() {
    const TYPES: [&str; 6] = [
        "connection",
        "socket",
        "event_stream",
        "view",
        "broadcast",
        "stream",
    ];
    let traffic = Traffic::start();
    let node = &traffic.node;
    let admin = Api(node.admin().unwrap().local_addr().unwrap());
    for (kind, status, count) in [
        ("Account", "2xx", 2),
        ("Account", "4xx", 2),
        ("Probe", "5xx", 1),
        ("<none>", "4xx", 1),
    ] {
        let labels = format!("kind={kind:?},status={status:?}");
        await_metric(
            node,
            &format!("request_duration_seconds_count{{{labels}}} {count}"),
        );
        let is_row = |row: &Value| {
            row["kind"] == kind && row["status"] == status && row["messages"] == count
        };
        eventually(
            || admin.get("tables/http-requests"),
            |page| page["rows"].as_array().unwrap().iter().any(is_row),
        );
    }
    await_metric(
        node,
        r#"request_duration_seconds_count{kind="Vault",status="5xx"} 0"#,
    );
    await_metric(node, r#"items_total{type="view"} 1"#);
    for name in TYPES {
        await_metric(node, &format!("open{{type={name:?}}} 1"));
    }
    eventually(
        || admin.get("tables/http-connections"),
        |page| page["rows"][5]["open"] == 1,
    );
    assert!(!Metrics::of(node.system()).prometheus().contains("private"));

    drop(traffic.page);
    drop(traffic.events);
    for name in TYPES {
        await_metric(node, &format!("open{{type={name:?}}} 0"));
    }
    await_metric(node, r#"opened_total{type="socket"} 1"#);
}

#[test]
#[ignore = "needs .ci/services"]
fn dashboard_shows_requests_and_subscriptions() {
    let browser = Browser::start();
    let traffic = Traffic::start();
    browser.open(&traffic.node.admin().unwrap().dashboard_url().unwrap());
    browser.click("nav a[href='#http']");
    browser.expect("#http-requests", "5xx");
    browser.expect("#http-connections", "broadcast");
    browser.screenshot("http");
    assert_eq!(browser.errors(), Vec::<Value>::new());
}
