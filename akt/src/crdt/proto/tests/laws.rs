//! The merge laws, and how each type resolves concurrent updates.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use super::{below, seeds};
use crate::cluster::service::framing::Reader;
use crate::crdt::key::Key;
use crate::crdt::proto::dots;
use crate::crdt::proto::state::{EMPTY, State};
use crate::crdt::types::{
    Crdt, Custom, Flag, GCounter, GSet, LWWRegister, MVRegister, Merge, ORMap, ORSet, PNCounter,
    Replicated, transact,
};

impl Merge for u16 {
    fn merge(&mut self, other: Self) {
        *self |= other;
    }
}

/// Returns the delta of an update by a writer whose clock shows `writer` seconds.
fn delta<T: Crdt>(base: &State, writer: u64, update: impl FnOnce(&mut Replicated<'_, T>)) -> State {
    let id = dots::writer(writer, 0);
    let now = Duration::from_secs(writer);
    transact(&Key::new("key"), base, id, now, update).unwrap().1
}

pub(super) fn value<T: Crdt>(state: &State) -> T::Value {
    transact(&Key::<T>::new("key"), state, 0, Duration::ZERO, |value| {
        value.value()
    })
    .unwrap()
    .0
}

fn join<'a>(states: impl IntoIterator<Item = &'a State>) -> State {
    let mut joined = State::default();
    states.into_iter().for_each(|state| joined.merge(state));
    joined
}

