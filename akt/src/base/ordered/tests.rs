//! Compares the collections and the sort with those of the standard library.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Bound;

use proptest::prelude::*;

use super::{CompactSort, OrderedMap, OrderedSet};

type Range = (Bound<u8>, Bound<u8>);

#[derive(Debug, Clone)]
enum Operation {
    Insert(u8, u8),
    Add(u8, u8),
    Remove(u8),
    SplitOff(u8),
    PopFirst,
    PopLast,
    KeepUnlessDivisible(u8),
    Increment(Range),
    ExtractOdd { range: Range, limit: usize },
    Read(Range),
}

fn range() -> impl Strategy<Value = Range> {
    let bound = |kind: u8, key| match kind {
        0 => Bound::Unbounded,
        1 | 2 => Bound::Included(key),
        _ => Bound::Excluded(key),
    };
    (0..5_u8, 0..64_u8, 0..5_u8, 1..64_u8).prop_map(move |(start_kind, start, end_kind, length)| {
        (bound(start_kind, start), bound(end_kind, start + length))
    })
}

fn operation() -> impl Strategy<Value = Operation> {
    prop_oneof![
        8 => (0..64_u8, any::<u8>()).prop_map(|(key, value)| Operation::Insert(key, value)),
        4 => (0..64_u8, any::<u8>()).prop_map(|(key, value)| Operation::Add(key, value)),
        3 => (0..64_u8).prop_map(Operation::Remove),
        1 => (32..64_u8).prop_map(Operation::SplitOff),
        1 => prop_oneof![Just(Operation::PopFirst), Just(Operation::PopLast)],
        1 => (2..20_u8).prop_map(Operation::KeepUnlessDivisible),
        1 => range().prop_map(Operation::Increment),
        1 => (range(), 0..9_usize).prop_map(|(range, limit)| Operation::ExtractOdd { range, limit }),
        2 => range().prop_map(Operation::Read),
    ]
}

/// Applies an operation to either kind of map, and describes its result and the map.
macro_rules! apply {
    ($map:ident, $operation:expr) => {{
        let result = match $operation.clone() {
            Operation::Insert(key, value) => format!("{:?}", $map.insert(key, value)),
            Operation::Add(key, value) => {
                *$map.entry(key).or_default() ^= value;
                format!("{:?}", $map.get(&key))
            }
            Operation::Remove(key) => format!("{:?}", $map.remove(&key)),
            Operation::SplitOff(key) => {
                let upper = $map.split_off(&key);
                format!("{} {upper:?}", upper.len())
            }
            Operation::PopFirst => format!("{:?}", $map.pop_first()),
            Operation::PopLast => format!("{:?}", $map.pop_last()),
            Operation::KeepUnlessDivisible(divisor) => {
                $map.retain(|_, value| *value % divisor != 0);
                String::new()
            }
            Operation::Increment(range) => {
                let values = $map.range_mut(range).map(|(_, value)| value);
                values.for_each(|value| *value = value.wrapping_add(1));
                String::new()
            }
            Operation::ExtractOdd { range, limit } => {
                let odd = $map.extract_if(range, |_, value| *value % 2 == 1);
                format!("{:?}", Vec::from_iter(odd.take(limit)))
            }
            Operation::Read(range) => {
                let forward = Vec::from_iter($map.range(range));
                let backward = Vec::from_iter($map.range(range).rev());
                format!("{forward:?} {backward:?}")
            }
        };
        format!("{result} {} {} {:?}", $map.len(), $map.keys().len(), $map)
    }};
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(64))]

    #[test]
    fn map_behaves_like_a_btree_map(operations in prop::collection::vec(operation(), 0..200)) {
        let mut map = OrderedMap::<u8, u8>::new();
        let mut model = BTreeMap::<u8, u8>::new();
        for operation in &operations {
            prop_assert_eq!(apply!(map, operation), apply!(model, operation));
        }
        // Ascending keys give other chunks.
        prop_assert_eq!(&map, &OrderedMap::from_iter(model.clone()));
        prop_assert!(map.into_iter().eq(model));
    }

    #[test]
    fn set_behaves_like_a_btree_set(one: Vec<u8>, other: Vec<u8>) {
        let set = &OrderedSet::from_iter(one.clone()) - &OrderedSet::from_iter(other.clone());
        let model = &BTreeSet::from_iter(one) - &BTreeSet::from_iter(other);
        prop_assert_eq!([set.first(), set.last()], [model.first(), model.last()]);
        prop_assert!(set.into_iter().eq(model));
    }

    #[cfg(feature = "remote")]
    #[test]
    fn encoding_is_that_of_the_standard_collections(model: BTreeMap<u8, BTreeSet<u8>>) {
        let encode = |write: &dyn Fn(&mut Vec<u8>)| {
            let mut bytes = Vec::new();
            write(&mut bytes);
            bytes
        };
        let bytes = encode(&|out| ciborium::into_writer(&model, out).unwrap());
        let map: OrderedMap<u8, OrderedSet<u8>> = ciborium::from_reader(&bytes[..]).unwrap();
        prop_assert_eq!(encode(&|out| ciborium::into_writer(&map, out).unwrap()), bytes);
    }

    #[test]
    fn sort_is_stable(mut items: Vec<u8>) {
        let mut expected = items.clone();
        expected.sort_by_key(|item| item % 8);
        let mut cached = items.clone();
        cached.compact_sort_by_cached_key(|item| item % 8);
        prop_assert_eq!(&cached, &expected);
        items.compact_sort_by_key(|item| item % 8);
        prop_assert_eq!(items, expected);
    }
}
