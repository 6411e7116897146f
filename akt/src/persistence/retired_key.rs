//! Keeps the idempotency keys of transactions after the grain that stored them is deleted.
//!
//! A transaction has changed other grains too, so a retry must not run it again. The write that purges
//! or erases a grain therefore moves each such key to an [expiry task](super::expiry), which does
//! nothing when it is due but delete itself. Its data is the key's record, or nothing after an erasure.

use bytes::Bytes;
use xxhash_rust::xxh3::{xxh3_64, xxh3_128_with_seed};

use super::expiry::task_owner;
use super::format::TRANSACTION_METHOD;
use super::journal::millis;
use super::key_record::KeyRecord;
use super::record_kind::RecordKind;
use super::store::{EntityId, Record, RecordId};
use crate::base::limits::RETIRED_KEY_TTL;

/// Returns where the key with this record name is after `entity` is deleted. The hash is part of the
/// stored format.
pub(super) fn id(entity: &EntityId, name: &[u8]) -> RecordId {
    let hash = xxh3_128_with_seed(&entity.key, xxh3_64(name));
    RecordId {
        entity: task_owner(&entity.kind),
        name: RecordKind::RetiredKey.name(&[&hash.to_be_bytes()]),
    }
}

/// Returns what must be kept of a record that is deleted at `now`. Its kind keeps keys for `ttl`
/// milliseconds.
pub(super) fn retire(record: &Record, now: u64, ttl: u64) -> Option<Record> {
    KeyRecord::parse_name(&record.name).filter(|(method, _)| *method == TRANSACTION_METHOD)?;
    let key = KeyRecord::decode(&record.data).ok();
    let retention = key.as_ref().and_then(|key| key.retention);
    let ttl = retention.map_or(ttl, |retention| retention.ttl.max(ttl));
    let RecordId { entity, name } = id(&record.entity, &record.name);
    Some(Record {
        entity,
        name,
        data: key.map_or_else(Bytes::new, |_| record.data.clone()),
        due: Some(now.saturating_add(ttl.max(millis(RETIRED_KEY_TTL)))),
    })
}

pub(super) fn decode(data: &[u8]) -> Result<KeyRecord, String> {
    let key = if data.is_empty() {
        KeyRecord::default()
    } else {
        KeyRecord::decode(data)?
    };
    // The entity counts its keys from 0 again, and this one must stay in its window.
    Ok(KeyRecord {
        number: u64::MAX,
        ..key
    })
}
