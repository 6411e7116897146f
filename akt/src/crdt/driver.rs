//! Connects the protocol to the network, the clock, the snapshot file and waiting callers.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::{Duration, UNIX_EPOCH};

use bytes::Bytes;
use futures_util::future::{BoxFuture, join};
use parking_lot::Mutex;
use tokio::sync::{Notify, oneshot, watch};

use crate::actor::meter::Measure;
use crate::base::join::join_all;
use crate::base::{limits, time};
use crate::cluster::service::{Link, LinkError, Service};
use crate::cluster::{Cluster, Member};
use crate::crdt::bridge::Bridges;
use crate::crdt::error::{CrdtError, SnapshotError};
use crate::crdt::proto::replica::{Event, Operation, Replica};
use crate::crdt::proto::roster::Consistency;
use crate::crdt::snapshot::{SnapshotFile, encode_leaf};
use crate::dispatch::task;
use crate::remote::NodeId;

pub(super) type Selector = Box<dyn Fn(&Member) -> bool + Send + Sync>;

pub(super) struct Driver {
    pub(super) cluster: Cluster,
    pub(super) is_replica: Selector,
    /// Whether this node is outside the selected replicas.
    pub(super) is_client: bool,
    pub(super) timeout: Duration,
    pub(super) core: Mutex<Core>,
    pub(super) bridges: Bridges,
    /// Locked before `core`, and only on blocking threads.
    pub(super) snapshot: Mutex<Option<SnapshotFile>>,
}

pub(super) struct Core {
    pub(super) replica: Replica,
    pub(super) watchers: BTreeMap<String, watch::Sender<()>>,
    waiters: BTreeMap<u64, oneshot::Sender<()>>,
    links: BTreeMap<NodeId, Arc<Notify>>,
    /// The peers that have not accepted everything queued for them.
    sending: BTreeSet<NodeId>,
    is_closed: bool,
}

impl Core {
    pub(super) fn new(replica: Replica) -> Self {
        Self {
            replica,
            watchers: BTreeMap::new(),
            waiters: BTreeMap::new(),
            links: BTreeMap::new(),
            sending: BTreeSet::new(),
            is_closed: false,
        }
    }

    /// Checks that an operation at this level can start.
    pub(super) fn admit(&self, level: Consistency) -> Result<(), CrdtError> {
        if self.is_closed {
            Err(CrdtError::ShutDown)
        } else if level != Consistency::Local && self.waiters.len() >= limits::CRDT_PENDING_REQUESTS
        {
            Err(CrdtError::Overloaded)
        } else {
            Ok(())
        }
    }

    fn poll_chunk(&mut self, node: NodeId) -> Option<Vec<u8>> {
        let chunk = self.replica.roster.poll_chunk(node);
        if chunk.is_none() {
            self.sending.remove(&node);
        }
        chunk
    }

    /// Wakes the tasks that the protocol has output for.
    fn notify(&mut self) {
        for event in self.replica.events.drain(..) {
            match event {
                Event::Changed(name) => {
                    if let Some(watcher) = self.watchers.get(&name) {
                        watcher.send_replace(());
                    }
                }
                Event::Completed(id) => drop(self.waiters.remove(&id)),
                Event::Diverged(key) => tracing::error!(
                    key,
                    "replicated key was written separately in another datacenter and cannot be \
                     merged; both copies are kept; move their values to a new key"
                ),
                Event::UnseenCreationDeleted(key) => tracing::warn!(
                    key,
                    "replicated key was deleted by a node that had not seen its creation; if its \
                     name was reused, the new value is lost; give each key a unique name"
                ),
                Event::UnseenWritesPruned(key) => tracing::warn!(
                    key,
                    "replicated key was pruned while this replica was out of contact; if that lasted \
                     over half of `prune_after`, updates that were made here meanwhile may be lost"
                ),
            }
        }
        for node in self.replica.roster.ready.drain(..) {
            if let Some(link) = self.links.get(&node) {
                self.sending.insert(node);
                link.notify_one();
            }
        }
    }
}

