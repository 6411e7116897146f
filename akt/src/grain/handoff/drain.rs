//! Hands off all grains before the node leaves its cluster.

use std::time::Duration;

use crate::actor::StopKind;
use crate::base::join::join_all;
use crate::base::{limits, time};
use crate::grain::client::divert_clients;
use crate::grain::handoff::Coordinator;
use crate::grain::handoff::coordinator::RETRY;
use crate::grain::handoff::round::{move_out, probe_all};
use crate::grain::proto::Status;
use crate::grain::service::Service;
use crate::remote::Remote;
use crate::wire::KindId;

/// How long the last messages of a leaving node may take.
const GRACE: Duration = Duration::from_secs(1);

const KILL_WAIT: Duration = Duration::from_millis(500);

/// The node stays a member meanwhile, so the others can tell a slow drain from a crash.
pub(in crate::grain) async fn drain(service: &Service) {
    time::within(GRACE, service.firing.closed()).await;
    drain_grains(service).await;
    crate::grain::live::announce_moves(service.coordinator().cluster.system()).await;
    service.directory.leave().await;
    // The last host of a kind keeps its lease for the stop hooks.
    if !service.entries().any(|entry| entry.is_strict()) {
        Box::pin(service.coordinator().sessions.close()).await;
    }
}

async fn drain_grains(service: &Service) {
    let coordinator = service.coordinator();
    let kinds = service.kinds();
    if kinds.is_empty() {
        // Clients and other datacenters may be calling through this node.
        let diverted = async {
            divert_clients(coordinator).await;
            time::poll_until(|| !is_relaying(coordinator)).await;
        };
        time::within(limits::GRAIN_DRAIN, diverted).await;
    } else if !coordinator.view().is_unordered && !coordinator.view().is_withdrawn {
        start_draining(service, &kinds).await;
        if hand_off_or_kill(service, &kinds).await {
            return announce(coordinator).await;
        }
    }
    flush(coordinator).await;
    if !kinds.iter().any(|kind| keeps(coordinator, *kind)) {
        coordinator.update(|roster, _| roster.status = Status::Gone);
    }
    announce(coordinator).await;
}

/// Moves placement away from this node. It remains a participant, so new owners still claim from it.
async fn start_draining(service: &Service, kinds: &[KindId]) {
    let coordinator = service.coordinator();
    // Overlapping handoffs can reorder messages, so let the previous one finish.
    let settled = time::poll_until(|| coordinator.view().is_settled());
    let _ = time::within(limits::GRAIN_DRAIN, settled).await;
    let announced = coordinator.hosting.announced();
    coordinator.update(|roster, _| roster.status = Status::Draining(announced));
    time::within(limits::GRAIN_DRAIN, divert_clients(coordinator)).await;
    if kinds.contains(&crate::remote::NAMED) {
        // Afterwards, callers hold their calls instead of sending them here.
        time::within(limits::GRAIN_DRAIN, coordinator.barrier()).await;
        service.directory.leave().await;
    }
}

/// Waits for the handoff, and stops the remaining grains more forcefully after each timeout. Returns
/// `false` if it had to kill them.
async fn hand_off_or_kill(service: &Service, kinds: &[KindId]) -> bool {
    let coordinator = service.coordinator();
    let timeout = coordinator.cluster.system().shutdown_timeout();
    let mut remaining = Vec::new();
    for (limit, then) in [
        (coordinator.hosting.drain_timeout, StopKind::Stop),
        (timeout, StopKind::Kill),
    ] {
        if time::within(limit, hand_off(coordinator, kinds))
            .await
            .is_some()
        {
            return true;
        }
        // A stop hook must not run after the next owner has been told to proceed.
        remaining = move_out(service, &coordinator.snapshot(), then).await;
        tracing::warn!(grains = remaining.len(), action = ?then, "grain drain timed out");
    }
    // A kill takes effect when the handler next awaits, and the new owner must not start before.
    let ended = time::poll_until(|| remaining.iter().all(|entry| entry.activation().is_none()));
    if time::within(KILL_WAIT, ended).await.is_none() {
        tracing::error!(
            "leaving while a grain's handler blocks its thread; it may overlap with its next activation"
        );
    }
    false
}

fn is_relaying(coordinator: &Coordinator) -> bool {
    coordinator
        .cluster
        .remote()
        .is_some_and(Remote::is_relaying)
}

async fn flush(coordinator: &Coordinator) {
    let peers = coordinator.snapshot().peers;
    let flushes = peers.iter().map(|peer| coordinator.flush(*peer, None));
    let _ = time::within(GRACE, join_all(flushes)).await;
}

async fn announce(coordinator: &Coordinator) {
    let _ = time::within(GRACE, probe_all(coordinator, &coordinator.snapshot())).await;
}

/// Waits until all moved grains have stopped and the replies to forwarded calls are relayed. Then
/// the node is gone, unless it keeps a kind.
async fn hand_off(coordinator: &Coordinator, kinds: &[KindId]) {
    loop {
        let view = coordinator.snapshot();
        let is_clean = coordinator.progress.borrow().clean_epoch == view.epoch;
        if is_clean && !is_relaying(coordinator) && !must_outlast_peer(coordinator) {
            flush(coordinator).await;
            // In a newer view, this node may have owned and activated grains again.
            let is_done = coordinator.update(|roster, _| {
                let is_current = coordinator.view().epoch == view.epoch;
                if is_current && !kinds.iter().any(|kind| keeps(coordinator, *kind)) {
                    roster.status = Status::Gone;
                }
                is_current
            });
            if is_done {
                return;
            }
        }
        time::sleep(RETRY).await;
    }
}

/// Returns `true` if this draining node is the last host of `kind` in a cluster that shuts down.
fn keeps(coordinator: &Coordinator, kind: KindId) -> bool {
    let view = coordinator.view();
    !view.is_unordered && view.layout.owner_of_group(kind, 0) == Some(coordinator.me)
}

/// Returns `true` if another node would take over a kind that this node keeps, were it to leave.
fn must_outlast_peer(coordinator: &Coordinator) -> bool {
    let state = coordinator.state.lock();
    let mut others = state.roster.participants();
    others.remove(&coordinator.me);
    let mut kinds = others
        .values()
        .filter_map(|status| status.kinds())
        .flatten();
    kinds.any(|kind| coordinator.hosting.kinds.contains(kind) && keeps(coordinator, *kind))
}
