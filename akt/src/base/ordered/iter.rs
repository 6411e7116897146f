//! Iterators over the chunks of an [`OrderedMap`](super::OrderedMap). `flatten` would compile to several
//! times as much code.

#![allow(
    clippy::indexing_slicing,
    reason = "positions come from a search of the same chunks"
)]

/// The place of an entry. The end is the start of the chunk after the last.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Position {
    pub(super) chunk: usize,
    pub(super) index: usize,
}

impl Position {
    pub(super) const FIRST: Self = Self::start_of(0);

    pub(super) const fn start_of(chunk: usize) -> Self {
        Self { chunk, index: 0 }
    }

    pub(super) fn next<T>(self, chunks: &[Vec<T>]) -> Self {
        let index = self.index + 1;
        if index == chunks[self.chunk].len() {
            return Self::start_of(self.chunk + 1);
        }
        Self { index, ..self }
    }

    pub(super) fn previous<T>(mut self, chunks: &[Vec<T>]) -> Self {
        if self.index == 0 {
            self.chunk -= 1;
            self.index = chunks[self.chunk].len();
        }
        self.index -= 1;
        self
    }
}

pub(crate) struct Iter<'a, K, V> {
    chunks: &'a [Vec<(K, V)>],
    front: Position,
    /// After the last entry, and never before `front`.
    back: Position,
}

impl<'a, K, V> Iter<'a, K, V> {
    pub(super) fn new(chunks: &'a [Vec<(K, V)>], front: Position, back: Position) -> Self {
        Self {
            chunks,
            front,
            back,
        }
    }
}

impl<K, V> Clone for Iter<'_, K, V> {
    fn clone(&self) -> Self {
        Self { ..*self }
    }
}

impl<'a, K, V> Iterator for Iter<'a, K, V> {
    type Item = (&'a K, &'a V);

    fn next(&mut self) -> Option<Self::Item> {
        if self.front == self.back {
            return None;
        }
        let (key, value) = &self.chunks[self.front.chunk].as_slice()[self.front.index];
        self.front = self.front.next(self.chunks);
        Some((key, value))
    }

    /// Takes a step for each chunk that is left.
    fn size_hint(&self) -> (usize, Option<usize>) {
        let mut count = self.back.index;
        for chunk in self.front.chunk..self.back.chunk {
            count += self.chunks[chunk].len();
        }
        count -= self.front.index;
        (count, Some(count))
    }
}

impl<K, V> ExactSizeIterator for Iter<'_, K, V> {}

impl<K, V> DoubleEndedIterator for Iter<'_, K, V> {
    fn next_back(&mut self) -> Option<Self::Item> {
        if self.front == self.back {
            return None;
        }
        self.back = self.back.previous(self.chunks);
        let (key, value) = &self.chunks[self.back.chunk].as_slice()[self.back.index];
        Some((key, value))
    }
}

pub(crate) struct IterMut<'a, K, V> {
    entries: &'a mut [(K, V)],
    later_chunks: &'a mut [Vec<(K, V)>],
}

impl<'a, K, V> IterMut<'a, K, V> {
    pub(super) fn new(chunks: &'a mut [Vec<(K, V)>], front: Position) -> Self {
        match &mut chunks[front.chunk..] {
            [first, later_chunks @ ..] => Self {
                entries: &mut first.as_mut_slice()[front.index..],
                later_chunks,
            },
            later_chunks => Self {
                entries: &mut [],
                later_chunks,
            },
        }
    }
}

impl<'a, K, V> Iterator for IterMut<'a, K, V> {
    type Item = (&'a K, &'a mut V);

    fn next(&mut self) -> Option<Self::Item> {
        if self.entries.is_empty() {
            *self = Self::new(std::mem::take(&mut self.later_chunks), Position::FIRST);
        }
        let [(key, value), rest @ ..] = std::mem::take(&mut self.entries) else {
            return None;
        };
        self.entries = rest;
        Some((key, value))
    }
}
