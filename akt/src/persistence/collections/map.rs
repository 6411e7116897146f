//! [`DurableMap`].

use std::fmt;
use std::marker::PhantomData;
use std::ops::RangeBounds;

use bytes::Bytes;

use super::field::{Collection, describe};
use super::header::KeyType;
use super::raw::RawCollection;
use super::values::{self, encode_key, key_range};
use super::{CollectionProbe, EntryTypes, header};
use crate::persistence::{OrderedBorrow, OrderedKey};
use crate::wire::{EntryValue, NamedError, NamedReader, Part, Schema, Storable, Wire};

/// An ordered map that stores each entry on its own, and reads entries on demand.
///
/// It must be a stored field of a `durable` grain or actor that has neither `events` nor `changes`.
/// Its changes are committed with the handler that makes them, and reads see them at once.
///
/// If an entry cannot be read, the handler does not resume. Its changes are rolled back, and its
/// caller gets [`AskError::Store`](crate::actor::AskError::Store).
///
/// `mem::take` and `mem::swap` move a collection between fields without copying. A collection that is in no stored
/// field when the handler returns is deleted, and reading or storing it later fails with `Rejected`. `remove_range`
/// can delete undecodable entries. A range is read from the store unless the whole collection is cached.
///
/// ```
/// # async fn example(stock: &mut akt::persistence::DurableMap<String, u32>) {
/// // In an async handler. `stock` is a field of the type `DurableMap<String, u32>`.
/// let count = stock.get("tea").await.unwrap_or(0);
/// stock.insert("tea".to_owned(), count + 1).await;
/// let first_page: Vec<(String, u32)> = stock.range(.., 50).await;
/// # }
/// ```
///
/// # Cancel safety
///
/// A method whose future is dropped before it completes has changed nothing.
///
/// # Panics
///
/// Reading stored entries panics outside the handlers and hooks of the map's actor.
pub struct DurableMap<K, V> {
    raw: RawCollection,
    types: PhantomData<fn(K) -> V>,
}

impl<K, V> DurableMap<K, V> {
    /// Creates an empty map.
    #[must_use]
    pub fn new() -> Self {
        Self::from_raw(RawCollection::default())
    }

    fn from_raw(raw: RawCollection) -> Self {
        let types = PhantomData;
        Self { raw, types }
    }

    /// Returns the number of entries, without reading the store.
    #[must_use]
    pub fn len(&self) -> u64 {
        self.raw.len()
    }

    /// Returns `true` if the map has no entries.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.len() == 0
    }

    /// Removes all entries, without reading them. They are deleted from the store in the background.
    pub fn clear(&mut self) {
        self.raw.clear();
    }
}

fn encode_borrowed<K: OrderedBorrow<Q>, Q: ?Sized>(key: &Q) -> Bytes {
    let mut out = Vec::new();
    K::encode_borrowed(key, &mut out);
    out.into()
}

impl<K: OrderedKey, V: EntryValue> DurableMap<K, V> {
    /// Returns a copy of the value of `key`. To change the value, [`insert`](Self::insert) it again.
    pub async fn get<Q: ?Sized>(&self, key: &Q) -> Option<V>
    where
        K: OrderedBorrow<Q>,
    {
        values::get(&self.raw, &encode_borrowed::<K, Q>(key)).await
    }

    /// Returns `true` if `key` has a value.
    pub async fn contains_key<Q: ?Sized>(&self, key: &Q) -> bool
    where
        K: OrderedBorrow<Q>,
    {
        let key = encode_borrowed::<K, Q>(key);
        self.raw.get(&key).await.is_some()
    }

    /// Sets the value of `key`, and returns the previous one.
    ///
    /// If the key or the value cannot be stored, the handler is rolled back when it returns.
    pub async fn insert(&mut self, key: K, value: V) -> Option<V> {
        let key = encode_key(&key);
        let old = self.raw.get(&key).await;
        values::replace(&self.raw, key, old, value).await
    }

