//! Converts times to the milliseconds that a store holds.

use std::time::{Duration, SystemTime, UNIX_EPOCH};

/// Rounds up, and saturates low enough that sums of times fit a signed SQL integer.
pub(crate) fn millis(duration: Duration) -> u64 {
    const MAX: u64 = 1 << 56;
    u64::try_from(duration.as_nanos().div_ceil(1_000_000)).map_or(MAX, |millis| millis.min(MAX))
}

pub(crate) fn unix_millis(time: SystemTime) -> u64 {
    millis(time.duration_since(UNIX_EPOCH).unwrap_or_default())
}
