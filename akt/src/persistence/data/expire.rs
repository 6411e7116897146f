//! Purges the entities of a kind that were not written for a configured time.
//!
//! A row has no write time. So a sweep notes each
//! entity's sequence and when it first saw it, in a record of an entity of the kind [`KIND`]. That
//! entity's state is the position of the sweep, so any host can continue it.
//!
//! A row that has been empty for another lifetime is removed. A new row must never count up through the
//! numbers of a paused former owner, so its epoch starts above a *floor*, which is the `last_event` of
//! that entity. A row is removed only if an earlier sweep has raised the floor to its epoch.
//!
//! Only the empty row tells a new subscriber that the grain was deleted, so each load restarts its lifetime.

use std::collections::BTreeMap;
use std::time::Duration;

use bytes::Bytes;
use futures_util::stream::{self, StreamExt, TryStreamExt};

use super::deletion::RETIRED_UNTIL;
use super::{DataError, StoredEntity, StoredKind, read};
use crate::actor::StoreError;
use crate::base::limits::{EXPIRY_POLL_INTERVAL, EXPIRY_SWEEPS};
use crate::base::text::Sanitized;
use crate::base::time;
use crate::persistence::jobs::{self, Job, JobProgress};
use crate::persistence::journal::polling::RowPoll;
use crate::persistence::records::format::{self, ERASED_EPOCH, SWEEP_KIND as KIND};
use crate::persistence::records::key_record::KeyRecord;
use crate::persistence::records::record_kind::RecordKind;
use crate::persistence::records::residence::Residence;
use crate::persistence::store::{
    EntityId, ListedEntity, Record, RecordId, Snapshot, Write, bounded, millis,
};
use crate::persistence::unchanged::Unchanged;

const MIN_INTERVAL: Duration = Duration::from_millis(100);

/// How many entities are purged at once. Their writes share transactions.
const CONCURRENT_PURGES: usize = 16;

/// What the sweeps of a kind delete.
#[derive(Clone, Copy, Default)]
pub(crate) struct Expiry {
    /// `None` if there are no sweeps.
    pub(crate) lifetime: Option<Duration>,
    /// The entities delete their own data.
    pub(crate) only_removes_rows: bool,
    pub(crate) restarts_event_numbers: bool,
}

pub(super) fn is_empty(row: &ListedEntity) -> bool {
    !row.exists() && !row.has_records
}

/// Marks the sequence of a [`Note`] that also counts loads. No row has such a sequence, so no release
/// takes the note for that of a state which was stored later.
const COUNTS_LOADS: u64 = 1 << 63;

/// An entity had this sequence at this time.
#[derive(Clone, Copy)]
struct Note {
    sequence: u64,
    time: u64,
}

impl Note {
    fn decode(stored: &[u8]) -> Option<Self> {
        let (sequence, time) = format::decode(stored).ok()?;
        Some(Self { sequence, time })
    }
}

fn note_name(key: &[u8]) -> Bytes {
    RecordKind::SweepNote.name(&[key])
}

/// The sweeps of one kind on this node.
struct Sweeps {
    kind: StoredKind,
    lifetime: Duration,
    interval: Duration,
    /// How long the next read may wait for others.
    slack: Duration,
    poll: RowPoll,
}

impl Sweeps {
    fn pause(&self) -> Duration {
        (self.interval / 4).min(EXPIRY_POLL_INTERVAL)
    }
}

impl Job for Sweeps {
    fn max_retry_delay(&self) -> Duration {
        self.pause()
    }

    async fn step(&mut self, progress: &JobProgress) -> Result<(), StoreError> {
        let slack = std::mem::take(&mut self.slack);
        let page = self.kind.sweep_page(
            millis(self.lifetime),
            millis(self.interval),
            slack,
            &mut self.poll,
            progress,
        );
        let has_more = page.await.map_err(|error| match error {
            DataError::Store(error) => error,
            error => format::rejected(error),
        })?;
        if !has_more {
            let pause = self.pause();
            self.slack = self.kind.journal.poll_slack().min(pause / 2);
            progress.idle(time::sleep(pause - self.slack)).await;
        }
        Ok(())
    }
}

impl StoredKind {
    /// Sweeps the kind until the future is dropped.
    pub(crate) async fn expire(self, lifetime: Duration) {
        let progress = self.journal.jobs.start("expired-grains", self.types.name());
        let sweeps = Sweeps {
            kind: self,
            lifetime,
            interval: (lifetime / EXPIRY_SWEEPS).max(MIN_INTERVAL),
            slack: Duration::ZERO,
            poll: RowPoll::default(),
        };
        jobs::run(sweeps, progress).await;
    }