    /// Removes the entry of `key`, and returns its value.
    pub async fn remove<Q: ?Sized>(&mut self, key: &Q) -> Option<V>
    where
        K: OrderedBorrow<Q>,
    {
        values::remove(&self.raw, encode_borrowed::<K, Q>(key)).await
    }

    /// Returns the first `limit` entries in `keys`, in ascending order.
    pub async fn range(&self, keys: impl RangeBounds<K>, limit: usize) -> Vec<(K, V)> {
        let keys = key_range(&keys, limit);
        values::range(&self.raw, keys).await
    }

    /// Returns the last `limit` entries in `keys`, in descending order.
    pub async fn range_rev(&self, keys: impl RangeBounds<K>, limit: usize) -> Vec<(K, V)> {
        let keys = key_range(&keys, limit).reversed();
        values::range(&self.raw, keys).await
    }

    /// Removes the first `limit` entries in `keys` without decoding them, and returns their number.
    pub async fn remove_range(&mut self, keys: impl RangeBounds<K>, limit: usize) -> usize {
        let keys = key_range(&keys, limit);
        self.raw.remove_range(keys).await
    }
}

impl<K, V> Default for DurableMap<K, V> {
    fn default() -> Self {
        Self::new()
    }
}

impl<K, V> fmt::Debug for DurableMap<K, V> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("DurableMap")
            .field("len", &self.len())
            .finish_non_exhaustive()
    }
}

impl<K: OrderedKey, V: EntryValue> FromIterator<(K, V)> for DurableMap<K, V> {
    fn from_iter<I: IntoIterator<Item = (K, V)>>(entries: I) -> Self {
        let raw = RawCollection::default();
        for (key, value) in entries {
            raw.insert_unread(encode_key(&key), values::encode(value));
        }
        Self::from_raw(raw)
    }
}

impl<K: OrderedKey + fmt::Debug, V: EntryValue> Collection for DurableMap<K, V> {
    fn raw(&self) -> &RawCollection {
        &self.raw
    }

    fn types() -> EntryTypes {
        EntryTypes::of::<K, V::Stored>(false)
    }
}

// The bounds must imply those of `Collection`, or else a field's entries would not be written.
#[diagnostic::do_not_recommend]
impl<K: OrderedKey + fmt::Debug, V: EntryValue> Storable for DurableMap<K, V> {
    const PART: Part<Self> = Part {
        visit: |schema| {
            describe::<K, V::Stored>("durable map", schema);
            schema.note_key_layout(K::ordered_layout());
        },
        put: |map, out| header::write(&map.raw, header::MAP, &KeyType::of::<K>(), out),
        take: |input| {
            header::read(input, header::MAP, &KeyType::of::<K>(), refuse_plain).map(Self::from_raw)
        },
        missing: || Some(Self::new()),
    };
}

impl<K: OrderedKey + Schema, V: EntryValue> CollectionProbe<DurableMap<K, V>> {
    /// Also reads a plain map, whose keys are in the named encoding.
    #[must_use]
    pub fn with_migration(mut part: Part<DurableMap<K, V>>) -> Part<DurableMap<K, V>> {
        part.take = |input| {
            header::read(input, header::MAP, &KeyType::of::<K>(), migrate::<K, V>)
                .map(DurableMap::from_raw)
        };
        part
    }
}

fn refuse_plain(_: &mut NamedReader<'_>, _: &RawCollection) -> Result<(), NamedError> {
    Err(NamedError::new(
        "expected a `DurableMap`; convert a plain map with this key type in `from(…)`",
    ))
}

fn migrate<K: OrderedKey + Schema, V: EntryValue>(
    input: &mut NamedReader<'_>,
    raw: &RawCollection,
) -> Result<(), NamedError> {
    for _ in 0..input.open_map()? {
        let key = encode_key(&input.value::<K>()?);
        let value = header::take_element(input, <V::Stored as Wire>::check_named)?;
        raw.insert_unread(key, Ok(value));
    }
    Ok(())
}
