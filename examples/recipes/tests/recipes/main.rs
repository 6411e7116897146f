//! Tests of the recipes. `.ci/recipes` provides Kafka, Python and OpenSSL.

mod cluster;
mod http;
mod kafka;

use std::time::Duration;

use akt::node::NodeBuilder;
use akt::schema::SchemaLock;
use akt::Node;
use akt_recipes::Account;
use akt_recipes::kafka::Position;

fn host(store: &str) -> NodeBuilder {
    let node = Node::builder("bank")
        .read_env(false)
        .handle_signals(false);
    node.store(store).grain::<Account>()
}

fn sqlite(folder: &tempfile::TempDir) -> String {
    format!("sqlite:{}", folder.path().join("bank.db").display())
}

async fn balance(node: &Node, key: &str) -> u64 {
    node.grain::<Account>(key.into()).balance().await.unwrap()
}

async fn eventually(mut condition: impl AsyncFnMut() -> bool) {
    let wait = async {
        let mut polls = tokio::time::interval(Duration::from_millis(50));
        while !condition().await {
            polls.tick().await;
        }
    };
    tokio::time::timeout(Duration::from_secs(120), wait)
        .await
        .unwrap();
}

#[test]
fn schemas_are_unchanged() {
    let lock = SchemaLock::new().actor::<Account>().actor::<Position>();
    lock.check("contracts.txt").unwrap();
}
