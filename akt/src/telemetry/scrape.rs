//! The sources of one collection, and their conversion to rows.

use std::borrow::Cow;
use std::collections::BTreeMap;

use crate::actor::meter::{BOUNDS, Measure, Meter, Series, Totals};
use crate::system::{ActorSystem, SystemStats};
use crate::telemetry::Value;
use crate::telemetry::census::{Population, Populations};

/// Label values and a value for each series. The functions here take only static label values,
/// which keeps instances out of labels.
pub(super) type Rows = Vec<([Cow<'static, str>; 2], Value)>;

pub(super) struct Scrape<'a> {
    pub(super) system: &'a ActorSystem,
    pub(super) stats: SystemStats,
    populations: Populations,
    handlers: BTreeMap<[&'static str; 2], Totals>,
}

/// Returns the row of a metric without labels.
pub(super) fn single(value: f64) -> Rows {
    labeled([("", value)])
}

/// Returns the rows of a metric with one label.
pub(super) fn labeled(values: impl IntoIterator<Item = (&'static str, f64)>) -> Rows {
    let row = |(label, value)| ([label, ""].map(Cow::Borrowed), Value::Number(value));
    values.into_iter().map(row).collect()
}

impl<'a> Scrape<'a> {
    pub(super) fn new(system: &'a ActorSystem, populations: Populations) -> Self {
        Self {
            system,
            stats: system.stats(),
            populations,
            handlers: merge(system.meter().into_iter().flat_map(Meter::handlers)),
        }
    }

    /// Returns a counter for each handler.
    pub(super) fn count_by_handler(&self, read: fn(&Totals) -> u64) -> Rows {
        let handlers = self.handlers.iter();
        handlers
            .map(|(labels, totals)| {
                (
                    labels.map(Cow::Borrowed),
                    Value::Number(read(totals) as f64),
                )
            })
            .collect()
    }

    pub(super) fn handler_durations(&self) -> Rows {
        let handlers = self.handlers.iter();
        handlers
            .map(|(labels, totals)| (labels.map(Cow::Borrowed), histogram(totals)))
            .collect()
    }

    /// Returns a gauge for each kind of actor.
    pub(super) fn census(&self, read: fn(&Population) -> usize) -> Rows {
        let kinds = self.populations.iter();
        labeled(kinds.map(|(kind, population)| (*kind, read(population) as f64)))
    }

    /// Returns a counter without labels.
    pub(super) fn count(&self, measure: Measure) -> Rows {
        self.counts(measure, [""])
    }

    /// Returns a counter for each kind of actor.
    pub(super) fn count_by_kind(&self, measure: Measure) -> Rows {
        self.counts(measure, self.populations.keys().copied())
    }

    /// Returns a counter for each label. The `expected` ones are reported from zero, because
    /// Prometheus does not see the first value of a series as an increase.
    pub(super) fn counts(
        &self,
        measure: Measure,
        expected: impl IntoIterator<Item = &'static str>,
    ) -> Rows {
        let mut all = self.totals(measure);
        for label in expected {
            all.entry(label).or_default();
        }
        labeled(all.iter().map(|(label, all)| (*label, all.count as f64)))
    }

    /// Returns how many have begun but not ended, for each label.
    #[cfg(feature = "http")]
    pub(super) fn unfinished(
        &self,
        begun: Measure,
        ended: Measure,
        labels: impl IntoIterator<Item = &'static str>,
    ) -> Rows {
        let totals = [ended, begun].map(|measure| self.totals(measure));
        labeled(labels.into_iter().map(|label| {
            let [ended, begun] = totals
                .each_ref()
                .map(|all| all.get(label).map_or(0, |it| it.count));
            (label, begun.saturating_sub(ended) as f64)
        }))
    }

    /// Returns a histogram for each label.
    #[allow(dead_code, reason = "only used by optional subsystems")]
    pub(super) fn durations(&self, measure: Measure) -> Rows {
        self.durations_like(measure, measure)
    }

    /// Returns a histogram for each label, and an empty one for each further label of `other`.
    #[allow(dead_code, reason = "only used by optional subsystems")]
    pub(super) fn durations_like(&self, measure: Measure, other: Measure) -> Rows {
        let mut all = self.totals(measure);
        for label in self.totals(other).into_keys() {
            all.entry(label).or_default();
        }
        all.into_iter()
            .map(|(label, totals)| ([label, ""].map(Cow::Borrowed), histogram(&totals)))
            .collect()
    }

    /// Returns a value from the statistics that a subsystem exposes, if it is running.
    #[allow(dead_code, reason = "only used by optional subsystems")]
    pub(super) fn exposed<T: 'static>(&self, read: fn(T) -> u64) -> Rows {
        let stats = self.system.exposed();
        labeled(stats.map(|stats| ("", read(stats) as f64)))
    }

    fn totals(&self, measure: Measure) -> BTreeMap<&'static str, Totals> {
        let meter = self.system.meter().into_iter();
        merge(meter.flat_map(|meter| meter.series(measure)))
    }
}

fn merge<'a, K: Ord>(all: impl Iterator<Item = (K, &'a Series)>) -> BTreeMap<K, Totals> {
    let mut merged = BTreeMap::new();
    for (key, series) in all {
        series.add_to(merged.entry(key).or_default());
    }
    merged
}

fn histogram(totals: &Totals) -> Value {
    let mut below = 0;
    let buckets = BOUNDS.iter().zip(totals.buckets).map(|(micros, count)| {
        below += count;
        (*micros as f64 / 1e6, below)
    });
    Value::Histogram {
        buckets: buckets.collect(),
        sum: totals.sum.as_secs_f64(),
        count: totals.buckets.iter().sum(),
    }
}
