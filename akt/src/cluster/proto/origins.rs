//! Tells the members of this node's cluster from those of one that was founded separately.
//!
//! A node that restarts while it is cut off may found a second cluster. Gossip merges the two when
//! they meet, but neither has declared the other down, although both have served the same grains.

use std::sync::Arc;

use xxhash_rust::xxh3::xxh3_64;

use super::health::Health;
use crate::remote::NodeId;

/// Keeps a report small. Only a merge adds an origin.
const ORIGINS_MAX: usize = 16;

/// Identifies the founders of the cluster that a node joined. Empty until the node knows them.
///
/// They never change afterwards, so both nodes of a pair always come to the same conclusion.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(crate) struct Origins(pub(in crate::cluster) Arc<[u64]>);

impl Origins {
    /// Returns the origins of all `members`, or a new one if `me` is alone.
    pub(super) fn inherit<'a>(me: NodeId, members: impl Iterator<Item = &'a Health>) -> Self {
        let mut members = members.peekable();
        if members.peek().is_none() {
            return Self([xxh3_64(me.to_string().as_bytes())].into());
        }
        let mut all = Vec::new();
        for health in members {
            all.extend_from_slice(&health.origins.0);
        }
        all.sort();
        all.dedup();
        all.truncate(ORIGINS_MAX);
        Self(all.into())
    }

    pub(super) fn is_known(&self) -> bool {
        !self.0.is_empty()
    }

    /// Returns `true` if the two nodes are known to have joined different clusters.
    pub(super) fn is_foreign(&self, other: &Self) -> bool {
        self.is_known() && other.is_known() && !self.0.iter().any(|own| other.0.contains(own))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn join(port: u16, members: &[&Health]) -> Health {
        let me = NodeId {
            addr: ([127, 0, 0, 1], port).into(),
            incarnation: 1,
        };
        Health {
            origins: Origins::inherit(me, members.iter().copied()),
            ..Health::default()
        }
    }

    #[test]
    fn only_separately_founded_nodes_are_foreign() {
        let founder = join(1, &[]);
        let member = join(2, &[&founder]);
        let second_founder = join(3, &[]);
        assert!(!member.origins.is_foreign(&founder.origins));
        assert!(member.origins.is_foreign(&second_founder.origins));
        assert!(!member.origins.is_foreign(&Origins::default()));

        let after_merge = join(4, &[&member, &second_founder]);
        assert!(!after_merge.origins.is_foreign(&founder.origins));
        assert!(!after_merge.origins.is_foreign(&second_founder.origins));
    }
}
