//! One node's API reports on the whole cluster.

use akt::admin::Admin;
use akt_tests::nodes::{Node, three};
use serde_json::{Value, json};

use crate::fixtures::{Cart, MARKUP, carts, column, enable, fill_cart, serve};
use crate::http::{escape, eventually};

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
            .all(|row| row["kind"] == "Cart" && row["method"] == "add"),
        "{handlers:?}"
    );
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
    let explain = || api.get(&format!("explain?kind=Cart&key=-7/x/{}", escape(&key.name)));
    let found = eventually(explain, |found| found["missing"] == json!([]));
    assert_eq!(found["path"], format!("/grain/Cart/-7/x/{}", key.name));
    assert_eq!(
        found["owner"],
        json!({ "node": "two", "address": two.addr() })
    );
    assert_eq!(found["hosts"][0], found["owner"]);
    assert_eq!(column(&found["activations"], "node"), json!(["two"]));
    let listed = api.all(&format!("actors?node=two&search={}", escape(&key.name)));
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
