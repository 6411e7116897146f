//! Decides whether this node must stop hosting because of a partial fault.
//!
//! Heartbeats pass through other members, so they do not show a broken link or a lost store. Each
//! node therefore gossips a [`Health`] report, and draws the conclusion for itself only. Others act
//! once it has announced that, so they never take over from a node that is still serving.
//!
//! | Fault | Conclusion |
//! |---|---|
//! | Two live members cannot reach each other | The fewest nodes *withdraw*: they host nothing |
//! | A node cannot reach the store, but another can | It hosts no durable grains or projections |
//! | A node is starved of CPU, but the others are not | It withdraws |

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use super::debounce::Debounced;
use super::detector::Detection;
use super::origins::Origins;
use super::starvation::{Lag, Starvation};
use crate::base::limits::{DOWN_AFTER, STORE_SILENCE};
use crate::cluster::member::Exclusion;
use crate::remote::NodeId;
use crate::wire::KindId;

/// How long a conclusion about links must hold. The reports of one fault arrive within this time.
const LINK_SETTLE: Duration = Duration::from_secs(1);

/// The same for the store. When it fails or recovers for all nodes, they notice at different times.
const STORE_SETTLE: Duration = Duration::from_secs(4);

/// How long a broken link must work before it counts as repaired.
const LINK_RECOVERY: Duration = Duration::from_secs(3);

/// These keep a report within the size of a gossiped value.
const UNREACHABLE_MAX: usize = 64;
const KINDS_MAX: usize = 256;

/// What a node gossips about its ability to serve.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(crate) struct Health {
    /// The live members that it does not hear directly.
    pub(crate) unreachable: Vec<SocketAddr>,
    /// The members whose hosts refuse its packets.
    pub(crate) refused: Vec<NodeId>,
    /// It has fast crash detection turned off, so it neither reports refusals nor may be reported.
    pub(crate) ignores_refusals: bool,
    /// The number of grain and actor kinds that it hosts.
    pub(crate) kinds: usize,
    /// No other node hosts one of them.
    pub(crate) is_sole_host: bool,
    pub(crate) reaches_store: bool,
    /// Its tasks run late, so it cannot take over from a starved node.
    pub(crate) is_lagging: bool,
    pub(crate) exclusion: Exclusion,
    pub(crate) origins: Origins,
}

impl fmt::Display for Health {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "kinds={}", self.kinds)?;
        for addr in &self.unreachable {
            write!(f, " unreachable={addr}")?;
        }
        for node in &self.refused {
            write!(f, " refused={node}")?;
        }
        if self.ignores_refusals {
            f.write_str(" ignores_refusals")?;
        }
        if self.is_sole_host {
            f.write_str(" sole_host")?;
        }
        if self.reaches_store {
            f.write_str(" store")?;
        }
        if self.is_lagging {
            f.write_str(" lagging")?;
        }
        if self.exclusion.is_withdrawn {
            f.write_str(" withdrawn")?;
        }
        if let Some(kinds) = &self.exclusion.without_store {
            f.write_str(" without_store=")?;
            write_ids(f, kinds.iter().map(|kind| kind.0))?;
        }
        if self.origins.is_known() {
            f.write_str(" origins=")?;
            write_ids(f, self.origins.0.iter().copied())?;
        }
        Ok(())
    }
}

impl Health {
    /// Skips the words that it does not know.
    pub(crate) fn parse(text: &str) -> Self {
        let mut health = Self::default();
        for word in text.split(' ') {
            match word.split_once('=').unwrap_or((word, "")) {
                ("kinds", count) => health.kinds = count.parse().unwrap_or(0),
                ("unreachable", addr) => health.unreachable.extend(addr.parse::<SocketAddr>()),
                ("refused", node) => health.refused.extend(parse_node(node)),
                ("ignores_refusals", _) => health.ignores_refusals = true,
                ("sole_host", _) => health.is_sole_host = true,
                ("store", _) => health.reaches_store = true,
                ("lagging", _) => health.is_lagging = true,
                ("withdrawn", _) => health.exclusion.is_withdrawn = true,
                ("without_store", kinds) => {
                    health.exclusion.without_store = Some(parse_ids(kinds).map(KindId).collect())
                }
                ("origins", origins) => health.origins = Origins(parse_ids(origins).collect()),
                _ => {}
            }
        }
        health
    }
}

