//! Configures and starts a [`Replicator`].

use std::fmt;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use futures_core::future::BoxFuture;
use parking_lot::Mutex;
use tokio::sync::oneshot;

use crate::base::limits;
use crate::base::rng::Rng;
use crate::cluster::service::Host;
use crate::cluster::service::bridge::Bridge;
use crate::cluster::{Cluster, Member};
use crate::crdt::bridge::Bridges;
use crate::crdt::driver::{Core, Driver, Selector};
use crate::crdt::error::{ReplicatorError, SnapshotError};
use crate::crdt::proto::replica::{Config, Replica};
use crate::crdt::replicator::{Registered, Replicator};
use crate::crdt::snapshot::SnapshotFile;
use crate::dispatch::task;
use crate::system::Phase;

const NAME: &str = "akt-crdt";

/// A builder for a [`Replicator`]. Apart from snapshots, use the same settings on all nodes.
#[must_use = "call `start` to start the replicator"]
pub struct ReplicatorBuilder {
    cluster: Cluster,
    config: Config,
    is_replica: Selector,
    timeout: Duration,
    anti_entropy_interval: Duration,
    cache_for: Duration,
    snapshot_file: Option<PathBuf>,
    snapshot_interval: Duration,
    shared: Vec<String>,
}

impl ReplicatorBuilder {
    pub(super) fn new(cluster: &Cluster) -> Self {
        Self {
            cluster: cluster.unlinked(),
            config: Config {
                min_replicas: 1,
                max_keys: limits::CRDT_KEYS,
                forget_after: limits::CRDT_FORGET_AFTER,
                prune_after: limits::CRDT_PRUNE_AFTER,
            },
            is_replica: Box::new(|_| true),
            timeout: limits::CRDT_TIMEOUT,
            anti_entropy_interval: limits::CRDT_ANTI_ENTROPY_INTERVAL,
            cache_for: limits::CRDT_CACHE_FOR,
            snapshot_file: None,
            snapshot_interval: limits::CRDT_SNAPSHOT_INTERVAL,
            shared: Vec::new(),
        }
    }

    /// Replicates only among the members with this [role](Member::roles). The others are
    /// [clients](Replicator#clients).
    pub fn role(self, role: impl Into<String>) -> Self {
        let role: String = role.into();
        self.replicas(move |member| member.has_role(&role))
    }

    /// Replicates only among the members that `select` accepts. Replaces [`role`](Self::role).
    pub fn replicas(mut self, select: impl Fn(&Member) -> bool + Send + Sync + 'static) -> Self {
        self.is_replica = Box::new(select);
        self
    }

    /// Computes `Majority` and `All` over at least this many replicas, even if fewer are known.
    ///
    /// This keeps the nodes of a newly formed cluster from being a majority of only themselves. The default is 1.
    pub fn min_replicas(mut self, count: usize) -> Self {
        self.config.min_replicas = count;
        self
    }

    /// Sets how long a read or write waits for other replicas. Defaults to 5 seconds.
    pub fn timeout(mut self, timeout: Duration) -> Self {
        self.timeout = timeout;
        self
    }

    /// Sets the time between anti-entropy rounds. Defaults to 1 second.
    pub fn anti_entropy_interval(mut self, interval: Duration) -> Self {
        self.anti_entropy_interval = interval;
        self
    }

    /// Sets how long a replica that is down keeps counting. Defaults to 1 hour.
    pub fn forget_after(mut self, duration: Duration) -> Self {
        self.config.forget_after = duration;
        self
    }

    /// Sets the age at which a writer's metadata may be pruned. Defaults to 7 days.
    ///
    /// Updates made during a partition that lasts more than half as long can be lost.
    ///
    /// A node becomes a new writer at each start, and after a quarter of this time. A replica warns of lost
    /// updates if a key is pruned while it lacks eight or more of its writers, even if it only fell behind.
    pub fn prune_after(mut self, duration: Duration) -> Self {
        self.config.prune_after = duration;
        self
    }

    /// Sets the number of keys at which this node stops creating more, and the number of deleted
    /// keys that it remembers by name. Defaults to 1,048,576.
    ///
    /// A replica can hold a quarter more tombstones, and discards none while another replica is down and
    /// still counts. A discarded key never returns; that takes 32 bytes for each process that created such
    /// keys, and at most as much for each stored key.
    pub fn max_keys(mut self, count: usize) -> Self {
        self.config.max_keys = count;
        self
    }

    /// Sets how long a client keeps a key after its last use. Defaults to 60 seconds.
    pub fn cache_for(mut self, duration: Duration) -> Self {
        self.cache_for = duration;
        self
    }

    /// Loads the data from this file at startup, and saves it periodically and at shutdown. A
    /// client ignores the file.
    pub fn snapshot_file(mut self, path: impl Into<PathBuf>) -> Self {
        self.snapshot_file = Some(path.into());
        self
    }

    /// Sets the time between snapshots. Defaults to 10 seconds.
    pub fn snapshot_interval(mut self, interval: Duration) -> Self {
        self.snapshot_interval = interval;
        self
    }

