//! Placement by slice, for the kinds that store events.
//!
//! A commit locks the position of each slice that it appends to. If all hosts had grains in all
//! slices, the cluster would commit one batch at a time. So each host owns whole slices. A grain's
//! slice is its hash modulo 64, in the store as well as here.
//!
//! Rendezvous hashing alone would divide so few slices unevenly. Here, pairs of a slice and a host
//! are matched in the order of their scores, and a host that has its share is skipped. As a result,
//! a membership change also moves a few slices between the hosts that stay.
//!
//! With more hosts than slices, the slices are halved until there are as many *parts* as hosts.
//!
//! # Safety argument
//!
//! - The store keeps its locks, so the order of events never depends on placement.
//! - The result is a function of the hosts and their weights, so equal layouts have equal owners.
//!   Every version must compute the same result.
//! - The number of parts divides the number of shards, so a strict shard has one owner.

use std::cmp::Reverse;

use crate::base::limits::SHARDS;
use crate::cluster::placement::{Candidate, weigh};
use crate::remote::NodeId;

/// The store's `SLICES`, which is not available without the `persistence` feature.
const SLICES: u64 = 64;

/// Turns the number of a part into a hash.
const PART_SEED: u64 = 0x2545_F491_4F6C_DD1D;

/// The owner of each part.
#[derive(Debug)]
pub(super) struct SliceOwners(Vec<Option<NodeId>>);

/// What a host can still take.
struct Share {
    whole: u64,
    /// Its share is fractional, and has not been rounded up.
    can_round_up: bool,
}

/// Sorts from the best match to the worst.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct Pair<S> {
    score: Reverse<S>,
    part: usize,
    host: usize,
}

impl SliceOwners {
    /// Gives each host its weighted share of the parts, rounded up or down.
    pub(super) fn new(hosts: &[Candidate]) -> Self {
        let parts = (hosts.len() as u64)
            .next_power_of_two()
            .clamp(SLICES, SHARDS);
        debug_assert!(SHARDS.is_multiple_of(parts), "a shard has two owners");
        let total: u64 = hosts.iter().map(|host| u64::from(host.weight)).sum();
        let share_of = |host: &Candidate| {
            let scaled = parts * u64::from(host.weight);
            Share {
                whole: scaled / total,
                can_round_up: !scaled.is_multiple_of(total),
            }
        };
        let mut shares: Vec<_> = hosts.iter().map(share_of).collect();
        let mut spare = parts - shares.iter().map(|share| share.whole).sum::<u64>();

        let mut owners: Vec<Option<NodeId>> = (0..parts).map(|_| None).collect();
        let mut pairs = Vec::new();
        for part in 0..owners.len() {
            let hash = weigh(part as u64, PART_SEED);
            pairs.extend(hosts.iter().enumerate().map(|(host, candidate)| Pair {
                score: Reverse(candidate.weighted_score(hash)),
                part,
                host,
            }));
        }
        pairs.sort();
        for pair in pairs {
            if let Some(owner) = owners.get_mut(pair.part)
                && owner.is_none()
                && let Some(share) = shares.get_mut(pair.host)
                && share.take(&mut spare)
            {
                *owner = hosts.get(pair.host).map(|host| host.node);
            }
        }
        debug_assert!(
            hosts.is_empty() || owners.iter().all(Option::is_some),
            "a slice has no owner"
        );
        Self(owners)
    }

    /// Returns the owner of a grain's hash or of a shard, or `None` if there are no hosts.
    pub(super) fn owner(&self, hash: u64) -> Option<NodeId> {
        let part = usize::try_from(hash % self.0.len() as u64).ok()?;
        *self.0.get(part)?
    }
}

impl Share {
    /// Takes a part if possible. `spare` counts the parts that rounding down has left over.
    fn take(&mut self, spare: &mut u64) -> bool {
        if self.whole > 0 {
            self.whole -= 1;
        } else if self.can_round_up && *spare > 0 {
            self.can_round_up = false;
            *spare -= 1;
        } else {
            return false;
        }
        true
    }
}

#[cfg(test)]
mod tests {
    use super::{Candidate, NodeId, SliceOwners};

    /// Returns the index of each part's owner.
    fn owners(weights: &[u32]) -> Vec<usize> {
        let host = |(port, weight): (u16, &u32)| Candidate {
            seed: (u64::from(port) + 1).wrapping_mul(0x9E37_79B9_7F4A_7C15),
            weight: *weight,
            node: NodeId {
                addr: ([127, 0, 0, 1], port).into(),
                incarnation: 1,
            },
        };
        let hosts: Vec<_> = (0..).zip(weights).map(host).collect();
        let owners = SliceOwners::new(&hosts).0.into_iter();
        owners
            .map(|owner| usize::from(owner.unwrap().addr.port()))
            .collect()
    }

    fn counts(weights: &[u32]) -> Vec<usize> {
        let mut counts = vec![0; weights.len()];
        for owner in owners(weights) {
            counts[owner] += 1;
        }
        counts
    }

    #[test]
    fn equal_hosts_differ_by_one_part_at_most() {
        for hosts in [1, 3, 8, 20, 64, 65, 150] {
            let counts = counts(&vec![1; hosts]);
            let least = *counts.iter().min().unwrap();
            assert!(least > 0, "{counts:?}");
            assert!(counts.iter().all(|count| count - least <= 1), "{counts:?}");
        }
    }

    #[test]
    fn shares_follow_the_weights() {
        assert_eq!(counts(&[1, 1, 6]), [8, 8, 48]);
        assert!(counts(&[1, 10_000])[1] >= 63);
    }

    #[test]
    fn join_moves_few_slices_between_other_hosts() {
        for hosts in [2, 3, 7, 15, 40] {
            let before = owners(&vec![1; hosts]);
            let after = owners(&vec![1; hosts + 1]);
            let changes = std::iter::zip(before, after);
            let moved = changes.filter(|(old, new)| old != new && *new != hosts);
            assert!(moved.count() <= 8, "{hosts} hosts");
        }
    }

    /// Nodes of different versions must agree: if this test fails, the change breaks running
    /// clusters.
    #[test]
    fn owners_are_the_same_in_every_version() {
        let digits: String = owners(&[1; 5]).iter().map(usize::to_string).collect();
        assert_eq!(
            digits,
            "1340113421104233320440204230021320023223114440113200211324433041"
        );
    }
}
