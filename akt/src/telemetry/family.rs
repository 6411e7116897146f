//! The values of metrics.

/// A metric with all of its series.
#[derive(Debug, Clone, PartialEq)]
pub struct Family {
    /// The Prometheus name, which starts with `akt_`.
    pub name: &'static str,
    /// A one-line description.
    pub help: &'static str,
    /// The metric's type.
    pub kind: Kind,
    /// One sample per series, ordered by labels.
    pub samples: Vec<Sample>,
}

/// The type of a metric.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub enum Kind {
    /// A total that only increases.
    Counter,
    /// A value that can increase and decrease.
    Gauge,
    /// A distribution of durations.
    Histogram,
}

impl Kind {
    /// Returns the name of the type in Prometheus.
    #[must_use]
    pub fn as_str(self) -> &'static str {
        match self {
            Self::Counter => "counter",
            Self::Gauge => "gauge",
            Self::Histogram => "histogram",
        }
    }
}

/// The current value of one series.
#[derive(Debug, Clone, PartialEq)]
pub struct Sample {
    /// Pairs of label name and value.
    pub labels: Vec<(&'static str, String)>,
    /// The value.
    pub value: Value,
}

/// The value of a sample.
#[derive(Debug, Clone, PartialEq)]
pub enum Value {
    /// The value of a counter or gauge.
    Number(f64),
    /// The value of a histogram.
    Histogram {
        /// Pairs of inclusive upper bound in seconds and cumulative count. All bounds are finite.
        buckets: Vec<(f64, u64)>,
        /// The sum of all durations, in seconds.
        sum: f64,
        /// The number of durations, including those beyond the last bound.
        count: u64,
    },
}

/// The suffixes of the plain series that represent a histogram.
#[cfg(feature = "opentelemetry")]
pub(super) const HISTOGRAM_SUFFIXES: [&str; 3] = ["_bucket", "_sum", "_count"];

impl Value {
    /// Calls `each` with the name suffix, `le` label and value of each plain series in this value.
    pub(super) fn flatten(&self, mut each: impl FnMut(&'static str, Option<String>, f64)) {
        match self {
            Self::Number(number) => each("", None, *number),
            Self::Histogram {
                buckets,
                sum,
                count,
            } => {
                for (bound, count) in buckets {
                    each("_bucket", Some(bound.to_string()), *count as f64);
                }
                each("_bucket", Some("+Inf".to_owned()), *count as f64);
                each("_sum", None, *sum);
                each("_count", None, *count as f64);
            }
        }
    }
}
