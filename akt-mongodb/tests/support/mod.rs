//! Servers and grains for both test binaries.

#![allow(dead_code, reason = "each binary uses a part")]

pub mod account;
pub mod postgres;
pub mod servers;

use std::fmt::Debug;
use std::time::Duration;

use akt::Node;
use akt::node::NodeBuilder;
use akt::persistence::store::{SecondaryIndexStore, conformance};
use akt_mongodb::MongoStore;
use futures_util::future::try_join;
use tokio::time::{Instant, MissedTickBehavior};

/// The timeout that detects hangs. A dozen servers may share two cores.
pub const DEADLINE: Duration = Duration::from_secs(180);

/// Repeats `attempt` until it succeeds, and panics with its last error after the deadline.
pub async fn retry<T, E: Debug>(what: &str, mut attempt: impl AsyncFnMut() -> Result<T, E>) -> T {
    let deadline = Instant::now() + DEADLINE;
    let mut ticks = tokio::time::interval(Duration::from_millis(200));
    ticks.set_missed_tick_behavior(MissedTickBehavior::Delay);
    loop {
        ticks.tick().await;
        let Ok(result) = tokio::time::timeout(DEADLINE, Box::pin(attempt())).await else {
            panic!("timed out waiting for {what}");
        };
        match result {
            Ok(value) => return value,
            Err(error) => assert!(
                Instant::now() < deadline,
                "timed out waiting for {what}: {error:?}"
            ),
        }
    }
}

pub async fn check_conformance(url: &str) {
    // Both find an empty database, like nodes that start together.
    let connecting = try_join(MongoStore::connect(url), MongoStore::connect(url));
    let (store, other) = connecting.await.unwrap();
    // The suite skips the features that a store lacks.
    store.indexes("kind").await.unwrap();
    let suite = conformance::check(&store, &other);
    tokio::time::timeout(2 * DEADLINE, suite)
        .await
        .unwrap()
        .unwrap();
}

/// Configures a node that hosts accounts.
pub fn bank() -> NodeBuilder {
    Node::builder("bank")
        .read_env(false)
        .handle_signals(false)
        .grain::<account::Account>()
}
