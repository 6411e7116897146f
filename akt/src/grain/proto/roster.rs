//! One node's view of the other nodes' grain services.
//!
//! Gossip says which nodes are alive, and each node reports its own [`Status`] directly. A node
//! that makes contact counts as alive until gossip has had time to confirm it, so views converge
//! in one round trip.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use crate::base::limits::CRASH_HOLD;
use crate::cluster::Exclusion;
use crate::grain::proto::{Layout, Status};
use crate::remote::NodeId;
use crate::wire::KindId;

/// How long a new member is expected to start its grain service at any moment.
const STARTUP: Duration = Duration::from_secs(10);

/// The number of departed nodes that are remembered, in case they return.
const DEPARTED_MAX: usize = 4096;

#[derive(Debug, Default)]
struct Peer {
    status: Option<Status>,
    is_member: bool,
    /// When the direct contact of a node that is not a member expires.
    contact: Option<Duration>,
    first_seen: Duration,
    /// It left without a handoff, and has not been readmitted.
    was_down: bool,
    /// Other nodes may have served its grains while it was down, so one side must discard its
    /// activations.
    was_replaced: bool,
    /// Counts the times that this node has declared it down.
    term: u32,
    /// Until then, this node loads none of its durable grains without claiming them.
    promised_until: Duration,
}

impl Peer {
    fn is_present(&self) -> bool {
        (self.is_member || self.contact.is_some()) && self.status != Some(Status::Gone)
    }

    fn depart(&mut self) {
        self.is_member = false;
        self.contact = None;
        self.term += 1;
        self.was_down = self.status.as_ref().and_then(Status::kinds).is_some();
    }
}

#[derive(Debug)]
pub(in crate::grain) struct Roster {
    me: NodeId,
    pub(in crate::grain) status: Status,
    /// This node has discarded its activations and has not served since.
    pub(in crate::grain) is_discarded: bool,
    down_after: Duration,
    peers: BTreeMap<NodeId, Peer>,
    /// The members that have stopped hosting something, possibly including this node.
    pub(in crate::grain) exclusions: BTreeMap<NodeId, Exclusion>,
}

/// A node's word that it will not take over a peer's durable grains for a while.
#[derive(Debug, Clone, Copy, PartialEq, Eq, serde::Serialize, serde::Deserialize)]
#[cfg(feature = "persistence")]
pub(in crate::grain) struct Promise {
    pub(in crate::grain) duration: Duration,
    /// If it is the same as in an earlier promise, the node has taken over nothing in between.
    pub(in crate::grain) term: u32,
}

impl Roster {
    pub(in crate::grain) fn new(me: NodeId, kinds: Vec<KindId>, down_after: Duration) -> Self {
        Self {
            me,
            status: Status::Ready(kinds),
            is_discarded: false,
            down_after,
            peers: BTreeMap::new(),
            exclusions: BTreeMap::new(),
        }
    }

    /// Takes in the live members, sorted by ID, and expires direct contacts.
    pub(in crate::grain) fn handle_members(&mut self, now: Duration, members: &[NodeId]) {
        for node in members {
            if *node != self.me {
                self.peer(now, *node).is_member = true;
            }
        }
        for (node, peer) in &mut self.peers {
            let was_alive = peer.is_member || peer.contact.is_some_and(|until| until <= now);
            if was_alive && members.binary_search(node).is_err() {
                peer.depart();
            }
        }
        if self.peers.len() > members.len() + DEPARTED_MAX {
            let departed = self.peers.iter().filter(|(_, peer)| !peer.is_present());
            if let Some((&oldest, _)) = departed.min_by_key(|(_, peer)| peer.first_seen) {
                self.peers.remove(&oldest);
            }
        }
    }

    /// Records a member of a cluster that was founded separately. Both clusters have served the same
    /// grains, so they merge like the sides of a partition. Call this before `handle_members`.
    ///
    /// Returns `false` if the node is known. If it made contact first, it has started the merge.
    pub(in crate::grain) fn handle_foreign(&mut self, now: Duration, node: NodeId) -> bool {
        if self.peers.contains_key(&node) {
            return false;
        }
        let peer = self.peer(now, node);
        peer.was_down = true;
        peer.was_replaced = true;
        true
    }

