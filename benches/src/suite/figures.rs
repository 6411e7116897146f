//! Per-run measurements and their aggregation into rows.

use serde::{Deserialize, Serialize};

use crate::{Row, median};

/// The measurements of one run, which the child process prints as JSON.
#[derive(Debug, Clone, Copy, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct Figures {
    /// Operations per second.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub per_second: Option<f64>,
    /// Median latency of one operation, in nanoseconds.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub p50_ns: Option<f64>,
    /// 99th percentile of the latency of one operation, in nanoseconds.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub p99_ns: Option<f64>,
    /// 99.9th percentile of the latency of one operation, in nanoseconds.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub p999_ns: Option<f64>,
    /// Resident memory per idle actor, in bytes.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub bytes_per_actor: Option<f64>,
    /// Resident memory in bytes, per item or in total, as the workload's name indicates.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub bytes: Option<f64>,
    /// The average number of busy cores.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub cores: Option<f64>,
    /// Whether noise exceeded [`DISTURBED`](super::noise::DISTURBED). Set by the parent process.
    #[serde(skip)]
    pub disturbed: bool,
}

impl Figures {
    /// Creates a result that has only a rate.
    #[must_use]
    pub fn rate(per_second: f64) -> Self {
        Self {
            per_second: Some(per_second),
            ..Self::default()
        }
    }

    /// Creates a result that has only a memory size.
    #[must_use]
    pub fn bytes(bytes: f64) -> Self {
        Self {
            bytes: Some(bytes),
            ..Self::default()
        }
    }
}

/// Returns the medians of the runs. Noisy runs are excluded if they are a minority; otherwise the
/// row is marked as disturbed.
#[must_use]
pub fn summary(workload: &str, framework: &str, runs: &[Figures]) -> Row {
    let calm: Vec<Figures> = runs.iter().copied().filter(|run| !run.disturbed).collect();
    let disturbed = calm.len() * 2 <= runs.len();
    let counted = if disturbed { runs } else { &calm };
    let column = |pick: fn(&Figures) -> Option<f64>| -> Vec<f64> {
        counted.iter().filter_map(pick).collect()
    };
    let middle = |pick| {
        let values = column(pick);
        (!values.is_empty()).then(|| median(&values))
    };
    let mut row = Row::new(workload, framework);
    let rates = column(|run| run.per_second);
    if !rates.is_empty() {
        row = row.rate(&rates);
    }
    row.disturbed = disturbed && !runs.is_empty();
    row.p50_ns = middle(|run| run.p50_ns);
    row.p99_ns = middle(|run| run.p99_ns);
    row.p999_ns = middle(|run| run.p999_ns);
    row.bytes_per_actor = middle(|run| run.bytes_per_actor);
    row.bytes = middle(|run| run.bytes);
    row.cores = middle(|run| run.cores);
    row
}

#[cfg(test)]
mod tests {
    use super::{Figures, summary};

    fn run(per_second: f64, disturbed: bool) -> Figures {
        Figures {
            disturbed,
            ..Figures::rate(per_second)
        }
    }

    #[test]
    fn disturbed_runs_count_only_if_there_are_too_few_others() {
        let runs = [run(1.0, true), run(10.0, false), run(12.0, false)];
        let row = summary("w", "f", &runs);
        assert_eq!((row.per_second, row.disturbed), (Some(10.0), false));
        assert_eq!((row.min, row.max), (Some(10.0), Some(12.0)));
        let runs = [run(1.0, true), run(2.0, true), run(12.0, false)];
        let row = summary("w", "f", &runs);
        assert_eq!((row.per_second, row.disturbed), (Some(2.0), true));
        assert_eq!((row.min, row.max), (Some(1.0), Some(12.0)));
    }

    #[test]
    fn skipped_framework_has_no_figures() {
        let row = summary("w", "f", &[]);
        assert_eq!(
            (row.per_second, row.min, row.disturbed),
            (None, None, false)
        );
    }

    #[test]
    fn omitted_workload_counts_as_unmeasured() {
        let read: Figures = serde_json::from_str(r#"{"per_second":5.0}"#).unwrap();
        assert_eq!(read, Figures::rate(5.0));
        assert_eq!(
            serde_json::to_string(&read).unwrap(),
            r#"{"per_second":5.0}"#
        );
    }
}
