//! Exports metrics and traces over OTLP/HTTP, configured by the standard `OTEL_*` variables.
//! Requires the `opentelemetry` feature.
//!
//! `NodeBuilder::opentelemetry` calls [`export`]. To keep your own `tracing` subscriber, add
//! [`layer`] to it first.
//!
#![doc = include_str!("../../../docs/otlp.md")]

mod client;
mod histograms;
mod settings;

use std::sync::atomic::{AtomicU32, Ordering};

use opentelemetry::metrics::MeterProvider;
use opentelemetry::trace::TracerProvider;
use opentelemetry_otlp::{
    MetricExporter, Protocol, SpanExporter, WithExportConfig, WithHttpConfig,
};
use opentelemetry_sdk::metrics::exporter::PushMetricExporter;
use opentelemetry_sdk::metrics::{Instrument, SdkMeterProvider, Stream, Temporality};
use opentelemetry_sdk::trace::SdkTracerProvider;
use tokio::sync::OnceCell;
use tracing::level_filters::LevelFilter;
use tracing::subscriber::NoSubscriber;
use tracing::{Subscriber, dispatcher};
use tracing_subscriber::filter::Targets;
use tracing_subscriber::layer::{Layer, SubscriberExt};
use tracing_subscriber::registry::LookupSpan;

use self::client::Client;
use self::settings::{Signal, resource};
use crate::actor::call::trace;
use crate::actor::meter::BOUNDS;
use crate::base::limits::METRIC_SERIES;
use crate::dispatch::task;
use crate::system::{ActorSystem, Phase};
use crate::telemetry::{Metrics, TraceLayer};

/// An `OTEL_*` setting that cannot be obeyed, such as an unreadable certificate.
#[derive(Debug, Clone, thiserror::Error)]
#[error("invalid OpenTelemetry setting: {0}")]
pub struct OtlpError(String);

impl OtlpError {
    fn new(reason: impl ToString) -> Self {
        Self(reason.to_string())
    }
}

/// A subscriber belongs to the process, so all of its systems share one provider.
static TRACES: OnceCell<SdkTracerProvider> = OnceCell::const_new();

/// Exports the system's metrics and traces until it shuts down, and flushes them then.
///
/// If the process has no `tracing` subscriber, this installs one that exports spans and logs
/// warnings to stderr. An existing subscriber is never replaced. If it has neither [`layer`] nor a
/// [`TraceLayer`], a warning is logged and only metrics are exported.
///
/// # Errors
/// Fails if a variable is invalid or unsupported, or a certificate or key cannot be loaded. It also fails
/// if `OTEL_TRACES_EXPORTER` asks for traces that the subscriber cannot export. An unreachable collector
/// is not an error.
pub async fn export(system: &ActorSystem) -> Result<(), OtlpError> {
    if Signal::Traces.is_enabled()? && trace::tracer().is_none() {
        install_subscriber(system.name()).await?;
    }
    let metrics = if Signal::Metrics.is_enabled()? {
        Some(meter_provider(system).await?)
    } else {
        None
    };
    let flush = || async {
        // Both calls block for up to five seconds. The client has logged any failure.
        let metrics = task::spawn_blocking(move || metrics.map(|metrics| metrics.shutdown()));
        let traces = task::spawn_blocking(|| TRACES.get().map(SdkTracerProvider::force_flush));
        drop((metrics.await, traces.await));
    };
    // The hook is refused only if the system is already shutting down.
    drop(system.on_shutdown_of_part(Phase::FLUSH, "opentelemetry", flush));
    Ok(())
}

