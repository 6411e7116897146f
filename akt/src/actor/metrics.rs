//! Per-actor metrics and their snapshots.

use std::fmt;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use crate::base::time::{self, Instant};

/// The metrics collected for an actor. Set it per actor with `Spawn::metrics`, or per system with
/// `ActorSystemBuilder::metrics`.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, Default)]
#[non_exhaustive]
pub enum MetricsLevel {
    /// Counters only, at no extra cost.
    #[default]
    Counters,
    /// Also records handler durations and the last activity. Costs two clock reads per message.
    Timing,
}

/// A snapshot of an actor's metrics, returned by
/// [`ActorRef::stats`](crate::actor::ActorRef::stats).
///
/// The fields are read one at a time while the actor runs, so they may be inconsistent with each
/// other.
#[derive(Debug, Clone, PartialEq)]
#[non_exhaustive]
pub struct ActorStats {
    /// The number of messages dequeued since the spawn. Restarts do not reset it.
    pub processed: u64,
    /// The number of restarts.
    pub restarts: u32,
    /// The number of failures.
    pub failures: u32,
    /// The number of waiting messages, including those deferred by an exclusive request or the
    /// in-flight limit. Approximate during concurrent sends.
    pub mailbox: usize,
    /// The number of messages stashed explicitly or waiting for another state.
    pub stashed: usize,
    /// The number of live children.
    pub children: usize,
    /// The name of the behavior state, or `default` if the actor has no states.
    pub state: &'static str,
    /// Whether it is suspended.
    pub suspended: bool,
    /// The time since the spawn. To keep idle actors small, it is recorded only for named actors
    /// and those with timing enabled.
    pub uptime: Option<Duration>,
    /// Handler durations, if [timing is enabled](MetricsLevel::Timing).
    pub timing: Option<Box<Timing>>,
}

/// How many buckets a histogram has; the last one takes what is longer.
const BUCKETS: usize = 28;

/// Handler durations, measured from dequeue to completion, including time spent awaiting. Only
/// completed messages are counted.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub struct Timing {
    /// How many messages were measured.
    pub count: u64,
    /// The sum of all durations.
    pub total: Duration,
    /// The longest one.
    pub longest: Duration,
    /// The time since the last message completed, if there was one.
    pub last_activity: Option<Duration>,
    buckets: [u64; BUCKETS],
}

impl Timing {
    /// Returns the histogram as pairs of exclusive upper bound and non-cumulative count.
    ///
    /// The bounds double from 1 µs to about a minute. The last bucket holds all longer durations,
    /// and its bound is the maximum duration.
    pub fn buckets(&self) -> impl Iterator<Item = (Duration, u64)> + '_ {
        let counts = self.buckets.iter().copied();
        counts
            .enumerate()
            .map(|(index, count)| (limit(index), count))
    }

    /// Returns the quantile `share`, between 0 and 1. Use 0.99 for the 99th percentile.
    ///
    /// The result is a bucket bound, so it can be up to twice the true value, but it never exceeds
    /// the longest duration. It is zero if no message was measured.
    #[must_use]
    #[allow(
        clippy::cast_precision_loss,
        clippy::cast_possible_truncation,
        clippy::cast_sign_loss,
        reason = "a rank among messages, clamped to those that there are"
    )]
    pub fn quantile(&self, share: f64) -> Duration {
        let rank = (share.clamp(0.0, 1.0) * self.count as f64).ceil() as u64;
        let mut seen = 0;
        for (limit, count) in self.buckets() {
            seen += count;
            if seen >= rank.max(1) {
                return limit.min(self.longest);
            }
        }
        self.longest
    }
}

impl fmt::Display for Timing {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let half = self.quantile(0.5);
        let most = self.quantile(0.99);
        write!(
            f,
            "{} messages, p50 {half:?}, p99 {most:?}, longest {:?}",
            self.count, self.longest
        )
    }
}

/// Returns the exclusive upper bound of a bucket.
fn limit(bucket: usize) -> Duration {
    match u32::try_from(bucket) {
        Ok(exponent) if bucket + 1 < BUCKETS => Duration::from_micros(1 << exponent),
        _ => Duration::MAX,
    }
}

/// The bucket of a duration.
fn bucket(duration: Duration) -> usize {
    let micros = u64::try_from(duration.as_micros()).unwrap_or(u64::MAX);
    let bits = u64::BITS - micros.leading_zeros();
    usize::try_from(bits).unwrap_or(BUCKETS).min(BUCKETS - 1)
}

