//! A collection of encoded keys and values.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use bytes::Bytes;
use futures_util::future::BoxFuture;
use parking_lot::Mutex;

use super::cache::Cache;
use super::gaps::Gaps;
use super::scan::{Entry, Found, KeyRange};
use crate::actor::StoreError;
use crate::actor::step::StepNumber;
use crate::base::rng::Rng;
use crate::persistence::entity::Entity;
use crate::persistence::store::ENTRY_PREFIX;
use crate::wire::Departed;

/// With its prefix, an encoded key of this size fits a record's name.
pub(super) const KEY_BYTES: usize = 1024;

/// Counted per entry, so that a size limit also bounds their number.
const OVERHEAD: usize = 128;

/// The first part of a read passes over this many more removals than the read has entries to return.
const SPARE_REMOVALS: usize = 16;

pub(super) fn entry_size(key: &[u8], value: Option<&Bytes>) -> usize {
    key.len() + value.map_or(0, Bytes::len) + OVERHEAD
}

/// Returns the value, or else fails the running step and never completes.
pub(super) async fn or_cancel<T>(result: Result<T, StoreError>) -> T {
    let error = match result {
        Ok(value) => return value,
        Err(error) => error,
    };
    Entity::cancel_running_step(error).await;
    std::future::pending().await
}

/// A clone refers to the same contents. No user code runs under the lock.
#[derive(Default, Clone)]
pub(crate) struct RawCollection(pub(super) Arc<Mutex<Contents>>);

#[derive(Default)]
pub(super) struct Contents {
    /// Starts the names of the records. It is chosen when the first ones are written.
    pub(super) prefix: Option<Bytes>,
    /// Until this is set, `changes` has all entries.
    pub(super) has_records: bool,
    pub(super) len: u64,
    /// The position of a log's next entry.
    pub(super) next: u64,
    /// The latest change of each key, until it is known to be committed.
    changes: BTreeMap<Bytes, Change>,
    /// The keys whose changes no step has taken yet.
    staged: BTreeSet<Bytes>,
    cache: Cache,
    /// Lets reads skip the removals in `changes`. Each commit clears it, which bounds its size.
    gaps: Gaps,
    /// Why a change could not be staged. It fails the step.
    pub(super) error: Option<StoreError>,
    /// The values that the running step has taken out of entries.
    departed: Option<Box<Departed>>,
}

struct Change {
    /// `None` removes the entry.
    value: Option<Bytes>,
    /// The value that the running step has removed. One that it puts back keeps the unknown fields.
    removed: Option<Bytes>,
    /// The step that has taken the change.
    step: Option<StepNumber>,
}

/// The current value of a key. `None` if it has no entry.
pub(crate) struct KeyState {
    pub(crate) key: Bytes,
    pub(crate) value: Option<Bytes>,
}

/// The changes that one step makes to one collection.
pub(crate) struct StepEntries {
    pub(crate) prefix: Bytes,
    pub(crate) changes: Vec<KeyState>,
    step: StepNumber,
    collection: RawCollection,
}

impl StepEntries {
    /// Tells the collection that it can now read these changes from the store.
    pub(crate) fn confirm(self) {
        let mut contents = self.collection.0.lock();
        contents.has_records = true;
        contents.gaps = Gaps::default();
        for KeyState { key, .. } in &self.changes {
            if contents.changes.get(key).and_then(|change| change.step) == Some(self.step) {
                contents.changes.remove(key);
            }
        }
        // An emptied tree keeps its root node, which an idle grain does not need.
        if contents.changes.is_empty() {
            contents.changes = BTreeMap::new();
        }
    }
}

/// What a collection knows about a range without the store.
struct Known {
    keys: Vec<KeyState>,
    /// Set if the store may have more entries.
    prefix: Option<Bytes>,
    /// The uncommitted removals among `keys`, which the read must pass over.
    removed: Vec<Bytes>,
}

impl Contents {
    /// Records a change. The caller must update the length and the cache.
    pub(super) fn stage(&mut self, key: Bytes, value: Option<Bytes>) {
        match value {
            Some(_) => self.gaps.note_insertion(&key),
            None => self.gaps.note_removal(&key),
        }
        self.staged.insert(key.clone());
        self.changes.insert(
            key,
            Change {
                value,
                removed: None,
                step: None,
            },
        );
    }

