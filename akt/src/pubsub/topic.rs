//! [`ClusterTopic`]: publishes to the nodes that have subscribers.

use std::cell::Cell;
use std::collections::BTreeMap;
use std::fmt;
use std::ops::Deref;
use std::sync::Arc;
use std::sync::atomic::Ordering::Relaxed;

use arc_swap::{ArcSwap, Guard};
use tokio::sync::oneshot;

use crate::actor::call::message_context::{MessageContext, Scope, request_scope};
use crate::actor::call::origin::Origin;
use crate::actor::call::request_keys::RequestScope;
use crate::base::text::Sanitized;
use crate::base::{limits, time};
use crate::cluster::service::bridge::has_prefix;
use crate::pattern::topic::relay::{Namespace, Relay};
use crate::pattern::topic::{Published, Topic, TopicError};
use crate::pubsub::dedup::MessageId;
use crate::pubsub::driver::Driver;
use crate::pubsub::error::PubSubError;
use crate::pubsub::outbox::Outbox;
use crate::pubsub::record::Publication;
use crate::pubsub::route::Route;
use crate::remote::NodeId;
use crate::wire::{AlignedBuffer, EncodeError, Wire, fingerprint};

/// A [`Topic`] that spans the cluster, returned by [`PubSub::topic`](crate::pubsub::PubSub::topic).
///
/// In the result of [`Topic::publish`], each other node or datacenter counts as one subscriber,
/// which has taken the message once it is queued. [`Topic::stats`] and [`Topic::subscribers`]
/// describe this node.
#[derive(Clone)]
pub struct ClusterTopic<M> {
    topic: Topic<M>,
    publisher: Arc<Publisher>,
}

/// The outcome of an acknowledged publish. The lists are sorted, and can include this node.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct Receipt {
    /// The nodes on which at least one subscriber's mailbox accepted the message.
    pub accepted: Vec<NodeId>,
    /// The nodes that dropped the message or did not reply in time. The latter may still deliver it.
    pub failed: Vec<NodeId>,
    /// The other datacenters whose gateway passed the message on to all nodes with subscribers.
    pub accepted_datacenters: Vec<String>,
    /// The other datacenters that dropped a copy or did not reply in time. The latter may still
    /// deliver the message.
    pub failed_datacenters: Vec<String>,
}

impl<M: Wire + Clone> ClusterTopic<M> {
    pub(super) fn new(
        driver: &Arc<Driver>,
        type_id: u64,
        namespace: &Namespace<M>,
        name: &str,
    ) -> Result<Self, TopicError> {
        let publisher = Arc::new(Publisher {
            driver: Arc::clone(driver),
            type_id,
            fingerprint: fingerprint::<M>(),
            crosses: !driver.bridges.is_empty() && has_prefix(&driver.config.shared, name),
            route: ArcSwap::default(),
        });
        let topic = namespace.topic(name, Some(Arc::<Publisher>::clone(&publisher)))?;
        Ok(Self { topic, publisher })
    }

    /// Publishes a message and waits, up to the [timeout](crate::pubsub::PubSubBuilder::timeout),
    /// for each node with subscribers to acknowledge it.
    ///
    /// # Errors
    ///
    /// Fails if the message cannot be serialized or the system has shut down. For a request to a hand-written HTTP route
    /// that has an idempotency key, it fails with [`NeedsId`](PubSubError::NeedsId) if a subscriber may be durable.
    ///
    /// # Cancellation
    ///
    /// The message is published when the future is first polled. Dropping it ends only the wait.
    pub async fn publish_acked(&self, message: M) -> Result<Receipt, PubSubError> {
        self.acked(message, None).await
    }

    /// Like [`publish_acked`](Self::publish_acked), but safe to retry, also from another node.
    ///
    /// A node that has [recently](crate::pubsub::PubSubBuilder::dedup_window) accepted this ID on
    /// this topic acknowledges the message without delivering it again. It keeps track of each
    /// group separately, so a retry still reaches a group that lacks the message.
    ///
    /// The ID is recorded once any mailbox accepts the message, so a retry can skip a subscriber that was
    /// full. Nodes do not share IDs, so a retry can reach a second member of a group whose nodes have
    /// changed.
    ///
    /// In a hand-written HTTP route, the ID takes the place of the request's idempotency key.
    ///
    /// # Errors
    ///
    /// Fails if the message cannot be serialized or the system has shut down.
    pub async fn publish_with_id(
        &self,
        id: impl AsRef<[u8]>,
        message: M,
    ) -> Result<Receipt, PubSubError> {
        let id = MessageId::new(self.publisher.type_id, self.name(), id.as_ref());
        self.acked(message, Some(id)).await
    }

