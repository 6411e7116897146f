//! The actor tree, the rankings and dead letters.

use std::collections::BTreeSet;
use std::time::Instant;

use akt::prelude::*;
use akt_tests::nodes::Node;
use akt_tests::support::{Latch, gate, quiet_planned_panics};
use serde_json::{Value, json};

use crate::admin::fixtures::{Parent, carts, column, fill_cart, serve};
use crate::admin::http::eventually;

/// Set `AKT_TEST_ACTORS` and pass `--nocapture` to measure the pages with more actors.
#[test]
fn finds_single_actors_among_many() {
    quiet_planned_panics();
    let count = std::env::var("AKT_TEST_ACTORS").map_or(3000, |count| count.parse().unwrap());
    let node = Node::start("one", &[], carts);
    let latch = Latch::default();
    let api = serve(&node);
    fill_cart(&node, "a");
    let blocked = node.run(async {
        for _ in 0..count {
            node.system.spawn(Parent).await.unwrap();
        }
        let root = node.system.spawn(Parent).name("root").await.unwrap();
        root.grow(600).await.unwrap()[599].grow(1).await.unwrap();

        let fragile = node
            .system
            .spawn_with(|| Parent)
            .name("fragile")
            .await
            .unwrap();
        fragile.crash().await.unwrap_err();
        let gone = node.system.spawn(Parent).name("gone").await.unwrap();
        gone.crash().await.unwrap_err();
        akt_tests::support::until("it stops", || gone.as_actor_ref().is_stopped()).await;
        for _ in 0..3 {
            gone.crash().tell().unwrap_err();
        }

        let blocked = gate(&node.system, &latch).await;
        (0..8).for_each(|number| blocked.enter(number).tell().unwrap());
        latch.reached().await;
        blocked
    });

    let rows = |table| api.get(&format!("tables/{table}"))["rows"].clone();
    let deepest = eventually(
        || rows("mailboxes"),
        |rows| column(rows, "mailbox") == json!([7]),
    );
    assert_eq!(deepest[0]["path"], blocked.as_actor_ref().path().as_str());
    let note = api.get("tables/mailboxes")["notes"][0]["text"].to_string();
    assert!(
        note.contains(&format!("scan of {} actors", count + 605)),
        "{note}"
    );
    eventually(
        || rows("restarts"),
        |rows| column(rows, "path") == json!(["/user/fragile"]),
    );
    eventually(
        || rows("kinds"),
        |rows| rows[0]["actors"] == count + 603 && rows[0]["restarts"] == 1,
    );
    let letters = rows("dead-letters");
    assert_eq!(
        [column(&letters, "path"), column(&letters, "count")],
        [json!(["/user/gone"]), json!([3])]
    );

    let ids = api
        .all("actors?grains=false&limit=1000")
        .into_iter()
        .map(|row| row["id"].to_string());
    let ids: Vec<_> = ids.collect();
    assert_eq!(
        (ids.len(), BTreeSet::from_iter(&ids).len()),
        (count + 3, count + 3)
    );
    assert_eq!(
        column(&api.all("actors?grains=true").into(), "path"),
        json!(["/grain/Cart/-7/x/a"])
    );
    let below = |row: &Value| {
        api.all(&format!(
            "actors?limit=256&parent={}",
            row["id"].as_str().unwrap()
        ))
    };
    let children = below(&api.all("actors?search=root")[0]);
    assert_eq!(children.len(), 600);
    assert_eq!(
        below(&children[599])[0]["path"],
        "/user/root/child-599/child-0"
    );

    let tables = column(&api.get("node")["tables"], "name");
    let tables = tables
        .as_array()
        .unwrap()
        .iter()
        .map(|name| format!("tables/{}", name.as_str().unwrap()));
    let others = [
        "actors",
        "actors?limit=1000",
        "actors?search=none",
        "history",
        "explain?kind=Cart&key=1/x/a",
    ];
    for path in tables.chain(others.map(String::from)) {
        let timed = |_| {
            let began = Instant::now();
            assert_eq!(api.try_get(&path).status, 200);
            began.elapsed()
        };
        println!("{path}: at most {:?}", (0..10).map(timed).max().unwrap());
    }
    latch.open(8);
}
