//! The number of store operations that may be in progress, adapted to the callers' timeouts.
//!
//! More concurrency makes larger batches, but work that has started cannot be refused any more. So
//! the limit stays at its maximum unless the store is too slow to finish that much work in time.
//!
//! An overloaded node lowers the maximum too. It has a queue to fill its batches from, and is short
//! of CPU time: with thousands of operations in progress, each step of one misses the cache.

use std::time::Duration;

use crate::actor::call::time_budget::TimeBudget;
use crate::base::limits::{ADMISSION_LIMIT_MAX, ADMISSION_LIMIT_MIN, ADMISSION_LIMIT_OVERLOADED};
use crate::base::time::Instant;

/// The share of a timeout that concurrency may add to one operation. A first call needs a load and
/// a write, after waiting for up to a quarter of its timeout.
const TARGET_SHARE: f64 = 0.2;

/// The weight of one late operation. A few callers with very short timeouts must not throttle all.
const LATE_WEIGHT: f64 = 1.0 / 16.0;

/// The operations per second that an overloaded node's limit allows, however far away its store is.
const DISTANT_RATE: f64 = 100_000.0;

/// A store operation that a grain needs.
#[derive(Debug, Clone, Copy)]
pub(crate) enum Operation {
    Load,
    Write,
}

impl Operation {
    /// Returns how much a fast operation raises the limit. A fast load says little about the write
    /// that usually follows it.
    fn growth(self) -> f64 {
        match self {
            Self::Load => 1.0 / 16.0,
            Self::Write => 0.5,
        }
    }
}

/// An operation that has succeeded.
pub(super) struct Sample {
    pub(super) operation: Operation,
    pub(super) duration: Duration,
    /// The number of operations that were in progress when it began.
    pub(super) concurrency: u32,
    pub(super) budget: Option<TimeBudget>,
    pub(super) is_overloaded: bool,
}

#[derive(Debug)]
pub(super) struct Limit {
    value: f64,
    /// How long each operation takes at low concurrency. A lower limit cannot shorten that part, so
    /// a store that is far away is not throttled.
    unloaded_load: Duration,
    unloaded_write: Duration,
    /// The store's latency. Unlike the above, it rises slowly, so that one slow write changes little.
    fastest_write: Option<Duration>,
}

impl Default for Limit {
    fn default() -> Self {
        Self {
            value: ADMISSION_LIMIT_MAX.into(),
            unloaded_load: Duration::ZERO,
            unloaded_write: Duration::ZERO,
            fastest_write: None,
        }
    }
}

impl Limit {
    pub(super) fn allows_more_than(&self, operations: u32) -> bool {
        f64::from(operations) < self.value
    }

    pub(super) fn update(&mut self, sample: &Sample, now: Instant) {
        let queueing = self.queueing_of(sample);
        // At 1, the operation took exactly as long as it should.
        let slowness = sample.budget.map_or(0.0, |budget| {
            let target = budget.total().as_secs_f64() * TARGET_SHARE;
            queueing.as_secs_f64() / target.max(f64::EPSILON)
        });
        let is_late = |budget: TimeBudget| budget.left(now) < budget.total() / 4;
        if slowness < 1.0 {
            self.value += sample.operation.growth() * (1.0 - slowness);
        } else if sample.budget.is_some_and(is_late) {
            // The estimate uses the concurrency that the operation saw, so the many that were
            // admitted under an older limit agree instead of compounding.
            let estimate = f64::from(sample.concurrency) / slowness;
            self.value -= (self.value - estimate).max(0.0) * LATE_WEIGHT;
        }
        let maximum = self.maximum(sample);
        self.value = self.value.clamp(ADMISSION_LIMIT_MIN.into(), maximum);
    }

    /// Updates the store's latency, and returns the highest limit.
    fn maximum(&mut self, sample: &Sample) -> f64 {
        if matches!(sample.operation, Operation::Write) {
            let mut fastest = self.fastest_write.unwrap_or(sample.duration);
            if sample.concurrency <= ADMISSION_LIMIT_MIN {
                fastest += fastest / 16 + Duration::from_micros(1);
            }
            self.fastest_write = Some(fastest.min(sample.duration));
        }
        let maximum = f64::from(ADMISSION_LIMIT_MAX);
        match self.fastest_write {
            Some(latency) if sample.is_overloaded => {
                let in_transit = latency.as_secs_f64() * DISTANT_RATE;
                maximum.min(f64::from(ADMISSION_LIMIT_OVERLOADED) + in_transit)
            }
            _ => maximum,
        }
    }

    /// Returns the part of the operation's duration that is due to other operations.
    fn queueing_of(&mut self, sample: &Sample) -> Duration {
        let unloaded = match sample.operation {
            Operation::Load => &mut self.unloaded_load,
            Operation::Write => &mut self.unloaded_write,
        };
        if sample.concurrency <= ADMISSION_LIMIT_MIN || sample.duration < *unloaded {
            *unloaded = sample.duration;
        }
        sample.duration.saturating_sub(*unloaded)
    }
}

#[cfg(test)]
mod tests {
    use super::{Duration, Limit, Operation, Sample};
    use crate::base::time;

    /// Returns the limit after many writes that take `millis` each.
    fn limit_after(limit: &mut Limit, millis: u64, is_overloaded: bool) -> Option<u32> {
        let sample = Sample {
            operation: Operation::Write,
            duration: Duration::from_millis(millis),
            concurrency: 1,
            budget: None,
            is_overloaded,
        };
        (0..5000).for_each(|_| limit.update(&sample, time::now()));
        (0..9999).find(|operations| !limit.allows_more_than(*operations))
    }

    #[test]
    fn overload_lowers_the_limit_unless_the_store_is_far_away() {
        let limit = &mut Limit::default();
        assert_eq!(limit_after(limit, 0, true), Some(448));
        assert_eq!(limit_after(limit, 0, false), Some(2048));
        assert_eq!(limit_after(limit, 50, true), Some(2048));
    }
}