    async fn acked(&self, message: M, id: Option<MessageId>) -> Result<Receipt, PubSubError> {
        let driver = &self.publisher.driver;
        if crate::actor::call::message_context::is_reading() {
            return Err(PubSubError::InRead);
        }
        if driver.is_closed() {
            return Err(PubSubError::ShutDown);
        }
        if id.is_none() && self.publisher.may_be_refused_in_retry(self.name()) {
            return Err(PubSubError::NeedsId);
        }
        let mut acks = Acks::default();
        {
            let _request = id.is_some().then(without_request_key);
            self.publisher.send(self, message, id, Some(&mut acks))?;
        }
        let deadline = time::later(time::now(), driver.config.timeout);
        let (accepted, failed) = collect(acks.nodes, deadline).await;
        let (accepted_datacenters, failed_datacenters) = collect(acks.datacenters, deadline).await;
        Ok(Receipt {
            accepted,
            failed,
            accepted_datacenters,
            failed_datacenters,
        })
    }

    /// Returns the number of matching subscriptions on each node that has any, without network I/O.
    #[must_use]
    pub fn subscriptions(&self) -> BTreeMap<NodeId, u64> {
        let route = self.publisher.route(self.name());
        route
            .targets
            .iter()
            .map(|(node, target)| (*node, target.subscriptions))
            .collect()
    }
}

impl<M> Deref for ClusterTopic<M> {
    type Target = Topic<M>;

    fn deref(&self) -> &Topic<M> {
        &self.topic
    }
}

impl<M> fmt::Debug for ClusterTopic<M> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "Cluster{:?}", self.topic)
    }
}

thread_local! {
    static BUFFER: Cell<AlignedBuffer> = Cell::default();
}

struct Publisher {
    driver: Arc<Driver>,
    type_id: u64,
    fingerprint: u64,
    /// Whether the topic is sent to other datacenters.
    crosses: bool,
    route: ArcSwap<Route>,
}

/// The acknowledgments that a publisher waits for.
#[derive(Default)]
struct Acks {
    nodes: Vec<(NodeId, oneshot::Receiver<bool>)>,
    datacenters: Vec<(String, oneshot::Receiver<bool>)>,
}

fn expect<T>(acks: &mut Vec<(T, oneshot::Receiver<bool>)>, from: T) -> oneshot::Sender<bool> {
    let (sender, receiver) = oneshot::channel();
    acks.push((from, receiver));
    sender
}

/// Detaches this thread's messages from the key of their HTTP request. Otherwise, a durable subscriber would refuse a
/// message with a new ID because an earlier attempt at the request has published another.
fn without_request_key() -> Option<Scope> {
    let request = match &*request_scope()? {
        RequestScope::Route { log, .. } => RequestScope::Route {
            log: Arc::clone(log),
            keys: None,
        },
        RequestScope::Relayed(_) | RequestScope::Safe => RequestScope::Safe,
    };
    let context = MessageContext::current()?.with_request(request);
    Some(Scope::enter(Some(context)))
}

/// Returns the recipients that accepted the message by the deadline, and the others.
async fn collect<T>(
    acks: Vec<(T, oneshot::Receiver<bool>)>,
    deadline: time::Instant,
) -> (Vec<T>, Vec<T>) {
    let mut accepted = Vec::new();
    let mut failed = Vec::new();
    for (from, ack) in acks {
        match time::within(deadline.saturating_duration_since(time::now()), ack).await {
            Some(Ok(true)) => accepted.push(from),
            _ => failed.push(from),
        }
    }
    (accepted, failed)
}

impl Publisher {
    fn route(&self, name: &str) -> Guard<Arc<Route>> {
        let cached = self.route.load();
        let version = self.driver.version();
        if cached.version == version {
            return cached;
        }
        let members = self.driver.cluster.members();
        let directory = self.driver.directory.lock();
        let route = Arc::new(Route::new(
            &directory,
            &members,
            self.type_id,
            name,
            version,
        ));
        self.route.store(Arc::clone(&route));
        Guard::from_inner(route)
    }

