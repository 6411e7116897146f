//! The stored format: collections, IDs, fields and indexes.
//!
//! All that a commit writes is in [`DATA`], which is sharded by ranges of `_id`. An ID starts with
//! the slice, so an entity's documents and its slice's counter share a shard. Separate collections
//! would be balanced independently.
//!
//! MongoDB orders binary values by length first, so IDs, `key`, `name` and `value` are hexadecimal
//! strings. `kind` and `index` are plain strings. Numbers are 64-bit integers, and other values are
//! binary. A field marked `?` is absent or null if it has no value; `due`, `wake` and `value` are
//! never null, because partial indexes test for their presence.
//!
//! `K` stands for `{slice}.{kind}`, and `E` for `K.{key}.`:
//!
//! | `type` | `_id` | Other fields |
//! |---|---|---|
//! | `entity` | `Ea` | `kind`, `key`, `epoch`, `sequence`, `last_event`, `state_event`, `state?`, `summary?`, `deleted_to?` |
//! | `deletion` | `Ed{to}` | `kind`, `key`, `after`, `to` |
//! | `event` | `Ee{number}` | `kind`, `key`, `number`, `slice`, `position`, `time`, `is_expired`, `data` |
//! | `value` | `Ei{index}` | `kind`, `key`, `index`, `sequence`, `value?` |
//! | `record` | `Er{name}` | `kind`, `key`, `name`, `data`, `due?`, `wake?`, `inserted`, `ordinal` |
//! | `head` | `K-h` | `kind`, `slice`, `position` |
//! | `catalog` | `K-c` | `states`, which maps each hexadecimal index name of the kind to its state |
//! | `index` | `K-x{index}`, in slice 0 | `kind`, `index`, `state`, `is_ready`, `build`, `cursor`, `writes?` |
//! | None | `{slice}-g{number}`, `{slice}-u{number}` | `writes?`, `marks?`. These exist to cause write conflicts |
//!
//! The other collections are small, and are not sharded:
//!
//! | Collection | `_id` | Other fields |
//! |---|---|---|
//! | [`META`] | [`META_ID`] | `version`, `id`, `is_sharded`, `host_removals?` during a [migration](crate::migrate), and `is_importing?`, which makes `connect` fail |
//! | [`PROJECTIONS`] | The name | `kind`, `version`, `data`, `offsets` with one number for each slice, and `start?`, an object ID that changes with each rewind |

use akt::persistence::StoreError;
use akt::persistence::store::{Activation, EntityId, Event, IndexId, Record, Snapshot};
use bytes::Bytes;
use mongodb::IndexModel;
use mongodb::bson::spec::BinarySubtype;
use mongodb::bson::{Binary, Bson, Document, Timestamp, doc};
use mongodb::options::IndexOptions;

use crate::error::corrupt;

/// The version of this layout. A store with a higher one is refused.
pub(crate) const VERSION: u64 = 2;

pub(crate) const DATA: &str = "akt_data";
pub(crate) const META: &str = "akt_meta";
pub(crate) const PROJECTIONS: &str = "akt_projections";
pub(crate) const META_ID: &str = "store";

// The values of `type`.
pub(crate) const ENTITY: &str = "entity";
pub(crate) const DELETION: &str = "deletion";
pub(crate) const EVENT: &str = "event";
pub(crate) const VALUE: &str = "value";
pub(crate) const RECORD: &str = "record";
pub(crate) const HEAD: &str = "head";
pub(crate) const CATALOG: &str = "catalog";
pub(crate) const INDEX: &str = "index";

// The names of the indexes of `DATA`.
pub(crate) const BY_ID: &str = "_id_";
pub(crate) const BY_KEY: &str = "entities";
pub(crate) const BY_POSITION: &str = "positions";
pub(crate) const BY_EXPIRED: &str = "expired";
pub(crate) const BY_DELETION: &str = "deletions";
pub(crate) const BY_DUE: &str = "due";
pub(crate) const BY_NAME: &str = "scheduled";
pub(crate) const BY_WAKE: &str = "wake";
pub(crate) const BY_VALUE: &str = "values";

