//! The ranges of keys that are known to have no entries.
//!
//! The store still has the records of uncommitted removals, so a read must pass over each of them. A
//! collection notes the ranges that such a read has found empty, and later reads skip them.

use std::collections::BTreeMap;
use std::ops::Bound;

use bytes::Bytes;

use super::scan::after;

/// Maps the start of each range to its exclusive end. No two ranges overlap or touch.
#[derive(Default)]
pub(super) struct Gaps(BTreeMap<Bytes, Bytes>);

impl Gaps {
    /// Returns the last gap that starts within the upper `bound`.
    fn last_within(&self, bound: Bound<&Bytes>) -> Option<(&Bytes, &Bytes)> {
        self.0
            .range::<Bytes, _>((Bound::Unbounded, bound))
            .next_back()
    }

    /// Returns the end of the gap that contains `key`.
    pub(super) fn end_above(&self, key: &Bytes) -> Option<&Bytes> {
        let (_, end) = self.last_within(Bound::Included(key))?;
        (end > key).then_some(end)
    }

    /// Returns the start of the gap that contains the keys just below `bound`.
    pub(super) fn start_below(&self, bound: &Bytes) -> Option<&Bytes> {
        let (start, end) = self.last_within(Bound::Excluded(bound))?;
        (end >= bound).then_some(start)
    }

    /// Notes that there is no entry from `start` to before `end`.
    pub(super) fn add(&mut self, mut start: Bytes, mut end: Bytes) {
        if start >= end {
            return;
        }
        while let Some((first, last)) = self.last_within(Bound::Included(&end))
            && *last >= start
        {
            let first = first.clone();
            end = end.max(last.clone());
            self.0.remove(&first);
            start = start.min(first);
        }
        self.0.insert(start, end);
    }

    /// Follows the removal of an entry. Only a read begins a new gap.
    pub(super) fn note_removal(&mut self, key: &Bytes) {
        if self.0.is_empty() {
            return;
        }
        let next = after(key);
        if self.start_below(key).is_some() || self.0.contains_key(&next) {
            self.add(key.clone(), next);
        }
    }

    /// Follows the insertion of an entry, which splits the gap around it.
    pub(super) fn note_insertion(&mut self, key: &Bytes) {
        let gap = self.last_within(Bound::Included(key));
        let Some((start, end)) = gap.filter(|(_, end)| *end > key) else {
            return;
        };
        let start = start.clone();
        let end = end.clone();
        self.0.remove(&start);
        self.add(start, key.clone());
        self.add(after(key), end);
    }
}
