//! Grain placement by rendezvous hashing, a pure function of the members and the key.
//!
//! Each member's score combines its seed with the hash of the kind and key. The highest score owns
//! the grain. Nodes with the same members agree without communicating, and a membership change
//! moves only the keys that the affected member gains or held.
//!
//! With unequal weights, a score is read as a fraction `u`, and the lowest `-log(u) / weight` wins.
//! That gives each member a share in proportion to its weight, and keeps the order of members with
//! equal weights. It uses only integers, because floating-point logarithms differ between platforms.
//!
//! The seed covers the whole [`NodeId`], including the incarnation. A restart loses in-memory
//! state, so an owner must be a process rather than an address. Otherwise, views with different
//! incarnations would appear to agree while referring to different processes. This also keeps a
//! grain that crashes its host from returning to it after every restart. As a result, a restarted
//! node owns different keys than before, but it has no active grains to preserve.

use std::cmp::Reverse;
use std::net::IpAddr;
use std::sync::OnceLock;
use std::sync::atomic::{AtomicU64, Ordering};

use xxhash_rust::const_xxh3::xxh3_64;

use crate::cluster::slices::SliceOwners;
use crate::remote::NodeId;
use crate::wire::KindId;

/// An odd mixing constant, the fractional part of the golden ratio.
const MIX: u64 = 0x9E37_79B9_7F4A_7C15;

/// Up to this many members, a scan is as fast as the cache.
const SCAN_MAX: usize = 8;

/// Cached lookups per placement (512 KiB).
const CACHE_SLOTS: usize = 1 << 16;

/// The precision of a logarithm.
const FRACTION_BITS: u32 = 20;

/// Returns the additional kind that a node announces if it hosts `kind` as strict.
pub(crate) fn strict_kind(kind: KindId) -> KindId {
    KindId(kind.0 ^ MIX)
}

pub(crate) fn shard_of(hash: u64) -> u64 {
    hash % crate::base::limits::SHARDS
}

/// Returns the kind and hash that place a grain. The grains of a strict kind are placed by shard.
pub(super) fn placement_key(
    kind: KindId,
    hash: u64,
    is_hosted: impl FnOnce(KindId) -> bool,
) -> (KindId, u64) {
    if is_hosted(strict_kind(kind)) {
        (strict_kind(kind), weigh(shard_of(hash), kind.0))
    } else {
        (kind, hash)
    }
}

/// The candidate owners, with precomputed seeds.
#[derive(Debug)]
pub(crate) struct Placement {
    /// Recent lookups, indexed by the low bits of the hash. Each holds the other bits of the hash
    /// and the owner's position plus one.
    cache: OnceLock<Box<[AtomicU64]>>,
    slices: OnceLock<SliceOwners>,
    first: NodeId,
    candidates: Box<[Candidate]>,
    is_weighted: bool,
}

#[derive(Debug, Clone, Copy)]
pub(super) struct Candidate {
    pub(super) seed: u64,
    pub(super) weight: u32,
    pub(super) node: NodeId,
}

impl Candidate {
    /// Returns a value that is greatest for the owner.
    pub(super) fn weighted_score(&self, hash: u64) -> (Reverse<u64>, u64) {
        let score = weigh(hash, self.seed);
        let cost = (negative_log2(score) << 32) / u64::from(self.weight);
        (Reverse(cost), score)
    }
}

impl Placement {
    /// A placement over `nodes` in the order of their ids; over `fallback` alone when there are
    /// none.
    pub(crate) fn new(nodes: impl IntoIterator<Item = NodeId>, fallback: NodeId) -> Self {
        Self::weighted(nodes, fallback, |_| 1)
    }

    pub(super) fn weighted(
        nodes: impl IntoIterator<Item = NodeId>,
        fallback: NodeId,
        weight_of: impl Fn(NodeId) -> u32,
    ) -> Self {
        let mut candidates: Vec<Candidate> = nodes
            .into_iter()
            .map(|node| Candidate {
                seed: seed_of(node),
                weight: weight_of(node).max(1),
                node,
            })
            .collect();
        candidates.sort_by_key(|candidate| candidate.node);
        let first = candidates
            .first()
            .map_or(fallback, |candidate| candidate.node);
        let weights = candidates.iter().map(|candidate| candidate.weight);
        Self {
            is_weighted: weights.clone().min() != weights.max(),
            cache: OnceLock::new(),
            slices: OnceLock::new(),
            first,
            candidates: candidates.into_boxed_slice(),
        }
    }

