//! A singleton in a cluster of three identical nodes. When its node leaves, another takes over.
//!
//! ```sh
//! cargo run --bin singleton
//! ```
//!
//! ```text
//! the coordinator runs on one of 3 nodes
//! its node leaves the cluster
//! it runs on another node: true
//! its fencing token is higher: true
//! ```
#![allow(clippy::print_stdout, unreachable_pub, reason = "an example")]

use std::error::Error;
use std::net::{SocketAddr, UdpSocket};

use akt::Node;
use akt::grain::GrainKind;
use akt::prelude::*;
use futures_util::future::try_join_all;

const KEY: u64 = 0;

#[grain(key = u64, name = "jobs.Coordinator", factory)]
struct Coordinator {
    port: u16,
}

#[handlers]
impl Coordinator {
    /// Returns the port of this node and the fencing token.
    #[handler]
    pub fn status(&self, ctx: &Ctx<Self>) -> (u16, Option<u64>) {
        (self.port, ctx.fencing_token())
    }
}

/// Starts a node. In production, each node is a process with its own `data_dir`.
async fn start(addr: SocketAddr, seeds: &[SocketAddr]) -> Result<Node, Box<dyn Error>> {
    let kind = GrainKind::<Coordinator>::new(move |_| Coordinator { port: addr.port() });
    let builder = Node::builder("jobs")
        .listen(addr)
        .seeds(seeds)
        .identity(Identity::development("only for this example")?)
        .grain_kind(kind.singleton(KEY));
    Ok(builder.start().await?)
}

/// Returns three loopback addresses with unused ports.
fn free_addresses() -> std::io::Result<Vec<SocketAddr>> {
    let bind = || UdpSocket::bind("127.0.0.1:0");
    let sockets = [bind()?, bind()?, bind()?];
    sockets.iter().map(UdpSocket::local_addr).collect()
}

#[akt::main]
async fn main() -> Result<(), Box<dyn Error>> {
    // The nodes start concurrently, because each waits for a majority of the seeds.
    let seeds = free_addresses()?;
    let mut nodes = try_join_all(seeds.iter().map(|addr| start(*addr, &seeds))).await?;

    let caller = nodes.first().ok_or("no nodes")?;
    let (port, token) = caller.grain::<Coordinator>(KEY).status().await?;
    println!("the coordinator runs on one of {} nodes", nodes.len());

    println!("its node leaves the cluster");
    let host = seeds.iter().position(|addr| addr.port() == port);
    let host = nodes.remove(host.ok_or("unknown host")?);
    host.shutdown().await;

    let caller = nodes.first().ok_or("no nodes")?;
    let (new_port, new_token) = caller.grain::<Coordinator>(KEY).status().await?;
    println!("it runs on another node: {}", new_port != port);
    println!("its fencing token is higher: {}", new_token > token);

    for node in nodes {
        node.shutdown().await;
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use std::path::Path;

    use akt::schema::SchemaLock;

    #[test]
    fn schema_matches_the_lock() {
        let file =
            Path::new(env!("CARGO_MANIFEST_DIR")).join("distributed/singleton.contracts.txt");
        SchemaLock::new()
            .actor::<super::Coordinator>()
            .check(file)
            .unwrap_or_else(|error| panic!("{error}"));
    }
}
