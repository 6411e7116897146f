//! Export over OTLP, from real processes that are configured by `OTEL_*` variables.

use std::collections::BTreeSet;
use std::env;
use std::net::TcpListener;

use akt::Node;
use akt::integration::otlp;
use akt::node::{NodeBuilder, NodeError};
use akt::telemetry::Metrics;
use akt_tests::support::{one_thread, threads, until};
use opentelemetry_proto::tonic::metrics::v1::{metric, number_data_point};
use tracing::level_filters::LevelFilter;
use tracing::{Instrument, info_span};
use tracing_subscriber::prelude::*;

use crate::ALLOCATOR;
use crate::fixtures::*;
use crate::receiver::{self, Received, text};
use crate::subsystems::listening;

const CARD: &str = "4111-1111";

async fn run_node(role: &str) {
    let seed = env::var("SEED").ok();
    let mut builder = listening(seed.clone()).opentelemetry();
    if role == "orders" {
        builder = builder.store("memory:").grain::<Order>();
        let layer = otlp::layer("shop").await.unwrap();
        tracing::subscriber::set_global_default(tracing_subscriber::registry().with(layer))
            .unwrap();
    }
    let node = builder.start().await.unwrap();
    let mut addr = node.remote().unwrap().local_addr().to_string();
    if role == "desk" {
        let desk = node.system().spawn(Desk::default()).name("desk");
        // This message is in no trace, so it must have no span.
        desk.await.unwrap().work().await.unwrap();
    } else if role == "front" {
        let (remote, seed) = (node.remote().unwrap(), seed.unwrap().parse().unwrap());
        let desk = remote.lookup::<Desk>(seed, "desk").await.unwrap();
        let order = node.grain::<Order>(7);
        let pay = move || {
            async move {
                order.pay(250, CARD.into(), desk).await.unwrap();
                order.add().idempotency_key("once").await.unwrap();
            }
            .instrument(info_span!("GET /pay"))
        };
        addr = serve(axum::Router::new().route("/pay", axum::routing::get(pay))).await;
    }
    println!("ready at {addr}");
    finish_requested().await;
    if role == "desk" {
        let metrics = Metrics::of(node.system());
        let filed = || number(&metrics, "akt_messages_total", &["Desk", "file"]);
        until("filed", || filed().is_some()).await;
    }
    node.shutdown().await;
}

#[test]
fn one_trace_spans_three_nodes_and_a_commit() {
    if let Some(role) = role() {
        return one_thread().block_on(run_node(&role));
    }
    let runtime = threads(1);
    let (url, received) = runtime.block_on(receiver::start());
    let start = |role, seed: Option<&str>| {
        let mut variables = vec![
            ("OTEL_EXPORTER_OTLP_HEADERS", "x-tenant=acme"),
            // Only the flush at shutdown exports anything.
            ("OTEL_BSP_SCHEDULE_DELAY", "3600000"),
            ("OTEL_METRIC_EXPORT_INTERVAL", "3600000"),
        ];
        variables.extend(seed.map(|seed| ("SEED", seed)));
        variables.extend(seed.map(|_| ("OTEL_SERVICE_NAME", role)));
        let process = Process::start(role, &url, &variables);
        (process.expect("ready at"), process)
    };
    let (seed, desk) = start("desk", None);
    let (_, orders) = start("orders", Some(&seed));
    let (http, front) = start("front", Some(&seed));
    assert!(get(&http, "/pay").unwrap().contains("200 OK"));
    desk.finish();
    front.finish();
    orders.finish();

    let received = received.lock().unwrap();
    check_trace(&received);
    check_metrics(&received);
    assert!(!format!("{received:?}").contains(CARD));
    for headers in &received.headers {
        assert_eq!(headers["x-tenant"], "acme");
        assert_eq!(headers["content-type"], "application/x-protobuf");
    }
}

fn check_trace(received: &Received) {
    let names: Vec<_> = received.spans.iter().map(|(_, span)| &span.name).collect();
    assert_eq!(names.len(), 6, "{names:?}");
    let find = |service, name: &str| {
        let found = received.spans.iter().find(|(_, span)| span.name == name);
        let (resource, span) = found.unwrap_or_else(|| panic!("{name} in {names:?}"));
        assert_eq!(text(resource, "service.name"), service);
        span
    };
    let (request, pay) = (find("front", "GET /pay"), find("orders", "Order/pay"));
    // Without OTEL_SERVICE_NAME, the service is the system's name.
    let (commit, file) = (
        find("orders", "akt.store.commit"),
        find("shop", "Desk/file"),
    );
    let keyed = find("orders", "Order/add");
    assert!(request.parent_span_id.is_empty());
    for (child, parent) in [(pay, request), (commit, pay), (file, pay), (keyed, request)] {
        assert_eq!(child.trace_id, request.trace_id, "{}", child.name);
        assert_eq!(child.parent_span_id, parent.span_id, "{}", child.name);
    }
    assert!(commit.end_time_unix_nano <= file.start_time_unix_nano);
    assert_eq!(text(&pay.attributes, "actor.path"), "/grain/Order/7");
    assert!(text(&pay.attributes, "arguments").starts_with("cents: 250, card: …"));
    assert_eq!(
        text(&file.attributes, "arguments"),
        r#"text: "receipt", secret: …"#
    );
}

