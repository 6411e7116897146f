//! The [`KeyStore`] trait, and its implementation in memory.

use std::collections::BTreeMap;
use std::ops::Bound::{Excluded, Unbounded};
use std::sync::Arc;

use bytes::Bytes;
use parking_lot::Mutex;

use crate::persistence::store::{EntityId, StoreFuture, StoreProfile};

/// A table of wrapped data keys, one per entity.
///
/// Operations must be linearizable per entity, across all processes that share the table.
pub trait KeyStore: Send + Sync + 'static {
    /// Returns the keys of those `entities` that have one, in any order.
    fn load(&self, entities: Vec<EntityId>) -> StoreFuture<'_, Vec<StoredKey>>;

    /// Durably stores each key, unless its entity has one with the same or a higher revision. The
    /// entities are distinct and sorted.
    ///
    /// A replaced key should be overwritten, because erasure relies on its destruction.
    fn save(&self, keys: Vec<StoredKey>) -> StoreFuture<'_, ()>;

    /// Returns the first `limit` keys whose entity is greater than `after`, in order.
    fn list(&self, after: EntityId, limit: usize) -> StoreFuture<'_, Vec<StoredKey>>;

    /// Uses the connections of `store` from now on, if possible. Not a public API.
    #[doc(hidden)]
    fn share_connections(&self, _store: &StoreProfile) {}
}

/// A row of a [`KeyStore`].
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct StoredKey {
    /// The owner.
    pub entity: EntityId,
    /// Counts the entity's saved keys, from 1. It fits an `i64`.
    pub revision: u64,
    /// The data key, encrypted with a master key.
    pub wrapped: Bytes,
}

/// A key store for tests, which keeps its keys in memory. Clones share them.
#[derive(Debug, Clone, Default)]
pub struct MemoryKeyStore(Arc<Mutex<BTreeMap<EntityId, StoredKey>>>);

impl MemoryKeyStore {
    /// Creates an empty key store.
    #[must_use]
    pub fn new() -> Self {
        Self::default()
    }
}

impl KeyStore for MemoryKeyStore {
    fn load(&self, entities: Vec<EntityId>) -> StoreFuture<'_, Vec<StoredKey>> {
        Box::pin(async move {
            let rows = self.0.lock();
            let found = entities.iter().filter_map(|entity| rows.get(entity));
            Ok(found.cloned().collect())
        })
    }

    fn save(&self, keys: Vec<StoredKey>) -> StoreFuture<'_, ()> {
        Box::pin(async move {
            let mut rows = self.0.lock();
            for key in keys {
                let old = rows.get(&key.entity);
                if old.is_none_or(|old| old.revision < key.revision) {
                    rows.insert(key.entity.clone(), key);
                }
            }
            Ok(())
        })
    }

    fn list(&self, after: EntityId, limit: usize) -> StoreFuture<'_, Vec<StoredKey>> {
        Box::pin(async move {
            let rows = self.0.lock();
            let later = rows.range((Excluded(after), Unbounded));
            Ok(later.take(limit).map(|(_, key)| key.clone()).collect())
        })
    }
}
