//! Gossip, using chitchat over akt's connections so that all traffic is encrypted.
//!
//! chitchat only spreads each node's phase, incarnation and heartbeat. `cluster::proto` decides
//! membership and suspicion. chitchat's own failure detector only selects gossip partners.

mod agent;
mod guard;
mod rounds;
mod socket;

pub(super) use agent::{Agent, AgentConfig};
pub(super) use socket::{Carrier, Notice, Wire};

#[cfg(test)]
mod tests;
