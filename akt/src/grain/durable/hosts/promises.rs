//! Collects the promises that let durable grains answer from memory.
//!
//! A host promises a peer not to load its grains without claiming them, for about as long as it would take to mark that
//! peer down. It keeps its word by delaying loads (`Roster::promised_until`). The peer counts the time from its
//! request, so a promise ends there first, whatever the delays.
//!
//! Fast crash detection is quicker than a promise. But it needs every member to have lost contact, so the peer also
//! requires a recent promise from any one host. Asking the hosts in turn provides both.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use parking_lot::Mutex;
use serde::{Deserialize, Serialize};
use tokio::sync::Notify;

use crate::base::limits::CONTACT_VALIDITY;
use crate::base::time::{self, Instant};
use crate::dispatch::task::{self, JoinHandle};
use crate::grain::handoff::Coordinator;
use crate::grain::proto::Promise;
use crate::grain::service::Service;
use crate::persistence::journal::Journal;
use crate::persistence::journal::sharing::Promises;
use crate::remote::{NodeId, Remote, Request};
use crate::system::ActorSystem;
use crate::wire::KindId;

/// The longest time between two requests, which lets a few fail within [`CONTACT_VALIDITY`].
const MAX_INTERVAL: Duration = Duration::from_millis(200);

/// The share of a promise that its holder uses. The two clocks may each drift by 1 %.
const USED_SHARE: f64 = 0.97;

/// A host's address and incarnation, or the name of its record if it does not listen.
pub(super) type HostName = String;

#[derive(Serialize, Deserialize)]
struct AskForPromise {
    /// Another process may have taken the address.
    incarnation: u64,
}

impl Request for AskForPromise {
    const NAME: &'static str = "akt.grain.promise";
    type Response = Option<Promise>;
}

/// Another host that could activate this node's grains.
struct Rival {
    /// It takes over nothing before then.
    until: Instant,
    /// That of its last promise.
    term: Option<u32>,
    is_asked: bool,
}

#[derive(Default)]
struct State {
    rivals: BTreeMap<HostName, Rival>,
    listed: BTreeSet<HostName>,
    /// When the last read of the list loses its validity.
    list_valid_until: Option<Instant>,
    /// The hosts that take part in this node's handoffs. One may be newer than the last read.
    peers: BTreeMap<HostName, NodeId>,
    gone: BTreeSet<HostName>,
    has_lost_peer: bool,
    /// Set if fast crash detection could mark this node down.
    needs_contact: bool,
    /// When the latest request that got a promise was sent.
    contact: Option<Instant>,
}

pub(super) struct Ledger {
    journal: Arc<Journal>,
    state: Mutex<State>,
    has_new_rival: Notify,
}

impl Ledger {
    pub(super) fn of(system: &ActorSystem) -> Arc<Self> {
        let journal = Journal::of(system);
        system.extension_or(|| Self {
            journal,
            state: Mutex::default(),
            has_new_rival: Notify::new(),
        })
    }

    /// Records the hosts that a read of the list has shown.
    pub(super) fn set_listed(&self, valid_until: Instant, listed: BTreeSet<HostName>) {
        self.change(|state| {
            self.add_rivals(state, listed.iter());
            state.listed = listed;
            state.list_valid_until = Some(valid_until);
            let State { listed, peers, .. } = state;
            let kept = listed.iter().chain(peers.keys()).cloned().collect();
            self.remove_rivals(state, |name| !BTreeSet::contains(&kept, name));
        });
    }

    fn set_peers(&self, peers: BTreeMap<HostName, NodeId>, coordinator: &Coordinator) {
        let gone: BTreeSet<_> = coordinator.gone().iter().map(NodeId::to_string).collect();
        let members = coordinator.cluster.snapshot().members.len();
        let has_lost_peer = coordinator.has_lost_peer();
        self.change(|state| {
            state.has_lost_peer = has_lost_peer;
            self.remove_rivals(state, |name| gone.contains(name));
            state.gone = gone;
            self.add_rivals(state, peers.keys());
            state.peers = peers;
            // Two members cannot detect a crash.
            state.needs_contact = members > 2;
        });
    }

