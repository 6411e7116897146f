//! Range-encoded sets of sequence numbers for consumer reports.

use std::collections::BTreeMap;

/// The maximum number of ranges per report. The rest are reported later, at the cost of a redundant
/// retransmission.
const RANGES_MAX: usize = 64;

/// A set of numbers, as inclusive ranges in ascending order.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(crate) struct Ranges(Vec<Span>);

/// The numbers from `first` to `last`, inclusive.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
struct Span {
    first: u64,
    last: u64,
}

impl Span {
    fn new(first: u64, last: u64) -> Self {
        Self { first, last }
    }
}

impl Ranges {
    /// The first [`RANGES_MAX`] ranges of ascending numbers.
    pub(crate) fn ascending(numbers: impl IntoIterator<Item = u64>) -> Self {
        let mut ranges: Vec<Span> = Vec::new();
        for number in numbers {
            if let Some(Span { last, .. }) = ranges.last_mut()
                && last.checked_add(1) == Some(number)
            {
                *last = number;
            } else if ranges.len() < RANGES_MAX {
                ranges.push(Span::new(number, number));
            } else {
                break;
            }
        }
        Self(ranges)
    }

    /// The greatest number.
    pub(crate) fn last(&self) -> Option<u64> {
        self.0.last().map(|span| span.last)
    }

    /// The numbers from `low` to `high`, without walking over what lies outside.
    pub(crate) fn within(&self, low: u64, high: u64) -> impl Iterator<Item = u64> {
        let parts = self.0.iter();
        parts.flat_map(move |span| span.first.max(low)..=span.last.min(high))
    }

    /// The numbers that are not in `known`.
    pub(crate) fn beyond(&self, known: &Self) -> Self {
        let mut known = known.0.iter().peekable();
        let mut new = Vec::new();
        for &Span { first, last } in &self.0 {
            let mut from = Some(first);
            while let Some(start) = from
                && let Some(skipped) = known.peek()
                && skipped.first <= last
            {
                if skipped.first > start {
                    new.push(Span::new(start, skipped.first - 1));
                }
                from = skipped.last.checked_add(1).map(|behind| behind.max(start));
                if skipped.last > last {
                    // This known range may also overlap the next range.
                    break;
                }
                known.next();
            }
            if let Some(start) = from.filter(|start| *start <= last) {
                new.push(Span::new(start, last));
            }
        }
        Self(new)
    }
}

/// A mutable set stored as ranges, so its cost depends on the number of ranges, not elements.
#[derive(Debug, Default)]
pub(super) struct RangeSet(BTreeMap<u64, u64>);

impl RangeSet {
    pub(super) fn insert(&mut self, number: u64) {
        let before = self.holder(number);
        if before.is_some_and(|span| span.last >= number) {
            return;
        }
        let after = number.checked_add(1).and_then(|next| self.0.remove(&next));
        let first = match before {
            Some(span) if span.last.checked_add(1) == Some(number) => span.first,
            _ => number,
        };
        self.0.insert(first, after.unwrap_or(number));
    }

    pub(super) fn remove(&mut self, number: u64) {
        let Some(Span { first, last }) = self.holder(number).filter(|span| span.last >= number)
        else {
            return;
        };
        self.0.remove(&first);
        if first < number {
            self.0.insert(first, number - 1);
        }
        if number < last {
            self.0.insert(number + 1, last);
        }
    }

    /// The first [`RANGES_MAX`] ranges.
    pub(super) fn ranges(&self) -> Ranges {
        let ranges = self.0.iter().take(RANGES_MAX);
        Ranges(
            ranges
                .map(|(&first, &last)| Span::new(first, last))
                .collect(),
        )
    }

    /// The last range that begins at or before a number.
    fn holder(&self, number: u64) -> Option<Span> {
        let mut before = self.0.range(..=number);
        before
            .next_back()
            .map(|(&first, &last)| Span::new(first, last))
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::{RangeSet, Ranges, Span};
    use crate::base::rng::Rng;

    fn numbers(rng: &mut Rng) -> BTreeSet<u64> {
        let few = rng.next_u64() % 20;
        (0..few).map(|_| rng.next_u64() % 30).collect()
    }

    #[test]
    fn beyond_is_set_difference() {
        for seed in 0..500 {
            println!("AKT_SEED={seed}");
            let mut rng = Rng::seeded(seed);
            let new = numbers(&mut rng);
            let old = numbers(&mut rng);
            let ranges = |set: &BTreeSet<u64>| Ranges::ascending(set.iter().copied());
            let expected = ranges(&new.difference(&old).copied().collect());
            assert_eq!(ranges(&new).beyond(&ranges(&old)), expected);
        }
        let all = Ranges(vec![Span::new(0, u64::MAX)]);
        assert_eq!(all.beyond(&all), Ranges::default());
        assert_eq!(
            all.beyond(&Ranges(vec![Span::new(5, 6)])),
            Ranges(vec![Span::new(0, 4), Span::new(7, u64::MAX)])
        );
    }

    #[test]
    fn ranges_track_a_changing_set() {
        for seed in 0..100 {
            println!("AKT_SEED={seed}");
            let mut rng = Rng::seeded(seed);
            let mut set = RangeSet::default();
            let mut model = BTreeSet::new();
            for _ in 0..200 {
                let number = rng.next_u64() % 40;
                if rng.next_u64().is_multiple_of(3) {
                    set.remove(number);
                    model.remove(&number);
                } else {
                    set.insert(number);
                    model.insert(number);
                }
                assert_eq!(set.ranges(), Ranges::ascending(model.iter().copied()));
            }
        }
        let mut set = RangeSet::default();
        set.insert(u64::MAX);
        set.insert(u64::MAX - 1);
        set.remove(u64::MAX);
        assert_eq!(set.ranges(), Ranges::ascending([u64::MAX - 1]));
    }
}
