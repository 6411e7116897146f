//! Nodes with indexes on a PostgreSQL database that is busy or incomplete.

use akt_tests::support::Warnings;

use super::{Room, find};
use crate::durable::fixtures::*;
use crate::durable::index_stores::{execute, open};
use crate::durable::postgres::database;
use crate::durable::postgres_maintenance::{Blocker, DROP_FUNCTIONS};

async fn deploy(url: &str) -> Node {
    let builder = builder(url).grain::<Room>().grain::<List>();
    builder.start().await.unwrap()
}

/// Claims a slug as soon as the index is complete.
async fn claim(node: &Node, room: u64, slug: &str) {
    let room = node.grain::<Room>(room);
    soon(async { while room.set_slug(slug.to_owned()).await.is_err() {} }).await;
}

#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn grains_are_served_while_the_first_index_waits() {
    let warnings = Warnings::capture();
    let url = database("first_index").await;
    open(&url).await;
    let vacuum = Blocker::hold(&url, "LOCK akt_entities IN SHARE UPDATE EXCLUSIVE MODE").await;
    let node = deploy(&format!("{url}?pool_max=1")).await;
    assert_eq!(list(&node, "a").push(1).await, Ok(1));
    assert_eq!(node.grain::<Room>(1).clear_slug().await, Ok(()));
    assert!(warnings.take().contains(&vacuum.name));

    vacuum.release().await;
    claim(&node, 1, "a").await;
    assert_eq!(find(&node, "a").await, Ok(Some(1)));
}

#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn running_node_restores_functions_and_rebuilds() {
    let url = database("lost_functions").await;
    let node = deploy(&url).await;
    claim(&node, 1, "a").await;
    execute(&url, DROP_FUNCTIONS).await;
    claim(&node, 2, "b").await;
    assert_eq!(find(&node, "a").await, Ok(Some(1)));
    assert_eq!(find(&node, "b").await, Ok(Some(2)));
}
