//! Export over OTLP, from real processes that are configured by `OTEL_*` variables.

use std::collections::BTreeSet;
use std::env;
use std::net::TcpListener;

use akt::Node;
use akt::integration::otlp;
use akt::node::{NodeBuilder, NodeError};
use akt::telemetry::Metrics;
use akt_tests::support::{Wait, one_thread, threads, until};
use opentelemetry_proto::tonic::metrics::v1::{
    AggregationTemporality, HistogramDataPoint, metric, number_data_point,
};
use tracing::level_filters::LevelFilter;
use tracing::{Instrument, info_span};
use tracing_subscriber::prelude::*;

use crate::ALLOCATOR;
use crate::telemetry::fixtures::*;
use crate::telemetry::receiver::{self, Received, text};
use crate::telemetry::subsystems::listening;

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
        let remote = node.remote().unwrap();
        let seed = seed.unwrap().parse().unwrap();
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
        return one_thread().wait(run_node(&role));
    }
    let runtime = threads(1);
    let (url, received) = runtime.wait(receiver::start());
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
    let request = find("front", "GET /pay");
    let pay = find("orders", "Order/pay");
    // Without OTEL_SERVICE_NAME, the service is the system's name.
    let commit = find("orders", "akt.store.commit");
    let file = find("shop", "Desk/file");
    let keyed = find("orders", "Order/add");
    assert!(request.parent_span_id.is_empty());
    for (child, parent) in [(pay, request), (commit, pay), (file, pay), (keyed, request)] {
        assert_eq!(child.trace_id, request.trace_id, "{}", child.name);
        assert_eq!(child.parent_span_id, parent.span_id, "{}", child.name);
    }
    assert!(commit.end_time_unix_nano <= file.start_time_unix_nano);
    assert_eq!(text(&pay.attributes, "actor.path"), "/grain/Order/7");
    assert!(text(&pay.attributes, "arguments").starts_with("cents: 250, card: …"));
    assert_eq!(text(&file.attributes, "arguments"), r#"text: "receipt""#);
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
}

/// Returns the points of the handler histogram for `Desk::nap`, in the order of their export.
fn naps(received: &Received, temporality: AggregationTemporality) -> Vec<HistogramDataPoint> {
    let mut points = Vec::new();
    for (_, metric) in &received.metrics {
        let Some(suffix) = metric.name.strip_prefix("akt_handler_duration_seconds") else {
            continue;
        };
        let Some(metric::Data::Histogram(histogram)) = &metric.data else {
            panic!("{metric:?}");
        };
        assert!(suffix.is_empty() && !metric.description.is_empty());
        assert_eq!(histogram.aggregation_temporality(), temporality);
        let all = histogram.data_points.iter().cloned();
        points.extend(all.filter(|point| text(&point.attributes, "method") == "nap"));
    }
    points
}

/// Makes calls that take 30 ms of virtual time, before and after the parent has seen an export.
async fn nap_twice() {
    let node = exporting().start().await.unwrap();
    let desk = node.system().spawn(Desk::default()).await.unwrap();
    desk.nap(30).await.unwrap();
    finish_requested().await;
    desk.nap(30).await.unwrap();
    node.shutdown().await;
}

