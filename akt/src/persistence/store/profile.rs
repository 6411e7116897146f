//! The facts about a store that decide how a node uses it.

use std::any::Any;
use std::sync::Arc;

use tokio::sync::watch;

/// The result of [`Store::profile`](super::Store::profile).
#[derive(Debug, Clone)]
pub struct StoreProfile {
    pub(crate) is_remote: bool,
    /// Set by a store that sees all of its own changes, so that nodes need not poll it.
    pub(crate) changes: Option<watch::Receiver<()>>,
    /// The store's connections, which a key store of the same database may share.
    pub(crate) connections: Option<Arc<dyn Any + Send + Sync>>,
    /// Set by a store whose timeline does not change with every loss, so that projections also check
    /// as they do on a store without one.
    #[cfg_attr(
        not(feature = "cluster"),
        allow(dead_code, reason = "only projections read it")
    )]
    pub(crate) timeline_can_miss_a_loss: bool,
}

impl StoreProfile {
    /// Describes a store in the node's own process, whose reads are too cheap to be worth delaying.
    #[must_use]
    pub fn embedded() -> Self {
        Self {
            is_remote: false,
            changes: None,
            connections: None,
            timeline_can_miss_a_loss: false,
        }
    }

    /// Describes a database server. A node [merges](super::Store::poll) its periodic reads, and retries
    /// transient errors for up to 30 seconds when it starts.
    #[must_use]
    pub fn remote() -> Self {
        Self {
            is_remote: true,
            ..Self::embedded()
        }
    }
}
