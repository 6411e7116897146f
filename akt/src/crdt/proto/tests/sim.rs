//! Runs real replicas on a fake network and clock.

use std::collections::{BTreeSet, VecDeque};
use std::time::Duration;

use super::below;
use crate::base::limits;
use crate::base::rng::Rng;
use crate::crdt::error::CrdtError;
use crate::crdt::key::Key;
use crate::crdt::proto::replica::{Config, Event, Replica};
use crate::crdt::proto::state::State;
use crate::crdt::proto::store::Store;
use crate::crdt::types::{Crdt, Flag, Replicated, transact};
use crate::remote::NodeId;

pub(super) struct Sim {
    pub(super) rng: Rng,
    pub(super) now: Duration,
    pub(super) ids: Vec<NodeId>,
    pub(super) replicas: Vec<Replica>,
    pub(super) completed: BTreeSet<u64>,
    /// The key of each [`Event::UnseenCreationDeleted`].
    pub(super) deleted_unseen: Vec<String>,
    /// The key of each [`Event::UnseenWritesPruned`].
    pub(super) pruned_unseen: Vec<String>,
    pub(super) network: VecDeque<(NodeId, NodeId, Vec<u8>)>,
    /// Bit `i` is the side of the partition that node `i` is on.
    sides: u64,
    config: Config,
}

impl Sim {
    pub(super) fn new(nodes: u16, mut rng: Rng) -> Self {
        let config = Config {
            min_replicas: nodes.into(),
            max_keys: limits::CRDT_KEYS,
            forget_after: limits::CRDT_FORGET_AFTER,
            prune_after: limits::CRDT_PRUNE_AFTER,
        };
        let id = |port| NodeId {
            addr: ([127, 0, 0, 1], port).into(),
            incarnation: 0,
        };
        let replica = |_| Replica::new(config, Store::default(), Rng::seeded(rng.next_u64()));
        let mut sim = Self {
            replicas: (0..nodes).map(replica).collect(),
            ids: (0..nodes).map(id).collect(),
            rng,
            now: Duration::from_secs(1_800_000_000),
            completed: BTreeSet::new(),
            deleted_unseen: Vec::new(),
            pruned_unseen: Vec::new(),
            network: VecDeque::new(),
            sides: 0,
            config,
        };
        sim.partition(0);
        sim
    }

    fn can_reach(&self, a: usize, b: usize) -> bool {
        (self.sides >> a) & 1 == (self.sides >> b) & 1
    }

    /// Splits the nodes by the bits of `sides`. Each side marks the other down.
    pub(super) fn partition(&mut self, sides: u64) {
        self.sides = sides;
        for a in 0..self.ids.len() {
            for b in (0..self.ids.len()).filter(|b| *b != a) {
                if self.can_reach(a, b) {
                    self.replicas[a].connect(self.ids[b]);
                } else {
                    self.replicas[a].disconnect(self.ids[b], self.now);
                }
            }
        }
    }

    /// Replaces a node with a new incarnation that has loaded `store`.
    pub(super) fn restart(&mut self, node: usize, store: Store) {
        self.ids[node].incarnation += 1;
        self.replicas[node] = Replica::new(self.config, store, Rng::seeded(self.rng.next_u64()));
        self.partition(self.sides);
    }

    /// Connects a client to all nodes, and returns its index.
    pub(super) fn add_client(&mut self) -> usize {
        let mut id = self.ids[0];
        id.addr.set_port(self.ids.len().try_into().unwrap());
        for replica in &mut self.replicas {
            replica.connect_client(id);
        }
        let rng = Rng::seeded(self.rng.next_u64());
        self.replicas
            .push(Replica::client(self.config, Duration::MAX, rng));
        self.ids.push(id);
        self.partition(self.sides);
        self.ids.len() - 1
    }

