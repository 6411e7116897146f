//! The addresses that a node contacts outside its member list, and when it may found a cluster.
//!
//! Waiting nodes gossip with each other. Once they are a majority, the one with the lowest address
//! founds the cluster. Two majorities share a node, so they cannot stay unaware of each other.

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
use crate::cluster::proto::{Join, View};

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

    fn seeds(&self) -> Vec<SocketAddr> {
        [
            &self.settings.seeds[..],
            &self.discovered.borrow().addresses,
        ]
        .concat()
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
            let (mut peers, mut rng): (Vec<_>, _) =
                (view.peers().map(|node| node.addr).collect(), Rng::from_os());
            peers.sort_by_cached_key(|_| rng.next_u64());
            chosen.extend(peers.into_iter().take(if is_quiet { 1 } else { 3 }));
        }
        chosen
    }

    /// Returns the number of nodes that the cluster is known to have.
    fn size(&self) -> usize {
        self.settings
            .expected_size
            .unwrap_or(self.settings.remembered.size.max(self.settings.seed_hosts))
    }

    /// Like `size`, but a first seed that may found the cluster alone cannot found its control log alone.
    pub(super) fn initial_size(&self) -> usize {
        self.settings
            .expected_size
            .unwrap_or(self.size().max(self.settings.seeds.len()))
    }

    /// Returns a lower known size once a majority of `known` has run without the rest for a while.
    /// The rest is a minority, so it keeps the higher size. The configured size is a lower bound.
    pub(super) fn shrink(&mut self, now: Duration, view: &View, known: usize) -> Option<usize> {
        let (settings, members) = (&self.settings, view.peers().count() + 1);
        if self.members.0 != members {
            self.members = (members, now);
        }
        let seeds = settings.seed_hosts.max(settings.seeds.len());
        let size = members.max(settings.expected_size.unwrap_or(seeds));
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
        let waiting: BTreeSet<_> = view.joining(now).chain([self.me]).collect();
        let seeds: BTreeSet<_> = self
            .seeds()
            .into_iter()
            .map(|seed| carrier.canonical(seed))
            .collect();
        let (needed, seed_count) = (
            self.size() / 2 + 1,
            seeds.len().max(self.settings.seed_hosts),
        );
        if self.settings.expected_size.is_some() || seed_count == 0 || waiting.len() < needed {
            return (waiting, needed);
        }
        // The first of a list of socket addresses needs no other seed. It may therefore be running
        // behind a partition, so the others cannot found a cluster unless they remember one.
        match self.settings.seeds.first() {
            Some(first) if carrier.canonical(*first) == self.me => return ([self.me].into(), 1),
            Some(_) if self.size() <= 1 => return (BTreeSet::new(), 1),
            _ => {}
        }
        (&waiting & &seeds, seed_count / 2 + 1)
    }

    pub(super) fn update(
        &mut self,
        join: &mut Join,
        now: Duration,
        view: &View,
        carrier: &dyn Carrier,
    ) {
        let (waiting, needed) = self.count(now, view, carrier);
        let leads = waiting.len() >= needed && waiting.first() == Some(&self.me);
        self.majority_since = leads.then(|| self.majority_since.unwrap_or(now));
        // The delay lets a lower address, or a founder that needs no majority, become known.
        join.founder = self
            .majority_since
            .is_some_and(|since| needed == 1 || now >= since + join.founding_wait);
    }

    pub(super) fn failure(&self, now: Duration, view: &View, carrier: &dyn Carrier) -> JoinError {
        let (waiting, needed) = self.count(now, view, carrier);
        let (tried, within): (Vec<_>, _) = (
            self.seeds()
                .into_iter()
                .filter(|seed| *seed != self.me)
                .collect(),
            self.settings.join_deadline,
        );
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
