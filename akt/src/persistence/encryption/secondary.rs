//! The encrypted store's secondary indexes, which hold an HMAC-SHA-256 of each value.
//!
//! The HMAC key is derived from the data key of the store's marker, so rotating the master key changes
//! no hash. A hash also covers its kind and index, so equal values in different indexes look unrelated.

use std::collections::BTreeSet;
use std::sync::Arc;

use bytes::Bytes;
use ring::hmac;

use super::store::{EPOCH_BITS, Encrypted, key_of};
use crate::persistence::index::hashed_name;
use crate::persistence::store::{
    EntityId, FillOutcome, IndexChange, IndexFill, IndexId, IndexRow, IndexScan, LogSync,
    ScannedIndex, SecondaryIndexStore, Store, StoreFuture, StoredIndex, ValueRange, Write,
};
use crate::persistence::{StoreError, StoreErrorKind};

/// Converts an index's name to the inner store's, or back.
///
/// A hashed index is stored as `#name`, so an index from before the store was encrypted is never searched
/// for a hash. That one is listed as `#name`, by which it can be dropped.
fn convert_name(name: &str) -> Arc<str> {
    match name.strip_prefix('#') {
        Some(rest) => rest.into(),
        None => hashed_name(name),
    }
}

fn inner_id(index: IndexId) -> IndexId {
    IndexId::new(index.kind, convert_name(&index.name))
}

impl Encrypted {
    fn hash_value(&self, kind: &str, name: &str, value: &[u8]) -> Bytes {
        let key = self.index_key.get();
        let key = key.expect("invariant: `check_keys` has opened the marker");
        let mut context = hmac::Context::with_key(key);
        for part in [kind, name] {
            context.update(&(part.len() as u64).to_be_bytes());
            context.update(part.as_bytes());
        }
        context.update(value);
        Bytes::copy_from_slice(context.sign().as_ref())
    }

    /// Deletes the data of the entities in `rows` whose keys were destroyed, and returns `true` if there
    /// were any. A restore or an interrupted erasure leaves such entries behind.
    async fn finish_erasures(&self, kind: &str, rows: &[IndexRow]) -> Result<bool, StoreError> {
        let entities: BTreeSet<_> = rows
            .iter()
            .map(|row| EntityId::new(kind, row.key.clone()))
            .collect();
        let keys = self.encryption.load(&entities).await?;
        let generation =
            |entity: &EntityId| key_of(&keys, entity).map_or(0, |key| u64::from(key.generation));
        let mut erased = Vec::from_iter(entities);
        erased.retain(|entity| generation(entity) > 0);
        if erased.is_empty() {
            return Ok(false);
        }
        let offsets = self.epoch_offsets(erased.clone()).await?;
        erased.retain(|entity| {
            let stored = offsets
                .get(&entity.key)
                .map_or(0, |offset| offset >> EPOCH_BITS);
            stored < generation(entity)
        });
        if erased.is_empty() {
            return Ok(false);
        }
        self.activate(erased, LogSync::Awaited).await.map(|_| true)
    }

    pub(super) fn hash_index_updates(&self, write: &mut Write) {
        for update in &mut write.indexes {
            if let IndexChange::Set(value) | IndexChange::Claim(value) = &mut update.change {
                *value = self.hash_value(&write.entity.kind, &update.name, value);
            }
            update.name = convert_name(&update.name);
        }
    }
}

impl SecondaryIndexStore for Encrypted {
    fn indexes<'a>(&'a self, kind: &'a str) -> StoreFuture<'a, Vec<StoredIndex>> {
        Box::pin(async move {
            let mut indexes = self.inner.indexes(kind).await?;
            for index in &mut indexes {
                index.name = convert_name(&index.name);
            }
            indexes.sort_by(|a, b| a.name.cmp(&b.name));
            Ok(indexes)
        })
    }

    fn scan_index(&self, mut scan: IndexScan) -> StoreFuture<'_, ScannedIndex> {
        Box::pin(async move {
            let ValueRange::Equal(value) = scan.values.clone() else {
                let detail = "an encrypted store can search an index only for an exact value";
                return Err(StoreError::new(StoreErrorKind::Config, detail));
            };
            let hash = self.hash_value(&scan.index.kind, &scan.index.name, &value);
            // A cursor with another value is before or after all matches, which its hash would not show.
            if scan.bounds().is_empty() {
                scan.limit = 0;
            }
            scan.after.take_if(|after| after.value != value);
            if let Some(after) = &mut scan.after {
                after.value = hash.clone();
            }
            scan.values = ValueRange::Equal(hash);
            scan.index = inner_id(scan.index);
            let mut found = loop {
                let found = self.inner.scan_index(scan.clone()).await?;
                if !self.finish_erasures(&scan.index.kind, &found.rows).await? {
                    break found;
                }
            };
            for row in &mut found.rows {
                row.value = value.clone();
            }
            Ok(found)
        })
    }

    fn begin_build(&self, index: IndexId, build: u64) -> StoreFuture<'_, ()> {
        self.inner.begin_build(inner_id(index), build)
    }

    fn fill_index(&self, mut fill: IndexFill) -> StoreFuture<'_, Option<Vec<FillOutcome>>> {
        Box::pin(async move {
            for row in &mut fill.values {
                // An erasure raises the inner epoch too, so the generation needs no check.
                row.epoch = super::inner_epoch(row.epoch);
                if let Some(value) = &mut row.value {
                    *value = self.hash_value(&fill.index.kind, &fill.index.name, value);
                }
            }
            fill.index = inner_id(fill.index);
            self.inner.fill_index(fill).await
        })
    }

    fn finish_build(&self, index: IndexId, build: u64, cursor: Bytes) -> StoreFuture<'_, bool> {
        self.inner.finish_build(inner_id(index), build, cursor)
    }

    fn drop_index(&self, index: IndexId, limit: usize) -> StoreFuture<'_, bool> {
        self.inner.drop_index(inner_id(index), limit)
    }
}
