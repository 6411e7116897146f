//! Consistent hashing with bounded loads.
//!
//! Each routee has several points on a ring, and a key belongs to the owner of the next point.
//! Adding or removing a routee moves only the keys it gains or loses. With bounded loads, a key
//! skips overloaded routees.
//!
//! See David Karger et al., "Consistent Hashing and Random Trees", 1997, and Vahab Mirrokni, Mikkel
//! Thorup and Morteza Zadimoghaddam, "Consistent Hashing with Bounded Loads", 2016.

use std::hash::{BuildHasher, Hash, Hasher};

use xxhash_rust::xxh3::{Xxh3, xxh3_64_with_seed};

use crate::actor::MessageInfo;
use crate::base::limits::{ROUTER_LOAD_FLOOR, ROUTER_VIRTUAL_NODES};

/// The hash of a key.
pub(super) fn hash_of<K: Hash + ?Sized>(key: &K) -> u64 {
    let mut hasher = Xxh3::new();
    key.hash(&mut hasher);
    hasher.finish()
}

/// Hashes the key that its argument writes.
type HashFunction = dyn Fn(&dyn Fn(&mut dyn Hasher)) -> u64 + Send + Sync;

/// Returns the position of a message's key on the ring, if it has a key.
type KeyFunction = dyn Fn(&Hashing, &MessageInfo<'_>) -> Option<u64> + Send + Sync;

/// The settings of a router's ring.
pub(super) struct Hashing {
    pub(super) virtual_nodes: u32,
    custom: Option<Box<HashFunction>>,
    pub(super) key_of: Option<Box<KeyFunction>>,
}

impl Default for Hashing {
    fn default() -> Self {
        Self {
            virtual_nodes: ROUTER_VIRTUAL_NODES,
            custom: None,
            key_of: None,
        }
    }
}

impl Hashing {
    pub(super) fn set_hasher(&mut self, builder: impl BuildHasher + Send + Sync + 'static) {
        self.custom = Some(Box::new(move |write| {
            let mut hasher = builder.build_hasher();
            write(&mut hasher);
            hasher.finish()
        }));
    }

    /// Returns the position of a key on the ring.
    pub(super) fn position<K: Hash + ?Sized>(&self, key: &K) -> u64 {
        match &self.custom {
            // Hashed again, or a 32-bit function would put all keys before the first point.
            Some(custom) => hash_of(&custom(&|mut hasher| key.hash(&mut hasher))),
            None => hash_of(key),
        }
    }
}

/// The points of all routees, in order.
#[derive(Debug, Default)]
pub(super) struct Ring {
    /// Each position with the index of its routee.
    points: Vec<(u64, usize)>,
    /// The seed of each routee.
    seeds: Vec<u64>,
}

impl Ring {
    /// Returns the ring for one seed per routee. Seeds determine the points and should be distinct.
    ///
    /// It copies the points of the routees that the two rings start and end with, and computes only the others.
    /// `virtual_nodes` must therefore be the same for both.
    pub(super) fn with_seeds(&self, seeds: Vec<u64>, virtual_nodes: u32) -> Self {
        debug_assert_eq!(self.points.len(), self.seeds.len() * virtual_nodes as usize);
        let is_same = |(old, new): &(&u64, &u64)| old == new;
        let head = self.seeds.iter().zip(&seeds).take_while(is_same).count();
        let from_end = self
            .seeds
            .iter()
            .skip(head)
            .rev()
            .zip(seeds.iter().skip(head).rev());
        let tail = from_end.take_while(is_same).count();
        let old_tail = self.seeds.len() - tail;
        let new_tail = seeds.len() - tail;

        let mut added = Vec::new();
        for (routee, seed) in seeds.iter().enumerate().take(new_tail).skip(head) {
            let nodes = 0..virtual_nodes;
            added.extend(nodes.map(|node| (xxh3_64_with_seed(&node.to_le_bytes(), *seed), routee)));
        }
        added.sort_unstable();

        let mut added = added.into_iter().peekable();
        let mut points = Vec::with_capacity(seeds.len() * virtual_nodes as usize);
        for &(position, routee) in &self.points {
            if (head..old_tail).contains(&routee) {
                continue;
            }
            let routee = if routee < head {
                routee
            } else {
                routee - old_tail + new_tail
            };
            while let Some(earlier) = added.next_if(|point| *point < (position, routee)) {
                points.push(earlier);
            }
            points.push((position, routee));
        }
        points.extend(added);
        Self { points, seeds }
    }

    /// Visits each routee once in ring order, starting with the key's owner.
    pub(super) fn walk(&self, hash: u64) -> Walk<'_> {
        Walk {
            ring: self,
            at: self.points.partition_point(|&(point, _)| point < hash),
            left: self.points.len(),
            first: None,
            seen: Vec::new(),
        }
    }
}

/// The iterator returned by [`Ring::walk`].
pub(super) struct Walk<'a> {
    ring: &'a Ring,
    at: usize,
    /// The number of unvisited points.
    left: usize,
    first: Option<usize>,
    /// Visited routees. Allocated lazily, since most walks stop at the first.
    seen: Vec<bool>,
}

