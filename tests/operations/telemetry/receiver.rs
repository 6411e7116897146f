//! An OTLP/HTTP receiver on the official protobuf types.

use std::sync::{Arc, Mutex};

use axum::Router;
use axum::body::Bytes;
use axum::http::HeaderMap;
use axum::routing::post;
use opentelemetry_proto::tonic::collector::metrics::v1::ExportMetricsServiceRequest;
use opentelemetry_proto::tonic::collector::trace::v1::ExportTraceServiceRequest;
use opentelemetry_proto::tonic::common::v1::{KeyValue, any_value};
use opentelemetry_proto::tonic::metrics::v1::Metric;
use opentelemetry_proto::tonic::trace::v1::Span;
use prost::Message;

use crate::telemetry::fixtures::serve;

/// What has arrived, each item with the attributes of its resource.
#[derive(Default, Debug)]
pub struct Received {
    pub spans: Vec<(Vec<KeyValue>, Span)>,
    pub metrics: Vec<(Vec<KeyValue>, Metric)>,
    pub headers: Vec<HeaderMap>,
}

/// Starts a receiver, and returns its URL.
pub async fn start() -> (String, Arc<Mutex<Received>>) {
    let received = Arc::new(Mutex::new(Received::default()));
    let for_traces = received.clone();
    let for_metrics = received.clone();
    let traces = move |headers: HeaderMap, body: Bytes| async move {
        let mut received = for_traces.lock().unwrap();
        received.headers.push(headers);
        let request = ExportTraceServiceRequest::decode(body).unwrap();
        for group in request.resource_spans {
            let resource = group.resource.unwrap().attributes;
            for span in group.scope_spans.into_iter().flat_map(|scope| scope.spans) {
                received.spans.push((resource.clone(), span));
            }
        }
    };
    let metrics = move |headers: HeaderMap, body: Bytes| async move {
        let mut received = for_metrics.lock().unwrap();
        received.headers.push(headers);
        let request = ExportMetricsServiceRequest::decode(body).unwrap();
        for group in request.resource_metrics {
            let resource = group.resource.unwrap().attributes;
            for metric in group
                .scope_metrics
                .into_iter()
                .flat_map(|scope| scope.metrics)
            {
                received.metrics.push((resource.clone(), metric));
            }
        }
    };
    let router = Router::new()
        .route("/v1/traces", post(traces))
        .route("/v1/metrics", post(metrics));
    (format!("http://{}", serve(router).await), received)
}

/// Returns a string attribute, or an empty string.
pub fn text<'a>(attributes: &'a [KeyValue], key: &str) -> &'a str {
    let attribute = attributes.iter().find(|attribute| attribute.key == key);
    match attribute.and_then(|attribute| attribute.value.as_ref()?.value.as_ref()) {
        Some(any_value::Value::StringValue(text)) => text,
        _ => "",
    }
}