/// Cancels a request when its caller stops waiting.
struct Pending<'a>(&'a Driver, u64);

impl Drop for Pending<'_> {
    fn drop(&mut self) {
        self.0.with(|core| {
            core.waiters.remove(&self.1);
            let _ = core.replica.cancel(self.1);
        });
    }
}

/// Keeps a client from evicting a key.
pub(super) struct CacheGuard(Arc<Driver>, Box<str>);

impl Drop for CacheGuard {
    fn drop(&mut self) {
        let replica = &mut self.0.core.lock().replica;
        if let Some(cache) = &mut replica.cache {
            cache.release(&self.1, &replica.store);
        }
    }
}

impl Driver {
    /// Returns `None` on a replica, which evicts nothing.
    pub(super) fn retain(self: &Arc<Self>, name: &str) -> Option<CacheGuard> {
        if !self.is_client {
            return None;
        }
        self.core.lock().replica.cache.as_mut()?.retain(name);
        Some(CacheGuard(Arc::clone(self), name.into()))
    }

    pub(super) fn now(&self) -> Duration {
        let now = self.cluster.system().wall_time();
        now.duration_since(UNIX_EPOCH).unwrap_or_default()
    }

    pub(super) fn with<R>(&self, step: impl FnOnce(&mut Core) -> R) -> R {
        let mut core = self.core.lock();
        let result = step(&mut core);
        core.notify();
        result
    }

    pub(super) async fn request(
        &self,
        operation: Operation,
        timeout: Duration,
    ) -> Result<(), CrdtError> {
        // The sender is dropped on completion and on shutdown.
        let (waiter, finished) = oneshot::channel();
        let id = self.with(|core| {
            let id = core.replica.request(operation);
            core.waiters.insert(id, waiter);
            id
        });
        let _pending = Pending(self, id);
        time::within(timeout, finished).await;
        self.with(|core| core.replica.cancel(id))
    }

    /// Loads the data of the other replicas and datacenters, reports that, and keeps running the
    /// bridges. A node becomes a gateway only once it has its own datacenter's data.
    pub(super) async fn load_and_bridge(self: &Arc<Self>, loaded: oneshot::Sender<()>) {
        self.load_from_peers().await;
        let load = async {
            self.load_from_datacenters().await;
            drop(loaded);
        };
        join(self.run_bridges(), load).await;
    }

    /// Loads the data of the reachable replicas, one after another so that it is sent only once.
    async fn load_from_peers(&self) {
        let deadline = time::later(time::now(), limits::SERVICE_START_TIMEOUT);
        for node in self.with(|core| core.replica.roster.connected()) {
            let remaining = deadline.saturating_duration_since(time::now());
            if self
                .request(Operation::Sync(node), remaining)
                .await
                .is_err()
            {
                tracing::warn!(%node, "initial replication timed out; continuing in the background");
            }
        }
    }

    /// Waits until the peers have received the queued updates.
    pub(super) async fn flush(self: Arc<Self>) {
        let peers = self.with(|core| core.replica.roster.connected());
        let flush = |node| self.request(Operation::Sync(node), limits::SERVICE_FLUSH_TIMEOUT);
        join_all(peers.into_iter().map(flush)).await;
    }

    /// Refuses further updates, and sends those that were made since the node left the cluster.
    pub(super) async fn finish(self: Arc<Self>) {
        self.core.lock().is_closed = true;
        let sent = async {
            while self.with(|core| !core.sending.is_empty()) || !self.bridges.is_idle() {
                time::sleep(Duration::from_millis(2)).await;
            }
        };
        time::within(limits::SERVICE_FLUSH_TIMEOUT, sent).await;
    }

    pub(super) async fn tick_every(&self, interval: Duration) {
        loop {
            time::sleep(interval).await;
            self.with(|core| {
                core.replica.tick(self.now());
                self.bridges
                    .tick(&core.replica, || self.cluster.system().random());
                if self.is_client {
                    core.watchers
                        .keys()
                        .for_each(|name| core.replica.refresh(name));
                }
            });
            if !self.is_client {
                let system = self.cluster.system();
                system.count(Measure::CRDT_ANTI_ENTROPY_ROUND, "", 1);
            }
        }
    }

