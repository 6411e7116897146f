//! Reads a range of keys by merging the uncommitted changes with the store's pages.
//!
//! A read first copies the changes that can affect its result. It cannot tell which removals it will reach, because
//! that depends on the store's records. So it copies only some, reads the part of the range up to the last of them,
//! and continues beyond the [gap](super::gaps) there if it needs more entries.

use std::collections::BTreeMap;
use std::ops::Bound;

use bytes::Bytes;

use super::gaps::Gaps;
use super::raw::{KEY_BYTES, KeyState, entry_size};
use crate::actor::StoreError;
use crate::persistence::entity::Entity;
use crate::persistence::store::{EntityId, RecordRange};

/// The limit of one result. A shorter one would look like the end of the range.
const RESULT_BYTES: usize = 16 << 20;

const PAGE_ENTRIES: usize = 1024;

pub(super) struct Entry {
    pub(super) key: Bytes,
    pub(super) value: Bytes,
}

/// Selects the first `limit` entries from `start` to before `end`.
#[derive(Clone)]
pub(super) struct KeyRange {
    start: Bytes,
    end: Option<Bytes>,
    is_reversed: bool,
    keeps_values: bool,
    pub(super) limit: usize,
}

/// Returns the lowest bound above `key`.
pub(super) fn after(key: &[u8]) -> Bytes {
    [key, &[0]].concat().into()
}

/// Returns a bound above every key that can be stored.
fn above_all() -> Bytes {
    Bytes::from_static(&[u8::MAX; KEY_BYTES + 1])
}

/// Removes the bytes that cannot affect a comparison with a stored key.
fn shortened(mut bound: Bytes) -> Bytes {
    bound.truncate(KEY_BYTES + 1);
    bound
}

impl KeyRange {
    pub(super) fn new(start: Bound<Bytes>, end: Bound<Bytes>, limit: usize) -> Self {
        let start = match start {
            Bound::Included(key) => key,
            Bound::Excluded(key) => after(&key),
            Bound::Unbounded => Bytes::new(),
        };
        let end = match end {
            Bound::Included(key) => Some(after(&key)),
            Bound::Excluded(key) => Some(key),
            Bound::Unbounded => None,
        };
        Self {
            start: shortened(start),
            end: end.map(shortened),
            is_reversed: false,
            keeps_values: true,
            limit,
        }
    }

    pub(super) fn only(key: &Bytes) -> Self {
        let bound = Bound::Included(key.clone());
        Self::new(bound.clone(), bound, 1)
    }

    pub(super) fn reversed(mut self) -> Self {
        self.is_reversed = true;
        self
    }

    /// Leaves the values of the result empty, so that only the keys count toward its limit.
    pub(super) fn without_values(mut self) -> Self {
        self.keeps_values = false;
        self
    }

    pub(super) fn is_empty(&self) -> bool {
        self.limit == 0 || *self.end.as_ref().unwrap_or(&above_all()) <= self.start
    }

    /// Leaves out the gaps at the two ends of the range. Returns `true` if there were any.
    pub(super) fn skip_gaps(&mut self, gaps: &Gaps) -> bool {
        let start = gaps.end_above(&self.start);
        let end = gaps.start_below(self.end.as_ref().unwrap_or(&above_all()));
        if let Some(start) = start {
            self.start = start.clone();
        }
        if let Some(end) = end {
            self.end = Some(end.clone());
        }
        start.is_some() || end.is_some()
    }

    /// Ends the range with `key`, in the order in which it is read, and returns the rest.
    pub(super) fn split_after(&mut self, key: &Bytes) -> Self {
        let mut rest = self.clone();
        if self.is_reversed {
            self.start = key.clone();
            rest.end = Some(key.clone());
        } else {
            rest.start = after(key);
            self.end = Some(rest.start.clone());
        }
        rest
    }

    /// Notes the gaps around the `removed` keys. A read of the range has returned the `entries`, and both
    /// are in its order.
    pub(super) fn add_gaps(&self, removed: &[Bytes], entries: &[Entry], gaps: &mut Gaps) {
        let mut previous = None;
        for key in removed {
            let position = entries.partition_point(|entry| self.precedes(&entry.key, key));
            // The read has not got beyond its last entry.
            if position == self.limit {
                return;
            }
            if previous.replace(position) == Some(position) {
                continue;
            }
            let earlier = position.checked_sub(1).and_then(|it| entries.get(it));
            let later = entries.get(position);
            let (below, above) = if self.is_reversed {
                (later, earlier)
            } else {
                (earlier, later)
            };
            let start = below.map_or_else(|| self.start.clone(), |entry| after(&entry.key));
            let end = above.map(|entry| &entry.key).or(self.end.as_ref());
            gaps.add(start, end.cloned().unwrap_or_else(above_all));
        }
    }

