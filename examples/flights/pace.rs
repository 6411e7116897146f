//! Rate limiting for `--rate`.

use std::num::NonZeroU32;
use std::time::Duration;

use crate::progress::Stopwatch;

/// Schedules flights at a fixed rate.
#[derive(Debug)]
pub(crate) struct Pace {
    rate: NonZeroU32,
    watch: Stopwatch,
    begun: u64,
}

impl Pace {
    /// Starts a schedule of `rate` flights per second.
    pub(crate) fn begin(rate: NonZeroU32) -> Self {
        Self {
            rate,
            watch: Stopwatch::start(),
            begun: 0,
        }
    }

    /// Returns the delay before the next flight, if any. Later flights catch up after an overrun.
    #[expect(
        clippy::disallowed_methods,
        reason = "the replay never runs in virtual time"
    )]
    pub(crate) fn rest(&mut self) -> Option<tokio::time::Sleep> {
        let due = due(self.begun, self.rate);
        self.begun += 1;
        let early = due.saturating_sub(self.watch.elapsed());
        (!early.is_zero()).then(|| tokio::time::sleep(early))
    }
}

/// Returns when the flight with the zero-based index `number` is due.
fn due(number: u64, rate: NonZeroU32) -> Duration {
    let rate = u64::from(rate.get());
    let nanos = number % rate * 1_000_000_000 / rate;
    Duration::from_secs(number / rate) + Duration::from_nanos(nanos)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn flights_per_second_match_rate() {
        let rate = |rate| NonZeroU32::new(rate).unwrap();
        assert_eq!(due(0, rate(4)), Duration::ZERO);
        assert_eq!(due(1, rate(4)), Duration::from_millis(250));
        assert_eq!(due(9, rate(4)), Duration::from_millis(2250));
        assert_eq!(
            due(u64::from(u32::MAX) + 1, rate(u32::MAX)),
            Duration::from_secs(1) + due(1, rate(u32::MAX))
        );
        assert_eq!(due(u64::MAX, rate(1)), Duration::from_secs(u64::MAX));
    }

    #[tokio::test]
    async fn only_early_flights_wait() {
        let mut pace = Pace::begin(NonZeroU32::MIN);
        assert!(pace.rest().is_none());
        assert!(pace.rest().is_some(), "the second one is due in a second");
    }
}
