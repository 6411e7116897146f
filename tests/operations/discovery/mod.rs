//! Tests of the discovery providers.
//!
//! Each ignored test starts its own server on loopback. `.ci/services` installs the servers,
//! creates their certificates and runs those tests.

mod cluster;
mod config;
mod consul;
mod dns;
mod etcd;
mod failover;
mod fake_http;
#[cfg(target_os = "linux")]
mod kubernetes;
#[cfg(target_os = "linux")]
mod manifests;
#[cfg(target_os = "linux")]
mod mdns;
mod nats;
#[cfg(target_os = "linux")]
mod resolv_conf;
pub mod server;
pub mod tls_proxy;
mod watch;
