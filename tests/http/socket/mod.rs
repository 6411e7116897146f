//! The API's WebSocket, mostly over in-memory connections in virtual time.

mod access;
mod calls;
mod fixtures;
mod subscriptions;