/// Returns the indexes of [`DATA`]. Each is partial, so a query must imply its filter.
pub(crate) fn indexes() -> Vec<IndexModel> {
    let index = |name: &str, fields: &[&str], filter: Document| {
        let mut options = IndexOptions::default();
        options.name = Some(name.to_owned());
        options.partial_filter_expression = Some(filter);
        let keys: Document = fields
            .iter()
            .map(|field| ((*field).to_owned(), Bson::Int32(1)))
            .collect();
        IndexModel::builder().keys(keys).options(options).build()
    };
    let has_due = doc! { "due": { "$exists": true } };
    vec![
        index(BY_KEY, &["kind", "key"], doc! { "type": ENTITY }),
        index(BY_DELETION, &["type"], doc! { "type": DELETION }),
        index(
            BY_POSITION,
            &["slice", "kind", "position"],
            doc! { "type": EVENT },
        ),
        index(
            BY_EXPIRED,
            &["kind", "slice", "position"],
            doc! { "is_expired": true },
        ),
        index(
            BY_DUE,
            &["kind", "key", "due", "inserted", "ordinal"],
            has_due.clone(),
        ),
        index(BY_NAME, &["kind", "key", "name"], has_due),
        index(
            BY_WAKE,
            &["kind", "wake", "_id"],
            doc! { "wake": { "$exists": true } },
        ),
        index(
            BY_VALUE,
            &["kind", "index", "value", "key"],
            doc! { "type": VALUE },
        ),
    ]
}

/// Converts a number for storage, saturating.
pub(crate) fn int(number: impl TryInto<i64>) -> i64 {
    number.try_into().unwrap_or(i64::MAX)
}

pub(crate) fn binary(bytes: &[u8]) -> Bson {
    Bson::Binary(Binary {
        subtype: BinarySubtype::Generic,
        bytes: bytes.to_vec(),
    })
}

/// Returns a condition for the IDs that start with `prefix`.
pub(crate) fn starts_with(prefix: &str) -> Document {
    doc! { "$gte": prefix, "$lt": format!("{prefix}~") }
}

pub(crate) fn slice_prefix(slice: u16) -> String {
    format!("{slice:02x}")
}

fn kind_prefix(kind: &str, slice: u16) -> String {
    format!("{slice:02x}.{}", hex::encode(kind.as_bytes()))
}

/// Returns the prefix of the documents of all entities of `kind` in `slice`.
pub(crate) fn entities_prefix(kind: &str, slice: u16) -> String {
    kind_prefix(kind, slice) + "."
}

/// Returns the prefix of all documents of `entity`.
pub(crate) fn entity_prefix(entity: &EntityId) -> String {
    format!(
        "{}{}.",
        entities_prefix(&entity.kind, entity.slice()),
        hex::encode(&entity.key)
    )
}

pub(crate) fn entity_id(entity: &EntityId) -> String {
    entity_prefix(entity) + "a"
}

pub(crate) fn deletion_id(entity: &EntityId, to: u64) -> String {
    format!("{}d{to:016x}", entity_prefix(entity))
}

pub(crate) fn event_id(entity: &EntityId, number: u64) -> String {
    format!("{}e{number:016x}", entity_prefix(entity))
}

/// With an empty name, this is the prefix of all index values of `entity`.
pub(crate) fn value_id(entity: &EntityId, index: &str) -> String {
    format!(
        "{}i{}",
        entity_prefix(entity),
        hex::encode(index.as_bytes())
    )
}

