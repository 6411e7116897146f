//! Activates a subscribed grain on its next owner, so that its start hook can subscribe there.
//!
//! The old owner sends its requests at once, because it may be about to exit. The new owner queues
//! them and limits the rate. Nothing else would call a grain that only listens, so it also repeats an
//! activation that fails. The grains of a crashed node join the same queue.

use std::collections::{BTreeMap, VecDeque};
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use bytes::Bytes;
use futures_util::StreamExt;
use futures_util::future::{join, join_all};
use futures_util::stream::FuturesUnordered;
use parking_lot::Mutex;
use serde::{Deserialize, Serialize};
use tokio::sync::Notify;

use super::{confirm, copies};
use crate::base::backoff::Backoff;
use crate::base::time::{self, Instant};
use crate::grain::directory::entry::Entry;
use crate::grain::directory::host::Host;
use crate::grain::directory::pace::Pace;
use crate::grain::service::Service;
use crate::remote::{NodeId, Remote, Request};
use crate::wire::KindId;

/// How long a request waits for this node to learn that it owns the grain.
const VIEW_PATIENCE: Duration = Duration::from_secs(1);

/// How often a request is passed on while the nodes disagree about the owner.
const MAX_HOPS: u8 = 30;

/// The time between checks of an activation, and so between attempts.
const RETRY: Backoff = Backoff::exponential(Duration::from_millis(100), Duration::from_secs(30));

/// With [`RETRY`], the attempts take about an hour.
const MAX_ATTEMPTS: u32 = 128;

/// Activates a grain without calling it.
#[derive(Serialize, Deserialize)]
struct Activate {
    kind: KindId,
    key: Bytes,
    hops: u8,
}

impl Request for Activate {
    const NAME: &'static str = "akt.grain.activate";
    type Response = ();
}

struct Queued {
    request: Activate,
    arrived: Instant,
    /// The number of activations that have failed on this node.
    failures: u32,
    /// This node has found the grain in its [copy](copies) of the keys, and no other node has asked for it.
    is_adopted: bool,
}

/// The queue of the grains that this node must activate.
///
/// A grain is in it at most once, although each change of the cluster adopts it again. So the number of subscribed
/// grains bounds the queue, and it never has to refuse one.
#[derive(Default)]
pub(super) struct Arrivals {
    queue: Mutex<Queue>,
    pushed: Notify,
}

#[derive(Default)]
struct Queue {
    order: VecDeque<(KindId, Bytes)>,
    requests: BTreeMap<(KindId, Bytes), Queued>,
}

impl Arrivals {
    pub(super) fn adopt(&self, kind: KindId, key: Bytes) {
        self.push(Activate { kind, key, hops: 0 }, true);
    }

    fn push(&self, request: Activate, is_adopted: bool) {
        let grain = (request.kind, request.key.clone());
        let queued = Queued {
            request,
            arrived: time::now(),
            failures: 0,
            is_adopted,
        };
        let mut queue = self.queue.lock();
        match queue.requests.get_mut(&grain) {
            // Another node's request is carried out even if this node's copy lacks the key.
            Some(_) if is_adopted => {}
            Some(earlier) => *earlier = queued,
            None => {
                queue.order.push_back(grain.clone());
                queue.requests.insert(grain, queued);
                self.pushed.notify_one();
            }
        }
    }

    fn pop(&self) -> Option<Queued> {
        let mut queue = self.queue.lock();
        let Some(grain) = queue.order.pop_front() else {
            queue.order.shrink_to_fit();
            return None;
        };
        queue.requests.remove(&grain)
    }

    async fn next(&self) -> Queued {
        loop {
            // Grains that are active already are not paced.
            tokio::task::consume_budget().await;
            if let Some(queued) = self.pop() {
                return queued;
            }
            self.pushed.notified().await;
        }
    }
}

/// Waits until another node owns the grain and it has no entry here.
pub(in crate::grain) async fn new_owner(host: &Host, key: &[u8]) -> NodeId {
    let router = &host.router;
    let coordinator = &router.coordinator;
    loop {
        let epoch = coordinator.view().epoch;
        let owner = router.owner(host.kind_id(), key);
        let Some(owner) = owner.filter(|owner| *owner != coordinator.me) else {
            coordinator.changed(epoch).await;
            continue;
        };
        let Some(entry) = host.entry(key) else {
            return owner;
        };
        coordinator.during(epoch, entry.removed()).await;
    }
}

pub(super) fn activate_on(owner: NodeId, host: &Host, key: &[u8]) {
    let request = Activate {
        kind: host.kind_id(),
        key: Bytes::copy_from_slice(key),
        hops: 0,
    };
    send(owner, host, &request);
}

fn send(owner: NodeId, host: &Host, request: &Activate) {
    if let Some(remote) = host.router.remote() {
        drop(remote.request(owner.addr, request));
    }
}

