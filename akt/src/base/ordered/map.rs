//! A map that keeps its entries in short sorted vectors.

#![allow(
    clippy::indexing_slicing,
    reason = "positions come from a search of the same chunks"
)]

use std::borrow::Borrow;
use std::cmp::Ordering;
use std::fmt;
use std::ops::{Bound, RangeBounds};

use super::iter::{Iter, IterMut, Position};

/// The most entries in a chunk, and so the most that an insertion or a removal moves.
const CHUNK_ENTRIES: usize = if cfg!(test) { 4 } else { 64 };

/// A map in the order of its keys, with the methods of `BTreeMap`.
#[derive(Clone)]
pub(crate) struct OrderedMap<K, V> {
    /// None is empty, and together they are sorted.
    chunks: Vec<Vec<(K, V)>>,
    len: usize,
}

/// Returns the first index below `count` that is not before, or else `count`.
fn bisect(count: usize, is_before: &dyn Fn(usize) -> bool) -> usize {
    let mut low = 0;
    let mut high = count;
    while low < high {
        let middle = low + (high - low) / 2;
        if is_before(middle) {
            low = middle + 1;
        } else {
            high = middle;
        }
    }
    low
}

impl<K, V> OrderedMap<K, V> {
    pub(crate) const fn new() -> Self {
        Self {
            chunks: Vec::new(),
            len: 0,
        }
    }

    pub(crate) fn len(&self) -> usize {
        self.len
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.len == 0
    }

    pub(crate) fn clear(&mut self) {
        *self = Self::new();
    }