impl Iterator for Walk<'_> {
    type Item = usize;

    fn next(&mut self) -> Option<usize> {
        while self.left > 0 {
            self.left -= 1;
            let point = self.ring.points.get(self.at);
            let &(_, routee) = point.or_else(|| self.ring.points.first())?;
            self.at = if point.is_some() { self.at + 1 } else { 1 };
            let Some(first) = self.first else {
                self.first = Some(routee);
                return Some(routee);
            };
            if self.seen.is_empty() {
                self.seen.resize(self.ring.seeds.len(), false);
                if let Some(seen) = self.seen.get_mut(first) {
                    *seen = true;
                }
            }
            if let Some(seen) = self.seen.get_mut(routee)
                && !*seen
            {
                *seen = true;
                return Some(routee);
            }
        }
        None
    }
}

/// Returns the per-routee load limit: `factor` times the mean load, including the new message, and
/// at least `ROUTER_LOAD_FLOOR`.
#[allow(
    clippy::cast_precision_loss,
    clippy::cast_possible_truncation,
    clippy::cast_sign_loss,
    reason = "counts of messages are far below 2^52, and the product is not negative"
)]
pub(super) fn capacity(total: usize, routees: usize, factor: f64) -> usize {
    let mean = (total + 1) as f64 / routees.max(1) as f64;
    ((mean * factor).ceil() as usize).max(ROUTER_LOAD_FLOOR)
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use proptest::prelude::*;

    use super::{Ring, capacity, hash_of};
    use crate::base::limits::{ROUTER_LOAD_FLOOR, ROUTER_VIRTUAL_NODES};

    fn ring(seeds: &[u64]) -> Ring {
        Ring::default().with_seeds(seeds.to_vec(), ROUTER_VIRTUAL_NODES)
    }

    fn owner(ring: &Ring, seeds: &[u64], hash: u64) -> u64 {
        seeds[ring.walk(hash).next().unwrap()]
    }

    #[test]
    fn empty_ring_has_no_owner() {
        assert_eq!(ring(&[]).walk(7).next(), None);
    }

    #[test]
    fn hashes_match_only_for_equal_keys() {
        assert_eq!(hash_of("customer-7"), hash_of(&"customer-7".to_owned()));
        assert_ne!(hash_of("customer-7"), hash_of("customer-8"));
        assert_ne!(hash_of(&7_u64), hash_of(&8_u64));
    }

    #[test]
    fn every_routee_has_about_its_share() {
        let seeds: Vec<u64> = (0..10).collect();
        let ring = ring(&seeds);
        let mut keys = [0_usize; 10];
        for key in 0..100_000_u64 {
            keys[ring.walk(hash_of(&key)).next().unwrap()] += 1;
        }
        assert!(
            keys.iter().all(|&keys| (7_000..13_000).contains(&keys)),
            "{keys:?}"
        );
    }

    #[test]
    fn load_bound_is_multiple_of_mean_with_minimum() {
        assert_eq!(capacity(0, 4, 1.25), ROUTER_LOAD_FLOOR);
        assert_eq!(capacity(399, 4, 1.25), 125);
        assert_eq!(capacity(400, 4, 1.25), 126);
        assert_eq!(capacity(999, 1, 1.0), 1_000);
    }

    proptest! {
        #![proptest_config(ProptestConfig {
            failure_persistence: None, cases: 64, ..ProptestConfig::default()
        })]

        #[test]
        fn changed_ring_equals_a_new_one(
            changes in prop::collection::vec(prop::collection::vec(0..3_u64, 0..6), 1..8),
        ) {
            let mut changed = Ring::default();
            for seeds in changes {
                changed = changed.with_seeds(seeds.clone(), ROUTER_VIRTUAL_NODES);
                prop_assert_eq!(&changed.points, &ring(&seeds).points);
            }
        }

        #[test]
        fn a_walk_meets_each_routee_once(
            seeds in prop::collection::btree_set(any::<u64>(), 1..40), hash in any::<u64>(),
        ) {
            let ring = ring(&Vec::from_iter(seeds.iter().copied()));
            let met: Vec<usize> = ring.walk(hash).collect();
            prop_assert_eq!(met.len(), seeds.len());
            prop_assert_eq!(met.iter().collect::<BTreeSet<_>>().len(), seeds.len());
        }

        #[test]
        fn only_keys_of_added_or_removed_routee_move(
            seeds in prop::collection::btree_set(any::<u64>(), 2..20), which in any::<prop::sample::Index>(),
            hashes in prop::collection::vec(any::<u64>(), 200),
        ) {
            let all: Vec<u64> = seeds.into_iter().collect();
            let mut rest = all.clone();
            let one = rest.remove(which.index(all.len()));
            let with = ring(&all);
            let without = ring(&rest);
            for hash in hashes {
                let before = owner(&with, &all, hash);
                let after = owner(&without, &rest, hash);
                prop_assert!(before == after || before == one);
                // A key moves to the next routee on the ring.
                let next: Vec<u64> = with.walk(hash).map(|routee| all[routee]).filter(|&seed| seed != one).collect();
                prop_assert_eq!(next.first(), Some(&after));
            }
        }

        #[test]
        fn no_routee_exceeds_load_bound(
            routees in 1..12_usize, factor in 1.0..3.0_f64, hashes in prop::collection::vec(0..30_u64, 1..800),
        ) {
            let ring = ring(&Vec::from_iter(0..routees as u64));
            let mut loads = vec![0_usize; routees];
            for (total, hash) in hashes.into_iter().enumerate() {
                let bound = capacity(total, routees, factor);
                let key = hash_of(&hash);
                let routee = ring.walk(key).find(|&routee| loads[routee] < bound);
                let routee = routee.expect("somebody is below the mean");
                loads[routee] += 1;
                prop_assert!(loads.iter().all(|&load| load <= bound));
            }
        }
    }
}
