//! Moves the subscriptions to a grain's broadcasts ahead of the grain.
//!
//! They are kept outside of its entry, because they outlive passivation. So a node also waits for them before it
//! grants a claim, or reports that it has handed off its grains.

use crate::base::{limits, time};
use crate::grain::directory::host::Host;
use crate::grain::handoff::coordinator::RETRY;
use crate::grain::proto::{Request, Response};
use crate::grain::service::Service;
use crate::remote::NodeId;
use crate::wire::KindId;

fn other_owner(host: &Host, key: &[u8]) -> Option<NodeId> {
    let owner = host.router.owner(host.kind_id(), key)?;
    (owner != host.router.coordinator.me).then_some(owner)
}

/// Sends a list of subscriptions to the grain's owner. Returns `false` if the view has changed first. After
/// any other failure, the subscribers get a gap.
pub(in crate::grain) async fn transfer_subscribers(
    host: &Host,
    key: &[u8],
    subscriptions: Vec<u8>,
) -> bool {
    let coordinator = &host.router.coordinator;
    let view = coordinator.snapshot();
    let Some(owner) = other_owner(host, key) else {
        return false;
    };
    // The owner does not wait for this node, so the grain may have broadcast there.
    if view.is_unordered || view.is_withdrawn {
        return true;
    }

    let request = Request::Subscribers {
        digest: view.layout.digest,
        kind: host.kind_id(),
        key: key.to_vec(),
        subscriptions,
    };
    let transfer = async {
        coordinator
            .reached(|progress| progress.agreed_epoch == view.epoch)
            .await;
        while coordinator.request(owner, &request).await == Ok(Response::Retry) {
            time::sleep(RETRY).await;
        }
    };
    let transfer = time::within(limits::GRAIN_HANDOFF_TIMEOUT, transfer);
    coordinator.during(view.epoch, transfer).await.is_some()
}

/// Waits until a grain that another node owns has no subscriptions here.
pub(super) async fn have_left(service: &Service, kind: KindId, key: &[u8]) {
    if let Some(host) = service.any_host(kind) {
        time::poll_until(|| !host.live.contains(key)).await;
    }
}

/// Returns `true` if no grain that another node owns has subscriptions here.
pub(super) fn have_all_left(service: &Service) -> bool {
    let kinds = service.kinds();
    let mut hosts = kinds.iter().filter_map(|kind| service.any_host(*kind));
    hosts.all(|host| {
        let keys = host.live.keys();
        keys.iter()
            .all(|key| other_owner(&host, key.as_slice()).is_none())
    })
}