/// Starts accepting requests, and returns the task that carries them out.
pub(in crate::grain) fn serve(
    remote: &Remote,
    service: Arc<Service>,
) -> impl Future<Output = ()> + Send + use<> {
    let arrivals = Arc::new(Arrivals::default());
    let requested = Arc::downgrade(&arrivals);
    remote.handle(move |_, request: Activate| {
        if let Some(arrivals) = requested.upgrade() {
            arrivals.push(request, false);
        }
        std::future::ready(())
    });
    copies::serve(remote, Arc::downgrade(&service));
    let remote = remote.clone();
    async move {
        let mut copying = Vec::new();
        for host in service.hosts.values() {
            if host.vtable.has_start_hook && !host.is_stateless() {
                copying.push(copies::run(host, &remote, &arrivals));
            }
        }
        join(join_all(copying), activate_queued(&service, &arrivals)).await;
    }
}

async fn activate_queued(service: &Service, arrivals: &Arrivals) {
    let mut pace = Pace::new(service.coordinator().hosting.reactivation_rate);
    let mut starting = FuturesUnordered::new();
    loop {
        let next = tokio::select! {
            biased;
            Some(failed) = starting.next() => failed,
            queued = arrivals.next() => Some(queued),
        };
        if let Some(mut queued) = next
            && let Some(host) = service.any_host(queued.request.kind)
            && (!queued.is_adopted || copies::must_activate(&host, &queued.request.key))
            && is_owned_or_forward(&host, &mut queued).await
            && let Ok(entry) = host.entry_for(&queued.request.key)
        {
            let was_active = entry.is_running();
            drop(host.offer_activation(&entry));
            starting.push(retry_if_failed(entry, queued));
            if !was_active {
                pace.wait().await;
            }
        }
    }
}

/// Follows an activation until it has started. Returns the request if it must be repeated.
async fn retry_if_failed(entry: Arc<Entry>, mut queued: Queued) -> Option<Queued> {
    let has_started = || {
        let activation = entry.activation();
        activation.is_some_and(|actor| actor.is_idle() || actor.processed() > 0)
    };
    loop {
        time::sleep(RETRY.delay(queued.failures, 0)).await;
        if entry.is_removed() {
            break;
        }
        if has_started() {
            confirm(&*entry.host.upgrade()?, &queued.request.key);
            return None;
        }
    }
    if entry.has_stopped.load(Ordering::Relaxed)
        || entry.host.upgrade()?.router.system().is_shutting_down()
    {
        return None;
    }

    queued.failures += 1;
    queued.arrived = time::now();
    if queued.failures == MAX_ATTEMPTS {
        tracing::error!(
            grain = ?entry.grain_path(),
            "a subscribed grain keeps failing to start; it stays inactive until it is called"
        );
        return None;
    }
    if queued.failures == 1 && !entry.is_moving() {
        tracing::warn!(
            grain = ?entry.grain_path(),
            "a subscribed grain did not start on its new node, and misses messages; retrying"
        );
    }
    Some(queued)
}

/// Returns `true` if this node owns the grain. Otherwise, it passes the request on.
async fn is_owned_or_forward(host: &Host, queued: &mut Queued) -> bool {
    let request = &mut queued.request;
    let router = &host.router;
    let coordinator = &router.coordinator;
    // Counted from the arrival, so that the waits of queued requests do not add up.
    let deadline = time::later(queued.arrived, VIEW_PATIENCE);
    loop {
        let epoch = coordinator.view().epoch;
        let owner = router.owner(request.kind, &request.key);
        if owner == Some(coordinator.me) {
            return true;
        }
        let left = deadline.saturating_duration_since(time::now());
        if left.is_zero() {
            request.hops = request.hops.saturating_add(1);
            match owner {
                Some(owner) if request.hops <= MAX_HOPS => send(owner, host, request),
                _ => tracing::warn!(
                    kind = host.name(),
                    "a subscribed grain has no owner; it stays inactive until it is called"
                ),
            }
            return false;
        }
        time::within(left, coordinator.changed(epoch)).await;
    }
}

#[cfg(test)]
mod tests {
    use bytes::Bytes;

    use super::{Activate, Arrivals};
    use crate::wire::KindId;

    #[test]
    fn grain_is_queued_once_and_keeps_its_place_and_its_request() {
        let arrivals = Arrivals::default();
        let key = Bytes::from_static(b"key");
        for round in 0..3 {
            for kind in [3, 1, 2] {
                arrivals.adopt(KindId(kind), key.clone());
            }
            if round == 1 {
                let kind = KindId(1);
                let key = key.clone();
                arrivals.push(Activate { kind, key, hops: 0 }, false);
            }
        }
        let queued = std::iter::from_fn(|| arrivals.pop());
        let queued: Vec<_> = queued
            .map(|it| (it.request.kind.0, it.is_adopted))
            .collect();
        assert_eq!(queued, [(3, true), (1, false), (2, true)]);

        arrivals.adopt(KindId(1), key);
        assert!(arrivals.pop().is_some());
    }
}