/// Returns a layer for your own subscriber that exports spans at `INFO` and above, and propagates
/// them through messages. `service` is the default for `service.name`.
///
/// Spans are flushed when a system that called [`export`] shuts down.
///
/// # Errors
/// Fails if a variable is invalid or unsupported, or a certificate or key cannot be loaded.
pub async fn layer<S>(service: &str) -> Result<Box<dyn Layer<S> + Send + Sync>, OtlpError>
where
    S: Subscriber + Send + Sync + for<'span> LookupSpan<'span>,
{
    let filter = Targets::new();
    if !Signal::Traces.is_enabled()? {
        let disabled = tracing_subscriber::layer::Identity::new();
        return Ok(disabled.with_filter(filter).boxed());
    }
    let provider = TRACES.get_or_try_init(|| tracer_provider(service)).await?;
    // The spans of these dependencies describe background work, and some never end.
    let noisy = ["chitchat", "openraft", "quinn"].map(|target| (target, LevelFilter::OFF));
    let filter = filter.with_default(LevelFilter::INFO).with_targets(noisy);
    let spans = tracing_opentelemetry::layer()
        .with_tracer(provider.tracer("akt"))
        .with_location(false)
        .with_threads(false);
    Ok(spans
        .and_then(TraceLayer::new())
        .with_filter(filter)
        .boxed())
}

async fn install_subscriber(service: &str) -> Result<(), OtlpError> {
    if dispatcher::get_default(|current| current.is::<NoSubscriber>()) {
        let log = tracing_subscriber::fmt::layer().with_writer(std::io::stderr);
        let subscriber = tracing_subscriber::registry()
            .with(layer(service).await?)
            .with(log.with_filter(LevelFilter::WARN));
        // This fails if another thread has just installed one, possibly for another system.
        drop(tracing::subscriber::set_global_default(subscriber));
    }
    let has_layer = dispatcher::get_default(|current| current.is::<TraceLayer>());
    if !has_layer {
        const PROBLEM: &str = "traces are not exported, because a tracing subscriber is already \
            installed; add `akt::integration::otlp::layer` to it, or set OTEL_TRACES_EXPORTER=none";
        if Signal::Traces.selects_otlp()? == Some(true) {
            return Err(OtlpError::new(PROBLEM));
        }
        tracing::warn!("{PROBLEM}");
    }
    Ok(())
}

async fn tracer_provider(service: &str) -> Result<SdkTracerProvider, OtlpError> {
    let client = Client::new(Signal::Traces).await?;
    let exporter = SpanExporter::builder()
        .with_http()
        .with_protocol(Protocol::HttpBinary)
        .with_timeout(Signal::Traces.timeout()?)
        .with_http_client(client);
    Ok(SdkTracerProvider::builder()
        .with_resource(resource(service, 0))
        .with_sampler(settings::sampler()?)
        .with_batch_exporter(exporter.build().map_err(OtlpError::new)?)
        .build())
}

async fn meter_provider(system: &ActorSystem) -> Result<SdkMeterProvider, OtlpError> {
    static SYSTEMS: AtomicU32 = AtomicU32::new(0);
    let client = Client::new(Signal::Metrics).await?;
    let exporter = MetricExporter::builder()
        .with_http()
        .with_protocol(Protocol::HttpBinary)
        .with_timeout(Signal::Metrics.timeout()?)
        .with_http_client(client);
    let exporter = exporter.build().map_err(OtlpError::new)?;
    let is_delta = exporter.temporality() == Temporality::Delta;
    // The default limit of 2,000 series would hold the buckets of only a hundred handlers or kinds.
    let all_handlers = |instrument: &Instrument| {
        let buckets = match instrument.name() {
            name if name.ends_with("_bucket") => BOUNDS.len() + 1,
            name if name.starts_with("akt_handler_") || name == "akt_messages_total" => 1,
            _ => return None,
        };
        let stream = Stream::builder().with_cardinality_limit((METRIC_SERIES + 1) * buckets);
        stream.build().ok()
    };
    let number = SYSTEMS.fetch_add(1, Ordering::Relaxed);
    let provider = SdkMeterProvider::builder()
        .with_resource(resource(system.name(), number))
        .with_periodic_exporter(exporter)
        .with_view(all_handlers)
        .build();
    Metrics::of(system).register_with(&provider.meter("akt"), is_delta);
    Ok(provider)
}
