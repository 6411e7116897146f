//! The replication protocol. Any message may be lost, repeated or reordered.
//!
//! | Exchange | Messages |
//! |---|---|
//! | Update | `Delta` to every peer |
//! | Acknowledged write | `Offer`, then `Pull` and `Delta` if the digests differ, then `Ack` |
//! | Read | `Pull`, `Delta` |
//! | Anti-entropy | `Digests` of the root, branches and leaves, then `Offer`, `Pull`, `Delta` |
//! | Start and shutdown | An anti-entropy round with a `Barrier`, whose first reply follows `Replicas` |
//!
//! An `Ack` covers the writer's whole state of the key, because a delta can depend on earlier ones.
//!
//! # Pruning
//!
//! A writer ID is used for a quarter of `prune_after`, so old writers are known to have finished
//! without any agreement on membership. Age is measured from the key's recent writers rather than
//! from the clock, so that a stale snapshot or one wrong clock prunes nothing. Before it prunes a
//! key, a replica reads it from all others.

use std::borrow::Cow;
use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::time::Duration;

use crate::base::limits::{
    CRDT_CLIENT_WRITTEN_KEYS, CRDT_CONCURRENT_PRUNES, CRDT_DIVERGED_FOR, CRDT_RECENT_WRITERS,
};
use crate::base::rng::Rng;
use crate::cluster::service::framing::Reader;
use crate::crdt::error::CrdtError;
use crate::crdt::proto::cache::Cache;
use crate::crdt::proto::channel::Channel;
use crate::crdt::proto::dots::{self, Context, Dot};
use crate::crdt::proto::message::{Message, Purpose};
use crate::crdt::proto::roster::{Consistency, Roster};
use crate::crdt::proto::state::{EMPTY, Origin, State};
use crate::crdt::proto::store::{DISCARDED, LEAVES, Store, children};
use crate::remote::NodeId;

/// The number of messages that follow the first one in an anti-entropy round.
const ROUND_HOPS: u8 = 5;
const DEPARTED_MAX: usize = 256;

#[derive(Debug, Clone, Copy)]
pub(crate) struct Config {
    pub(crate) min_replicas: usize,
    pub(crate) max_keys: usize,
    pub(crate) forget_after: Duration,
    pub(crate) prune_after: Duration,
}

/// An operation that waits for other replicas.
pub(crate) enum Operation {
    Read(String, Consistency),
    Write(String, Consistency),
    /// Reads a key from all replicas, then prunes the writers below this dot.
    Prune(String, Dot),
    /// Runs an anti-entropy round, which also flushes the queue to the peer.
    Sync(NodeId),
}

struct Request {
    operation: Operation,
    acknowledged: BTreeSet<NodeId>,
    /// Whether a tick has passed, so that the next one repeats the request.
    is_overdue: bool,
}

pub(crate) enum Event {
    Changed(String),
    Completed(u64),
    /// Another datacenter has a copy of this key that cannot be merged.
    Diverged(String),
    /// A tombstone has deleted a key whose creation its node had not seen.
    UnseenCreationDeleted(String),
    /// Pruning has removed entries of this key that may never have reached the replica that pruned it.
    UnseenWritesPruned(String),
}

pub(crate) struct Replica {
    pub(crate) store: Store,
    pub(crate) roster: Roster,
    /// Set on a client.
    pub(crate) cache: Option<Cache>,
    /// The driver drains it.
    pub(crate) events: Vec<Event>,
    /// The keys that this replica refuses to exchange with another datacenter, and when it last did.
    pub(crate) diverged: BTreeMap<String, Duration>,
    pub(super) config: Config,
    pub(super) next_origin: Origin,
    /// The tombstones that another datacenter has discarded since the last pass.
    pub(super) discarded_elsewhere: BTreeSet<String>,
    rng: Rng,
    writer: Dot,
    writer_expires: Duration,
    requests: BTreeMap<u64, Request>,
    /// The keys that may have writers to prune.
    prunable: BTreeSet<String>,
    /// The members that left most recently. Their actors can make updates until they stop.
    departed: VecDeque<(NodeId, Channel)>,
}

impl Replica {
    /// `rng` must have a different seed at every start.
    pub(crate) fn new(config: Config, store: Store, mut rng: Rng) -> Self {
        let mut replica = Self {
            store,
            roster: Roster::default(),
            cache: None,
            events: Vec::new(),
            diverged: BTreeMap::new(),
            config,
            next_origin: Origin::first(&mut rng),
            discarded_elsewhere: BTreeSet::new(),
            rng,
            writer: 0,
            writer_expires: Duration::ZERO,
            requests: BTreeMap::new(),
            prunable: BTreeSet::new(),
            departed: VecDeque::new(),
        };
        // A snapshot is not taken at one instant, and may come from version 0.1.1.
        replica.drop_discarded();
        replica
    }

