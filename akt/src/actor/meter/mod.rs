//! A system's counters and histograms, which the `telemetry` module reads.
//!
//! Series are found without locks, by the addresses of their static names. Each is striped by
//! thread, so workers rarely share a cache line, and reading one takes the same time for any number
//! of actors.

mod stripe;

use std::sync::atomic::AtomicUsize;
use std::sync::atomic::Ordering::Relaxed;
use std::time::Duration;

use once_cell::race::OnceBox;

pub(crate) use self::stripe::{Counter, Series};
use crate::base::limits::METRIC_SERIES;
use crate::base::time::{self, Instant};

/// The inclusive upper bounds of the histogram buckets, in microseconds.
pub(crate) const BOUNDS: [u64; 18] = [
    1, 5, 25, 100, 250, 500, 1_000, 2_500, 5_000, 10_000, 25_000, 50_000, 100_000, 250_000,
    500_000, 1_000_000, 2_500_000, 10_000_000,
];

/// A table is at most half full, which keeps probe sequences short.
const SLOTS: usize = 2 * METRIC_SERIES;

/// 2^64 divided by the golden ratio. Its multiples are evenly spread and have no short period.
const GOLDEN: u64 = 0x9e37_79b9_7f4a_7c15;

/// An event that a subsystem counts or times, with one label. Each subsystem declares its own as
/// associated constants.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Measure(usize);

impl Measure {
    /// `name` must be unique among the measures. It is not exported.
    #[allow(clippy::cast_possible_truncation, reason = "a hash")]
    pub(crate) const fn new(name: &str) -> Self {
        Self(crate::wire::stable_id(name) as usize)
    }
}

/// The series of one system.
pub(crate) struct Meter {
    handlers: Table<&'static str>,
    measures: Table<Option<Measure>>,
    created: Instant,
}

/// A handler call that was chosen for timing.
#[derive(Clone, Copy)]
pub(crate) struct Sample {
    slot: usize,
    /// The number of calls that it represents.
    weight: u64,
}

/// The sums over a series' stripes.
#[derive(Default)]
pub(crate) struct Totals {
    pub(crate) count: u64,
    pub(crate) errors: u64,
    /// Not cumulative. The last holds the durations beyond all [`BOUNDS`].
    pub(crate) buckets: [u64; BOUNDS.len() + 1],
    pub(crate) sum: Duration,
}

impl Meter {
    pub(crate) fn new() -> Self {
        Self {
            handlers: Table::new(OVERFLOW),
            measures: Table::new(None),
            created: time::now(),
        }
    }

    /// Counts a handler call, and decides whether to time it. `kind_id` identifies the actor type.
    #[inline]
    pub(crate) fn count_message(
        &self,
        kind_id: usize,
        kind: impl FnOnce() -> &'static str,
        method: &'static str,
    ) -> Option<Sample> {
        let (slot, series) = self.handlers.find(kind_id, kind, method);
        let weight = series.counter().count()?;
        Some(Sample { slot, weight })
    }

    pub(crate) fn count_error(
        &self,
        kind_id: usize,
        kind: impl FnOnce() -> &'static str,
        method: &'static str,
    ) {
        let (_, series) = self.handlers.find(kind_id, kind, method);
        series.counter().count_error();
    }