    pub(crate) fn iter(&self) -> Iter<'_, K, V> {
        Iter::new(&self.chunks, Position::FIRST, self.end())
    }

    pub(crate) fn iter_mut(&mut self) -> IterMut<'_, K, V> {
        IterMut::new(&mut self.chunks, Position::FIRST)
    }

    pub(crate) fn keys(&self) -> impl DoubleEndedIterator<Item = &K> + ExactSizeIterator + Clone {
        self.iter().map(key_of)
    }

    pub(crate) fn values(&self) -> impl DoubleEndedIterator<Item = &V> + ExactSizeIterator + Clone {
        self.iter().map(value_of)
    }

    pub(crate) fn values_mut(&mut self) -> impl Iterator<Item = &mut V> {
        self.iter_mut().map(value_of)
    }

    pub(crate) fn into_keys(self) -> impl DoubleEndedIterator<Item = K> + ExactSizeIterator {
        self.into_iter().map(key_of)
    }

    pub(crate) fn into_values(self) -> impl DoubleEndedIterator<Item = V> + ExactSizeIterator {
        self.into_iter().map(value_of)
    }

    pub(crate) fn first_key_value(&self) -> Option<(&K, &V)> {
        self.iter().next()
    }

    pub(crate) fn last_key_value(&self) -> Option<(&K, &V)> {
        self.iter().next_back()
    }

    pub(crate) fn first_entry(&mut self) -> Option<OccupiedEntry<'_, K, V>> {
        let at = Position::FIRST;
        (self.len > 0).then_some(OccupiedEntry { map: self, at })
    }

    pub(crate) fn pop_first(&mut self) -> Option<(K, V)> {
        (self.len > 0).then(|| self.remove_at(Position::FIRST))
    }

    pub(crate) fn pop_last(&mut self) -> Option<(K, V)> {
        (self.len > 0).then(|| self.remove_at(self.end().previous(&self.chunks)))
    }

    pub(crate) fn retain(&mut self, mut keeps: impl FnMut(&K, &mut V) -> bool) {
        let mut at = Position::FIRST;
        while self
            .extract_next(&mut at, &mut |key, value| Some(!keeps(key, value)))
            .is_some()
        {}
    }

    fn end(&self) -> Position {
        Position::start_of(self.chunks.len())
    }

    /// Returns the position of the first key that is not before, or else the end.
    fn partition(&self, is_before: &dyn Fn(&K) -> bool) -> Position {
        let chunks = self.chunks.as_slice();
        let ends_before = |chunk: usize| {
            let entries = chunks[chunk].as_slice();
            is_before(&entries[entries.len() - 1].0)
        };
        let chunk = bisect(chunks.len(), &ends_before);
        if chunk == chunks.len() {
            return Position::start_of(chunk);
        }
        let entries = chunks[chunk].as_slice();
        let index = bisect(entries.len() - 1, &|index| is_before(&entries[index].0));
        Position { chunk, index }
    }

    fn at(&self, at: Position) -> &(K, V) {
        &self.chunks.as_slice()[at.chunk].as_slice()[at.index]
    }

    fn at_mut(&mut self, at: Position) -> &mut (K, V) {
        &mut self.chunks.as_mut_slice()[at.chunk].as_mut_slice()[at.index]
    }

    /// Returns where the entry is afterwards.
    fn insert_at(&mut self, mut at: Position, entry: (K, V)) -> Position {
        if at.chunk == self.chunks.len() {
            // Ascending keys fill each chunk, instead of splitting it.
            match self.chunks.as_slice() {
                [.., last] if last.len() < CHUNK_ENTRIES => {
                    at.chunk -= 1;
                    at.index = last.len();
                }
                _ => self.chunks.insert(at.chunk, Vec::new()),
            }
        } else if self.chunks.as_slice()[at.chunk].len() == CHUNK_ENTRIES {
            let half = CHUNK_ENTRIES / 2;
            let upper = self.chunks.as_mut_slice()[at.chunk].split_off(half);
            self.chunks.insert(at.chunk + 1, upper);
            if at.index > half {
                at.chunk += 1;
                at.index -= half;
            }
        }
        self.chunks.as_mut_slice()[at.chunk].insert(at.index, entry);
        self.len += 1;
        at
    }

    fn remove_at(&mut self, at: Position) -> (K, V) {
        let entries = &mut self.chunks.as_mut_slice()[at.chunk];
        let entry = entries.remove(at.index);
        self.len -= 1;
        let left = entries.len();
        if left == 0 {
            self.chunks.remove(at.chunk);
        } else if left <= entries.capacity() / 8 {
            entries.shrink_to(2 * left);
        }
        entry
    }

    /// Removes the next entry from `at` on that is selected, and leaves `at` at its successor. The
    /// search ends if `selects` returns `None`.
    fn extract_next(
        &mut self,
        at: &mut Position,
        selects: &mut dyn FnMut(&K, &mut V) -> Option<bool>,
    ) -> Option<(K, V)> {
        while at.chunk < self.chunks.len() {
            let (key, value) = self.at_mut(*at);
            let is_selected = selects(key, value)?;
            let next = at.next(&self.chunks);
            if is_selected {
                let entry = self.remove_at(*at);
                // The successor has moved here, unless it starts a chunk that has kept its index.
                if next.chunk > at.chunk && at.index > 0 {
                    *at = next;
                }
                return Some(entry);
            }
            *at = next;
        }
        None
    }
}

fn key_of<K, V>((key, _): (K, V)) -> K {
    key
}

fn value_of<K, V>((_, value): (K, V)) -> V {
    value
}

impl<K: Ord, V> OrderedMap<K, V> {
    /// Returns where the key is, or else where it belongs.
    fn find<Q: Ord + ?Sized>(&self, key: &Q) -> Result<Position, Position>
    where
        K: Borrow<Q>,
    {
        let at = self.partition(&|own| matches!(own.borrow().cmp(key), Ordering::Less));
        if at.chunk < self.chunks.len() && self.at(at).0.borrow() == key {
            Ok(at)
        } else {
            Err(at)
        }
    }

    pub(crate) fn contains_key<Q: Ord + ?Sized>(&self, key: &Q) -> bool
    where
        K: Borrow<Q>,
    {
        self.find(key).is_ok()
    }

    pub(crate) fn get<Q: Ord + ?Sized>(&self, key: &Q) -> Option<&V>
    where
        K: Borrow<Q>,
    {
        Some(&self.at(self.find(key).ok()?).1)
    }

    pub(crate) fn get_key_value<Q: Ord + ?Sized>(&self, key: &Q) -> Option<(&K, &V)>
    where
        K: Borrow<Q>,
    {
        let (key, value) = self.at(self.find(key).ok()?);
        Some((key, value))
    }

    pub(crate) fn get_mut<Q: Ord + ?Sized>(&mut self, key: &Q) -> Option<&mut V>
    where
        K: Borrow<Q>,
    {
        Some(&mut self.at_mut(self.find(key).ok()?).1)
    }

