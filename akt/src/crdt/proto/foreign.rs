//! The protocol between replicas of two datacenters, for the shared keys only.
//!
//! It has the messages of `replica`, but the receiver passes changes on to its own peers. Nothing
//! is passed on to a third datacenter, which runs anti-entropy with both.

use std::borrow::Cow;
use std::collections::BTreeSet;
use std::ops::Range;
use std::time::Duration;

use crate::cluster::service::framing::Reader;
use crate::crdt::proto::channel::Channel;
use crate::crdt::proto::divergence::{has_diverged, is_suspect};
use crate::crdt::proto::message::{Message, Purpose};
use crate::crdt::proto::replica::{Event, Replica, difference, offer, pull};
use crate::crdt::proto::state::State;
use crate::crdt::proto::store::{LEAVES, Store, children};

/// Marks the deltas of anti-entropy, which no request waits for.
const REPAIR: Purpose = Purpose::Read(0);

/// One end of the exchange with a foreign replica. Messages beyond its capacity are dropped.
pub(crate) struct Foreign(Channel);

impl Foreign {
    pub(crate) fn new(random: u64) -> Self {
        Self(Channel::new(random))
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    pub(crate) fn poll_chunk(&mut self) -> Option<Vec<u8>> {
        self.0.poll_chunk()
    }

    fn send(&mut self, message: &Message<'_>) {
        if !self.0.is_full() {
            self.0.push(&message.encode());
        }
    }

    /// Sends an update that was made on this node.
    pub(crate) fn update(&mut self, name: &str, delta: &State) {
        let purpose = Purpose::Replicate;
        let delta = Cow::Borrowed(delta);
        self.send(&Message::Delta {
            name,
            purpose,
            delta,
        });
    }

    /// Completes `request` once the other replica has this one's state of the key.
    pub(crate) fn write(&mut self, store: &Store, name: &str, request: u64) {
        self.send(&offer(name, store.get(name), Purpose::Write(request)));
    }

    /// Completes `request` once this replica has the other one's state of the key.
    pub(crate) fn read(&mut self, store: &Store, name: &str, request: u64) {
        self.send(&pull(store, name, Purpose::Read(request)));
    }

    /// Starts an anti-entropy round, in which this replica pulls what it lacks.
    pub(crate) fn repair(&mut self, store: &Store) {
        if !self.0.is_busy() {
            self.digests(store, 0..1);
        }
    }

    fn digests(&mut self, store: &Store, nodes: Range<usize>) {
        let first = nodes.start;
        let digests = nodes.map(|node| store.shared_digest(node)).collect();
        self.send(&Message::Digests { first, digests });
    }

    fn compare(&mut self, store: &Store, first: usize, theirs: Vec<u64>) {
        for (node, digest) in (first..LEAVES.end).zip(theirs) {
            if store.shared_digest(node) == digest {
                continue;
            }
            if node < LEAVES.start {
                self.digests(store, children(node));
            }
            for (name, state) in store.leaf(node).filter(|(name, _)| store.is_shared(name)) {
                self.send(&offer(name, state, REPAIR));
            }
        }
    }

    /// Handles a chunk, and returns the requests that it completes.
    pub(crate) fn receive(
        &mut self,
        replica: &mut Replica,
        chunk: &[u8],
        now: Duration,
    ) -> Vec<u64> {
        let batch = self.0.receive(chunk).unwrap_or_default();
        let mut completed = Vec::new();
        let mut suspects = BTreeSet::new();
        let mut input = Reader(&batch);
        let prune_after = replica.config.prune_after;
        while let Some(bytes) = input.bytes() {
            match Message::decode(bytes) {
                Some(message) if !replica.admits(&message) => {}
                Some(
                    Message::Delta { name, .. }
                    | Message::Pull { name, .. }
                    | Message::Offer { name, .. },
                ) if !replica.store.is_shared(name) => replica.roster.dropped += 1,
                Some(Message::Delta {
                    name,
                    purpose: Purpose::Replicate,
                    delta,
                }) if is_suspect(replica.store.get(name), &delta, now, prune_after) => {
                    suspects.insert(name);
                }
                // Only here are both whole contexts known. Without a reply, both copies stay.
                Some(Message::Pull {
                    name,
                    seen,
                    origins,
                    ..
                }) if has_diverged(replica.store.get(name), &seen, &origins, prune_after) => {
                    if replica.diverged.insert(name.to_owned(), now).is_none() {
                        replica.events.push(Event::Diverged(name.to_owned()));
                    }
                }
                Some(message) => completed.extend(self.handle(replica, message)),
                None => replica.roster.dropped += 1,
            }
        }
        // The reply has the updates that were left out, unless the copies have diverged.
        for name in suspects {
            self.send(&pull(&replica.store, name, REPAIR));
        }
        completed
    }

    /// Makes the other datacenter first delete a discarded key, and then discard it too.
    fn report_if_discarded(&mut self, replica: &Replica, name: &str, delta: &State) {
        if let Some(deletion) = replica.deletion_for(name, delta) {
            self.send(&deletion);
        } else if replica.store.is_discarded(&delta.origins) {
            self.send(&Message::Discarded(name));
        }
    }

    fn handle(&mut self, replica: &mut Replica, message: Message<'_>) -> Option<u64> {
        match message {
            Message::Delta {
                name,
                purpose: Purpose::Replicate,
                delta,
            } => {
                self.report_if_discarded(replica, name, &delta);
                replica.broadcast(name, &delta);
            }
            Message::Delta {
                name,
                purpose,
                delta,
            } => {
                self.report_if_discarded(replica, name, &delta);
                // A difference is complete only for the replica that pulled it, so each peer pulls its own.
                if replica.merge(name, &delta) && replica.cache.is_none() {
                    let message = offer(name, replica.store.get(name), Purpose::Replicate);
                    replica.roster.send(&replica.roster.connected(), &message);
                }
                match purpose {
                    Purpose::Write(request) => self.send(&Message::Ack(request)),
                    Purpose::Read(request) => return Some(request),
                    Purpose::Replicate => {}
                }
            }
            Message::Pull {
                name,
                purpose,
                digest,
                seen,
                origins,
            } => {
                self.send(&difference(
                    &replica.store,
                    name,
                    purpose,
                    digest,
                    &seen,
                    &origins,
                ));
            }
            Message::Offer {
                name,
                purpose,
                digest,
            } => {
                if replica.store.get(name).digest() != digest {
                    self.send(&pull(&replica.store, name, purpose));
                } else if let Purpose::Write(request) = purpose {
                    self.send(&Message::Ack(request));
                }
            }
            Message::Ack(request) => return Some(request),
            Message::Digests { first, digests } => self.compare(&replica.store, first, digests),
            Message::Discarded(name) => {
                if replica.store.is_shared(name) && replica.store.get(name).is_discardable() {
                    replica.discarded_elsewhere.insert(name.to_owned());
                }
            }
            Message::Barrier { .. } | Message::Full(_) | Message::Replicas(_) => {}
        }
        None
    }
}
