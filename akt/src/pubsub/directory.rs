//! The subscriptions of all nodes, and the protocol that announces them.
//!
//! Announcements carry absolute counts, so they can be repeated. The first one to a member is a
//! reset, which makes both sides send everything. That also repairs the case in which only one of
//! them had marked the other down.
//!
//! Every announced subscription is kept. The limits of the subscriber's own node bound their number.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::sync::atomic::AtomicU64;

use crate::base::limits::{PUBSUB_ANNOUNCEMENT_BACKLOG, SERVICE_BATCH_BYTES};
use crate::cluster::service::framing::Reader;
use crate::pattern::topic::relay::{Change, Filter};
use crate::pubsub::outbox::Outbox;
use crate::pubsub::record::{ANNOUNCE, Interest, Subscribers};
use crate::remote::NodeId;

/// The nodes that have subscribers with one interest.
#[derive(Default)]
pub(super) struct Listing {
    pub(super) nodes: BTreeMap<NodeId, Subscribers>,
    /// A group's round-robin counter.
    pub(super) turn: Arc<AtomicU64>,
}

#[derive(Default, PartialEq, Eq)]
enum Status {
    #[default]
    Unknown,
    /// The member does not run pub/sub.
    Absent,
    /// Part of the member's subscriptions have arrived.
    Partial,
    Complete,
}

#[derive(Default)]
pub(super) struct Peer {
    pub(super) outbox: Arc<Outbox>,
    status: Status,
    /// The local interests to announce.
    changed: BTreeSet<Interest>,
    must_reset: bool,
    /// The last revision that concerns this peer, and the last one that it has confirmed.
    revision: u64,
    confirmed: u64,
}

pub(super) struct Directory {
    me: NodeId,
    pub(super) peers: BTreeMap<NodeId, Peer>,
    /// Increases whenever there is something to announce.
    pub(super) revision: u64,
    listings: BTreeMap<Interest, Listing>,
}

impl Directory {
    pub(super) fn new(me: NodeId) -> Self {
        Self {
            me,
            peers: BTreeMap::new(),
            revision: 0,
            listings: BTreeMap::new(),
        }
    }

    /// Returns the listings of a topic and of the patterns that match it.
    pub(super) fn matching(
        &self,
        type_id: u64,
        name: &str,
    ) -> impl Iterator<Item = (&Filter, &Listing)> {
        let from = |is_pattern, subject: &str| {
            let filter = Filter {
                is_pattern,
                subject: subject.into(),
                group: None,
            };
            let listings = self.listings.range(Interest { type_id, filter }..);
            listings.map_while(move |(interest, listing)| {
                (interest.type_id == type_id).then_some((&interest.filter, listing))
            })
        };
        let exact = from(false, name)
            .take_while(move |(filter, _)| !filter.is_pattern && *filter.subject == *name);
        exact.chain(from(true, "").filter(|(filter, _)| filter.matches(name)))
    }

    fn local(&self, interest: &Interest) -> Subscribers {
        let listing = self.listings.get(interest);
        listing
            .and_then(|listing| listing.nodes.get(&self.me).copied())
            .unwrap_or_default()
    }

    fn set(&mut self, node: NodeId, interest: Interest, subscribers: Subscribers) {
        let mut listing = self.listings.remove(&interest).unwrap_or_default();
        if subscribers.count == 0 {
            listing.nodes.remove(&node);
        } else {
            listing.nodes.insert(node, subscribers);
        }
        if !listing.nodes.is_empty() {
            self.listings.insert(interest, listing);
        }
    }

    fn clear(&mut self, node: NodeId) {
        self.listings.retain(|_, listing| {
            listing.nodes.remove(&node);
            !listing.nodes.is_empty()
        });
    }

    /// Records that a local subscription began or ended.
    pub(super) fn change(&mut self, interest: &Interest, fingerprint: u64, change: Change) {
        let mut subscribers = self.local(interest);
        subscribers.fingerprint = fingerprint;
        subscribers.count = subscribers.count.saturating_add_signed(change.count);
        if change.may_be_durable {
            subscribers.durable = subscribers.durable.saturating_add_signed(change.count);
        }
        self.set(self.me, interest.clone(), subscribers);
        self.revision += 1;
        // A reset announces every local interest, so its own backlog must not cause another one.
        let longest_backlog = self.listings.len() + PUBSUB_ANNOUNCEMENT_BACKLOG;
        for peer in self
            .peers
            .values_mut()
            .filter(|peer| peer.status != Status::Absent)
        {
            // A reset replaces the backlog of a peer that is far behind.
            peer.must_reset |= peer.changed.len() >= longest_backlog;
            if !peer.must_reset {
                peer.changed.insert(interest.clone());
            }
            peer.revision = self.revision;
            peer.outbox.ready.notify_one();
        }
    }

