//! Finds the holders of unique values.
//!
//! A sharded collection cannot have a unique index without its shard key. Instead, a claim asks all
//! shards for the value's holder, and writes [`layout::unique_lock_id`] to exclude concurrent claims.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use akt::persistence::StoreError;
use akt::persistence::store::{IndexChange, IndexId, Write};
use bytes::Bytes;
use mongodb::ClientSession;
use mongodb::bson::doc;

use crate::backend::Backend;
use crate::layout;
use crate::query::{QUERY_IDS, Query};

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct UniqueValue {
    pub(crate) index: IndexId,
    pub(crate) value: Bytes,
}

/// The keys of the entities that have each value.
pub(crate) type Holders = BTreeMap<UniqueValue, BTreeSet<Bytes>>;

pub(crate) fn claims(write: &Write) -> Vec<UniqueValue> {
    let mut claims = Vec::new();
    for update in &write.indexes {
        if let IndexChange::Claim(value) = &update.change {
            let index = IndexId::new(Arc::clone(&write.entity.kind), Arc::clone(&update.name));
            claims.push(UniqueValue {
                index,
                value: value.clone(),
            });
        }
    }
    claims
}

/// Returns `true` if `writes` change the value of each entity that has `claim`.
pub(crate) fn is_available(claim: &UniqueValue, holders: &Holders, writes: &[Write]) -> bool {
    holders.get(claim).into_iter().flatten().all(|key| {
        writes
            .iter()
            .filter(|write| write.entity.kind == claim.index.kind && write.entity.key == *key)
            .flat_map(|write| &write.indexes)
            .any(|update| update.name == claim.index.name && update.change != IndexChange::Keep)
    })
}

impl Backend {
    pub(crate) async fn holders(
        &self,
        session: &mut ClientSession,
        values: Vec<UniqueValue>,
    ) -> Result<Holders, StoreError> {
        let mut by_index = BTreeMap::<IndexId, Vec<String>>::new();
        for UniqueValue { index, value } in values {
            by_index.entry(index).or_default().push(hex::encode(&value));
        }
        let mut holders = Holders::new();
        for (index, values) in by_index {
            for values in values.chunks(QUERY_IDS) {
                let mut filter = crate::secondary::values_of(&index);
                filter.insert("value", doc! { "$in": values.to_vec() });
                for document in self
                    .fetch_in(session, Query::new(layout::BY_VALUE, filter))
                    .await?
                {
                    let held = UniqueValue {
                        index: index.clone(),
                        value: layout::hex_bytes(&document, "value")?,
                    };
                    holders
                        .entry(held)
                        .or_default()
                        .insert(layout::hex_bytes(&document, "key")?);
                }
            }
        }
        Ok(holders)
    }
}
