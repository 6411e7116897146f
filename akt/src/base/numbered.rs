//! A map with `u64` keys that generates little code per value type.
//!
//! Every actor type instantiates several maps. Here the key index is not generic, so it is compiled
//! once. Standard maps would be monomorphized for each actor and make up a third of its code.

use std::collections::BTreeMap;

use slab::Slab;

/// A map from `u64` to `T`.
pub(crate) struct Numbered<T> {
    places: Places,
    values: Slab<T>,
}

impl<T> Default for Numbered<T> {
    fn default() -> Self {
        Self {
            places: Places::default(),
            values: Slab::new(),
        }
    }
}

impl<T> Numbered<T> {
    pub(crate) fn len(&self) -> usize {
        self.values.len()
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.values.is_empty()
    }

    pub(crate) fn contains(&self, number: u64) -> bool {
        self.places.of(number).is_some()
    }

    /// Inserts a value, dropping any previous value with that key.
    pub(crate) fn insert(&mut self, number: u64, value: T) {
        let place = self.values.insert(value);
        if let Some(before) = self.places.insert(number, place) {
            self.values.try_remove(before);
        }
    }

    pub(crate) fn remove(&mut self, number: u64) -> Option<T> {
        let value = self.values.try_remove(self.places.remove(number)?);
        give_memory_back(&mut self.values);
        value
    }

    pub(crate) fn get(&self, number: u64) -> Option<&T> {
        self.values.get(self.places.of(number)?)
    }

    pub(crate) fn get_mut(&mut self, number: u64) -> Option<&mut T> {
        self.values.get_mut(self.places.of(number)?)
    }

    /// Returns the keys above `number`, in order.
    pub(crate) fn numbers_after(&self, number: u64) -> Vec<u64> {
        self.places
            .0
            .range(number + 1..)
            .map(|(number, _)| *number)
            .collect()
    }

    /// In any order.
    pub(crate) fn values(&self) -> impl Iterator<Item = &T> {
        self.values.iter().map(|(_, value)| value)
    }

    /// In any order.
    pub(crate) fn values_mut(&mut self) -> impl Iterator<Item = &mut T> {
        self.values.iter_mut().map(|(_, value)| value)
    }

    /// In any order.
    pub(crate) fn into_values(self) -> impl Iterator<Item = T> {
        self.values.into_iter().map(|(_, value)| value)
    }
}

/// The capacity that is always retained.
const KEPT: usize = 64;

/// Frees a large slab once it is empty.
pub(crate) fn give_memory_back<T>(values: &mut Slab<T>) {
    if values.capacity() > KEPT && values.is_empty() {
        *values = Slab::new();
    }
}

/// Maps keys to slab indices.
#[derive(Default)]
struct Places(BTreeMap<u64, usize>);

impl Places {
    fn of(&self, number: u64) -> Option<usize> {
        self.0.get(&number).copied()
    }

    fn insert(&mut self, number: u64, place: usize) -> Option<usize> {
        self.0.insert(number, place)
    }

    fn remove(&mut self, number: u64) -> Option<usize> {
        self.0.remove(&number)
    }
}

#[cfg(all(test, not(akt_loom)))]
mod tests {
    use super::Numbered;

    #[test]
    fn insert_replaces_and_remove_deletes() {
        let mut map = Numbered::default();
        (0..100).for_each(|number| map.insert(number, number));
        map.insert(7, 70);
        assert_eq!(
            (map.len(), map.get(7), map.contains(100)),
            (100, Some(&70), false)
        );
        assert_eq!((map.remove(7), map.remove(7)), (Some(70), None));
        *map.get_mut(8).expect("it is there") += 1;
        map.values_mut().for_each(|value| *value += 1);
        assert_eq!(map.values().sum::<u64>(), 4950 - 7 + 1 + 99);
        assert_eq!(map.values().count(), 99);
    }

    #[test]
    fn memory_is_released_after_a_burst() {
        let mut map = Numbered::default();
        (0..10_000).for_each(|number| map.insert(number, number));
        (0..10_000).for_each(|number| {
            map.remove(number);
        });
        assert!(map.is_empty() && map.values.capacity() == 0);
    }
}
