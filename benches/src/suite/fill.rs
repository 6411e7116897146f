//! Calibrates operation counts to a target duration.

use std::time::Duration;

use crate::per_second;

/// Increases the operation count, in multiples of `unit`, until a run takes about the target
/// duration. Returns that run's operations per second.
///
/// The count is estimated from the fastest run so far, so a small run that was delayed is ignored
/// unless it took many times the target. The first run is a warmup.
#[allow(
    clippy::cast_precision_loss,
    clippy::cast_possible_truncation,
    clippy::cast_sign_loss,
    reason = "operations of a run are far below 2^52"
)]
pub fn fill(time: Duration, unit: u64, mut run: impl FnMut(u64) -> Duration) -> f64 {
    let mut units = 1000_u64.div_ceil(unit);
    let mut wanted = 0.0_f64;
    let mut warm = false;
    loop {
        let took = run(units * unit).max(Duration::from_nanos(1));
        wanted = wanted.max(units as f64 * time.as_secs_f64() / took.as_secs_f64());
        let enough = units as f64 * 2.0 >= wanted || took >= time * 4;
        if warm && enough {
            return per_second(units * unit, took);
        }
        warm = true;
        units = (wanted as u64).clamp(1, units * 32);
    }
}

/// Repeats a fixed-size run for `time` and returns operations per second. The first run is a
/// warmup.
pub fn repeat(time: Duration, operations: u64, mut run: impl FnMut(u64) -> Duration) -> f64 {
    run(operations);
    let mut all = 0;
    let mut took = Duration::ZERO;
    while took < time {
        took += run(operations).max(Duration::from_nanos(1));
        all += operations;
    }
    per_second(all, took)
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::fill;

    const TIME: Duration = Duration::from_millis(100);

    #[test]
    fn measured_run_fills_target_time() {
        let mut runs = Vec::new();
        let rate = fill(TIME, 1, |operations| {
            runs.push(operations);
            Duration::from_nanos(100 * operations)
        });
        assert!((rate - 1e7).abs() < 1.0, "{rate}");
        assert_eq!(runs.last(), Some(&1_000_000));
        assert!(runs.len() < 6, "{runs:?}");
    }

    #[test]
    fn delayed_short_run_is_ignored() {
        let mut number = 0;
        let rate = fill(TIME, 1, |operations| {
            number += 1;
            let held_up = if number == 2 {
                TIME * 3
            } else {
                Duration::ZERO
            };
            held_up + Duration::from_nanos(100 * operations)
        });
        assert!((rate - 1e7).abs() < 1.0, "{rate}");
    }

    #[test]
    fn slow_fill_is_cut_short() {
        let rate = fill(TIME, 1, |operations| {
            let slow = if operations > 1000 { 100_000 } else { 100 };
            Duration::from_nanos(slow * operations)
        });
        assert!((rate - 1e4).abs() < 1.0, "{rate}");
    }

    #[test]
    fn one_unit_may_take_longer_than_wanted() {
        let mut runs = Vec::new();
        let rate = fill(TIME, 1_000_000, |operations| {
            runs.push(operations);
            Duration::from_secs(1)
        });
        assert!((rate - 1e6).abs() < 1.0, "{rate}");
        assert_eq!(runs, [1_000_000, 1_000_000]);
    }
}
