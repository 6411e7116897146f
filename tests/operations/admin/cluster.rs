//! One node's API reports on the whole cluster.

use std::net::SocketAddr;

use akt::admin::Admin;
use akt::node::NodeBuilder;
use akt::remote::Identity;
use akt_tests::nodes::{Node, three};
use akt_tests::support::{Wait, threads};
use serde_json::{Value, json};

use crate::admin::fixtures::{Api, Cart, MARKUP, TOKEN, carts, column, enable, fill_cart, serve};
use crate::admin::http::{escape, eventually, send};

#[test]
fn reports_members_grains_and_a_crash() {
    let [one, two, three] = three(carts);
    let api = serve(&one);
    enable(&two, Admin::builder().without_listener());
    let members = || api.get("tables/members")["rows"].clone();
    let rows = eventually(members, |rows| {
        column(rows, "missing") == json!([null, "disabled", null])
    });
    assert_eq!(column(&rows, "node"), json!(["one", "three", "two"]));
    assert_eq!(
        column(&api.get("tables/grains")["missing"], "node"),
        json!(["three"])
    );
    assert_eq!(api.post("drain", json!({ "node": "three" })).status, 503);
    enable(&three, Admin::builder().without_listener());

    for node in [&one, &two, &three] {
        node.run(node.grains.ready());
    }
    let names: Vec<_> = (0..60).map(|number| format!("{MARKUP}/{number}")).collect();
    let keys: Vec<_> = names.iter().map(|name| fill_cart(&one, name)).collect();
    let grains = || Value::from(api.all("tables/grains?limit=1"));
    let counts = json!([one.grains.count(), three.grains.count(), two.grains.count()]);
    eventually(grains, |rows| column(rows, "active") == counts);
    let total = |rows: &Vec<Value>| {
        rows.iter()
            .map(|row| row["messages"].as_u64().unwrap())
            .sum::<u64>()
    };
    let handlers = eventually(
        || api.all("tables/handlers?limit=2"),
        |rows| total(rows) == 60,
    );
    assert!(
        handlers
            .iter()
            .all(|row| row["kind"] == "Cart" && row["method"] == "add" && row["errors"] == 0),
        "{handlers:?}"
    );
    let messages = api.get("tables/messages")["rows"].clone();
    assert_eq!(column(&messages, "kind"), json!(["Cart"]));
    assert_eq!(column(&messages, "messages"), json!([60]));
    let nodes = |order| {
        column(
            &api.all(&format!("tables/grains?limit=1&sort=node&{order}"))
                .into(),
            "node",
        )
    };
    assert_eq!(nodes("reverse=false"), json!(["one", "three", "two"]));
    assert_eq!(nodes("reverse=true"), json!(["two", "three", "one"]));
    let busy = || {
        keys.iter().for_each(|key| drop(fill_cart(&one, &key.name)));
        api.get("history?seconds=60")["nodes"][2]["points"].clone()
    };
    let is_measured =
        |point: &Value| point["rate"].as_f64() > Some(0.0) && point["p50"].as_f64() > Some(0.0);
    eventually(busy, |points| {
        points
            .as_array()
            .is_some_and(|points| points.iter().any(is_measured))
    });

    let owner = |key| one.grains.explain::<Cart>(key).unwrap().owner.unwrap().addr;
    let key = keys.iter().find(|key| owner(key) == two.addr()).unwrap();
    let name = key.name.replace('/', "%2F");
    let explain = || api.get(&format!("explain?kind=Cart&key=-7/x/{}", escape(&name)));
    let found = eventually(explain, |found| found["missing"] == json!([]));
    assert_eq!(found["path"], format!("/grain/Cart/-7/x/{name}"));
    assert_eq!(found["has_stored_state"], false);
    assert_eq!(
        found["owner"],
        json!({ "node": "two", "address": two.addr() })
    );
    assert_eq!(found["hosts"][0], found["owner"]);
    assert_eq!(column(&found["activations"], "node"), json!(["two"]));
    let listed = api.all(&format!("actors?node=two&search={}", escape(&name)));
    assert!(listed.iter().any(|row| row["path"] == found["path"]));
    assert_eq!(
        api.get("explain?kind=Cart&key=1/y/new")["activations"],
        json!([])
    );

    two.kill();
    let status = |rows: &Value| rows[2]["status"].clone();
    let rows = eventually(members, |rows| status(rows) != "up");
    assert!(
        rows[2]["missing"] == "unreachable" || status(&rows) == "down",
        "{rows}"
    );
    eventually(members, |rows| status(rows) == "down");
    eventually(explain, |moved| moved["owner"] == found["hosts"][1]);

    assert_eq!(
        api.post("drain", json!({ "node": three.addr() })).status,
        202
    );
    eventually(members, |rows| {
        column(rows, "status") == json!(["up", "left", "down"])
    });
    assert_eq!(three.grains.count(), 0);

    let again = Node::start("one", &[one.addr()], carts);
    one.sees(2);
    assert_eq!(api.try_get("actors?node=one").status, 409);
    again.kill();
}

