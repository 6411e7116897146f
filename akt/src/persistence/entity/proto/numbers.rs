//! The numbers in an entity's row. The store's API has them as `u64`.

/// Is raised by each load, which fences the earlier activations.
#[derive(Default, Clone, Copy, PartialEq, Eq, Hash)]
pub(crate) struct Epoch(u64);

impl Epoch {
    /// Lower than any epoch in a store.
    pub(crate) const NO_ROW: Self = Self(0);

    pub(crate) fn new(stored: u64) -> Self {
        Self(stored)
    }

    pub(crate) fn get(self) -> u64 {
        self.0
    }
}

/// Counts the committed writes.
#[derive(Default, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(crate) struct Sequence(u64);

impl Sequence {
    pub(crate) const UNWRITTEN: Self = Self(0);

    pub(crate) fn new(stored: u64) -> Self {
        Self(stored)
    }

    pub(crate) fn get(self) -> u64 {
        self.0
    }

    pub(crate) fn next(self) -> Self {
        Self(self.0 + 1)
    }
}

/// Counts the events from 1. The default precedes the first.
#[derive(Default, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(crate) struct EventNumber(u64);

impl EventNumber {
    pub(crate) fn new(stored: u64) -> Self {
        Self(stored)
    }

    pub(crate) fn get(self) -> u64 {
        self.0
    }

    pub(crate) fn plus(self, events: usize) -> Self {
        Self(self.0 + events as u64)
    }

    pub(crate) fn events_since(self, earlier: Self) -> u64 {
        self.0.saturating_sub(earlier.0)
    }
}
