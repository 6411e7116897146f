//! Reads and deletes the stored idempotency keys of an entity, without activating it.

use bytes::Bytes;

use super::retry_keys::RetryKeys;
use crate::base::limits::{DURABLE_NAME_BYTES, STORE_PAGE};
use crate::persistence::StoreError;
use crate::persistence::records::key_record::KeyRecord;
use crate::persistence::records::record_kind::RecordKind;
use crate::persistence::store::{EntityId, IndexedStore, Record, bounded};

/// Reads all keys of an entity, a page at a time.
pub(in crate::persistence) struct KeyPages<'a> {
    store: &'a dyn IndexedStore,
    entity: &'a EntityId,
    /// `None` after the last page.
    after: Option<Bytes>,
    end: Bytes,
}

impl<'a> KeyPages<'a> {
    pub(in crate::persistence) fn new(store: &'a dyn IndexedStore, entity: &'a EntityId) -> Self {
        Self {
            store,
            entity,
            after: Some(RecordKind::Key.name(&[])),
            end: Bytes::copy_from_slice(&RecordKind::Key.end()),
        }
    }

    /// Reads the keys whose names continue `prefix` with text.
    fn with_prefix(store: &'a dyn IndexedStore, entity: &'a EntityId, prefix: Bytes) -> Self {
        Self {
            store,
            entity,
            end: [&*prefix, &[u8::MAX]].concat().into(),
            after: Some(prefix),
        }
    }

    pub(in crate::persistence) async fn next(&mut self) -> Result<Option<Vec<Record>>, StoreError> {
        let Some(after) = self.after.take() else {
            return Ok(None);
        };
        let page = self.store.scan(self.entity, &after, &self.end, STORE_PAGE);
        let page = bounded(page).await?;
        self.after = page.get(STORE_PAGE - 1).map(|last| last.name.clone());
        Ok(Some(page))
    }
}

/// Deletes the expired keys of an entity, and returns their number. This needs no fence: if the entity
/// reuses a key meanwhile, its data changes and `remove` spares it.
pub(in crate::persistence) async fn remove_keys(
    mut pages: KeyPages<'_>,
    now: u64,
    is_too_old: &(dyn Fn(&KeyRecord) -> bool + Sync),
) -> Result<usize, StoreError> {
    let is_expired = |record: &Record| {
        let Ok(key) = KeyRecord::decode(&record.data) else {
            return false;
        };
        let retry_keys = KeyRecord::parse_name(&record.name).and_then(|(_, it)| RetryKeys::of(it));
        let has_ended = retry_keys.is_some() && key.time.is_some_and(|end| end <= now);
        has_ended || is_too_old(&key)
    };
    let mut removed = 0;
    while let Some(mut page) = pages.next().await? {
        page.retain(is_expired);
        if !page.is_empty() {
            removed += page.len();
            bounded(pages.store.remove(page)).await?;
        }
    }
    Ok(removed)
}

/// Deletes the expired [keys of retries](super::retry_keys), and reads only one other key of each handler.
pub(in crate::persistence) async fn remove_retry_keys(
    store: &dyn IndexedStore,
    entity: &EntityId,
    now: u64,
) -> Result<(), StoreError> {
    let end = RecordKind::Key.end();
    let mut after = RecordKind::Key.name(&[]);
    while let Some(first) = bounded(store.scan(entity, &after, &end, 1)).await?.pop()
        && let Some((method, _)) = KeyRecord::parse_name(&first.name)
    {
        for keys in RetryKeys::ALL {
            let prefix = KeyRecord::name(method, keys.prefix.as_bytes());
            remove_keys(KeyPages::with_prefix(store, entity, prefix), now, &|_| {
                false
            })
            .await?;
        }
        // This follows every key of the handler, because a key has at most that length.
        after = KeyRecord::name(method, &[u8::MAX; DURABLE_NAME_BYTES + 1]);
    }
    Ok(())
}
