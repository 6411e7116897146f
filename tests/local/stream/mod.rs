//! Reactive streams.

mod backpressure;
mod endpoints;
mod failures;
mod graphs;
mod metrics;
mod model;
mod remote;
mod running;
mod shared_stop;
mod started_work;
mod support;
mod timing;
