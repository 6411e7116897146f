//! What others need when an entity's records are deleted: senders learn that their calls failed, and
//! the keys of transactions stay in force.

use bytes::Bytes;
use futures_util::{StreamExt, TryStreamExt};

use super::expire::is_empty;
use super::{DataError, DataStream, Page, StoredEntity, paged, read};
use crate::actor::StoreError;
use crate::base::limits::IDEMPOTENCY_MAX_AGE;
use crate::base::limits::PURGE_RECORDS;
use crate::persistence::FailedCall;
use crate::persistence::jobs::generations;
use crate::persistence::jobs::key_sweep;
use crate::persistence::keys::retired_key::{self, RetiredKey};
use crate::persistence::records::format::ERASED_EPOCH;
use crate::persistence::records::key_record::KeyRecord;
use crate::persistence::records::record_kind::RecordKind;
use crate::persistence::records::stored_call::StoredCall;
use crate::persistence::records::{format, undelivered};
use crate::persistence::store::{ENTRY_PREFIX, EntityId, PageLimit, Record, RecordRange, Write};

/// The record that says until when the entity has retired keys. It keeps the row from being removed,
/// because an activation without a row does not look for them.
pub(super) const RETIRED_UNTIL: &[u8] = b"\0retired";

impl StoredEntity {
    /// Returns the records that a purge deletes. Names that start with a zero byte belong to akt, which
    /// needs them as it does the row.
    fn purged_records(&self) -> DataStream<Record> {
        // Unlike a scan, this limits the size of the page that reaches the entries.
        self.records_in(RecordRange {
            entity: self.id.clone(),
            start: Bytes::from_static(&[1]),
            end: Bytes::from_static(&[ENTRY_PREFIX + 1]),
            is_reversed: false,
            limit: PageLimit::DEFAULT,
        })
    }

    fn records_in(&self, range: RecordRange) -> DataStream<Record> {
        let kind = self.kind.clone();
        paged(range, move |range: RecordRange| {
            let kind = kind.clone();
            async move {
                let store = kind.store().await?;
                let page = read(store.range(range.clone())).await?;
                Ok(Page {
                    next: range.after(&page),
                    items: page.records,
                })
            }
        })
    }

    /// Makes a write that deletes the state also schedule the deletion of all entries.
    pub(super) async fn with_entry_deletion(&self, mut write: Write) -> Result<Write, DataError> {
        let store = &*self.kind.journal.connect().await?.unencrypted;
        let tasks = generations::deletion_tasks(store, &self.id).await?;
        // A record that is already due cannot be claimed for a while. Expiry repeats this write until
        // the entries are gone, so a short lifetime would postpone such a task forever.
        let due = Some(write.time + 1);
        write
            .put
            .extend(tasks.into_iter().map(|task| Record { due, ..task }));
        Ok(write)
    }

    pub(super) async fn with_purge(&self, write: Write) -> Result<Write, DataError> {
        let mut write = self.with_deletion(write);
        let mut records = self.purged_records().take(PURGE_RECORDS);
        let mut retired = Vec::new();
        let mut has_entries = false;
        while let Some(record) = records.try_next().await? {
            // Entries sort after all other records.
            if RecordKind::Entry.matches(&record.name) {
                has_entries = true;
                break;
            }
            retired.extend(self.retired(&record, write.time));
            write
                .put
                .extend(self.failure_notice(&record, write.time).await?);
            write.delete.push(record.name);
        }
        let retired_until = retired.iter().map(|key| key.due).max();
        write.put.extend(retired_key::records(retired));
        if has_entries || write.delete.len() == PURGE_RECORDS {
            write = self.with_entry_deletion(write).await?;
        }
        if let Some(time) = retired_until {
            write.put.push(Record {
                entity: self.id.clone(),
                name: RETIRED_UNTIL.into(),
                data: format::encode(&time)?,
                due: None,
            });
        }
        Ok(write)
    }

    /// Deletes the waiting sends and retires the keys, while they can still be decrypted.
    #[cfg(feature = "encryption")]
    pub(crate) async fn prepare_erasure(&self) -> Result<(), DataError> {
        let prepare: &super::repair::Prepare<'_> = &|_, mut write| {
            Box::pin(async move {
                let mut records = self.records(1, ENTRY_PREFIX - 1);
                let mut retired = Vec::new();
                while write.delete.len() < PURGE_RECORDS
                    && let Some(record) = records.try_next().await?
                {
                    if let Some(mut key) = self.retired(&record, write.time) {
                        key.data = Bytes::new();
                        retired.push(key);
                    } else if RecordKind::Send.matches(&record.name) {
                        write
                            .put
                            .extend(self.failure_notice(&record, write.time).await?);
                    } else {
                        continue;
                    }
                    write.delete.push(record.name);
                }
                write.put.extend(retired_key::records(retired));
                if write.delete.is_empty() {
                    return Err(DataError::NotFound(self.path()));
                }
                Ok(write)
            })
        };
        loop {
            match self.commit_change(prepare).await {
                Ok(write) if write.delete.len() == PURGE_RECORDS => {}
                Ok(_) | Err(DataError::NotFound(_)) => return Ok(()),
                Err(error) => return Err(error),
            }
        }
    }

    fn retired(&self, record: &Record, now: u64) -> Option<RetiredKey> {
        // The store has no place for a retired key that never expires.
        let max_age = key_sweep::max_age(self.kind.types.options()).unwrap_or(IDEMPOTENCY_MAX_AGE);
        let mut retired = RetiredKey::of(record, now, max_age)?;
        // The retired key is no longer encrypted with this grain's data key.
        if let Ok(KeyRecord {
            reply: Some(response),
            ..
        }) = retired_key::decode(&retired.data)
            && self
                .kind
                .journal
                .grains
                .get()
                .is_some_and(|grains| grains.outlasts_erasure(&response))
        {
            retired.data = Bytes::new();
        }
        Some(retired)
    }

    /// Returns `true` if `other` was erased, and has stored nothing since.
    async fn is_erased(&self, other: &EntityId) -> Result<bool, StoreError> {
        let rows = read(self.kind.store().await?.list(&other.kind, &other.key, 1)).await?;
        Ok(rows
            .iter()
            .any(|row| row.key == other.key && row.epoch >= ERASED_EPOCH && is_empty(row)))
    }

    /// Returns the durable send that tells the sender of a deleted call, if it has asked to be told.
    async fn failure_notice(
        &self,
        deleted: &Record,
        now: u64,
    ) -> Result<Option<Record>, StoreError> {
        let is_send = RecordKind::Send.matches(&deleted.name);
        let Some(Ok(call)) = is_send.then(|| StoredCall::decode(&deleted.data)) else {
            return Ok(None);
        };
        let waiting = self.kind.waiting_call(deleted);
        let failure = FailedCall {
            method: waiting.method.unwrap_or_default().to_owned(),
            arguments: waiting.arguments.unwrap_or_default(),
            ..undelivered::failure(self.path(), now)
        };
        let Some(notice) = undelivered::notice(&deleted.id(), call.reply_to, failure)? else {
            return Ok(None);
        };
        // The call would bring a deleted grain back.
        let is_deleted = notice.entity == self.id || self.is_erased(&notice.entity).await?;
        Ok((!is_deleted).then_some(notice))
    }
}
