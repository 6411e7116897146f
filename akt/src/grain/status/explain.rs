//! A description of a grain's placement.

use std::fmt;

use crate::actor::ActorPath;
use crate::remote::NodeId;

/// The placement of a grain, as returned by [`Grains::explain`](crate::grain::Grains::explain).
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub struct Explanation {
    /// The grain's kind and key.
    pub path: ActorPath,
    /// The node that gets its calls, or `None` if no member hosts the kind.
    pub owner: Option<NodeId>,
    /// The members that have registered the kind, have its role and are not leaving.
    pub hosts: Vec<NodeId>,
    /// The shard of a strict grain.
    pub shard: Option<u64>,
    /// Whether it is placed with its [group](crate::grain::GrainKind::group_by_first_field).
    pub is_grouped: bool,
    /// Whether it is placed with the other grains whose events are in the same slice.
    pub is_by_slice: bool,
    /// Whether this node runs the kind as a stateless worker.
    pub is_stateless: bool,
    /// Whether this node has an activation of the grain.
    pub is_active_here: bool,
}

impl fmt::Display for Explanation {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let path = &self.path;
        let hosts = self.hosts.len();
        match (self.owner, self.shard) {
            (None, _) => write!(
                f,
                "{path} has no owner: no member with the required role has registered its kind"
            ),
            (Some(owner), _) if self.is_stateless => write!(
                f,
                "{path} runs on {owner}: a stateless worker is called locally"
            ),
            (Some(owner), _) if self.is_by_slice => write!(
                f,
                "{path} is on {owner}: the owner of its slice of events among {hosts} hosts"
            ),
            (Some(owner), Some(shard)) => write!(
                f,
                "{path} is on {owner}: first of {hosts} hosts by the hash of strict shard {shard}"
            ),
            (Some(owner), None) if self.is_grouped => write!(
                f,
                "{path} is on {owner}: first of {hosts} hosts by the hash of its key's first field"
            ),
            (Some(owner), None) => write!(
                f,
                "{path} is on {owner}: first of {hosts} hosts by the hash of its key"
            ),
        }
    }
}
