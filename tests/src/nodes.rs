//! In-process cluster nodes. Each has its own tokio runtime, so that it can be killed like a
//! process.

use std::future::Future;
use std::net::SocketAddr;
use std::time::Duration;

use crate::support::Wait;
use akt::cluster::Cluster;
use akt::grain::{Grains, GrainsBuilder};
use akt::node::NodeBuilder;
use akt::remote::{Identity, Remote};
use akt::system::ActorSystem;
use tokio::runtime::{Builder, Runtime};
use tokio::time::Instant;

/// The timeout for operations that should take milliseconds.
pub const PATIENCE: Duration = Duration::from_secs(20);

/// Returns the builder of a node without a socket, which ignores the environment and signals.
pub fn alone(name: &str) -> NodeBuilder {
    akt::Node::builder(name)
        .read_env(false)
        .handle_signals(false)
}

/// Returns the builder of a member of the cluster `it`, on a free loopback port. Without `seeds`,
/// it founds the cluster.
///
/// # Panics
/// Panics if the identity cannot be derived.
pub fn member(name: &str, seeds: &[SocketAddr]) -> NodeBuilder {
    alone(name)
        .node_name(name)
        .listen("127.0.0.1:0")
        .seeds(seeds)
        .identity(Identity::development("a phrase that the tests share").expect("an identity"))
        .remote(|remote| remote.cluster_id("it"))
        .cluster(|cluster| cluster.gossip_interval(Duration::from_millis(50)))
}

/// A cluster member that hosts grains.
#[derive(Debug)]
pub struct Node {
    /// The node itself.
    pub node: akt::Node,
    /// The actor system.
    pub system: ActorSystem,
    /// The remoting handle.
    pub remote: Remote,
    /// The membership handle.
    pub cluster: Cluster,
    /// The grain handle.
    pub grains: Grains,
    runtime: Runtime,
}

impl Node {
    /// Starts a node that joins through `seeds` and hosts the grains that `register` adds.
    ///
    /// # Panics
    /// Panics if the node fails to start.
    pub fn start(
        name: &str,
        seeds: &[SocketAddr],
        register: fn(GrainsBuilder) -> GrainsBuilder,
    ) -> Self {
        Self::start_with(
            name,
            seeds,
            register,
            Duration::from_secs(3),
            Duration::from_secs(6),
        )
    }

    /// Like [`Node::start`], with the timeouts for suspecting a member and declaring it down.
    ///
    /// # Panics
    /// Panics if the node fails to start.
    pub fn start_with(
        name: &str,
        seeds: &[SocketAddr],
        register: fn(GrainsBuilder) -> GrainsBuilder,
        suspect_after: Duration,
        down_after: Duration,
    ) -> Self {
        let builder = member(name, seeds)
            .cluster(|cluster| cluster.suspect_after(suspect_after).down_after(down_after))
            .grains(register);
        Self::start_from(builder)
    }

    /// Starts a node that listens, such as one of [`member`].
    ///
    /// # Panics
    /// Panics if the node fails to start.
    pub fn start_from(builder: NodeBuilder) -> Self {
        let runtime = Builder::new_multi_thread()
            .worker_threads(1)
            .enable_all()
            .build()
            .expect("a runtime starts");
        let node = runtime.wait(builder.start()).expect("the node starts");
        Self {
            system: node.system().clone(),
            remote: node.remote().expect("the node listens").clone(),
            cluster: node.cluster().clone(),
            grains: node.grains().clone(),
            node,
            runtime,
        }
    }

    /// Returns the listening address.
    pub fn addr(&self) -> SocketAddr {
        self.remote.node().addr
    }

    /// Runs a future on this node.
    pub fn run<F: Future>(&self, future: F) -> F::Output {
        self.runtime.wait(future)
    }

    /// Spawns a task on this node.
    pub fn spawn<F>(&self, future: F) -> tokio::task::JoinHandle<F::Output>
    where
        F: Future + Send + 'static,
        F::Output: Send + 'static,
    {
        self.runtime.spawn(future)
    }

    /// Waits until the node sees `members` members.
    ///
    /// # Panics
    /// Panics on timeout.
    pub fn sees(&self, members: usize) {
        self.run(self.cluster.wait_for_members(members, PATIENCE))
            .expect("the members are there in time");
    }

    /// Stops the node without notifying its peers, like `kill -9`.
    pub fn kill(self) {
        self.runtime.shutdown_background();
    }
}

/// Starts a three-node cluster. Each node joins through the previous one.
pub fn three(register: fn(GrainsBuilder) -> GrainsBuilder) -> [Node; 3] {
    let first = Node::start("one", &[], register);
    let second = Node::start("two", &[first.addr()], register);
    let third = Node::start("three", &[second.addr()], register);
    let nodes = [first, second, third];
    for node in &nodes {
        node.sees(3);
    }
    nodes
}

/// Polls `holds` every few milliseconds until it returns `true`.
///
/// # Panics
/// Panics on timeout.
pub fn until(what: &str, mut holds: impl FnMut() -> bool) {
    let deadline = Instant::now() + PATIENCE;
    while !holds() {
        assert!(Instant::now() < deadline, "in {PATIENCE:?}: {what}");
        std::thread::yield_now();
    }
}
