//! Predicts which shard has a document, and whether it is available.
//!
//! A wrong prediction costs a two-phase commit, or a failed operation while a shard is down.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Bound::{Included, Unbounded};
use std::time::Duration;

use akt::persistence::store::{EntityId, Record, SLICES};
use futures_util::TryStreamExt;
use md5::{Digest, Md5};
use mongodb::Collection;
use mongodb::bson::{Bson, Document, doc};
use mongodb::error::Error;

use crate::layout;

const CONFIG_TIMEOUT: Duration = Duration::from_secs(5);

/// The number of equal ranges to assume while the real ones are unknown. It suits 1, 2 and 4 shards.
const ASSUMED_SHARDS: u16 = 4;

/// The number of IDs among which to look for one on each shard of a hashed collection.
const HASHED_SAMPLES: u16 = 1024;

/// Stands for the shard that has the unsharded collections.
pub(crate) const UNSHARDED: &str = "(primary shard)";

/// How a collection is sharded by `_id`.
#[derive(Clone, Copy, Default)]
pub(crate) enum ShardKey {
    #[default]
    Ranged,
    #[cfg_attr(not(feature = "encryption"), allow(dead_code))]
    Hashed,
}

#[derive(Clone, Default)]
pub(crate) struct Routes {
    key: ShardKey,
    /// Maps the start of each range to the name of its shard.
    pub(crate) ranges: BTreeMap<String, String>,
    /// The names of the shards that are down.
    pub(crate) down: BTreeSet<String>,
    /// The IDs of documents that wait for the outcome of a commit, while a shard is down.
    pub(crate) locked: BTreeSet<String>,
}

impl Routes {
    pub(crate) fn assumed(key: ShardKey) -> Self {
        let width = match key {
            ShardKey::Ranged => SLICES / ASSUMED_SHARDS,
            ShardKey::Hashed => 0x100 / ASSUMED_SHARDS,
        };
        let starts = (0..ASSUMED_SHARDS).map(|shard| layout::slice_prefix(shard * width));
        let ranges = starts.map(|start| (start.clone(), start)).collect();
        Self {
            key,
            ranges,
            ..Self::default()
        }
    }

    pub(crate) fn shard(&self, entity: &EntityId) -> &str {
        self.document_shard(&layout::entity_id(entity))
    }

    pub(crate) fn record_shard(&self, record: &Record) -> &str {
        self.document_shard(&layout::record_id(&record.entity, &record.name))
    }

    pub(crate) fn document_shard(&self, id: &str) -> &str {
        let position = match self.key {
            ShardKey::Ranged => id,
            ShardKey::Hashed => &hash_position(hash(id)),
        };
        let mut earlier = self.ranges.range::<str, _>((Unbounded, Included(position)));
        earlier.next_back().map_or("", |(_, shard)| shard.as_str())
    }

    pub(crate) fn is_single_shard(&self) -> bool {
        self.ranges.len() <= 1
    }

    pub(crate) fn has_outage(&self) -> bool {
        !self.down.is_empty()
    }

    pub(crate) fn is_reachable(&self, id: &str) -> bool {
        !self.down.contains(self.document_shard(id))
    }

    /// Returns an ID on each shard, by the shard's name.
    pub(crate) fn samples(&self) -> BTreeMap<String, String> {
        let ids: Vec<_> = match self.key {
            ShardKey::Ranged => self.ranges.keys().cloned().collect(),
            ShardKey::Hashed => (0..HASHED_SAMPLES).map(|id| id.to_string()).collect(),
        };
        // No document has such an ID, so none can be locked.
        let unused = ids.into_iter().map(|id| id + "!");
        unused
            .map(|id| (self.document_shard(&id).to_owned(), id))
            .collect()
    }

    /// Returns a filter for the available documents of a ranged collection.
    pub(crate) fn available(&self) -> Document {
        let ends = self.ranges.keys().skip(1).map(|next| just_before(next));
        let mut clauses = Vec::new();
        for ((start, shard), end) in self.ranges.iter().zip(ends.chain(["~".to_owned()])) {
            if !self.down.contains(shard) {
                clauses.push(doc! { "_id": { "$gte": start, "$lt": end } });
            }
        }
        doc! { "$or": clauses, "_id": { "$nin": Vec::from_iter(&self.locked) } }
    }
}

/// Returns a bound above all IDs that precede `id`. A router may include the shard of an exclusive bound.
fn just_before(id: &str) -> String {
    let mut bound = id.to_owned();
    let last = bound.pop().map_or(0, u32::from);
    bound.extend(char::from_u32(last.saturating_sub(1)));
    bound + "~"
}

/// Returns the value of a string in a hashed index, as `$toHashedIndexKey` does.
fn hash(id: &str) -> i64 {
    const SEED: i32 = 0;
    const STRING_TYPE: i32 = 15;
    let length = i32::try_from(id.len() + 1).unwrap_or(i32::MAX);
    let header = [SEED, STRING_TYPE, length].map(i32::to_le_bytes);
    let digest = Md5::digest([header.as_flattened(), id.as_bytes(), &[0]].concat());
    digest.first_chunk().copied().map_or(0, i64::from_le_bytes)
}

/// Returns a string that sorts like `hash`.
fn hash_position(hash: i64) -> String {
    format!("{:016x}", hash ^ i64::MIN)
}

/// Returns the UUID of `collection` if it is sharded.
pub(crate) async fn sharded_uuid(collection: &Collection<Document>) -> Result<Option<Bson>, Error> {
    let config = collection.client().database("config");
    let collections = config.collection::<Document>("collections");
    let filter =
        doc! { "_id": collection.namespace().to_string(), "unsplittable": { "$ne": true } };
    let found = collections
        .find_one(filter)
        .max_time(CONFIG_TIMEOUT)
        .await?;
    Ok(found.and_then(|mut collection| collection.remove("uuid")))
}

/// Reads [`Routes::ranges`] from the config servers.
pub(crate) async fn read_ranges(
    collection: &Collection<Document>,
) -> Result<BTreeMap<String, String>, Error> {
    let mut ranges = BTreeMap::new();
    let Some(uuid) = sharded_uuid(collection).await? else {
        return Ok(ranges);
    };
    let config = collection.client().database("config");
    let chunks = config.collection::<Document>("chunks");
    let mut cursor = chunks
        .find(doc! { "uuid": uuid })
        .projection(doc! { "min": 1, "shard": 1 })
        .max_time(CONFIG_TIMEOUT)
        .await?;
    while let Some(chunk) = cursor.try_next().await? {
        let start = match chunk
            .get_document("min")
            .ok()
            .and_then(|min| min.get("_id"))
        {
            Some(Bson::String(id)) => id.clone(),
            Some(Bson::Int64(hash)) => hash_position(*hash),
            // The first range starts at `MinKey`.
            _ => String::new(),
        };
        ranges.insert(start, chunk.get_str("shard").unwrap_or("").to_owned());
    }
    Ok(ranges)
}

#[cfg(test)]
mod tests {
    use super::{EntityId, Routes, ShardKey, layout};

    #[test]
    fn entity_is_routed_to_the_range_of_its_slice() {
        let routes = Routes::assumed(ShardKey::Ranged);
        for key in 0..256 {
            let entity = EntityId::new("kind", key.to_string());
            assert_eq!(
                routes.shard(&entity),
                layout::slice_prefix(entity.slice() / 16 * 16)
            );
        }
    }
}
