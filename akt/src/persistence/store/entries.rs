//! The [`EntryStore`] trait: the operations of durable collections.

use bytes::Bytes;

use super::{EntityId, PageLimit, Record, RecordId, StoreFuture};

/// The first byte of the name of a record that holds an entry of a durable collection.
///
/// All names from this byte on are reserved for entries, which have no due time. An entity can have
/// millions, so no operation should visit entries that it does not return.
pub const ENTRY_PREFIX: u8 = 0xFE;

/// The operations on ranges of an entity's records, which durable maps and logs need.
pub trait EntryStore: Send + Sync {
    /// Reads the first page of a range, and the entity's epoch and sequence at the same instant.
    fn range(&self, range: RecordRange) -> StoreFuture<'_, RecordPage>;

    /// Deletes all records in each range whose [required](RangeRemoval::require) record exists. The
    /// ranges are disjoint. This neither checks nor changes an entity's epoch and sequence.
    fn remove_ranges(&self, ranges: Vec<RangeRemoval>) -> StoreFuture<'_, ()>;
}

/// Selects records by name. It is empty unless `start` is less than `end`.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct RecordRange {
    /// Their owner.
    pub entity: EntityId,
    /// The lower bound, inclusive.
    pub start: Bytes,
    /// The upper bound, exclusive.
    pub end: Bytes,
    /// Whether the page starts at the highest name, and descends.
    pub is_reversed: bool,
    /// The size of the page.
    pub limit: PageLimit,
}

impl RecordRange {
    /// Selects the names that start with `prefix`, in ascending order.
    pub(crate) fn with_prefix(entity: EntityId, prefix: &[u8]) -> Self {
        let mut end = prefix.to_vec();
        while end.pop_if(|last| *last == u8::MAX).is_some() {}
        debug_assert!(!end.is_empty(), "no name starts with 0xFF");
        if let Some(last) = end.last_mut() {
            *last += 1;
        }
        Self {
            entity,
            start: Bytes::copy_from_slice(prefix),
            end: end.into(),
            is_reversed: false,
            limit: PageLimit::DEFAULT,
        }
    }

    /// Returns the rest of the range, unless `page` was its last.
    pub(crate) fn after(mut self, page: &RecordPage) -> Option<Self> {
        let last = page.records.last().filter(|_| page.is_cut)?;
        self.skip_through(&last.name);
        Some(self)
    }

    /// Makes the next page begin with the record that follows `name`.
    pub(crate) fn skip_through(&mut self, name: &[u8]) {
        if self.is_reversed {
            self.end = Bytes::copy_from_slice(name);
        } else {
            self.start = [name, &[0]].concat().into();
        }
    }
}

/// The result of [`EntryStore::range`].
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct RecordPage {
    /// The entity's epoch, or 0 if it was never activated.
    pub epoch: u64,
    /// The number of its writes so far.
    pub sequence: u64,
    /// The records, in the requested order.
    pub records: Vec<Record>,
    /// The page has reached one of its limits, so there may be more.
    pub is_cut: bool,
}

impl RecordPage {
    /// Creates a page from the records that were read with `limit`. Its epoch and sequence are 0.
    #[must_use]
    pub fn new(records: Vec<Record>, limit: PageLimit) -> Self {
        let bytes: usize = records.iter().map(|record| record.data.len()).sum();
        Self {
            epoch: 0,
            sequence: 0,
            is_cut: records.len() >= limit.count || bytes >= limit.bytes,
            records,
        }
    }
}

/// The records that [`EntryStore::remove_ranges`] deletes. Their entity no longer writes them.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct RangeRemoval {
    /// Their owner.
    pub entity: EntityId,
    /// The lower bound of their names, inclusive.
    pub start: Bytes,
    /// The upper bound, exclusive.
    pub end: Bytes,
    /// The record that was written when the entity gave them up. If a failover or a restore has
    /// undone that write, they are in use again.
    pub require: RecordId,
}
