//! One node's membership view, which turns gossip observations into statuses and events.
//!
//! ```text
//!            heartbeat moves, phase Up              silent                timeout
//!   Seen ───────────────────────────────▶ Up ───────────────▶ Suspected ───────────▶ Down
//!                                         ▲ │ ◀───────────────  │                     │
//!                                         │ │    heartbeat      │ phase Leaving       │
//!                                         │ └──────────────────▶┴──▶ Left             │
//!                                         └───────────── heartbeat moves ─────────────┘
//! ```
//!
//! A node counts only after its heartbeat has been seen to *advance*, because gossip also carries
//! the state of nodes that died minutes ago. `Left` is final for an incarnation. A newer
//! incarnation immediately marks the older one at its address down.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use crate::cluster::event::MemberEvent;
use crate::cluster::member::{Exclusion, Member, MemberStatus, Metadata, VOTER_ID};
use crate::cluster::proto::detector::{Detection, Judgement, Silence};
use crate::cluster::proto::health::{Health, Neighbor};
use crate::cluster::proto::origins::Origins;
use crate::remote::NodeId;

/// How often a heartbeat must advance to prove that its node is running. That of a crashed node can
/// advance a few times, while its last values spread.
const ADVANCES_IF_RUNNING: u32 = 10;
/// The gossip intervals without a heartbeat after which a duplicate counts as stopped.
const DUPLICATE_SILENCE: u32 = 15;

/// Another node with this node's voter ID, and so with the same data directory or a copy of it.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Duplicate {
    /// It may be this node's previous process, which crashed at another address.
    Unconfirmed,
    Running(SocketAddr),
}

/// The phase that a node publishes.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Phase {
    /// Listening, owns nothing yet.
    Joining,
    /// A member.
    Up,
    /// Leaving gracefully.
    Leaving,
}

impl Phase {
    /// Returns the string used in gossip.
    pub(crate) fn as_str(self) -> &'static str {
        match self {
            Self::Joining => "joining",
            Self::Up => "up",
            Self::Leaving => "leaving",
        }
    }

    /// Parses the string used in gossip.
    pub(crate) fn parse(word: &str) -> Option<Self> {
        match word {
            "joining" => Some(Self::Joining),
            "up" => Some(Self::Up),
            "leaving" => Some(Self::Leaving),
            _ => None,
        }
    }
}

/// Increases while the node is running. The generation is compared first.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Heartbeat {
    /// The gossip generation.
    pub(crate) generation: u64,
    pub(crate) count: u64,
}

/// A snapshot of one node's gossiped state.
#[derive(Debug, Clone)]
pub(crate) struct Observation {
    pub(crate) node: NodeId,
    pub(crate) name: Arc<str>,
    pub(crate) metadata: Metadata,
    pub(crate) phase: Phase,
    /// Increases while the node is running.
    pub(crate) heartbeat: Heartbeat,
    pub(crate) founding: Founding,
    pub(crate) health: Health,
}

/// Whether a node's configuration lets it found a cluster, once enough nodes are waiting.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Founding {
    Eligible,
    /// The node only ever joins through its seeds.
    Ineligible,
    /// The node has not said yet.
    Unknown,
}

/// Another node that is running and waiting to join.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Joiner {
    pub(crate) addr: SocketAddr,
    pub(crate) founding: Founding,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Standing {
    Seen,
    Up,
    Suspected,
    Down,
    Left,
}

#[derive(Debug)]
struct Peer {
    name: Arc<str>,
    metadata: Metadata,
    phase: Phase,
    founding: Founding,
    health: Health,
    is_foreign: bool,
    standing: Standing,
    heartbeat: Heartbeat,
    /// Whether the heartbeat has advanced since the node was discovered or marked down.
    moved: bool,
    /// How often the heartbeat has been seen to advance.
    advances: u32,
    first_seen: Duration,
    silence: Silence,
}

/// The view of one node.
#[derive(Debug)]
pub(crate) struct View {
    me: NodeId,
    name: Arc<str>,
    phase: Phase,
    pub(crate) metadata: Metadata,
    exclusion: Exclusion,
    origins: Origins,
    detection: Detection,
    peers: BTreeMap<NodeId, Peer>,
    last_tick: Duration,
    events: VecDeque<MemberEvent>,
    changed: bool,
}