    pub(crate) fn remove<Q: Ord + ?Sized>(&mut self, key: &Q) -> Option<V>
    where
        K: Borrow<Q>,
    {
        Some(self.remove_at(self.find(key).ok()?).1)
    }

    pub(crate) fn remove_entry<Q: Ord + ?Sized>(&mut self, key: &Q) -> Option<(K, V)>
    where
        K: Borrow<Q>,
    {
        Some(self.remove_at(self.find(key).ok()?))
    }

    pub(crate) fn insert(&mut self, key: K, value: V) -> Option<V> {
        match self.find(&key) {
            Ok(at) => Some(std::mem::replace(&mut self.at_mut(at).1, value)),
            Err(at) => {
                self.insert_at(at, (key, value));
                None
            }
        }
    }

    pub(crate) fn entry(&mut self, key: K) -> Entry<'_, K, V> {
        match self.find(&key) {
            Ok(at) => Entry::Occupied(OccupiedEntry { map: self, at }),
            Err(at) => Entry::Vacant(VacantEntry { map: self, at, key }),
        }
    }

    /// Moves the entries of `other` here. They replace those with the same keys.
    pub(crate) fn append(&mut self, other: &mut Self) {
        self.extend(std::mem::take(other));
    }

    /// Removes and returns the entries from `key` on.
    pub(crate) fn split_off(&mut self, key: &K) -> Self {
        let (Ok(at) | Err(at)) = self.find(key);
        let mut chunks = self.chunks.split_off(at.chunk);
        if at.index > 0 {
            let upper = chunks[0].split_off(at.index);
            self.chunks.push(std::mem::replace(&mut chunks[0], upper));
        }
        let len = chunks.iter().map(Vec::len).sum();
        self.len -= len;
        Self { chunks, len }
    }

    fn start_of<Q: Ord + ?Sized>(&self, bound: Bound<&Q>) -> Position
    where
        K: Borrow<Q>,
    {
        self.partition(&|key| match bound {
            Bound::Included(start) => key.borrow() < start,
            Bound::Excluded(start) => key.borrow() <= start,
            Bound::Unbounded => false,
        })
    }

    /// Unlike that of `BTreeMap`, it returns nothing if the range ends before it starts.
    pub(crate) fn range<Q: Ord + ?Sized, R: RangeBounds<Q>>(&self, range: R) -> Iter<'_, K, V>
    where
        K: Borrow<Q>,
    {
        let front = self.start_of(range.start_bound());
        let back = self.partition(&|key| is_within(key.borrow(), range.end_bound()));
        Iter::new(&self.chunks, front, back.max(front))
    }

    pub(crate) fn range_mut(
        &mut self,
        range: impl RangeBounds<K>,
    ) -> impl Iterator<Item = (&K, &mut V)> {
        let front = self.start_of(range.start_bound());
        let rest = IterMut::new(&mut self.chunks, front);
        rest.take_while(move |(key, _)| is_within(*key, range.end_bound()))
    }

    /// Removes the selected entries of a range, as far as the iterator is advanced.
    pub(crate) fn extract_if(
        &mut self,
        range: impl RangeBounds<K>,
        mut selects: impl FnMut(&K, &mut V) -> bool,
    ) -> impl Iterator<Item = (K, V)> {
        let mut at = self.start_of(range.start_bound());
        std::iter::from_fn(move || {
            self.extract_next(&mut at, &mut |key, value| {
                is_within(key, range.end_bound()).then(|| selects(key, value))
            })
        })
    }
}

fn is_within<Q: Ord + ?Sized>(key: &Q, end: Bound<&Q>) -> bool {
    match end {
        Bound::Included(end) => key <= end,
        Bound::Excluded(end) => key < end,
        Bound::Unbounded => true,
    }
}

/// The place of one key in a map.
pub(crate) enum Entry<'a, K, V> {
    Occupied(OccupiedEntry<'a, K, V>),
    Vacant(VacantEntry<'a, K, V>),
}

pub(crate) struct OccupiedEntry<'a, K, V> {
    map: &'a mut OrderedMap<K, V>,
    at: Position,
}