/// With an empty name, this is the prefix of all records of `entity`, unless they are
/// [spread](EntityId::record_slice) over the slices.
pub(crate) fn record_id(entity: &EntityId, name: &[u8]) -> String {
    let prefix = entities_prefix(&entity.kind, entity.record_slice(name));
    format!(
        "{prefix}{}.r{}",
        hex::encode(&entity.key),
        hex::encode(name)
    )
}

pub(crate) fn head_id(kind: &str, slice: u16) -> String {
    kind_prefix(kind, slice) + "-h"
}

pub(crate) fn catalog_id(kind: &str, slice: u16) -> String {
    kind_prefix(kind, slice) + "-c"
}

pub(crate) fn index_id(index: &IndexId) -> String {
    format!(
        "{}-x{}",
        kind_prefix(&index.kind, 0),
        hex::encode(index.name.as_bytes())
    )
}

pub(crate) fn guard_id(slice: u16, number: u64) -> String {
    format!("{slice:02x}-g{number:x}")
}

/// Returns the document that all claims of a unique value write. Values share 2^18 of them, so none
/// has to be deleted.
pub(crate) fn unique_lock_id(value: &[u8]) -> String {
    let hash = xxhash_rust::xxh3::xxh3_64(value);
    format!("{:02x}-u{:x}", hash & 0x3F, hash >> 52)
}

/// Orders records by insertion, without a shared counter.
#[derive(Clone, Copy)]
pub(crate) struct Insertion {
    /// The cluster time of the transaction. It must not be zero, which the server would replace.
    pub(crate) time: Timestamp,
    /// Orders the records that have the same time.
    pub(crate) ordinal: u64,
}

/// Ignores `row.records`.
pub(crate) fn entity_document(
    entity: &EntityId,
    row: &Activation,
    summary: Option<&[u8]>,
) -> Document {
    doc! {
        "_id": entity_id(entity),
        "type": ENTITY,
        "kind": &*entity.kind,
        "key": hex::encode(&entity.key),
        "epoch": int(row.epoch),
        "sequence": int(row.sequence),
        "last_event": int(row.last_event),
        "state_event": int(row.snapshot.event),
        "state": row.snapshot.state.as_deref().map(binary),
        "summary": summary.map(binary),
    }
}

pub(crate) fn deletion_document(entity: &EntityId, after: u64, to: u64) -> Document {
    doc! {
        "_id": deletion_id(entity, to),
        "type": DELETION,
        "kind": &*entity.kind,
        "key": hex::encode(&entity.key),
        "after": int(after),
        "to": int(to),
    }
}

pub(crate) fn event_document(event: &Event, is_expired: bool) -> Document {
    doc! {
        "_id": event_id(&event.entity, event.number),
        "type": EVENT,
        "kind": &*event.entity.kind,
        "key": hex::encode(&event.entity.key),
        "number": int(event.number),
        "slice": int(event.entity.slice()),
        "position": int(event.position),
        "time": int(event.time),
        "is_expired": is_expired,
        "data": binary(&event.data),
    }
}

pub(crate) fn record_document(
    record: &Record,
    wake: Option<u64>,
    insertion: Insertion,
) -> Document {
    let mut document = doc! {
        "_id": record_id(&record.entity, &record.name),
        "type": RECORD,
        "kind": &*record.entity.kind,
        "key": hex::encode(&record.entity.key),
        "name": hex::encode(&record.name),
        "inserted": insertion.time,
        "ordinal": int(insertion.ordinal),
        "data": binary(&record.data),
    };
    if let Some(due) = record.due {
        document.insert("due", int(due));
    }
    if let Some(wake) = wake {
        document.insert("wake", int(wake));
    }
    document
}

pub(crate) fn head_document(kind: &str, slice: u16, position: u64) -> Document {
    doc! {
        "_id": head_id(kind, slice),
        "type": HEAD,
        "kind": kind,
        "slice": int(slice),
        "position": int(position),
    }
}

