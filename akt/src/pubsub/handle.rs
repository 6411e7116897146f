//! [`PubSub`]: creates cluster topics and patterns.

use std::any::Any;
use std::fmt;
use std::sync::atomic::Ordering::Relaxed;
use std::sync::{Arc, Weak};

use crate::actor::{Ctx, full_wire_name};
use crate::cluster::Cluster;
use crate::cluster::service::Host;
use crate::pattern::topic::relay::Namespace;
use crate::pattern::topic::{TopicError, TopicPattern};
use crate::pubsub::builder::PubSubBuilder;
use crate::pubsub::driver::Driver;
use crate::pubsub::error::PubSubError;
use crate::pubsub::inbound::AnyNamespace;
use crate::pubsub::record::Interest;
use crate::pubsub::topic::ClusterTopic;
use crate::system::{ActorSystem, SystemExt};
use crate::wire::{Wire, fingerprint, stable_id};

/// A handle to this node's cluster topics. Clones are cheap, and dropping them stops nothing.
///
/// These topics are separate from those of [`ActorSystem::topic`], which stay local.
#[derive(Clone)]
pub struct PubSub {
    pub(super) driver: Arc<Driver>,
    pub(super) host: Arc<Host>,
}

/// Lets actors find the running service. It is weak, because the service holds the system.
pub(super) struct Registered {
    pub(super) driver: Weak<Driver>,
    pub(super) host: Weak<Host>,
}

impl<A> Ctx<A> {
    /// Returns the node's cluster topics. If they [start with the node](crate::node::NodeBuilder::pubsub),
    /// every hook and handler has them.
    ///
    /// # Errors
    ///
    /// Fails if the node has not started pub/sub.
    pub fn pubsub(&self) -> Result<PubSub, PubSubError> {
        PubSub::of(&self.system())
    }
}

impl PubSub {
    pub(crate) fn of(system: &ActorSystem) -> Result<Self, PubSubError> {
        let registered = system.extension::<Registered>();
        let registered = registered.ok_or(PubSubError::NotStarted)?;
        let parts = registered.driver.upgrade().zip(registered.host.upgrade());
        let (driver, host) = parts.ok_or(PubSubError::ShutDown)?;
        Ok(Self { driver, host })
    }

    /// Returns a builder. A node can start pub/sub once.
    ///
    /// A running node may already activate grains. If they use pub/sub, start it with
    /// [`NodeBuilder::pubsub`](crate::node::NodeBuilder::pubsub) instead.
    pub fn builder(cluster: &Cluster) -> PubSubBuilder {
        PubSubBuilder::new(cluster)
    }

    /// Returns the cluster topic with this name and message type. Keep it: it caches its routes.
    ///
    /// # Errors
    ///
    /// Fails if the name is invalid, there are too many topics (65,536 by default),
    /// another message type has the same wire name, or the system has shut down.
    pub fn topic<M: Wire + Clone>(&self, name: &str) -> Result<ClusterTopic<M>, TopicError> {
        let (type_id, namespace) = self.namespace()?;
        ClusterTopic::new(&self.driver, type_id, &namespace, name)
    }

    /// Like [`ActorSystem::topics`](crate::system::ActorSystem::topics), but for cluster topics.
    ///
    /// # Errors
    ///
    /// Fails if the pattern is invalid, or like [`topic`](Self::topic).
    pub fn topics<M: Wire + Clone>(&self, pattern: &str) -> Result<TopicPattern<M>, TopicError> {
        self.namespace()?.1.topics(pattern)
    }

    fn namespace<M: Wire + Clone>(&self) -> Result<(u64, Arc<Namespace<M>>), TopicError> {
        let name = full_wire_name::<M>();
        let type_id = stable_id(&name);
        let mut namespaces = self.driver.namespaces.lock();
        if self.driver.is_closed() {
            return Err(TopicError::ShutDown);
        }
        let namespace = namespaces.entry(type_id).or_insert_with(|| {
            let driver = Arc::downgrade(&self.driver);
            let fingerprint = fingerprint::<M>();
            let observer = Box::new(move |filter, change| {
                if let Some(driver) = driver.upgrade() {
                    let interest = Interest { type_id, filter };
                    driver.update(|directory| directory.change(&interest, fingerprint, change));
                }
            });
            Arc::new(Namespace::<M>::new(self.driver.cluster.system(), observer))
        });
        let namespace: Arc<dyn Any + Send + Sync> = Arc::<dyn AnyNamespace>::clone(namespace);
        let namespace = namespace
            .downcast()
            .map_err(|_| TopicError::WireNameTaken(name))?;
        Ok((type_id, namespace))
    }

    /// Waits until all earlier changes to this node's subscriptions are effective on every live
    /// member that runs pub/sub.
    ///
    /// # Errors
    ///
    /// Fails if a member neither replies nor is marked down within the
    /// [timeout](PubSubBuilder::timeout), or the system has shut down.
    pub async fn sync(&self) -> Result<(), PubSubError> {
        self.host.refresh();
        self.driver.sync(self.driver.config.timeout).await
    }

    /// Returns this node's metrics across all cluster topics.
    #[must_use]
    pub fn stats(&self) -> PubSubStats {
        self.driver.stats()
    }
}

impl Driver {
    pub(super) fn stats(&self) -> PubSubStats {
        let counters = &self.counters;
        PubSubStats {
            sent: counters.sent.load(Relaxed),
            received: counters.received.load(Relaxed),
            dropped: counters.dropped.load(Relaxed),
            duplicates: counters.duplicates.load(Relaxed),
        }
    }
}

impl fmt::Debug for PubSub {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "PubSub({})", self.driver.cluster.local_node())
    }
}

/// The cumulative pub/sub metrics of one node.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[non_exhaustive]
pub struct PubSubStats {
    /// The copies that other nodes have confirmed, one per message and node.
    pub sent: u64,
    /// The messages received from other nodes.
    pub received: u64,
    /// The copies dropped for another node or a local subscriber. Includes copies that may have
    /// arrived, but were unconfirmed when a connection broke.
    pub dropped: u64,
    /// The messages skipped because their ID had been delivered.
    pub duplicates: u64,
}