    /// Creates a client, which evicts the keys that it has not used for `keep_for`.
    pub(crate) fn client(config: Config, keep_for: Duration, rng: Rng) -> Self {
        Self {
            cache: Some(Cache::new(keep_for)),
            ..Self::new(config, Store::default(), rng)
        }
    }

    /// Returns the writer ID for an update of this key.
    pub(crate) fn writer(&mut self, name: &str, now: Duration) -> Dot {
        let is_stale = |cache: &Cache| {
            cache.lacks_own_writes(name, self.writer, &self.store.get(name).context)
        };
        if now >= self.writer_expires || self.cache.as_ref().is_some_and(is_stale) {
            self.replace_writer(now.as_secs());
            self.writer_expires = now.saturating_add(self.config.prune_after / 4);
        }
        let context = &self.store.get(name).context;
        // The ID is in the pruned range if this node's clock is far behind.
        let newest = context
            .contains(self.writer)
            .then(|| context.ranges().last());
        if let Some(newest) = newest.flatten() {
            self.replace_writer(dots::start_of(newest.end));
        }
        self.writer
    }

    fn replace_writer(&mut self, start: u64) {
        self.writer = dots::writer(start, self.rng.next_u64());
        if let Some(cache) = &mut self.cache {
            cache.written.clear();
        }
    }

    /// Adds the key's origins to a local update, applies it and sends it to the peers.
    pub(crate) fn commit(&mut self, name: &str, delta: &mut State) -> Result<(), CrdtError> {
        if self.cannot_create(name) {
            return Err(CrdtError::TooManyKeys(self.config.max_keys));
        }
        if *delta != EMPTY {
            self.stamp(name, delta);
            self.broadcast(name, delta);
        }
        Ok(())
    }

    fn cannot_create(&self, name: &str) -> bool {
        let usage = self.cache.as_ref().and_then(|cache| cache.keys.get(name));
        let live = self.store.keys - self.store.tombstones;
        (live >= self.config.max_keys || usage.is_some_and(|usage| usage.is_refused))
            && *self.store.get(name) == EMPTY
    }

    /// Pulls a key from a random replica, if this node is a client.
    pub(crate) fn refresh(&mut self, name: &str) {
        if self.cache.is_some()
            && let Some(peer) = self
                .available()
                .into_iter()
                .min_by_key(|_| self.rng.next_u64())
        {
            self.roster
                .send(&[peer], &pull(&self.store, name, Purpose::Replicate));
        }
    }

    fn available(&mut self) -> Vec<NodeId> {
        let mut peers = self.roster.connected();
        peers.retain(|node| self.roster.is_available(*node));
        peers
    }

    pub(super) fn broadcast(&mut self, name: &str, delta: &State) {
        if self.merge(name, delta) {
            let purpose = Purpose::Replicate;
            let delta = Cow::Borrowed(delta);
            self.roster.send(
                &self.roster.connected(),
                &Message::Delta {
                    name,
                    purpose,
                    delta,
                },
            );
        }
    }

    pub(super) fn merge(&mut self, name: &str, delta: &State) -> bool {
        self.discard_superseded(name, delta);
        if self.store.is_discarded(&delta.origins) {
            return false;
        }
        if delta.is_deleted && delta.deletes_unseen_creation(self.store.get(name)) {
            self.events
                .push(Event::UnseenCreationDeleted(name.to_owned()));
        }
        // A client's copy is often outdated, and it repeats its writes until a replica has them.
        if self.cache.is_none() && delta.prunes_unseen_writes(self.store.get(name)) {
            self.events.push(Event::UnseenWritesPruned(name.to_owned()));
        }
        let is_changed = self.store.merge(name, delta);
        if is_changed && name == DISCARDED {
            self.drop_discarded();
        } else if is_changed {
            self.events.push(Event::Changed(name.to_owned()));
            if self.cache.is_none() && self.prune_floor(name).is_some() {
                self.prunable.insert(name.to_owned());
            }
        }
        is_changed
    }

    /// Returns the dot below which the key's writers can be pruned, once there are enough of them.
    fn prune_floor(&self, name: &str) -> Option<Dot> {
        let writers = self.store.get(name).context.writers();
        let recent = dots::start_of(*writers.iter().nth_back(CRDT_RECENT_WRITERS - 1)?);
        let floor = dots::writer(recent.checked_sub(self.config.prune_after.as_secs())?, 0);
        (*writers.get(CRDT_RECENT_WRITERS / 2)? < floor).then_some(floor)
    }

