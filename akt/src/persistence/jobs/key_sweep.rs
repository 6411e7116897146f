//! Deletes the idempotency keys that have reached their kind's maximum age, without activating their
//! entities.
//!
//! The hosts of a kind read all of its keys several times per maximum age, so they also reach those of
//! idle and deleted entities. Unlike an [expiry task](super::expiry), a sweep leaves no work in the store:
//! after a rollback to a release that keeps keys `"forever"`, nothing more is deleted.
//!
//! An entity never compares a key with the maximum age, and honors it for as long as it is stored. So
//! nodes with different settings agree on whether a call is a repeat.
//!
//! A key that was stored without a maximum age, by a kind that kept keys `"forever"` or by akt 0.1, only
//! begins to age when the sweeps begin. A deploy that introduces a maximum age therefore deletes nothing
//! for that long, and can be rolled back meanwhile.
//!
//! The key of one of akt's [own retries](crate::persistence::keys::retry_keys) is deleted when those have ended, and
//! not before. So no maximum age makes a saga's step take effect twice.

use std::pin::pin;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use futures_util::future::select;

use super::{Job, JobProgress};
use crate::base::limits::{EXPIRY_POLL_INTERVAL, EXPIRY_SWEEPS, IDEMPOTENCY_MAX_AGE, STORE_PAGE};
use crate::base::text::Sanitized;
use crate::base::time;
use crate::dispatch::task;
use crate::persistence::journal::Journal;
use crate::persistence::keys::key_scan::{KeyPages, remove_keys};
use crate::persistence::records::format::{self, SWEEP_KIND};
use crate::persistence::records::key_record::KeyRecord;
use crate::persistence::store::{
    EntityId, IndexedStore, Snapshot, Write, WriteOutcome, bounded, millis, unix_millis,
};
use crate::persistence::{DurableOptions, StoreError};
use crate::system::ActorSystem;

const MIN_INTERVAL: Duration = Duration::from_secs(1);

/// The longest time between two checks of whether a sweep is due.
const MAX_PAUSE: Duration = Duration::from_hours(1);

/// Returns the age at which a kind's keys are deleted, or `None` if they have no maximum age.
pub(in crate::persistence) fn max_age(options: &DurableOptions) -> Option<Duration> {
    let age = options.idempotency_max_age.unwrap_or(IDEMPOTENCY_MAX_AGE);
    (age != Duration::MAX).then_some(age)
}

/// Sweeps a type of durable actor until `system` terminates. Later calls for the type do nothing.
pub(in crate::persistence) fn start(
    system: &ActorSystem,
    kind: &Arc<str>,
    options: &DurableOptions,
) {
    let Some(sweep) = KeySweep::of(system, kind, options) else {
        return;
    };
    if sweep.journal.swept_actors.write().insert(Arc::clone(kind)) {
        let owner = system.clone();
        task::spawn_on(system.runtime(), async move {
            select(pin!(owner.terminated()), Box::pin(sweep.run())).await;
        });
    }
}

/// Where the sweeps of a kind stand. It is the state of an entity, so any host can continue them.
#[derive(Default)]
struct Progress {
    /// The first entity of the next page, or nothing between two sweeps.
    from: Bytes,
    /// When the last page was handled.
    updated: u64,
    /// Since when the kind has been swept without a long gap.
    since: u64,
}

impl Progress {
    fn encode(self) -> Result<Bytes, StoreError> {
        format::encode(&(self.from, self.updated, self.since))
    }

    fn decode(stored: &[u8]) -> Option<Self> {
        let (from, updated, since) = format::decode(stored).ok()?;
        Some(Self {
            from,
            updated,
            since,
        })
    }

    /// Returns when `key` began to age.
    fn start_of(&self, key: &KeyRecord) -> u64 {
        match key.time {
            Some(time) if key.has_max_age => time,
            time => time.unwrap_or(0).max(self.since),
        }
    }
}

/// The sweeps of one kind on this node.
pub(crate) struct KeySweep {
    system: ActorSystem,
    journal: Arc<Journal>,
    kind: Arc<str>,
    max_age: Duration,
    /// The keys that were deleted since the last log line.
    deleted: usize,
}

impl KeySweep {
    /// Returns `None` if the kind's keys have no maximum age.
    pub(crate) fn of(system: &ActorSystem, kind: &str, options: &DurableOptions) -> Option<Self> {
        let max_age = max_age(options)?;
        let journal = Journal::of(system);
        Some(Self {
            system: system.clone(),
            kind: journal.share_kind(kind),
            journal,
            max_age,
            deleted: 0,
        })
    }

