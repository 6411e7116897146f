//! Remoting, membership, grains and replicated data, on real and simulated networks.

mod cluster;
#[cfg(feature = "full")]
mod grain;
mod remote;
#[cfg(feature = "full")]
mod replication;
#[cfg(feature = "full")]
mod simulation;