#[test]
fn draining_keeps_one_member_and_a_drained_node_refuses_to_act() {
    let nodes = three(carts);
    let apis = nodes.each_ref().map(serve);
    let drain = |via: usize, node: usize| {
        apis[via]
            .post("drain", json!({ "node": nodes[node].addr() }))
            .status
    };
    assert_eq!(drain(0, 0), 202);
    eventually(
        || apis[0].try_get("tables/members").status,
        |status| *status == 503,
    );
    assert_eq!(apis[0].get("tables/events")["rows"][0]["event"], "left");
    assert_eq!((drain(0, 1), apis[0].try_get("quorum").status), (503, 503));
    assert_eq!(
        nodes[0].run(nodes[0].cluster.recover_quorum()),
        Err(akt::cluster::RecoveryError::NotAMember)
    );
    assert_eq!((drain(1, 2), drain(1, 1)), (202, 409));
}

fn versioned(version: Option<&str>, seed: Option<SocketAddr>) -> NodeBuilder {
    let node = akt::Node::builder("shop")
        .read_env(false)
        .handle_signals(false)
        .listen("127.0.0.1:0")
        .seeds(seed)
        .identity(Identity::development("phrase").unwrap())
        .admin(Admin::builder().listen("127.0.0.1:0").token(TOKEN));
    version.into_iter().fold(node, NodeBuilder::app_version)
}

#[test]
fn reports_application_versions() {
    const AKT: &str = env!("CARGO_PKG_VERSION");
    let runtime = threads(2);
    let start = |name, version, seed| {
        let node = versioned(version, seed).node_name(name);
        runtime.wait(node.start()).unwrap()
    };
    let first = start("a", Some("2.1 \"beta\""), None);
    let second = start("b", None, Some(first.cluster().local_node().addr));
    let [first_api, second_api] =
        [&first, &second].map(|node| Api(node.admin().unwrap().local_addr().unwrap()));

    let rows = eventually(
        || second_api.get("tables/members")["rows"].clone(),
        |rows| column(rows, "version") == json!([AKT, AKT]),
    );
    assert_eq!(column(&rows, "app_version"), json!(["2.1 \"beta\"", null]));
    for (api, label) in [(first_api, r#"2.1 \"beta\""#), (second_api, "")] {
        let metrics = send(api.0, "GET /metrics", &[], "").unwrap().body;
        let line = format!(r#"akt_build_info{{version="{AKT}",app_version="{label}"}} 1"#);
        assert!(metrics.contains(&line), "{metrics}");
    }
}

#[test]
fn rejects_an_invalid_application_version() {
    let runtime = threads(1);
    let start = |version: &str| runtime.wait(versioned(Some(version), None).start());
    for version in ["", "1.0\n", &"1".repeat(129)] {
        let error = start(version).unwrap_err().to_string();
        assert!(
            error.contains("`app_version` must have 1 to 128 bytes"),
            "{error}"
        );
    }
    start(&"1".repeat(128)).unwrap();
}

#[test]
fn forgets_down_replicas_on_every_member() {
    let [one, two, three] = three(carts);
    let api = serve(&one);
    enable(&two, Admin::builder().without_listener());
    let [first, second, _third] = [&one, &two, &three].map(|node| {
        let builder = akt::crdt::Replicator::builder(&node.cluster);
        node.run(builder.start()).unwrap()
    });
    let forget = |are_stopped: bool| {
        let body = json!({ "down_replicas_are_stopped": are_stopped });
        api.post("replicas/forget", body)
    };
    let address = three.addr();
    three.kill();
    for node in [&one, &two] {
        eventually(|| node.cluster.members().len(), |members| *members == 2);
    }

    assert_eq!(forget(false).status, 400);
    assert_eq!(first.replicas().len(), 3);
    let rows = &forget(true).json()["rows"];
    assert_eq!(column(rows, "forgotten"), json!([[address], [address]]));
    assert_eq!((first.replicas().len(), second.replicas().len()), (2, 2));
}
