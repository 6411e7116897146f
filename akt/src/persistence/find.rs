//! Looks up an entity's reminders and keys in the store.

use bytes::Bytes;

use super::StoreError;
use super::journal::{Journal, bounded};
use super::store::{EntityId, Record, RecordId};
use crate::base::limits::STORE_PAGE;

impl Journal {
    /// Returns the record in which `entity` has a transaction's idempotency key.
    #[cfg(feature = "saga")]
    pub(crate) async fn find_transaction_key(
        &self,
        entity: EntityId,
        key: &[u8],
    ) -> Result<Option<RecordId>, StoreError> {
        let name = super::key_record::KeyRecord::name(super::format::TRANSACTION_METHOD, key);
        let id = RecordId { entity, name };
        let found = self
            .connect()
            .await?
            .find(id.entity.clone(), vec![id])
            .await?;
        Ok(found.first().map(Record::id))
    }

    /// Reads the reminders with these names, which must be sorted. It may return other records too.
    pub(super) async fn find_reminders(
        &self,
        entity: &EntityId,
        names: &[Bytes],
    ) -> Result<Vec<Record>, StoreError> {
        let Some(last) = names.last() else {
            return Ok(Vec::new());
        };
        let connection = self.connect().await?;
        if connection.store.indexed().is_some() {
            let id = |name: &Bytes| RecordId {
                entity: entity.clone(),
                name: name.clone(),
            };
            let ids = names.iter().map(id).collect();
            return connection.find(entity.clone(), ids).await;
        }
        let mut limit = STORE_PAGE;
        loop {
            let always = i64::MAX.cast_unsigned();
            let found = bounded(connection.store.due(entity, always, limit)).await?;
            if found.get(limit - 1).is_none_or(|end| end.name >= *last) {
                return Ok(found);
            }
            limit *= 2;
        }
    }
}
