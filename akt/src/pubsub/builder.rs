//! Configures and starts [`PubSub`].

use std::sync::Arc;
use std::time::Duration;

use futures_core::future::BoxFuture;

use crate::actor::SpawnError;
use crate::base::limits;
use crate::cluster::Cluster;
use crate::cluster::service::Host;
use crate::pubsub::driver::{Config, Driver};
use crate::pubsub::handle::{PubSub, Registered};
use crate::system::Phase;

const NAME: &str = "akt-pubsub";

/// A builder for [`PubSub`].
#[derive(Debug)]
#[must_use = "call `start` to start pub/sub"]
pub struct PubSubBuilder {
    cluster: Cluster,
    config: Config,
}

impl PubSubBuilder {
    pub(super) fn new(cluster: &Cluster) -> Self {
        Self {
            cluster: cluster.unlinked(),
            config: Config {
                timeout: limits::PUBSUB_TIMEOUT,
                queue_limit: limits::PUBSUB_QUEUE_BYTES,
                dedup_window: limits::PUBSUB_DEDUP_WINDOW,
                shared: Vec::new(),
            },
        }
    }

    /// Sets how long `sync` and acknowledged publishes wait. Defaults to 10 seconds.
    pub fn timeout(mut self, timeout: Duration) -> Self {
        self.config.timeout = timeout;
        self
    }

    /// Sets the bytes queued for one node at which further messages to it are dropped. Defaults to
    /// 32 MiB.
    pub fn queue_limit(mut self, bytes: usize) -> Self {
        self.config.queue_limit = bytes;
        self
    }

    /// Sets how many message IDs this node remembers. Defaults to 65,536.
    pub fn dedup_window(mut self, ids: usize) -> Self {
        self.config.dedup_window = ids;
        self
    }

    /// Shares the topics whose names start with `prefix` with the trusted datacenters. Call it once
    /// for each prefix, on every node of every datacenter. It has no effect outside a datacenter.
    pub fn across_datacenters(mut self, prefix: impl Into<String>) -> Self {
        self.config.shared.push(prefix.into());
        self
    }

    /// Starts pub/sub, which runs until the system shuts down.
    ///
    /// Waits up to 30 seconds for the subscriptions of the other members.
    ///
    /// # Errors
    ///
    /// Fails if this node already runs pub/sub or is shutting down.
    pub async fn start(self) -> Result<PubSub, SpawnError> {
        let pubsub = self.start_unhooked().await?;
        pubsub.flush_before_leaving();
        Ok(pubsub)
    }

    /// Starts pub/sub. The caller must then call [`PubSub::flush_before_leaving`].
    // An `async fn` would be compiled again in every crate that awaits it.
    #[inline(never)]
    pub(crate) fn start_unhooked(self) -> BoxFuture<'static, Result<PubSub, SpawnError>> {
        Box::pin(async move {
            let driver = Arc::new(Driver::new(&self.cluster, self.config));
            let host = Host::start(&self.cluster, NAME, Arc::<Driver>::clone(&driver)).await?;
            let system = self.cluster.system();
            system.expose(&driver, Driver::stats);
            // Actors can still publish after the node has left. The hook is refused only if the system
            // is already shutting down.
            let closing = Arc::clone(&driver);
            drop(system.on_shutdown_of_part(Phase::CLOSE, NAME, || closing.flush()));
            if let Err(error) = driver.sync(limits::SERVICE_START_TIMEOUT).await {
                tracing::warn!(%error, "pub/sub started without the subscriptions of some members");
            }
            super::bridge::start(&driver);
            system.insert_extension(Arc::new(Registered {
                driver: Arc::downgrade(&driver),
                host: Arc::downgrade(&host),
            }));
            Ok(PubSub { driver, host })
        })
    }
}

impl PubSub {
    /// Makes a shutdown send the queued messages while the node is still a member. Hooks run in reverse
    /// order, so this must follow the start of the grain service, whose hook leaves the cluster.
    pub(crate) fn flush_before_leaving(&self) {
        let driver = Arc::clone(&self.driver);
        let system = self.driver.cluster.system();
        drop(system.on_shutdown_of_part(Phase::LEAVE, NAME, || driver.flush()));
    }
}
