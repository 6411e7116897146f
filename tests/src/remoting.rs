//! Systems that call each other over QUIC on loopback, without a cluster.

use std::error::Error;
use std::net::SocketAddr;

use akt::remote::{Identity, Remote, RemoteBuilder};
use akt::system::ActorSystem;

/// A system with remoting enabled.
pub struct Node {
    pub system: ActorSystem,
    pub remote: Remote,
}

pub async fn node() -> Result<Node, Box<dyn Error>> {
    node_with(Remote::builder()).await
}

pub async fn node_with(builder: RemoteBuilder) -> Result<Node, Box<dyn Error>> {
    let system = ActorSystem::new("node")?;
    let remote = builder
        .bind("127.0.0.1:0")
        .identity(Identity::development("a phrase for tests")?)
        .start(&system)
        .await?;
    Ok(Node { system, remote })
}

impl Node {
    pub fn addr(&self) -> SocketAddr {
        self.remote.local_addr()
    }
}