    fn precedes(&self, one: &[u8], other: &[u8]) -> bool {
        if self.is_reversed {
            one > other
        } else {
            one < other
        }
    }

    /// Returns the keys of `map` that can affect the result, in order, until they include `most_removals`.
    /// The range must not be empty.
    pub(super) fn select<T>(
        &self,
        map: &BTreeMap<Bytes, T>,
        value_of: fn(&T) -> Option<Bytes>,
        most_removals: usize,
    ) -> Vec<KeyState> {
        let end = self.end.as_ref().map_or(Bound::Unbounded, Bound::Excluded);
        let mut rest = map.range::<Bytes, _>((Bound::Included(&self.start), end));
        let mut selected = Vec::new();
        let mut entries = 0;
        while entries < self.limit && selected.len() - entries < most_removals {
            let next = if self.is_reversed {
                rest.next_back()
            } else {
                rest.next()
            };
            let Some((key, item)) = next else { break };
            let key = key.clone();
            let value = value_of(item);
            entries += usize::from(value.is_some());
            selected.push(KeyState { key, value });
        }
        selected
    }

    fn records(&self, entity: EntityId, prefix: &[u8], removed: usize) -> RecordRange {
        let name = |key: &[u8]| Bytes::from([prefix, key].concat());
        let mut range = RecordRange::with_prefix(entity, prefix);
        range.start = name(&self.start);
        if let Some(end) = &self.end {
            range.end = name(end);
        }
        range.is_reversed = self.is_reversed;
        range.limit.count = self.limit.saturating_add(removed).min(PAGE_ENTRIES);
        range
    }

    /// Adds the entries to `found`. The `known` ones override the records that have `prefix`.
    pub(super) async fn read(
        &self,
        known: Vec<KeyState>,
        prefix: Option<Bytes>,
        found: &mut Found,
    ) -> Result<(), StoreError> {
        let removed = known.iter().filter(|it| it.value.is_none()).count();
        let mut known = known.into_iter().peekable();
        if let Some(prefix) = prefix {
            let entity = Entity::owner_of(&prefix)?;
            let mut rest = Some(self.records(entity.id.clone(), &prefix, removed));
            while let Some(range) = rest.take().filter(|_| !found.is_full()) {
                let page = entity.read_entries(&range).await?;
                rest = range.after(&page);
                for record in page.records {
                    let key = record.name.get(prefix.len()..).unwrap_or_default();
                    while let Some(earlier) = known.next_if(|it| self.precedes(&it.key, key)) {
                        found.add(earlier)?;
                    }
                    let stored = KeyState {
                        key: Bytes::copy_from_slice(key),
                        value: Some(record.data),
                    };
                    let changed = known.next_if(|it| it.key == stored.key);
                    found.add(changed.unwrap_or(stored))?;
                }
            }
        }
        known.try_for_each(|later| found.add(later))
    }
}

/// The result of a read, from the parts of its range so far.
pub(super) struct Found {
    pub(super) entries: Vec<Entry>,
    bytes: usize,
    limit: usize,
    keeps_values: bool,
}

impl Found {
    pub(super) fn new(range: &KeyRange) -> Self {
        Self {
            entries: Vec::new(),
            bytes: 0,
            limit: range.limit,
            keeps_values: range.keeps_values,
        }
    }

    /// Returns how many more entries the result may have.
    pub(super) fn missing(&self) -> usize {
        self.limit - self.entries.len()
    }

    fn is_full(&self) -> bool {
        self.entries.len() == self.limit
    }

    fn add(&mut self, KeyState { key, value }: KeyState) -> Result<(), StoreError> {
        let Some(value) = value.filter(|_| !self.is_full()) else {
            return Ok(());
        };
        let value = if self.keeps_values {
            value
        } else {
            Bytes::new()
        };
        self.bytes += entry_size(&key, Some(&value));
        if self.bytes > RESULT_BYTES {
            return Err(StoreError::too_large(format!(
                "a range of entries exceeds {RESULT_BYTES} bytes; lower its limit"
            )));
        }
        self.entries.push(Entry { key, value });
        Ok(())
    }
}
