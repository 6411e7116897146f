//! Detects a store that went back in time, because of a restore or a failover that lost commits.
//!
//! Epochs and sequences never decrease, unless a sweep removes a row. So a system remembers a sample of its latest loads and
//! writes, and checks that the store still has them. A store loses all changes after some point, so
//! if it has a system's latest one, it has everything that the system loaded or wrote before.
//!
//! A busy entity can be loaded and written again before the next check, and then matches its sample.
//! So each load is compared with the samples too.

use std::sync::atomic::{AtomicU32, Ordering};
use std::time::Duration;

use futures_util::future::join_all;
use parking_lot::Mutex;
use tokio::sync::Notify;

use super::Journal;
use crate::actor::meter::Measure;
use crate::base::time::{self, Instant};
use crate::persistence::StoreError;
use crate::persistence::store::{EntityId, PollRead, PollResult, bounded, epoch_floor};
use crate::system::ActorSystem;

/// The latest change of each such period is kept. The very latest is not enough, because it may
/// have been made after the restore.
const SAMPLE_PERIOD: Duration = Duration::from_millis(100);

/// The number of samples at which a new one always replaces the last.
const SAMPLES_MAX: usize = 32;

/// An entity's row, as the store confirmed it.
#[derive(Clone)]
pub(in crate::persistence) struct Confirmed {
    pub(in crate::persistence) entity: EntityId,
    pub(in crate::persistence) epoch: u64,
    pub(in crate::persistence) sequence: u64,
}

/// A write on which work outside its activation depends.
#[cfg(feature = "saga")]
#[derive(Clone)]
pub(crate) struct CommittedRow {
    journal: std::sync::Arc<Journal>,
    row: Confirmed,
}

#[cfg(feature = "saga")]
impl CommittedRow {
    pub(in crate::persistence) fn new(journal: std::sync::Arc<Journal>, row: Confirmed) -> Self {
        Self { journal, row }
    }

    /// Returns `true` if a restore has taken the write back.
    pub(crate) async fn is_lost(&self) -> Result<bool, StoreError> {
        Box::pin(self.journal.has_lost(&self.row)).await
    }
}

#[derive(Default)]
pub(in crate::persistence) struct RestoreDetector {
    samples: Mutex<Samples>,
    restores: AtomicU32,
    reported: Notify,
}

#[derive(Default)]
struct Samples {
    /// Oldest first.
    rows: Vec<Sample>,
    /// Until then, a new sample replaces the last.
    period_end: Option<Instant>,
}

#[derive(Clone)]
struct Sample {
    row: Confirmed,
    taken: Instant,
}

impl Samples {
    fn add(&mut self, row: Confirmed) {
        let taken = time::now();
        if self.period_end.is_some_and(|end| taken < end) || self.rows.len() >= SAMPLES_MAX {
            self.rows.pop();
        } else {
            self.period_end = Some(taken + SAMPLE_PERIOD);
        }
        self.rows.push(Sample { row, taken });
    }
}

impl RestoreDetector {
    pub(in crate::persistence) fn note_write(&self, row: Confirmed) {
        self.samples.lock().add(row);
    }

    /// Adds a load to the samples, and returns the latest one that it contradicts.
    fn compare_load(&self, row: Confirmed, began: Instant) -> Option<Confirmed> {
        let mut samples = self.samples.lock();
        // A later sample may be that of a later activation. The load has raised the epoch.
        let is_lost = |sample: &Sample| {
            sample.row.entity == row.entity
                && sample.taken < began
                && (sample.row.epoch >= row.epoch || sample.row.sequence > row.sequence)
        };
        let lost = samples
            .rows
            .iter()
            .rfind(|sample| is_lost(sample))
            .map(|sample| sample.row.clone());
        if row.epoch > 0 {
            samples.add(row);
        }
        lost
    }

    /// Returns the number of restores so far. An activation checks the store when it has changed.
    pub(in crate::persistence) fn restores(&self) -> u32 {
        self.restores.load(Ordering::Acquire)
    }

    /// Waits until there have been more than `known` restores.
    #[cfg(feature = "cluster")]
    pub(in crate::persistence) async fn restored(&self, known: u32) {
        // Created before the check, so that it misses no report.
        let reported = self.reported.notified();
        if self.restores() == known {
            reported.await;
        }
    }

