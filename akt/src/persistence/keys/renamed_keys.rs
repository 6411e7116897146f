//! Recognizes the idempotency keys of transactions that ran before a kind was renamed.
//!
//! A kind's name decides the lock order, and so which grain holds a key. It is also part of the hash
//! that identifies a transaction. Stored keys do not list their grains, so a rename marks all of them,
//! and the store. A transaction there then looks for a marked key in its other grains too.

use bytes::Bytes;

use super::retired_key;
use crate::persistence::StoreError;
use crate::persistence::jobs::expiry::task_owner;
use crate::persistence::journal::Journal;
use crate::persistence::records::format;
use crate::persistence::records::key_record::KeyRecord;
use crate::persistence::records::record_kind::RecordKind;
use crate::persistence::store::{EntityId, RecordId, bounded};
use crate::wire::inspect::{Composite, Field};

/// The note on the stored response of a marked key.
pub(in crate::persistence) const NOTE: &str = "akt.renamed";

/// Returns the empty, unencrypted record that marks a store. No kind has the empty name.
pub(in crate::persistence) fn marker() -> RecordId {
    RecordId {
        entity: task_owner(""),
        name: RecordKind::Renamed.name(&[]),
    }
}

pub(crate) fn is_marked(response: &[u8]) -> bool {
    Composite::result(response).field(NOTE).is_some()
}

pub(crate) fn with_mark(response: &[u8]) -> Bytes {
    let value = format::note(&true);
    let note = Field::new(NOTE, &value);
    Composite::result(response).with_notes(&[note]).into()
}

/// Returns the new data of a record, if it is the key of a transaction.
#[cfg(any(feature = "sqlite", feature = "postgres"))]
pub(in crate::persistence) fn mark_record(
    entity: &EntityId,
    name: &[u8],
    data: &[u8],
) -> Option<Bytes> {
    let is_key = if &*entity.kind == format::EXPIRY_KIND {
        RecordKind::RetiredKey.matches(name)
    } else {
        KeyRecord::is_of_transaction(name)
    };
    if !is_key {
        return None;
    }
    let mut key = KeyRecord::decode(data).ok()?;
    key.precedes_rename = true;
    Some(key.encode())
}

/// Returns the kinds that may hold marked keys, which is none in a store without a rename.
pub(crate) async fn kinds(journal: &Journal) -> Result<Vec<String>, StoreError> {
    let store = &journal.connect().await?.unencrypted;

    if bounded(store.find(vec![marker()])).await?.is_empty() {
        return Ok(Vec::new());
    }
    bounded(store.kinds()).await
}

/// Returns `true` if one of `entities` may have stored the key with this record name before a rename.
pub(crate) async fn is_held(
    journal: &Journal,
    entities: Vec<EntityId>,
    name: &Bytes,
) -> Result<bool, StoreError> {
    let mut ids = Vec::new();
    for entity in entities {
        // Another key with the same shared name only makes the check stricter.
        let retired = retired_key::Location::of(&entity, name);
        ids.extend([retired.own, retired.shared]);
        ids.push(RecordId {
            entity,
            name: name.clone(),
        });
    }
    let store = &*journal.connect().await?.store;
    let found = bounded(store.find(ids)).await?;
    // An erased key has lost its mark.
    Ok(found.iter().any(|record| {
        KeyRecord::decode(&record.data)
            .ok()
            .is_none_or(|key| key.precedes_rename)
    }))
}
