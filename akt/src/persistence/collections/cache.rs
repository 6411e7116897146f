//! The entries that a collection has recently read or replaced.

use std::collections::{BTreeMap, VecDeque};

use bytes::Bytes;

use super::raw::entry_size;

const CAPACITY_BYTES: usize = 64 << 10;

/// Holds current values, including uncommitted ones. `None` shows that a key has no entry.
#[derive(Default)]
pub(super) struct Cache {
    values: BTreeMap<Bytes, Option<Bytes>>,
    /// The keys, in the order of their eviction.
    order: VecDeque<Bytes>,
    bytes: usize,
    entries: u64,
}

impl Cache {
    pub(super) fn values(&self) -> &BTreeMap<Bytes, Option<Bytes>> {
        &self.values
    }

    /// Returns the number of keys that have an entry.
    pub(super) fn entries(&self) -> u64 {
        self.entries
    }

    pub(super) fn put(&mut self, key: &Bytes, value: Option<Bytes>) {
        self.bytes += entry_size(key, value.as_ref());
        self.entries += u64::from(value.is_some());
        match self.values.insert(key.clone(), value) {
            Some(old) => self.subtract(key, old.as_ref()),
            None => self.order.push_back(key.clone()),
        }
        while self.bytes > CAPACITY_BYTES
            && let Some(oldest) = self.order.pop_front()
        {
            let old = self.values.remove(&oldest).flatten();
            self.subtract(&oldest, old.as_ref());
        }
    }

    fn subtract(&mut self, key: &[u8], value: Option<&Bytes>) {
        self.bytes -= entry_size(key, value);
        self.entries -= u64::from(value.is_some());
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn size_is_bounded_and_entries_are_counted() {
        let mut cache = Cache::default();
        for number in 0..3000_usize {
            let key = Bytes::from((number * number % 301).to_string());
            let size = if number == 2000 { 1 << 20 } else { number };
            let value = (!number.is_multiple_of(3)).then(|| Bytes::from(vec![0; size]));
            cache.put(&key, value);
            let values = || cache.values.values().flatten();
            assert!(values().map(Bytes::len).sum::<usize>() <= CAPACITY_BYTES);
            assert_eq!(values().count() as u64, cache.entries());
            assert_eq!(cache.order.len(), cache.values.len());
        }
    }
}
