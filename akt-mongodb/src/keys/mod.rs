//! The stored format of data keys. A backup includes them even without the feature `encryption`.
//!
//! A document of [`KEYS`] has the ID `{kind}.{key}` in hexadecimal, a `revision`, and the key as
//! `wrapped`. The collection is sharded by the hash of the ID. The key store has its own document in
//! [`layout::META`], because it can be in a database without a store.

#[cfg(feature = "encryption")]
mod store;

use akt::persistence::StoreError;
use akt::persistence::store::EntityId;
use mongodb::bson::{Document, doc};

#[cfg(feature = "encryption")]
pub use self::store::MongoKeyStore;
use crate::error::{corrupt, invalid, read_error, unavailable};
use crate::layout;
use crate::setup::{Deployment, report_sharding};

pub(crate) const KEYS: &str = "akt_keys";
pub(crate) const META_ID: &str = "keys";

const VERSION: u64 = 1;

/// IDs have the order of their entities, because the dot precedes all digits.
pub(crate) fn id(entity: &EntityId) -> String {
    format!(
        "{}.{}",
        hex::encode(entity.kind.as_bytes()),
        hex::encode(&entity.key)
    )
}

fn parse_id(id: &str) -> Option<EntityId> {
    let (kind, key) = id.split_once('.')?;
    let kind = hex::decode(kind).ok()?;
    Some(EntityId::new(
        str::from_utf8(&kind).ok()?,
        hex::decode(key).ok()?,
    ))
}

/// Returns the owner of a key.
pub(crate) fn entity(document: &Document) -> Result<EntityId, StoreError> {
    parse_id(layout::text(document, "_id")?).ok_or_else(|| corrupt("_id"))
}

/// Returns the key store's document of [`layout::META`], if it exists. Fails if its layout is newer.
pub(crate) async fn meta(deployment: &Deployment) -> Result<Option<Document>, StoreError> {
    let collection = deployment.database.collection::<Document>(layout::META);
    let meta = collection
        .find_one(doc! { "_id": META_ID })
        .await
        .map_err(read_error)?;
    if let Some(meta) = &meta
        && layout::number(meta, "version")? > VERSION
    {
        return Err(invalid(
            "the key store has the layout of a later release; upgrade akt",
        ));
    }
    Ok(meta)
}

async fn shard(deployment: &Deployment) -> Result<(), StoreError> {
    let keys = deployment.database.collection::<Document>(KEYS);
    let shard_key = doc! { "_id": "hashed" };
    // The server creates this index itself only for an empty collection.
    let index = mongodb::IndexModel::builder()
        .keys(shard_key.clone())
        .build();
    keys.create_index(index).await.map_err(read_error)?;
    let command = doc! { "shardCollection": keys.namespace().to_string(), "key": shard_key };
    deployment.administer(command).await.map(drop)
}

/// Creates the key store if necessary, and returns its [`meta`]. Each step can be repeated.
pub(crate) async fn prepare(deployment: &Deployment) -> Result<Document, StoreError> {
    deployment.check_collation(&[KEYS]).await?;
    if let Some(meta) = meta(deployment).await?
        && (!deployment.is_sharded || layout::flag(&meta, "is_sharded"))
    {
        if deployment.lacks_sharding(KEYS).await {
            report_sharding(KEYS, shard(deployment).await);
        }
        return Ok(meta);
    }
    if deployment.is_sharded {
        shard(deployment).await?;
    }
    let update = doc! {
        "$set": { "is_sharded": deployment.is_sharded },
        "$setOnInsert": { "version": layout::int(VERSION) },
    };
    let collection = deployment.database.collection::<Document>(layout::META);
    let create = collection.update_one(doc! { "_id": META_ID }, update);
    create.upsert(true).await.map_err(read_error)?;
    let meta = meta(deployment).await?;
    meta.ok_or_else(|| unavailable("the database was dropped during its setup"))
}

#[cfg(test)]
mod tests {
    use super::{EntityId, id, parse_id};

    #[test]
    fn ids_keep_the_order_of_entities() {
        let entities = [
            ("a", ""),
            ("a", "\0\0"),
            ("a", "z"),
            ("a\0", ""),
            ("b", "."),
        ];
        let entities = entities.map(|(kind, key)| EntityId::new(kind, key));
        assert!(entities.iter().map(id).is_sorted());
        for entity in entities {
            assert_eq!(parse_id(&id(&entity)), Some(entity));
        }
    }
}