    /// Shares the keys whose names start with `prefix` with the trusted datacenters. Call it once
    /// for each prefix, on every node of every datacenter. It has no effect outside a datacenter.
    pub fn across_datacenters(mut self, prefix: impl Into<String>) -> Self {
        self.shared.push(prefix.into());
        self
    }

    fn validate(&self) -> Result<(), ReplicatorError> {
        let millisecond = Duration::from_millis(1);
        for (setting, value, min) in [
            ("timeout", self.timeout, millisecond),
            (
                "anti_entropy_interval",
                self.anti_entropy_interval,
                millisecond,
            ),
            ("snapshot_interval", self.snapshot_interval, millisecond),
            (
                "prune_after",
                self.config.prune_after,
                Duration::from_secs(60),
            ),
        ] {
            if value < min {
                return Err(ReplicatorError::InvalidSetting { setting, min });
            }
        }
        Ok(())
    }

    fn is_client(&self) -> bool {
        let members = self.cluster.members();
        let me = self.cluster.local_node();
        !members
            .iter()
            .any(|member| member.node == me && (self.is_replica)(member))
    }

    /// Starts the replicator, which runs until the system shuts down.
    ///
    /// Loads the snapshot, then waits up to 30 seconds for the data of the reachable replicas, and
    /// as long again for the shared keys of the reachable datacenters.
    ///
    /// # Errors
    ///
    /// Fails if a setting is invalid, the snapshot cannot be loaded, or this node already runs a
    /// replicator.
    pub async fn start(self) -> Result<Replicator, ReplicatorError> {
        let replicator = self.start_unhooked().await?;
        replicator.flush_before_leaving();
        Ok(replicator)
    }

    /// Starts the replicator. The caller must then call [`Replicator::flush_before_leaving`].
    // An `async fn` would be compiled again in every crate that awaits it.
    #[inline(never)]
    pub(crate) fn start_unhooked(self) -> BoxFuture<'static, Result<Replicator, ReplicatorError>> {
        Box::pin(async move {
            self.validate()?;
            let system = self.cluster.system();
            let is_client = self.is_client();
            let mut opened = None;
            if let Some(path) = self.snapshot_file.filter(|_| !is_client) {
                let opening =
                    task::spawn_blocking_on(system.runtime(), move || SnapshotFile::open(&path));
                opened = Some(opening.await.unwrap_or(Err(SnapshotError::NotOpen))?);
            }
            let (file, store) = opened.unzip();
            let has_file = file.is_some();
            let mut replica = if is_client {
                Replica::client(self.config, self.cache_for, Rng::from_os())
            } else {
                Replica::new(self.config, store.unwrap_or_default(), Rng::from_os())
            };
            let bridges = Bridges::new(Bridge::all(&self.cluster, &self.shared));
            replica.store.share(self.shared);
            let driver = Arc::new(Driver {
                bridges,
                cluster: self.cluster.clone(),
                is_replica: self.is_replica,
                is_client,
                timeout: self.timeout,
                core: Mutex::new(Core::new(replica)),
                snapshot: Mutex::new(file),
            });
            let host = Host::start(&self.cluster, NAME, Arc::<Driver>::clone(&driver)).await?;
            system.expose(&driver, Driver::stats);

            // A hook is refused only if the system is already shutting down.
            let [closing, saving, running] = [&driver; 3].map(Arc::clone);
            drop(system.on_shutdown_of_part(Phase::CLOSE, NAME, || closing.finish()));
            if has_file {
                drop(system.on_shutdown_of_part(Phase::FLUSH, NAME, || async {
                    saving.save_or_log(true).await;
                }));
            }
            // The sender is dropped once the data is loaded, and on shutdown.
            let (loaded, loading) = oneshot::channel();
            task::spawn_on(system.runtime(), async move {
                tokio::select! {
                    biased;
                    () = running.tick_every(self.anti_entropy_interval) => {}
                    () = running.save_every(self.snapshot_interval), if has_file => {}
                    () = running.load_and_bridge(loaded) => {}
                    _ = running.cluster.system().terminated() => {}
                }
            });
            let _ = loading.await;
            system.insert_extension(Arc::new(Registered {
                driver: Arc::downgrade(&driver),
                host: Arc::downgrade(&host),
            }));
            Ok(Replicator { driver, host })
        })
    }
}

impl Replicator {
    /// Makes a shutdown send the queued updates while the node is still a member. Hooks run in reverse
    /// order, so this must follow the start of the grain service, whose hook leaves the cluster.
    pub(crate) fn flush_before_leaving(&self) {
        let driver = Arc::clone(&self.driver);
        let system = self.driver.cluster.system();
        drop(system.on_shutdown_of_part(Phase::LEAVE, NAME, || driver.flush()));
    }
}

impl fmt::Debug for ReplicatorBuilder {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("ReplicatorBuilder")
            .field("config", &self.config)
            .finish_non_exhaustive()
    }
}