    pub(super) fn staged(&self) -> impl ExactSizeIterator<Item = KeyState> {
        self.staged.iter().map(|key| KeyState {
            key: key.clone(),
            value: self.changes.get(key).and_then(|it| it.value.clone()),
        })
    }

    /// Returns the value, unless the entry cannot be stored.
    fn accept(&mut self, key: &[u8], value: Result<Bytes, StoreError>) -> Option<Bytes> {
        let error = match value {
            Ok(value) if key.len() <= KEY_BYTES => return Some(value),
            Ok(_) => StoreError::too_large(format!(
                "map key too large ({} bytes, limit {KEY_BYTES})",
                key.len()
            )),
            Err(error) => error,
        };
        self.error.get_or_insert(error);
        None
    }

    /// If the result has `most_removals`, it covers the range only up to the last of them.
    fn known(&self, range: &KeyRange, most_removals: usize) -> Known {
        if self.cache.entries() == self.len {
            return Known {
                keys: range.select(self.cache.values(), Option::clone, usize::MAX),
                prefix: None,
                removed: Vec::new(),
            };
        }
        let keys = range.select(&self.changes, |change| change.value.clone(), most_removals);
        let removals = keys.iter().filter(|it| it.value.is_none());
        Known {
            removed: removals.map(|it| it.key.clone()).collect(),
            keys,
            prefix: self.prefix.clone().filter(|_| self.has_records),
        }
    }
}

impl RawCollection {
    pub(crate) fn len(&self) -> u64 {
        self.0.lock().len
    }

    pub(crate) fn prefix(&self) -> Option<Bytes> {
        self.0.lock().prefix.clone()
    }

    pub(super) fn next_position(&self) -> u64 {
        self.0.lock().next
    }

    /// Gives up the prefix. The entity deletes the records once the state no longer has it.
    pub(super) fn clear(&mut self) {
        let next = self.next_position();
        // The confirmations of earlier steps must not reach the new contents.
        *self = Self::default();
        self.0.lock().next = next;
    }

    /// Appends to a log, and returns the position.
    pub(super) fn push(&self, value: Result<Bytes, StoreError>) -> u64 {
        let position = self.next_position();
        self.insert_unread(super::values::encode_key(&position), value);
        self.0.lock().next += 1;
        position
    }

    /// Sets the value of a key that has no record, and is not in the cache.
    pub(super) fn insert_unread(&self, key: Bytes, value: Result<Bytes, StoreError>) {
        let mut contents = self.0.lock();
        if let Some(value) = contents.accept(&key, value) {
            let is_new = !contents.changes.contains_key(&key);
            contents.len += u64::from(is_new);
            contents.stage(key, Some(value));
        }
    }

    /// Sets the value of a key that has just been read.
    pub(super) fn insert(&self, key: Bytes, value: Result<Bytes, StoreError>, is_new: bool) {
        let mut contents = self.0.lock();
        if let Some(value) = contents.accept(&key, value) {
            contents.len += u64::from(is_new);
            contents.cache.put(&key, Some(value.clone()));
            contents.stage(key, Some(value));
        }
    }

    /// Removes an entry that has just been read.
    pub(super) fn remove(&self, key: Bytes) {
        let mut contents = self.0.lock();
        contents.len = contents.len.saturating_sub(1);
        contents.cache.put(&key, None);
        contents.stage(key, None);
    }

    /// Like [`remove`](Self::remove), but remembers the entry's `value` until the step ends.
    pub(super) fn remove_value(&self, key: &Bytes, value: Bytes) {
        self.remove(key.clone());
        if let Some(change) = self.0.lock().changes.get_mut(key) {
            change.removed = Some(value);
        }
    }

    pub(super) fn note_departed(&self, departed: Departed) {
        let mut contents = self.0.lock();
        contents.departed.get_or_insert_default().append(departed);
    }

    pub(crate) fn take_departed(&self) -> Departed {
        let departed = self.0.lock().departed.take();
        departed.map(|it| *it).unwrap_or_default()
    }

    pub(super) fn removed_value(&self, key: &Bytes) -> Option<Bytes> {
        self.0.lock().changes.get(key)?.removed.clone()
    }

