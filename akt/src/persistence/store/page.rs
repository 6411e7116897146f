//! Reads that are limited by size as well as by count.

use std::collections::BTreeMap;

use super::{DueBy, Record};
use crate::base::limits::{STORE_PAGE, STORE_PAGE_BYTES};

/// The limits of one read.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct PageLimit {
    /// The maximum number of items.
    pub count: usize,
    /// The page ends with the item at which its data reaches this size.
    pub bytes: usize,
}

impl PageLimit {
    pub(crate) const DEFAULT: Self = Self {
        count: STORE_PAGE,
        bytes: STORE_PAGE_BYTES,
    };

    /// Returns a limit on the number of items only.
    #[must_use]
    pub fn of_count(count: usize) -> Self {
        Self {
            count,
            bytes: usize::MAX,
        }
    }

    /// Takes one page of `items`, and reads none beyond it.
    pub(in crate::persistence) fn take<T>(
        self,
        mut items: impl Iterator<Item = T>,
        size: impl Fn(&T) -> usize,
    ) -> Vec<T> {
        let mut page = Vec::new();
        let mut bytes = 0;
        while page.len() < self.count && bytes < self.bytes {
            let Some(item) = items.next() else { break };
            bytes += size(&item);
            page.push(item);
        }
        page
    }
}

/// The result of [`IndexedStore::due_pages`](super::IndexedStore::due_pages) for one entity.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct DuePage {
    /// The records whose due time is 0, followed by the others.
    pub records: Vec<Record>,
    /// The records whose due time is 0 have reached [`PageLimit::bytes`], so there may be more.
    pub are_sends_cut: bool,
    /// The same for the other records.
    pub are_timed_cut: bool,
}

impl DuePage {
    /// Groups the records that were read with `limit` into one page for each query.
    pub(in crate::persistence) fn split(
        records: Vec<Record>,
        queries: &[DueBy],
        limit: PageLimit,
    ) -> Vec<Self> {
        let mut found = BTreeMap::<_, Vec<_>>::new();
        for record in records {
            found.entry(record.entity.clone()).or_default().push(record);
        }
        let groups = queries.iter().map(|query| found.remove(&query.entity));
        groups
            .map(|records| Self::new(records.unwrap_or_default(), limit))
            .collect()
    }

    /// Creates a page from the records that were read with `limit`.
    #[must_use]
    pub fn new(records: Vec<Record>, limit: PageLimit) -> Self {
        let is_cut = |is_send: bool| {
            let group = records
                .iter()
                .filter(|record| record.is_immediate() == is_send);
            group.map(|record| record.data.len()).sum::<usize>() >= limit.bytes
        };
        Self {
            are_sends_cut: is_cut(true),
            are_timed_cut: is_cut(false),
            records,
        }
    }

    pub(in crate::persistence) fn join(pages: Vec<Self>) -> Vec<Record> {
        pages.into_iter().flat_map(|page| page.records).collect()
    }
}
