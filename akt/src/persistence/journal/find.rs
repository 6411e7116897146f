//! Looks up an entity's reminders and keys in the store.

use bytes::Bytes;

use super::Journal;
use crate::persistence::StoreError;
#[cfg(feature = "cluster")]
use crate::persistence::records::residence::Residence;
use crate::persistence::records::task::StoredTask;
use crate::persistence::store::{EntityId, Record, RecordId};

impl Journal {
    /// Returns the record in which `entity` has a transaction's idempotency key.
    #[cfg(feature = "saga")]
    pub(crate) async fn find_transaction_key(
        &self,
        entity: EntityId,
        key: &[u8],
    ) -> Result<Option<RecordId>, StoreError> {
        let name = crate::persistence::records::key_record::KeyRecord::name(
            crate::persistence::records::format::TRANSACTION_METHOD,
            key,
        );
        let id = RecordId { entity, name };
        let found = self
            .connect()
            .await?
            .find(id.entity.clone(), vec![id])
            .await?;
        Ok(found.first().map(Record::id))
    }

    /// Reads those of the reminders with these names that exist.
    pub(in crate::persistence) async fn find_reminders(
        &self,
        entity: &EntityId,
        names: &[Bytes],
    ) -> Result<Vec<Record>, StoreError> {
        if names.is_empty() {
            return Ok(Vec::new());
        }
        let id = |name: &Bytes| RecordId {
            entity: entity.clone(),
            name: name.clone(),
        };
        let ids = names.iter().map(id).collect();
        self.connect().await?.find(entity.clone(), ids).await
    }

    /// Returns the residence records that these grains have, with their keys.
    #[cfg(feature = "cluster")]
    pub(crate) async fn find_residences(
        &self,
        kind: &str,
        keys: impl Iterator<Item = &Bytes>,
    ) -> Result<std::collections::BTreeSet<(Bytes, Residence)>, StoreError> {
        let mut ids = Vec::new();
        for key in keys {
            ids.extend(Residence::ALL.map(|residence| RecordId {
                entity: EntityId::new(kind, key.clone()),
                name: residence.name(),
            }));
        }
        let found = match ids.first() {
            Some(first) => {
                self.connect()
                    .await?
                    .find(first.entity.clone(), ids)
                    .await?
            }
            None => Vec::new(),
        };
        // The records of an erased grain are empty.
        let found = found.into_iter().filter(|record| !record.data.is_empty());
        Ok(found
            .filter_map(|record| Some((record.entity.key, Residence::of_name(&record.name)?)))
            .collect())
    }
}

impl StoredTask {
    /// Reads a task from the store. Returns `None` if it has finished, or was canceled or deleted.
    pub(crate) async fn read(
        journal: &Journal,
        entity: &EntityId,
        name: &Bytes,
    ) -> Result<Option<Self>, StoreError> {
        let names = std::slice::from_ref(name);
        let records = journal.find_reminders(entity, names).await?;
        // The record of an erased entity is empty.
        let is_wanted = |record: &Record| record.name == *name && !record.data.is_empty();
        let record = records.into_iter().find(is_wanted);
        record.map_or(Ok(None), |record| Self::from_record(&record))
    }
}
