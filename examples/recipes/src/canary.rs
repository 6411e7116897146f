//! Gives a new release a small share of the grains.
//!
//! A node owns grains in proportion to its weight, so a canary beside two stable nodes gets 1/21 of
//! them. The default weight is 1, the minimum, so raise that of the stable nodes first, in a rolling restart.
//! `AKT_WEIGHT` sets it without code.
//!
//! Compare `akt_handler_errors_total` between the nodes; `akt_build_info` has their versions. To roll
//! back, stop the canary. The stable release must be able to read what it has stored.
//!
//! The weight does not affect which node gets an HTTP request. Set that in the load balancer.

use akt::node::NodeBuilder;

pub fn stable(node: NodeBuilder, version: &str) -> NodeBuilder {
    node.app_version(version).weight(10)
}

pub fn canary(node: NodeBuilder, version: &str) -> NodeBuilder {
    node.app_version(version).weight(1)
}
