//! Membership and grains across nodes, over QUIC.

mod grains;
mod membership;
