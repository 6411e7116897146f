//! Turns memory readings into a limit on the number of grains.
//!
//! An allocator keeps most of what evicted grains free, and reuses it for new ones. Evicting until
//! the reading falls would therefore evict every grain. Instead, reaching the threshold limits the
//! grains to nine tenths of their number, and only a new peak lowers the limit further.
//!
//! Grains differ in size, and the least recently used may be the smallest. A new peak with fewer
//! grains shows that the last cut freed too little, so the next one is twice as deep. This needs no
//! estimate of a grain's size, which akt has only for stored fields.
//!
//! Something other than grains may have caused the peak, and left memory that they can use. So the
//! limit rises again gradually, until that causes a new peak.
//!
//! *Pressure* is the memory in use, in percent of the threshold.

use std::time::Duration;

use crate::base::time::{self, Instant};

const AT_THRESHOLD: u32 = 100;

/// The limit is lifted below this pressure. The gap keeps a reading that fluctuates around the
/// threshold from lowering the limit again and again.
const RELIEVED: u32 = 95;

/// The limit does not rise at this pressure or above.
const CRITICAL: u32 = 110;

/// Eight cuts of a tenth leave 43% of the grains.
const CUTS_PER_POINT_MAX: u32 = 8;

const RAISE_INTERVAL: Duration = Duration::from_secs(1);

#[derive(Default)]
pub(super) struct Budget(Option<Limit>);

struct Limit {
    grains: usize,
    /// The highest pressure since the threshold was reached.
    peak: u32,
    grains_at_peak: usize,
    /// How many times a tenth is taken off for each point by which the peak rises.
    cuts_per_point: u32,
    changed_at: Instant,
    trend: Trend,
}

/// What has happened to the limit since the last peak.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Trend {
    Lowered,
    Raised,
    /// Raising it caused that peak, so it is not raised again.
    Settled,
}

impl Budget {
    /// Returns how many grains may be active, or `None` if there is enough memory.
    pub(super) fn update(&mut self, pressure: u32, grains: usize, now: Instant) -> Option<usize> {
        if pressure < RELIEVED {
            self.0 = None;
        } else if pressure >= AT_THRESHOLD {
            self.0.get_or_insert(Limit {
                grains,
                peak: AT_THRESHOLD - 1,
                grains_at_peak: grains,
                cuts_per_point: 1,
                changed_at: now,
                trend: Trend::Lowered,
            });
        }
        let limit = self.0.as_mut()?;
        if pressure > limit.peak {
            limit.lower(pressure, grains, now);
        } else if pressure < CRITICAL && grains >= limit.grains {
            limit.raise(now);
        }
        Some(limit.grains)
    }
}

impl Limit {
    fn lower(&mut self, pressure: u32, grains: usize, now: Instant) {
        debug_assert!(
            pressure > self.peak && pressure >= AT_THRESHOLD,
            "only a new peak at or above the threshold lowers the limit"
        );
        // Half of the smallest cut, so that a fluctuation or a cut in progress does not count.
        let has_fewer = grains < self.grains_at_peak - self.grains_at_peak / 20;
        self.cuts_per_point = if has_fewer {
            (2 * self.cuts_per_point).min(CUTS_PER_POINT_MAX)
        } else {
            1
        };
        self.grains_at_peak = grains;
        self.grains = self.grains.min(grains);
        for _ in 0..(pressure - self.peak).saturating_mul(self.cuts_per_point) {
            if self.grains == 0 {
                break;
            }
            self.grains -= self.grains.div_ceil(10);
        }
        self.peak = pressure;
        self.changed_at = now;
        self.trend = match self.trend {
            Trend::Raised if !has_fewer => Trend::Settled,
            Trend::Raised | Trend::Lowered | Trend::Settled => Trend::Lowered,
        };
    }

    fn raise(&mut self, now: Instant) {
        if self.trend != Trend::Settled && now >= time::later(self.changed_at, RAISE_INTERVAL) {
            self.grains += self.grains / 8 + 1;
            self.changed_at = now;
            self.trend = Trend::Raised;
        }
    }
}

