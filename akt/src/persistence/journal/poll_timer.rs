//! Skips the periodic reads of a store that is known to be unchanged.
//!
//! Only a [`MemoryStore`](crate::persistence::MemoryStore) reports its changes. Without this, a test would pay for
//! several reads in each second of virtual time that it lets pass.

use std::time::Duration;

use tokio::sync::watch;

use super::Journal;
use crate::base::time;

/// The longest wait without a read. It bounds the delay after a jump of the wall clock.
pub(crate) const SKIP_LIMIT: Duration = Duration::from_secs(300);

/// The time between the reads of one task.
#[derive(Default)]
pub(crate) struct PollTimer {
    /// It was last marked before the latest read began, so it misses no change.
    changes: Option<watch::Receiver<()>>,
}

impl PollTimer {
    /// Sleeps for `interval`, and then [skips](Self::skip) reads.
    pub(crate) async fn wait(&mut self, journal: &Journal, interval: Duration, limit: Duration) {
        time::sleep(interval).await;
        self.skip(journal, interval, limit.saturating_sub(interval))
            .await;
    }

    /// Lets whole intervals pass while the store is unchanged since the last read, until `limit` has
    /// passed. So the next read happens when it would have without the skipping.
    pub(crate) async fn skip(&mut self, journal: &Journal, interval: Duration, limit: Duration) {
        let Some(changes) = &mut self.changes else {
            self.changes = journal.store_changes();
            return;
        };
        let began = time::now();
        if !limit.is_zero() && matches!(changes.has_changed(), Ok(false)) {
            time::within(limit.min(SKIP_LIMIT), changes.changed()).await;
            let waited = (time::now() - began).as_millis();
            let rest = waited.next_multiple_of(interval.as_millis()) - waited;
            time::sleep(Duration::from_millis(u64::try_from(rest).unwrap_or(0))).await;
        }
        changes.mark_unchanged();
    }

    /// Returns `true` if [`skip`](Self::skip) can wait.
    #[cfg(feature = "cluster")]
    pub(crate) fn can_skip(&self) -> bool {
        self.changes.is_some()
    }
}

/// Returns how long a claim that reported `next` at `now` would keep finding nothing.
pub(in crate::persistence) fn time_until(next: Option<u64>, now: u64) -> Duration {
    next.map_or(SKIP_LIMIT, |next| {
        Duration::from_millis(next.saturating_sub(now))
    })
}

impl Journal {
    fn store_changes(&self) -> Option<watch::Receiver<()>> {
        // A simulation sets wall clocks, and expects a node to notice at its next read.
        #[cfg(feature = "cluster")]
        if crate::base::is_simulated() {
            return None;
        }
        self.open_store()?.profile().changes
    }
}