    /// Records a node's status. Reports can arrive out of order.
    pub(in crate::grain) fn handle_status(&mut self, now: Duration, node: NodeId, status: Status) {
        let peer = self.peer(now, node);
        peer.status = peer.status.take().max(Some(status));
        // An incarnation that is gone replaces none: after a clock was set back, its successor has
        // the earlier start time.
        let is_running = peer.status != Some(Status::Gone);
        let is_member = peer.is_member;
        let at = |incarnation| NodeId {
            incarnation,
            ..node
        };
        for (other, replaced) in self.peers.range_mut(at(0)..=at(u64::MAX)) {
            let has_left_address = *other > node && is_member && !replaced.is_present();
            if is_running && (*other < node || has_left_address) {
                replaced.status = Some(Status::Gone);
            }
        }
    }

    /// Records that a node has sent a probe.
    pub(in crate::grain) fn handle_contact(&mut self, now: Duration, node: NodeId) {
        self.peer(now, node).contact = Some(now.saturating_add(self.down_after));
    }

    /// Returns `None` unless the node takes part in handoffs, so that each of its grains needs a claim.
    #[cfg(feature = "persistence")]
    pub(in crate::grain) fn promise(&mut self, now: Duration, node: NodeId) -> Option<Promise> {
        let is_withdrawn = self.is_withdrawn(node);
        let peer = self.peers.get_mut(&node)?;
        let has_kinds = peer.status.as_ref().and_then(Status::kinds).is_some();
        if !peer.is_present() || peer.was_down || !has_kinds || is_withdrawn {
            return None;
        }
        peer.promised_until = now.saturating_add(self.down_after);
        Some(Promise {
            duration: self.down_after,
            term: peer.term,
        })
    }

    /// Records that no member has heard from the node for a moment. It then stops relying on any promise.
    pub(in crate::grain) fn handle_crash(&mut self, now: Duration, node: NodeId) {
        if let Some(peer) = self.peers.get_mut(&node) {
            peer.promised_until = peer.promised_until.min(now + CRASH_HOLD);
        }
    }

    /// Returns when the last promise to a node that is down ends. One that has left or withdrawn has no activations.
    pub(in crate::grain) fn promised_until(&self) -> Duration {
        let down = self.peers.iter().filter(|(node, peer)| {
            peer.was_down && peer.status != Some(Status::Gone) && !self.is_withdrawn(**node)
        });
        down.map(|(_, peer)| peer.promised_until)
            .max()
            .unwrap_or_default()
    }

    #[cfg(feature = "persistence")]
    pub(in crate::grain) fn has_lost_peer(&self) -> bool {
        let mut peers = self.peers.values();
        peers.any(|peer| peer.was_down && peer.status != Some(Status::Gone))
    }

    /// Returns the nodes that have handed off their grains for good, or whose address another has taken.
    #[cfg(feature = "persistence")]
    pub(in crate::grain) fn gone(&self) -> impl Iterator<Item = NodeId> {
        let peers = self.peers.iter();
        peers.filter_map(|(node, peer)| (peer.status == Some(Status::Gone)).then_some(*node))
    }

    pub(in crate::grain) fn is_withdrawn(&self, node: NodeId) -> bool {
        self.exclusions
            .get(&node)
            .is_some_and(|exclusion| exclusion.is_withdrawn)
    }

    /// Returns `true` if a withdrawn member hosts `kind`, or has not said what it hosts.
    pub(in crate::grain) fn has_withdrawn_host(&self, kind: KindId) -> bool {
        let mut withdrawn = self
            .exclusions
            .keys()
            .filter(|node| self.is_withdrawn(**node));
        withdrawn.any(|node| {
            let status = self.peers.get(node).and_then(|peer| peer.status.as_ref());
            status
                .and_then(Status::kinds)
                .is_none_or(|kinds| kinds.contains(&kind))
        })
    }

