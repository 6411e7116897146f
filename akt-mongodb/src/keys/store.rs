//! The key store.

use std::fmt;
use std::sync::Arc;

use akt::persistence::StoreError;
use akt::persistence::encryption::{KeyStore, StoredKey};
use akt::persistence::store::STORE_TIMEOUT;
use akt::persistence::store::{EntityId, StoreFuture};
use futures_util::TryStreamExt;
use mongodb::bson::{Document, doc};
use mongodb::options::{UpdateOneModel, WriteModel};
use mongodb::{Client, Collection};

use crate::backup::require_complete;
use crate::error::{read_error, write_error};
use crate::layout::{self, int};
use crate::monitor::Monitor;
use crate::needs::Needs;
use crate::operation::{Effect, Operations};
use crate::query::{QUERY_IDS, current};
use crate::routing::ShardKey;
use crate::setup::Deployment;
use crate::shard_watch::ShardWatch;

/// A key store in a MongoDB database. Clones share their connections.
///
/// An erased key stays in the servers' oplogs until they drop that entry. To make it useless earlier,
/// rotate the master key and destroy the old one.
#[derive(Clone)]
pub struct MongoKeyStore {
    client: Client,
    keys: Collection<Document>,
    operations: Arc<Operations>,
    _shard_watch: Option<Arc<ShardWatch>>,
}

impl MongoKeyStore {
    /// Connects to the database that a `mongodb://` URL names, and creates the key store. Use
    /// another database than the store's, so that backups of the store do not have the keys.
    ///
    /// # Errors
    /// As [`MongoStore::connect`](crate::MongoStore::connect).
    pub async fn connect(url: &str) -> Result<Self, StoreError> {
        let deployment = Box::pin(Deployment::connect(url)).await?;
        let meta = Box::pin(super::prepare(&deployment)).await?;
        require_complete(&meta)?;
        let monitor = Box::pin(Monitor::start(&deployment, super::KEYS, ShardKey::Hashed)).await;
        Ok(Self {
            operations: Operations::new(monitor),
            keys: deployment.database.collection(super::KEYS),
            client: deployment.client,
            _shard_watch: deployment.shard_watch,
        })
    }

    async fn find(&self, ids: Document, limit: usize) -> Result<Vec<StoredKey>, StoreError> {
        // To the server, a limit of 0 means no limit.
        if limit == 0 {
            return Ok(Vec::new());
        }
        // With a majority read, a deposed primary could return a key that was erased, and values that
        // are then encrypted with it would be unreadable.
        let find = self
            .keys
            .find(doc! { "_id": ids })
            .read_concern(current())
            .max_time(STORE_TIMEOUT)
            .sort(doc! { "_id": 1 })
            .limit(i64::from(i32::try_from(limit).unwrap_or(i32::MAX)));
        let cursor = find.await.map_err(read_error)?;
        let found: Vec<Document> = cursor.try_collect().await.map_err(read_error)?;
        found.iter().map(stored_key).collect()
    }

    fn save_model(&self, key: &StoredKey) -> WriteModel {
        // With the revision in the filter, an outdated key would be inserted again, and fail.
        let revision = int(key.revision);
        let is_newer = doc! { "$lt": [{ "$ifNull": ["$revision", 0] }, revision] };
        let fields = doc! {
            "revision": { "$max": ["$revision", revision] },
            "wrapped": { "$cond": [is_newer, layout::binary(&key.wrapped), "$wrapped"] },
        };
        UpdateOneModel::builder()
            .namespace(self.keys.namespace())
            .filter(doc! { "_id": super::id(&key.entity) })
            .update(vec![doc! { "$set": fields }])
            .upsert(true)
            .build()
            .into()
    }
}

fn stored_key(document: &Document) -> Result<StoredKey, StoreError> {
    Ok(StoredKey {
        entity: super::entity(document)?,
        revision: layout::number(document, "revision")?,
        wrapped: layout::bytes(document, "wrapped")?,
    })
}

fn needs_key(entity: &EntityId) -> Needs {
    Needs::Document(super::id(entity))
}

impl KeyStore for MongoKeyStore {
    fn load(&self, entities: Vec<EntityId>) -> StoreFuture<'_, Vec<StoredKey>> {
        let needs = Needs::each(&entities, needs_key);
        let store = self.clone();
        let work = Box::pin(async move {
            let mut found = Vec::new();
            for chunk in entities.chunks(QUERY_IDS) {
                let ids: Vec<_> = chunk.iter().map(super::id).collect();
                found.extend(store.find(doc! { "$in": ids }, chunk.len()).await?);
            }
            Ok(found)
        });
        Box::pin(self.operations.run(needs, Effect::Repeatable, work))
    }

    fn save(&self, keys: Vec<StoredKey>) -> StoreFuture<'_, ()> {
        let needs = Needs::each(keys.iter().map(|key| &key.entity), needs_key);
        // A first key replaces nothing, so it does not matter whether it was saved.
        let effect = if keys.iter().all(|key| key.revision == 1) {
            Effect::Repeatable
        } else {
            Effect::Writes
        };
        let changes: Vec<_> = keys.iter().map(|key| self.save_model(key)).collect();
        let client = self.client.clone();
        let work = Box::pin(async move {
            if !changes.is_empty() {
                let write = client.bulk_write(changes).ordered(false);
                write.await.map_err(write_error)?;
            }
            Ok(())
        });
        Box::pin(self.operations.run(needs, effect, work))
    }

    fn list(&self, after: EntityId, limit: usize) -> StoreFuture<'_, Vec<StoredKey>> {
        let store = self.clone();
        let later = doc! { "$gt": super::id(&after) };
        let work = Box::pin(async move { store.find(later, limit).await });
        Box::pin(
            self.operations
                .run(Needs::AllShards, Effect::Repeatable, work),
        )
    }
}

impl fmt::Debug for MongoKeyStore {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("MongoKeyStore").finish_non_exhaustive()
    }
}
