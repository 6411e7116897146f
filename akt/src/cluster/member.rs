//! A member of the cluster as one node sees it.

use std::sync::Arc;

use crate::remote::NodeId;

/// A snapshot of a cluster member, as observed by this node.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub struct Member {
    /// The member's address and incarnation.
    pub node: NodeId,
    /// The configured name, or the address by default.
    pub name: Arc<str>,
    /// The member's status in this node's view.
    pub status: MemberStatus,
}

/// The status of a member in one node's view.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
#[non_exhaustive]
pub enum MemberStatus {
    /// A heartbeat arrived recently.
    Up,
    /// A heartbeat is overdue. The member owns its grains until it is `Down`.
    Suspected,
    /// The member left gracefully. Appears only in events.
    Left,
    /// The member is presumed dead. Appears only in events.
    Down,
}

impl MemberStatus {
    /// Returns `true` if a member with this status can own grains.
    #[must_use]
    pub fn is_live(self) -> bool {
        matches!(self, Self::Up | Self::Suspected)
    }
}
