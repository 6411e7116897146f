//! Sends topics to other datacenters, and distributes what arrives from them.

use std::future::ready;
use std::net::SocketAddr;
use std::sync::Arc;
use std::sync::atomic::Ordering::Relaxed;

use bytes::Bytes;
use futures_util::StreamExt;
use futures_util::stream::FuturesOrdered;
use serde::{Deserialize, Serialize};

use crate::base::join::join_all;
use crate::base::limits;
use crate::cluster::service::bridge::{Bridge, has_prefix};
use crate::cluster::service::framing::Reader;
use crate::dispatch::task;
use crate::pubsub::driver::Driver;
use crate::pubsub::inbound::Receiver;
use crate::pubsub::outbox::{Batch, Outbox};
use crate::pubsub::record::{PUBLISH, Publication};
use crate::pubsub::route::Route;
use crate::remote::{Permissions, Remote, Request};
use crate::wire::stable_id;

const LANE: u64 = stable_id(Relay::NAME);

/// A batch in the format of `record`. An empty one finds out whether a member is a gateway.
#[derive(Default, Serialize, Deserialize)]
struct Relay {
    batch: Bytes,
}

impl Request for Relay {
    const NAME: &'static str = "akt.pubsub.relay";
    const REQUIRES: Permissions = Permissions::REPLICATE;
    /// The acknowledgments, or `None` if the batch is malformed or pub/sub has shut down.
    type Response = Option<Bytes>;

    fn key(&self) -> u64 {
        LANE
    }
}

pub(super) fn start(driver: &Arc<Driver>) {
    let Some(remote) = driver
        .cluster
        .remote()
        .filter(|_| !driver.bridges.is_empty())
    else {
        return;
    };
    let receiving = Arc::clone(driver);
    let sending = Arc::clone(driver);
    let remote = remote.clone();
    remote.handle(move |_, Relay { batch }| ready(distribute(&receiving, Reader(&batch))));
    task::spawn_on(driver.cluster.system().runtime(), async move {
        let mut senders = Vec::new();
        for (bridge, outbox) in &sending.bridges {
            senders.push(send_all(&sending, &remote, bridge, outbox));
        }
        tokio::select! {
            biased;
            _ = join_all(senders) => {}
            _ = sending.cluster.system().terminated() => {}
        }
    });
}

/// Sends each batch once. While there is no gateway, they stay in the outbox.
async fn send_all(driver: &Driver, remote: &Remote, bridge: &Bridge, outbox: &Outbox) {
    loop {
        let (gateway, _) = bridge.connect(remote, &Relay::default()).await;
        let mut in_flight = FuturesOrdered::new();
        let mut is_open = true;
        while is_open || !in_flight.is_empty() {
            let can_send = async {
                outbox.wait_for_batch().await;
                remote.wait_for_capacity(gateway, LANE).await;
            };
            tokio::select! {
                biased;
                Some(has_arrived) = in_flight.next() => is_open &= has_arrived,
                () = can_send, if is_open && in_flight.len() < limits::DATACENTER_BATCHES => {
                    is_open = bridge.reaches(gateway);
                    if is_open && let Some(batch) = outbox.pop() {
                        in_flight.push_back(send(driver, remote, gateway, outbox, batch));
                    }
                }
            }
        }
    }
}

/// Queues the request immediately, which keeps the batches in order.
fn send<'a>(
    driver: &'a Driver,
    remote: &Remote,
    gateway: SocketAddr,
    outbox: &'a Outbox,
    mut batch: Batch,
) -> impl Future<Output = bool> + use<'a> {
    let request = Relay {
        batch: std::mem::take(&mut batch.request).into(),
    };
    let reply = remote.request(gateway, &request);
    async move {
        let reply = reply.await.ok().flatten();
        driver.complete(outbox, batch, reply.as_deref())
    }
}

/// Publishes a batch within this datacenter. It needs no message type unless this node subscribes.
fn distribute(driver: &Driver, mut input: Reader<'_>) -> Option<Bytes> {
    input
        .u8()
        .filter(|tag| *tag == PUBLISH && !driver.is_closed())?;
    let mut acks = Vec::new();
    let mut local = Receiver::default();
    let mut current = None;
    let mut route = Route::default();
    while !input.0.is_empty() {
        let mut publication = Publication::decode(&mut input)?;
        let type_id = publication.type_id;
        let topic = publication.topic;
        let wants_ack = std::mem::take(&mut publication.wants_ack);
        let is_shared = has_prefix(&driver.config.shared, topic);
        if current.replace((type_id, topic)) != Some((type_id, topic)) {
            let members = driver.cluster.members();
            route = Route::new(&driver.directory.lock(), &members, type_id, topic, 0);
        }
        let mut is_complete = is_shared;
        driver.counters.received.fetch_add(1, Relaxed);
        driver
            .counters
            .dropped
            .fetch_add((!is_shared).into(), Relaxed);
        for (_, target, groups) in route.recipients(publication.id).filter(|_| is_shared) {
            publication.groups = groups;
            is_complete &= match &target.outbox {
                None => local.deliver(driver, &publication),
                Some(outbox) => {
                    let is_queued = outbox.push(&publication, None, driver.config.queue_limit);
                    driver
                        .counters
                        .dropped
                        .fetch_add((!is_queued).into(), Relaxed);
                    is_queued
                }
            };
        }
        acks.extend(wants_ack.then_some(u8::from(is_complete)));
    }
    Some(acks.into())
}