    /// Returns this thread's counter of a handler, unless the handler has never been called.
    #[inline]
    pub(crate) fn counter(&self, kind_id: usize, method: &'static str) -> Option<Counter<'_>> {
        let (_, series) = self.handlers.lookup(kind_id, method).ok()?;
        Some(series.counter())
    }

    pub(crate) fn time_message(&self, sample: Sample, start: Instant, end: Instant) {
        let counter = self.handlers.at(sample.slot).counter();
        let elapsed = end.saturating_duration_since(start);
        let age = end.saturating_duration_since(self.created);
        counter.record_sample(elapsed, sample.weight, age);
    }

    pub(crate) fn count(&self, measure: Measure, label: &'static str, count: u64) {
        self.measure(measure, label).add(count);
    }

    pub(crate) fn time(&self, measure: Measure, label: &'static str, elapsed: Duration) {
        self.measure(measure, label).record(elapsed, 1);
    }

    fn measure(&self, measure: Measure, label: &'static str) -> Counter<'_> {
        let (_, series) = self.measures.find(measure.0, || Some(measure), label);
        series.counter()
    }

    /// Returns each handler's series by kind and method. A pair of names can occur more than once.
    pub(crate) fn handlers(&self) -> impl Iterator<Item = ([&'static str; 2], &Series)> {
        let entries = self.handlers.entries();
        entries.map(|entry| ([entry.owner, entry.label], &entry.series))
    }

    /// Returns the series of a measure by label. A label can occur more than once.
    pub(crate) fn series(&self, measure: Measure) -> impl Iterator<Item = (&'static str, &Series)> {
        let entries = self.measures.entries();
        entries
            .filter(move |entry| entry.owner == Some(measure))
            .map(|entry| (entry.label, &entry.series))
    }
}

/// The labels of the series that takes the handlers beyond [`METRIC_SERIES`].
const OVERFLOW: &str = "<other>";

/// An insert-only hash table with linear probing.
struct Table<T> {
    slots: Box<[OnceBox<Entry<T>>]>,
    len: AtomicUsize,
    overflow: Box<Entry<T>>,
}

struct Entry<T> {
    owner_id: usize,
    owner: T,
    label: &'static str,
    series: Series,
}

impl<T> Entry<T> {
    #[cold]
    fn new(owner_id: usize, owner: T, label: &'static str) -> Box<Self> {
        Box::new(Self {
            owner_id,
            owner,
            label,
            series: Series::default(),
        })
    }
}

impl<T> Table<T> {
    fn new(overflow: T) -> Self {
        Self {
            slots: (0..SLOTS).map(|_| OnceBox::new()).collect(),
            len: AtomicUsize::new(0),
            overflow: Entry::new(0, overflow, OVERFLOW),
        }
    }

    /// Returns a series and its slot, creating it if necessary.
    #[inline]
    fn find(
        &self,
        owner_id: usize,
        owner: impl FnOnce() -> T,
        label: &'static str,
    ) -> (usize, &Series) {
        self.lookup(owner_id, label)
            .unwrap_or_else(|slot| self.insert(slot, Entry::new(owner_id, owner(), label)))
    }

    /// Returns a series and its slot, or else the slot where it belongs.
    #[inline]
    fn lookup(&self, owner_id: usize, label: &'static str) -> Result<(usize, &Series), usize> {
        let key = (owner_id as u64).rotate_left(24) ^ label.as_ptr().addr() as u64;
        let first = usize::try_from(key.wrapping_mul(GOLDEN) >> 40).unwrap_or_default();
        let is_match =
            |entry: &Entry<T>| entry.owner_id == owner_id && std::ptr::eq(entry.label, label);
        for slot in (first..first + SLOTS).map(|slot| slot % SLOTS) {
            match self.slots.get(slot).and_then(OnceBox::get) {
                Some(entry) if is_match(entry) => return Ok((slot, &entry.series)),
                Some(_) => {}
                None if self.len.load(Relaxed) >= METRIC_SERIES => break,
                None => return Err(slot),
            }
        }
        Ok((SLOTS, &self.overflow.series))
    }

    /// Uses the first free slot from `first` on. Racing threads may each insert the same series,
    /// which readers merge.
    #[cold]
    fn insert(&self, first: usize, mut entry: Box<Entry<T>>) -> (usize, &Series) {
        self.len.fetch_add(1, Relaxed);
        let slots = self.slots.iter().enumerate().cycle();
        for (index, slot) in slots.skip(first).take(SLOTS) {
            match slot.set(entry) {
                Ok(()) => return (index, self.at(index)),
                Err(rejected) => entry = rejected,
            }
        }
        (SLOTS, &self.overflow.series)
    }

    fn at(&self, slot: usize) -> &Series {
        let entry = self.slots.get(slot).and_then(OnceBox::get);
        &entry.unwrap_or(&self.overflow).series
    }

    fn entries(&self) -> impl Iterator<Item = &Entry<T>> {
        let is_full = self.len.load(Relaxed) >= METRIC_SERIES;
        let entries = self.slots.iter().filter_map(OnceBox::get);
        entries.chain(is_full.then_some(&*self.overflow))
    }
}