fn check_laws<T: Crdt>(update: fn(&mut Replicated<'_, T>, u64)) {
    for mut rng in seeds(20) {
        let mut replicas = <[State; 3]>::default();
        let mut deltas = Vec::new();
        for _ in 0..30 {
            let index = below(&mut rng, 3);
            let random = rng.next_u64() % 60;
            deltas.push(delta(&replicas[index], index as u64 + 1, |value| {
                update(value, random)
            }));
            replicas[index].merge(deltas.last().unwrap());
            replicas[below(&mut rng, 3)].merge(&deltas[below(&mut rng, deltas.len())]);
        }
        let full = join(&replicas);
        let mut all = [&deltas[..3], &replicas, &[State::tombstone()]].concat();
        all.extend(
            replicas
                .iter()
                .map(|state| join([state, &state.prune(dots::writer(3, 0))])),
        );
        for _ in 0..8 {
            let [a, b, c] = [(); 3].map(|()| &all[below(&mut rng, all.len())]);
            assert_eq!(join([a, a]), *a);
            assert_eq!(join([a, b]), join([b, a]));
            assert_eq!(join([a, b, c]), join([a, &join([b, c])]));
            assert_eq!(join([a, &b.diff(&a.context)]), join([a, b]));
            assert_eq!(a.digest() == b.digest(), a == b);
        }

        deltas.extend_from_within(..10);
        deltas.sort_by_cached_key(|_| rng.next_u64());
        assert_eq!(join(&deltas), full, "reordered and repeated");
        let partial = join(&deltas[..15]);
        assert_eq!(
            join([&partial, &full.diff(&partial.context)]),
            full,
            "lost and repaired"
        );
        let mut bytes = Vec::new();
        full.encode(&mut bytes);
        assert_eq!(State::decode(&mut Reader(&bytes)), Some(full));
    }
}

#[test]
fn counters_obey_the_laws() {
    check_laws::<GCounter>(|counter, n| counter.increment(n));
    check_laws::<PNCounter>(|counter, n| {
        counter.increment(n);
        counter.decrement(30);
    });
}

#[test]
fn registers_obey_the_laws() {
    check_laws::<Flag>(|flag, n| {
        if n < 30 {
            flag.enable()
        } else {
            flag.disable()
        }
    });
    check_laws::<LWWRegister<u64>>(|register, n| register.set(&n));
    check_laws::<MVRegister<u64>>(|register, n| register.set(&n));
    check_laws::<Custom<u16>>(|bits, n| bits.merge(1 << (n % 16)));
}

#[test]
fn collections_obey_the_laws() {
    check_laws::<GSet<u64>>(|set, n| _ = set.insert(&(n % 5)));
    check_laws::<ORSet<u64>>(|set, n| match n {
        0..40 => _ = set.insert(&(n % 5)),
        40..57 => _ = set.remove(&(n % 5)),
        _ => set.clear(),
    });
    check_laws::<ORMap<u64, ORMap<u64, PNCounter>>>(|map, n| match n {
        0..45 => map.entry(&(n % 2)).entry(&(n % 3)).increment(n),
        45..55 => _ = map.entry(&(n % 2)).remove(&(n % 3)),
        _ => _ = map.remove(&(n % 2)),
    });
}

/// Applies the first update, then the other two concurrently.
fn race<T: Crdt>([first, left, right]: [fn(&mut Replicated<'_, T>); 3]) -> T::Value {
    let base = delta(&EMPTY, 1, first);
    value::<T>(&join([
        &base,
        &delta(&base, 2, left),
        &delta(&base, 3, right),
    ]))
}

#[test]
fn concurrent_updates_resolve_by_type() {
    assert!(race::<Flag>([
        |v| v.enable(),
        |v| v.enable(),
        |v| v.disable()
    ]));
    assert!(!race::<Flag>([|v| v.enable(), |_| {}, |v| v.disable()]));
    assert_eq!(
        race::<PNCounter>([|v| v.increment(1), |v| v.increment(2), |v| v.decrement(7)]),
        -4
    );
    assert_eq!(
        race::<LWWRegister<u64>>([|v| v.set(&9), |v| v.set(&8), |v| v.set(&7)]),
        Some(7)
    );
    assert_eq!(
        race::<MVRegister<u64>>([|v| v.set(&9), |v| v.set(&8), |v| v.set(&7)]),
        [8, 7]
    );
    assert_eq!(
        race::<Custom<u16>>([|v| v.merge(1), |v| v.merge(2), |v| v.merge(4)]),
        7
    );
    let set = race::<ORSet<u64>>([
        |v| assert!(v.insert(&1) && v.insert(&2)),
        |v| assert!(!v.insert(&1)),
        |v| v.clear(),
    ]);
    assert_eq!(set, BTreeSet::from([1]));
    let map = race::<ORMap<u64, ORSet<u64>>>([
        |v| _ = v.entry(&0).insert(&1),
        |v| _ = v.entry(&0).insert(&2),
        |v| assert!(v.remove(&0)),
    ]);
    assert_eq!(map, BTreeMap::from([(0, [2].into())]));
}

#[test]
fn register_write_wins_despite_a_slow_clock() {
    let first = delta::<LWWRegister<u64>>(&EMPTY, 900, |v| v.set(&3));
    let concurrent = delta::<LWWRegister<u64>>(&EMPTY, 800, |v| v.set(&2));
    let last = delta::<LWWRegister<u64>>(&first, 5, |v| v.set(&1));
    assert_eq!(
        value::<LWWRegister<u64>>(&join([&first, &concurrent, &last])),
        Some(1)
    );
}

#[test]
fn key_created_with_two_types_keeps_both_values() {
    let counter = delta::<GCounter>(&EMPTY, 1, |v| v.increment(4));
    let both = join([
        &counter,
        &delta::<MVRegister<u64>>(&EMPTY, 2, |v| v.set(&5)),
    ]);
    assert_eq!(value::<GCounter>(&both), 4);
    assert_eq!(value::<MVRegister<u64>>(&both), [5]);
}

#[test]
fn concurrent_pruning_neither_double_counts_nor_revives() {
    type Map = ORMap<u64, GCounter>;
    let deltas: Vec<_> = (1..=9)
        .map(|writer| delta::<Map>(&EMPTY, writer, |v| v.entry(&0).increment(1)))
        .collect();
    let base = join(&deltas);
    let [low, high] = [4, 8].map(|start| base.prune(dots::writer(start, 0)));
    let pruned = join([&base, &high, &low, &base]);
    assert_eq!(value::<Map>(&pruned), [(0, 9)].into());
    assert_eq!(pruned.under(&[]).count(), 3);
    let removal = delta::<Map>(&base, 10, |v| v.clear());
    assert_eq!(value::<Map>(&join([&pruned, &removal])), [].into());
}

#[crate::message(name = "test.Item")]
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct OldItem {
    id: u8,
}

#[crate::message(name = "test.Item")]
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct NewItem {
    id: u8,
    color: Option<u8>,
}

#[test]
fn aliases_follow_merges_and_pruning() {
    let total = |state: &State| {
        value::<ORMap<NewItem, GCounter>>(state)
            .into_values()
            .collect::<Vec<_>>()
    };
    let mut state = State::default();
    for round in 1..=4 {
        state.merge(&delta::<ORMap<NewItem, GCounter>>(
            &state,
            2 * round,
            |map| {
                map.entry(&NewItem { id: 1, color: None }).increment(1);
            },
        ));
        // Another node writes this, so the cache stays in use.
        state.merge(&delta::<ORMap<OldItem, GCounter>>(
            &state.clone(),
            2 * round + 1,
            |map| {
                map.entry(&OldItem { id: 1 }).increment(10);
            },
        ));
        assert_eq!(total(&state), [11 * round]);
        state.merge(&state.prune(dots::writer(2 * round, 0)));
        assert_eq!(total(&state), [11 * round]);
    }
}