pub(crate) struct VacantEntry<'a, K, V> {
    map: &'a mut OrderedMap<K, V>,
    at: Position,
    key: K,
}

impl<'a, K, V> Entry<'a, K, V> {
    pub(crate) fn or_insert_with(self, make: impl FnOnce() -> V) -> &'a mut V {
        match self {
            Self::Occupied(entry) => entry.into_mut(),
            Self::Vacant(entry) => entry.insert(make()),
        }
    }

    pub(crate) fn or_insert(self, value: V) -> &'a mut V {
        self.or_insert_with(|| value)
    }

    pub(crate) fn or_default(self) -> &'a mut V
    where
        V: Default,
    {
        self.or_insert_with(V::default)
    }
}

impl<'a, K, V> OccupiedEntry<'a, K, V> {
    pub(crate) fn key(&self) -> &K {
        &self.map.at(self.at).0
    }

    pub(crate) fn get(&self) -> &V {
        &self.map.at(self.at).1
    }

    pub(crate) fn get_mut(&mut self) -> &mut V {
        &mut self.map.at_mut(self.at).1
    }

    pub(crate) fn into_mut(self) -> &'a mut V {
        &mut self.map.at_mut(self.at).1
    }

    pub(crate) fn remove(self) -> V {
        self.remove_entry().1
    }

    pub(crate) fn remove_entry(self) -> (K, V) {
        self.map.remove_at(self.at)
    }
}

impl<'a, K, V> VacantEntry<'a, K, V> {
    pub(crate) fn insert(self, value: V) -> &'a mut V {
        let at = self.map.insert_at(self.at, (self.key, value));
        &mut self.map.at_mut(at).1
    }
}

impl<K, V> Default for OrderedMap<K, V> {
    fn default() -> Self {
        Self::new()
    }
}

impl<K: fmt::Debug, V: fmt::Debug> fmt::Debug for OrderedMap<K, V> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_map().entries(self).finish()
    }
}

/// Equal maps can be divided into different chunks.
impl<K: PartialEq, V: PartialEq> PartialEq for OrderedMap<K, V> {
    fn eq(&self, other: &Self) -> bool {
        let mut others = other.iter();
        self.len == other.len && self.iter().all(|entry| Some(entry) == others.next())
    }
}

impl<K: Eq, V: Eq> Eq for OrderedMap<K, V> {}

impl<K: Ord, V> Extend<(K, V)> for OrderedMap<K, V> {
    fn extend<I: IntoIterator<Item = (K, V)>>(&mut self, entries: I) {
        for (key, value) in entries {
            self.insert(key, value);
        }
    }
}

impl<K: Ord, V> FromIterator<(K, V)> for OrderedMap<K, V> {
    fn from_iter<I: IntoIterator<Item = (K, V)>>(entries: I) -> Self {
        let mut map = Self::new();
        map.extend(entries);
        map
    }
}

impl<K: Ord, V, const N: usize> From<[(K, V); N]> for OrderedMap<K, V> {
    fn from(entries: [(K, V); N]) -> Self {
        Self::from_iter(entries)
    }
}

impl<K: Ord + Borrow<Q>, Q: Ord + ?Sized, V> std::ops::Index<&Q> for OrderedMap<K, V> {
    type Output = V;

    fn index(&self, key: &Q) -> &V {
        self.get(key).expect("the map has the key")
    }
}

impl<K, V> IntoIterator for OrderedMap<K, V> {
    type Item = (K, V);
    type IntoIter = std::vec::IntoIter<(K, V)>;

    fn into_iter(mut self) -> Self::IntoIter {
        let mut entries = Vec::with_capacity(self.len);
        for chunk in self.chunks.as_mut_slice() {
            entries.append(chunk);
        }
        entries.into_iter()
    }
}

impl<'a, K, V> IntoIterator for &'a OrderedMap<K, V> {
    type Item = (&'a K, &'a V);
    type IntoIter = Iter<'a, K, V>;

    fn into_iter(self) -> Self::IntoIter {
        self.iter()
    }
}

impl<'a, K, V> IntoIterator for &'a mut OrderedMap<K, V> {
    type Item = (&'a K, &'a mut V);
    type IntoIter = IterMut<'a, K, V>;

    fn into_iter(self) -> Self::IntoIter {
        self.iter_mut()
    }
}
