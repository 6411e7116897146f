//! The table that selects the member for each of a client's grain calls.

use std::collections::{BTreeMap, BTreeSet};
use std::net::SocketAddr;

use crate::cluster::{Placement, placement_key};
use crate::remote::{NodeId, hash_of};

/// The hosts of each grain kind.
pub(super) type Hosts = BTreeMap<u64, Vec<NodeId>>;

#[derive(Default)]
pub(super) struct Routes {
    hosts: Hosts,
    placements: BTreeMap<u64, Placement>,
    pub(super) reachable: BTreeSet<SocketAddr>,
}

impl Routes {
    /// Returns the grain's owner if it is reachable, and otherwise a member that forwards to it.
    /// The choice is stable, which keeps calls in order.
    pub(super) fn route(&self, kind: u64, key: &[u8]) -> Option<SocketAddr> {
        let is_hosted = |kind| self.placements.contains_key(&kind);
        let (kind, hash) = placement_key(kind, hash_of(kind, key), is_hosted);
        let owner = self.placements.get(&kind);
        let any = || {
            let members = self.reachable.iter().copied();
            members.max_by_key(|addr| hash_of(hash, addr.to_string().as_bytes()))
        };
        owner
            .map(|hosts| hosts.owner(hash).addr)
            .filter(|owner| self.reachable.contains(owner))
            .or_else(any)
    }

    /// Updates the table. Returns `true` if this can divert calls from a member that is still
    /// reachable.
    pub(super) fn update(&mut self, hosts: Hosts, reachable: BTreeSet<SocketAddr>) -> bool {
        let diverts = hosts != self.hosts || !reachable.is_subset(&self.reachable);
        if hosts != self.hosts {
            let placed = hosts.iter().filter_map(|(kind, nodes)| {
                Some((*kind, Placement::new(nodes.clone(), *nodes.first()?)))
            });
            self.placements = placed.collect();
        }
        (self.hosts, self.reachable) = (hosts, reachable);
        diverts
    }
}
