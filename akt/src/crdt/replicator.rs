//! [`Replicator`]: reads and writes replicated data.

use std::fmt;
use std::sync::{Arc, Weak};
use std::time::Duration;

use futures_util::future::join;

use crate::actor::Ctx;
use crate::actor::meter::Measure;
use crate::cluster::Cluster;
use crate::cluster::service::Host;
use crate::crdt::builder::ReplicatorBuilder;
use crate::crdt::driver::{CacheGuard, Driver};
use crate::crdt::error::{CrdtError, SnapshotError};
use crate::crdt::key::Key;
use crate::crdt::proto::replica::Operation;
use crate::crdt::proto::roster::Consistency;
use crate::crdt::proto::state::State;
use crate::crdt::subscription::Subscription;
use crate::crdt::types::{Crdt, Replicated, transact};
use crate::remote::NodeId;
use crate::system::{ActorSystem, SystemExt};

/// A handle to this node's replica. Clones are cheap, and dropping them does not stop it.
///
/// The closures of [`read`](Self::read) and [`update`](Self::update) run while the replica is
/// locked. They must not block or use the replicator.
///
/// # Clients
///
/// On a member that is not [selected](ReplicatorBuilder::role) as a replica, the replicator is a
/// client of the replicas. It has the same methods, but holds only the keys that it has
/// [recently](ReplicatorBuilder::cache_for) used, and does not count toward a [`Consistency`] level.
/// Each operation waits for at least one replica, and a write first reads the key from one.
#[derive(Clone)]
pub struct Replicator {
    pub(super) driver: Arc<Driver>,
    pub(super) host: Arc<Host>,
}

/// Lets actors find the running service. It is weak, because the service holds the system.
pub(super) struct Registered {
    pub(super) driver: Weak<Driver>,
    pub(super) host: Weak<Host>,
}

impl<A> Ctx<A> {
    /// Returns the node's replicator. If it [starts with the node](crate::node::NodeBuilder::replicator),
    /// every hook and handler has it.
    ///
    /// # Errors
    ///
    /// Fails if the node has not started a replicator.
    pub fn replicator(&self) -> Result<Replicator, CrdtError> {
        Replicator::of(&self.system())
    }
}

impl Replicator {
    pub(crate) fn of(system: &ActorSystem) -> Result<Self, CrdtError> {
        let registered = system.extension::<Registered>();
        let registered = registered.ok_or(CrdtError::NotStarted)?;
        let parts = registered.driver.upgrade().zip(registered.host.upgrade());
        let (driver, host) = parts.ok_or(CrdtError::ShutDown)?;
        Ok(Self { driver, host })
    }

    /// Returns a builder. A node can run one replicator.
    ///
    /// A running node may already activate grains. If they use the replicator, start it with
    /// [`NodeBuilder::replicator`](crate::node::NodeBuilder::replicator) instead.
    pub fn builder(cluster: &Cluster) -> ReplicatorBuilder {
        ReplicatorBuilder::new(cluster)
    }

    /// Returns a key's value, after merging the state of as many replicas as `level` requires.
    ///
    /// # Errors
    ///
    /// Fails if the level is not reached, or the key has another type or was deleted.
    pub async fn get<T: Crdt>(
        &self,
        key: &Key<T>,
        level: Consistency,
    ) -> Result<T::Value, CrdtError> {
        self.read(key, level, |value| value.value()).await
    }

