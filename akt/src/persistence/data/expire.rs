//! Purges the entities of a kind that were not written for a configured time.
//!
//! A row has no write time, and nodes of earlier releases would not update one. So a sweep notes each
//! entity's sequence and when it first saw it, in a record of an entity of the kind [`KIND`]. That
//! entity's state is the position of the sweep, so any host can continue it.

use std::collections::BTreeMap;
use std::time::Duration;

use bytes::Bytes;
use futures_util::stream::{self, StreamExt, TryStreamExt};

use super::{DataError, StoredEntity, StoredKind, read};
use crate::base::limits::{EXPIRY_POLL_INTERVAL, EXPIRY_SWEEPS};
use crate::base::time;
use crate::persistence::format::{self, SWEEP_KIND as KIND};
use crate::persistence::journal::millis;
use crate::persistence::store::{EntityId, ListedEntity, Record, RecordId, Snapshot, Write};

/// The first byte of a note's name. The entity's key follows.
const NOTE_PREFIX: u8 = b'w';

const MIN_INTERVAL: Duration = Duration::from_millis(100);

/// How many entities are purged at once. Their writes share transactions.
const CONCURRENT_PURGES: usize = 16;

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
    [&[NOTE_PREFIX], key].concat().into()
}

impl StoredKind {
    /// Sweeps the kind until the future is dropped.
    pub(crate) async fn expire(self, lifetime: Duration) {
        let interval = (lifetime / EXPIRY_SWEEPS).max(MIN_INTERVAL);
        loop {
            match self.sweep_page(millis(lifetime), millis(interval)).await {
                Ok(true) => continue,
                Ok(false) => {}
                Err(DataError::Store(error)) if error.is_transient() => {}
                Err(error) => {
                    tracing::warn!(kind = self.types.name(), %error, "failed to expire entities");
                }
            }
            time::sleep((interval / 4).min(EXPIRY_POLL_INTERVAL)).await;
        }
    }

    /// Handles the next page if a sweep is due. Returns `true` if this node should go on at once.
    async fn sweep_page(&self, lifetime: u64, interval: u64) -> Result<bool, DataError> {
        let sweep = StoredEntity {
            kind: self.clone(),
            id: EntityId::new(KIND, self.types.name()),
        };
        let mut row = sweep.row().await?;
        if row.epoch == 0 {
            row = sweep.fence().await?;
        }
        let position = row.snapshot.state.as_deref().map(format::decode);
        let (from, ended): (Bytes, u64) = position.and_then(Result::ok).unwrap_or_default();
        if from.is_empty() && self.now().abs_diff(ended) < interval {
            return Ok(false);
        }
        let page = self.rows(&from).await?;
        let mut write = sweep.empty_write(&row);
        let expired = self.update_notes(page.items, lifetime, &mut write).await?;
        let purges = stream::iter(expired).map(|row| self.expire_entity(row));
        let purges = purges.buffer_unordered(CONCURRENT_PURGES);
        purges.try_collect::<()>().await?;

        let has_more = page.next.is_some();
        let position = (page.next.unwrap_or_default(), self.now());
        write.snapshot = Some(Snapshot {
            state: Some(format::encode(&position)?),
            event: 0,
        });
        // After a conflict, another host has handled the same page, and continues alone.
        Ok(sweep.commit(write).await? && has_more)
    }

    /// Adds the changes of the notes to `write`, and returns the rows that have expired.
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
        let notes = read(self.indexed().await?.find(ids)).await?;
        let notes = notes.into_iter().map(|note| (note.name, note.data));
        let notes: BTreeMap<_, _> = notes.collect();
        // The clock is read after the rows, so no note is older than the write that it describes.
        let now = self.now();
        let mut expired = Vec::new();
        for row in rows {
            let name = note_name(&row.key);
            let stored = notes.get(&name);
            if !row.exists() && !row.has_records {
                write.delete.extend(stored.map(|_| name));
                continue;
            }
            let note = stored.and_then(|stored| Note::decode(stored));
            match note.filter(|note| note.sequence == row.sequence) {
                Some(note) if now.saturating_sub(note.time) >= lifetime => expired.push(row),
                Some(_) => {}
                None => write.put.push(Record {
                    entity: write.entity.clone(),
                    name,
                    data: format::encode(&(row.sequence, now))?,
                    due: None,
                }),
            }
        }
        Ok(expired)
    }

    /// Purges an entity, unless it has been written since it was listed or has a waiting call.
    async fn expire_entity(&self, listed: ListedEntity) -> Result<(), DataError> {
        let entity = self.entity(listed.key);
        let row = entity.row().await?;
        if row.sequence != listed.sequence {
            return Ok(());
        }
        let write = entity.with_purge(entity.empty_write(&row)).await?;
        // A durable send that arrives after this point is not among the names, and is delivered.
        let is_waiting = |name: &Bytes| {
            let prefixes = format::REMINDER_PREFIX..=format::SEND_PREFIX;
            name.first().is_some_and(|first| prefixes.contains(first))
        };
        if write.delete.iter().any(is_waiting)
            || entity.waiting_records().try_next().await?.is_some()
        {
            return Ok(());
        }
        match entity.commit(write).await {
            Ok(false) => {}
            Ok(true) => drop(entity.stop().await),
            Err(error) if error.is_transient() => {
                entity.stop().await;
                return Err(error.into());
            }
            // One unusable key must not hold up the sweep.
            Err(error) => {
                tracing::warn!(entity = entity.path(), %error, "failed to expire an entity")
            }
        }
        Ok(())
    }
}
