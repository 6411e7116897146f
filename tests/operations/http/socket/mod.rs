//! The API's WebSocket, mostly over in-memory connections in virtual time.

mod access;
mod calls;
pub mod fixtures;
mod subscriptions;
mod version_2;