/// The counters behind [`Timing`]. Only the owner of the turn writes them.
#[derive(Debug)]
pub(crate) struct Clocked {
    /// The reference instant for the last activity.
    spawned_at: Instant,
    buckets: [AtomicU64; BUCKETS],
    /// In nanoseconds.
    total: AtomicU64,
    longest: AtomicU64,
    last: AtomicU64,
}

impl Clocked {
    pub(crate) fn new() -> Self {
        Self {
            spawned_at: time::now(),
            buckets: [const { AtomicU64::new(0) }; BUCKETS],
            total: AtomicU64::new(0),
            longest: AtomicU64::new(0),
            last: AtomicU64::new(0),
        }
    }

    /// A message was handled.
    pub(crate) fn note(&self, start: Instant, end: Instant) {
        let took = end.saturating_duration_since(start);
        let last = nanos(end.saturating_duration_since(self.spawned_at));
        let nanos = nanos(took);
        // There is a single writer, so no read-modify-write operation is needed.
        let add = |place: &AtomicU64, more: u64| {
            let now = place.load(Ordering::Relaxed).saturating_add(more);
            place.store(now, Ordering::Relaxed);
        };
        if let Some(place) = self.buckets.get(bucket(took)) {
            add(place, 1);
        }
        add(&self.total, nanos);
        self.last.store(last, Ordering::Relaxed);
        if nanos > self.longest.load(Ordering::Relaxed) {
            self.longest.store(nanos, Ordering::Relaxed);
        }
    }

    pub(crate) fn read(&self, now: Instant) -> Timing {
        let buckets = self
            .buckets
            .each_ref()
            .map(|count| count.load(Ordering::Relaxed));
        let duration = |place: &AtomicU64| Duration::from_nanos(place.load(Ordering::Relaxed));
        let count = buckets.iter().sum();
        let last = self.spawned_at + duration(&self.last);
        Timing {
            count,
            total: duration(&self.total),
            longest: duration(&self.longest),
            last_activity: (count > 0).then(|| now.saturating_duration_since(last)),
            buckets,
        }
    }
}

fn nanos(duration: Duration) -> u64 {
    u64::try_from(duration.as_nanos()).unwrap_or(u64::MAX)
}

#[cfg(test)]
mod tests {
    use super::*;

    const MICRO: Duration = Duration::from_micros(1);

    #[test]
    fn duration_is_counted_in_next_higher_bucket() {
        for (duration, limit_of_it) in [
            (Duration::ZERO, MICRO),
            (MICRO / 2, MICRO),
            (MICRO, 2 * MICRO),
            (3 * MICRO, 4 * MICRO),
            (4 * MICRO, 8 * MICRO),
            (Duration::from_secs(3600), Duration::MAX),
            (Duration::MAX, Duration::MAX),
        ] {
            assert_eq!(limit(bucket(duration)), limit_of_it, "{duration:?}");
        }
    }

    #[test]
    fn histogram_reports_count_and_quantiles() {
        let clocked = Clocked::new();
        let start = time::now();
        for _ in 0..98 {
            clocked.note(start, start + 3 * MICRO);
        }
        clocked.note(start, start + 100 * MICRO);
        clocked.note(start, start + Duration::from_secs(100));
        let timing = clocked.read(start + Duration::from_secs(160));
        assert_eq!(timing.count, 100);
        assert_eq!(timing.total, (294 + 100) * MICRO + Duration::from_secs(100));
        assert_eq!(timing.longest, Duration::from_secs(100));
        assert_eq!(timing.quantile(0.5), 4 * MICRO);
        assert_eq!(timing.quantile(0.99), 128 * MICRO);
        assert_eq!(timing.quantile(1.0), Duration::from_secs(100));
        let ago = timing.last_activity.expect("it was active");
        assert!(ago >= Duration::from_secs(59) && ago <= Duration::from_secs(61));
        assert_eq!(timing.buckets().map(|(_, count)| count).sum::<u64>(), 100);
    }

    #[test]
    fn empty_histogram_is_reported_as_empty() {
        let timing = Clocked::new().read(time::now());
        assert_eq!((timing.count, timing.last_activity), (0, None));
        assert_eq!(timing.quantile(0.99), Duration::ZERO);
    }
}