fn parse_node(text: &str) -> Option<NodeId> {
    let (addr, incarnation) = text.split_once('#')?;
    Some(NodeId {
        addr: addr.parse().ok()?,
        incarnation: parse_ids(incarnation).next()?,
    })
}

fn write_ids(f: &mut fmt::Formatter<'_>, mut ids: impl Iterator<Item = u64>) -> fmt::Result {
    ids.try_for_each(|id| write!(f, "{id:x},"))
}

fn parse_ids(text: &str) -> impl Iterator<Item = u64> {
    text.split(',').flat_map(|id| u64::from_str_radix(id, 16))
}

/// What the layers above report about this node.
#[derive(Debug, Clone, Default)]
pub(crate) struct Workload {
    pub(crate) kinds: usize,
    pub(crate) is_sole_host: bool,
    /// The other hosts of each of its kinds.
    pub(crate) other_hosts: Arc<[Vec<NodeId>]>,
    /// The kinds that need the store.
    pub(crate) durable_kinds: Arc<[KindId]>,
    /// The time since the store last responded, or `None` if this node does not use one.
    pub(crate) store_silence: Option<Duration>,
    pub(crate) lag: Lag,
}

/// Another live member.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Neighbor<'a> {
    pub(crate) node: NodeId,
    pub(crate) health: &'a Health,
    /// The time since its heartbeat advanced, by whichever path that was learned.
    pub(crate) heartbeat_age: Duration,
}

#[derive(Debug, Default)]
struct Link {
    is_broken: Debounced,
    /// When a message last came straight from the member.
    heard: Option<Duration>,
}

/// This node's own [`Health`], and the evidence for it.
#[derive(Debug)]
pub(crate) struct Monitor {
    me: NodeId,
    /// How long a live member must be unheard before its link counts as broken.
    link_timeout: Duration,
    pause_limit: Duration,
    last_tick: Duration,
    links: BTreeMap<NodeId, Link>,
    /// When a message last came from each address. A node is often heard before it counts as live.
    heard: BTreeMap<SocketAddr, Duration>,
    /// The members whose links a joining node must prove. Later ones prove the link themselves.
    to_prove: Option<BTreeSet<NodeId>>,
    /// When they were chosen.
    proof_began: Duration,
    is_withdrawn: Debounced,
    is_without_store: Debounced,
    starvation: Starvation,
    health: Health,
}

impl Monitor {
    pub(crate) fn new(me: NodeId, detection: &Detection) -> Self {
        Self {
            me,
            // A shorter one would mistake the delay before a reconnection for a fault.
            link_timeout: detection.down_after.max(DOWN_AFTER),
            pause_limit: detection.pause_limit,
            last_tick: Duration::ZERO,
            links: BTreeMap::new(),
            heard: BTreeMap::new(),
            to_prove: None,
            proof_began: Duration::ZERO,
            is_withdrawn: Debounced::default(),
            is_without_store: Debounced::default(),
            starvation: Starvation::default(),
            health: Health::default(),
        }
    }

    pub(crate) fn health(&self) -> &Health {
        &self.health
    }

    pub(crate) fn is_starved(&self) -> bool {
        self.starvation.must_withdraw()
    }