impl View {
    /// Creates an empty view, in which this node is not yet a member.
    pub(crate) fn new(me: NodeId, name: Arc<str>, detection: Detection) -> Self {
        Self {
            me,
            name,
            phase: Phase::Joining,
            detection,
            peers: BTreeMap::new(),
            metadata: Arc::default(),
            exclusion: Exclusion::default(),
            origins: Origins::default(),
            last_tick: Duration::ZERO,
            events: VecDeque::new(),
            changed: false,
        }
    }

    // Getters.

    pub(crate) fn origins(&self) -> &Origins {
        &self.origins
    }

    /// Whether another member is up.
    pub(crate) fn has_peer(&self) -> bool {
        self.peers.values().any(Peer::is_live)
    }

    /// Returns `true` if every node in phase `Up` has sent a heartbeat or had `settle` to do so.
    pub(crate) fn is_settled(&self, now: Duration, settle: Duration) -> bool {
        self.peers.values().all(|peer| {
            peer.standing != Standing::Seen
                || peer.phase != Phase::Up
                || now >= peer.first_seen + settle
        })
    }

    /// Returns `true` if this node is a member, no other is joining or down, and all heartbeats are
    /// recent.
    pub(crate) fn is_quiet(&self, now: Duration) -> bool {
        let is_quiet = |peer: &Peer| match peer.standing {
            Standing::Up => peer.silence.is_recent(now, &self.detection),
            Standing::Seen => peer.silence.judge(now, &self.detection) != Judgement::Fine,
            Standing::Suspected | Standing::Down => false,
            Standing::Left => true,
        };
        self.phase == Phase::Up && self.peers.values().all(is_quiet)
    }

    /// Returns the other nodes that are running and waiting to join.
    pub(crate) fn joining(&self, now: Duration) -> impl Iterator<Item = Joiner> {
        let is_waiting = move |peer: &Peer| {
            peer.phase == Phase::Joining
                && peer.moved
                && peer.silence.judge(now, &self.detection) == Judgement::Fine
        };
        self.peers
            .iter()
            .filter(move |(_, peer)| is_waiting(peer))
            .map(|(node, peer)| Joiner {
                addr: node.addr,
                founding: peer.founding,
            })
    }

    /// Returns the joining nodes that were discovered or sent a heartbeat within `recent`. A founder
    /// gets none, because they all wait for it.
    pub(crate) fn fellow_joiners(&self, now: Duration, recent: Duration) -> Vec<NodeId> {
        let is_joining =
            |peer: &Peer| peer.phase == Phase::Joining && peer.silence.age(now) < recent;
        let peers = self.peers.iter();
        let joiners = peers.filter(|(_, peer)| is_joining(peer) && self.has_peer());
        joiners.map(|(node, _)| *node).collect()
    }

    /// Looks for this node's voter ID among the members and, until it has joined, the older joiners.
    pub(crate) fn duplicate(&self, now: Duration) -> Option<Duplicate> {
        let id = self.metadata.get(VOTER_ID)?;
        let limit = self
            .detection
            .gossip_interval
            .saturating_mul(DUPLICATE_SILENCE);
        let age_order = |node: NodeId| (node.incarnation, node.addr);
        self.peers
            .iter()
            .filter(|(_, peer)| {
                peer.metadata.get(VOTER_ID) == Some(id) && peer.silence.age(now) < limit
            })
            .filter(|(node, peer)| match peer.phase {
                Phase::Up => true,
                Phase::Joining => {
                    self.phase == Phase::Joining && age_order(**node) < age_order(self.me)
                }
                Phase::Leaving => false,
            })
            .map(|(node, peer)| {
                if peer.advances >= ADVANCES_IF_RUNNING {
                    Duplicate::Running(node.addr)
                } else {
                    Duplicate::Unconfirmed
                }
            })
            .max()
    }

    /// The live members other than this node.
    pub(crate) fn peers(&self) -> impl Iterator<Item = NodeId> {
        self.peers
            .iter()
            .filter(|(_, peer)| peer.is_live())
            .map(|(node, _)| *node)
    }

    /// The live members, this node included when it is one, in the order of their ids.
    pub(crate) fn members(&self) -> Vec<Member> {
        let mut members: Vec<Member> = self
            .peers
            .iter()
            .filter(|(_, peer)| peer.is_live())
            .map(|(node, peer)| peer.member(*node))
            .collect();
        if self.phase == Phase::Up {
            let at = members.partition_point(|member| member.node < self.me);
            members.insert(at, self.myself());
        }
        members
    }

