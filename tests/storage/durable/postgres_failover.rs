//! A primary and its streaming standby.

use std::time::Duration;

use akt::persistence::PostgresStore;
use akt::persistence::encryption::PostgresKeyStore;
use akt::projection::{EventStream, Feed, Offset};
use futures_util::StreamExt;
use tokio::time::timeout;

use crate::durable::fixtures::*;
use crate::durable::postgres::connect;
use crate::durable::postgres_server::{Server, psql_connects};
use crate::durable::stores::open_error;

fn url_of(first: &Server, second: &Server) -> String {
    format!(
        "postgres://akt@127.0.0.1:{},127.0.0.1:{}/postgres",
        first.port, second.port
    )
}

/// Adds `count` events to each of 30 accounts.
async fn deposit(node: &Node, count: u64) {
    let calls = (0..30).map(|key| {
        let changes = (0..count).map(Change::Deposited).collect();
        node.grain::<Account>(key.to_string())
            .emit(changes)
            .into_future()
    });
    assert!(join_all(calls).await.iter().all(Result::is_ok));
}

async fn skip(events: &mut EventStream<String, Change>, count: usize) {
    for _ in 0..count {
        soon(events.next()).await.unwrap().unwrap();
    }
}

async fn assert_rewound(mut events: EventStream<String, Change>) {
    let error = soon(events.next()).await.unwrap().unwrap_err();
    assert_eq!(error.kind(), Rewound, "{error}");
    assert!(events.next().await.is_none());
}

async fn check_host_selection(primary: &Server, standby: &Server) {
    let url = url_of(standby, primary);
    for parameters in [
        "",
        "?target_session_attrs=primary",
        "?load_balance_hosts=random",
    ] {
        let url = format!("{url}{parameters}");
        PostgresKeyStore::connect(&url).await.unwrap();
        let node = node_at(url, 0).await;
        list(&node, "a").push(1).await.unwrap();
        node.shutdown().await;
    }
    let error = open_error(&url_of(standby, standby)).await;
    assert!(
        error.is_transient() && error.to_string().contains("read-only"),
        "{error}"
    );
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs PostgreSQL"]
async fn frozen_primary_is_replaced_by_a_lagging_standby() {
    let primary = Server::start();
    let standby = primary.start_standby();
    check_host_selection(&primary, &standby).await;
    let url = url_of(&primary, &standby);
    let node = node_at(&*url, 0).await;
    deposit(&node, 2).await;
    standby
        .wait_for("SELECT count(*) = 60 FROM akt_events")
        .await;
    // A program that only queries may name the standby alone.
    PostgresStore::connect(&standby.url()).await.unwrap();

    let client = connect(&standby.url()).await;
    client
        .batch_execute("ALTER SYSTEM SET primary_conninfo = ''")
        .await
        .unwrap();
    client
        .batch_execute("SELECT pg_reload_conf()")
        .await
        .unwrap();
    primary
        .wait_for("SELECT count(*) = 0 FROM pg_stat_replication")
        .await;
    deposit(&node, 2).await;
    let feed = Feed::events::<Account>();
    let [mut prompt, mut late] = [(); 2].map(|()| feed.live(node.system(), Offset::START));
    let mut entity = feed.entity_live(node.system(), &"0".to_owned(), 0);
    skip(&mut prompt, 120).await;
    skip(&mut late, 120).await;
    skip(&mut entity, 4).await;

    primary.freeze();
    standby.shell("pg_ctl -s -D data promote");
    assert!(psql_connects(&format!("{url}?connect_timeout=2"), &[]));
    let other = soon(node_at(format!("{url}?connect_timeout=2"), 1000)).await;
    // The heads are behind this query. The others continue only once the heads have passed them.
    assert_rewound(prompt).await;
    assert_rewound(feed.entity_live(other.system(), &"0".to_owned(), 4)).await;
    deposit(&other, 4).await;
    assert_rewound(late).await;
    assert_rewound(entity).await;
    skip(&mut feed.live(node.system(), Offset::START), 180).await;
    soon(async { while list(&node, "b").push(1).await.is_err() {} }).await;
}

#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn frozen_host_is_skipped_if_callers_give_up_before_connect_timeout() {
    let primary = Server::start();
    PostgresStore::connect(&primary.url()).await.unwrap();
    let standby = primary.start_standby();
    let url = format!("{}?connect_timeout=3600", url_of(&primary, &standby));
    let store = PostgresStore::connect(&url).await.unwrap();
    primary.freeze();
    standby.shell("pg_ctl -s -D data promote");
    let call = async || timeout(Duration::from_secs(3), store.projections().heads("a")).await;
    soon(async { while !matches!(call().await, Ok(Ok(_))) {} }).await;
}