fn check_metrics(received: &Received) {
    let all = || received.metrics.iter();
    let instances = all().map(|(resource, _)| text(resource, "service.instance.id"));
    assert_eq!(instances.collect::<BTreeSet<_>>().len(), 3);
    let sum = |service, name: &str, label, value| {
        let mut own = all().filter(|(resource, _)| text(resource, "service.name") == service);
        let (_, metric) = own.find(|(_, metric)| metric.name == name).expect(name);
        assert!(!metric.description.is_empty());
        let Some(metric::Data::Sum(sum)) = &metric.data else {
            panic!("{metric:?}");
        };
        let mut points = sum.data_points.iter();
        let point = points.find(|point| text(&point.attributes, label) == value);
        (point.expect(name).value, sum.is_monotonic)
    };
    let one = Some(number_data_point::Value::AsDouble(1.0));
    assert_eq!(
        sum("orders", "akt_messages_total", "method", "pay"),
        (one, true)
    );
    assert_eq!(
        sum("shop", "akt_messages_total", "method", "file"),
        (one, true)
    );
    let writes = sum(
        "orders",
        "akt_store_write_duration_seconds_bucket",
        "le",
        "+Inf",
    );
    assert_eq!(
        writes,
        (Some(number_data_point::Value::AsDouble(2.0)), false)
    );
}

fn exporting() -> NodeBuilder {
    Node::builder("shop").handle_signals(false).opentelemetry()
}

#[test]
fn an_installed_subscriber_is_kept() {
    if role().is_some() {
        let log = tracing_subscriber::fmt::layer().with_filter(LevelFilter::INFO);
        tracing::subscriber::set_global_default(tracing_subscriber::registry().with(log)).unwrap();
        return one_thread().block_on(async {
            let node = exporting().start().await.unwrap();
            info_span!("own").in_scope(|| tracing::info!("still logging"));
            node.shutdown().await;
        });
    }
    let runtime = threads(1);
    let (url, received) = runtime.block_on(receiver::start());
    let process = Process::start("node", &url, &[]);
    process.expect("add `akt::integration::otlp::layer`");
    process.expect("still logging");
    process.finish();
    let received = received.lock().unwrap();
    assert!(received.spans.is_empty() && !received.metrics.is_empty());
}

#[test]
fn settings_disable_export_or_are_rejected() {
    if role().is_some() {
        return one_thread().block_on(async {
            match exporting().start().await {
                Ok(node) => println!("outcome: started {:?}", node.shutdown().await),
                Err(NodeError::Otlp(error)) => println!("outcome: {error}"),
                Err(other) => panic!("{other}"),
            }
        });
    }
    let runtime = threads(1);
    let (url, received) = runtime.block_on(receiver::start());
    for (name, value, outcome) in [
        ("OTEL_SDK_DISABLED", "true", "started"),
        ("OTEL_METRICS_EXPORTER", "none", "started"),
        ("OTEL_TRACES_SAMPLER", "ratio", "or traceidratio"),
        ("OTEL_TRACES_EXPORTER", "zipkin", "expected otlp or none"),
        (
            "OTEL_EXPORTER_OTLP_PROTOCOL",
            "grpc",
            "expected http/protobuf",
        ),
        ("OTEL_EXPORTER_OTLP_METRICS_TIMEOUT", "5s", "milliseconds"),
        (
            "OTEL_EXPORTER_OTLP_ENDPOINT",
            &url[7..],
            "must start with http://",
        ),
        (
            "OTEL_EXPORTER_OTLP_CERTIFICATE",
            "missing.pem",
            "missing.pem",
        ),
    ] {
        let process = Process::start("node", &url, &[(name, value)]);
        let line = process.expect("outcome:");
        assert!(line.contains(outcome), "{name}: {line}");
    }
    assert!(received.lock().unwrap().headers.is_empty());
}

#[test]
fn a_dead_collector_costs_bounded_memory() {
    if role().is_none() {
        // It takes connections and never replies.
        let collector = TcpListener::bind("127.0.0.1:0").unwrap();
        let url = format!("http://{}", collector.local_addr().unwrap());
        let variables = [
            ("OTEL_EXPORTER_OTLP_TIMEOUT", "1000"),
            ("OTEL_METRIC_EXPORT_INTERVAL", "100"),
            ("OTEL_BSP_MAX_QUEUE_SIZE", "128"),
        ];
        return Process::start("node", &url, &variables).finish();
    }
    one_thread().block_on(async {
        let node = exporting().start().await.unwrap();
        let desk = node.system().spawn(Desk::default()).await.unwrap();
        let allocated_after = async |calls| {
            for _ in 0..calls {
                let call = async { desk.file("x".repeat(100_000), String::new()).await };
                call.instrument(info_span!("request")).await.unwrap();
            }
            ALLOCATOR.allocated()
        };
        let (before, after) = (allocated_after(500).await, allocated_after(5000).await);
        // Keeping the spans would take more than 10 MB.
        assert!(after < before + 3_000_000, "{before} bytes, then {after}");
        node.shutdown().await;
    });
}
