//! Metrics and traces through the application's own OpenTelemetry providers.

use std::sync::{Arc, Mutex};
use std::time::Duration;

use akt::Node;
use akt::actor::MessageContext;
use akt::persistence::{Fault, MemoryStore, Store};
use akt::prelude::*;
use akt::telemetry::{Metrics, TraceLayer};
use akt_tests::support::{Latch, quiet_planned_panics};
use opentelemetry::metrics::MeterProvider;
use opentelemetry::trace::{SpanId, Status, TracerProvider};
use opentelemetry_sdk::error::OTelSdkResult;
use opentelemetry_sdk::metrics::data::{AggregatedMetrics, MetricData, ResourceMetrics};
use opentelemetry_sdk::metrics::exporter::PushMetricExporter;
use opentelemetry_sdk::metrics::{SdkMeterProvider, Temporality};
use opentelemetry_sdk::trace::{SdkTracerProvider, SpanData, SpanExporter};
use tracing::level_filters::LevelFilter;
use tracing::{Instrument, info_span};
use tracing_subscriber::prelude::*;

use crate::telemetry::fixtures::*;

/// Keeps the spans, and the exported values of `akt_messages_total`.
#[derive(Debug, Clone, Default)]
struct Recorder {
    spans: Arc<Mutex<Vec<SpanData>>>,
    messages: Arc<Mutex<Vec<f64>>>,
}

impl SpanExporter for Recorder {
    async fn export(&self, batch: Vec<SpanData>) -> OTelSdkResult {
        self.spans.lock().unwrap().extend(batch);
        Ok(())
    }
}

impl PushMetricExporter for Recorder {
    async fn export(&self, all: &ResourceMetrics) -> OTelSdkResult {
        for metric in all.scope_metrics().flat_map(|scope| scope.metrics()) {
            if let AggregatedMetrics::F64(MetricData::Sum(sum)) = metric.data()
                && metric.name() == "akt_messages_total"
            {
                let values = sum.data_points().map(|point| point.value());
                self.messages.lock().unwrap().extend(values);
            }
        }
        Ok(())
    }

    fn force_flush(&self) -> OTelSdkResult {
        Ok(())
    }

    fn shutdown_with_timeout(&self, _: Duration) -> OTelSdkResult {
        Ok(())
    }

    fn temporality(&self) -> Temporality {
        Temporality::Cumulative
    }
}

#[tokio::test]
async fn each_collection_reads_current_values() {
    let system = ActorSystem::new("test").unwrap();
    let recorder = Recorder::default();
    let provider = SdkMeterProvider::builder()
        .with_periodic_exporter(recorder.clone())
        .build();
    Metrics::of(&system).register(&provider.meter("akt"));
    let desk = system.spawn(Desk::default()).await.unwrap();
    for _ in 0..3 {
        desk.work().await.unwrap();
        provider.force_flush().unwrap();
    }
    assert_eq!(*recorder.messages.lock().unwrap(), [1.0, 2.0, 3.0]);
    system.shutdown().await;
}

/// Installs a global subscriber, so the test must run in its own process.
fn record_spans() -> Recorder {
    let recorder = Recorder::default();
    let provider = SdkTracerProvider::builder()
        .with_simple_exporter(recorder.clone())
        .build();
    let layer = tracing_opentelemetry::layer().with_tracer(provider.tracer("app"));
    let layer = layer
        .and_then(TraceLayer::new())
        .with_filter(LevelFilter::INFO);
    tracing::subscriber::set_global_default(tracing_subscriber::registry().with(layer)).unwrap();
    recorder
}

#[tokio::test]
async fn message_spans_start_traces_and_failed_commits_are_errors() {
    if role().is_none() {
        return Process::start("traced", "", &[]).finish();
    }
    let recorder = record_spans();
    let memory = Arc::new(MemoryStore::new());
    let store: Arc<dyn Store> = memory.clone();
    let builder = Node::builder("shop").store(store).grain::<Order>();
    let node = builder
        .system(|system| system.message_spans(true))
        .start()
        .await
        .unwrap();
    memory.inject(Fault::Full);
    node.grain::<Order>(1).add().await.unwrap_err();
    node.shutdown().await;

    let spans = recorder.spans.lock().unwrap();
    let find = |name| spans.iter().find(|span| span.name == name).unwrap();
    let handler = find("Order/add");
    let commit = find("akt.store.commit");
    assert_eq!(handler.parent_span_id, SpanId::INVALID);
    assert_eq!(commit.parent_span_id, handler.span_context.span_id());
    assert!(matches!(commit.status, Status::Error { .. }), "{commit:?}");
}

#[tokio::test]
async fn local_messages_continue_the_innermost_trace() {
    if role().is_none() {
        return Process::start("traced", "", &[]).finish();
    }
    quiet_planned_panics();
    let recorder = record_spans();
    let system = ActorSystem::new("test").unwrap();
    let latch = Latch::default();
    let own = latch.clone();
    let desk = system.spawn_with(move || Desk(own.clone())).await.unwrap();

    const TRACE: &str = "4bf92f3577b34da6a3ce929d0e0e4736";
    let incoming =
        |flags| MessageContext::new().with_trace(format!("00-{TRACE}-00f067aa0ba902b7-{flags}"));
    let request = async {
        let baggage = MessageContext::new().with("tenant", "acme");
        baggage.scope(async { desk.relay().await }).await.unwrap();
        let long = async { desk.file("é".repeat(5000), String::new()).await };
        incoming("01").scope(long).await.unwrap();
        incoming("00")
            .scope(async { desk.relay().await })
            .await
            .unwrap();
        desk.crash().await.unwrap_err();
        desk.repeat().await.unwrap();
    };
    request.instrument(info_span!("request")).await;
    assert!(MessageContext::current().is_none());
    latch.reached().await;
    latch.open(1_000_000);
    desk.work().await.unwrap();
    system.shutdown().await;

    let spans = recorder.spans.lock().unwrap();
    let mut names: Vec<_> = spans.iter().map(|span| &*span.name).collect();
    names.sort_unstable();
    // The unsampled trace, the periodic timer and the untraced message have no spans.
    let handlers = [
        "Desk/crash",
        "Desk/file",
        "Desk/relay",
        "Desk/repeat",
        "Desk/work",
    ];
    assert_eq!(names, [&handlers[..], &["request"]].concat());
    let find = |name| spans.iter().find(|span| span.name == name).unwrap();
    for (child, parent) in [("Desk/relay", "request"), ("Desk/work", "Desk/relay")] {
        assert_eq!(
            find(child).parent_span_id,
            find(parent).span_context.span_id()
        );
    }
    assert_eq!(
        find("Desk/crash").status,
        Status::error("the handler panicked")
    );
    let file = find("Desk/file");
    assert_eq!(file.span_context.trace_id().to_string(), TRACE);
    let arguments = file
        .attributes
        .iter()
        .find(|own| own.key.as_str() == "arguments");
    let arguments = arguments.unwrap().value.as_str();
    assert!(
        arguments.len() <= 1027 && arguments.ends_with("é…"),
        "{arguments}"
    );
}
