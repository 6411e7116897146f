//! The addresses that a node contacts outside its member list, and when it may found a cluster.
//!
//! Waiting nodes gossip with each other. Once they are a majority, the one with the lowest address
//! founds the cluster. Two majorities share a node, so they cannot stay unaware of each other.
//!
//! A node that only names others as its seeds never founds one. It says so in gossip, and is then
//! passed over, because it and the founder would otherwise wait for each other.
//!
//! No node founds a cluster while it knows of a running member with another protocol version. It
//! cannot gossip with that member's cluster, and would run the same grains a second time.

use std::collections::{BTreeSet, VecDeque};
use std::net::SocketAddr;
use std::time::Duration;

use serde::{Deserialize, Serialize};
use tokio::sync::watch;

use crate::base::is_simulated;
use crate::base::rng::Rng;
use crate::cluster::discovery::Discovered;
use crate::cluster::error::JoinError;
use crate::cluster::event::MemberEvent;
use crate::cluster::gossip::Carrier;
use crate::cluster::launch::Settings;
use crate::cluster::proto::{Founding, Join, View};
use crate::remote::{IncompatibleMember, RefusalReason};

/// The number of absent seeds that are contacted per tick.
const SEEDS_PER_TICK: usize = 4;
/// One former member is contacted in this many ticks.
const FORMER_INTERVAL: usize = 10;
const FORMER_MAX: usize = 64;
/// The multiple of `down_after` after which absent members no longer count toward the known size.
const SHRINK_AFTER: u32 = 10;

/// What a data directory records about the cluster.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
pub(super) struct Remembered {
    pub(super) addresses: Vec<SocketAddr>,
    pub(super) size: usize,
}

pub(super) struct Contacts {
    me: SocketAddr,
    settings: Settings,
    discovered: watch::Receiver<Discovered>,
    /// Members that were marked down. Contacting them heals a partition that gossip has forgotten.
    former: VecDeque<SocketAddr>,
    ticks: usize,
    majority_since: Option<Duration>,
    /// The number of members, and when it last changed.
    members: (usize, Duration),
}

impl Contacts {
    pub(super) fn new(
        me: SocketAddr,
        settings: Settings,
        discovered: watch::Receiver<Discovered>,
    ) -> Self {
        let former = settings
            .remembered
            .addresses
            .iter()
            .copied()
            .take(FORMER_MAX)
            .collect();
        Self {
            me,
            settings,
            discovered,
            former,
            ticks: 0,
            majority_since: None,
            members: (0, Duration::ZERO),
        }
    }

    pub(super) fn seeds(&self) -> Vec<SocketAddr> {
        self.discovered.borrow().addresses.clone()
    }

    pub(super) fn observe(&mut self, event: &MemberEvent) {
        let addr = event.member().node.addr;
        self.former.retain(|former| *former != addr);
        if matches!(event, MemberEvent::Down(_)) {
            self.former.push_front(addr);
            self.former.truncate(FORMER_MAX);
        }
    }

    /// Returns the addresses to gossip with in this tick. A restarted seed may know no other
    /// address, and must hear from the cluster before it founds a second one.
    pub(super) fn next(
        &mut self,
        view: &View,
        is_quiet: bool,
        carrier: &dyn Carrier,
    ) -> Vec<SocketAddr> {
        self.ticks += 1;
        let members: BTreeSet<_> = view
            .peers()
            .map(|node| node.addr)
            .chain([self.me])
            .collect();
        let is_absent = |addr: &SocketAddr| {
            !members.contains(addr)
                && (members.len() == 1 || !members.contains(&carrier.canonical(*addr)))
        };
        let mut chosen: Vec<_> = self.seeds().into_iter().filter(is_absent).collect();
        let start = (self.ticks * SEEDS_PER_TICK).checked_rem(chosen.len());
        chosen.rotate_left(start.unwrap_or(0));
        chosen.truncate(SEEDS_PER_TICK);
        chosen.iter().for_each(|seed| carrier.expect_restart(*seed));
        if members.len() == 1 || self.ticks.is_multiple_of(FORMER_INTERVAL) {
            let turn = if members.len() == 1 {
                self.ticks
            } else {
                self.ticks / FORMER_INTERVAL
            };
            chosen.extend(
                self.former
                    .get(turn % self.former.len().max(1))
                    .copied()
                    .filter(is_absent),
            );
        }
        if is_simulated() && self.ticks.is_multiple_of(2) {
            // Stands in for chitchat's own rounds with random members.
            let mut peers: Vec<_> = view.peers().map(|node| node.addr).collect();
            let mut rng = Rng::from_os();
            peers.sort_by_cached_key(|_| rng.next_u64());
            chosen.extend(peers.into_iter().take(if is_quiet { 1 } else { 3 }));
        }
        chosen
    }

    /// Returns the number of nodes that the cluster is known to have.
    pub(super) fn size(&self) -> usize {
        self.settings
            .expected_size
            .unwrap_or(self.settings.remembered.size.max(self.settings.seed_count))
    }

    /// Returns a lower known size once a majority of `known` has run without the rest for a while.
    /// The rest is a minority, so it keeps the higher size. The configured size is a lower bound.
    pub(super) fn shrink(&mut self, now: Duration, view: &View, known: usize) -> Option<usize> {
        let settings = &self.settings;
        let members = view.peers().count() + 1;
        if self.members.0 != members {
            self.members = (members, now);
        }
        let size = members.max(settings.expected_size.unwrap_or(settings.seed_count));
        let delay = settings.down_after.max(settings.suspect_after);
        let is_stable = now.saturating_sub(self.members.1) >= delay.saturating_mul(SHRINK_AFTER);
        (size < known && members > known / 2 && is_stable).then_some(size)
    }