    /// Starts an operation, which is repeated until it completes or is canceled.
    pub(crate) fn request(&mut self, operation: Operation) -> u64 {
        let id = self.rng.next_u64();
        let request = Request {
            operation,
            acknowledged: BTreeSet::new(),
            is_overdue: false,
        };
        self.requests.insert(id, request);
        self.complete_if_done(id);
        self.transmit(id, self.roster.connected());
        id
    }

    /// Cancels an operation. Returns an error unless it had completed.
    pub(crate) fn cancel(&mut self, id: u64) -> Result<(), CrdtError> {
        let Some(request) = self.requests.remove(&id) else {
            return Ok(());
        };
        let (acknowledged, required) = self.progress(&request);
        if let (Operation::Write(name, _), 0) = (request.operation, acknowledged) {
            self.retry_write(name);
        }
        Err(CrdtError::NotReached {
            acknowledged,
            required,
        })
    }

    /// Repeats a client's write until a replica has it, since anti-entropy does not.
    fn retry_write(&mut self, name: String) {
        if *self.store.get(&name) == EMPTY {
            return;
        }
        let id = self.request(Operation::Write(name.clone(), Consistency::AtLeast(1)));
        if let Some(usage) = self
            .cache
            .as_mut()
            .and_then(|cache| cache.keys.get_mut(&*name))
            && let Some(earlier) = usage.retry.replace(id)
        {
            self.requests.remove(&earlier);
        }
    }

    /// Returns how many replicas have acknowledged a request, and how many must.
    fn progress(&self, request: &Request) -> (usize, usize) {
        let own = usize::from(self.cache.is_none());
        let replicas = self
            .config
            .min_replicas
            .max(own + self.roster.nodes().len());
        let required = match &request.operation {
            Operation::Read(_, level) | Operation::Write(_, level) => {
                level.required(replicas).max(1)
            }
            Operation::Prune(..) => replicas,
            Operation::Sync(node) => own + usize::from(self.roster.connected().contains(node)),
        };
        let peers = self
            .roster
            .nodes()
            .filter(|node| request.acknowledged.contains(node));
        (own + peers.count(), required)
    }

    fn transmit(&mut self, id: u64, mut to: Vec<NodeId>) {
        let Some(request) = self.requests.get(&id) else {
            return;
        };
        to.retain(|node| !request.acknowledged.contains(node));
        let message = match &request.operation {
            Operation::Read(name, _) | Operation::Prune(name, _) => {
                pull(&self.store, name, Purpose::Read(id))
            }
            Operation::Write(name, _) => offer(name, self.store.get(name), Purpose::Write(id)),
            Operation::Sync(peer) => {
                to.retain(|node| node == peer);
                if self.cache.is_none() {
                    self.roster.send(&to, &digests(&self.store, 0..1));
                }
                Message::Barrier {
                    request: id,
                    hops: ROUND_HOPS,
                }
            }
        };
        self.roster.send(&to, &message);
    }

    fn acknowledge(&mut self, from: NodeId, id: u64) {
        if let Some(request) = self.requests.get_mut(&id) {
            request.acknowledged.insert(from);
            self.complete_if_done(id);
        }
    }

    fn complete_if_done(&mut self, id: u64) {
        let progress = self.requests.get(&id).map(|request| self.progress(request));
        if progress.is_none_or(|(acknowledged, required)| acknowledged < required) {
            return;
        }
        match self.requests.remove(&id).map(|request| request.operation) {
            Some(Operation::Prune(name, floor)) => {
                let delta = self.store.get(&name).prune(floor);
                // The delta omits current entries but removes those that they replaced, so it is
                // safe only for this state. Each peer pulls its own difference.
                if self.merge(&name, &delta) {
                    let message = offer(&name, self.store.get(&name), Purpose::Replicate);
                    self.roster.send(&self.roster.connected(), &message);
                }
            }
            _ => self.events.push(Event::Completed(id)),
        }
    }

    fn pending(&self) -> Vec<u64> {
        self.requests.keys().copied().collect()
    }

    fn roster_changed(&mut self) {
        for id in self.pending() {
            self.complete_if_done(id);
        }
    }

    /// Adds a live member. It counts as a replica unless it is found [absent](Self::absent).
    pub(crate) fn connect(&mut self, node: NodeId) {
        if self.roster.channel(node).is_none() {
            self.roster.connect(node, Channel::new(self.rng.next_u64()));
            for id in self.pending() {
                self.transmit(id, vec![node]);
            }
        }
    }

