//! Two datacenters. Each account has a home in one of them, and a counter is shared by both.
//!
//! ```sh
//! cargo run --bin datacenters --features datacenter
//! ```
//!
//! ```text
//! eu: active in europe
//! us: active in america
//! from eu: us/ada has 10 in us
//! from us: us/ada has 20 in us
//! deposits in all datacenters: 2
//! us shuts down
//! us/ada: datacenter us is unreachable
//! eu/kurt has 5 in eu
//! ```
#![allow(clippy::print_stdout, unreachable_pub, reason = "an example")]

use std::error::Error;
use std::time::Duration;

use akt::Node;
use akt::actor::SendFault;
use akt::crdt::{Consistency, GCounter, Key, Replicator};
use akt::datacenter::{DatacenterConfig, Datacenters, InMemory, Record};
use akt::grain::GrainKind;
use akt::prelude::*;

type Result<T> = std::result::Result<T, Box<dyn Error>>;

#[grain(key = String, name = "bank.Account", factory)]
struct Account {
    datacenter: String,
    balance: u64,
}

#[handlers]
impl Account {
    #[handler]
    pub fn deposit(&mut self, amount: u64, ctx: &Ctx<Self>) -> String {
        self.balance += amount;
        format!("{} has {} in {}", ctx.key(), self.balance, self.datacenter)
    }
}

struct Site {
    node: Node,
    datacenters: Datacenters,
    data: Replicator,
}

/// Starts a datacenter of one node. In production, the control plane is etcd, NATS or a static list.
async fn start(name: &'static str, region: &str, control_plane: &InMemory) -> Result<Site> {
    let config = DatacenterConfig::new(Record::new(name).region(region), control_plane.clone());
    let accounts = GrainKind::<Account>::new(move |_| Account {
        datacenter: name.to_owned(),
        balance: 0,
    });
    let node = Node::builder("bank")
        .listen("127.0.0.1:0")
        .identity(Identity::development("only for this example")?)
        .datacenter(config.trust(["eu", "us"]))
        .grain_kind(accounts.home(|key| if key.starts_with("us/") { "us" } else { "eu" }))
        .replicator(|data| data.across_datacenters("global."))
        .start()
        .await?;
    let datacenters = node.datacenters().ok_or("no datacenter")?.clone();
    let data = node.replicator()?;
    Ok(Site {
        node,
        datacenters,
        data,
    })
}

#[akt::main]
async fn main() -> Result<()> {
    let control_plane = InMemory::new(Duration::from_secs(3));
    let eu = start("eu", "europe", &control_plane).await?;
    let us = start("us", "america", &control_plane).await?;
    us.datacenters
        .get("eu")
        .connected(Duration::from_secs(30))
        .await?;
    for info in us.datacenters.table().datacenters {
        let Record {
            name,
            state,
            region,
            ..
        } = info.record;
        println!("{name}: {state} in {}", region.unwrap_or_default());
    }

    let deposits = Key::<GCounter>::new("global.deposits");
    for site in [&eu, &us] {
        let reply = site
            .node
            .grain::<Account>("us/ada".into())
            .deposit(10)
            .await?;
        println!("from {}: {reply}", site.datacenters.local().name());
        site.data
            .update(&deposits, Consistency::Local, |count| count.increment(1))
            .await?;
    }
    let total = eu.data.get(&deposits, Consistency::EachMajority).await?;
    println!("deposits in all datacenters: {total}");

    println!("us shuts down");
    us.node.shutdown().await;
    for key in ["us/ada", "eu/kurt"] {
        match eu.node.grain::<Account>(key.into()).deposit(5).await {
            Err(AskError::NotSent(SendFault::DatacenterUnreachable(home))) => {
                println!("{key}: datacenter {home} is unreachable");
            }
            reply => println!("{}", reply?),
        }
    }
    eu.node.shutdown().await;
    Ok(())
}

#[cfg(test)]
mod tests {
    use std::path::Path;

    use akt::schema::SchemaLock;

    #[test]
    fn schema_matches_the_lock() {
        let file =
            Path::new(env!("CARGO_MANIFEST_DIR")).join("distributed/datacenters.contracts.txt");
        SchemaLock::new()
            .actor::<super::Account>()
            .check(file)
            .unwrap_or_else(|error| panic!("{error}"));
    }
}
