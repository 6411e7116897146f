//! The assignment of grains to nodes, kind by kind.

use std::collections::BTreeMap;
use std::sync::Arc;

use xxhash_rust::xxh3::xxh3_64;

use crate::cluster::{Exclusion, Placement, placement_key, strict_kind};
use crate::grain::proto::Status;
use crate::remote::NodeId;

/// Maps each grain to its owner.
#[derive(Debug, Default)]
pub(in crate::grain) struct Layout {
    /// Equal on two nodes if they know the same participants in the same states.
    pub(in crate::grain) digest: u64,
    by_kind: BTreeMap<u64, Arc<Placement>>,
    /// The placement of every kind while a legacy node is a member.
    legacy: Option<Placement>,
    /// The stateless worker kinds that this node serves itself.
    pub(in crate::grain) local: BTreeMap<u64, NodeId>,
}

impl Layout {
    /// Places each kind on the nodes that are ready for it.
    pub(super) fn new(
        participants: &BTreeMap<NodeId, &Status>,
        exclusions: &BTreeMap<NodeId, Exclusion>,
    ) -> Self {
        let is_ready = |status: &Status| matches!(status, Status::Ready(_));
        let any_ready = participants.values().any(|status| is_ready(status));
        let mut hosts: BTreeMap<u64, Vec<NodeId>> = BTreeMap::new();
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
        let mut shared = BTreeMap::new();
        let by_kind = hosts.into_iter().filter_map(|(kind, nodes)| {
            let first = *nodes.first()?;
            let placement = shared
                .entry(nodes)
                .or_insert_with_key(|nodes| Arc::new(Placement::new(nodes.clone(), first)));
            Some((kind, Arc::clone(placement)))
        });
        // An incarnation's durable kinds never change either. Without exclusions, this is the digest
        // of version 0.1.1.
        let states = participants.iter().map(|(node, status)| {
            let excluded = if without_store(node).is_some() { 4 } else { 0 };
            (*node, u8::from(is_ready(status)) | excluded)
        });
        Self {
            digest: digest(states),
            by_kind: by_kind.collect(),
            legacy: None,
            local: BTreeMap::new(),
        }
    }

    /// Places every kind on every member, as version 0.1.0 does.
    pub(super) fn legacy(members: &[NodeId], me: NodeId) -> Self {
        Self {
            digest: digest(members.iter().map(|node| (*node, 2))),
            by_kind: BTreeMap::new(),
            local: BTreeMap::new(),
            legacy: Some(Placement::new(members.iter().copied(), me)),
        }
    }

    /// Lists the hosts of each kind.
    pub(in crate::grain) fn hosts(&self) -> BTreeMap<u64, Vec<NodeId>> {
        self.by_kind
            .iter()
            .map(|(kind, placement)| (*kind, placement.nodes().collect()))
            .collect()
    }

    pub(in crate::grain) fn hosts_of(&self, kind: u64) -> impl Iterator<Item = NodeId> {
        let placement = self
            .by_kind
            .get(&strict_kind(kind))
            .or(self.by_kind.get(&kind))
            .map(|placement| &**placement);
        self.legacy
            .as_ref()
            .or(placement)
            .into_iter()
            .flat_map(Placement::nodes)
    }

    pub(in crate::grain) fn is_legacy(&self) -> bool {
        self.legacy.is_some()
    }

    /// Returns `None` if no node hosts the kind.
    pub(in crate::grain) fn owner(&self, kind: u64, hash: u64) -> Option<NodeId> {
        if let Some(me) = self.local.get(&kind) {
            return Some(*me);
        }
        let (kind, hash) = placement_key(kind, hash, |kind| self.by_kind.contains_key(&kind));
        match &self.legacy {
            Some(placement) => Some(placement.owner(hash)),
            None => Some(self.by_kind.get(&kind)?.owner(hash)),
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
