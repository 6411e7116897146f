//! Discovery through etcd.

mod client;
mod discovery;

pub use client::EtcdConfig;
pub use discovery::Etcd;
