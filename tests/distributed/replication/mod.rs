//! Replicated data and cluster-wide topics, on nodes connected by QUIC over loopback.

mod client;
mod crdt;
mod evolution;
mod pubsub;
mod snapshot;
