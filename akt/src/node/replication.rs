//! Starts pub/sub and the replicator with a [`Node`].

use crate::cluster::Cluster;
#[cfg(feature = "crdt")]
use crate::crdt::{CrdtError, Replicator, ReplicatorBuilder};
use crate::grain::{Grains, GrainsBuilder};
use crate::node::{Node, NodeBuilder, NodeError};
#[cfg(feature = "pubsub")]
use crate::pubsub::{PubSub, PubSubBuilder, PubSubError};

type Configure<B> = Box<dyn FnOnce(B) -> B + Send>;

/// The settings of each service. A service without any is not started.
#[derive(Default)]
pub(super) struct Services {
    #[cfg(feature = "pubsub")]
    pubsub: Vec<Configure<PubSubBuilder>>,
    #[cfg(feature = "crdt")]
    replicator: Vec<Configure<ReplicatorBuilder>>,
}

impl NodeBuilder {
    /// Starts [pub/sub](crate::pubsub) before the node hosts any grain, so that every hook and handler
    /// can use [`Ctx::pubsub`](crate::actor::Ctx::pubsub).
    ///
    /// ```
    /// # async fn example() -> Result<(), Box<dyn std::error::Error>> {
    /// let node = akt::Node::builder("market").pubsub(|pubsub| pubsub).start().await?;
    /// node.pubsub()?.topic::<u64>("prices.gold")?.publish(7);
    /// # Ok(()) }
    /// ```
    #[cfg(feature = "pubsub")]
    pub fn pubsub(
        mut self,
        configure: impl FnOnce(PubSubBuilder) -> PubSubBuilder + Send + 'static,
    ) -> Self {
        self.replication.pubsub.push(Box::new(configure));
        self
    }

    /// Starts the [replicator](crate::crdt) before the node hosts any grain, so that every hook and
    /// handler can use [`Ctx::replicator`](crate::actor::Ctx::replicator).
    ///
    /// The node waits for the data of its own cluster. The shared keys of other datacenters arrive in
    /// the background.
    ///
    /// ```
    /// # async fn example() -> Result<(), Box<dyn std::error::Error>> {
    /// let node = akt::Node::builder("shop").replicator(|data| data.min_replicas(3)).start().await?;
    /// let data = node.replicator()?;
    /// # Ok(()) }
    /// ```
    #[cfg(feature = "crdt")]
    pub fn replicator(
        mut self,
        configure: impl FnOnce(ReplicatorBuilder) -> ReplicatorBuilder + Send + 'static,
    ) -> Self {
        self.replication.replicator.push(Box::new(configure));
        self
    }
}

impl Node {
    /// Returns the node's cluster topics.
    ///
    /// # Errors
    /// Fails if the node has not [started](NodeBuilder::pubsub) pub/sub.
    #[cfg(feature = "pubsub")]
    pub fn pubsub(&self) -> Result<PubSub, PubSubError> {
        PubSub::of(self.system())
    }

    /// Returns the node's replicator.
    ///
    /// # Errors
    /// Fails if the node has not [started](NodeBuilder::replicator) one.
    #[cfg(feature = "crdt")]
    pub fn replicator(&self) -> Result<Replicator, CrdtError> {
        Replicator::of(self.system())
    }
}

/// Applies the settings to a builder, or returns `None` if there are none.
fn configured<B>(settings: Vec<Configure<B>>, builder: B) -> Option<B> {
    if settings.is_empty() {
        return None;
    }
    let settings = settings.into_iter();
    Some(settings.fold(builder, |builder, configure| configure(builder)))
}

impl Services {
    /// Starts the services, and then the grains that may use them.
    pub(super) async fn start_before(
        self,
        grains: GrainsBuilder,
        cluster: &Cluster,
    ) -> Result<Grains, NodeError> {
        #[cfg(feature = "datacenter")]
        if let Some(remote) = cluster.remote() {
            crate::datacenter::add_bridges(remote);
        }
        #[cfg(feature = "pubsub")]
        if let Some(builder) = configured(self.pubsub, PubSub::builder(cluster)) {
            builder.start_unhooked().await.map_err(NodeError::PubSub)?;
        }
        #[cfg(feature = "crdt")]
        if let Some(builder) = configured(self.replicator, Replicator::builder(cluster)) {
            builder.start_unhooked().await?;
        }

        let grains = grains.start()?;
        #[cfg(feature = "pubsub")]
        if let Ok(pubsub) = PubSub::of(cluster.system()) {
            pubsub.flush_before_leaving();
        }
        #[cfg(feature = "crdt")]
        if let Ok(replicator) = Replicator::of(cluster.system()) {
            replicator.flush_before_leaving();
        }
        Ok(grains)
    }
}
