//! A real Prometheus server and `promtool`.

use std::fs::{self, File};
use std::net::TcpListener;
use std::path::Path;
use std::process::{Child, Command};
use std::time::Duration;

use akt::telemetry::Metrics;
use serde_json::{Value, json};

use crate::telemetry::fixtures::*;
use crate::telemetry::manual::RULES;
use crate::telemetry::subsystems::exercised_node;

fn succeeds(command: &mut Command) {
    let output = command.output().unwrap();
    let [out, err] = [&output.stdout, &output.stderr].map(|text| String::from_utf8_lossy(text));
    assert!(output.status.success(), "{command:?}: {out}{err}");
}

#[test]
#[ignore = "needs .ci/services"]
fn promtool_accepts_and_tests_the_rules() {
    succeeds(Command::new("promtool").args(["check", "rules", RULES]));
    let tests = Path::new(RULES).with_file_name("alerts_test.yml");
    succeeds(Command::new("promtool").args(["test", "rules"]).arg(tests));
}

struct Server(Child);

impl Drop for Server {
    fn drop(&mut self) {
        let _ = self.0.kill();
        let _ = self.0.wait();
    }
}

#[tokio::test]
#[ignore = "needs .ci/services"]
async fn prometheus_scrapes_a_node() {
    let node = exercised_node().await;
    let folder = tempfile::tempdir().unwrap();
    let metrics = Metrics::of(node.system());
    let path = |name| folder.path().join(name).display().to_string();
    fs::write(path("metrics"), metrics.prometheus()).unwrap();
    let text = File::open(path("metrics")).unwrap();
    succeeds(
        Command::new("promtool")
            .args(["check", "metrics"])
            .stdin(text),
    );

    let calls = number(&metrics, "akt_messages_total", &["Order", "add"]).unwrap();
    let render = move || async move { metrics.prometheus() };
    let target = serve(axum::Router::new().route("/metrics", axum::routing::get(render))).await;
    let config = json!({
        "global": { "scrape_interval": "1s", "evaluation_interval": "1s" },
        "rule_files": [RULES],
        "scrape_configs": [{ "job_name": "akt", "static_configs": [{ "targets": [target] }] }],
    });
    fs::write(path("prometheus.yml"), config.to_string()).unwrap();
    let addr = TcpListener::bind("127.0.0.1:0")
        .unwrap()
        .local_addr()
        .unwrap();
    let server = Command::new("prometheus")
        .args(["--config.file", &path("prometheus.yml"), "--log.level=warn"])
        .args(["--storage.tsdb.path", &path("data")])
        .args(["--web.listen-address", &addr.to_string()])
        .spawn();
    let _server = Server(server.unwrap());

    let query = async |expression: &str| {
        let path = format!("/api/v1/query?query={expression}");
        let poll = async {
            let mut interval = tokio::time::interval(Duration::from_millis(100));
            loop {
                interval.tick().await;
                let path = path.clone();
                let response = tokio::task::spawn_blocking(move || get(&addr.to_string(), &path));
                let response = response.await.unwrap().unwrap_or_default();
                let body = response.split_once("\r\n\r\n").unwrap_or_default().1;
                let body: Value = serde_json::from_str(body).unwrap_or_default();
                if let Some(value) = body["data"]["result"][0]["value"][1].as_str() {
                    return value.parse::<f64>().unwrap();
                }
            }
        };
        tokio::time::timeout(DEADLINE, poll)
            .await
            .expect(expression)
    };
    assert_eq!(
        query("akt_messages_total{method='add'}").await,
        calls as f64
    );
    let median = query("histogram_quantile(0.5,akt_store_write_duration_seconds_bucket)").await;
    assert!(median > 0.0 && median <= 10.0, "{median}");
    node.shutdown().await;
}
