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
}

impl StoreProfile {
    /// Describes a store in the node's own process, whose reads are too cheap to be worth delaying.
    #[must_use]
    pub fn embedded() -> Self {
        Self {
            is_remote: false,
            changes: None,
            connections: None,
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
