//! The peer table and its eviction policy.
//!
//! Any trusted node can introduce arbitrary addresses, so entries must be evicted. A peer is
//! evicted after a period with no connection, dial, queued frame or pending ask. A peer that is
//! still referenced, for example by an actor reference, is kept, so it never has two associations.

use std::net::SocketAddr;
use std::sync::Arc;
use std::time::{Duration, Instant};

use dashmap::DashMap;

use crate::base::limits;
use crate::remote::peer::Peer;

/// The peers of one node.
#[derive(Debug, Default)]
pub(in crate::remote) struct Peers {
    /// Its size is limited, so it does not need the protection of the slower default hash.
    known: DashMap<SocketAddr, Arc<Peer>, foldhash::fast::RandomState>,
}

impl Peers {
    /// Returns the peer at an address, creating it with `new` if necessary.
    pub(in crate::remote) fn get(&self, addr: SocketAddr, new: impl FnOnce() -> Peer) -> Arc<Peer> {
        if let Some(known) = self.known.get(&addr).map(|peer| Arc::clone(&peer)) {
            return known;
        }
        Arc::clone(&self.known.entry(addr).or_insert_with(|| Arc::new(new())))
    }

    pub(in crate::remote) fn all(&self) -> Vec<Arc<Peer>> {
        let known = self.known.iter();
        let mut all: Vec<_> = known.map(|peer| (*peer.key(), Arc::clone(&peer))).collect();
        // A simulation needs a repeatable order.
        all.sort_by_key(|(addr, _)| *addr);
        all.into_iter().map(|(_, peer)| peer).collect()
    }

    pub(in crate::remote) fn len(&self) -> usize {
        self.known.len()
    }

    /// Returns `true` if the address is already known or the table has capacity.
    pub(in crate::remote) fn admits(&self, addr: SocketAddr, now: Instant) -> bool {
        if self.known.len() < limits::REMOTE_PEERS || self.known.contains_key(&addr) {
            return true;
        }
        self.forget(now, Duration::ZERO);
        self.known.len() < limits::REMOTE_PEERS
    }

    /// Evicts peers idle for `dormant_for`. Returns `true` if any peers remain.
    pub(in crate::remote) fn forget(&self, now: Instant, dormant_for: Duration) -> bool {
        self.known.retain(|_, peer| {
            let dormant = peer.dormant(now).is_some_and(|since| since >= dormant_for);
            // The count cannot rise from 1 concurrently, because that requires the lock held here.
            !dormant || Arc::strong_count(peer) > 1
        });
        !self.known.is_empty()
    }
}
