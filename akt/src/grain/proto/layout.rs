//! The assignment of grains to nodes, kind by kind.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use xxhash_rust::xxh3::xxh3_64;

use crate::cluster::{Exclusion, Hosts, Placement, Placements, reads_markers, reads_slice_markers};
use crate::grain::proto::Status;
use crate::remote::{NodeId, hash_of};
use crate::wire::KindId;

/// Maps each grain to its owner.
#[derive(Debug, Default)]
pub(in crate::grain) struct Layout {
    /// Equal on two nodes if they know the same participants in the same states.
    pub(in crate::grain) digest: u64,
    pub(in crate::grain) placements: Arc<Placements>,
    /// The placement of every kind while a legacy node is a member.
    legacy: Option<Placement>,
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
        // Equal digests must mean equal owners on every node that can have an activation. So this
        // depends only on the participants' kinds, and a host that is draining still counts.
        let mut kinds = participants.values().filter_map(|status| status.kinds());
        let mut placements = Placements::new(&hosts, kinds.clone().all(reads_markers));
        if kinds.all(reads_slice_markers) {
            placements.apply_slice_markers(&hosts);
        }
        Self {
            digest: Self::digest_of(participants, exclusions),
            placements: Arc::new(placements),
            legacy: None,
            local: BTreeMap::new(),
        }
    }

    /// Returns the digest that [`new`](Self::new) would give a layout, without placing anything.
    pub(super) fn digest_of(
        participants: &BTreeMap<NodeId, &Status>,
        exclusions: &BTreeMap<NodeId, Exclusion>,
    ) -> u64 {
        // An incarnation's durable kinds never change either. Without exclusions, this is the digest
        // of version 0.1.1.
        digest(participants.iter().map(|(node, status)| {
            let is_ready = matches!(status, Status::Ready(_));
            let exclusion = exclusions.get(node);
            let lacks_store = exclusion.is_some_and(|it| it.without_store.is_some());
            (*node, u8::from(is_ready) | if lacks_store { 4 } else { 0 })
        }))
    }

    /// Places every kind on every member, as version 0.1.0 does.
    pub(super) fn legacy(members: &[NodeId], me: NodeId) -> Self {
        Self {
            digest: digest(members.iter().map(|node| (*node, 2))),
            placements: Arc::default(),
            local: BTreeMap::new(),
            legacy: Some(Placement::new(members.iter().copied(), me)),
        }
    }

    /// Lists the hosts of each kind.
    pub(in crate::grain) fn hosts(&self) -> Hosts {
        self.placements.hosts()
    }

    /// Returns every node that can own a grain.
    pub(in crate::grain) fn nodes(&self) -> BTreeSet<NodeId> {
        match &self.legacy {
            Some(placement) => placement.nodes().collect(),
            None => self.hosts().into_values().flatten().collect(),
        }
    }

    pub(in crate::grain) fn hosts_of(&self, kind: KindId) -> impl Iterator<Item = NodeId> {
        self.legacy
            .as_ref()
            .or(self.placements.of(kind))
            .into_iter()
            .flat_map(Placement::nodes)
    }

    pub(in crate::grain) fn is_legacy(&self) -> bool {
        self.legacy.is_some()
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
        match &self.legacy {
            Some(placement) => Some(placement.owner(hash)),
            None => self.placements.owner_of_group(kind, hash),
        }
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
        let candidates = self.candidates(kind, hash);
        candidates.map_or_else(Vec::new, |(placement, hash)| placement.ranking(hash))
    }

    #[cfg(feature = "admin")]
    fn candidates(&self, kind: KindId, hash: u64) -> Option<(&Placement, u64)> {
        match &self.legacy {
            Some(placement) => Some((placement, hash)),
            None => self.placements.candidates(kind, hash),
        }
    }
}

/// An incarnation's kinds never change, so its ID and state identify them.
fn digest(states: impl Iterator<Item = (NodeId, u8)>) -> u64 {
    let mut bytes = Vec::new();
    for (node, state) in states {
        bytes.extend(Placement::seed(node).to_le_bytes());
        bytes.push(state);
    }
    xxh3_64(&bytes)
}
