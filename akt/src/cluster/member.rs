//! A member of the cluster as one node sees it.

use std::collections::BTreeMap;
use std::sync::Arc;

use crate::remote::NodeId;
use crate::wire::KindId;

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
    pub(super) metadata: Metadata,
    pub(crate) exclusion: Exclusion,
    /// It joined a cluster that was founded separately from the one that this node joined.
    pub(crate) is_foreign: bool,
}

/// What a live member has stopped hosting because of a partial fault.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(crate) struct Exclusion {
    /// It hosts nothing, because it has no direct link to another member.
    pub(crate) is_withdrawn: bool,
    /// If it cannot reach the store, the grain kinds that need one.
    pub(crate) without_store: Option<Arc<[KindId]>>,
}

impl Exclusion {
    pub(crate) fn is_none(&self) -> bool {
        *self == Self::default()
    }
}

pub(super) type Metadata = Arc<BTreeMap<String, String>>;

/// The prefix of the keys that akt itself publishes.
pub(super) const RESERVED: &str = "akt.";
pub(super) const ROLE: &str = "akt.role.";
pub(super) const VOTER_ID: &str = "akt.voter";
pub(super) const APP_VERSION: &str = "akt.app_version";

impl Member {
    /// Returns the member's roles, sorted.
    pub fn roles(&self) -> impl Iterator<Item = &str> {
        self.metadata
            .keys()
            .filter_map(|key| key.strip_prefix(ROLE))
    }

    /// Returns `true` if the member has this role.
    pub fn has_role(&self, role: &str) -> bool {
        self.roles().any(|own| own == role)
    }

    /// Returns the version of the member's application, if it
    /// [states one](crate::cluster::ClusterBuilder::app_version).
    pub fn app_version(&self) -> Option<&str> {
        self.metadata(APP_VERSION)
    }

    /// Returns a value that the member was configured with.
    pub fn metadata(&self, key: &str) -> Option<&str> {
        self.metadata.get(key).map(String::as_str)
    }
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
