//! Takes a schema lock from the registrations of a node's builder.

use futures_core::future::BoxFuture;

use super::builder::ShutdownOnDrop;
use super::{NodeBuilder, NodeError};
use crate::cluster::Cluster;
use crate::grain::{Grains, GrainsBuilder};
use crate::schema::SchemaLock;

impl NodeBuilder {
    /// Returns a [`SchemaLock`] with everything that this builder registers, instead of starting the node.
    ///
    /// The lock has the grains of all roles, the sagas, the tasks and the actor kinds. It also has the remote
    /// protocols that they implement, and each message in their arguments, replies, states, events and signals.
    /// Add any other type, such as a topic's message or the result of a saga's step, to the returned lock.
    ///
    /// This opens neither a socket nor the store, and reads no environment variable.
    ///
    /// # Examples
    ///
    /// ```no_run
    /// # use akt::prelude::*;
    /// # #[grain(key = u64)] #[derive(Default)] struct Stock;
    /// # #[handlers] impl Stock { #[handler] pub fn available(&self) -> u64 { 0 } }
    /// use akt::Node;
    /// use akt::node::NodeBuilder;
    ///
    /// // `main` starts its node with the same function.
    /// fn configure(node: NodeBuilder) -> NodeBuilder {
    ///     node.grain::<Stock>()
    /// }
    ///
    /// // #[tokio::test]
    /// async fn schema_is_unchanged() {
    ///     let lock = configure(Node::builder("shop")).schema_lock().await.unwrap();
    ///     lock.check("contracts.txt").unwrap();
    /// }
    /// ```
    ///
    /// # Errors
    /// Fails if the settings of the actor system are invalid, or outside of a tokio runtime.
    pub async fn schema_lock(self) -> Result<SchemaLock, NodeError> {
        self.schema_lock_boxed().await
    }

    // An `async fn` would be compiled again in every crate that awaits it.
    #[inline(never)]
    fn schema_lock_boxed(self) -> BoxFuture<'static, Result<SchemaLock, NodeError>> {
        self.inspect_registrations(|grains| Box::pin(async move { Ok(grains.schema_lock()) }))
    }

    /// Applies the registrations on a system of their own, which joins no cluster and hosts nothing.
    pub(super) fn inspect_registrations<T: Send + 'static>(
        self,
        inspect: impl FnOnce(GrainsBuilder) -> BoxFuture<'static, Result<T, NodeError>> + Send + 'static,
    ) -> BoxFuture<'static, Result<T, NodeError>> {
        Box::pin(async move {
            let kinds = self.kinds.into_iter();
            let system = self.system.start()?;
            let mut guard = ShutdownOnDrop(Some(&system));
            let inspection = Box::pin(async {
                // The configured cluster would open the data directory of a running node.
                let cluster = Cluster::builder().start_alone(&system).await?;
                inspect(kinds.fold(Grains::builder(&cluster), |grains, add| add(grains))).await
            });
            let result = inspection.await;
            guard.0 = None;
            system.shutdown().await;
            result
        })
    }
}
