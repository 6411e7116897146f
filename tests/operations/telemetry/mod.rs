//! Metrics, traces and their export.

mod cardinality;
mod fixtures;
mod handler_errors;
mod manual;
mod metrics;
mod otlp;
mod prometheus;
mod providers;
mod receiver;
mod subsystems;