    /// Returns the other live members, with their health.
    pub(crate) fn neighbors(&self, now: Duration) -> Vec<Neighbor<'_>> {
        let live = self.peers.iter().filter(|(_, peer)| peer.is_live());
        live.map(|(node, peer)| Neighbor {
            node: *node,
            health: &peer.health,
            heartbeat_age: peer.silence.age(now),
        })
        .collect()
    }

    // Inputs.

    /// Applies a full gossip snapshot. Missing nodes have been evicted by gossip.
    pub(crate) fn handle_observations(&mut self, now: Duration, observations: &[Observation]) {
        for observation in observations {
            if observation.node.addr != self.me.addr {
                self.observe(now, observation);
            }
        }
        let shown: BTreeSet<NodeId> = observations
            .iter()
            .map(|observation| observation.node)
            .collect();
        self.peers
            .retain(|node, peer| peer.is_live() || shown.contains(node));
        self.inherit_origins();
    }

    /// Handles an up notice from a node already discovered through gossip.
    pub(crate) fn handle_up(&mut self, now: Duration, node: NodeId) {
        let is_replaced = self.is_replaced(node);
        if let Some(peer) = self.peers.get_mut(&node)
            && peer.standing == Standing::Seen
            && !is_replaced
        {
            peer.phase = Phase::Up;
            peer.moved = true;
            peer.silence.restart(now, &self.detection);
            self.raise(now, node);
        }
    }

    /// Handles a leave notice.
    pub(crate) fn handle_leaving(&mut self, node: NodeId) {
        if let Some(peer) = self.peers.get_mut(&node) {
            let was_live = peer.is_live();
            peer.phase = Phase::Leaving;
            peer.standing = Standing::Left;
            if was_live {
                let member = peer.member(node);
                self.emit(MemberEvent::Left(member));
            }
        }
    }

    /// Marks a member down without waiting for the timeout.
    pub(crate) fn handle_crash(&mut self, node: NodeId) {
        if let Some(peer) = self.peers.get_mut(&node) {
            peer.bury();
            let member = peer.member(node);
            self.emit(MemberEvent::Down(member));
        }
    }

    /// Runs failure detection. Call it at regular intervals: a long gap is treated as a local pause
    /// and does not count toward the members' timeouts.
    pub(crate) fn handle_tick(&mut self, now: Duration) {
        let gap = now.saturating_sub(self.last_tick);
        self.last_tick = now;
        let mut events = Vec::new();
        for (node, peer) in &mut self.peers {
            if gap > self.detection.pause_limit {
                peer.silence.forgive(gap, now);
            }
            if !peer.is_live() {
                continue;
            }
            match (peer.silence.judge(now, &self.detection), peer.standing) {
                (Judgement::Dead, _) => {
                    peer.bury();
                    events.push(MemberEvent::Down(peer.member(*node)));
                }
                (Judgement::Suspicious, Standing::Up) => {
                    peer.standing = Standing::Suspected;
                    events.push(MemberEvent::Suspected(peer.member(*node)));
                }
                (Judgement::Fine | Judgement::Suspicious, _) => {}
            }
        }
        for event in events {
            self.emit(event);
        }
    }

    // Commands.

    pub(crate) fn set_exclusion(&mut self, exclusion: &Exclusion) {
        if self.exclusion != *exclusion {
            self.exclusion = exclusion.clone();
            self.changed = true;
        }
    }

    /// This node is now a member.
    pub(crate) fn announce_up(&mut self) {
        if self.phase == Phase::Joining {
            self.phase = Phase::Up;
            self.inherit_origins();
            self.emit(MemberEvent::Up(self.myself()));
        }
    }

    /// Removes this node from the members.
    pub(crate) fn announce_left(&mut self) {
        if self.phase != Phase::Leaving {
            let member = self.myself();
            self.phase = Phase::Leaving;
            self.emit(MemberEvent::Left(member));
        }
    }

    // Outputs.

    /// The next event, oldest first.
    #[must_use]
    pub(crate) fn poll_event(&mut self) -> Option<MemberEvent> {
        self.events.pop_front()
    }

    /// Whether the members or their status changed since this was last asked.
    #[must_use]
    pub(crate) fn take_changed(&mut self) -> bool {
        std::mem::take(&mut self.changed)
    }

    /// A founder's up notice can overtake its origin, so this may take more than one attempt.
    fn inherit_origins(&mut self) {
        if self.phase == Phase::Up && !self.origins.is_known() {
            let live = self.peers.values().filter(|peer| peer.is_live());
            self.origins = Origins::inherit(self.me, live.map(|peer| &peer.health));
        }
    }

    fn observe(&mut self, now: Duration, observation: &Observation) {
        let node = observation.node;
        let is_replaced = self.is_replaced(node);
        let detection = self.detection;
        let peer = self.peers.entry(node).or_insert_with(|| Peer {
            name: Arc::clone(&observation.name),
            metadata: Arc::clone(&observation.metadata),
            phase: observation.phase,
            founding: observation.founding,
            health: observation.health.clone(),
            is_foreign: false,
            standing: Standing::Seen,
            heartbeat: observation.heartbeat,
            moved: false,
            advances: 0,
            first_seen: now,
            silence: Silence::new(now, &detection),
        });
        if peer.standing == Standing::Left {
            return;
        }
        peer.phase = observation.phase;
        peer.founding = observation.founding;
        if peer.health != observation.health {
            self.changed |= peer.is_live() && peer.health.exclusion != observation.health.exclusion;
            peer.health.clone_from(&observation.health);
        }
        peer.is_foreign = self.origins.is_foreign(&peer.health.origins);
        if observation.heartbeat > peer.heartbeat {
            peer.heartbeat = observation.heartbeat;
            peer.advances = peer.advances.saturating_add(1);
            if peer.is_live() {
                peer.silence.heard(now);
            } else {
                peer.silence.restart(now, &detection);
            }
            peer.moved = true;
        }
        match peer.phase {
            Phase::Leaving => self.handle_leaving(node),
            Phase::Up if peer.moved && !is_replaced => self.raise(now, node),
            Phase::Up | Phase::Joining => {}
        }
    }

    /// Whether a newer incarnation lives at the node's address.
    fn is_replaced(&self, node: NodeId) -> bool {
        let newest = NodeId {
            incarnation: u64::MAX,
            ..node
        };
        self.peers
            .range(node..=newest)
            .any(|(other, peer)| *other != node && peer.is_live())
    }

    /// Marks a node in phase `Up` as a member after its heartbeat advances.
    fn raise(&mut self, now: Duration, node: NodeId) {
        let Some(peer) = self.peers.get_mut(&node) else {
            return;
        };
        match peer.standing {
            Standing::Up | Standing::Left => return,
            Standing::Suspected => {
                if peer.silence.judge(now, &self.detection) == Judgement::Fine {
                    peer.standing = Standing::Up;
                    let member = peer.member(node);
                    self.emit(MemberEvent::Recovered(member));
                }
                return;
            }
            Standing::Seen | Standing::Down => {
                peer.standing = Standing::Up;
                let member = peer.member(node);
                self.emit(MemberEvent::Up(member));
            }
        }
        let mut replaced = Vec::new();
        for (other, peer) in self.peers.range_mut(
            NodeId {
                incarnation: 0,
                ..node
            }..node,
        ) {
            if peer.is_live() {
                peer.bury();
                replaced.push(MemberEvent::Down(peer.member(*other)));
            }
        }
        for event in replaced {
            self.emit(event);
        }
    }

    fn myself(&self) -> Member {
        Member {
            node: self.me,
            name: Arc::clone(&self.name),
            metadata: Arc::clone(&self.metadata),
            status: MemberStatus::Up,
            exclusion: self.exclusion.clone(),
            is_foreign: false,
        }
    }

    fn emit(&mut self, event: MemberEvent) {
        self.events.push_back(event);
        self.changed = true;
    }
}

impl Peer {
    fn is_live(&self) -> bool {
        matches!(self.standing, Standing::Up | Standing::Suspected)
    }

    fn bury(&mut self) {
        self.standing = Standing::Down;
        self.moved = false;
    }

    fn member(&self, node: NodeId) -> Member {
        let status = match self.standing {
            Standing::Up | Standing::Seen => MemberStatus::Up,
            Standing::Suspected => MemberStatus::Suspected,
            Standing::Left => MemberStatus::Left,
            Standing::Down => MemberStatus::Down,
        };
        Member {
            node,
            name: Arc::clone(&self.name),
            metadata: Arc::clone(&self.metadata),
            status,
            exclusion: self.health.exclusion.clone(),
            is_foreign: self.is_foreign,
        }
    }
}
