//! The assignment of grains to nodes, kind by kind.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use xxhash_rust::xxh3::xxh3_64;

use crate::cluster::{Exclusion, Hosts, Placement, Placements};
use crate::grain::proto::Status;
use crate::remote::{NodeId, hash_of};
use crate::wire::KindId;

/// Maps each grain to its owner.
#[derive(Debug, Default)]
pub(in crate::grain) struct Layout {
    /// Equal on two nodes if they know the same participants in the same states.
    pub(in crate::grain) digest: u64,
    pub(in crate::grain) placements: Arc<Placements>,
    /// The stateless worker kinds that this node serves itself.
    pub(in crate::grain) local: BTreeMap<KindId, NodeId>,
}

impl Layout {
    /// Places each kind on the nodes that are ready for it.
    pub(super) fn new(
        participants: &BTreeMap<NodeId, &Status>,
        exclusions: &BTreeMap<NodeId, Exclusion>,
    ) -> Self {
        let is_ready = |status: &Status| matches!(status, Status::Ready(_));
        let any_ready = participants.values().any(|status| is_ready(status));
        let mut hosts = Hosts::new();
        for (node, status) in participants {
            for kind in status.kinds().unwrap_or_default() {
                // When the whole cluster shuts down, one node keeps each kind for shutdown hooks.
                if is_ready(status) || !(any_ready || hosts.contains_key(kind)) {
                    hosts.entry(*kind).or_default().push(*node);
                }
            }
        }
        let without_store = |node: &NodeId| exclusions.get(node)?.without_store.as_deref();
        for (kind, nodes) in &mut hosts {
            let can_serve =
                |node: &NodeId| without_store(node).is_none_or(|kinds| !kinds.contains(kind));
            // A kind's last hosts keep it, so that callers get the store's error.
            if nodes.iter().any(can_serve) {
                nodes.retain(can_serve);
            }
        }
        Self {
            digest: Self::digest_of(participants, exclusions),
            placements: Arc::new(Placements::new(&hosts)),
            local: BTreeMap::new(),
        }
    }

    /// Returns the digest that [`new`](Self::new) would give a layout, without placing anything.
    pub(super) fn digest_of(
        participants: &BTreeMap<NodeId, &Status>,
        exclusions: &BTreeMap<NodeId, Exclusion>,
    ) -> u64 {
        // Equal digests must mean equal owners. An incarnation's kinds and markers never change, so
        // its ID stands for them.
        let mut bytes = Vec::new();
        for (node, status) in participants {
            let is_ready = matches!(status, Status::Ready(_));
            let exclusion = exclusions.get(node);
            let lacks_store = exclusion.is_some_and(|it| it.without_store.is_some());
            bytes.extend(Placement::seed(*node).to_le_bytes());
            bytes.extend([u8::from(is_ready), u8::from(lacks_store)]);
        }
        xxh3_64(&bytes)
    }

    /// Lists the hosts of each kind.
    pub(in crate::grain) fn hosts(&self) -> Hosts {
        self.placements.hosts()
    }

    /// Returns every node that can own a grain.
    pub(in crate::grain) fn nodes(&self) -> BTreeSet<NodeId> {
        self.hosts().into_values().flatten().collect()
    }

    pub(in crate::grain) fn hosts_of(&self, kind: KindId) -> impl Iterator<Item = NodeId> {
        self.placements
            .of(kind)
            .into_iter()
            .flat_map(Placement::nodes)
    }

    /// Returns `None` if no node hosts the kind.
    pub(in crate::grain) fn owner(&self, kind: KindId, key: &[u8]) -> Option<NodeId> {
        self.owner_with_hash(kind, hash_of(kind, key), || key)
    }

    /// Like [`owner`](Self::owner), but needs the key only if the kind is grouped.
    pub(in crate::grain) fn owner_with_hash<K: AsRef<[u8]>>(
        &self,
        kind: KindId,
        hash: u64,
        key: impl FnOnce() -> K,
    ) -> Option<NodeId> {
        self.owner_of_group(kind, self.placements.group_hash(kind, hash, key))
    }

    /// Returns the owner of a group's hash or of a shard.
    pub(in crate::grain) fn owner_of_group(&self, kind: KindId, hash: u64) -> Option<NodeId> {
        if let Some(me) = self.local.get(&kind) {
            return Some(*me);
        }
        self.placements.owner_of_group(kind, hash)
    }

    /// Returns the hosts in the order in which they would own a grain. The next owner of a slice
    /// depends on all hosts, so for such a kind only the first is significant.
    #[cfg(feature = "admin")]
    pub(in crate::grain) fn ranking(&self, kind: KindId, key: &[u8]) -> Vec<NodeId> {
        let hash = self.placements.group_hash(kind, hash_of(kind, key), || key);
        if self.placements.is_by_slice(kind) {
            let owner = self.placements.owner_of_group(kind, hash);
            let others = self.hosts_of(kind).filter(|host| Some(*host) != owner);
            return owner.into_iter().chain(others).collect();
        }
        let candidates = self.placements.candidates(kind, hash);
        candidates.map_or_else(Vec::new, |(placement, hash)| placement.ranking(hash))
    }
}
