//! Membership and grains across nodes, over QUIC.

mod grains;
mod handoff;
mod membership;
mod restart;
