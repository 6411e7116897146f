//! Detects a store that went back in time, because of a restore or a failover that lost commits.
//!
//! Epochs and sequences never decrease. So a system remembers a sample of its latest loads and
//! writes, and checks that the store still has them. A store loses all changes after some point, so
//! if it has a system's latest one, it has everything that the system loaded or wrote before.

use std::sync::atomic::{AtomicU32, Ordering};
use std::time::Duration;

use parking_lot::Mutex;

use super::StoreError;
use super::journal::{Journal, bounded};
use super::store::EntityId;
use crate::actor::meter::Measure;
use crate::base::time::{self, Instant};
use crate::system::ActorSystem;

/// The latest change of each such period is kept. The very latest is not enough, because it may
/// have been made after the restore.
const SAMPLE_PERIOD: Duration = Duration::from_millis(100);

/// The number of samples at which a new one always replaces the last.
const SAMPLES_MAX: usize = 32;

/// An entity's row, as the store confirmed it.
pub(super) struct Confirmed {
    pub(super) entity: EntityId,
    pub(super) epoch: u64,
    pub(super) sequence: u64,
}

#[derive(Default)]
pub(super) struct RestoreDetector {
    samples: Mutex<Samples>,
    restores: AtomicU32,
}

#[derive(Default)]
struct Samples {
    /// Oldest first.
    rows: Vec<Confirmed>,
    /// Until then, a new sample replaces the last.
    period_end: Option<Instant>,
}

impl RestoreDetector {
    pub(super) fn sample(&self, row: Confirmed) {
        let now = time::now();
        let samples = &mut *self.samples.lock();
        if samples.period_end.is_some_and(|end| now < end) || samples.rows.len() >= SAMPLES_MAX {
            samples.rows.pop();
        } else {
            samples.period_end = Some(now + SAMPLE_PERIOD);
        }
        samples.rows.push(row);
    }

    /// Returns the number of restores so far. An activation checks the store when it has changed.
    pub(super) fn restores(&self) -> u32 {
        self.restores.load(Ordering::Acquire)
    }
}

impl Journal {
    /// Returns `true` if the store has an earlier version of the row, or none.
    pub(super) async fn has_lost(&self, row: &Confirmed) -> Result<bool, StoreError> {
        let Some(store) = self.connect().await?.store.inspectable() else {
            return Ok(false);
        };
        let found = bounded(store.list(&row.entity.kind, &row.entity.key, 1)).await?;
        let found = found.first().filter(|found| found.key == row.entity.key);
        Ok(found.is_none_or(|found| found.epoch < row.epoch || found.sequence < row.sequence))
    }

    /// Checks the samples. If one is lost, every activation verifies its state before its next
    /// message.
    pub(crate) async fn check_for_restore(&self, system: &ActorSystem) {
        let detector = &self.restore_detector;
        // Taking the samples keeps concurrent checks from reporting one restore twice.
        let mut rows = std::mem::take(&mut *detector.samples.lock()).rows;
        let mut verified = 0_usize;
        for row in &rows {
            match self.has_lost(row).await {
                Ok(false) => verified += 1,
                Ok(true) => {
                    tracing::error!(
                        "the store went back in time and lost committed changes, as after a \
                         restore or a failover to a lagging replica; reloading the affected entities"
                    );
                    system.count(Measure::StoreError, "restore", 1);
                    *detector.samples.lock() = Samples::default();
                    detector.restores.fetch_add(1, Ordering::AcqRel);
                    return;
                }
                Err(_) => break,
            }
        }
        // The last verified sample stays, because a later restore may lose nothing newer.
        rows.drain(..verified.saturating_sub(1));
        let samples = &mut *detector.samples.lock();
        rows.truncate(SAMPLES_MAX);
        samples.rows.splice(..0, rows);
    }
}
