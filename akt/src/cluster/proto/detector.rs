//! Heartbeat-based failure detection.
//!
//! Minimum timeouts keep a busy process from being suspected or marked down. Above them, the
//! timeout scales with the node's mean heartbeat interval, as in an accrual detector. An upper
//! bound ensures that a killed process is always detected in bounded time.

use std::time::Duration;

/// The suspicion threshold in mean heartbeat intervals. At a steady rate, one interval in several
/// thousand is this long.
const SUSPICIOUS_GAPS: f64 = 8.0;

/// Weight of the newest gap in the running mean: about the last sixteen gaps matter.
const NEWEST_WEIGHT: f64 = 1.0 / 16.0;

/// The maximum suspicion timeout, as a multiple of the minimum.
const MAX_STRETCH: u32 = 2;

/// The bounds of failure detection.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Detection {
    /// The minimum time without a heartbeat before a node is suspected.
    pub(crate) suspect_after: Duration,
    /// The minimum time without a heartbeat before a node is marked down.
    pub(crate) down_after: Duration,
    /// The initial estimate of the heartbeat interval.
    pub(crate) gossip_interval: Duration,
    /// A longer gap between ticks means that this process was paused.
    pub(crate) pause_limit: Duration,
}

impl Detection {
    /// Returns the shortest pause after which peers may declare a node down. The last heartbeat
    /// that they saw can be older than the pause.
    pub(crate) fn max_pause(&self) -> Duration {
        let lag = self.gossip_interval.saturating_mul(2);
        self.down_after - lag.min(self.down_after / 2)
    }
}

/// The detector's assessment of a node.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Judgement {
    /// A heartbeat arrived recently.
    Fine,
    /// A heartbeat is overdue.
    Suspicious,
    /// The node is presumed dead.
    Dead,
}

/// A node's mean heartbeat interval and the time of its last heartbeat.
#[derive(Debug, Clone)]
pub(super) struct Silence {
    last: Duration,
    mean_gap: f64,
}

impl Silence {
    /// Starts monitoring at `now`.
    pub(super) fn new(now: Duration, detection: &Detection) -> Self {
        Self {
            last: now,
            mean_gap: detection.gossip_interval.as_secs_f64(),
        }
    }

    /// Assesses the node at `now`.
    pub(super) fn judge(&self, now: Duration, detection: &Detection) -> Judgement {
        let silent = now.saturating_sub(self.last);
        let pace =
            Duration::try_from_secs_f64(self.mean_gap * SUSPICIOUS_GAPS).unwrap_or(Duration::MAX);
        let ceiling = detection.suspect_after.saturating_mul(MAX_STRETCH);
        let suspect_at = pace.clamp(detection.suspect_after, ceiling);
        let patience = detection.down_after.saturating_sub(detection.suspect_after);
        let down_at = suspect_at.saturating_add(patience);
        if silent >= down_at {
            Judgement::Dead
        } else if silent >= suspect_at {
            Judgement::Suspicious
        } else {
            Judgement::Fine
        }
    }

    /// Returns `true` if the node is far from being suspected.
    pub(super) fn is_recent(&self, now: Duration, detection: &Detection) -> bool {
        now.saturating_sub(self.last) < detection.suspect_after / 4
    }

    /// Returns the time since the last heartbeat.
    pub(super) fn age(&self, now: Duration) -> Duration {
        now.saturating_sub(self.last)
    }

    /// A heartbeat was seen at `now`.
    pub(super) fn heard(&mut self, now: Duration) {
        let gap = now.saturating_sub(self.last).as_secs_f64();
        self.mean_gap += (gap - self.mean_gap) * NEWEST_WEIGHT;
        self.last = now;
    }

    /// Resets the estimate after a heartbeat from a node that was marked down.
    pub(super) fn restart(&mut self, now: Duration, detection: &Detection) {
        *self = Self::new(now, detection);
    }

    /// Excludes a pause of this process from the time since the last heartbeat.
    pub(super) fn forgive(&mut self, pause: Duration, now: Duration) {
        self.last = self.last.saturating_add(pause).min(now);
    }
}