#[test]
fn histograms_are_exported_as_histograms() {
    if role().is_some() {
        let mut runtime = tokio::runtime::Builder::new_current_thread();
        let runtime = runtime.enable_all().start_paused(true).build().unwrap();
        return runtime.wait(nap_twice());
    }
    let runtime = threads(1);
    for (preference, temporality) in [
        ("cumulative", AggregationTemporality::Cumulative),
        ("Delta", AggregationTemporality::Delta),
    ] {
        let (url, received) = runtime.wait(receiver::start());
        let variables = [
            (
                "OTEL_EXPORTER_OTLP_METRICS_TEMPORALITY_PREFERENCE",
                preference,
            ),
            ("OTEL_METRIC_EXPORT_INTERVAL", "100"),
        ];
        let process = Process::start("node", &url, &variables);
        let points = || naps(&received.lock().unwrap(), temporality);
        runtime.wait(until("an export", || {
            points().iter().any(|point| point.count > 0)
        }));
        process.finish();

        let mut points = points();
        if temporality == AggregationTemporality::Cumulative {
            points = points.split_off(points.len() - 1);
        }
        assert_eq!(points.iter().map(|point| point.count).sum::<u64>(), 2);
        let sum: f64 = points.iter().map(|point| point.sum.unwrap()).sum();
        assert!((0.059..0.065).contains(&sum), "{sum}");
        for point in points {
            let mut counts = vec![0; point.explicit_bounds.len() + 1];
            counts[point.explicit_bounds.partition_point(|bound| *bound < 0.03)] = point.count;
            assert_eq!(point.bucket_counts, counts);
            assert_eq!(text(&point.attributes, "kind"), "Desk");
            assert_eq!(point.attributes.len(), 2);
            assert!((1..=point.time_unix_nano).contains(&point.start_time_unix_nano));
        }
    }
}

fn exporting() -> NodeBuilder {
    Node::builder("shop").handle_signals(false).opentelemetry()
}

#[test]
fn an_installed_subscriber_is_kept() {
    if role().is_some() {
        let log = tracing_subscriber::fmt::layer().with_filter(LevelFilter::INFO);
        tracing::subscriber::set_global_default(tracing_subscriber::registry().with(log)).unwrap();
        return one_thread().wait(async {
            let node = exporting().start().await.unwrap();
            info_span!("own").in_scope(|| tracing::info!("still logging"));
            node.shutdown().await;
        });
    }
    let runtime = threads(1);
    let (url, received) = runtime.wait(receiver::start());
    let process = Process::start("node", &url, &[]);
    process.expect("add `akt::integration::otlp::layer`");
    process.expect("still logging");
    process.finish();
    let received = received.lock().unwrap();
    assert!(received.spans.is_empty() && !received.metrics.is_empty());
}

/// What a node did with its settings.
#[derive(Debug, PartialEq)]
struct Outcome {
    has_metrics: bool,
    has_spans: bool,
    /// The warnings, or the error that stopped it.
    log: String,
}

/// Starts a node, and records a span.
fn run_with_settings() {
    one_thread().wait(async {
        match exporting().start().await {
            Ok(node) => {
                info_span!("request").in_scope(|| ());
                node.shutdown().await;
            }
            Err(NodeError::Otlp(error)) => eprintln!("not started: {error}"),
            Err(other) => panic!("{other}"),
        }
    });
}

/// Runs the current test in a process with the settings `NAME=VALUE`, each without `OTEL_`.
fn outcome_of(settings: &[&str]) -> Outcome {
    let runtime = threads(1);
    let (url, received) = runtime.wait(receiver::start());
    let mut command = Process::command("node", &url);
    for setting in settings {
        let (name, value) = setting.split_once('=').unwrap();
        command.env(format!("OTEL_{name}"), value);
    }
    let output = command.output().unwrap();
    let log = String::from_utf8(output.stderr).unwrap();
    assert!(output.status.success(), "{log}");
    let received = received.lock().unwrap();
    Outcome {
        has_metrics: !received.metrics.is_empty(),
        has_spans: !received.spans.is_empty(),
        log,
    }
}