    /// Saves a snapshot. The last one also releases the file.
    pub(super) async fn save(self: Arc<Self>, is_last: bool) -> Result<(), SnapshotError> {
        let runtime = self.cluster.system().runtime().clone();
        let saving = task::spawn_blocking_on(&runtime, move || {
            let mut file = self.snapshot.lock();
            let leaf = |leaf| encode_leaf(&self.core.lock().replica.store, leaf);
            let saved = file.as_ref().ok_or(SnapshotError::NotOpen)?.save(leaf);
            file.take_if(|_| is_last);
            saved
        });
        saving.await.unwrap_or(Err(SnapshotError::NotOpen))
    }

    /// Saves a snapshot and logs a failure. Returns `true` on success.
    pub(super) async fn save_or_log(self: Arc<Self>, is_last: bool) -> bool {
        let saved = self.save(is_last).await;
        if let Err(error @ SnapshotError::Io { .. }) = &saved {
            tracing::error!(%error, "failed to save replicated data");
        }
        saved.is_ok()
    }

    pub(super) async fn save_every(self: &Arc<Self>, interval: Duration) {
        let mut saved = None;
        loop {
            time::sleep(interval).await;
            let digest = Some(self.with(|core| core.replica.store.digest(0)));
            if digest != saved && Arc::clone(self).save_or_log(false).await {
                saved = digest;
            }
        }
    }

    /// Sends a chunk until the member accepts it or turns out to run no replicator.
    async fn send(&self, link: &mut Link, chunk: Bytes) {
        let node = link.node;
        loop {
            match link.call(chunk.clone()).await {
                Ok(_) => return self.with(|core| core.replica.roster.confirm(node)),
                Err(LinkError::Absent)
                    if self.with(|core| core.replica.absent(node, self.now())) =>
                {
                    return;
                }
                Err(_) => time::sleep(limits::SERVICE_RETRY).await,
            }
        }
    }
}

impl Service for Driver {
    fn is_client(&self, member: &Member) -> bool {
        !(self.is_replica)(member)
    }

    fn connect(self: Arc<Self>, mut link: Link, is_client: bool) -> BoxFuture<'static, ()> {
        let node = link.node;
        let ready = Arc::new(Notify::new());
        self.with(|core| {
            core.links.insert(node, Arc::clone(&ready));
            if is_client {
                core.replica.connect_client(node);
            } else {
                core.replica.connect(node);
            }
        });
        Box::pin(async move {
            // An empty chunk announces this replicator and finds out whether the member runs one.
            if !(self.is_client && is_client) {
                self.send(&mut link, Bytes::new()).await;
            }
            loop {
                match self.with(|core| core.poll_chunk(node)) {
                    Some(chunk) => self.send(&mut link, chunk.into()).await,
                    None => ready.notified().await,
                }
            }
        })
    }

    fn disconnect(&self, node: NodeId) {
        self.with(|core| {
            core.links.remove(&node);
            core.sending.remove(&node);
            core.replica.disconnect(node, self.now());
        });
    }

    fn left(&self, node: NodeId) {
        self.with(|core| core.replica.left(node));
    }

    fn receive(&self, from: NodeId, chunk: &[u8]) -> Option<Vec<u8>> {
        let system = self.cluster.system();
        system.count(Measure::CRDT_BYTES_RECEIVED, "", chunk.len());
        self.with(|core| {
            if core.links.contains_key(&from) {
                core.replica.receive(from, chunk, self.now());
            } else {
                core.replica.receive_departed(from, chunk)?;
            }
            Some(Vec::new())
        })
    }

    fn close(&self) {
        let mut core = self.core.lock();
        core.is_closed = true;
        core.watchers.clear();
        core.waiters.clear();
    }
}
