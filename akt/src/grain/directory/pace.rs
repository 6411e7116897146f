//! Limits the rate at which a node activates grains without a call.

use std::time::Duration;

use crate::base::time;

/// Spaces activations evenly.
pub(in crate::grain) struct Pace {
    gap: Duration,
    next: time::Instant,
}

impl Pace {
    /// How far it catches up after a late timer. Without this, timers would cap the rate.
    const SLACK: Duration = Duration::from_millis(10);

    pub(in crate::grain) fn new(per_second: u32) -> Self {
        Self {
            gap: Duration::from_secs(1) / per_second.max(1),
            next: time::now(),
        }
    }

    pub(in crate::grain) async fn wait(&mut self) {
        let now = time::now();
        let earliest = now.checked_sub(Self::SLACK).unwrap_or(now);
        self.next = time::later(self.next.max(earliest), self.gap);
        if self.next > now {
            time::sleep(self.next - now).await;
        }
    }
}