    /// Like [`get`](Self::get), but lets `read` look up part of a large value.
    ///
    /// # Errors
    ///
    /// See [`get`](Self::get).
    pub async fn read<T: Crdt, R>(
        &self,
        key: &Key<T>,
        level: Consistency,
        read: impl FnOnce(&Replicated<'_, T>) -> R,
    ) -> Result<R, CrdtError> {
        let _cached = self.driver.retain(key.name());
        self.fetch(key.name(), &key.type_name, self.effective(level))
            .await?;
        self.read_local(key, read)
    }

    pub(super) fn read_local<T: Crdt, R>(
        &self,
        key: &Key<T>,
        read: impl FnOnce(&Replicated<'_, T>) -> R,
    ) -> Result<R, CrdtError> {
        let core = self.driver.core.lock();
        core.admit(Consistency::Local)?;
        let base = core.replica.store.typed(key.name(), &key.type_name)?;
        let read = || transact(key, base, 0, Duration::ZERO, |value| read(value));
        Ok(self.driver.cluster.system().enter(read)?.0)
    }

    /// Applies `update` atomically to the local value, then waits until as many replicas as `level`
    /// requires have it in memory. Returns the closure's result.
    ///
    /// # Errors
    ///
    /// After [`CrdtError::NotReached`] or [`CrdtError::DatacenterNotReached`], the update stays
    /// applied; to wait again, call this with a closure that does nothing. After any other error or
    /// a panic, nothing has changed.
    ///
    /// # Cancellation
    ///
    /// The update is applied when the future is first polled, or on a client once it has read the
    /// key. After that, dropping the future ends only the wait.
    pub async fn update<T: Crdt, R>(
        &self,
        key: &Key<T>,
        level: Consistency,
        update: impl FnOnce(&mut Replicated<'_, T>) -> R,
    ) -> Result<R, CrdtError> {
        let level = self.effective(level);
        let _cached = self.prepare_write(key.name(), &key.type_name).await?;
        let system = self.driver.cluster.system();
        let now = self.driver.now();
        let result = self.driver.with(|core| {
            core.admit(level)?;
            let writer = core.replica.writer(key.name(), now);
            let base = core.replica.store.typed(key.name(), &key.type_name)?;
            let (result, mut delta) = system.enter(|| transact(key, base, writer, now, update))?;
            core.replica.commit(key.name(), &mut delta)?;
            self.driver
                .bridges
                .update(&core.replica, key.name(), &delta);
            Ok::<_, CrdtError>(result)
        })?;
        self.reach(Measure::CRDT_WRITE, Operation::Write, key.name(), level)
            .await?;
        Ok(result)
    }

    /// Deletes a key permanently, overriding concurrent updates. Deleting it again succeeds.
    ///
    /// Using the name again fails with [`CrdtError::Deleted`] while the key is among
    /// the latest [`max_keys`](ReplicatorBuilder::max_keys) that were deleted. After that, an update
    /// creates a new key.
    ///
    /// Reusing the name can lose updates: those of a replica that returns with the old key, until it has
    /// fetched the new one, and all of them if a replica that has not seen the new key deletes it again.
    ///
    /// # Errors
    ///
    /// See [`update`](Self::update).
    pub async fn delete<T: Crdt>(&self, key: &Key<T>, level: Consistency) -> Result<(), CrdtError> {
        let level = self.effective(level);
        let _cached = self.prepare_write(key.name(), &key.type_name).await?;
        let now = self.driver.now();
        self.driver.with(|core| {
            core.admit(level)?;
            match core.replica.store.typed(key.name(), &key.type_name) {
                Ok(_) | Err(CrdtError::Deleted) => {
                    let mut tombstone = State::tombstone();
                    tombstone.deleted_at = u64::try_from(now.as_millis()).unwrap_or(u64::MAX);
                    core.replica.commit(key.name(), &mut tombstone)?;
                    self.driver
                        .bridges
                        .update(&core.replica, key.name(), &tombstone);
                    Ok(())
                }
                Err(error) => Err(error),
            }
        })?;
        self.reach(Measure::CRDT_WRITE, Operation::Write, key.name(), level)
            .await
    }

    fn effective(&self, level: Consistency) -> Consistency {
        match level {
            Consistency::Local if self.driver.is_client => Consistency::AtLeast(1),
            level => level,
        }
    }

    /// Merges the state of as many replicas as `level` requires.
    async fn fetch(
        &self,
        name: &str,
        type_name: &Arc<str>,
        level: Consistency,
    ) -> Result<(), CrdtError> {
        self.driver.with(|core| {
            core.admit(level)?;
            match core.replica.store.typed(name, type_name) {
                // The cached state may be outdated.
                Err(CrdtError::WrongType { .. }) if self.driver.is_client => Ok(()),
                state => state.map(drop),
            }
        })?;
        if self.driver.is_client && level.crosses_datacenters() {
            // Another datacenter can tell that its copy has diverged only if this node has one.
            let read = Operation::Read(name.to_owned(), Consistency::AtLeast(1));
            self.host.refresh();
            self.driver.request(read, self.driver.timeout).await?;
        }
        self.reach(Measure::CRDT_READ, Operation::Read, name, level)
            .await
    }

    /// Gives a client a replica's state of the key, so that the write starts from it.
    async fn prepare_write(
        &self,
        name: &str,
        type_name: &Arc<str>,
    ) -> Result<Option<CacheGuard>, CrdtError> {
        if crate::actor::call::message_context::is_reading() {
            return Err(CrdtError::InRead);
        }
        let Some(cached) = self.driver.retain(name) else {
            return Ok(None);
        };
        match self.fetch(name, type_name, Consistency::AtLeast(1)).await {
            Ok(()) | Err(CrdtError::Deleted) => Ok(Some(cached)),
            Err(CrdtError::NotReached { .. }) => Err(CrdtError::NoReplica),
            Err(error) => Err(error),
        }
    }

    async fn reach(
        &self,
        measure: Measure,
        operation: fn(String, Consistency) -> Operation,
        name: &str,
        level: Consistency,
    ) -> Result<(), CrdtError> {
        let system = self.driver.cluster.system();
        if level == Consistency::Local {
            system.count(measure, "local", 1);
            return Ok(());
        }
        system.count(measure, "coordinated", 1);
        self.host.refresh();
        let operation = operation(name.to_owned(), level);
        let others =
            self.driver
                .reach_others(name, matches!(operation, Operation::Write(..)), level);
        let (local, others) = join(
            self.driver.request(operation, self.driver.timeout),
            Box::pin(others),
        )
        .await;
        local
            .and(others)
            .inspect_err(|_| system.count(Measure::CRDT_QUORUM_FAILURE, "", 1))
    }

    /// Subscribes to a key's local value, starting with the current one if the key exists.
    ///
    /// A client polls a replica at every [interval](ReplicatorBuilder::anti_entropy_interval).
    ///
    /// # Errors
    ///
    /// Fails if the key is invalid or has another type, or the system has shut down.
    pub fn subscribe<T: Crdt>(&self, key: &Key<T>) -> Result<Subscription<T>, CrdtError> {
        Subscription::new(self, key)
    }

    /// Returns `true` if this node is a [client](Self#clients) rather than a replica.
    #[must_use]
    pub fn is_client(&self) -> bool {
        self.driver.is_client
    }

    /// Returns the sorted replicas that count toward a [`Consistency`] level. They include this
    /// node unless it is a client, and replicas that are down but not yet forgotten.
    #[must_use]
    pub fn replicas(&self) -> Vec<NodeId> {
        self.host.refresh();
        let mut nodes: Vec<_> = self.driver.core.lock().replica.roster.nodes().collect();
        nodes.extend((!self.is_client()).then(|| self.driver.cluster.local_node()));
        nodes.sort();
        nodes
    }

    /// Makes this node stop counting a replica that will not return. Returns `false`, and does
    /// nothing, unless the replica is down.
    pub fn forget(&self, node: NodeId) -> bool {
        self.host.refresh();
        self.driver.with(|core| core.replica.forget(node))
    }

    /// Makes this node stop counting all replicas that are down, and returns them. Call it on every node,
    /// or run `akt forget-replicas`, which does that.
    ///
    /// **Those replicas must be stopped.** If they are only cut off, both sides of the partition can reach
    /// [`Majority`](Consistency::Majority). A write that only they have acknowledged is lost.
    pub fn forget_down(&self) -> Vec<NodeId> {
        let mut forgotten = self.replicas();
        forgotten.retain(|node| self.forget(*node));
        forgotten
    }

    /// Saves a snapshot with all earlier updates, and waits until it is on disk.
    ///
    /// # Errors
    ///
    /// Fails if there is no [snapshot file](ReplicatorBuilder::snapshot_file) or writing it fails.
    pub async fn snapshot(&self) -> Result<(), SnapshotError> {
        Arc::clone(&self.driver).save(false).await
    }

    /// Returns this replica's metrics.
    #[must_use]
    pub fn stats(&self) -> ReplicatorStats {
        self.driver.stats()
    }
}

impl Driver {
    pub(super) fn stats(&self) -> ReplicatorStats {
        let replica = &self.core.lock().replica;
        ReplicatorStats {
            keys: replica.store.keys - replica.store.tombstones,
            tombstones: replica.store.tombstones,
            digest: replica.store.digest(0),
            bytes_sent: replica.roster.bytes_sent,
            dropped: replica.roster.dropped,
            diverged: replica.diverged.len(),
        }
    }
}

impl fmt::Debug for Replicator {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "Replicator({})", self.driver.cluster.local_node())
    }
}

/// The metrics of one replica. On a client, they describe the keys that it holds.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[non_exhaustive]
pub struct ReplicatorStats {
    /// The number of keys that are not deleted.
    pub keys: usize,
    /// The number of deleted keys that are still stored.
    pub tombstones: usize,
    /// A hash of all data. It is equal on replicas that have converged.
    pub digest: u64,
    /// The bytes sent to other replicas, excluding the overhead of remoting.
    pub bytes_sent: u64,
    /// The protocol messages that were malformed or did not fit a queue.
    pub dropped: u64,
    /// The number of shared keys that this node has lately refused to merge with another
    /// datacenter's copy, because that would lose data. The log names them.
    pub diverged: usize,
}
