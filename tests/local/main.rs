//! The dispatcher, systems, routers, streams, reliable delivery and the types of other crates.

mod delivery;
mod dispatch;
mod pitfalls;
mod router;
mod stream;
mod system;
mod transient_errors;
mod types;