    /// Returns the waiting nodes that count toward a majority, and how many are needed.
    fn count(
        &self,
        now: Duration,
        view: &View,
        carrier: &dyn Carrier,
    ) -> (BTreeSet<SocketAddr>, usize) {
        let others = view.joining(now).map(|joiner| joiner.addr);
        let waiting: BTreeSet<_> = others.chain([self.me]).collect();
        let seeds: BTreeSet<_> = self
            .seeds()
            .into_iter()
            .map(|seed| carrier.canonical(seed))
            .collect();
        let needed = self.size() / 2 + 1;
        let seed_count = seeds.len().max(self.settings.seed_count);
        if self.settings.expected_size.is_some() || seed_count == 0 || waiting.len() < needed {
            return (waiting, needed);
        }
        (&waiting & &seeds, seed_count / 2 + 1)
    }

    /// Returns `false` if [`count`](Self::count) leaves this node out however many are waiting.
    pub(super) fn may_found(&self, carrier: &dyn Carrier) -> bool {
        let seeds = self.seeds();
        // Seed names that have not resolved yet may turn out to include this node.
        if self.settings.expected_size.is_some() || seeds.is_empty() {
            return true;
        }
        seeds.iter().any(|seed| carrier.canonical(*seed) == self.me)
    }

    /// Returns `true` if one of the `waiting` nodes has a lower address, and may found the cluster
    /// instead. It need not have a majority: it may remember a larger cluster than this node does.
    fn defers(&self, now: Duration, view: &View, waiting: &BTreeSet<SocketAddr>) -> bool {
        view.joining(now)
            .filter(|joiner| joiner.addr < self.me && waiting.contains(&joiner.addr))
            .any(|joiner| joiner.founding != Founding::Ineligible)
    }

    fn incompatible_member(&self, carrier: &dyn Carrier) -> Option<IncompatibleMember> {
        let mut contacts = self.seeds();
        contacts.extend(&self.former);
        carrier.incompatible_member(&contacts)
    }

    pub(super) fn update(
        &mut self,
        join: &mut Join,
        now: Duration,
        view: &View,
        carrier: &dyn Carrier,
    ) {
        let (waiting, needed) = self.count(now, view, carrier);
        let leads = waiting.len() >= needed
            && waiting.contains(&self.me)
            && !self.defers(now, view, &waiting)
            && self.incompatible_member(carrier).is_none();
        self.majority_since = leads.then(|| self.majority_since.unwrap_or(now));
        // The delay lets a lower address, or a founder that needs no majority, become known.
        join.founder = self
            .majority_since
            .is_some_and(|since| needed == 1 || now >= since + join.founding_wait);
    }

    pub(super) fn failure(&self, now: Duration, view: &View, carrier: &dyn Carrier) -> JoinError {
        if let Some(IncompatibleMember { addr, text }) = self.incompatible_member(carrier) {
            return JoinError::Refused {
                seed: addr,
                reason: RefusalReason::Version,
                text,
            };
        }

        let (waiting, needed) = self.count(now, view, carrier);
        let tried: Vec<_> = self
            .seeds()
            .into_iter()
            .filter(|seed| *seed != self.me)
            .collect();
        let within = self.settings.join_timeout;
        match self.discovered.borrow().error.clone() {
            Some(reason) => JoinError::Discovery { reason },
            None if self.size() > 1 && waiting.len() < needed => JoinError::NoMajority {
                found: waiting.len(),
                needed,
                tried,
            },
            None => JoinError::NoSeedAnswered { tried, within },
        }
    }
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use bytes::Bytes;

    use super::*;
    use crate::cluster::proto::{Health, Heartbeat, Observation, Phase};
    use crate::remote::NodeId;

    const SECOND: Duration = Duration::from_secs(1);

    struct FakeCarrier;

    impl Carrier for FakeCarrier {
        fn send(&self, _: SocketAddr, _: Bytes) {}
    }

    fn node(port: u16) -> NodeId {
        NodeId {
            addr: SocketAddr::from(([10, 0, 0, 1], port)),
            incarnation: 1,
        }
    }

    /// Returns when node 2 may first found a cluster, while node 1 waits without founding one.
    fn founds_at(settings: Settings, lower: Founding) -> Option<Duration> {
        let mut join = settings.join();
        let mut view = View::new(node(2), "2".into(), settings.detection());
        let (_, discovered) = watch::channel(Discovered::default());
        let mut contacts = Contacts::new(node(2).addr, settings, discovered);
        (0..300_u32).find_map(|tick| {
            let now = SECOND / 10 * tick;
            let observation = Observation {
                node: node(1),
                name: "1".into(),
                metadata: Arc::default(),
                phase: Phase::Joining,
                heartbeat: Heartbeat {
                    generation: 1,
                    count: tick.into(),
                },
                founding: lower,
                health: Health::default(),
            };
            view.handle_observations(now, &[observation]);
            contacts.update(&mut join, now, &view, &FakeCarrier);
            (join.founder && now >= join.founding_wait).then_some(now)
        })
    }

    #[test]
    fn node_defers_to_a_lower_address_until_that_declines() {
        let two = Settings {
            expected_size: Some(2),
            ..Settings::default()
        };
        assert_eq!(
            founds_at(Settings::default(), Founding::Ineligible),
            Some(SECOND)
        );
        assert!(founds_at(two.clone(), Founding::Ineligible).is_some());
        for settings in [Settings::default(), two] {
            assert_eq!(founds_at(settings.clone(), Founding::Unknown), None);
            assert_eq!(founds_at(settings, Founding::Eligible), None);
        }
    }
}