    /// Handles the next page if a sweep is due. Returns `true` if this node should go on at once.
    async fn sweep_page(
        &self,
        lifetime: u64,
        interval: u64,
        slack: Duration,
        poll: &mut RowPoll,
        progress: &JobProgress,
    ) -> Result<bool, DataError> {
        let sweep = StoredEntity {
            kind: self.clone(),
            id: EntityId::new(KIND, self.types.name()),
        };
        let mut row = poll.read(&self.journal, slack, &sweep.id).await?;
        if row.epoch == 0 {
            row = sweep.fence().await?;
        }
        let position = row.snapshot.state.as_deref().map(format::decode);
        let (from, ended): (Bytes, u64) = position.and_then(Result::ok).unwrap_or_default();
        if from.is_empty() && self.now().abs_diff(ended) < interval {
            return Ok(false);
        }
        let page = self.rows(&from).await?;
        progress.add(page.items.len());
        let mut write = sweep.empty_write(&row);
        let mut expired = self.update_notes(page.items, lifetime, &mut write).await?;
        let mut removable: Vec<_> = expired.extract_if(.., |row| is_empty(row)).collect();
        removable.retain(|empty| empty.epoch <= row.last_event);
        if removable.iter().any(|row| row.last_event > 0) {
            let RecordId { entity, name } = format::removed_history(self.types.name());
            write.put.push(Record {
                entity,
                name,
                data: Bytes::new(),
                due: None,
            });
        }
        // The notes go first. A row that then remains gets a new one, but no note is left without a row.
        write
            .delete
            .extend(removable.iter().map(|row| note_name(&row.key)));
        let purges = stream::iter(expired).map(|row| self.expire_entity(row));
        let purges = purges.buffer_unordered(CONCURRENT_PURGES);
        purges.try_collect::<()>().await?;

        let has_more = page.next.is_some();
        let position = (page.next.unwrap_or_default(), self.now());
        write.snapshot = Some(Snapshot {
            state: Some(format::encode(&position)?),
            event: write.last_event,
        });
        // After a conflict, another host has handled the same page, and continues alone.
        if !sweep.commit(write).await? {
            return Ok(false);
        }
        if !removable.is_empty() {
            self.remove_rows(removable).await?;
        }
        Ok(has_more)
    }

    async fn remove_rows(&self, rows: Vec<ListedEntity>) -> Result<(), DataError> {
        let entities: Vec<_> = rows
            .iter()
            .map(|row| self.entity(row.key.clone()))
            .collect();
        let markers = entities.iter().map(|entity| RecordId {
            entity: entity.id.clone(),
            name: RETIRED_UNTIL.into(),
        });
        let markers = markers.collect();
        let records = self.store().await?;
        let mut markers = read(records.find(markers)).await?;
        // A marker reads as empty if an erasure destroyed its key, and was then interrupted or undone
        // by a restore. It would never expire.
        let partly_erased: Vec<_> = markers
            .extract_if(.., |marker| marker.data.is_empty())
            .collect();
        markers.retain(|marker| {
            format::decode(&marker.data).is_ok_and(|until: u64| until <= self.now())
        });
        if !markers.is_empty() {
            bounded(records.remove(markers)).await?;
        }
        bounded(self.store().await?.remove_rows(self.types.name(), rows)).await?;
        // The next write of a grain that is still active would conflict.
        let stop = |entity: StoredEntity| async move {
            if !entity.row().await.is_ok_and(|row| row.epoch > 0) {
                entity.stop().await;
            }
        };
        stream::iter(entities)
            .for_each_concurrent(CONCURRENT_PURGES, stop)
            .await;
        // A load completes the erasure, which deletes the marker.
        for marker in partly_erased {
            self.entity(marker.entity.key).fence().await?;
        }
        Ok(())
    }