    pub(super) fn update<T: Crdt, R>(
        &mut self,
        node: usize,
        key: &Key<T>,
        update: impl FnOnce(&mut Replicated<'_, T>) -> R,
    ) -> Result<R, CrdtError> {
        let replica = &mut self.replicas[node];
        let writer = replica.writer(key.name(), self.now);
        let base = replica.store.typed(key.name(), &key.type_name)?;
        let (result, mut delta) = transact(key, base, writer, self.now, update)?;
        replica.commit(key.name(), &mut delta).map(|()| result)
    }

    pub(super) fn delete(&mut self, node: usize, name: &str) {
        let mut tombstone = State::tombstone();
        tombstone.deleted_at = self.now.as_millis().try_into().unwrap();
        self.replicas[node].commit(name, &mut tombstone).unwrap();
    }

    /// Restarts all nodes with another `max_keys` and no data.
    pub(super) fn limit_keys(&mut self, max_keys: usize) {
        self.config.max_keys = max_keys;
        (0..self.ids.len()).for_each(|node| self.restart(node, Store::default()));
    }

    /// Restarts all nodes with another `min_replicas` and no data.
    pub(super) fn require_replicas(&mut self, min_replicas: usize) {
        self.config.min_replicas = min_replicas;
        (0..self.ids.len()).for_each(|node| self.restart(node, Store::default()));
    }

    /// Creates and deletes `count` keys, one per second.
    pub(super) fn churn(&mut self, node: usize, count: usize) {
        for _ in 0..count {
            let key = Key::<Flag>::new(format!("churn-{}", self.now.as_secs()));
            self.update(node, &key, |flag| flag.enable()).unwrap();
            self.delete(node, key.name());
            self.tick();
            self.run();
        }
    }

    pub(super) fn value<T: Crdt>(&self, node: usize, key: &Key<T>) -> T::Value {
        super::laws::value::<T>(self.replicas[node].store.get(key.name()))
    }

    /// Moves the replicas' output to the network.
    pub(super) fn collect(&mut self) {
        for (replica, from) in self.replicas.iter_mut().zip(&self.ids) {
            for to in std::mem::take(&mut replica.roster.ready) {
                while let Some(chunk) = replica.roster.poll_chunk(to) {
                    self.network.push_back((*from, to, chunk));
                }
            }
            for event in replica.events.drain(..) {
                match event {
                    Event::Completed(id) => assert!(self.completed.insert(id)),
                    Event::UnseenCreationDeleted(name) => self.deleted_unseen.push(name),
                    Event::UnseenWritesPruned(name) => self.pruned_unseen.push(name),
                    Event::Changed(_) | Event::Diverged(_) => {}
                }
            }
        }
    }

    fn deliver(&mut self, (from, to, chunk): (NodeId, NodeId, Vec<u8>)) {
        let index = |node| self.ids.iter().position(|id| *id == node);
        if let (Some(a), Some(b)) = (index(from), index(to))
            && self.can_reach(a, b)
        {
            self.replicas[b].receive(from, &chunk, self.now);
        }
        self.collect();
    }

    /// Picks `steps` chunks at random, and loses or repeats some of them.
    pub(super) fn run_faulty(&mut self, steps: usize) {
        self.collect();
        for _ in 0..steps {
            let index = below(&mut self.rng, self.network.len().max(1));
            let Some(packet) = self.network.swap_remove_back(index) else {
                return;
            };
            match below(&mut self.rng, 10) {
                0 => continue,
                1 => self.network.push_back(packet.clone()),
                _ => {}
            }
            self.deliver(packet);
        }
    }

    /// Delivers everything in order, and returns the number of bytes.
    pub(super) fn run(&mut self) -> usize {
        self.collect();
        let mut bytes = 0;
        while let Some(packet) = self.network.pop_front() {
            bytes += packet.2.len();
            self.deliver(packet);
        }
        bytes
    }

    pub(super) fn tick(&mut self) {
        self.now += Duration::from_secs(1);
        self.replicas
            .iter_mut()
            .for_each(|replica| replica.tick(self.now));
    }

    /// Heals the partition and runs anti-entropy until all stores are equal.
    pub(super) fn converge(&mut self) {
        self.partition(0);
        for _ in 0..50 {
            self.tick();
            self.run();
            let first = &self.replicas[0].store;
            let mut stores = self.replicas.iter().map(|replica| &replica.store);
            if stores.all(|store| store.all().eq(first.all())) {
                return;
            }
        }
        panic!("the replicas did not converge");
    }
}
