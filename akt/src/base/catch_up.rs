//! The policy for missed interval ticks.

/// Determines how an interval handles ticks that it missed, for example because the machine was
/// suspended or a handler ran longer than the period.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, Default)]
pub enum MissedTickPolicy {
    /// Fires once for all missed ticks, then continues on the original schedule.
    #[default]
    Skip,
    /// Fires once for each missed tick, in a burst of at most `max`.
    Each {
        /// The maximum burst size, clamped between 1 and 1000.
        max: u32,
    },
}

/// Returns the first tick after `now` of a stored series that is due at `due`, in Unix milliseconds.
/// Missed ticks are skipped, and the series keeps its phase.
#[cfg(any(feature = "cluster", feature = "persistence"))]
pub(crate) fn next_tick_millis(due: u64, interval: u64, now: u64) -> u64 {
    let late = now.saturating_sub(due);
    let last_tick = due + (late - late % interval.max(1));
    last_tick.saturating_add(interval)
}
