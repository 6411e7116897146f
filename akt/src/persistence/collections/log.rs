//! [`DurableLog`].

use std::fmt;
use std::marker::PhantomData;
use std::ops::RangeBounds;

use bytes::Bytes;

use super::field::{Collection, describe};
use super::header::KeyType;
use super::raw::RawCollection;
use super::values::{self, encode_key, key_range};
use super::{EntryTypes, header};
use crate::wire::{EntryValue, NamedError, NamedReader, Part, Storable, Wire};

/// A sequence that stores each entry on its own, and reads entries on demand.
///
/// Each entry has a position, counted from 0. Removing an entry leaves a gap, so a position can serve
/// as an ID or a cursor.
///
/// It is declared, committed and read like a [`DurableMap`](super::DurableMap), and fails in the same
/// ways.
///
/// ```
/// # async fn example(posts: &mut akt::persistence::DurableLog<String>) {
/// // In an async handler. `posts` is a field of the type `DurableLog<String>`.
/// let position = posts.push("hello".to_owned());
/// let earlier: Vec<(u64, String)> = posts.range_rev(..position, 50).await;
/// # }
/// ```
pub struct DurableLog<T> {
    raw: RawCollection,
    types: PhantomData<fn() -> T>,
}

impl<T> DurableLog<T> {
    /// Creates an empty log.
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

    /// Returns `true` if the log has no entries.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.len() == 0
    }

    /// Returns the position that the next entry will have.
    #[must_use]
    pub fn next_position(&self) -> u64 {
        self.raw.next_position()
    }

    /// Removes all entries, without reading them. They are deleted from the store in the background,
    /// and their positions are not used again.
    pub fn clear(&mut self) {
        self.raw.clear();
    }

    /// An unused position must not be cached as absent, because a push bypasses the cache.
    fn key(&self, position: u64) -> Option<Bytes> {
        (position < self.next_position()).then(|| encode_key(&position))
    }
}

impl<T: EntryValue> DurableLog<T> {
    /// Appends a value without reading the store, and returns its position.
    ///
    /// If the value cannot be stored, the handler is rolled back when it returns.
    pub fn push(&mut self, value: T) -> u64 {
        self.raw.push(values::encode(value))
    }

    /// Returns a copy of the value at `position`.
    pub async fn get(&self, position: u64) -> Option<T> {
        let key = self.key(position)?;
        values::get(&self.raw, &key).await
    }

    /// Replaces the value at `position`, and returns the previous one. If there is none, the log is
    /// unchanged.
    pub async fn replace(&mut self, position: u64, value: T) -> Option<T> {
        let key = self.key(position)?;
        let old = self.raw.get(&key).await?;
        values::replace(&self.raw, key, Some(old), value).await
    }

    /// Removes the entry at `position`, and returns its value. The others keep their positions.
    pub async fn remove(&mut self, position: u64) -> Option<T> {
        let key = self.key(position)?;
        values::remove(&self.raw, key).await
    }

    /// Returns the first `limit` entries in `positions`, oldest first.
    pub async fn range(&self, positions: impl RangeBounds<u64>, limit: usize) -> Vec<(u64, T)> {
        let keys = key_range(&positions, limit);
        values::range(&self.raw, keys).await
    }

    /// Returns the last `limit` entries in `positions`, newest first.
    pub async fn range_rev(&self, positions: impl RangeBounds<u64>, limit: usize) -> Vec<(u64, T)> {
        let keys = key_range(&positions, limit).reversed();
        values::range(&self.raw, keys).await
    }

    /// Removes the first `limit` entries in `positions` without decoding them, and returns their
    /// number.
    pub async fn remove_range(&mut self, positions: impl RangeBounds<u64>, limit: usize) -> usize {
        let keys = key_range(&positions, limit);
        self.raw.remove_range(keys).await
    }
}

impl<T> Default for DurableLog<T> {
    fn default() -> Self {
        Self::new()
    }
}

impl<T> fmt::Debug for DurableLog<T> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("DurableLog")
            .field("len", &self.len())
            .finish_non_exhaustive()
    }
}

impl<T: EntryValue> FromIterator<T> for DurableLog<T> {
    fn from_iter<I: IntoIterator<Item = T>>(values: I) -> Self {
        let mut log = Self::new();
        for value in values {
            log.push(value);
        }
        log
    }
}

impl<T: EntryValue> Collection for DurableLog<T> {
    fn raw(&self) -> &RawCollection {
        &self.raw
    }

    fn types() -> EntryTypes {
        EntryTypes::of::<u64, T::Stored>(true)
    }
}

#[diagnostic::do_not_recommend]
impl<T: EntryValue> Storable for DurableLog<T> {
    const PART: Part<Self> = Part {
        visit: |schema| describe::<u64, T::Stored>("durable log", schema),
        put: |log, out| header::write(&log.raw, header::LOG, &KeyType::of::<u64>(), out),
        take: |input| {
            header::read(input, header::LOG, &KeyType::of::<u64>(), migrate::<T>)
                .map(Self::from_raw)
        },
        missing: || Some(Self::new()),
    };
}

fn migrate<T: EntryValue>(
    input: &mut NamedReader<'_>,
    raw: &RawCollection,
) -> Result<(), NamedError> {
    for _ in 0..input.open_list()? {
        let value = header::take_element(input, <T::Stored as Wire>::check_named)?;
        raw.push(Ok(value));
    }
    Ok(())
}
