//! The methods of a node that concern stored grains.

use super::{Node, NodeBuilder};
use crate::grain::durable::hosts::ExclusiveStore;
use crate::grain::{Grain, StoredGrains};
use crate::persistence::Durable;
use crate::persistence::data::{DataError, KindUsage};

impl NodeBuilder {
    /// Sets whether the start fails if a running node of another cluster hosts one of this node's
    /// durable kinds on the same store. Defaults to `false`, which only reports it.
    ///
    /// After a crash of the whole cluster, the check takes 5 seconds.
    ///
    /// Do not set this on a single node whose replacement starts before it stops. With either setting:
    ///
    /// - Each host stores its address, cluster, datacenter and kinds, unencrypted. Durable actors are not covered.
    /// - A later cluster's strict grains wait 3 s after the start, and then check the store for each message. A
    ///   record from a crashed cluster or a backup causes that too, until it is removed after 30 s.
    /// - A node that cannot read the store misses a new cluster, and its strict grains keep serving reads from
    ///   memory.
    /// - If a node is paused for over 30 s just before a write, strict reads elsewhere can miss that write for about
    ///   2 s.
    pub fn exclusive_store(self, enabled: bool) -> Self {
        self.system(|system| system.extension(ExclusiveStore(enabled)))
    }
}

impl Node {
    /// Refers to the stored grains of a kind. See [`Grains::stored`](crate::grain::Grains::stored).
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
