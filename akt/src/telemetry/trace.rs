//! Propagates OpenTelemetry traces through messages.

use std::collections::HashMap;

use opentelemetry::Context;
use opentelemetry::propagation::TextMapPropagator;
use opentelemetry_sdk::propagation::TraceContextPropagator;
use tracing::span::Id;
use tracing::{Span, Subscriber};
use tracing_opentelemetry::OpenTelemetrySpanExt;
use tracing_subscriber::layer::{self, Layer};

use crate::actor::MessageContext;
use crate::actor::call::trace::{self, Tracer};

/// A `tracing` layer that makes messages carry the current OpenTelemetry span.
///
/// The handler of such a message runs in a child span, on any node. Add this layer to your own
/// subscriber, next to the layer of `tracing-opentelemetry` and under the same filter. That layer
/// must have context activation enabled, which is its default.
///
/// `NodeBuilder::opentelemetry` and `integration::otlp::layer` already include it.
#[derive(Debug)]
pub struct TraceLayer(());

impl TraceLayer {
    /// Creates the layer.
    #[must_use]
    pub fn new() -> Self {
        trace::install(Tracer {
            current,
            set_parent,
        });
        Self(())
    }
}

impl Default for TraceLayer {
    fn default() -> Self {
        Self::new()
    }
}

impl<S: Subscriber> Layer<S> for TraceLayer {
    fn on_enter(&self, _: &Id, _: layer::Context<'_, S>) {
        trace::span_entered();
    }

    fn on_exit(&self, _: &Id, _: layer::Context<'_, S>) {
        trace::span_exited();
    }
}

const PARENT: &str = "traceparent";
const STATE: &str = "tracestate";

fn current() -> Option<(String, String)> {
    let mut headers = HashMap::<String, String>::new();
    TraceContextPropagator::new().inject(&mut headers);
    let state = headers.remove(STATE).unwrap_or_default();
    Some((headers.remove(PARENT)?, state))
}

fn set_parent(span: &Span, context: &MessageContext) {
    let headers = [(PARENT, context.trace()), (STATE, context.trace_state())];
    let headers: HashMap<String, String> = headers
        .into_iter()
        .filter_map(|(name, value)| Some((name.to_owned(), value?.to_owned())))
        .collect();
    let parent = TraceContextPropagator::new().extract_with_context(&Context::new(), &headers);
    // This fails if the span is filtered out. Messages then keep the trace of their context.
    let _ = span.set_parent(parent);
}
