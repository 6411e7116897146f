//! The methods of a node that concern stored grains.

use super::{Node, NodeBuilder};
use crate::grain::durable::hosts::ExclusiveStore;
use crate::grain::{Grain, StoredGrains};
use crate::persistence::Durable;
use crate::persistence::data::{DataError, KindUsage};

impl NodeBuilder {
    /// Sets whether the start fails if a running node of another cluster hosts one of this node's
    /// durable kinds on the same store. `false` only reports it, and suits a single node whose
    /// replacement must start before it is told to stop.
    ///
    /// Without this call, the start is refused in fewer cases than with `true`:
    ///
    /// | Case | Default | `true` |
    /// |---|---|---|
    /// | The store lists a node that has crashed | Starts after 1.5 s, or more on a slow store | Starts after 5 s |
    /// | The other node is shutting down | Waits for up to 60 s | The same |
    /// | The other node keeps running | Fails after 8 s | The same |
    /// | Both are starting | The earlier one starts | The same |
    /// | A member of this node's cluster already serves the kind | Starts | Fails |
    /// | The other node has the same seeds, but is cut off | Starts | Fails |
    /// | The store is full, or cannot keep a list of hosts | Starts, and loads no grain until it can | Fails |
    ///
    /// With any setting:
    ///
    /// - Each host stores its address, seeds, cluster, datacenter and kinds, unencrypted. Durable actors are not covered.
    /// - A node that is paused, or cannot reach the store, counts as crashed. When it returns, both nodes report the
    ///   conflict, and neither stops.
    /// - A later cluster's grains wait 2.6 s from when it lists itself, or 1.8 s beside a node that has started alone.
    ///   The grains of both then check the store for each message. A record from a crashed cluster or a backup causes
    ///   that too, until it is removed after 30 s.
    /// - A cluster on a database server serves reads for 60 s without the store. So a later cluster's start waits 62 s for
    ///   each of its nodes that is silent, unless a member now has that node's address. It then removes those records.
    ///
    /// Those 60 s are a lease, which each node records in the store. Nobody waits for the lease of a node that still
    /// reaches the store, or that reached it when it shut down. If a node crashes while other hosts of its cluster keep
    /// running, that cluster does not wait, but a second cluster does. So does a cluster that starts on a copy of a
    /// running cluster's database.
    ///
    /// A node that the others have removed from the store's list of hosts also waits when it returns, if it can reach
    /// the store but not a member that has joined meanwhile and has lost the store. Calls to its durable grains fail
    /// with `Unavailable` during that wait.
    pub fn exclusive_store(self, enabled: bool) -> Self {
        self.system(|system| system.extension(ExclusiveStore(enabled)))
    }
}

impl Node {
    /// Refers to the stored grains of a kind. See [`Grains::stored`](crate::grain::Grains::stored).
    ///
    /// ```
    /// # mod fixtures { include!(concat!(env!("CARGO_MANIFEST_DIR"), "/docs/fixtures.rs.in")); } use fixtures::*;
    /// # async fn example<Account: DurableAccount>(node: Node) -> Outcome {
    /// use futures_util::TryStreamExt;
    ///
    /// let keys: Vec<u64> = node.stored::<Account>().keys("").try_collect().await?;
    /// # Ok(()) }
    /// ```
    #[must_use]
    pub fn stored<G: Grain + Durable>(&self) -> StoredGrains<G> {
        self.grains().stored()
    }

    /// Returns the counts and sizes of all kinds in the store. This reads the whole store.
    ///
    /// # Errors
    /// Fails if the store does.
    pub async fn stored_kinds(&self) -> Result<Vec<KindUsage>, DataError> {
        self.grains().stored_kinds().await
    }
}
