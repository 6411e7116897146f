//! A series' counter and histogram, split into stripes that threads update separately.

use std::cell::Cell;
use std::marker::PhantomData;
use std::sync::atomic::Ordering::{Acquire, Relaxed, Release};
use std::sync::atomic::{AtomicBool, AtomicU32, AtomicU64, AtomicUsize};
use std::time::Duration;

use super::{BOUNDS, GOLDEN, Totals};
use crate::base::limits::{METRIC_BUSY_SAMPLE_PERIOD, METRIC_FAST_HANDLER, METRIC_SAMPLE_PERIOD};

const STRIPES: usize = 16;

/// The number of calls that each stripe times before it starts sampling.
const EXACT_CALLS: u64 = 64;

/// A handler is busy once a stripe has this many calls, and they are at most `BUSY_GAP_NANOS` apart.
const BUSY_CALLS: u64 = 1 << 16;
const BUSY_GAP_NANOS: u64 = 10_000;

/// A counter and a histogram.
#[derive(Default)]
pub(crate) struct Series([Stripe; STRIPES]);

#[derive(Default)]
#[repr(C, align(128))]
struct Stripe {
    /// Written only by the thread that owns the stripe, which therefore needs no atomic addition.
    owner_count: AtomicU64,
    shared_count: AtomicU64,
    /// The base-2 logarithm of the sampling period.
    period_bits: AtomicU32,
    /// The meter's age at the last sample, in nanoseconds.
    last_sample: AtomicU64,
    nanos: AtomicU64,
    /// Whole seconds are separate, so that many slow concurrent calls do not overflow `nanos`.
    seconds: AtomicU64,
    buckets: [AtomicU64; BOUNDS.len() + 1],
    /// The calls of a handler that failed.
    errors: AtomicU64,
}

/// A thread's stripe in every series.
#[derive(Clone, Copy)]
struct Place {
    index: usize,
    is_owner: bool,
}

/// Whether a thread owns the stripes with each index.
static IS_OWNED: [AtomicBool; STRIPES] = [const { AtomicBool::new(false) }; STRIPES];

/// Gives up a thread's stripes when it exits.
struct Ownership;

thread_local! {
    static PLACE: Cell<Option<Place>> = const { Cell::new(None) };
    static OWNERSHIP: Ownership = const { Ownership };
}

impl Place {
    #[cold]
    fn assign() -> Self {
        static THREADS: AtomicUsize = AtomicUsize::new(0);
        // A thread that is exiting could not give its stripes up again.
        let can_own = OWNERSHIP.try_with(|_| ()).is_ok();
        // `Acquire` makes the previous owner's counts visible, so that none is overwritten.
        let take = |is_owned: &AtomicBool| can_own && !is_owned.swap(true, Acquire);
        let owned = IS_OWNED.iter().position(take);
        let place = Self {
            index: owned.unwrap_or_else(|| THREADS.fetch_add(1, Relaxed) % STRIPES),
            is_owner: owned.is_some(),
        };
        PLACE.set(Some(place));
        place
    }
}

impl Drop for Ownership {
    fn drop(&mut self) {
        if let Some(place) = PLACE.get().filter(|place| place.is_owner)
            && let Some(is_owned) = IS_OWNED.get(place.index)
        {
            // Later destructors may still count.
            let is_owner = false;
            PLACE.set(Some(Place { is_owner, ..place }));
            is_owned.store(false, Release);
        }
    }
}

impl Series {
    /// Returns this thread's stripe.
    #[inline]
    pub(super) fn counter(&self) -> Counter<'_> {
        let place = PLACE.get().unwrap_or_else(Place::assign);
        let [first, ..] = &self.0;
        Counter {
            stripe: self.0.get(place.index).unwrap_or(first),
            is_owner: place.is_owner,
            _not_send: PhantomData,
        }
    }

    pub(crate) fn add_to(&self, totals: &mut Totals) {
        for stripe in &self.0 {
            totals.count += stripe.owner_count.load(Relaxed) + stripe.shared_count.load(Relaxed);
            totals.errors += stripe.errors.load(Relaxed);
            totals.sum += Duration::from_secs(stripe.seconds.load(Relaxed))
                + Duration::from_nanos(stripe.nanos.load(Relaxed));
            for (total, bucket) in totals.buckets.iter_mut().zip(&stripe.buckets) {
                *total += bucket.load(Relaxed);
            }
        }
    }
}

/// One thread's access to its stripe of a series.
#[derive(Clone, Copy)]
pub(crate) struct Counter<'a> {
    stripe: &'a Stripe,
    is_owner: bool,
    _not_send: PhantomData<*const ()>,
}

