//! Paces a scanner that works off a backlog of due records.
//!
//! A backlog of many grains must be claimed only as fast as they can be activated. That of a few busy grains
//! must be claimed at once, because the records of all other grains come after it.

use std::collections::BTreeMap;
use std::sync::{Arc, Weak};
use std::time::Duration;

use bytes::Bytes;

use crate::base::limits::{REMINDER_RETRY, STORE_PAGE};
use crate::base::time::Instant;

/// A scanner waits for its wakeups once more than this many are unanswered.
const UNANSWERED_BEFORE_WAIT: usize = STORE_PAGE / 8;

/// How many pages that wake no grain are claimed for [`REMINDER_RETRY`] in each such period.
const SHORT_CLAIMS: u32 = 50;

/// Further pages are claimed for this long, which limits the writes that a lasting backlog causes.
const LONG_CLAIM: Duration = Duration::from_secs(30);

/// Marks a wakeup as unanswered until it is dropped.
pub(super) struct Unanswered {
    _alive: Arc<()>,
}

/// The wakeups that one kind's scanner has sent for full pages.
pub(super) struct Wakeups {
    /// By the grain's key.
    unanswered: BTreeMap<Bytes, Weak<()>>,
    period_began: Instant,
    /// How many pages since then have woken no grain.
    idle_pages: u32,
    was_last_page_idle: bool,
}

impl Wakeups {
    pub(super) fn new(now: Instant) -> Self {
        Self {
            unanswered: BTreeMap::new(),
            period_began: now,
            idle_pages: 0,
            was_last_page_idle: false,
        }
    }

    /// Returns how long the next page is hidden from scans.
    pub(super) fn begin_page(&mut self, now: Instant) -> Duration {
        self.unanswered.retain(|_, alive| alive.strong_count() > 0);
        if now >= self.period_began + REMINDER_RETRY {
            self.period_began = now;
            self.idle_pages = 0;
        }
        let is_within_backlog = std::mem::take(&mut self.was_last_page_idle);
        if is_within_backlog && self.idle_pages >= SHORT_CLAIMS {
            LONG_CLAIM
        } else {
            REMINDER_RETRY
        }
    }

    /// Returns the grains of a full page that need a wakeup. One that has yet to answer the last one will
    /// read all its due records then.
    pub(super) fn add_full_page(&mut self, keys: Vec<Bytes>) -> BTreeMap<Bytes, Unanswered> {
        let mut needed = BTreeMap::new();
        for key in keys {
            let last = self.unanswered.entry(key.clone()).or_default();
            if last.strong_count() == 0 {
                let alive = Arc::new(());
                *last = Arc::downgrade(&alive);
                needed.insert(key, Unanswered { _alive: alive });
            }
        }
        if needed.is_empty() {
            self.was_last_page_idle = true;
            self.idle_pages += 1;
        }
        needed
    }

    pub(super) fn must_wait(&self) -> bool {
        self.unanswered.len() > UNANSWERED_BEFORE_WAIT
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::base::time;

    fn page(grains: usize) -> Vec<Bytes> {
        let key = |record: usize| Bytes::from((record % grains).to_string());
        (0..STORE_PAGE).map(key).collect()
    }

    #[test]
    fn only_a_backlog_of_many_grains_is_paced() {
        for (grains, must_wait) in [(1, false), (32, false), (33, true), (STORE_PAGE, true)] {
            let mut wakeups = Wakeups::new(time::now());
            let sent = wakeups.add_full_page(page(grains));
            assert_eq!((sent.len(), wakeups.must_wait()), (grains, must_wait));
            assert!(wakeups.add_full_page(page(grains)).is_empty());

            drop(sent);
            wakeups.begin_page(time::now());
            assert!(!wakeups.must_wait());
            assert_eq!(wakeups.add_full_page(page(grains)).len(), grains);
        }
    }

    #[test]
    fn claims_are_long_only_within_a_large_backlog_of_busy_grains() {
        let now = time::now();
        let mut wakeups = Wakeups::new(now);
        for _ in 0..2 * SHORT_CLAIMS {
            assert_eq!(wakeups.begin_page(now), REMINDER_RETRY);
            drop(wakeups.add_full_page(page(1)));
        }

        let _busy = wakeups.add_full_page(page(1));
        for _ in 0..SHORT_CLAIMS {
            assert_eq!(wakeups.begin_page(now), REMINDER_RETRY);
            wakeups.add_full_page(page(1));
        }
        assert_eq!(wakeups.begin_page(now), LONG_CLAIM);
        // That page was not full, so the backlog has ended.
        assert_eq!(wakeups.begin_page(now), REMINDER_RETRY);
        wakeups.add_full_page(page(1));
        assert_eq!(wakeups.begin_page(now + REMINDER_RETRY), REMINDER_RETRY);
    }
}
