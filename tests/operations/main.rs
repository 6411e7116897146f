//! Deployment, discovery, telemetry and the HTTP servers.

mod admin;
mod datacenter;
mod deploy;
mod discovery;
mod http;
#[cfg(unix)]
mod rooms;
mod telemetry;

use std::alloc::System;

use cap::Cap;

#[global_allocator]
static ALLOCATOR: Cap<System> = Cap::new(System, usize::MAX);
