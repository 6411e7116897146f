//! Decides which activations look up their index entries.
//!
//! An entry becomes outdated only if the code changes, so the lookups are limited to the time after a
//! change of the hosts. Most grains are activated just then, so their rate is limited too.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use parking_lot::Mutex;
use tokio::sync::Notify;

use crate::base::limits::{INDEX_CHECK_PERIOD, INDEX_CHECKS_PER_SECOND};
use crate::base::time::{self, Instant};
use crate::persistence::store::IndexId;
use crate::system::ActorSystem;

#[derive(Default)]
struct ByIndex(Mutex<BTreeMap<IndexId, Arc<EntryChecks>>>);

/// The lookups of one node in one index.
#[derive(Default)]
pub(crate) struct EntryChecks {
    budget: Mutex<Budget>,
    mismatch: Notify,
}

struct Budget {
    ends_at: Instant,
    refills_at: Instant,
    remaining: u32,
}

impl Default for Budget {
    fn default() -> Self {
        let now = time::now();
        Self {
            ends_at: time::later(now, INDEX_CHECK_PERIOD),
            refills_at: now,
            remaining: 0,
        }
    }
}

impl EntryChecks {
    pub(crate) fn of(system: &ActorSystem, index: IndexId) -> Arc<Self> {
        let checks = system.extension_or(ByIndex::default);
        let mut by_index = checks.0.lock();
        Arc::clone(by_index.entry(index).or_default())
    }

    /// Begins a new period, because the hosts have changed.
    pub(crate) fn restart(&self) {
        *self.budget.lock() = Budget::default();
    }

    /// Returns `true` if an activation may make a lookup now.
    pub(crate) fn try_acquire(&self) -> bool {
        let now = time::now();
        let mut budget = self.budget.lock();
        if now >= budget.refills_at {
            budget.refills_at = time::later(now, Duration::from_secs(1));
            budget.remaining = INDEX_CHECKS_PER_SECOND;
        }
        let is_allowed = now < budget.ends_at && budget.remaining > 0;
        budget.remaining -= u32::from(is_allowed);
        is_allowed
    }

    pub(crate) fn report_mismatch(&self) {
        // A later mismatch comes from a value that changes by itself, which a rebuild cannot fix.
        if time::now() < self.budget.lock().ends_at {
            self.mismatch.notify_one();
        }
    }

    pub(crate) async fn mismatch(&self) {
        self.mismatch.notified().await;
    }
}
