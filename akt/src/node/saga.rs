//! The methods of a node that concern sagas.

use super::{Client, Node, NodeBuilder};
use crate::actor::StoreError;
use crate::grain::GrainsBuilder;
use crate::saga::{self, Saga, SagaExt, SagaRef, Sagas};

impl NodeBuilder {
    /// Runs sagas of this kind on this node.
    pub fn saga<S: Saga>(self) -> Self {
        self.grains(GrainsBuilder::register_saga::<S>)
    }
}

impl Node {
    /// Returns a reference to a saga. See [`SagaExt::saga`].
    pub fn saga<S: Saga>(&self, id: impl Into<String>) -> SagaRef<S> {
        self.system().saga(id)
    }

    /// Refers to all sagas of a kind, to list them or to act on many.
    #[must_use]
    pub fn sagas<S: Saga>(&self) -> Sagas {
        self.grains().sagas::<S>()
    }

    /// Returns the IDs of up to `limit` suspended sagas of this kind, from the whole cluster.
    ///
    /// # Errors
    /// Fails if the store does.
    pub async fn suspended_sagas<S: Saga>(&self, limit: usize) -> Result<Vec<String>, StoreError> {
        saga::suspended(self.system(), S::NAME, limit).await
    }
}

impl Client {
    /// Returns a reference to a saga. See [`SagaExt::saga`].
    pub fn saga<S: Saga>(&self, id: impl Into<String>) -> SagaRef<S> {
        self.system().saga(id)
    }
}
