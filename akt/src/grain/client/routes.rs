//! The table that selects the member for each of a client's grain calls.

use std::collections::BTreeSet;
use std::net::SocketAddr;

use crate::cluster::{Hosts, Placements};
use crate::remote::hash_of;
use crate::wire::KindId;

#[derive(Default)]
pub(super) struct Routes {
    /// The hosts that the members last agreed on.
    agreed: Hosts,
    placements: Placements,
    /// The members that are reachable and not leaving.
    pub(super) usable: BTreeSet<SocketAddr>,
}

impl Routes {
    /// Returns the grain's owner if it is usable, and otherwise a member that forwards to it.
    /// The choice is stable, which keeps calls in order.
    pub(super) fn route(&self, kind: KindId, key: &[u8]) -> Option<SocketAddr> {
        let any = || {
            let hash = hash_of(kind, key);
            let members = self.usable.iter().copied();
            members.max_by_key(|addr| {
                xxhash_rust::xxh3::xxh3_64_with_seed(addr.to_string().as_bytes(), hash)
            })
        };
        self.placements
            .owner(kind, key)
            .map(|owner| owner.addr)
            .filter(|owner| self.usable.contains(owner))
            .or_else(any)
    }

    /// Updates the table. Returns `true` if this can divert calls from a member that is still
    /// reachable.
    pub(super) fn update(
        &mut self,
        agreed: Option<Hosts>,
        usable: BTreeSet<SocketAddr>,
        reachable: &BTreeSet<SocketAddr>,
    ) -> bool {
        let agreed = agreed.filter(|agreed| *agreed != self.agreed);
        let diverts = agreed.is_some() || usable != &self.usable & reachable;
        if let Some(agreed) = agreed {
            self.placements = Placements::new(&agreed);
            self.agreed = agreed;
        }
        self.usable = usable;
        diverts
    }
}