impl<'a> Counter<'a> {
    #[inline]
    fn calls(self) -> &'a AtomicU64 {
        if self.is_owner {
            &self.stripe.owner_count
        } else {
            &self.stripe.shared_count
        }
    }

    /// Adds to the count, and returns its previous value.
    #[inline]
    pub(super) fn add(self, count: u64) -> u64 {
        let calls = self.calls();
        if !self.is_owner {
            return calls.fetch_add(count, Relaxed);
        }
        let before = calls.load(Relaxed);
        calls.store(before.wrapping_add(count), Relaxed);
        before
    }

    /// Counts a call. If it is to be timed, returns how many calls its timing represents.
    #[inline]
    pub(super) fn count(self) -> Option<u64> {
        self.weight(self.add(1))
    }

    pub(super) fn count_error(self) {
        self.stripe.errors.fetch_add(1, Relaxed);
    }

    /// Counts a call and returns `true`, unless it is to be timed.
    #[inline]
    pub(crate) fn count_untimed(self) -> bool {
        let is_untimed = self.weight(self.calls().load(Relaxed)).is_none();
        if is_untimed {
            self.add(1);
        }
        is_untimed
    }

    #[inline]
    fn weight(self, calls: u64) -> Option<u64> {
        if calls < EXACT_CALLS {
            return Some(1);
        }
        let bits = self.stripe.period_bits.load(Relaxed);
        // A fixed stride could always hit the same step of a periodic workload.
        (calls.wrapping_mul(GOLDEN) <= u64::MAX >> bits).then_some(1 << bits)
    }

    /// Records a timed call that ended when the meter was `age` old, and chooses the next period.
    pub(super) fn record_sample(self, elapsed: Duration, weight: u64, age: Duration) {
        let stripe = self.stripe;
        let now = u64::try_from(age.as_nanos()).unwrap_or(u64::MAX);
        let gap = now.saturating_sub(stripe.last_sample.load(Relaxed));
        stripe.last_sample.store(now, Relaxed);
        let is_busy =
            weight > 1 && gap < weight * BUSY_GAP_NANOS && self.calls().load(Relaxed) >= BUSY_CALLS;
        let period = if elapsed >= METRIC_FAST_HANDLER {
            1
        } else if is_busy {
            METRIC_BUSY_SAMPLE_PERIOD
        } else {
            METRIC_SAMPLE_PERIOD
        };
        stripe.period_bits.store(period.ilog2(), Relaxed);
        self.record(elapsed, weight);
    }

    pub(super) fn record(self, elapsed: Duration, weight: u64) {
        let stripe = self.stripe;
        let nanos = u64::try_from(elapsed.as_nanos()).unwrap_or(u64::MAX);
        let index = BOUNDS.partition_point(|micros| micros * 1_000 < nanos);
        if let Some(bucket) = stripe.buckets.get(index) {
            bucket.fetch_add(weight, Relaxed);
        }
        let subsecond = u64::from(elapsed.subsec_nanos());
        stripe.nanos.fetch_add(subsecond * weight, Relaxed);
        if elapsed.as_secs() > 0 {
            let seconds = elapsed.as_secs().saturating_mul(weight);
            stripe.seconds.fetch_add(seconds, Relaxed);
        }
    }
}

#[cfg(all(test, not(akt_loom), not(akt_shuttle)))]
mod tests {
    use std::sync::Barrier;

    use super::*;

    #[test]
    fn count_is_exact_with_more_threads_than_stripes() {
        const THREADS: usize = 2 * STRIPES;
        let series = Series::default();
        let barrier = Barrier::new(THREADS);
        let count = || {
            let counter = series.counter();
            barrier.wait();
            (0..1000).for_each(|_| _ = counter.count());
        };
        // The second round takes over the stripes of the first.
        for _ in 0..2 {
            std::thread::scope(|scope| (0..THREADS).for_each(|_| drop(scope.spawn(count))));
        }
        let mut totals = Totals::default();
        series.add_to(&mut totals);
        assert_eq!(totals.count, 2 * 1000 * THREADS as u64);
    }

    #[test]
    fn sampling_period_follows_the_call_rate() {
        let series = Series::default();
        let counter = series.counter();
        let mut age = Duration::ZERO;
        let mut last_weight = |calls: u64, gap: Duration| {
            let mut last = 0;
            for _ in 0..calls {
                age += gap;
                if let Some(weight) = counter.count() {
                    counter.record_sample(Duration::ZERO, weight, age);
                    last = weight;
                }
            }
            last
        };
        let busy = last_weight(2 * BUSY_CALLS, Duration::from_micros(1));
        assert_eq!(busy, METRIC_BUSY_SAMPLE_PERIOD);
        let quiet = last_weight(1000, Duration::from_millis(1));
        assert_eq!(quiet, METRIC_SAMPLE_PERIOD);
    }
}