    pub(super) async fn remove_range(&self, range: KeyRange) -> usize {
        let entries = Box::pin(self.read(range.without_values())).await;
        let count = entries.len();
        for entry in entries {
            self.remove(entry.key);
        }
        count
    }

    pub(super) fn get<'a>(&'a self, key: &'a Bytes) -> BoxFuture<'a, Option<Bytes>> {
        Box::pin(async move {
            {
                let contents = self.0.lock();
                let changed = contents.changes.get(key).map(|change| &change.value);
                if let Some(value) = changed.or_else(|| contents.cache.values().get(key)) {
                    return value.clone();
                }
            }
            let entry = self.scan(KeyRange::only(key)).await.pop();
            if entry.is_none() {
                self.0.lock().cache.put(key, None);
            }
            entry.map(|entry| entry.value)
        })
    }

    pub(super) fn scan(&self, range: KeyRange) -> BoxFuture<'_, Vec<Entry>> {
        Box::pin(async move {
            let entries = self.read(range).await;
            let mut contents = self.0.lock();
            for entry in &entries {
                contents.cache.put(&entry.key, Some(entry.value.clone()));
            }
            entries
        })
    }

    /// Returns the entries in `range` without caching them.
    async fn read(&self, mut range: KeyRange) -> Vec<Entry> {
        let mut found = Found::new(&range);
        let mut spare = SPARE_REMOVALS;
        range.skip_gaps(&self.0.lock().gaps);
        while !range.is_empty() {
            let most_removals = range.limit.saturating_add(spare);
            let rest = self.read_part(range, most_removals, &mut found).await;
            let Some(rest) = rest else { break };
            range = rest;
            range.limit = found.missing();
            // Removals that no read has passed yet need few requests if the parts grow.
            if !range.skip_gaps(&self.0.lock().gaps) {
                spare = spare.saturating_mul(4);
            }
        }
        found.entries
    }

    /// Reads `range` until it has passed `most_removals`, and returns the rest of it, if there is any.
    async fn read_part(
        &self,
        mut range: KeyRange,
        most_removals: usize,
        found: &mut Found,
    ) -> Option<KeyRange> {
        // A change may be confirmed and forgotten after the store has read its page, so the changes
        // are copied first. None is added meanwhile, because the caller borrows the collection.
        let known = self.0.lock().known(&range, most_removals);
        let last_removal = known.removed.get(most_removals - 1);
        let rest = last_removal.map(|key| range.split_after(key));

        let earlier = found.entries.len();
        or_cancel(range.read(known.keys, known.prefix, found).await).await;
        let entries = found.entries.get(earlier..).unwrap_or_default();
        range.add_gaps(&known.removed, entries, &mut self.0.lock().gaps);
        rest
    }

    #[cfg(feature = "cluster")]
    pub(crate) fn staged(&self) -> Vec<KeyState> {
        self.0.lock().staged().collect()
    }

    /// Returns the size of the changes that no step has taken. Fails if one cannot be stored.
    pub(crate) fn staged_bytes(&self) -> Result<usize, StoreError> {
        let contents = self.0.lock();
        let size = |change: KeyState| entry_size(&change.key, change.value.as_ref());
        let bytes = contents.staged().map(size).sum();
        contents.error.clone().map_or(Ok(bytes), Err)
    }

    /// Takes those changes for the write of `step`. Reads use them until they are confirmed.
    pub(crate) fn take_staged(&self, step: StepNumber) -> Option<StepEntries> {
        let mut contents = self.0.lock();
        let changes: Vec<_> = contents.staged().collect();
        if changes.is_empty() {
            return None;
        }
        for key in std::mem::take(&mut contents.staged) {
            if let Some(change) = contents.changes.get_mut(&key) {
                change.removed = None;
                change.step = Some(step);
            }
        }
        Some(StepEntries {
            prefix: contents.prefix.get_or_insert_with(new_prefix).clone(),
            changes,
            step,
            collection: self.clone(),
        })
    }
}

/// A counter would start again when the state is deleted, while its old records may still exist.
fn new_prefix() -> Bytes {
    let random = || Rng::from_os().next_u64().to_be_bytes();
    [&[ENTRY_PREFIX][..], &random(), &random()].concat().into()
}
