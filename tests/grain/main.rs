//! Grains in a single process.

mod activation;
mod backpressure;
mod failure;
mod options;
mod references;