    /// Returns `true` if this thread publishes for an HTTP request, whose retry a durable subscriber would refuse.
    ///
    /// That subscriber cannot tell a new message from a repeat, and it decides only after its mailbox has accepted the
    /// message, so no receipt could report the refusal. The subscribers in other datacenters are unknown here.
    fn may_be_refused_in_retry(&self, name: &str) -> bool {
        let has_key = request_scope().is_some_and(|request| request.attempt().is_some());
        has_key && (self.crosses || self.route(name).may_reach_durable)
    }

    /// Serializes a message if other nodes subscribe. Returns its fingerprint if all of them have
    /// the same schema, and otherwise uses the named encoding.
    fn encode(
        &self,
        message: &impl Wire,
        route: &Route,
        out: &mut AlignedBuffer,
    ) -> Result<Option<u64>, EncodeError> {
        if !self.crosses && route.targets.values().all(|target| target.outbox.is_none()) {
            return Ok(None);
        }
        out.clear();
        out.set_limit(limits::PUBSUB_MESSAGE_BYTES);
        self.driver.cluster.system().enter(|| {
            if !self.crosses
                && route
                    .targets
                    .values()
                    .all(|target| target.fingerprint == self.fingerprint)
            {
                message.encode(out).map(|()| Some(self.fingerprint))
            } else {
                message.encode_named(None, out).map(|()| None)
            }
        })
    }

    fn send<M: Wire + Clone>(
        &self,
        topic: &Topic<M>,
        message: M,
        id: Option<MessageId>,
        mut acks: Option<&mut Acks>,
    ) -> Result<Published, EncodeError> {
        let route = self.route(topic.name());
        let mut buffer = BUFFER.try_with(Cell::take).unwrap_or_default();
        let fingerprint = self.encode(&message, &route, &mut buffer)?;
        let mut taken = 0;
        let mut dropped = 0;
        let mut local = None;
        let mut push = |outbox: &Outbox, groups, ack: Option<oneshot::Sender<bool>>| {
            let publication = Publication {
                wants_ack: ack.is_some(),
                is_from_service: Origin::current() == Origin::Service,
                type_id: self.type_id,
                topic: topic.name(),
                fingerprint,
                id,
                attempt: request_scope().and_then(|request| request.attempt().cloned()),
                groups,
                payload: buffer.as_slice(),
            };
            if outbox.push(&publication, ack, self.driver.config.queue_limit) {
                taken += 1;
            } else {
                dropped += 1;
            }
        };
        for (node, target, groups) in route.recipients(id) {
            let ack = acks.as_mut().map(|acks| expect(&mut acks.nodes, node));
            match &target.outbox {
                Some(outbox) => push(outbox, groups, ack),
                None => local = Some((groups, ack)),
            }
        }
        for (bridge, outbox) in self.driver.bridges.iter().filter(|_| self.crosses) {
            let ack = acks
                .as_mut()
                .map(|acks| expect(&mut acks.datacenters, bridge.datacenter.to_string()));
            push(outbox, Vec::new(), ack);
        }
        if buffer.capacity() <= limits::SERVICE_BATCH_BYTES {
            let _ = BUFFER.try_with(|kept| kept.set(buffer));
        }
        self.count(topic, dropped);
        if let Some((groups, ack)) = local {
            let here = self.driver.deliver(topic, message, id, &groups);
            let _ = ack.map(|ack| ack.send(here.taken > 0));
            taken += here.taken;
            dropped += here.dropped;
        }
        Ok(Published { taken, dropped })
    }

    fn count<M: Wire + Clone>(&self, topic: &Topic<M>, dropped: usize) {
        topic.count_published(dropped);
        if dropped > 0 {
            self.driver
                .counters
                .dropped
                .fetch_add(dropped as u64, Relaxed);
        }
    }
}

impl<M: Wire + Clone> Relay<M> for Publisher {
    fn publish(&self, topic: &Topic<M>, message: M) -> Published {
        self.send(topic, message, None, None)
            .unwrap_or_else(|error| {
                tracing::warn!(?topic, error = %Sanitized(&error), "failed to serialize a published message");
                let dropped = self.route(topic.name()).targets.len();
                self.count(topic, dropped);
                Published { taken: 0, dropped }
            })
    }
}
