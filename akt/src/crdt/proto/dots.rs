//! Dots, which identify writes, and causal contexts, which are sets of dots.
//!
//! ```text
//! dot = start:36 random:52 sequence:40      bits; `start` is in seconds since the Unix epoch
//!       └──── writer ────┘
//! ```
//!
//! A replica takes a new writer ID at every start, so it never reuses a dot. Dots sort by their
//! writer's age, so one range that begins at zero can replace the ranges of all old writers.

use std::collections::BTreeMap;
use std::ops::Range;

use bytes::BufMut;

use crate::cluster::service::framing::{Reader, put_len};

pub(crate) type Dot = u128;

const SEQUENCE_BITS: u32 = 40;
const RANDOM_BITS: u32 = 52;

/// Returns a writer ID, which is the dot with sequence number zero.
pub(crate) fn writer(start: u64, random: u64) -> Dot {
    (Dot::from(start) << RANDOM_BITS | Dot::from(random >> (64 - RANDOM_BITS))) << SEQUENCE_BITS
}

pub(crate) fn writer_of(dot: Dot) -> Dot {
    dot >> SEQUENCE_BITS << SEQUENCE_BITS
}

pub(crate) fn start_of(dot: Dot) -> u64 {
    u64::try_from(dot >> (RANDOM_BITS + SEQUENCE_BITS)).unwrap_or(u64::MAX)
}

/// A set of dots, as half-open ranges that neither overlap nor touch.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(crate) struct Context(BTreeMap<Dot, Dot>);

impl Context {
    pub(crate) const EMPTY: Self = Self(BTreeMap::new());

    /// Returns the last range that starts at or before `dot`.
    pub(super) fn last_from(&self, dot: Dot) -> Option<Range<Dot>> {
        self.0
            .range(..=dot)
            .next_back()
            .map(|(start, end)| *start..*end)
    }

    pub(crate) fn contains(&self, dot: Dot) -> bool {
        self.last_from(dot).is_some_and(|range| dot < range.end)
    }

    pub(crate) fn covers(&self, dots: Range<Dot>) -> bool {
        self.last_from(dots.start)
            .is_some_and(|range| dots.end <= range.end)
    }

    pub(crate) fn insert(&mut self, mut new: Range<Dot>) {
        if new.is_empty() {
            return;
        }
        while let Some(old) = self.last_from(new.end).filter(|old| old.end >= new.start) {
            self.0.remove(&old.start);
            new = new.start.min(old.start)..new.end.max(old.end);
        }
        self.0.insert(new.start, new.end);
    }

    pub(crate) fn ranges(&self) -> impl ExactSizeIterator<Item = Range<Dot>> {
        self.0.iter().map(|(start, end)| *start..*end)
    }

    /// Returns the ranges of the dots that `other` lacks.
    pub(crate) fn without(&self, other: &Self) -> Vec<Range<Dot>> {
        let mut missing = Vec::new();
        for range in self.ranges() {
            let before = other.last_from(range.start);
            let mut next = before.map_or(range.start, |before| before.end.max(range.start));
            for (start, end) in other.0.range(range.clone()) {
                missing.extend((next < *start).then_some(next..*start));
                next = *end;
            }
            missing.extend((next < range.end).then_some(next..range.end));
        }
        missing
    }

    /// Returns the writer's first unused dot.
    pub(crate) fn next(&self, writer: Dot) -> Dot {
        let last = self.last_from(writer | ((1 << SEQUENCE_BITS) - 1));
        last.map_or(0, |range| range.end).max(writer + 1)
    }

    /// Returns the writers that have not been pruned, oldest first.
    pub(crate) fn writers(&self) -> Vec<Dot> {
        let mut writers: Vec<_> = self.0.range(1..).map(|(dot, _)| writer_of(*dot)).collect();
        writers.dedup();
        writers
    }

    pub(crate) fn encode(&self, out: &mut Vec<u8>) {
        put_len(out, self.0.len());
        for range in self.ranges() {
            out.put_u128_le(range.start);
            out.put_u128_le(range.end);
        }
    }

    pub(crate) fn decode(input: &mut Reader<'_>) -> Option<Self> {
        let mut context = Self::EMPTY;
        for _ in 0..input.len()? {
            context.insert(input.u128()?..input.u128()?);
        }
        Some(context)
    }
}