#[test]
fn settings_ignore_case() {
    if role().is_some() {
        return run_with_settings();
    }
    let cases: [(&[&str], bool, bool); 5] = [
        (&["SDK_DISABLED=TRUE"], false, false),
        (
            &[
                "METRICS_EXPORTER=None",
                "TRACES_EXPORTER=OTLP",
                "TRACES_SAMPLER=ALWAYS_ON",
            ],
            false,
            true,
        ),
        (
            &[
                "TRACES_SAMPLER=ALWAYS_OFF",
                "EXPORTER_OTLP_PROTOCOL=HTTP/Protobuf",
            ],
            true,
            false,
        ),
        (
            &[
                "TRACES_SAMPLER=ParentBased_TraceIdRatio",
                "TRACES_SAMPLER_ARG=0",
            ],
            true,
            false,
        ),
        (&["EXPORTER_OTLP_TIMEOUT=0", "TRACES_SAMPLER="], true, true),
    ];
    for (settings, has_metrics, has_spans) in cases {
        let expected = Outcome {
            has_metrics,
            has_spans,
            log: String::new(),
        };
        assert_eq!(outcome_of(settings), expected, "{settings:?}");
    }
}

#[test]
fn setting_that_cannot_be_obeyed_fails_the_start() {
    if role().is_some() {
        return run_with_settings();
    }
    let cases: [&[&str]; _] = [
        &["SDK_DISABLED=yes"],
        &["TRACES_EXPORTER=otlp, console"],
        &["TRACES_EXPORTER=zipkin"],
        &["METRICS_EXPORTER=unknown"],
        &["TRACES_SAMPLER=xray"],
        &["TRACES_SAMPLER_ARG=10%", "TRACES_SAMPLER=traceidratio"],
        &["EXPORTER_OTLP_PROTOCOL=grpc"],
        &["EXPORTER_OTLP_METRICS_TIMEOUT=5s"],
        &["EXPORTER_OTLP_HEADERS=authorization: secret"],
        &["EXPORTER_OTLP_METRICS_ENDPOINT=user:secret@127.0.0.1:1"],
        &["EXPORTER_OTLP_TRACES_ENDPOINT=http://user:secret@not a host"],
        &["METRIC_EXPORT_INTERVAL=10s"],
        &["BSP_MAX_QUEUE_SIZE=many"],
        &["RESOURCE_ATTRIBUTES=production"],
    ];
    for settings in cases {
        let log = outcome_of(settings).log;
        let (name, _) = settings[0].split_once('=').unwrap();
        assert!(
            log.contains("not started") && log.contains(name),
            "{name}: {log}"
        );
        assert!(!log.contains("secret"), "{log}");
    }
}

#[test]
fn settings_of_a_signal_that_is_off_are_not_checked() {
    if role().is_some() {
        return run_with_settings();
    }
    for (settings, has_metrics) in [
        (["SDK_DISABLED=true", "EXPORTER_OTLP_PROTOCOL=grpc"], false),
        (["TRACES_EXPORTER=none", "TRACES_SAMPLER=xray"], true),
        (
            ["TRACES_EXPORTER=none", "EXPORTER_OTLP_LOGS_PROTOCOL=grpc"],
            true,
        ),
    ] {
        let expected = Outcome {
            has_metrics,
            has_spans: false,
            log: String::new(),
        };
        assert_eq!(outcome_of(&settings), expected, "{settings:?}");
    }
}

#[test]
fn unreadable_certificate_fails_the_start() {
    if role().is_some() {
        return run_with_settings();
    }
    let log = outcome_of(&["EXPORTER_OTLP_CERTIFICATE=missing.pem"]).log;
    assert!(
        log.contains("not started") && log.contains("missing.pem"),
        "{log}"
    );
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
    one_thread().wait(async {
        let node = exporting().start().await.unwrap();
        let desk = node.system().spawn(Desk::default()).await.unwrap();
        let allocated_after = async |calls| {
            for _ in 0..calls {
                let call = async { desk.file("x".repeat(100_000), String::new()).await };
                call.instrument(info_span!("request")).await.unwrap();
            }
            ALLOCATOR.allocated()
        };
        let before = allocated_after(500).await;
        let after = allocated_after(5000).await;
        // Keeping the spans would take more than 10 MB.
        assert!(after < before + 3_000_000, "{before} bytes, then {after}");
        node.shutdown().await;
    });
}
