//! Replicated data and cluster-wide topics, on nodes connected by QUIC over loopback.

mod client;
mod crdt;
mod evolution;
mod pubsub;
mod snapshot;

/// Starts a node without a socket, and returns its cluster.
async fn single_node() -> akt::cluster::Cluster {
    let node = akt_tests::nodes::alone("test").start().await.unwrap();
    node.cluster().clone()
}
