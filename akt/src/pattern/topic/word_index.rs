//! Finds topics by a word that follows a wildcard, which the order of their names cannot do.

use std::collections::BTreeSet;
use std::sync::Arc;

use xxhash_rust::xxh3::xxh3_64_with_seed;

/// A hash of a word and its position in a name. A collision only adds names that must be matched.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Word(u64);

impl Word {
    pub(super) fn at(position: usize, text: &str) -> Self {
        Self(xxh3_64_with_seed(text.as_bytes(), position as u64))
    }
}

/// Lists each name under each of its words but the first.
#[derive(Default)]
pub(super) struct WordIndex(BTreeSet<(Word, Arc<str>)>);

fn entries(name: &Arc<str>) -> impl Iterator<Item = (Word, Arc<str>)> {
    let words = name.split('.').enumerate().skip(1);
    words.map(|(position, text)| (Word::at(position, text), Arc::clone(name)))
}

impl WordIndex {
    pub(super) fn insert(&mut self, name: &Arc<str>) {
        self.0.extend(entries(name));
    }

    pub(super) fn remove(&mut self, name: &Arc<str>) {
        for entry in entries(name) {
            self.0.remove(&entry);
        }
    }

    /// Returns the names that may have `word`, in order.
    pub(super) fn names_with(&self, word: Word) -> impl Iterator<Item = &Arc<str>> {
        let following = self.0.range((word, Arc::<str>::default())..);
        following.map_while(move |(other, name)| (*other == word).then_some(name))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn removal_leaves_only_the_other_names() {
        let names = ["room.1.alerts", "room.2.alerts"].map(Arc::<str>::from);
        let mut index = WordIndex::default();
        for name in &names {
            index.insert(name);
        }
        index.remove(&names[0]);
        assert!(index.names_with(Word::at(2, "alerts")).eq([&names[1]]));
        index.remove(&names[1]);
        assert!(index.0.is_empty());
    }
}
