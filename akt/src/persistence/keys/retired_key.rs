//! Keeps the idempotency keys of transactions after the grain that stored them is deleted.
//!
//! A transaction has changed other grains too, so a retry must not run it again. The write that purges
//! or erases a grain therefore moves each such key to [expiry tasks](crate::persistence::jobs::expiry), which do
//! nothing when they are due but delete themselves. Their data is the key's record, or nothing after
//! an erasure.
//!
//! akt 0.1.3 stored a key under a hash that two keys can share, its *shared name*. A key is now stored
//! under its *own name*, which adds an [`Identity`], and 0.1.4 and 0.1.5 stored it under both. So the
//! shared name counts only if no own name extends it.

use std::collections::HashMap;
use std::time::Duration;

use bytes::Bytes;
use xxhash_rust::xxh3::{xxh3_64, xxh3_128_with_seed};

use crate::base::identity::Identity;
use crate::base::limits::RETIRED_KEY_TTL;
use crate::persistence::StoreError;
use crate::persistence::jobs::expiry::task_owner;
use crate::persistence::records::format::TRANSACTION_METHOD;
use crate::persistence::records::key_record::KeyRecord;
use crate::persistence::records::record_kind::RecordKind;
use crate::persistence::store::{EntityId, IndexedStore, Record, RecordId, bounded, millis};

/// Where a key is after its entity is deleted. The hashes are part of the stored format.
pub(in crate::persistence) struct Location {
    pub(in crate::persistence) shared: RecordId,
    pub(in crate::persistence) own: RecordId,
}

impl Location {
    /// `name` is that of the key's record in `entity`.
    pub(in crate::persistence) fn of(entity: &EntityId, name: &[u8]) -> Self {
        let hash = xxh3_128_with_seed(&entity.key, xxh3_64(name)).to_be_bytes();
        let Identity(identity) = Identity::of(&[&entity.key, name]);
        let id = |parts: &[&[u8]]| RecordId {
            entity: task_owner(&entity.kind),
            name: RecordKind::RetiredKey.name(parts),
        };
        Self {
            shared: id(&[&hash]),
            own: id(&[&hash, &identity.to_be_bytes()]),
        }
    }

    /// Returns the key's data, given that of the records that exist, by name.
    pub(in crate::persistence) async fn select(
        &self,
        store: &dyn IndexedStore,
        found: &HashMap<Bytes, Bytes>,
    ) -> Result<Option<Bytes>, StoreError> {
        if let Some(data) = found.get(&self.own.name) {
            return Ok(Some(data.clone()));
        }
        let Some(data) = found.get(&self.shared.name) else {
            return Ok(None);
        };
        // One byte longer than any own name.
        let end = [&self.shared.name[..], &[0xFF; size_of::<Identity>() + 1]].concat();
        let extensions = store.scan(&self.shared.entity, &self.shared.name, &end, 1);
        let extensions = bounded(extensions).await?;
        // The key itself may have been retired since `found` was read.
        let is_of_another = |record: &Record| record.name != self.own.name;
        Ok((!extensions.iter().any(is_of_another)).then(|| data.clone()))
    }
}

/// What must be kept of a key whose record is deleted.
pub(in crate::persistence) struct RetiredKey {
    id: RecordId,
    pub(in crate::persistence) data: Bytes,
    pub(in crate::persistence) due: u64,
}

impl RetiredKey {
    /// Returns `None` unless `record` is the key of a transaction. It is deleted at `now`, and its
    /// kind keeps keys for `max_age`.
    pub(in crate::persistence) fn of(record: &Record, now: u64, max_age: Duration) -> Option<Self> {
        KeyRecord::parse_name(&record.name).filter(|(method, _)| *method == TRANSACTION_METHOD)?;
        let key = KeyRecord::decode(&record.data).ok();
        Some(Self {
            id: Location::of(&record.entity, &record.name).own,
            data: key.map_or_else(Bytes::new, |_| record.data.clone()),
            due: now.saturating_add(millis(max_age.max(RETIRED_KEY_TTL))),
        })
    }
}

/// Returns the records that keep `keys`.
pub(in crate::persistence) fn records(keys: Vec<RetiredKey>) -> impl Iterator<Item = Record> {
    keys.into_iter().map(|key| Record {
        entity: key.id.entity,
        name: key.id.name,
        data: key.data,
        due: Some(key.due),
    })
}

pub(in crate::persistence) fn decode(data: &[u8]) -> Result<KeyRecord, String> {
    if data.is_empty() {
        return Ok(KeyRecord::default());
    }
    KeyRecord::decode(data)
}
