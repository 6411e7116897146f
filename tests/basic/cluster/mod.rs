//! Membership and grains across nodes, over QUIC.

mod grains;
mod handoff;
mod membership;
mod migrated_types;
mod restart;
