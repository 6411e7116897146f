//! The recent readings of the node's metrics, and the rates and quantiles between them.

use std::collections::{BTreeMap, VecDeque};
use std::time::Duration;

use serde::Serialize;
use serde_json::{Map, Value as Json, json};

use crate::base::limits;
use crate::base::time::{self, Instant};
use crate::telemetry::{Family, Sample, Value};

/// The number of intervals over which quantiles and the rates of handlers are computed.
const WINDOW: usize = 5;

/// The totals of a handler, or their growth.
#[derive(Default, Clone)]
struct Totals {
    messages: f64,
    errors: f64,
    /// Upper bounds in seconds and cumulative counts.
    buckets: Vec<(f64, u64)>,
    timed: u64,
}

impl Totals {
    fn combine(&mut self, other: &Self, counts: fn(u64, u64) -> u64) {
        if self.buckets.is_empty() {
            self.buckets
                .extend(other.buckets.iter().map(|(bound, _)| (*bound, 0)));
        }
        for (own, other) in self.buckets.iter_mut().zip(&other.buckets) {
            own.1 = counts(own.1, other.1);
        }
        self.timed = counts(self.timed, other.timed);
    }

    /// Interpolates within a bucket, as Prometheus does. Returns `None` if nothing was timed.
    fn quantile(&self, share: f64) -> Option<f64> {
        if self.timed == 0 {
            return None;
        }
        let rank = share * self.timed as f64;
        let mut floor = 0.0;
        let mut below = 0.0;
        for &(bound, count) in self.buckets.iter().filter(|(bound, _)| bound.is_finite()) {
            let count = count as f64;
            if count >= rank {
                return Some(floor + (bound - floor) * (rank - below) / (count - below));
            }
            floor = bound;
            below = count;
        }
        Some(floor)
    }
}

type ByLabels = BTreeMap<(String, String), Totals>;

/// The metrics at one instant.
pub(super) struct Reading {
    at: Instant,
    /// By kind and method.
    handlers: ByLabels,
    /// HTTP requests, by kind and status.
    requests: ByLabels,
    /// The columns of each type of connection and subscription.
    connections: BTreeMap<String, Map<String, Json>>,
    /// The live actors and the restarts of each kind.
    kinds: BTreeMap<String, (f64, f64)>,
}

impl Reading {
    pub(super) fn new(at: Instant, families: &[Family]) -> Self {
        let mut handlers = BTreeMap::<_, Totals>::new();
        let mut kinds = BTreeMap::<_, (f64, f64)>::new();
        let mut requests = ByLabels::new();
        let mut connections = BTreeMap::<_, Map<_, _>>::new();
        for family in families {
            for sample in &family.samples {
                let kind = || label(sample, "kind");
                let handler = || (kind(), label(sample, "method"));
                match (family.name, &sample.value) {
                    ("akt_messages_total", Value::Number(count)) => {
                        handlers.entry(handler()).or_default().messages += count;
                    }
                    ("akt_handler_errors_total", Value::Number(count)) => {
                        handlers.entry(handler()).or_default().errors += count;
                    }
                    ("akt_handler_duration_seconds", Value::Histogram { buckets, count, .. }) => {
                        let totals = handlers.entry(handler()).or_default();
                        totals.buckets = buckets.clone();
                        totals.timed = *count;
                    }
                    ("akt_actors", Value::Number(count)) => {
                        kinds.entry(kind()).or_default().0 += count
                    }
                    ("akt_actor_restarts_total", Value::Number(count)) => {
                        kinds.entry(kind()).or_default().1 += count;
                    }
                    (
                        "akt_http_request_duration_seconds",
                        Value::Histogram { buckets, count, .. },
                    ) => {
                        let totals = requests
                            .entry((kind(), label(sample, "status")))
                            .or_default();
                        totals.messages = *count as f64;
                        totals.buckets = buckets.clone();
                        totals.timed = *count;
                    }
                    (name, Value::Number(count)) => {
                        if let Some(column) = name.strip_prefix("akt_http_") {
                            let row = connections.entry(label(sample, "type")).or_default();
                            row.insert("type".into(), label(sample, "type").into());
                            row.insert(column.into(), whole(*count).into());
                        }
                    }
                    _ => {}
                }
            }
        }
        Self {
            at,
            handlers,
            requests,
            connections,
            kinds,
        }
    }

    fn messages(&self) -> f64 {
        self.handlers.values().map(|totals| totals.messages).sum()
    }

    /// Returns how a handler's totals have grown since `earlier`, with messages and errors per second.
    fn growth(&self, earlier: &Self, before: Option<&Totals>, totals: &Totals) -> Totals {
        let mut grown = totals.clone();
        if let Some(before) = before {
            grown.messages -= before.messages;
            grown.errors -= before.errors;
            grown.combine(before, u64::saturating_sub);
        }
        grown.messages = per_second(grown.messages, self.at - earlier.at);
        grown.errors = per_second(grown.errors, self.at - earlier.at);
        grown
    }
}

