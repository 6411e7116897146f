//! Remoting, membership, grains and replicated data, on real and simulated networks.

mod cluster;
mod grain;
mod remote;
mod replication;
mod simulation;
