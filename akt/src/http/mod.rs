//! An HTTP API and its OpenAPI document, generated from `#[handler(http)]`.
//!
//! Requires the `http` feature.
//!
//! ```no_run
//! use akt::Node;
//! use akt::http::Api;
//! use akt::prelude::*;
//!
//! #[grain(key = String, name = "Counter", durable)]
//! #[derive(Default)]
//! struct Counter(u32);
//!
//! #[handlers]
//! impl Counter {
//!     /// Adds to the counter, and returns its value.
//!     #[handler(http)]
//!     pub fn add(&mut self, amount: u8) -> u32 {
//!         self.0 += u32::from(amount);
//!         self.0
//!     }
//! }
//!
//! # async fn run() -> Result<(), Box<dyn std::error::Error>> {
//! let node = Node::builder("example").grain::<Counter>().start().await?;
//! // curl localhost:3000/Counter/a/add --json '{"amount": 5}'
//! let api = Api::new(node.system()).grain::<Counter>().public();
//! node.serve(tokio::net::TcpListener::bind("127.0.0.1:3000").await?, api).await?;
//! # Ok(()) }
//! ```
//!
//! The manual's HTTP chapter describes the routes, the JSON mapping and the statuses.

mod api;
mod capacity;
mod cause;
mod client;
mod coded_arguments;
mod cors;
mod errors;
mod events;
mod extract;
mod gap;
mod grain;
mod handler_error;
mod handwritten;
mod measures;
mod method;
mod middleware;
mod openapi;
mod operation;
mod overload;
mod path;
mod problem;
mod query;
mod request;
mod response;
mod route;
#[cfg(feature = "saga")]
mod saga;
mod serde_checks;
mod serve;
mod socket;
mod unique_fields;
mod versions;

pub use crate::actor::as_service;
pub use api::Api;
pub use extract::IdempotencyKey;
pub use method::HttpHandlers;
#[doc(hidden)]
pub use method::{HttpError, HttpMethod, PlainData, RequiresPlainData};
pub use problem::Problem;
pub use response::{HandlerError, Json};
pub use serve::serve;