    /// Adds a live member that is not a replica.
    pub(crate) fn connect_client(&mut self, node: NodeId) {
        let channel = Channel::new(self.rng.next_u64());
        self.roster.clients.insert(node, channel);
    }

    pub(crate) fn disconnect(&mut self, node: NodeId, now: Duration) {
        self.roster.disconnect(node, now);
        self.roster_changed();
    }

    /// See [`Roster::absent`].
    pub(crate) fn absent(&mut self, node: NodeId, now: Duration) -> bool {
        let is_absent = self.roster.absent(node, now);
        self.roster_changed();
        is_absent
    }

    /// Stops counting a replica. Returns `false` unless it was down.
    pub(crate) fn forget(&mut self, node: NodeId) -> bool {
        let was_down = self.roster.forget(|down, _| down == node);
        self.roster_changed();
        was_down
    }

    /// Repeats overdue requests, and starts pruning and an anti-entropy round with a random peer.
    /// A client evicts keys instead.
    pub(crate) fn tick(&mut self, now: Duration) {
        if self
            .roster
            .forget(|_, since| now.saturating_sub(since) >= self.config.forget_after)
        {
            self.roster_changed();
        }
        self.diverged
            .retain(|_, refused| now.saturating_sub(*refused) < CRDT_DIVERGED_FOR);
        let peers = self.available();
        let mut prunes = 0;
        for id in self.pending() {
            if let Some(request) = self.requests.get_mut(&id) {
                prunes += usize::from(matches!(request.operation, Operation::Prune(..)));
                if std::mem::replace(&mut request.is_overdue, true) {
                    self.transmit(id, peers.clone());
                }
            }
        }
        if let Some(cache) = &mut self.cache {
            cache.evict(&mut self.store, self.writer, now, |id| {
                self.requests.contains_key(&id)
            });
            if cache.written.len() > CRDT_CLIENT_WRITTEN_KEYS {
                cache.written.clear();
                self.writer_expires = Duration::ZERO;
            }
            return;
        }
        self.discard_tombstones();
        while prunes < CRDT_CONCURRENT_PRUNES
            && let Some(name) = self.prunable.pop_first()
        {
            let oldest_active = now.saturating_sub(self.config.prune_after).as_secs();
            if let Some(floor) = self.prune_floor(&name)
                && dots::start_of(floor) <= oldest_active
            {
                self.request(Operation::Prune(name, floor));
                prunes += 1;
            }
        }
        if let Some(peer) = peers.into_iter().min_by_key(|_| self.rng.next_u64()) {
            self.roster.send(&[peer], &digests(&self.store, 0..1));
        }
    }

    /// Records that a member has left gracefully.
    pub(crate) fn left(&mut self, node: NodeId) {
        self.forget(node);
        self.departed.push_front((node, Channel::default()));
        self.departed.truncate(DEPARTED_MAX);
    }

    /// Applies the last updates of a member that has left. Returns `None` for any other node.
    pub(crate) fn receive_departed(&mut self, from: NodeId, chunk: &[u8]) -> Option<()> {
        let (_, channel) = self.departed.iter_mut().find(|(node, _)| *node == from)?;
        let batch = channel.receive(chunk).unwrap_or_default();
        let mut input = Reader(&batch);
        while let Some(bytes) = input.bytes() {
            let message = Message::decode(bytes).filter(|message| self.admits(message));
            if let Some(Message::Delta { name, delta, .. }) = message {
                self.merge(name, &delta);
            }
        }
        Some(())
    }

    /// Handles a chunk from a live member.
    pub(crate) fn receive(&mut self, from: NodeId, chunk: &[u8], now: Duration) {
        self.connect(from);
        self.roster.confirm(from);
        let batch = self
            .roster
            .channel(from)
            .and_then(|channel| channel.receive(chunk));
        let mut input = Reader(batch.as_deref().unwrap_or_default());
        while let Some(bytes) = input.bytes() {
            match Message::decode(bytes) {
                Some(message) if self.admits(&message) => self.handle(from, message, now),
                Some(_) => {}
                None => self.roster.dropped += 1,
            }
        }
    }

    pub(super) fn admits(&self, message: &Message<'_>) -> bool {
        self.cache
            .as_ref()
            .is_none_or(|cache| cache.admits(message))
    }

    /// Tells a client that it must not create a key, because merges ignore `max_keys`.
    fn report_if_full(&mut self, to: NodeId, name: &str) {
        if self.roster.clients.contains_key(&to) && self.cannot_create(name) {
            self.roster.send(&[to], &Message::Full(name));
        }
    }

