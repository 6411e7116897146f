//! A token bucket that uses integer arithmetic and no clock.
//!
//! Times are relative to the bucket's creation. To avoid rounding, a token costs one unit per
//! nanosecond of the period, and each nanosecond adds `rate` units.

use std::time::Duration;

/// A bucket that starts full.
#[derive(Debug, Clone)]
pub(super) struct Bucket {
    /// Units added per nanosecond.
    rate: u128,
    /// Units of one token.
    cost: u128,
    /// The capacity in units: the burst, plus the excess that accrues when a due time is rounded up
    /// to a whole nanosecond.
    full: u128,
    level: u128,
    /// When `level` was last updated.
    at: Duration,
}

impl Bucket {
    /// Creates a bucket of `burst` tokens that gains `rate` every `per`. All must be nonzero.
    pub(super) fn new(rate: u32, per: Duration, burst: u32) -> Self {
        let cost = per.as_nanos().max(1);
        let rate = u128::from(rate.max(1));
        let level = cost.saturating_mul(u128::from(burst.max(1)));
        Self {
            rate,
            cost,
            full: level.saturating_add(rate - 1),
            level,
            at: Duration::ZERO,
        }
    }

    /// The earliest time, not before `from`, at which there is a token.
    pub(super) fn due(&self, from: Duration) -> Duration {
        let from = from.max(self.at);
        let missing = self.cost.saturating_sub(self.level_at(from));
        let nanos = missing.div_ceil(self.rate);
        from.saturating_add(duration(nanos))
    }

    /// Returns a caller's effective arrival time, backdated to the last token if that was taken
    /// within `grain`. This keeps late timers from lowering a sequential caller's rate.
    pub(super) fn arrival(&self, now: Duration, grain: Duration) -> Duration {
        if self.at >= now.saturating_sub(grain) {
            self.at
        } else {
            now
        }
    }

    /// Takes a token at `at`, which must not be earlier than [`due`](Self::due).
    pub(super) fn take(&mut self, at: Duration) {
        let at = at.max(self.at);
        self.level = self.level_at(at).saturating_sub(self.cost);
        self.at = at;
    }

    fn level_at(&self, at: Duration) -> u128 {
        let passed = at.saturating_sub(self.at).as_nanos();
        let gained = passed.saturating_mul(self.rate);
        self.level.saturating_add(gained).min(self.full)
    }
}

/// Converts nanoseconds to a duration, saturating on overflow.
fn duration(nanos: u128) -> Duration {
    if nanos >= Duration::MAX.as_nanos() {
        Duration::MAX
    } else {
        Duration::from_nanos_u128(nanos)
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use proptest::prelude::*;

    use super::Bucket;

    const SECOND: Duration = Duration::from_secs(1);

    /// When each of `count` callers that all ask at `from` gets a token.
    fn times(bucket: &mut Bucket, from: Duration, count: u32) -> Vec<Duration> {
        let mut take = || {
            let due = bucket.due(from);
            bucket.take(due);
            due
        };
        (0..count).map(|_| take()).collect()
    }

    #[test]
    fn a_full_bucket_gives_its_burst_and_then_the_rate() {
        let mut bucket = Bucket::new(2, SECOND, 3);
        let given = times(&mut bucket, Duration::ZERO, 5);
        let half = SECOND / 2;
        assert_eq!(
            given,
            [Duration::ZERO, Duration::ZERO, Duration::ZERO, half, SECOND]
        );
        assert_eq!(
            times(&mut bucket, SECOND * 9, 4)[2..],
            [SECOND * 9, SECOND * 9 + half]
        );
    }

    #[test]
    fn a_rate_that_does_not_divide_its_period_does_not_drift() {
        let mut bucket = Bucket::new(3, SECOND, 1);
        let given = times(&mut bucket, Duration::ZERO, 300_001);
        let last = given.last().copied().unwrap();
        assert!(
            last.abs_diff(SECOND * 100_000) < Duration::from_nanos(2),
            "{last:?}"
        );
    }

    #[test]
    fn maximum_values_do_not_overflow() {
        let mut slow = Bucket::new(1, Duration::MAX, u32::MAX);
        slow.take(slow.due(Duration::MAX));
        let mut one = Bucket::new(1, Duration::MAX, 1);
        one.take(one.due(SECOND));
        assert_eq!(one.due(SECOND * 2), Duration::MAX);
        let mut fast = Bucket::new(u32::MAX, Duration::from_nanos(1), u32::MAX);
        fast.take(fast.due(Duration::MAX));
        assert_eq!(fast.due(Duration::MAX), Duration::MAX);
    }

    proptest! {
        #![proptest_config(ProptestConfig { failure_persistence: None, ..ProptestConfig::default() })]

        /// No interval of length `t` yields more than `burst + rate * t` tokens.
        #[test]
        fn rate_is_never_exceeded_in_any_interval(
            rate in 1_u32..50, per in 1_u64..1000, burst in 1_u32..8,
            pauses in prop::collection::vec(0_u64..200, 1..80),
        ) {
            let mut bucket = Bucket::new(rate, Duration::from_nanos(per), burst);
            let mut now = 0;
            let mut given = Vec::new();
            for pause in pauses {
                now += pause;
                let due = bucket.due(Duration::from_nanos(now));
                bucket.take(due);
                given.push(due.as_nanos());
            }
            for (first, start) in given.iter().enumerate() {
                for (last, end) in given.iter().enumerate().skip(first) {
                    // The interval includes both ends, so add one nanosecond.
                    let most = u128::from(burst) * u128::from(per) + (end - start + 1) * u128::from(rate);
                    prop_assert!((last - first + 1) as u128 * u128::from(per) <= most);
                }
            }
        }
    }
}