    /// Adds the changes of the notes and of the floor to `write`, and returns the rows that have expired.
    async fn update_notes(
        &self,
        rows: Vec<ListedEntity>,
        lifetime: u64,
        write: &mut Write,
    ) -> Result<Vec<ListedEntity>, DataError> {
        let ids = rows.iter().map(|row| RecordId {
            entity: write.entity.clone(),
            name: note_name(&row.key),
        });
        let ids = ids.collect();
        let notes = read(self.store().await?.find(ids)).await?;
        let notes = notes.into_iter().map(|note| (note.name, note.data));
        let notes: BTreeMap<_, _> = notes.collect();
        let is_written = |row: &&ListedEntity| {
            let note = notes
                .get(&note_name(&row.key))
                .and_then(|stored| Note::decode(stored));
            row.exists()
                && row.has_records
                && note.is_some_and(|note| note.sequence != row.sequence)
        };
        let written = rows
            .iter()
            .filter(is_written)
            .map(|row| row.key.clone())
            .collect();
        let unchanged = self.unchanged(written).await?;
        // The clock is read after the rows, so no note is older than the write that it describes.
        let now = self.now();
        let expiry = self.types.expiry();
        let mut expired = Vec::new();
        for row in rows {
            let name = note_name(&row.key);
            let stored = notes.get(&name);
            let is_removable = is_empty(&row)
                && row.epoch < ERASED_EPOCH
                && (row.last_event == 0 || expiry.restarts_event_numbers);
            if is_removable {
                write.last_event = write.last_event.max(row.epoch);
            } else if is_empty(&row) || expiry.only_removes_rows {
                write.delete.extend(stored.map(|_| name));
                continue;
            }
            // Sagas have no subscribers, so a client that polls one need not keep its row.
            let sequence = if is_removable && !expiry.only_removes_rows {
                COUNTS_LOADS | row.sequence.wrapping_add(row.epoch)
            } else {
                row.sequence
            };
            let note = stored.and_then(|stored| Note::decode(stored));
            let span = unchanged
                .get(&row.key)
                .filter(|span| span.covers(row.sequence));
            let note = note.filter(|note| {
                note.sequence == sequence || span.is_some_and(|span| span.covers(note.sequence))
            });
            match note {
                Some(note) if now.saturating_sub(note.time) >= lifetime => expired.push(row),
                Some(_) => {}
                None => write.put.push(Record {
                    entity: write.entity.clone(),
                    name,
                    data: format::encode(&(sequence, now))?,
                    due: None,
                }),
            }
        }
        Ok(expired)
    }

    /// Returns the latest writes that did not change these entities, by key.
    async fn unchanged(&self, keys: Vec<Bytes>) -> Result<BTreeMap<Bytes, Unchanged>, DataError> {
        if keys.is_empty() {
            return Ok(BTreeMap::new());
        }
        let ids = keys
            .into_iter()
            .map(|key| Unchanged::id(self.entity(key).id))
            .collect();
        let found = read(self.store().await?.find(ids)).await?;
        let decode = |record: Record| Some((record.entity.key, Unchanged::decode(&record.data)?));
        Ok(found.into_iter().filter_map(decode).collect())
    }

    /// Returns `true` if transactions have written the entity, but it has the listed state at `sequence`.
    async fn is_only_read(&self, listed: &ListedEntity, sequence: u64) -> Result<bool, DataError> {
        if !listed.exists() || !listed.has_records {
            return Ok(false);
        }
        let spans = self.unchanged(vec![listed.key.clone()]).await?;
        Ok(spans
            .values()
            .any(|span| span.covers(listed.sequence) && span.covers(sequence)))
    }

    /// Purges an entity, unless it has been changed since it was listed or has a waiting call.
    async fn expire_entity(&self, listed: ListedEntity) -> Result<(), DataError> {
        let entity = self.entity(listed.key.clone());
        let mut row = entity.row().await?;
        let is_only_read = self.is_only_read(&listed, row.sequence).await?;
        if row.sequence != listed.sequence && !is_only_read {
            return Ok(());
        }
        let mut write = entity.with_purge(entity.empty_write(&row)).await?;
        // A durable send that arrives after this point is not among the names, and is delivered.
        let is_waiting = |name: &Bytes| {
            (RecordKind::Reminder.matches(name) || RecordKind::Send.matches(name))
                && Residence::of_name(name).is_none()
        };
        let calls = entity.waiting_records();
        let mut calls = calls.try_filter(|record| std::future::ready(is_waiting(&record.name)));
        if write.delete.iter().any(is_waiting) || calls.try_next().await?.is_some() {
            return Ok(());
        }
        if is_only_read {
            // Otherwise, frequent transactions would make every attempt conflict.
            row = entity.fence().await?;
            if !self.is_only_read(&listed, row.sequence).await? {
                entity.stop().await;
                return Ok(());
            }
            // Their keys may be seconds old, so they stay where every release finds them. They are
            // retired once the row has not been written for a lifetime.
            write
                .delete
                .retain(|name| !KeyRecord::is_of_transaction(name));
            write = Write {
                delete: write.delete,
                ..entity.with_deletion(entity.empty_write(&row))
            };
            write = entity.with_entry_deletion(write).await?;
        }
        match entity.commit(write).await {
            // If the row is unchanged, its key is newer: an erasure was interrupted, or the store was
            // restored from before it. A load completes the erasure.
            Ok(false) if entity.row().await? == row => drop(entity.fence().await?),
            Ok(false) => {}
            Ok(true) => {
                // Only the commit shows that the grain has expired. Its activation lasts until the stop.
                if let Some(grains) = entity.kind.journal.grains.get() {
                    grains.end_keep_alive_soon(&entity.id).await;
                }
                entity.stop().await;
            }
            Err(error) if error.is_transient() => {
                entity.stop().await;
                return Err(error.into());
            }
            // One unusable key must not hold up the sweep.
            Err(error) => {
                tracing::warn!(entity = entity.path(), error = %Sanitized(&error), "failed to expire an entity")
            }
        }
        Ok(())
    }
}
