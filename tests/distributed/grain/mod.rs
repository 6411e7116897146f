//! Grains in a single process.

mod activation;
mod backpressure;
mod eviction;
mod failure;
mod options;
mod references;
mod timeouts;
