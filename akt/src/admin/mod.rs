//! The admin server, with health checks, Prometheus metrics, a JSON API and, with the
//! feature `dashboard`, a web page. Requires the `admin` feature.
//!
//! ```no_run
//! use akt::Node;
//! use akt::admin::Admin;
//!
//! # async fn run() -> Result<(), Box<dyn std::error::Error>> {
//! let node = Node::builder("shop").admin(Admin::builder()).start().await?;
//! node.terminated().await;
//! # Ok(()) }
//! ```
//!
//! The node that receives a request queries the other members over QUIC, so only one node needs an
//! HTTP port. Listing actors sends them no message.
//!
//! A node's `/ready` reports `no store` if it has lost the store, and either another node still reaches the store or
//! this one sees at most half of the members. In such a minority, a host of strict grains that has lost its lease
//! reports `no quorum`.
//!
#![doc = include_str!("../../docs/admin-api.md")]

mod builder;
mod dead_letters;
mod drain;
mod error;
mod explain;
mod handle;
mod http;
mod peers;
mod query;
mod rankings;
mod rows;
mod sampler;
mod samples;
mod service;
mod state;
mod stuck;
mod tables;
mod token;
mod tree;

pub use builder::AdminBuilder;
pub use error::AdminError;
pub use handle::Admin;
