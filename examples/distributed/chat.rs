//! Chat rooms on three nodes, with topics and a wildcard subscription.
//!
//! ```sh
//! cargo run --bin chat --features pubsub
//! ```
//!
//! It prints:
//!
//! ```text
//! rooms.rust reached 2 node(s)
//! rooms.go reached 1 node(s)
//! the reader saw ["hello, Rust"]
//! the moderator saw ["hello, Rust", "hello, Go"]
//! ```
#![allow(clippy::print_stdout, unreachable_pub, reason = "an example")]

use std::error::Error;
use std::time::Duration;

use akt::Node;
use akt::prelude::*;

#[actor]
struct Inbox(Vec<String>);

#[handlers]
impl Inbox {
    #[handler(message)]
    pub fn on_line(&mut self, line: String) {
        self.0.push(line);
    }

    #[handler]
    pub fn lines(&self) -> Vec<String> {
        self.0.clone()
    }
}

async fn join(seed: Option<&Node>) -> Result<Node, Box<dyn Error>> {
    let node = Node::builder("chat")
        .read_env(false)
        .listen("127.0.0.1:0")
        .seeds(seed.map(|seed| seed.cluster().local_node().addr))
        .identity(Identity::development("the chat's passphrase")?)
        .pubsub(|pubsub| pubsub);
    Ok(node.start().await?)
}

#[akt::main]
async fn main() -> Result<(), Box<dyn Error>> {
    let first = join(None).await?;
    let second = join(Some(&first)).await?;
    let third = join(Some(&first)).await?;
    for node in [&first, &second, &third] {
        let patience = Duration::from_secs(30);
        node.cluster().wait_for_members(3, patience).await?;
    }
    let writer = first.pubsub()?;

    let reader = second.system().spawn(Inbox(Vec::new())).await?;
    let pubsub = second.pubsub()?;
    pubsub.topic::<String>("rooms.rust")?.subscribe(&reader)?;
    pubsub.sync().await?; // every node now knows the subscription

    let moderator = third.system().spawn(Inbox(Vec::new())).await?;
    let pubsub = third.pubsub()?;
    pubsub.topics::<String>("rooms.*")?.subscribe(&moderator)?;
    pubsub.sync().await?;

    for (room, line) in [("rooms.rust", "hello, Rust"), ("rooms.go", "hello, Go")] {
        let receipt = writer.topic(room)?.publish_acked(line.to_owned()).await?;
        println!("{room} reached {} node(s)", receipt.accepted.len());
    }
    println!("the reader saw {:?}", reader.lines().await?);
    println!("the moderator saw {:?}", moderator.lines().await?);

    for node in [third, second, first] {
        node.shutdown().await;
    }
    Ok(())
}
