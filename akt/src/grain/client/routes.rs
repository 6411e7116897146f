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
    /// The members that are reachable and not leaving.
    pub(super) usable: BTreeSet<SocketAddr>,
}

impl Routes {
    /// Returns the grain's owner if it is usable, and otherwise a member that forwards to it.
    /// The choice is stable, which keeps calls in order.
    pub(super) fn route(&self, kind: u64, key: &[u8]) -> Option<SocketAddr> {
        let is_hosted = |kind| self.placements.contains_key(&kind);
        let (kind, hash) = placement_key(kind, hash_of(kind, key), is_hosted);
        let owner = self.placements.get(&kind);
        let any = || {
            let members = self.usable.iter().copied();
            members.max_by_key(|addr| hash_of(hash, addr.to_string().as_bytes()))
        };
        owner
            .map(|hosts| hosts.owner(hash).addr)
            .filter(|owner| self.usable.contains(owner))
            .or_else(any)
    }

    /// Updates the table. Returns `true` if this can divert calls from a member that is still
    /// reachable.
    pub(super) fn update(
        &mut self,
        hosts: Option<Hosts>,
        usable: BTreeSet<SocketAddr>,
        reachable: &BTreeSet<SocketAddr>,
    ) -> bool {
        let hosts = hosts.filter(|hosts| *hosts != self.hosts);
        let diverts = hosts.is_some() || usable != &self.usable & reachable;
        if let Some(hosts) = hosts {
            let placed = hosts.iter().filter_map(|(kind, nodes)| {
                Some((*kind, Placement::new(nodes.clone(), *nodes.first()?)))
            });
            self.placements = placed.collect();
            self.hosts = hosts;
        }
        self.usable = usable;
        diverts
    }
}