    fn announce_all(&mut self, node: NodeId) {
        if let Some(peer) = self.peers.get_mut(&node) {
            let local = self
                .listings
                .iter()
                .filter(|(_, listing)| listing.nodes.contains_key(&self.me));
            peer.changed
                .extend(local.map(|(interest, _)| interest.clone()));
            self.revision += 1;
            peer.revision = self.revision;
            peer.outbox.ready.notify_one();
        }
    }

    pub(super) fn connect(&mut self, node: NodeId) -> Arc<Outbox> {
        self.revision += 1;
        let peer = self.peers.entry(node).or_default();
        peer.must_reset = true;
        peer.revision = self.revision;
        Arc::clone(&peer.outbox)
    }

    /// Removes a member and its subscriptions. Returns the number of messages dropped.
    pub(super) fn disconnect(&mut self, node: NodeId) -> u64 {
        self.clear(node);
        self.peers
            .remove(&node)
            .map_or(0, |peer| peer.outbox.close())
    }

    /// Records that a member does not run pub/sub. Returns `false` if it is known to run it.
    pub(super) fn absent(&mut self, node: NodeId) -> bool {
        let unknown = self
            .peers
            .get_mut(&node)
            .filter(|peer| peer.status == Status::Unknown);
        unknown.map(|peer| peer.status = Status::Absent).is_some()
    }

    /// Returns the next announcement for a peer, and the revision to [confirm](Self::confirm).
    pub(super) fn poll_announcement(&mut self, node: NodeId) -> Option<(Vec<u8>, u64)> {
        let peer = self.peers.get_mut(&node)?;
        if peer.status == Status::Absent || peer.confirmed == peer.revision {
            return None;
        }
        let is_reset = std::mem::take(&mut peer.must_reset);
        if is_reset {
            peer.changed.clear();
            self.announce_all(node);
        }
        let mut interests = Vec::new();
        while interests.len() < SERVICE_BATCH_BYTES
            && let Some(interest) = self.peers.get_mut(&node)?.changed.pop_first()
        {
            interest.encode(self.local(&interest), &mut interests);
        }
        let peer = self.peers.get(&node)?;
        let is_complete = peer.changed.is_empty();
        let header = [ANNOUNCE, is_reset.into(), is_complete.into()];
        let revision = if is_complete {
            peer.revision
        } else {
            peer.confirmed
        };
        Some(([header.as_slice(), &interests].concat(), revision))
    }

    pub(super) fn confirm(&mut self, node: NodeId, revision: u64) {
        if let Some(peer) = self.peers.get_mut(&node) {
            peer.confirmed = revision;
        }
    }

    /// Applies an announcement. Returns `None` if it is malformed or the sender is not a member.
    pub(super) fn receive(&mut self, from: NodeId, mut input: Reader<'_>) -> Option<()> {
        let is_reset = input.u8()? != 0;
        let is_complete = input.u8()? != 0;
        self.peers.get_mut(&from)?.status = if is_complete {
            Status::Complete
        } else {
            Status::Partial
        };
        if is_reset {
            self.clear(from);
            self.announce_all(from);
        }
        while !input.0.is_empty() {
            let (interest, subscribers) = Interest::decode(&mut input)?;
            self.set(from, interest, subscribers);
        }
        Some(())
    }

    /// Returns the peers that have not confirmed `revision` or not sent their own subscriptions.
    pub(super) fn lagging(&self, revision: u64) -> Vec<NodeId> {
        let lagging = self.peers.iter().filter(|(_, peer)| match peer.status {
            Status::Absent => false,
            Status::Unknown | Status::Partial => true,
            Status::Complete => peer.confirmed < revision.min(peer.revision),
        });
        lagging.map(|(node, _)| *node).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn subscription_of_a_member_is_kept_beside_a_million_others_until_it_ends() {
        const OTHERS: u64 = 1 << 20;
        let node = |incarnation| NodeId {
            addr: ([127, 0, 0, 1], 1).into(),
            incarnation,
        };
        let filter = Filter {
            is_pattern: false,
            subject: "news".into(),
            group: None,
        };
        let interest = |type_id| Interest {
            type_id,
            filter: filter.clone(),
        };
        let mut directory = Directory::new(node(0));
        let others = (0..OTHERS).map(|type_id| (interest(type_id), Listing::default()));
        directory.listings = others.collect();

        for (count, listings) in [(1, 1), (0, 0)] {
            let subscribers = Subscribers {
                count,
                ..Subscribers::default()
            };
            directory.set(node(1), interest(OTHERS), subscribers);
            assert_eq!(directory.matching(OTHERS, "news").count(), listings);
        }
    }
}
