//! The consumer's message buffer, keyed by sequence number.
//!
//! Indexes are updated incrementally, so dispatches and reports never scan the buffer and the total
//! cost stays linear in the number of messages in flight.

use std::collections::{BTreeMap, BTreeSet};

use bytes::Bytes;

use crate::base::time::Instant;
use crate::pattern::delivery::proto::attempts::Attempts;
use crate::pattern::delivery::proto::frame::{Assembly, Part, Partial};
use crate::pattern::delivery::proto::ranges::{RangeSet, Ranges};

/// The state of a buffered message.
#[derive(Debug)]
pub(super) enum Entry<T> {
    Parts(Assembly),
    Ready {
        payload: T,
        attempts: Attempts,
        until: Option<Instant>,
    },
    Handed {
        payload: T,
        attempts: Attempts,
        handing: u64,
    },
    Done,
}

/// Messages beyond the confirmed ones.
#[derive(Debug)]
pub(super) struct Entries<T> {
    entries: BTreeMap<u64, Entry<T>>,
    parts: BTreeSet<u64>,
    ready: BTreeSet<u64>,
    /// Ready or handed.
    held: RangeSet,
    done: RangeSet,
    /// Buffer space charged to chunks.
    chunk_bytes: usize,
    /// The first sequence number not fully received.
    whole: u64,
}

impl<T> Entries<T> {
    /// Creates an empty buffer that starts at `first`.
    pub(super) fn new(first: u64) -> Self {
        Self {
            entries: BTreeMap::new(),
            parts: BTreeSet::new(),
            ready: BTreeSet::new(),
            held: RangeSet::default(),
            done: RangeSet::default(),
            chunk_bytes: 0,
            whole: first,
        }
    }

    // ---- getters

    pub(super) fn get(&self, seq: u64) -> Option<&Entry<T>> {
        self.entries.get(&seq)
    }

    #[cfg(test)]
    pub(super) fn len(&self) -> usize {
        self.entries.len()
    }

    /// Returns the buffer space charged to chunks, in bytes.
    pub(super) fn chunk_bytes(&self) -> usize {
        self.chunk_bytes
    }

    /// Returns the first ready message and its retry time, if all earlier messages have arrived.
    pub(super) fn first_ready(&self) -> Option<(u64, Option<Instant>)> {
        let seq = *self.ready.first()?;
        match self.entries.get(&seq) {
            Some(Entry::Ready { until, .. }) if seq < self.whole => Some((seq, *until)),
            _ => None,
        }
    }

    pub(super) fn held(&self) -> Ranges {
        self.held.ranges()
    }

    pub(super) fn done(&self) -> Ranges {
        self.done.ranges()
    }

    /// Returns the first partially received message.
    pub(super) fn partial(&self) -> Option<Partial> {
        let seq = *self.parts.first()?;
        match self.entries.get(&seq) {
            Some(Entry::Parts(assembly)) => {
                let missing = assembly.missing();
                Some(Partial { seq, missing })
            }
            _ => None,
        }
    }

    // ---- changes

    /// Inserts an entry and returns the previous one.
    pub(super) fn put(&mut self, seq: u64, entry: Entry<T>) -> Option<Entry<T>> {
        let old = self.entries.insert(seq, entry);
        if let Some(old) = &old {
            self.unlist(seq, old);
        }
        self.list(seq);
        self.advance();
        old
    }

    /// Adds a chunk, charging at least `least` bytes. Returns the message's size so far and, if it
    /// is complete, its chunks.
    pub(super) fn add_part(
        &mut self,
        seq: u64,
        part: Part,
        least: usize,
    ) -> Option<(usize, Option<Vec<Bytes>>)> {
        let count = part.count;
        let entry = self.entries.entry(seq).or_insert_with(|| {
            self.parts.insert(seq);
            Entry::Parts(Assembly::new(count, least))
        });
        let Entry::Parts(assembly) = entry else {
            return None;
        };
        let before = assembly.room();
        assembly.add(part);
        self.chunk_bytes += assembly.room() - before;
        Some((assembly.bytes(), assembly.complete()))
    }

    /// Removes a message.
    pub(super) fn remove(&mut self, seq: u64) {
        if let Some(old) = self.entries.remove(&seq) {
            self.unlist(seq, &old);
            self.whole = self.whole.min(seq);
        }
    }

    /// Retains only the entries that match `keep`.
    pub(super) fn retain(&mut self, keep: impl Fn(&Entry<T>) -> bool) {
        let entries = self.entries.iter();
        let dropped: Vec<_> = entries
            .filter(|(_, entry)| !keep(entry))
            .map(|(&seq, _)| seq)
            .collect();
        for seq in dropped {
            self.remove(seq);
        }
    }

    /// Removes all entries below `first`.
    pub(super) fn forget_below(&mut self, first: u64) {
        let later = self.entries.split_off(&first);
        let earlier = std::mem::replace(&mut self.entries, later);
        for (seq, entry) in &earlier {
            self.unlist(*seq, entry);
        }
        self.whole = self.whole.max(first);
        self.advance();
    }

    /// Removes a message if it is done.
    pub(super) fn forget_done(&mut self, seq: u64) -> bool {
        let done = matches!(self.entries.get(&seq), Some(Entry::Done));
        if done {
            self.entries.remove(&seq);
            self.done.remove(seq);
        }
        done
    }

    // ---- internals

    fn list(&mut self, seq: u64) {
        match self.entries.get(&seq) {
            Some(Entry::Parts(assembly)) => {
                self.parts.insert(seq);
                self.chunk_bytes += assembly.room();
            }
            Some(Entry::Ready { .. }) => {
                self.ready.insert(seq);
                self.held.insert(seq);
            }
            Some(Entry::Handed { .. }) => self.held.insert(seq),
            Some(Entry::Done) => self.done.insert(seq),
            None => {}
        }
    }

    fn unlist(&mut self, seq: u64, entry: &Entry<T>) {
        match entry {
            Entry::Parts(assembly) => {
                self.parts.remove(&seq);
                self.chunk_bytes -= assembly.room();
            }
            Entry::Ready { .. } => {
                self.ready.remove(&seq);
                self.held.remove(seq);
            }
            Entry::Handed { .. } => self.held.remove(seq),
            Entry::Done => self.done.remove(seq),
        }
    }

    fn advance(&mut self) {
        while matches!(
            self.entries.get(&self.whole),
            Some(Entry::Ready { .. } | Entry::Handed { .. } | Entry::Done)
        ) {
            self.whole += 1;
        }
    }
}
