//! A fake key store that can be unreachable, and can go back in time.

use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex};

use akt::persistence::encryption::{KeyStore, MemoryKeyStore, StoredKey};
use akt::persistence::store::{EntityId, StoreFuture};
use akt::persistence::{StoreError, StoreErrorKind};
use futures_util::FutureExt;

#[derive(Clone, Default)]
pub struct FakeKeyStore {
    keys: Arc<Mutex<MemoryKeyStore>>,
    is_cut: Arc<AtomicBool>,
}

impl FakeKeyStore {
    /// Returns a store with the same keys, but faults of its own.
    pub fn connection(&self) -> Self {
        Self {
            keys: Arc::clone(&self.keys),
            is_cut: Arc::default(),
        }
    }

    pub fn set_cut(&self, is_cut: bool) {
        self.is_cut.store(is_cut, Ordering::Relaxed);
    }

    pub fn backup(&self) -> MemoryKeyStore {
        let copy = MemoryKeyStore::new();
        let all = self.list(EntityId::new("", Vec::new()), usize::MAX);
        let copied = async { copy.save(all.await?).await };
        copied.now_or_never().unwrap().unwrap();
        copy
    }

    pub fn restore(&self, backup: MemoryKeyStore) {
        *self.keys.lock().unwrap() = backup;
    }

    fn reach(&self) -> Result<MemoryKeyStore, StoreError> {
        if self.is_cut.load(Ordering::Relaxed) {
            return Err(StoreError::new(
                StoreErrorKind::Unavailable,
                "the key store is unreachable",
            ));
        }
        Ok(self.keys.lock().unwrap().clone())
    }
}

impl KeyStore for FakeKeyStore {
    fn load(&self, entities: Vec<EntityId>) -> StoreFuture<'_, Vec<StoredKey>> {
        Box::pin(async move { self.reach()?.load(entities).await })
    }

    fn save(&self, keys: Vec<StoredKey>) -> StoreFuture<'_, ()> {
        Box::pin(async move { self.reach()?.save(keys).await })
    }

    fn list(&self, after: EntityId, limit: usize) -> StoreFuture<'_, Vec<StoredKey>> {
        Box::pin(async move { self.reach()?.list(after, limit).await })
    }
}
