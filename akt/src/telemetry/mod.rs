//! Metrics of all subsystems, and distributed traces. Requires the `metrics` feature.
//!
//! | Task | See |
//! |---|---|
//! | read metrics, or serve them to Prometheus | [`Metrics`] |
//! | list the metrics | [`catalog()`] |
//! | export metrics and traces over OTLP (feature `opentelemetry`) | `NodeBuilder::opentelemetry`, `integration::otlp` |
//! | use your own OpenTelemetry providers (feature `opentelemetry`) | `Metrics::register`, `TraceLayer` |
//!
//! `docs/observability.md` is the manual.

#[cfg(all(feature = "cluster", feature = "persistence"))]
pub(crate) mod backlog;
mod catalog;
mod census;
mod family;
#[cfg(feature = "opentelemetry")]
mod instruments;
mod metrics;
mod prometheus;
mod scrape;
#[cfg(feature = "opentelemetry")]
mod trace;

pub use catalog::{Definition, catalog};
pub use family::{Family, Kind, Sample, Value};
pub use metrics::Metrics;
#[cfg(feature = "opentelemetry")]
pub use trace::TraceLayer;
