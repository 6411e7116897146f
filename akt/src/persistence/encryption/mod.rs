//! Encryption at rest, with a key per entity. Requires the `encryption` feature.
//!
//! Each entity's values are encrypted with its own data key. The data keys are kept in a
//! [`KeyStore`], wrapped by a [`MasterKey`] that is never stored. Rotating the master key rewrites
//! only the key store, and destroying a data key erases its entity, also from backups of the store.

mod cipher;
mod entries;
mod indexed;
mod inspect;
mod key_lookup;
mod key_store;
mod keyring;
#[cfg(any(feature = "sqlite", feature = "postgres"))]
mod rename;
#[cfg(feature = "cluster")]
mod replies;
mod return_address;
mod secondary;
mod store;

use std::collections::HashMap;
use std::fmt;
use std::sync::Arc;

use parking_lot::Mutex;

pub use self::cipher::MasterKey;
#[cfg(any(feature = "sqlite", feature = "postgres"))]
pub(super) use self::cipher::Place;
pub use self::key_store::{KeyStore, MemoryKeyStore, StoredKey};
#[cfg(feature = "postgres")]
pub use super::backends::postgres::keys::PostgresKeyStore;
#[cfg(feature = "sqlite")]
pub use super::backends::sqlite::keys::SqliteKeyStore;
use super::records::format::ENCRYPTION_KIND;
use super::store::{EntityId, KeyId};
use super::{Store, StoreError};
use crate::base::limits::KEY_CACHE;
use crate::base::time::WallClock;
use crate::system::ActorSystemBuilder;

/// The keys that encrypt a store. Pass it to [`ActorSystemBuilder::encryption`] or
/// `NodeBuilder::encryption`.
#[derive(Clone)]
pub struct Encryption {
    master: MasterKey,
    others: Vec<MasterKey>,
    keys: Arc<dyn KeyStore>,
    /// The keys with which entities were recently loaded. A [`Store`] has no way to return them.
    loaded: Arc<Mutex<HashMap<EntityId, KeyId>>>,
}

impl Encryption {
    /// Keeps the data keys in `keys`, wrapped by `master`. All nodes must share the key store.
    pub fn new(master: MasterKey, keys: impl KeyStore) -> Self {
        Self {
            master,
            others: Vec::new(),
            keys: Arc::new(keys),
            loaded: Arc::default(),
        }
    }

    /// Also reads data keys that are wrapped by `master`, as needed during a rotation.
    #[must_use]
    pub fn also_accept(mut self, master: MasterKey) -> Self {
        self.others.push(master);
        self
    }

    /// Returns a store that encrypts the values that it writes to `store`.
    ///
    /// The builders call this. Call it yourself to use a store without an actor system.
    ///
    /// # Errors
    /// Fails with [`Config`](super::StoreErrorKind::Config) if `store` was encrypted with other keys.
    pub async fn wrap(&self, store: Arc<dyn Store>) -> Result<Arc<dyn Store>, StoreError> {
        self.wrap_with_clock(store, Arc::new(WallClock::of_machine()))
            .await
    }

    /// Checks that the key store responds.
    pub(super) async fn probe(&self) -> Result<(), StoreError> {
        let marker = EntityId::new(ENCRYPTION_KIND, Vec::new());
        match self.keys.load(vec![marker]).await {
            // The key store still serves other entities.
            Err(error) if error.as_partial().is_some() => Ok(()),
            result => result.map(drop),
        }
    }

    fn note_loaded(&self, entity: &EntityId, key: &cipher::DataKey) {
        let mut loaded = self.loaded.lock();
        if loaded.len() >= KEY_CACHE {
            loaded.clear();
        }
        loaded.insert(entity.clone(), key.id());
    }

    pub(super) fn take_loaded(&self, entity: &EntityId) -> Option<KeyId> {
        self.loaded.lock().remove(entity)
    }

    pub(super) async fn wrap_with_clock(
        &self,
        store: Arc<dyn Store>,
        clock: Arc<WallClock>,
    ) -> Result<Arc<dyn Store>, StoreError> {
        self.keys.share_connections(&store.profile());
        let store = store::Encrypted::new(store, self.clone(), clock);
        store.check_keys().await.map_err(StoreError::unwritten)?;
        Ok(Arc::new(store))
    }
}

/// Converts an epoch of an encrypted store to that of its inner store.
pub(super) fn inner_epoch(epoch: u64) -> u64 {
    epoch & ((1 << store::EPOCH_BITS) - 1)
}

impl fmt::Debug for Encryption {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Encryption")
            .field("master", &self.master)
            .field("others", &self.others)
            .finish_non_exhaustive()
    }
}

impl ActorSystemBuilder {
    /// Encrypts everything that durable actors and grains write to the store.
    pub fn encryption(self, encryption: Encryption) -> Self {
        self.extension::<Encryption>(encryption)
    }
}