    /// Returns the kinds and markers of the nodes that are down, but may still be running.
    pub(in crate::grain) fn lost_kinds(&self) -> BTreeSet<KindId> {
        let down = self.peers.values().filter(|peer| peer.was_down);
        let kinds = down.filter_map(|peer| peer.status.as_ref()?.kinds());
        kinds.flatten().copied().collect()
    }

    /// Readmits a node that was down, once one of the two sides has discarded its activations.
    pub(in crate::grain) fn readmit(&mut self, node: NodeId) {
        if let Some(peer) = self.peers.get_mut(&node) {
            peer.was_down = false;
            peer.was_replaced = false;
        }
    }

    pub(in crate::grain) fn was_down(&self, node: NodeId) -> bool {
        self.peers.get(&node).is_some_and(|peer| peer.was_down)
    }

    pub(in crate::grain) fn was_replaced(&self, node: NodeId) -> bool {
        self.peers.get(&node).is_some_and(|peer| peer.was_replaced)
    }

    /// Records that the current layout is in use, without the nodes that are down.
    pub(in crate::grain) fn commit(&mut self) {
        for peer in self.peers.values_mut() {
            peer.was_replaced = peer.was_down;
        }
    }

    /// Returns the hosts on this node's side of a partition, or none if it has nothing to keep.
    pub(in crate::grain) fn side(&self) -> BTreeSet<NodeId> {
        let hosts = self.hosts().into_iter();
        hosts.filter(|_| !self.is_discarded).collect()
    }

    /// Returns `true` if this node keeps its activations after a partition from `theirs`: its side
    /// has more hosts or, in a tie, the lowest ID.
    pub(in crate::grain) fn outranks(&self, theirs: &BTreeSet<NodeId>) -> bool {
        let rank = |side: &BTreeSet<NodeId>| (side.len(), side.first().copied().map(Reverse));
        rank(&(&self.side() - theirs)) >= rank(theirs)
    }

    /// Returns the nodes that take part in handoffs, including this one.
    pub(in crate::grain) fn participants(&self) -> BTreeMap<NodeId, &Status> {
        self.present()
            .filter(|(_, peer)| !peer.was_down)
            .filter_map(|(node, peer)| Some((node, peer.status.as_ref()?)))
            .chain([(self.me, &self.status)])
            .filter(|(node, status)| status.kinds().is_some() && !self.is_withdrawn(*node))
            .collect()
    }

    /// Returns the participants that host at least one kind.
    pub(in crate::grain) fn hosts(&self) -> Vec<NodeId> {
        let mut participants = self.participants();
        participants.retain(|_, status| status.kinds() != Some(&[]));
        participants.into_keys().collect()
    }

    /// Returns the nodes that a round probes. A withdrawn node takes no part in rounds.
    pub(in crate::grain) fn contacts(&self) -> Vec<NodeId> {
        self.present()
            .filter(|_| !self.is_withdrawn(self.me))
            .map(|(node, _)| node)
            .collect()
    }

    /// Returns `true` if a node may have become a host without this node knowing yet.
    pub(in crate::grain) fn is_provisional(&self, now: Duration) -> bool {
        self.present().any(|(_, peer)| match peer.status {
            None => true,
            Some(Status::Absent) => now < peer.first_seen + STARTUP,
            Some(_) => peer.was_down,
        })
    }

    /// Returns the layout, unless it still has the digest of `old`.
    pub(in crate::grain) fn changed_layout(&self, old: &Layout) -> Option<Layout> {
        // This runs several times a second, and the digest is much cheaper than the placements.
        let digest = Layout::digest_of(&self.participants(), &self.exclusions);
        (digest != old.digest).then(|| self.layout())
    }

    pub(in crate::grain) fn layout(&self) -> Layout {
        Layout::new(&self.participants(), &self.exclusions)
    }

    fn present(&self) -> impl Iterator<Item = (NodeId, &Peer)> {
        let peers = self.peers.iter().map(|(node, peer)| (*node, peer));
        peers.filter(|(node, peer)| peer.is_present() && !self.is_withdrawn(*node))
    }

    fn peer(&mut self, now: Duration, node: NodeId) -> &mut Peer {
        self.peers.entry(node).or_insert_with(|| Peer {
            first_seen: now,
            ..Peer::default()
        })
    }
}
