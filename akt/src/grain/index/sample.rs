//! Compares a sample of a complete index with the values that the running code computes.
//!
//! The name of an index does not cover the functions that its method calls, migrations or event hooks.

use bytes::Bytes;

use super::HostedIndex;
use crate::actor::{StoreError, StoreErrorKind};
use crate::persistence::data::DataError;
use crate::persistence::index::has_entry;
use crate::persistence::journal::bounded;
use crate::persistence::store::{FillValue, IndexScan, ListedEntity, ValueRange};

/// How many grains, and how many entries, are compared.
const SAMPLE_SIZE: usize = 32;

impl HostedIndex {
    /// Returns the key of a grain whose entry is wrong or missing.
    pub(super) async fn find_outdated(&self) -> Result<Option<Bytes>, StoreError> {
        let mut rows = self.kind.rows(&[]).await?.items;
        rows.retain(ListedEntity::exists);
        rows.truncate(SAMPLE_SIZE);
        for row in rows {
            if self.is_outdated(&row.key, None).await? {
                return Ok(Some(row.key));
            }
        }
        // Only its entry shows that a grain without a value once had one.
        let all = ValueRange::Between {
            from: Bytes::new(),
            to: None,
        };
        let scan = IndexScan::new(self.id.clone(), all, SAMPLE_SIZE);
        let store = self.kind.index_store().await?;
        let entries = match bounded(store.scan_index(scan)).await {
            // An encrypted store has no ranges.
            Err(error) if error.kind() == StoreErrorKind::Config => Vec::new(),
            found => found?.rows,
        };
        for entry in entries {
            if self.is_outdated(&entry.key, Some(entry.value)).await? {
                return Ok(Some(entry.key));
            }
        }
        Ok(None)
    }

    /// `listed` is a value that the index had for the grain, if one is known.
    async fn is_outdated(&self, key: &Bytes, listed: Option<Bytes>) -> Result<bool, StoreError> {
        let Some(loaded) = self.load_value(key).await? else {
            return Ok(false);
        };
        let is_expected = loaded.value.is_some();
        let Some(value) = loaded.value.or(listed) else {
            return Ok(false);
        };
        let store = self.kind.index_store().await?;
        let is_listed = has_entry(store, self.id.clone(), key, value).await?;
        if is_listed.is_none_or(|is_listed| is_listed == is_expected) {
            return Ok(false);
        }
        // A write since the load also explains a difference.
        let latest = self.load_value(key).await?;
        Ok(latest.is_some_and(|it| it.epoch == loaded.epoch && it.sequence == loaded.sequence))
    }

    /// Skips a grain that cannot be loaded, which its own calls report.
    async fn load_value(&self, key: &Bytes) -> Result<Option<FillValue>, StoreError> {
        let entity = self.kind.entity(key.clone());
        match entity.fill_value(self.spec).await {
            Err(DataError::Store(error)) if error.is_transient() => Err(error),
            result => Ok(result.ok().flatten()),
        }
    }
}
