//! Messaging, placement and replication between datacenters, and their control planes.

mod control_plane;
mod fixtures;
mod home_settings;
mod homes;
mod messaging;
mod placement;
#[cfg(unix)]
mod processes;
mod providers;
mod replication;
mod sagas;
mod trust;
