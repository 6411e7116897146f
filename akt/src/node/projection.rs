//! The projections of a [`Node`].

use crate::node::{Node, NodeBuilder};
use crate::projection::{Projection, ProjectionHandle, Projections};
use crate::wire::GrainKey;

impl NodeBuilder {
    /// Runs a projection. The nodes that run it divide its slices among them.
    pub fn projection<K: GrainKey, T: 'static>(mut self, projection: Projection<K, T>) -> Self {
        self.projections.extend(projection.into_definitions());
        self
    }
}

impl Node {
    /// Refers to the projection with this name, which may run on other nodes.
    pub fn projection(&self, name: impl Into<String>) -> ProjectionHandle {
        self.projections().get(name)
    }

    /// Returns a handle that lists projections and queries their tables.
    #[must_use]
    pub fn projections(&self) -> Projections {
        Projections::of(self.cluster())
    }
}
