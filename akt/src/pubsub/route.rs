//! An immutable snapshot of the nodes that subscribe to one topic.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use xxhash_rust::xxh3::xxh3_64_with_seed;

use crate::cluster::{Member, MemberStatus};
use crate::pubsub::dedup::MessageId;
use crate::pubsub::directory::Directory;
use crate::pubsub::outbox::Outbox;
use crate::remote::NodeId;
use crate::wire::stable_id;

#[derive(Default)]
pub(super) struct Route {
    /// The version of the directory and membership that the route was built from.
    pub(super) version: u64,
    pub(super) targets: BTreeMap<NodeId, Target>,
    pub(super) groups: Vec<Group>,
    /// Whether any subscriber may be a durable actor.
    pub(super) may_reach_durable: bool,
}

pub(super) struct Target {
    /// `None` for this node.
    pub(super) outbox: Option<Arc<Outbox>>,
    pub(super) fingerprint: u64,
    pub(super) subscriptions: u64,
    /// Whether the node has subscribers outside of groups.
    pub(super) wants_all: bool,
}

pub(super) struct Group {
    pub(super) id: u64,
    turn: Arc<AtomicU64>,
    /// The nodes with their number of members.
    nodes: Vec<(NodeId, u64)>,
}

impl Group {
    /// Picks a node round-robin, weighted by its members. A message with an ID uses rendezvous
    /// hashing instead, so that a retry goes to the node that can recognize it.
    pub(super) fn pick(&self, message_id: Option<MessageId>) -> Option<NodeId> {
        if let Some(id) = message_id {
            let score = |node: &NodeId| {
                xxh3_64_with_seed(&id.0.to_le_bytes(), stable_id(&node.to_string()))
            };
            return self.nodes.iter().map(|(node, _)| *node).max_by_key(score);
        }
        let total = self.nodes.iter().map(|(_, members)| members).sum();
        let turn = self
            .turn
            .fetch_add(1, Ordering::Relaxed)
            .checked_rem(total)?;
        let mut passed = 0;
        self.nodes.iter().find_map(|(node, members)| {
            passed += members;
            (turn < passed).then_some(*node)
        })
    }
}

impl Route {
    /// Returns the nodes that get a message, each with the groups for which it was picked.
    pub(super) fn recipients(
        &self,
        id: Option<MessageId>,
    ) -> impl Iterator<Item = (NodeId, &Target, Vec<u64>)> {
        let picks = self.groups.iter().map(|group| (group.pick(id), group.id));
        let picks: Vec<_> = picks.collect();
        self.targets.iter().filter_map(move |(node, target)| {
            let picked = picks.iter().filter(|(pick, _)| *pick == Some(*node));
            let groups: Vec<_> = picked.map(|(_, group)| *group).collect();
            (target.wants_all || !groups.is_empty()).then_some((*node, target, groups))
        })
    }

    pub(super) fn new(
        directory: &Directory,
        members: &[Member],
        type_id: u64,
        name: &str,
        version: u64,
    ) -> Self {
        let mut route = Self {
            version,
            ..Self::default()
        };
        let is_up = |(node, _): &(NodeId, u64)| {
            members
                .iter()
                .any(|member| member.node == *node && member.status == MemberStatus::Up)
        };
        for (filter, listing) in directory.matching(type_id, name) {
            for (node, subscribers) in &listing.nodes {
                let target = route.targets.entry(*node).or_insert_with(|| Target {
                    outbox: directory
                        .peers
                        .get(node)
                        .map(|peer| Arc::clone(&peer.outbox)),
                    fingerprint: subscribers.fingerprint,
                    subscriptions: 0,
                    wants_all: false,
                });
                target.subscriptions += subscribers.count;
                target.wants_all |= filter.group.is_none();
                route.may_reach_durable |= subscribers.durable > 0;
            }
            if let Some(id) = filter.group_id() {
                let mut nodes: Vec<_> = listing
                    .nodes
                    .iter()
                    .map(|(node, members)| (*node, members.count))
                    .collect();
                if nodes.iter().any(is_up) {
                    nodes.retain(is_up);
                }
                let turn = Arc::clone(&listing.turn);
                route.groups.push(Group { id, turn, nodes });
            }
        }
        route
    }
}
