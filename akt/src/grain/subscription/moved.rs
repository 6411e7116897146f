//! Activates a subscribed grain on its next owner, so that its start hook can subscribe there.
//!
//! The old owner sends its requests at once, because it may be about to exit. The new owner queues
//! them and limits the rate.

use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use serde::{Deserialize, Serialize};
use tokio::sync::mpsc;

use crate::base::limits::GRAIN_MOVED_SUBSCRIBERS;
use crate::base::time::{self, Instant};
use crate::grain::host::Host;
use crate::grain::pace::Pace;
use crate::grain::service::Service;
use crate::remote::{NodeId, Remote, Request};
use crate::wire::KindId;

/// How long a request waits for this node to learn that it owns the grain.
const VIEW_PATIENCE: Duration = Duration::from_secs(1);

/// How often a request is passed on while the nodes disagree about the owner.
const MAX_HOPS: u8 = 30;

/// Activates a grain without calling it. Versions up to 0.1.1 refuse it.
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
    let (sender, mut queue) = mpsc::channel(GRAIN_MOVED_SUBSCRIBERS);
    remote.handle(move |_, request: Activate| {
        let arrived = time::now();
        if sender.try_send(Queued { request, arrived }).is_err() && !sender.is_closed() {
            tracing::warn!(
                "too many subscribed grains moved here; one stays inactive until it is called"
            );
        }
        std::future::ready(())
    });
    async move {
        let mut pace = Pace::new(service.coordinator().hosting.reactivation_rate);
        while let Some(queued) = queue.recv().await {
            if let Some(host) = service.any_host(queued.request.kind)
                && activate_or_forward(host, queued).await
            {
                pace.wait().await;
            }
        }
    }
}

/// Returns `true` if it activated the grain on this node.
async fn activate_or_forward(host: Arc<Host>, queued: Queued) -> bool {
    let Queued {
        mut request,
        arrived,
    } = queued;
    let router = &host.router;
    let coordinator = &router.coordinator;
    // Counted from the arrival, so that the waits of queued requests do not add up.
    let deadline = time::later(arrived, VIEW_PATIENCE);
    loop {
        let epoch = coordinator.view().epoch;
        let owner = router.owner(request.kind, &request.key);
        if owner == Some(coordinator.me) {
            let is_inactive = host.entry(&request.key).is_none();
            if is_inactive {
                Arc::clone(&host).start(&request.key);
            }
            return is_inactive;
        }
        let left = deadline.saturating_duration_since(time::now());
        if left.is_zero() {
            request.hops = request.hops.saturating_add(1);
            match owner {
                Some(owner) if request.hops <= MAX_HOPS => send(owner, &host, &request),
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