    /// Returns the owner of a hash from [`hash_of`](crate::remote::hash_of).
    #[must_use]
    #[expect(
        clippy::cast_possible_truncation,
        reason = "only the low 16 bits are used"
    )]
    pub(crate) fn owner(&self, hash: u64) -> NodeId {
        let low = hash as usize % CACHE_SLOTS;
        let slot = (SCAN_MAX + 1..CACHE_SLOTS)
            .contains(&self.candidates.len())
            .then(|| {
                let empty = || (0..CACHE_SLOTS).map(|_| AtomicU64::new(0)).collect();
                self.cache.get_or_init(empty).get(low)
            });
        let Some(Some(slot)) = slot else {
            return self
                .scan(hash, |_| true)
                .map_or(self.first, |(_, node)| node);
        };
        let tag = hash - low as u64;
        // With another tag, or in an empty slot, this is beyond the last candidate.
        let position = (slot.load(Ordering::Relaxed) ^ tag).wrapping_sub(1);
        if let Some(candidate) = self.candidates.get(position as usize) {
            return candidate.node;
        }
        let (position, node) = self.scan(hash, |_| true).unwrap_or((0, self.first));
        slot.store(tag + position as u64 + 1, Ordering::Relaxed);
        node
    }

    /// Returns the owner of the [slice](super::slices) of a grain's hash or of a shard.
    pub(super) fn slice_owner(&self, hash: u64) -> NodeId {
        let slices = self
            .slices
            .get_or_init(|| SliceOwners::new(&self.candidates));
        slices.owner(hash).unwrap_or(self.first)
    }

    /// Returns the eligible member with the highest score, and its position. The lowest ID wins a tie.
    pub(super) fn scan(
        &self,
        hash: u64,
        is_eligible: impl Fn(NodeId) -> bool,
    ) -> Option<(usize, NodeId)> {
        let all = self.candidates.iter().enumerate().rev();
        let eligible = all.filter(|(_, candidate)| is_eligible(candidate.node));
        let best = if self.is_weighted {
            eligible.max_by_key(|(_, candidate)| candidate.weighted_score(hash))
        } else {
            eligible.max_by_key(|(_, candidate)| weigh(hash, candidate.seed))
        };
        best.map(|(position, candidate)| (position, candidate.node))
    }

    /// Returns the nodes in the order in which they would own `hash`.
    #[cfg(feature = "admin")]
    pub(crate) fn ranking(&self, hash: u64) -> Vec<NodeId> {
        let mut all = self.candidates.to_vec();
        all.sort_by_cached_key(|candidate| Reverse(candidate.weighted_score(hash)));
        all.into_iter().map(|candidate| candidate.node).collect()
    }

    pub(super) fn is_weighted(&self) -> bool {
        self.is_weighted
    }

    pub(crate) fn nodes(&self) -> impl Iterator<Item = NodeId> {
        self.candidates.iter().map(|candidate| candidate.node)
    }

    /// Returns a hash of a node's ID that is the same in every version.
    pub(crate) fn seed(node: NodeId) -> u64 {
        seed_of(node)
    }
}

/// Computes a member's score for a key by folding the halves of a 128-bit product.
pub(super) fn weigh(hash: u64, seed: u64) -> u64 {
    let product = u128::from(hash ^ seed) * u128::from(seed.rotate_left(32) ^ MIX | 1);
    let folded = (product ^ (product >> 64)) & u128::from(u64::MAX);
    let mixed = u64::try_from(folded).unwrap_or_default().wrapping_mul(MIX);
    mixed ^ (mixed >> 32)
}

/// Returns `-log2(score / 2^64)` in fixed point. It never increases with `score`.
fn negative_log2(score: u64) -> u64 {
    let score = score.max(1);
    let zeros = score.leading_zeros();
    // In 1..2, with 31 fractional bits. Each squaring yields one bit of its logarithm.
    let mut mantissa = (score << zeros) >> 32;
    let mut fraction = 0;
    for _ in 0..FRACTION_BITS {
        mantissa = (mantissa * mantissa) >> 31;
        let bit = mantissa >> 32;
        mantissa >>= bit;
        fraction = (fraction << 1) | bit;
    }
    (u64::from(zeros + 1) << FRACTION_BITS) - fraction
}