    fn refuse(&mut self, name: &str) {
        if let Some(usage) = self
            .cache
            .as_mut()
            .and_then(|cache| cache.keys.get_mut(name))
        {
            usage.is_refused = true;
        }
    }

    /// Counts the replicas that a peer counts, except those that this node has seen leave.
    fn count_unmet(&mut self, replicas: Vec<(NodeId, Duration)>) {
        for (node, last_up) in replicas {
            if !self.departed.iter().any(|(departed, _)| *departed == node) {
                self.roster.add_unmet(node, last_up);
            }
        }
    }

    fn handle(&mut self, from: NodeId, message: Message<'_>, now: Duration) {
        let reply = match message {
            Message::Delta {
                name,
                purpose,
                delta,
            } => {
                self.merge(name, &delta);
                if let Some(deletion) = self.deletion_for(name, &delta) {
                    self.roster.send(&[from], &deletion);
                }
                match purpose {
                    Purpose::Replicate => return,
                    Purpose::Read(id) => return self.acknowledge(from, id),
                    Purpose::Write(id) => Message::Ack(id),
                }
            }
            Message::Pull {
                name,
                purpose,
                digest,
                seen,
                origins,
            } => {
                self.report_if_full(from, name);
                self.report_horizon(from, name);
                difference(&self.store, name, purpose, digest, &seen, &origins)
            }
            Message::Offer {
                name,
                purpose,
                digest,
            } => match purpose {
                _ if self.store.get(name).digest() != digest => pull(&self.store, name, purpose),
                Purpose::Write(id) => Message::Ack(id),
                _ => return,
            },
            Message::Ack(request) | Message::Barrier { request, hops: 0 } => {
                return self.acknowledge(from, request);
            }
            // A round is not started during a long transfer, so neither is its barrier.
            Message::Digests { first: 0, .. }
            | Message::Barrier {
                hops: ROUND_HOPS, ..
            } if !self.roster.is_available(from) => return,
            Message::Barrier { request, hops } => {
                // The list precedes the barrier, so a node has it before its start completes.
                if hops == ROUND_HOPS {
                    let replicas = self.roster.counted_for(from, now);
                    self.roster.send(&[from], &Message::Replicas(replicas));
                }
                Message::Barrier {
                    request,
                    hops: hops - 1,
                }
            }
            Message::Replicas(replicas) => return self.count_unmet(replicas),
            Message::Digests { first, digests } => return self.compare(from, first, digests),
            Message::Full(name) => return self.refuse(name),
            Message::Discarded(_) => return,
        };
        self.roster.send(&[from], &reply);
    }

    /// Descends into the nodes of the hash tree whose digests differ from the peer's.
    fn compare(&mut self, peer: NodeId, first: usize, theirs: Vec<u64>) {
        for (node, digest) in (first..LEAVES.end).zip(theirs) {
            if self.store.digest(node) == digest {
                continue;
            }
            if node < LEAVES.start {
                self.roster
                    .send(&[peer], &digests(&self.store, children(node)));
            }
            for (name, state) in self.store.leaf(node) {
                self.roster
                    .send(&[peer], &offer(name, state, Purpose::Replicate));
            }
        }
    }
}

pub(super) fn pull<'a>(store: &'a Store, name: &'a str, purpose: Purpose) -> Message<'a> {
    let state = store.get(name);
    Message::Pull {
        name,
        purpose,
        digest: state.digest(),
        seen: Cow::Borrowed(&state.context),
        origins: Cow::Borrowed(&state.origins),
    }
}

/// Returns the reply to a `Pull`.
pub(super) fn difference<'a>(
    store: &Store,
    name: &'a str,
    purpose: Purpose,
    digest: u64,
    seen: &Context,
    origins: &[Origin],
) -> Message<'a> {
    let state = store.get(name);
    let delta = Cow::Owned(if store.is_discarded(origins) {
        store.discarded_tombstone(origins)
    } else if state.digest() == digest {
        State::default()
    } else {
        state.diff(seen)
    });
    Message::Delta {
        name,
        purpose,
        delta,
    }
}

pub(super) fn offer<'a>(name: &'a str, state: &State, purpose: Purpose) -> Message<'a> {
    Message::Offer {
        name,
        purpose,
        digest: state.digest(),
    }
}

fn digests(store: &Store, nodes: std::ops::Range<usize>) -> Message<'static> {
    Message::Digests {
        first: nodes.start,
        digests: nodes.map(|node| store.digest(node)).collect(),
    }
}
