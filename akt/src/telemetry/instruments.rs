//! Reports the metrics through observable OpenTelemetry instruments.

use std::collections::HashMap;
use std::sync::Arc;

use opentelemetry::KeyValue;
use opentelemetry::metrics::{AsyncInstrument, Meter};
use parking_lot::Mutex;

use crate::system::WeakSystem;
use crate::telemetry::family::HISTOGRAM_SUFFIXES;
use crate::telemetry::{Kind, Metrics, catalog};

/// An instrument's family and name suffix.
type Key = (&'static str, &'static str);

type Point = (f64, Vec<KeyValue>);

/// Shares one collection among the callbacks of all instruments.
struct Collector {
    /// Weak, because callbacks cannot be unregistered.
    system: WeakSystem,
    unread: Mutex<HashMap<Key, Vec<Point>>>,
}

impl Metrics {
    /// Reports these metrics through your own OpenTelemetry meter. Call it once per system.
    ///
    /// OpenTelemetry has no observable histogram, so a histogram is reported as in Prometheus: as
    /// the series `_bucket`, `_sum` and `_count`. Each bucket counts toward the provider's
    /// cardinality limit.
    pub fn register(&self, meter: &Meter) {
        self.register_with(meter, false);
    }

    /// The SDK computes deltas only of monotonic sums, so `is_delta` makes the series of histograms
    /// monotonic.
    pub(crate) fn register_with(&self, meter: &Meter, is_delta: bool) {
        let collector = Arc::new(Collector {
            system: WeakSystem::new(&self.system),
            unread: Mutex::default(),
        });
        for metric in catalog() {
            for suffix in suffixes(metric.kind) {
                let collector = Arc::clone(&collector);
                let key = (metric.name, *suffix);
                let name = format!("{}{suffix}", metric.name);
                macro_rules! build {
                    ($instrument:ident) => {{
                        meter
                            .$instrument(name)
                            .with_description(metric.help)
                            .with_callback(move |instrument| collector.observe(key, instrument))
                            .build();
                    }};
                }
                match metric.kind {
                    Kind::Counter => build!(f64_observable_counter),
                    Kind::Gauge => build!(f64_observable_gauge),
                    Kind::Histogram if is_delta => build!(f64_observable_counter),
                    // Prometheus would append `_total` to the name of a monotonic sum.
                    Kind::Histogram => build!(f64_observable_up_down_counter),
                }
            }
        }
    }
}

fn suffixes(kind: Kind) -> &'static [&'static str] {
    match kind {
        Kind::Counter | Kind::Gauge => &[""],
        Kind::Histogram => &HISTOGRAM_SUFFIXES,
    }
}

impl Collector {
    /// Reports the values of one instrument. If it has read them before, a new cycle has begun.
    fn observe(&self, key: Key, instrument: &dyn AsyncInstrument<f64>) {
        let mut unread = self.unread.lock();
        if !unread.contains_key(&key)
            && let Some(system) = self.system.upgrade()
        {
            for family in Metrics::of(&system).collect() {
                for suffix in suffixes(family.kind) {
                    unread.insert((family.name, *suffix), Vec::new());
                }
                for sample in family.samples {
                    sample.value.flatten(|suffix, bound, value| {
                        let labels = sample.labels.iter().cloned();
                        let labels = labels.chain(bound.map(|bound| ("le", bound)));
                        let labels = labels.map(|(name, value)| KeyValue::new(name, value));
                        let points = unread.entry((family.name, suffix)).or_default();
                        points.push((value, labels.collect()));
                    });
                }
            }
        }
        for (value, labels) in unread.remove(&key).unwrap_or_default() {
            instrument.observe(value, &labels);
        }
    }
}