fn seed_of(node: NodeId) -> u64 {
    let mut bytes = [0; 26];
    let ip = match node.addr.ip() {
        IpAddr::V4(ip) => ip.to_ipv6_mapped(),
        IpAddr::V6(ip) => ip,
    };
    let parts = ip
        .octets()
        .into_iter()
        .chain(node.addr.port().to_be_bytes())
        .chain(node.incarnation.to_be_bytes());
    for (slot, byte) in bytes.iter_mut().zip(parts) {
        *slot = byte;
    }
    xxh3_64(&bytes)
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;
    use std::net::SocketAddr;

    use super::{NodeId, Placement};
    use crate::remote::hash_of;

    const KEYS: u64 = 100_000;

    fn node(number: u16) -> NodeId {
        NodeId {
            addr: SocketAddr::from(([10, 0, 0, 1], 4000 + number)),
            incarnation: 1_700_000_000_000,
        }
    }

    fn placement(nodes: impl IntoIterator<Item = u16>) -> Placement {
        Placement::new(nodes.into_iter().map(node), node(0))
    }

    fn owner(placement: &Placement, key: u64) -> NodeId {
        placement.owner(hash_of(super::KindId(7), &key.to_be_bytes()))
    }

    #[test]
    fn cache_agrees_with_scan() {
        let placement = placement(0..20);
        for key in (0..20_000u64).chain(0..20_000) {
            let hash = hash_of(super::KindId(1), &key.to_le_bytes());
            assert_eq!(
                placement.owner(hash),
                placement.scan(hash, |_| true).unwrap().1
            );
        }
    }

    #[test]
    fn keys_spread_evenly() {
        for nodes in [3, 5, 10] {
            let placement = placement(0..nodes);
            let mut counts = BTreeMap::<NodeId, u64>::new();
            for key in 0..KEYS {
                *counts.entry(owner(&placement, key)).or_default() += 1;
            }
            let fair = KEYS / u64::from(nodes);
            for (node, count) in counts {
                assert!(
                    count.abs_diff(fair) * 100 <= fair * 5,
                    "{node:?} of {nodes} owns {count}, fair is {fair}"
                );
            }
        }
    }

    #[test]
    fn join_moves_keys_only_to_the_new_node() {
        let before = placement(0..4);
        let after = placement(0..5);
        let mut moved = 0;
        for key in 0..KEYS {
            let old = owner(&before, key);
            let new = owner(&after, key);
            if old != new {
                assert_eq!(new, node(4));
                moved += 1;
            }
        }
        assert!(
            (KEYS / 5 * 95 / 100..KEYS / 5 * 105 / 100).contains(&moved),
            "{moved} moved"
        );
    }

    #[test]
    fn leave_moves_only_the_leaving_nodes_keys() {
        let before = placement(0..5);
        let after = placement([0, 1, 3, 4]);
        for key in 0..KEYS {
            let old = owner(&before, key);
            let new = owner(&after, key);
            assert_eq!(old != new, old == node(2));
        }
    }

    fn weighted(weights: &[u32]) -> Placement {
        let nodes = (0..).map(node).take(weights.len());
        Placement::weighted(nodes, node(0), |node| {
            weights[usize::from(node.addr.port() - 4000)]
        })
    }

    #[test]
    fn shares_follow_the_weights() {
        let placement = weighted(&[1, 2, 7]);
        let mut counts = [0u64; 3];
        for key in 0..KEYS {
            counts[usize::from(owner(&placement, key).addr.port() - 4000)] += 1;
        }
        for (count, fair) in counts.into_iter().zip([10_000, 20_000, 70_000]) {
            assert!(count.abs_diff(fair) < 600, "{counts:?}");
        }
    }

    #[test]
    fn weights_move_keys_only_to_the_node_that_differs() {
        let plain = placement(0..3);
        let equal = weighted(&[4, 4, 4]);
        let unequal = weighted(&[4, 4, 4, 6]);
        for key in 0..KEYS {
            let old = owner(&plain, key);
            assert_eq!(owner(&equal, key), old);
            assert!([old, node(3)].contains(&owner(&unequal, key)));
        }
    }

    #[test]
    fn logarithms_are_the_same_in_every_version() {
        let scores = [0, 1 << 63, 3 << 62, 0x0123_4567_89AB_CDEF, u64::MAX];
        assert_eq!(
            scores.map(super::negative_log2),
            [67_108_864, 1_048_576, 435_199, 8_193_344, 1]
        );
    }

    #[test]
    fn the_order_of_the_members_does_not_matter() {
        let one = placement([0, 1, 2]);
        let other = placement([2, 0, 1]);
        assert!((0..1000).all(|key| owner(&one, key) == owner(&other, key)));
    }

    #[test]
    fn restarted_node_gets_different_keys() {
        let restarted = NodeId {
            incarnation: node(1).incarnation + 1,
            ..node(1)
        };
        let before = placement(0..3);
        let after = Placement::new([node(0), restarted, node(2)], node(0));
        let same = (0..KEYS)
            .filter(|&key| owner(&before, key) == node(1))
            .filter(|&key| owner(&after, key) == restarted)
            .count();
        let held = (0..KEYS)
            .filter(|&key| owner(&before, key) == node(1))
            .count();
        assert!(same * 2 < held, "{same} of {held} stayed");
    }

    #[test]
    fn no_candidate_selects_fallback() {
        assert_eq!(placement([]).owner(42), node(0));
    }

    /// Nodes of different versions must agree: if this test fails, the change breaks running
    /// clusters.
    #[test]
    fn owners_are_the_same_in_every_version() {
        assert_eq!(hash_of(super::KindId(7), b"akt"), 0xCAB9_D594_8420_FB4D);
        let placement = placement(0..10);
        let ports: Vec<u16> = (0..16)
            .map(|key| owner(&placement, key).addr.port() - 4000)
            .collect();
        assert_eq!(ports, [0, 1, 0, 7, 6, 8, 6, 5, 7, 7, 8, 8, 9, 7, 7, 2]);
        let six = NodeId {
            addr: "[2001:db8::1]:4000".parse().unwrap(),
            incarnation: 3,
        };
        assert_eq!(super::seed_of(six), 0x3658_AFCE_9DEE_9A55);
    }
}
