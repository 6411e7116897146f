//! The encrypted store's operations on ranges of records.

use std::collections::BTreeSet;

use super::indexed::decrypt_with;
use super::store::{EPOCH_BITS, Encrypted, key_of};
use crate::persistence::store::{EntryStore, RangeRemoval, RecordPage, RecordRange, StoreFuture};

impl EntryStore for Encrypted {
    fn range(&self, range: RecordRange) -> StoreFuture<'_, RecordPage> {
        Box::pin(async move {
            let entity = range.entity.clone();
            let mut page = self.inner.range(range).await?;
            // The key is read second, so the epoch shows any erasure that has affected the page.
            let owners = BTreeSet::from([entity.clone()]);
            let keys = self.encryption.load(&owners).await?;
            if page.epoch > 0
                && let Ok(key) = key_of(&keys, &entity)
            {
                page.epoch |= u64::from(key.generation) << EPOCH_BITS;
            }
            decrypt_with(&keys, &mut page.records);
            Ok(page)
        })
    }

    fn remove_ranges(&self, ranges: Vec<RangeRemoval>) -> StoreFuture<'_, ()> {
        self.inner.remove_ranges(ranges)
    }
}
