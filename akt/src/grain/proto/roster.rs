//! One node's view of the other nodes' grain services.
//!
//! Gossip says which nodes are alive, and each node reports its own [`Status`] directly. A node
//! that makes contact counts as alive until gossip has had time to confirm it, so views converge
//! in one round trip.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use crate::base::limits::CONTEST_INTERVAL;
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
    /// When it was last declared down.
    down_since: Duration,
    /// Its last probe said that it had declared this node down.
    is_contesting: bool,
    /// It was down, and has come back withdrawn. It has thus discarded its activations.
    is_back_withdrawn: bool,
}

impl Peer {
    fn is_present(&self) -> bool {
        (self.is_member || self.contact.is_some()) && self.status != Some(Status::Gone)
    }

    fn depart(&mut self, now: Duration) {
        self.is_member = false;
        self.contact = None;
        self.down_since = now;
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
    has_contest_ended: bool,
    /// When to report [`Contest::Ongoing`] next.
    next_contest: Duration,
}

/// Another node may have served this node's grains, because the two had declared each other down.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(in crate::grain) enum Contest {
    /// The node is still down, and may be running on the other side of a partition.
    Ongoing,
    /// It has discarded its activations, has withdrawn, or has restarted.
    Ended,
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
            has_contest_ended: false,
            next_contest: Duration::ZERO,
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
                peer.depart(now);
                if peer.was_down && self.next_contest <= now {
                    self.next_contest = now + CONTEST_INTERVAL;
                }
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
        peer.down_since = now;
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
            if !(is_running && (*other < node || has_left_address)) {
                continue;
            }
            // A node that restarts before its heartbeats time out has served nothing on its own.
            let was_away = replaced.was_down && now > replaced.down_since + Duration::from_secs(1);
            self.has_contest_ended |= was_away && replaced.status != Some(Status::Gone);
            replaced.status = Some(Status::Gone);
        }
    }

    /// Records that a node has sent a probe.
    pub(in crate::grain) fn handle_contact(&mut self, now: Duration, node: NodeId) {
        self.peer(now, node).contact = Some(now.saturating_add(self.down_after));
    }

    /// Records whether a node's probe reported a partition. It stops doing so once one of the two
    /// sides has discarded its activations, even if this node never declared it down.
    pub(in crate::grain) fn handle_contest(
        &mut self,
        now: Duration,
        node: NodeId,
        is_contesting: bool,
    ) {
        let was_contesting =
            std::mem::replace(&mut self.peer(now, node).is_contesting, is_contesting);
        self.has_contest_ended |= was_contesting && !is_contesting;
    }

    /// Returns a reason for durable activations to check the store.
    ///
    /// A node that stays down may stop at any time without this one learning of it. So the checks
    /// repeat, and their interval bounds the age of a stale read.
    pub(in crate::grain) fn poll_contest(&mut self, now: Duration) -> Option<Contest> {
        // A withdrawn node exchanges no probes, so nothing else would end its contest.
        for (node, peer) in &mut self.peers {
            let exclusion = self.exclusions.get(node);
            let is_back = peer.was_down && exclusion.is_some_and(|it| it.is_withdrawn);
            self.has_contest_ended |= is_back && !peer.is_back_withdrawn;
            peer.is_back_withdrawn = is_back;
        }
        if std::mem::take(&mut self.has_contest_ended) {
            return Some(Contest::Ended);
        }
        let is_away = |peer: &Peer| {
            peer.was_down && !peer.is_back_withdrawn && peer.status != Some(Status::Gone)
        };
        if now < self.next_contest || !self.peers.values().any(is_away) {
            return None;
        }
        self.next_contest = now + CONTEST_INTERVAL;
        Some(Contest::Ongoing)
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

    /// Readmits a node that was down, once one of the two sides has discarded its activations.
    pub(in crate::grain) fn readmit(&mut self, node: NodeId) {
        if let Some(peer) = self.peers.get_mut(&node) {
            self.has_contest_ended |= peer.was_down;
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