    /// Reports a restore, unless one was reported since [`restores`](Self::restores) returned `known`.
    /// Every activation then verifies its state before its next message.
    pub(in crate::persistence) fn report(&self, system: &ActorSystem, known: u32) {
        let mut samples = self.samples.lock();
        if self.restores() != known {
            return;
        }
        *samples = Samples::default();
        self.restores.fetch_add(1, Ordering::AcqRel);
        drop(samples);
        self.reported.notify_waiters();
        tracing::error!(
            "the store went back in time and lost committed changes, as after a restore or a \
             failover to a lagging replica; reloading the affected entities"
        );
        system.count(Measure::STORE_ERROR, "restore", 1);
    }
}

impl Journal {
    /// Returns the number of restores that this system has detected.
    #[cfg(feature = "cluster")]
    pub(crate) fn restores(&self) -> u32 {
        self.restore_detector.restores()
    }

    /// Waits until there have been more than `known` restores.
    #[cfg(feature = "cluster")]
    pub(crate) async fn restored(&self, known: u32) {
        self.restore_detector.restored(known).await;
    }

    /// Returns `true` if the store has an earlier version of the row, or none.
    pub(in crate::persistence) async fn has_lost(
        &self,
        row: &Confirmed,
    ) -> Result<bool, StoreError> {
        let store = &*self.connect().await?.store;
        let found = bounded(store.list(&row.entity.kind, &row.entity.key, 1)).await?;
        let found = found.first().filter(|found| found.key == row.entity.key);
        match found {
            Some(found) if found.epoch < row.epoch => Ok(true),
            Some(found) if found.sequence >= row.sequence => Ok(false),
            found => Ok(!self
                .may_have_removed(row, found.map(|found| found.epoch))
                .await?),
        }
    }

    /// Returns `true` if a sweep explains why a row is missing, or has fewer writes under `new_epoch`.
    async fn may_have_removed(
        &self,
        row: &Confirmed,
        new_epoch: Option<u64>,
    ) -> Result<bool, StoreError> {
        let store = &*self.connect().await?.store;
        Ok(new_epoch.is_none_or(|epoch| epoch > row.epoch)
            && row.epoch <= epoch_floor(store, &row.entity.kind).await?)
    }

    /// Records the result of a load that `began` then. Its epoch is 0 if there was no row.
    pub(in crate::persistence) async fn note_load(
        &self,
        system: &ActorSystem,
        row: Confirmed,
        began: Instant,
    ) {
        let detector = &self.restore_detector;
        let restores = detector.restores();
        let new_epoch = Some(row.epoch).filter(|epoch| *epoch > 0);
        if let Some(lost) = detector.compare_load(row, began)
            && !matches!(
                Box::pin(self.may_have_removed(&lost, new_epoch)).await,
                Ok(true)
            )
        {
            detector.report(system, restores);
        }
    }

    /// Returns `true` if a poll shows that the store has this version of the row, or a later one.
    async fn poll_finds(&self, row: &Confirmed, slack: Duration) -> bool {
        let read = PollRead::Version(row.entity.clone());
        matches!(
            self.poll(slack, read).await,
            PollResult::Version { epoch, sequence }
                if epoch >= self.unencrypted_epoch(row.epoch) && sequence >= row.sequence
        )
    }

    /// Reports a restore if the store has lost one of the samples. It may first wait for the next poll.
    pub(crate) async fn check_for_restore(&self, system: &ActorSystem) -> Result<(), StoreError> {
        self.check_samples(system, self.poll_slack()).await
    }

    /// Like [`check_for_restore`](Self::check_for_restore), but does not wait for a poll.
    #[cfg(feature = "cluster")]
    pub(crate) async fn check_for_restore_now(
        &self,
        system: &ActorSystem,
    ) -> Result<(), StoreError> {
        self.check_samples(system, Duration::ZERO).await
    }

    async fn check_samples(&self, system: &ActorSystem, slack: Duration) -> Result<(), StoreError> {
        let detector = &self.restore_detector;
        let restores = detector.restores();
        let samples = detector.samples.lock().rows.clone();
        let mut verified = None;
        let mut result = Ok(());
        let polls = samples
            .iter()
            .map(|sample| self.poll_finds(&sample.row, slack));
        let found = join_all(polls).await;
        for (sample, is_found) in samples.iter().zip(found) {
            if is_found {
                verified = Some(sample.taken);
                continue;
            }
            match self.has_lost(&sample.row).await {
                Ok(false) => verified = Some(sample.taken),
                Ok(true) => {
                    detector.report(system, restores);
                    return Ok(());
                }
                Err(error) => {
                    result = Err(error);
                    break;
                }
            }
        }
        // The last verified sample stays, because a later restore may lose nothing newer.
        let is_needed = |sample: &Sample| verified.is_none_or(|last| sample.taken >= last);
        detector.samples.lock().rows.retain(is_needed);
        result
    }
}
