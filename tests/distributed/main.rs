//! Grains and replicated data, on real and simulated networks.

mod grain;
mod replication;
mod simulation;