    /// Updates the report. `heard` has the senders of the messages since the last call.
    pub(crate) fn handle_tick(
        &mut self,
        now: Duration,
        neighbors: &[Neighbor<'_>],
        heard: &BTreeSet<SocketAddr>,
        workload: &Workload,
    ) {
        let gap = now.saturating_sub(self.last_tick);
        // A pause of this process is no evidence about links or the store.
        let elapsed = gap.min(self.pause_limit);
        self.last_tick = now;
        self.heard.extend(heard.iter().map(|addr| (*addr, now)));
        self.heard.retain(|_, time| now - *time < self.link_timeout);
        let mut links = std::mem::take(&mut self.links);
        for neighbor in neighbors {
            let link = links.entry(neighbor.node).or_default();
            link.heard = self.heard.get(&neighbor.node.addr).copied().or(link.heard);
            self.judge(link, neighbor, now, elapsed);
        }
        if links.len() > neighbors.len() {
            links.retain(|node, _| neighbors.iter().any(|neighbor| neighbor.node == *node));
        }
        self.links = links;
        let broken = self.links.iter().filter(|(_, link)| link.is_broken.get());
        self.health.unreachable = broken
            .map(|(node, _)| node.addr)
            .take(UNREACHABLE_MAX)
            .collect();
        self.health.kinds = workload.kinds;
        self.health.is_sole_host = workload.is_sole_host;
        self.health.reaches_store = workload
            .store_silence
            .is_some_and(|time| time < STORE_SILENCE);
        self.starvation.handle_tick(gap, workload, neighbors);
        self.health.is_lagging = self.starvation.is_lagging();

        self.conclude(neighbors, workload, elapsed);
        let kinds = workload.durable_kinds.iter().copied().take(KINDS_MAX);
        self.health.exclusion = Exclusion {
            is_withdrawn: self.is_withdrawn.get() || self.is_starved(),
            without_store: self.is_without_store.get().then(|| kinds.collect()),
        };
    }

    fn judge(&self, link: &mut Link, neighbor: &Neighbor<'_>, now: Duration, elapsed: Duration) {
        let overdue = self.link_timeout / 3;
        let is_silent = link.heard.is_none_or(|heard| now - heard >= overdue);
        // Silence counts only while the member is known to run. A crash must not look like a broken
        // link, or a healthy node could withdraw for it.
        if is_silent && neighbor.heartbeat_age >= overdue {
            return;
        }
        let set_after = self.link_timeout - overdue;
        link.is_broken
            .update(is_silent, elapsed, set_after, LINK_RECOVERY);
    }

    fn conclude(&mut self, neighbors: &[Neighbor<'_>], workload: &Workload, elapsed: Duration) {
        let others = neighbors.iter().map(|other| (other.node, other.health));
        let reports = others.clone().chain([(self.me, &self.health)]);
        let has_broken_link = reports
            .clone()
            .any(|(_, health)| !health.unreachable.is_empty());
        let must_withdraw = has_broken_link && withdrawals(&reports.collect()).contains(&self.me);
        self.is_withdrawn
            .update(must_withdraw, elapsed, LINK_SETTLE, LINK_SETTLE);

        let is_failing = workload.store_silence.is_some() && !self.health.reaches_store;
        let can_take_over = |health: &Health| health.reaches_store && health.exclusion.is_none();
        let has_substitute = others.clone().any(|(_, health)| can_take_over(health));
        // If no node reaches the store, moving grains helps nobody, so everything stays as it is.
        let should_exclude = is_failing && (has_substitute || self.is_without_store.get());
        self.is_without_store
            .update(should_exclude, elapsed, STORE_SETTLE, STORE_SETTLE);
    }

    /// Returns the members that should be asked for a message, because none has come for a while.
    pub(crate) fn quiet_links(&self, now: Duration) -> impl Iterator<Item = SocketAddr> {
        let interval = self.link_timeout / 6;
        let is_quiet = move |link: &Link| link.heard.is_none_or(|heard| now - heard >= interval);
        let quiet = self.links.iter().filter(move |(_, link)| is_quiet(link));
        quiet.map(|(node, _)| node.addr)
    }

    /// Decides how a joining node becomes a member, and returns `false` if it must wait.
    ///
    /// It must have heard every member that hosts grains. If it gives up on one, it joins withdrawn,
    /// so that it owns nothing and the others do not wait for it. `joiners` are the other nodes that
    /// are joining, and may be hosts before this one.
    pub(crate) fn prove_links(
        &mut self,
        now: Duration,
        neighbors: &[Neighbor<'_>],
        joiners: &[NodeId],
        is_out_of_time: bool,
    ) -> bool {
        let is_host = |neighbor: &&Neighbor<'_>| !neighbor.health.exclusion.is_withdrawn;
        let hosts = neighbors.iter().filter(is_host);
        let to_prove = self.to_prove.get_or_insert_with(|| {
            self.proof_began = now;
            let hosts = hosts.clone().map(|host| host.node);
            hosts.chain(joiners.iter().copied()).collect()
        });
        // Of two joiners without a link, the older goes first, and the other then proves it as a
        // host. The older also waits a little, in case the other has not seen it yet.
        let must_wait_for = |joiner: &NodeId| {
            let is_older = (joiner.incarnation, *joiner) < (self.me.incarnation, self.me);
            let limit = if is_older {
                3 * LINK_SETTLE
            } else {
                LINK_SETTLE
            };
            !self.heard.contains_key(&joiner.addr) && now < self.proof_began + limit
        };
        if !is_out_of_time && joiners.iter().any(must_wait_for) {
            return false;
        }
        let mut has_failed = false;
        for neighbor in hosts.filter(|host| to_prove.contains(&host.node)) {
            let link = self.links.entry(neighbor.node).or_default();
            if link.heard.is_none() && is_out_of_time {
                link.is_broken.set();
            }
            if link.heard.is_none() && !link.is_broken.get() {
                return false;
            }
            has_failed |= link.is_broken.get();
        }
        if has_failed {
            self.is_withdrawn.set();
            self.health.exclusion.is_withdrawn = true;
        }
        true
    }
}

/// Chooses nodes until every broken link has lost one of its ends: a vertex cover.
///
/// A node with the only link of another is part of some smallest cover, so it goes first. The result
/// is a smallest one unless the broken links form cycles. Every node computes it from the same
/// reports, and a tie goes to a node that has already withdrawn, which keeps the choice stable.
fn withdrawals(reports: &BTreeMap<NodeId, &Health>) -> BTreeSet<NodeId> {
    let by_addr: BTreeMap<_, _> = reports.keys().map(|node| (node.addr, *node)).collect();
    let mut broken = BTreeMap::<NodeId, BTreeSet<NodeId>>::new();
    for (node, health) in reports {
        let ends = health
            .unreachable
            .iter()
            .filter_map(|addr| by_addr.get(addr));
        for other in ends.filter(|other| *other != node) {
            broken.entry(*node).or_default().insert(*other);
            broken.entry(*other).or_default().insert(*node);
        }
    }
    let mut chosen = BTreeSet::new();
    loop {
        let is_leaf = |node: &NodeId| broken.get(node).is_some_and(|links| links.len() == 1);
        let rank = |(node, links): &(&NodeId, &BTreeSet<NodeId>)| {
            let health = reports.get(node);
            (
                links.iter().any(is_leaf),
                links.len(),
                health.map(|health| health.exclusion.is_withdrawn),
                health.map(|health| !health.exclusion.is_none()),
                // Ranked higher, this would let one faulty node make all the others withdraw.
                health.map(|health| !health.is_sole_host),
                health.map(|health| std::cmp::Reverse(health.kinds)),
                node.incarnation,
            )
        };
        let Some((&node, _)) = broken.iter().max_by_key(rank) else {
            return chosen;
        };
        chosen.insert(node);
        broken.retain(|other, links| {
            links.remove(&node);
            *other != node && !links.is_empty()
        });
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn node(number: u16) -> NodeId {
        NodeId {
            addr: ([127, 0, 0, 1], number).into(),
            incarnation: number.into(),
        }
    }

    fn chosen(links: &[[u16; 2]], withdrawn: &[u16]) -> Vec<u16> {
        let report = |number| Health {
            unreachable: Vec::from_iter(
                links
                    .iter()
                    .filter(|[from, _]| *from == number)
                    .map(|[_, to]| node(*to).addr),
            ),
            exclusion: Exclusion {
                is_withdrawn: withdrawn.contains(&number),
                without_store: None,
            },
            ..Health::default()
        };
        let reports: Vec<_> = (1..=6).map(report).collect();
        let chosen = withdrawals(&(1..).map(node).zip(&reports).collect());
        chosen.iter().map(|node| node.addr.port()).collect()
    }

    #[test]
    fn the_fewest_nodes_withdraw() {
        assert_eq!(chosen(&[[1, 2]], &[]), [2]);
        assert_eq!(chosen(&[[2, 1], [3, 1], [1, 4]], &[2]), [1]);
        assert_eq!(chosen(&[[1, 2], [2, 5], [5, 3], [3, 4]], &[]), [2, 3]);
        assert_eq!(chosen(&[[1, 9]], &[]), [0_u16; 0]);
    }

    #[test]
    fn withdrawal_choice_is_stable() {
        assert_eq!(chosen(&[[1, 2]], &[1]), [1]);
        assert_eq!(chosen(&[[1, 2]], &[1, 2]), [2]);
    }

    #[test]
    fn report_keeps_its_text() {
        let text = "kinds=2 unreachable=[::1]:7 refused=[::1]:8#1f store withdrawn without_store=a,ff, origins=0,1b,";
        assert_eq!(Health::parse(&format!("later=1 {text}")).to_string(), text);
    }
}
