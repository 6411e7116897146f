//! Turns the plain series of akt's histograms into OTLP histograms.
//!
//! akt aggregates durations itself. The SDK has no observable histogram, and its data types cannot
//! be constructed. So it collects the sums `_bucket`, `_sum` and `_count`, and they are merged here,
//! in the request that it has encoded.

use std::collections::BTreeMap;

use bytes::Bytes;
use opentelemetry_proto::tonic::collector::metrics::v1::ExportMetricsServiceRequest;
use opentelemetry_proto::tonic::common::v1::{KeyValue, any_value};
use opentelemetry_proto::tonic::metrics::v1::metric::Data;
use opentelemetry_proto::tonic::metrics::v1::{
    Histogram, HistogramDataPoint, Metric, NumberDataPoint, Sum, number_data_point,
};
use prost::{DecodeError, Message};

use crate::telemetry::{Kind, catalog};

/// The attribute that holds a bucket's inclusive upper bound.
const BOUND: &str = "le";

/// A series' attributes other than [`BOUND`].
type Labels = BTreeMap<String, String>;

struct Bucket {
    bound: f64,
    /// Includes the lower buckets.
    count: u64,
    point: NumberDataPoint,
}

/// Rewrites an encoded export request.
pub(super) fn merge(request: Bytes) -> Result<Bytes, DecodeError> {
    let mut request = ExportMetricsServiceRequest::decode(request)?;
    let resources = request.resource_metrics.iter_mut();
    for scope in resources.flat_map(|resource| &mut resource.scope_metrics) {
        for definition in catalog().filter(|metric| metric.kind == Kind::Histogram) {
            let mut take = |suffix| take_sum(&mut scope.metrics, definition.name, suffix);
            // The count is also that of the last bucket.
            take("_count");
            let sums = take("_sum");
            if let Some((buckets, sums)) = take("_bucket").zip(sums) {
                scope.metrics.push(Metric {
                    name: definition.name.to_owned(),
                    description: definition.help.to_owned(),
                    data: Some(Data::Histogram(histogram(buckets, &sums))),
                    ..Metric::default()
                });
            }
        }
    }
    Ok(request.encode_to_vec().into())
}

fn take_sum(metrics: &mut Vec<Metric>, name: &str, suffix: &str) -> Option<Sum> {
    let is_wanted = |metric: &Metric| metric.name.strip_prefix(name) == Some(suffix);
    let index = metrics.iter().position(is_wanted)?;
    match metrics.remove(index).data? {
        Data::Sum(sum) => Some(sum),
        _ => None,
    }
}

fn histogram(buckets: Sum, sums: &Sum) -> Histogram {
    let sums = sums.data_points.iter();
    let sums: BTreeMap<_, _> = sums.map(|sum| (labels(sum), value(sum))).collect();
    let mut series = BTreeMap::<Labels, Vec<Bucket>>::new();
    for bucket in buckets.data_points.into_iter().filter_map(bucket) {
        series
            .entry(labels(&bucket.point))
            .or_default()
            .push(bucket);
    }
    let points = series
        .into_iter()
        .filter_map(|(labels, buckets)| data_point(buckets, sums.get(&labels).copied()));
    Histogram {
        data_points: points.collect(),
        aggregation_temporality: buckets.aggregation_temporality,
    }
}

/// Returns `None` for the point in which the SDK sums the series beyond its cardinality limit.
fn bucket(mut point: NumberDataPoint) -> Option<Bucket> {
    let index = point.attributes.iter().position(|pair| pair.key == BOUND)?;
    let bound = text(&point.attributes.remove(index))?.parse().ok()?;
    #[allow(clippy::cast_possible_truncation, reason = "it is a whole number")]
    let count = value(&point) as u64;
    Some(Bucket {
        bound,
        count,
        point,
    })
}

fn data_point(mut buckets: Vec<Bucket>, sum: Option<f64>) -> Option<HistogramDataPoint> {
    buckets.sort_by(|a, b| a.bound.total_cmp(&b.bound));
    // Unlike in Prometheus, a bucket excludes the lower ones, and the infinite bound is implied.
    let mut below = 0;
    let mut bucket_counts = Vec::new();
    for bucket in &buckets {
        bucket_counts.push(bucket.count.saturating_sub(below));
        below = bucket.count;
    }
    let last = buckets.pop_if(|last| last.bound.is_infinite())?;
    Some(HistogramDataPoint {
        attributes: last.point.attributes,
        start_time_unix_nano: last.point.start_time_unix_nano,
        time_unix_nano: last.point.time_unix_nano,
        count: last.count,
        sum,
        bucket_counts,
        explicit_bounds: buckets.iter().map(|bucket| bucket.bound).collect(),
        ..HistogramDataPoint::default()
    })
}

fn labels(point: &NumberDataPoint) -> Labels {
    let label = |pair: &KeyValue| Some((pair.key.clone(), text(pair)?.to_owned()));
    point.attributes.iter().filter_map(label).collect()
}

fn text(pair: &KeyValue) -> Option<&str> {
    match pair.value.as_ref()?.value.as_ref()? {
        any_value::Value::StringValue(text) => Some(text),
        _ => None,
    }
}

fn value(point: &NumberDataPoint) -> f64 {
    match point.value {
        Some(number_data_point::Value::AsDouble(value)) => value,
        Some(number_data_point::Value::AsInt(value)) => value as f64,
        None => 0.0,
    }
}