fn label(sample: &Sample, name: &str) -> String {
    let found = sample.labels.iter().find(|(label, _)| *label == name);
    found.map(|(_, value)| value.clone()).unwrap_or_default()
}

fn per_second(count: f64, elapsed: Duration) -> f64 {
    if elapsed.is_zero() || count <= 0.0 {
        return 0.0;
    }
    (count / elapsed.as_secs_f64() * 10.0).round() / 10.0
}

/// A point in the node's charts.
#[derive(Default, Clone, Copy, Serialize)]
pub(super) struct Point {
    /// Milliseconds since the Unix epoch.
    time: u64,
    pub(super) rate: f64,
    pub(super) p50: Option<f64>,
    pub(super) p99: Option<f64>,
    grains: usize,
}

#[derive(Default)]
pub(super) struct Samples {
    readings: VecDeque<Reading>,
    points: VecDeque<Point>,
}

impl Samples {
    pub(super) fn push(&mut self, reading: Reading, grains: usize) {
        if let (Some(first), Some(last)) = (self.readings.front(), self.readings.back()) {
            let mut all = Totals::default();
            for (key, totals) in &reading.handlers {
                let grown = reading.growth(first, first.handlers.get(key), totals);
                all.combine(&grown, u64::saturating_add);
            }
            if self.points.len() == limits::ADMIN_HISTORY_SAMPLES {
                self.points.pop_front();
            }
            self.points.push_back(Point {
                time: time::unix_millis(),
                rate: per_second(reading.messages() - last.messages(), reading.at - last.at),
                p50: all.quantile(0.5),
                p99: all.quantile(0.99),
                grains,
            });
        }
        if self.readings.len() > WINDOW {
            self.readings.pop_front();
        }
        self.readings.push_back(reading);
    }

    pub(super) fn latest(&self) -> Point {
        self.points.back().copied().unwrap_or_default()
    }

    pub(super) fn history(&self, seconds: u64) -> Json {
        let since = time::unix_millis().saturating_sub(seconds.saturating_mul(1000));
        let points: Vec<_> = self
            .points
            .iter()
            .filter(|point| point.time >= since)
            .collect();
        json!({ "points": points })
    }

    pub(super) fn handlers(&self) -> Vec<Json> {
        self.rates("method", |reading| &reading.handlers)
    }

    pub(super) fn requests(&self) -> Vec<Json> {
        self.rates("status", |reading| &reading.requests)
    }

    pub(super) fn connections(&self) -> Vec<Json> {
        let last = self.readings.back().into_iter();
        let rows = last.flat_map(|last| last.connections.values());
        rows.cloned().map(Json::Object).collect()
    }

    /// `column` names the second label of the series.
    fn rates(&self, column: &str, series: fn(&Reading) -> &ByLabels) -> Vec<Json> {
        let (Some(first), Some(last)) = (self.readings.front(), self.readings.back()) else {
            return Vec::new();
        };
        let used = series(last)
            .iter()
            .filter(|(_, totals)| totals.messages > 0.0);
        let rows = used.map(|(key, totals)| {
            let grown = last.growth(first, series(first).get(key), totals);
            json!({
                "kind": key.0,
                column: key.1,
                "rate": grown.messages,
                "error_rate": grown.errors,
                "p50": grown.quantile(0.5),
                "p99": grown.quantile(0.99),
                "messages": whole(totals.messages),
                "errors": whole(totals.errors),
            })
        });
        rows.collect()
    }

    pub(super) fn kinds(&self) -> Vec<Json> {
        let kinds = self
            .readings
            .back()
            .into_iter()
            .flat_map(|last| &last.kinds);
        let rows = kinds.map(|(kind, (actors, restarts))| {
            json!({ "kind": kind, "actors": whole(*actors), "restarts": whole(*restarts) })
        });
        rows.collect()
    }
}

#[expect(clippy::cast_possible_truncation, reason = "counts have no fraction")]
fn whole(count: f64) -> u64 {
    count as u64
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn error_rate_covers_the_window() {
        let start = time::now();
        let mut samples = Samples::default();
        for (seconds, errors) in [(0, 4.0), (2, 10.0)] {
            let mut reading = Reading::new(start + Duration::from_secs(seconds), &[]);
            let key = ("Cart".to_owned(), "add".to_owned());
            let totals = reading.handlers.entry(key).or_default();
            totals.messages = 2.0 * errors;
            totals.errors = errors;
            samples.push(reading, 0);
        }
        let rows = samples.handlers();
        assert_eq!(rows[0]["error_rate"], json!(3.0));
        assert_eq!(rows[0]["errors"], json!(10));
    }
}