    fn add_rivals<'a>(&self, state: &mut State, names: impl Iterator<Item = &'a HostName>) {
        // A host that the last read did not show takes over nothing until that read has lost its validity.
        let until = state.list_valid_until.unwrap_or_else(time::now);
        for name in names.filter(|name| !state.gone.contains(*name)) {
            if !state.rivals.contains_key(name) {
                let rival = Rival {
                    until,
                    term: None,
                    is_asked: false,
                };
                state.rivals.insert(name.clone(), rival);
                self.has_new_rival.notify_one();
            }
        }
    }

    fn remove_rivals(&self, state: &mut State, is_removed: impl Fn(&HostName) -> bool) {
        let now = time::now();
        let removed = state.rivals.extract_if(.., |name, _| is_removed(name));
        if removed.filter(|(_, rival)| rival.until <= now).count() > 0 {
            self.journal.sharing.contest_all();
        }
    }

    fn note_answer(&self, name: &HostName, asked: Instant, promise: Option<Promise>) {
        self.change(|state| {
            let Some(rival) = state.rivals.get_mut(name) else {
                return;
            };
            rival.is_asked = false;
            let Some(promise) = promise else { return };
            let is_unbroken = match rival.term.replace(promise.term) {
                Some(term) => term == promise.term,
                None => time::now() < rival.until,
            };
            if !is_unbroken {
                self.journal.sharing.contest_all();
            }
            rival.until = time::later(asked, promise.duration.mul_f64(USED_SHARE));
            state.contact = state.contact.max(Some(asked));
        });
    }

    /// Any contest precedes the result, so a grain that sees the new promises also sees the contest.
    fn change(&self, change: impl FnOnce(&mut State)) {
        let mut state = self.state.lock();
        change(&mut state);
        let mut until = state.rivals.values().map(|rival| rival.until).min();
        // Only a promise can be cut short.
        if state.needs_contact && state.rivals.values().any(|rival| rival.term.is_some()) {
            until = until.min(state.contact.map(|asked| asked + CONTACT_VALIDITY));
        }
        let has_stranger = state
            .rivals
            .keys()
            .any(|name| !state.peers.contains_key(name));
        self.journal.sharing.set_promises(Promises {
            until,
            has_stranger,
            has_lost_peer: state.has_lost_peer,
        });
    }

    /// Picks the peer whose promise ends first, and each that has none.
    fn next_to_ask(&self) -> Vec<(HostName, NodeId)> {
        let now = time::now();
        let State { rivals, peers, .. } = &mut *self.state.lock();
        let mut askable: Vec<_> = (rivals.iter_mut())
            .filter_map(|(name, rival)| Some((name, *peers.get(name)?, rival)))
            .filter(|(.., rival)| !rival.is_asked)
            .collect();
        askable.sort_by_key(|(.., rival)| rival.until);
        let mut has_turn = true;
        let chosen = askable.into_iter().filter(|(.., rival)| {
            rival.term.is_none() || rival.until <= now || std::mem::take(&mut has_turn)
        });
        chosen
            .map(|(name, node, rival)| {
                rival.is_asked = true;
                (name.clone(), node)
            })
            .collect()
    }
}

/// Starts to give promises to the other hosts of `kinds`, and to ask for theirs.
pub(in crate::grain::durable) fn exchange_promises(
    service: &Arc<Service>,
    kinds: &[&'static str],
) -> Option<JoinHandle<()>> {
    let cluster = &service.coordinator().cluster;
    let remote = cluster.remote()?;
    let giver = Arc::downgrade(service);
    remote.handle(move |from, request: AskForPromise| {
        let promise = giver.upgrade().and_then(|service| {
            let coordinator = service.coordinator();
            (coordinator.me.incarnation == request.incarnation)
                .then(|| coordinator.promise(from))?
        });
        std::future::ready(promise)
    });
    let kinds = kinds.iter().copied().map(KindId::of).collect();
    let asking = keep_asking(Arc::clone(service), remote.clone(), kinds);
    Some(task::spawn_on(cluster.system().runtime(), asking))
}

async fn keep_asking(service: Arc<Service>, remote: Remote, kinds: Vec<KindId>) {
    let coordinator = service.coordinator();
    let ledger = Ledger::of(coordinator.cluster.system());
    let duration = coordinator.cluster.max_pause();
    loop {
        let epoch = coordinator.view().epoch;
        let named = |node: NodeId| (node.to_string(), node);
        let hosts = kinds.iter().flat_map(|kind| coordinator.announcers(*kind));
        let peers: BTreeMap<_, _> = hosts
            .filter(|node| *node != coordinator.me)
            .map(named)
            .collect();
        // Each promise is renewed when about half of it is left.
        let count = u32::try_from(peers.len()).unwrap_or(u32::MAX);
        let interval = (duration / 2)
            .checked_div(count)
            .map(|it| it.min(MAX_INTERVAL));
        ledger.set_peers(peers, coordinator);

        let asking = async {
            loop {
                for (name, node) in ledger.next_to_ask() {
                    let asked = time::now();
                    let request = AskForPromise {
                        incarnation: node.incarnation,
                    };
                    let answer = time::within(duration, remote.request(node.addr, &request));
                    let ledger = Arc::clone(&ledger);
                    task::spawn(async move {
                        let promise = answer.await.and_then(Result::ok).flatten();
                        ledger.note_answer(&name, asked, promise);
                    });
                }
                match interval {
                    Some(interval) => {
                        time::within(interval, ledger.has_new_rival.notified()).await;
                    }
                    None => std::future::pending().await,
                }
            }
        };
        coordinator.during(epoch, asking).await;
    }
}
