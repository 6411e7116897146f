//! Reads and deletes the stored idempotency keys of an entity, without activating it.

use bytes::Bytes;

use crate::base::limits::STORE_PAGE;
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
}

impl<'a> KeyPages<'a> {
    pub(in crate::persistence) fn new(store: &'a dyn IndexedStore, entity: &'a EntityId) -> Self {
        Self {
            store,
            entity,
            after: Some(RecordKind::Key.name(&[])),
        }
    }

    pub(in crate::persistence) async fn next(&mut self) -> Result<Option<Vec<Record>>, StoreError> {
        let Some(after) = self.after.take() else {
            return Ok(None);
        };
        let end = RecordKind::Key.end();
        let page = self.store.scan(self.entity, &after, &end, STORE_PAGE);
        let page = bounded(page).await?;
        self.after = page.get(STORE_PAGE - 1).map(|last| last.name.clone());
        Ok(Some(page))
    }
}

/// Deletes the expired keys of an entity, and returns their number. This needs no fence: if the entity
/// reuses a key meanwhile, its data changes and `remove` spares it.
pub(in crate::persistence) async fn remove_keys(
    store: &dyn IndexedStore,
    entity: &EntityId,
    is_expired: &(dyn Fn(&KeyRecord) -> bool + Sync),
) -> Result<usize, StoreError> {
    let mut removed = 0;
    let mut pages = KeyPages::new(store, entity);
    while let Some(mut page) = pages.next().await? {
        page.retain(|record| KeyRecord::decode(&record.data).is_ok_and(|key| is_expired(&key)));
        if !page.is_empty() {
            removed += page.len();
            bounded(store.remove(page)).await?;
        }
    }
    Ok(removed)
}

/// Returns the number that follows those of an entity's stored keys. That is how many keyed calls it
/// has handled, unless its latest key has reached the maximum age.
pub(in crate::persistence) async fn key_count(
    store: &dyn IndexedStore,
    entity: &EntityId,
) -> Result<u64, StoreError> {
    let latest = latest_key(store, entity).await?;
    Ok(latest.map_or(0, |key| key.number + 1))
}

pub(in crate::persistence) async fn latest_key(
    store: &dyn IndexedStore,
    entity: &EntityId,
) -> Result<Option<KeyRecord>, StoreError> {
    let mut latest = None;
    let mut pages = KeyPages::new(store, entity);
    while let Some(page) = pages.next().await? {
        let keys = page
            .iter()
            .filter_map(|record| KeyRecord::decode(&record.data).ok());
        latest = keys.chain(latest).max_by_key(|key| key.number);
    }
    Ok(latest)
}
