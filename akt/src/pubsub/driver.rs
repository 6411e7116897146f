//! The state that a node's cluster topics share, and the task that sends to each member.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::Ordering::{Acquire, Relaxed, Release};
use std::sync::atomic::{AtomicBool, AtomicU64};
use std::time::Duration;

use bytes::Bytes;
use futures_util::future::BoxFuture;
use parking_lot::Mutex;
use tokio::sync::watch;

use crate::base::{limits, time};
use crate::cluster::Cluster;
use crate::cluster::service::bridge::Bridge;
use crate::cluster::service::framing::Reader;
use crate::cluster::service::{Link, LinkError, Service};
use crate::pattern::topic::relay::Audience;
use crate::pattern::topic::{Published, Topic};
use crate::pubsub::dedup::{MessageId, Window};
use crate::pubsub::directory::Directory;
use crate::pubsub::error::PubSubError;
use crate::pubsub::inbound::{self, AnyNamespace};
use crate::pubsub::outbox::{Batch, Outbox};
use crate::pubsub::record::{ANNOUNCE, PUBLISH};
use crate::remote::NodeId;

#[derive(Debug)]
pub(super) struct Config {
    pub(super) timeout: Duration,
    pub(super) queue_limit: usize,
    pub(super) dedup_window: usize,
    /// The prefixes of the topics that cross datacenters.
    pub(super) shared: Vec<String>,
}

#[derive(Default)]
pub(super) struct Counters {
    pub(super) sent: AtomicU64,
    pub(super) received: AtomicU64,
    pub(super) dropped: AtomicU64,
    pub(super) duplicates: AtomicU64,
}

pub(super) struct Driver {
    pub(super) cluster: Cluster,
    pub(super) config: Config,
    pub(super) counters: Counters,
    pub(super) bridges: Vec<(Bridge, Outbox)>,
    pub(super) namespaces: Mutex<BTreeMap<u64, Arc<dyn AnyNamespace>>>,
    /// Locked after a topic registry, and before an outbox.
    pub(super) directory: Mutex<Directory>,
    version: AtomicU64,
    /// Signals that the directory changed or a request finished.
    progress: watch::Sender<()>,
    /// Held while a message with an ID is delivered, so that another attempt sees the outcome.
    /// Locked before a topic registry.
    delivered: Mutex<Window>,
    is_closed: AtomicBool,
}

impl Driver {
    pub(super) fn new(cluster: &Cluster, config: Config) -> Self {
        let bridges = Bridge::all(cluster, &config.shared).into_iter();
        Self {
            cluster: cluster.clone(),
            bridges: bridges.map(|bridge| (bridge, Outbox::default())).collect(),
            counters: Counters::default(),
            namespaces: Mutex::default(),
            directory: Mutex::new(Directory::new(cluster.local_node())),
            version: AtomicU64::new(1),
            progress: watch::Sender::default(),
            delivered: Mutex::new(Window::new(config.dedup_window)),
            is_closed: AtomicBool::new(false),
            config,
        }
    }

    pub(super) fn is_closed(&self) -> bool {
        self.is_closed.load(Acquire)
    }

    /// Returns a positive number that increases whenever routes may have changed.
    pub(super) fn version(&self) -> u64 {
        self.version.load(Acquire) + self.cluster.version()
    }

    /// Changes the directory and invalidates the routes.
    pub(super) fn update<R>(&self, change: impl FnOnce(&mut Directory) -> R) -> R {
        let mut directory = self.directory.lock();
        self.version.fetch_add(1, Release);
        self.progress.send_replace(());
        change(&mut directory)
    }

    /// Returns `false` if `timeout` elapses before the condition holds.
    async fn wait(&self, timeout: Duration, holds: impl Fn(&Directory) -> bool) -> bool {
        let mut progress = self.progress.subscribe();
        let wait = async {
            while !holds(&self.directory.lock()) {
                let _ = progress.changed().await;
            }
        };
        time::within(timeout, wait).await.is_some()
    }

    pub(super) async fn sync(&self, timeout: Duration) -> Result<(), PubSubError> {
        let revision = self.directory.lock().revision;
        if !self
            .wait(timeout, |directory| directory.lagging(revision).is_empty())
            .await
        {
            return Err(PubSubError::Timeout(
                self.directory.lock().lagging(revision),
            ));
        }
        if self.is_closed() {
            return Err(PubSubError::ShutDown);
        }
        Ok(())
    }