#[cfg(test)]
mod tests {
    use std::collections::VecDeque;
    use std::time::Duration;

    use super::Budget;
    use crate::base::time::{self, Instant};

    /// A fake process whose allocator never returns memory. Sizes are in grains.
    struct Process {
        budget: Budget,
        now: Instant,
        grains: usize,
        other: usize,
        resident: usize,
    }

    const THRESHOLD: usize = 200_000;

    impl Process {
        fn new() -> Self {
            Self {
                budget: Budget::default(),
                now: time::now(),
                grains: 0,
                other: 20_000,
                resident: 0,
            }
        }

        fn pressure(&self) -> u32 {
            u32::try_from(self.resident * 100 / THRESHOLD).unwrap()
        }

        /// Activates 30,000 grains per second.
        fn run(&mut self, seconds: u32) {
            for _ in 0..seconds * 20 {
                self.now += Duration::from_millis(50);
                self.grains += 1500;
                self.resident = self.resident.max(self.grains + self.other);
                let limit = self.budget.update(self.pressure(), self.grains, self.now);
                self.grains = self.grains.min(limit.unwrap_or(usize::MAX));
            }
        }
    }

    #[test]
    fn retained_memory_neither_evicts_all_grains_nor_grows() {
        let mut process = Process::new();
        process.run(3600);
        assert!(process.pressure() <= 103, "{}", process.pressure());
        assert!(process.grains >= 140_000, "{}", process.grains);
    }

    #[test]
    fn grains_make_way_for_other_memory() {
        let mut process = Process::new();
        process.run(60);
        for _ in 0..150 {
            process.other += 1000;
            process.run(1);
        }
        // With the default threshold, the process runs out of memory at 125.
        assert!(process.pressure() < 120, "{}", process.pressure());
        assert!(process.grains > 0);
    }

    #[test]
    fn limit_recovers_after_a_spike_of_other_memory() {
        let mut process = Process::new();
        process.resident = THRESHOLD;
        process.run(300);
        assert!(process.pressure() <= 103, "{}", process.pressure());
        assert!(process.grains >= 140_000, "{}", process.grains);
    }

    #[test]
    fn fluctuation_lowers_the_limit_once() {
        let mut budget = Budget::default();
        let now = time::now();
        assert_eq!(budget.update(99, 1000, now), None);
        assert_eq!(budget.update(100, 1000, now), Some(900));
        for pressure in [99, 100, 96, 100] {
            assert_eq!(budget.update(pressure, 900, now), Some(900));
        }
        assert_eq!(budget.update(94, 900, now), None);
    }

    #[test]
    fn extreme_pressure_allows_no_grains() {
        let mut budget = Budget::default();
        let now = time::now();
        assert_eq!(budget.update(u32::MAX, 1_000_000, now), Some(0));
        let later = now + Duration::from_secs(60);
        assert_eq!(budget.update(u32::MAX, 10, later), Some(0));
    }

    /// Sizes are in kB, and the allocator never returns memory.
    #[test]
    fn large_grains_after_many_small_ones_stay_within_the_limit() {
        for per_tick in [1_u32, 4] {
            let mut budget = Budget::default();
            let mut now = time::now();
            let mut sizes = VecDeque::from(vec![2_u32; 40_000]);
            let mut used = 100_000_u32;
            let mut pressure = 0_u32;
            for _ in 0..12_000 {
                now += Duration::from_millis(50);
                sizes.extend((0..per_tick).map(|_| 500_u32));
                used += 500 * per_tick;
                pressure = pressure.max(used / 2048);
                let limit = budget.update(pressure, sizes.len(), now);
                let excess = sizes.len().saturating_sub(limit.unwrap_or(usize::MAX));
                used -= sizes.drain(..excess).sum::<u32>();
            }
            assert!(pressure <= 112, "{pressure}");
            assert!(sizes.len() >= 150, "{}", sizes.len());
        }
    }
}
