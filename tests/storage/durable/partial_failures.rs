//! An error that names some entities of a batch fails only those.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use akt::persistence::StoreError;
use akt::persistence::encryption::{Encryption, KeyStore, MasterKey, MemoryKeyStore, StoredKey};
use akt::persistence::store::{EntityId, StoreFuture};

use crate::durable::fixtures::*;

/// While it is down, it lacks the keys of the grains whose names contain a `!`.
#[derive(Clone, Default)]
struct ShardedKeys {
    keys: MemoryKeyStore,
    is_down: Arc<AtomicBool>,
}

impl KeyStore for ShardedKeys {
    fn load(&self, entities: Vec<EntityId>) -> StoreFuture<'_, Vec<StoredKey>> {
        let mut lost = entities.clone();
        lost.retain(|entity| entity.key.contains(&b'!'));
        if lost.is_empty() || !self.is_down.load(Ordering::SeqCst) {
            return self.keys.load(entities);
        }
        let error = StoreError::new(Unavailable, "a shard is down").only_for(lost);
        Box::pin(async { Err(error) })
    }

    fn save(&self, keys: Vec<StoredKey>) -> StoreFuture<'_, ()> {
        self.keys.save(keys)
    }

    fn list(&self, after: EntityId, limit: usize) -> StoreFuture<'_, Vec<StoredKey>> {
        self.keys.list(after, limit)
    }
}

#[tokio::test]
async fn other_writes_and_creations_of_a_batch_succeed_once() {
    let keys = ShardedKeys::default();
    let encryption = Encryption::new(MasterKey::new([1; 32]), keys.clone());
    let node = builder(MemoryStore::new())
        .grain::<List>()
        .encryption(encryption);
    let node = node.start().await.unwrap();
    let push = async |name: &str| node.grain::<List>(name.to_owned()).push(1).await.ok();
    let stored = ["a", "b!", "c", "d!"];
    assert_eq!(join_all(stored.map(&push)).await, [Some(1); 4]);

    keys.is_down.store(true, Ordering::SeqCst);
    let lengths = join_all(stored.map(&push)).await;
    assert_eq!(lengths, [Some(2), None, Some(2), None]);
    let lengths = join_all(["e", "f!", "g"].map(&push)).await;
    assert_eq!(lengths, [Some(1), None, Some(1)]);
    node.shutdown().await;
}
