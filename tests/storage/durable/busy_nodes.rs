//! Nodes whose cores are never idle delay their packets and commits, but lose and reorder nothing.
//!
//! They do so only on a multi-thread runtime, so the simulations do not cover it.

use std::time::{Duration, Instant};

use crate::durable::fixtures::*;

const NODES: usize = 2;
const CALLERS: usize = 32;
const ROUNDS: u64 = 6;

#[actor]
struct Spinner;

#[handlers]
impl Spinner {
    /// Now and then, keeps its thread for longer than a batch may wait.
    #[handler]
    pub fn spin(&mut self, turn: u32, ctx: &mut Ctx<Self>) {
        let began = Instant::now();
        while turn.is_multiple_of(2000) && began.elapsed() < Duration::from_millis(25) {
            std::hint::spin_loop();
        }
        // This fails once the node shuts down.
        let _ = ctx.this().spin(turn + 1).tell();
    }
}

fn keys(caller: usize) -> [String; 2] {
    [format!("from {caller}"), format!("to {caller}")]
}

/// Pushes even numbers with tells, and odd ones in transactions.
async fn push_all(node: &Node, caller: usize) {
    let [from, to] = keys(caller).map(|key| list(node, &key));
    for round in 0..ROUNDS {
        for list in [&from, &to] {
            list.push(2 * round).send().await.unwrap();
            assert_eq!(list.items().await.unwrap().last(), Some(&(2 * round)));
        }
        let odd = 2 * round + 1;
        let transaction = node.transaction((from.push(odd), to.push(odd)));
        transaction.await.unwrap();
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn calls_and_transactions_complete_in_order() {
    let store = MemoryStore::new();
    let mut nodes: Vec<Node> = Vec::new();
    for _ in 0..NODES {
        let seed = nodes.first().map(|seed| seed.cluster().local_node().addr);
        let identity = Identity::development("a phrase for busy nodes").unwrap();
        let node = builder(store.clone()).listen("127.0.0.1:0").seeds(seed);
        let node = node.identity(identity).grain::<List>();
        nodes.push(node.start().await.unwrap());
    }
    for node in &nodes {
        let spinner = node.system().spawn(Spinner).await.unwrap();
        spinner.spin(1).tell().unwrap();
    }

    let callers = (0..CALLERS).map(|caller| push_all(&nodes[caller % NODES], caller));
    tokio::time::timeout(secs(120), join_all(callers))
        .await
        .unwrap();
    join_all(nodes.iter().map(Node::shutdown)).await;

    let node = builder(store).grain::<List>().start().await.unwrap();
    let expected = Vec::from_iter(0..2 * ROUNDS);
    for key in (0..CALLERS).flat_map(keys) {
        assert_eq!(list(&node, &key).items().await.unwrap(), expected, "{key}");
    }
}
