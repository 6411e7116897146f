//! A shopping cart that is replicated on three nodes and can be edited on any of them.
//!
//! ```sh
//! cargo run --bin shopping_cart --features crdt
//! ```
//!
//! It prints:
//!
//! ```text
//! after three edits: {"milk": 1, "tea": 3}
//! after a node left: {"tea": 3}
//! cart-42 was checked out
//! ```
#![allow(clippy::print_stdout, reason = "an example")]

use std::error::Error;
use std::time::Duration;

use akt::Node;
use akt::crdt::Consistency::Majority;
use akt::crdt::{Change, Key, ORMap, PNCounter, Replicator};
use akt::remote::Identity;

/// The quantity of each product.
type Cart = ORMap<String, PNCounter>;

async fn join(seed: Option<&Node>) -> Result<Node, Box<dyn Error>> {
    let node = Node::builder("shop")
        .read_env(false)
        .listen("127.0.0.1:0")
        .seeds(seed.map(|seed| seed.cluster().local_node().addr))
        .identity(Identity::development("the shop's passphrase")?)
        .replicator(|data| data);
    Ok(node.start().await?)
}

async fn replica(node: &Node) -> Result<Replicator, Box<dyn Error>> {
    let cluster = node.cluster();
    cluster.wait_for_members(3, Duration::from_secs(30)).await?;
    Ok(node.replicator()?)
}

#[akt::main]
async fn main() -> Result<(), Box<dyn Error>> {
    let first = join(None).await?;
    let second = join(Some(&first)).await?;
    let third = join(Some(&first)).await?;
    let phone = replica(&first).await?;
    let laptop = replica(&second).await?;
    let tablet = replica(&third).await?;

    let key = Key::<Cart>::new("cart-42");
    let tea = "tea".to_owned();
    let milk = "milk".to_owned();

    // Concurrent edits merge without a lock or a leader.
    tokio::try_join!(
        phone.update(&key, Majority, |cart| cart.entry(&tea).increment(1)),
        laptop.update(&key, Majority, |cart| cart.entry(&tea).increment(2)),
        tablet.update(&key, Majority, |cart| cart.entry(&milk).increment(1)),
    )?;
    println!("after three edits: {:?}", phone.get(&key, Majority).await?);

    third.shutdown().await;
    phone
        .update(&key, Majority, |cart| cart.remove(&milk))
        .await?;
    println!("after a node left: {:?}", laptop.get(&key, Majority).await?);

    let mut changes = laptop.subscribe(&key)?;
    phone.delete(&key, Majority).await?;
    while let Some(change) = changes.recv().await {
        if let Change::Deleted { key } = change? {
            println!("{key} was checked out");
        }
    }

    second.shutdown().await;
    first.shutdown().await;
    Ok(())
}
