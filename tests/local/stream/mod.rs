//! Reactive streams.

mod backpressure;
mod endpoints;
mod failures;
mod graphs;
mod metrics;
mod model;
mod remote;
mod running;
mod support;
mod timing;