    pub(super) async fn flush(self: Arc<Self>) {
        let is_idle = |directory: &Directory| {
            directory.peers.values().all(|peer| peer.outbox.is_idle())
                && self.bridges.iter().all(|(_, outbox)| outbox.is_idle())
        };
        self.wait(limits::SERVICE_FLUSH_TIMEOUT, is_idle).await;
    }

    /// Delivers a message to this node's subscribers, except to the audiences that have accepted
    /// its ID before. These count as having taken it.
    pub(super) fn deliver<M: Clone + Send + 'static>(
        &self,
        topic: &Topic<M>,
        message: M,
        id: Option<MessageId>,
        groups: &[u64],
    ) -> Published {
        let is_selected = |audience: Audience| audience.is_none_or(|group| groups.contains(&group));
        let published = if let Some(id) = id {
            let mut window = self.delivered.lock();
            let known = window.get(id).to_vec();
            let mut published = topic.deliver(
                message,
                |audience| is_selected(audience) && !known.contains(&audience),
                |audience| window.insert(id, audience),
            );
            if known.into_iter().any(is_selected) {
                self.counters.duplicates.fetch_add(1, Relaxed);
                published.taken += 1;
            }
            published
        } else {
            topic.deliver(message, is_selected, |_| ())
        };
        if published.taken == 0 || published.dropped > 0 {
            self.counters
                .dropped
                .fetch_add(published.dropped.max(1) as u64, Relaxed);
        }
        published
    }

    /// Sends an announcement until the member confirms it or turns out not to run pub/sub.
    async fn announce(&self, link: &mut Link, request: Bytes, revision: u64) {
        loop {
            match link.call(request.clone()).await {
                Ok(_) => return self.directory.lock().confirm(link.node, revision),
                Err(LinkError::Absent) if self.directory.lock().absent(link.node) => return,
                Err(_) => time::sleep(limits::SERVICE_RETRY).await,
            }
        }
    }

    /// Sends a batch once, because a request that failed may still have been delivered.
    async fn send(&self, link: &mut Link, outbox: &Outbox, mut batch: Batch) {
        let reply = link.call(std::mem::take(&mut batch.request).into()).await;
        if !self.complete(outbox, batch, reply.ok().as_deref()) {
            time::sleep(limits::SERVICE_RETRY).await;
        }
    }

    /// Counts queued copies that no node has confirmed.
    fn count_unsent(&self, copies: u64) {
        self.counters.dropped.fetch_add(copies, Relaxed);
        let dropped = self.cluster.system().dropped();
        dropped.add(copies, &|| "pub/sub".to_owned());
    }

    /// Records the outcome of a batch. Returns `true` if there is a reply.
    pub(super) fn complete(&self, outbox: &Outbox, batch: Batch, reply: Option<&[u8]>) -> bool {
        let copies = outbox.finish(batch.messages);
        if reply.is_some() {
            self.counters.sent.fetch_add(copies, Relaxed);
        } else {
            self.count_unsent(copies);
        }
        for (ack, accepted) in batch.acks.into_iter().zip(reply.unwrap_or_default()) {
            // The publisher may have stopped waiting.
            let _ = ack.send(*accepted == 1);
        }
        self.progress.send_replace(());
        reply.is_some()
    }
}

impl Service for Driver {
    fn connect(self: Arc<Self>, mut link: Link, _: bool) -> BoxFuture<'static, ()> {
        let outbox = self.update(|directory| directory.connect(link.node));
        Box::pin(async move {
            loop {
                let announcement = self.directory.lock().poll_announcement(link.node);
                let has_announced = announcement.is_some();
                if let Some((request, revision)) = announcement {
                    self.announce(&mut link, request.into(), revision).await;
                }
                self.progress.send_replace(());
                match outbox.pop() {
                    Some(batch) => self.send(&mut link, &outbox, batch).await,
                    None if has_announced => {}
                    None => outbox.ready.notified().await,
                }
            }
        })
    }

    fn disconnect(&self, node: NodeId) {
        self.update(|directory| self.count_unsent(directory.disconnect(node)));
    }

    fn receive(&self, from: NodeId, request: &[u8]) -> Option<Vec<u8>> {
        let mut input = Reader(request);
        match input.u8()? {
            ANNOUNCE => self
                .update(|directory| directory.receive(from, input))
                .map(|()| Vec::new()),
            PUBLISH => inbound::receive(self, input),
            _ => None,
        }
    }

    fn close(&self) {
        self.is_closed.store(true, Release);
        for (_, outbox) in &self.bridges {
            self.count_unsent(outbox.close());
        }
        let namespaces = std::mem::take(&mut *self.namespaces.lock());
        namespaces.values().for_each(|namespace| namespace.close());
    }
}