pub(crate) fn value_document(
    entity: &EntityId,
    index: &str,
    sequence: u64,
    value: Option<&[u8]>,
) -> Document {
    let mut document = doc! {
        "_id": value_id(entity, index),
        "type": VALUE,
        "kind": &*entity.kind,
        "key": hex::encode(&entity.key),
        "index": index,
        "sequence": int(sequence),
    };
    if let Some(value) = value {
        document.insert("value", hex::encode(value));
    }
    document
}

pub(crate) fn optional_number(document: &Document, field: &str) -> Result<Option<u64>, StoreError> {
    match document.get(field) {
        None | Some(Bson::Null) => Ok(None),
        Some(Bson::Int64(number)) => Ok(Some(number.cast_unsigned())),
        Some(Bson::Int32(number)) => Ok(Some(i64::from(*number).cast_unsigned())),
        Some(_) => Err(corrupt(field)),
    }
}

pub(crate) fn number(document: &Document, field: &str) -> Result<u64, StoreError> {
    optional_number(document, field)?.ok_or_else(|| corrupt(field))
}

pub(crate) fn optional_bytes(
    document: &Document,
    field: &str,
) -> Result<Option<Bytes>, StoreError> {
    match document.get(field) {
        None | Some(Bson::Null) => Ok(None),
        Some(Bson::Binary(value)) => Ok(Some(Bytes::copy_from_slice(&value.bytes))),
        Some(_) => Err(corrupt(field)),
    }
}

pub(crate) fn bytes(document: &Document, field: &str) -> Result<Bytes, StoreError> {
    optional_bytes(document, field)?.ok_or_else(|| corrupt(field))
}

pub(crate) fn text<'a>(document: &'a Document, field: &str) -> Result<&'a str, StoreError> {
    document.get_str(field).map_err(|_| corrupt(field))
}

/// Decodes a hexadecimal field.
pub(crate) fn hex_bytes(document: &Document, field: &str) -> Result<Bytes, StoreError> {
    let bytes = hex::decode(text(document, field)?);
    bytes.map(Bytes::from).map_err(|_| corrupt(field))
}

/// An absent flag is `false`.
pub(crate) fn flag(document: &Document, field: &str) -> bool {
    document.get_bool(field).unwrap_or(false)
}

/// Returns the entity that a document belongs to.
pub(crate) fn entity(document: &Document) -> Result<EntityId, StoreError> {
    Ok(EntityId::new(
        text(document, "kind")?,
        hex_bytes(document, "key")?,
    ))
}

/// Decodes an entity, without records.
pub(crate) fn activation(document: &Document) -> Result<Activation, StoreError> {
    Ok(Activation {
        epoch: number(document, "epoch")?,
        sequence: number(document, "sequence")?,
        snapshot: Snapshot {
            state: optional_bytes(document, "state")?,
            event: number(document, "state_event")?,
        },
        last_event: number(document, "last_event")?,
        records: Vec::new(),
    })
}

pub(crate) fn event(document: &Document) -> Result<Event, StoreError> {
    Ok(Event {
        entity: entity(document)?,
        number: number(document, "number")?,
        position: number(document, "position")?,
        time: number(document, "time")?,
        data: bytes(document, "data")?,
    })
}

pub(crate) fn record_name(document: &Document) -> Result<Bytes, StoreError> {
    hex_bytes(document, "name")
}

pub(crate) fn record(document: &Document) -> Result<Record, StoreError> {
    Ok(Record {
        entity: entity(document)?,
        name: record_name(document)?,
        data: bytes(document, "data")?,
        due: optional_number(document, "due")?,
    })
}

#[cfg(test)]
mod tests {
    use super::{EntityId, record_id};

    #[test]
    fn ids_keep_the_order_of_names() {
        let entity = EntityId::new("kind", "key");
        let names: [&[u8]; 6] = [b"", b"\0", b"a", b"a\0", b"b", b"\xff"];
        assert!(names.map(|name| record_id(&entity, name)).is_sorted());
    }
}
