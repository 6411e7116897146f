//! Benchmark utilities: result rows, statistics, memory usage and output files. The harness for
//! `local` and `peers` is in [`suite`].

use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use serde::Serialize;

pub mod suite;

/// The results of one workload, as stored in `target/akt-bench/*.json`.
#[derive(Debug, Clone, Serialize)]
pub struct Row {
    /// The workload's name.
    pub workload: String,
    /// The framework's name.
    pub framework: String,
    /// Operations per second: the median of the runs.
    pub per_second: Option<f64>,
    /// Median latency of one operation, in nanoseconds.
    pub p50_ns: Option<f64>,
    /// 99th percentile of the latency of one operation, in nanoseconds.
    pub p99_ns: Option<f64>,
    /// 99.9th percentile of the latency of one operation, in nanoseconds.
    pub p999_ns: Option<f64>,
    /// Resident memory per idle actor, in bytes.
    pub bytes_per_actor: Option<f64>,
    /// Resident memory in bytes, per item or in total, as the workload's name indicates.
    pub bytes: Option<f64>,
    /// The average number of busy cores.
    pub cores: Option<f64>,
    /// The slowest run, in operations per second.
    pub min: Option<f64>,
    /// The fastest run, in operations per second.
    pub max: Option<f64>,
    /// Whether load from other processes made the results unreliable.
    pub disturbed: bool,
}

impl Row {
    /// A row with nothing measured yet.
    #[must_use]
    pub fn new(workload: &str, framework: &str) -> Self {
        Self {
            workload: workload.to_owned(),
            framework: framework.to_owned(),
            per_second: None,
            p50_ns: None,
            p99_ns: None,
            p999_ns: None,
            bytes_per_actor: None,
            bytes: None,
            cores: None,
            min: None,
            max: None,
            disturbed: false,
        }
    }

    /// Sets the rate: the median of `runs`, and their spread.
    #[must_use]
    pub fn rate(mut self, runs: &[f64]) -> Self {
        let sorted = sorted(runs);
        self.per_second = Some(median(runs));
        self.min = sorted.first().copied();
        self.max = sorted.last().copied();
        self
    }
}

/// Returns the current instant.
#[must_use]
#[allow(
    clippy::disallowed_methods,
    reason = "benches measure the machine's time"
)]
pub fn now() -> Instant {
    Instant::now()
}

/// Returns the names among `all` that are arguments, or all of them if none is.
#[must_use]
pub fn selected(all: &[&'static str]) -> Vec<&'static str> {
    let is_named = |name: &&str| std::env::args().any(|argument| argument == *name);
    let named: Vec<_> = all.iter().copied().filter(is_named).collect();
    if named.is_empty() {
        all.to_vec()
    } else {
        named
    }
}

/// Returns the median.
#[must_use]
pub fn median(values: &[f64]) -> f64 {
    percentile(values, 50)
}

/// The nearest-rank percentile of the values; 0 if there are none.
#[must_use]
pub fn percentile(values: &[f64], percent: usize) -> f64 {
    permille(values, percent * 10)
}

/// Like [`percentile`], in thousandths.
#[must_use]
pub fn permille(values: &[f64], thousandths: usize) -> f64 {
    let sorted = sorted(values);
    let rank = (sorted.len() * thousandths)
        .div_ceil(1000)
        .saturating_sub(1);
    sorted.get(rank).copied().unwrap_or(0.0)
}

fn sorted(values: &[f64]) -> Vec<f64> {
    let mut sorted = values.to_vec();
    sorted.sort_unstable_by(f64::total_cmp);
    sorted
}

/// Operations per second.
#[must_use]
#[allow(clippy::cast_precision_loss, reason = "counts are far below 2^52")]
pub fn per_second(operations: u64, took: Duration) -> f64 {
    operations as f64 / took.as_secs_f64()
}

/// Returns this process's resident memory in bytes, or 0 if unavailable.
#[must_use]
pub fn resident_bytes() -> u64 {
    let Ok(status) = std::fs::read_to_string("/proc/self/status") else {
        return 0;
    };
    status
        .lines()
        .find_map(|line| line.strip_prefix("VmRSS:"))
        .and_then(|rest| {
            rest.trim()
                .trim_end_matches(" kB")
                .trim()
                .parse::<u64>()
                .ok()
        })
        .map_or(0, |kilobytes| kilobytes * 1024)
}

/// Returns the output directory, `target/akt-bench` in the workspace.
///
/// # Errors
/// Fails if the directory cannot be created.
pub fn folder() -> std::io::Result<PathBuf> {
    // A relative target directory is relative to where cargo was invoked, usually the workspace
    // root, but a benchmark runs in its package directory.
    let root = Path::new(env!("CARGO_MANIFEST_DIR")).join("..");
    let target = std::env::var_os("CARGO_TARGET_DIR").unwrap_or_else(|| "target".into());
    let folder = root.join(target).join("akt-bench");
    std::fs::create_dir_all(&folder)?;
    folder.canonicalize()
}

/// Writes the rows to `<name>.json` in [`folder`].
///
/// # Errors
/// Fails if the file cannot be written.
pub fn write_json(name: &str, rows: &[Row]) -> std::io::Result<PathBuf> {
    let file = folder()?.join(format!("{name}.json"));
    std::fs::write(&file, serde_json::to_vec_pretty(rows)?)?;
    Ok(file)
}

#[cfg(test)]
mod tests {
    use super::{percentile, permille};

    #[test]
    fn percentiles_are_nearest_rank() {
        let values: Vec<f64> = (1..=100).map(f64::from).collect();
        assert!((percentile(&values, 50) - 50.0).abs() < f64::EPSILON);
        assert!((percentile(&values, 99) - 99.0).abs() < f64::EPSILON);
        assert!(percentile(&[], 50).abs() < f64::EPSILON);
        let values: Vec<f64> = (1..=2000).map(f64::from).collect();
        assert!((permille(&values, 999) - 1998.0).abs() < f64::EPSILON);
        assert!((percentile(&[7.0], 99) - 7.0).abs() < f64::EPSILON);
    }
}
