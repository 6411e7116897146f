//! The typed operations that maps and logs share.

use std::ops::RangeBounds;

use bytes::Bytes;

use super::raw::{RawCollection, or_cancel};
use super::scan::{Entry, KeyRange};
use crate::actor::{StoreError, StoreErrorKind};
use crate::persistence::OrderedKey;
use crate::persistence::ordered::layout;
use crate::persistence::records::format;
use crate::wire::{EntryValue, UnknownFields, Wire};

const ENTRY: &str = "collection entry";

pub(super) fn encode_key<K: OrderedKey>(key: &K) -> Bytes {
    let mut out = Vec::new();
    key.encode_ordered(&mut out);
    out.into()
}

pub(super) fn decode_key<K: OrderedKey>(mut key: &[u8]) -> Option<K> {
    let decoded = K::decode_ordered(&mut key)?;
    key.is_empty().then_some(decoded)
}

pub(super) fn key_range<K: OrderedKey>(keys: &impl RangeBounds<K>, limit: usize) -> KeyRange {
    let start = keys.start_bound().map(encode_key);
    KeyRange::new(start, keys.end_bound().map(encode_key), limit)
}

pub(super) fn encode<V: EntryValue>(value: V) -> Result<Bytes, StoreError> {
    let value = value.into_stored();
    format::encode_as(ENTRY, &mut |out| Wire::encode_named(&value, None, out))
}

fn decode<V: EntryValue>(stored: &[u8]) -> Result<V, StoreError> {
    format::read(stored, <V::Stored as Wire>::decode_stored)
        .map(V::from_stored)
        .map_err(|failure| failure.of(ENTRY))
}

fn undecodable_key(layout: &str) -> StoreError {
    // As in a value, an unknown variant is most likely that of another release.
    let kind = if layout::has_enum(layout) {
        StoreErrorKind::NewerRelease
    } else {
        StoreErrorKind::Corrupt
    };
    StoreError::new(
        kind,
        "the key of a collection entry does not match its type",
    )
}

fn decode_entry<K: OrderedKey, V: EntryValue>(entry: &Entry) -> Result<(K, V), StoreError> {
    let key = decode_key(&entry.key).ok_or_else(|| undecodable_key(&K::ordered_layout()))?;
    Ok((key, decode(&entry.value)?))
}

/// Returns the fields of an entry that `V` does not know.
fn unknown_fields<V: Wire>(stored: &[u8]) -> Result<Option<Box<UnknownFields>>, StoreError> {
    let unknown = format::read(stored, |it| UnknownFields::read(it, &mut V::check_named));
    let Ok(Some(mut unknown)) = unknown else {
        return Ok(None);
    };
    let known = format::read(stored, V::decode_stored).map_err(|failure| failure.of(ENTRY))?;
    let known = format::encode_record(&known, None)?;
    unknown.locate(format::payload(&known).map_err(format::rejected)?);
    Ok(Some(unknown))
}

/// Adds the `unknown` fields of an entry to the value that replaces it.
fn merge(
    raw: &RawCollection,
    unknown: Option<Box<UnknownFields>>,
    new: Bytes,
) -> Result<Bytes, StoreError> {
    let Some(mut unknown) = unknown else {
        return Ok(new);
    };
    let (merged, dropped) = format::with_unknown_fields(&new, &mut unknown)?;
    raw.note_departed(dropped.departed);
    if dropped.count > 0 {
        tracing::warn!(
            fields = ?dropped.names,
            "dropping fields of a collection entry that this release does not know, because the values that held them changed"
        );
    }
    Ok(merged)
}

pub(super) async fn get<V: EntryValue>(raw: &RawCollection, key: &Bytes) -> Option<V> {
    let stored = raw.get(key).await?;
    Some(or_cancel(decode(&stored)).await)
}

/// Sets the value of a key that has just been read as `old`, and decodes that.
pub(super) async fn replace<V: EntryValue>(
    raw: &RawCollection,
    key: Bytes,
    old: Option<Bytes>,
    value: V,
) -> Option<V> {
    let mut new = encode(value);
    let mut previous = None;
    if let Some(old) = &old {
        previous = Some(or_cancel(decode::<V>(old)).await);
    }
    if let Some(old) = old.or_else(|| raw.removed_value(&key)) {
        new = new.and_then(|new| merge(raw, unknown_fields::<V::Stored>(&old)?, new));
    }
    raw.insert(key, new, previous.is_none());
    previous
}

pub(super) async fn remove<V: EntryValue>(raw: &RawCollection, key: Bytes) -> Option<V> {
    let stored = raw.get(&key).await?;
    let previous = or_cancel(decode(&stored)).await;
    if let Ok(Some(unknown)) = unknown_fields::<V::Stored>(&stored) {
        raw.note_departed(unknown.into_departed());
    }
    raw.remove_value(&key, stored);
    Some(previous)
}

pub(super) async fn range<K: OrderedKey, V: EntryValue>(
    raw: &RawCollection,
    keys: KeyRange,
) -> Vec<(K, V)> {
    let entries = raw.scan(keys).await;
    let decoded: Result<Vec<_>, StoreError> = entries.iter().map(decode_entry::<K, V>).collect();
    or_cancel(decoded).await
}
