//! Messaging, placement and replication between datacenters, and their control planes.

mod control_plane;
mod fixtures;
#[allow(dead_code, reason = "shared with another test")]
#[path = "../admin/http.rs"]
mod http;
mod messaging;
mod placement;
#[cfg(unix)]
mod processes;
mod providers;
mod replication;
mod sagas;
#[allow(dead_code, reason = "shared with another test")]
#[path = "../discovery/server.rs"]
mod server;
mod trust;

/// The name under which `server` imports its timeout.
mod watch {
    pub use crate::fixtures::within;
}