    /// Sweeps the kind until the future is dropped.
    pub(crate) async fn run(self) {
        let progress = self.journal.jobs.start("old-keys", &self.kind);
        // A starting node has more urgent work for the store.
        let delay = self.pause().min(EXPIRY_POLL_INTERVAL);
        progress.idle(time::sleep(delay)).await;
        super::run(self, progress).await;
    }

    fn pause(&self) -> Duration {
        (self.interval() / 4).min(MAX_PAUSE)
    }

    fn interval(&self) -> Duration {
        (self.max_age / EXPIRY_SWEEPS).max(MIN_INTERVAL)
    }

    /// Handles the next page if a sweep is due. Returns `true` if this node should go on at once.
    async fn sweep_page(&mut self, job: &JobProgress) -> Result<bool, StoreError> {
        let journal = Arc::clone(&self.journal);
        let connection = journal.connect().await?;
        let store = &*connection.store;

        // The entity that is named after the kind alone belongs to the sweeps of `expire_after`.
        let id = EntityId::new(SWEEP_KIND, format!("{}\0keys", self.kind));
        let row = match bounded(store.read(&id)).await? {
            Some(row) => row,
            None => connection.activations.raise(&id).await?,
        };
        let stored = row.snapshot.state.as_deref().and_then(Progress::decode);
        let now = unix_millis(self.system.wall_time());
        let interval = millis(self.interval());
        let gap = stored.as_ref().map(|it| now.abs_diff(it.updated));
        let mut progress = stored.unwrap_or_default();
        if progress.from.is_empty() && gap.is_some_and(|gap| gap < interval) {
            return Ok(false);
        }
        // In a long gap, a release without a maximum age may have run, so this is a new adoption.
        if gap.is_none_or(|gap| gap > 2 * interval) {
            progress.since = now;
        }

        let page = bounded(store.list(&self.kind, &progress.from, STORE_PAGE)).await?;
        for listed in page.iter().filter(|listed| listed.has_records) {
            let entity = EntityId::new(Arc::clone(&self.kind), listed.key.clone());
            self.sweep_entity(store, &entity, &progress, now).await?;
        }

        job.add(page.len());

        let last = page.get(STORE_PAGE - 1);
        // Appending a zero gives the smallest key after it.
        progress.from = last.map_or_else(Bytes::new, |last| [&*last.key, &[0]].concat().into());
        progress.updated = now;
        let mut write = Write::new(id.clone(), row.epoch, row.sequence);
        write.time = now;
        write.snapshot = Some(Snapshot {
            state: Some(progress.encode()?),
            event: 0,
        });
        // After a conflict, another host has handled the same page, and continues alone.
        let outcome = connection.writes.submit(id, write, 0).await?;
        Ok(matches!(outcome, WriteOutcome::Committed) && last.is_some())
    }

    async fn sweep_entity(
        &mut self,
        store: &dyn IndexedStore,
        entity: &EntityId,
        progress: &Progress,
        now: u64,
    ) -> Result<(), StoreError> {
        let max_age = millis(self.max_age);
        let is_expired = |key: &KeyRecord| now.saturating_sub(progress.start_of(key)) >= max_age;
        match remove_keys(KeyPages::new(store, entity), now, &is_expired).await {
            Ok(count) => self.deleted += count,
            Err(error) if error.is_transient() => return Err(error),
            // One unreadable entity must not hold up the sweep.
            Err(error) => {
                tracing::warn!(
                    kind = %entity.kind,
                    key = %entity.key.escape_ascii(),
                    error = %Sanitized(&error),
                    "failed to delete the old idempotency keys of an entity"
                );
            }
        }
        Ok(())
    }
}

impl Job for KeySweep {
    fn max_retry_delay(&self) -> Duration {
        self.pause()
    }

    async fn step(&mut self, progress: &JobProgress) -> Result<(), StoreError> {
        if !self.sweep_page(progress).await? {
            let count = std::mem::take(&mut self.deleted);
            if count > 0 {
                tracing::info!(kind = %self.kind, count, "deleted idempotency keys that reached their maximum age");
            }
            progress.idle(time::sleep(self.pause())).await;
        }
        Ok(())
    }
}
