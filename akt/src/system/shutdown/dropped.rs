//! Counts the accepted work that a shutdown has not finished.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use parking_lot::Mutex;

use crate::base::limits::SHUTDOWN_LISTED;
use crate::base::text::Sanitized;
use crate::system::ActorSystem;

/// The messages, pipes and deferred replies that were dropped since the shutdown began.
#[derive(Default)]
pub(crate) struct Dropped {
    is_counting: AtomicBool,
    /// The actors have been told to stop.
    is_stopping: AtomicBool,
    counted: Mutex<Counted>,
}

#[derive(Default)]
struct Counted {
    total: u64,
    /// The first actors, producers and peers that lost work.
    owners: BTreeSet<String>,
}

impl Dropped {
    pub(super) fn begin(&self) {
        self.is_counting.store(true, Ordering::Release);
    }

    pub(super) fn begin_stop(&self) {
        self.is_stopping.store(true, Ordering::Release);
    }

    /// Counts a tell that a stopped `recipient` has refused, if the shutdown is stopping the actors.
    pub(crate) fn add_refused(&self, recipient: &dyn Fn() -> String) {
        if self.is_stopping.load(Ordering::Acquire) {
            self.add(1, recipient);
        }
    }

    /// Counts work that `owner` has lost, if the system is shutting down. An ask does not belong here,
    /// because its caller gets an error.
    pub(crate) fn add(&self, count: u64, owner: &dyn Fn() -> String) {
        if count == 0 || !self.is_counting.load(Ordering::Acquire) {
            return;
        }
        let mut counted = self.counted.lock();
        counted.total += count;
        let is_listed = counted.owners.len() < SHUTDOWN_LISTED;
        // The name of a grain is formatted by user code.
        drop(counted);
        if is_listed {
            let owner = owner();
            self.counted.lock().owners.insert(owner);
        }
    }

    /// Returns the count, and logs it unless it is 0.
    pub(super) fn report(&self) -> u64 {
        let Counted { total, owners } = std::mem::take(&mut *self.counted.lock());
        if total > 0 {
            let owners: Vec<_> = owners.into_iter().collect();
            tracing::warn!(
                count = total,
                of = %Sanitized(&owners.join(", ")),
                "the shutdown dropped accepted work"
            );
        }
        total
    }
}

impl ActorSystem {
    pub(crate) fn dropped(&self) -> &Arc<Dropped> {
        &self.core.shutdown.dropped
    }
}
