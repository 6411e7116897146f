//! Handles the requests of other nodes' grain services.

use std::net::SocketAddr;
use std::sync::Arc;

use crate::actor::{AskFault, InboundCall, StopKind};
use crate::base::{limits, time};
use crate::dispatch::task;
use crate::grain::directory::entry::MigratingState;
use crate::grain::handoff::{Coordinator, View};
use crate::grain::proto::{Request, Response, Status};
use crate::grain::service::Service;
use crate::remote::NodeId;
use crate::wire::KindId;

pub(in crate::grain) fn serve(service: Arc<Service>, from: NodeId, call: InboundCall) {
    let Some(request) = Request::decode(&call.body) else {
        return call.refuse(AskFault::Decode("malformed grain control request".into()));
    };
    match request {
        Request::Probe { status, partition } => drop(task::spawn(async move {
            respond(
                call,
                &probe(service.coordinator(), from, status, partition).await,
            );
        })),
        Request::Claim { digest, kind, key } => drop(task::spawn(async move {
            let claim = claim(&service, from, digest, kind, &key);
            let granted = time::within(limits::GRAIN_HANDOFF_TIMEOUT, claim).await;
            respond(call, &done_if(granted == Some(true)));
        })),
        Request::Transfer {
            digest,
            kind,
            key,
            fields,
            timers,
        } => {
            // The guard keeps a newer view from being reported until the entry exists.
            let view = service.coordinator().view();
            let agrees = view.layout.digest == digest;
            if agrees && let Some(host) = service.any_host(kind) {
                let fields = fields.map(Into::into);
                let timers = timers.into_iter().map(super::timers::from_wire).collect();
                host.receive_state(&key, &MigratingState { fields, timers });
            }
            respond(call, &done_if(agrees));
        }
        Request::Subscribers {
            digest,
            kind,
            key,
            subscriptions,
        } => {
            // As above, no newer view is reported until the subscriptions are registered.
            let view = service.coordinator().view();
            let agrees = view.layout.digest == digest;
            if agrees && let Some(host) = service.any_host(kind) {
                crate::grain::live::receive_moved(&host, &key, &subscriptions);
            }
            respond(call, &done_if(agrees));
        }
        Request::Store => respond(call, &service.describe_store()),
        Request::MigratedTypes => respond(call, &service.describe_migrated_types()),
        Request::MigratedTypesForSuccessor { kinds } => {
            service.add_successor(from, &kinds);
            respond(call, &service.describe_migrated_types());
        }
        Request::MigratedTypesForKey { kind, key } => {
            service.learn_migrated_names(kind, &key);
            respond(call, &service.describe_migrated_types());
        }
        // These two are handled without a task, to keep their order with the sender's calls.
        Request::Stop { kind, key, how } => {
            stop(&service, from, kind, &key, StopKind::from_code(how));
            respond(call, &Response::Done);
        }
        Request::Discard { kind, key } => {
            service.discard(kind, &key);
            respond(call, &Response::Done);
        }
    }
}

fn stop(service: &Service, from: NodeId, kind: KindId, key: &[u8], how: StopKind) {
    let Some(host) = service.any_host(kind) else {
        return;
    };
    host.stop_here(key, how);
    // A host of a stateless worker asks all others itself. Any other node asks only one.
    let view = service.coordinator().view();
    if view.layout.local.contains_key(&kind) && !view.layout.hosts_of(kind).any(|it| it == from) {
        host.router.stop_on_other_hosts(kind, key, how);
    }
}

/// Merges the sender's status and reports this node's. `partition` lists the hosts on the sender's
/// side, if it has served without this node.
async fn probe(
    coordinator: &Coordinator,
    from: NodeId,
    status: Status,
    partition: Option<Vec<(SocketAddr, u64)>>,
) -> Response {
    let (status, discard) = coordinator.update(|roster, now| {
        let keeps = partition.map(|side| {
            let side = side
                .into_iter()
                .map(|(addr, incarnation)| NodeId { addr, incarnation });
            roster.outranks(&side.collect())
        });
        // Both sides may have activated the same grains, so one discards before they are merged.
        if keeps == Some(false) {
            coordinator.discard(roster);
        }
        roster.handle_contact(now, from);
        roster.handle_status(now, from, status);
        (roster.status.clone(), keeps == Some(true))
    });
    let view = coordinator.snapshot();
    let clean = coordinator.progress.borrow().clean_epoch == view.epoch;
    // The digest promises that no call routed by an older view is still on its way to the sender.
    // So such calls must first be queued, and then received.
    coordinator.quiesce().await;
    if !coordinator.flush(from, None).await {
        return Response::Retry;
    }
    Response::Probed {
        status,
        digest: view.layout.digest,
        clean,
        discard,
    }
}

/// Returns `true` once this node has no activation of the grain, and has forwarded its held calls.
async fn claim(service: &Service, from: NodeId, digest: u64, kind: KindId, key: &[u8]) -> bool {
    let coordinator = service.coordinator();
    let view = coordinator.snapshot();
    // In the claimant's layout, this node is not the owner. So `admit` starts no new activation.
    if view.layout.digest != digest {
        return false;
    }
    let release = async {
        // Until a round has agreed, calls that were routed by an older view can still arrive here.
        if coordinator.progress.borrow().agreed_epoch != view.epoch {
            coordinator.barrier().await;
        }
        // An entry is removed only after its activation has ended. One that is created after this
        // lookup meets this view or a later one in `admit`, never an earlier one.
        if let Some(entry) = service.entry(kind, key) {
            entry
                .is_claimed
                .store(true, std::sync::atomic::Ordering::Relaxed);
            entry.move_out(StopKind::Drain);
            entry.removed().await;
        }
        super::subscribers::have_left(service, kind, key).await;
        // The forwarded calls must reach the new owner before it activates the grain.
        coordinator.flush(from, Some((kind, key))).await
    };
    let released = coordinator.during(view.epoch, release).await;
    if released.is_none() {
        // In the newer view, this node may own the grain again. That epoch may have looked for such
        // grains just before this task began the move.
        let entry = service.entry(kind, key);
        super::canceled::limit_drains(coordinator, &coordinator.snapshot(), entry.into_iter());
    }
    let is_granted = released == Some(true);
    debug_assert!(
        !is_granted || has_given_up(service, &view, kind, key),
        "a node grants a claim only after its own activation has ended"
    );
    is_granted
}

/// Returns `false` if `view` is current and places the grain elsewhere, but it is active here.
fn has_given_up(service: &Service, view: &View, kind: KindId, key: &[u8]) -> bool {
    let coordinator = service.coordinator();
    // Each host owns its own activations of a stateless worker.
    let is_misplaced = service.entry(kind, key).is_some_and(|entry| {
        entry.activation().is_some() && entry.owner_in(&view.layout) != Some(coordinator.me)
    });
    // The epoch is compared last, because a newer view can admit the grain again.
    !is_misplaced || coordinator.view().epoch != view.epoch
}

fn done_if(done: bool) -> Response {
    if done {
        Response::Done
    } else {
        Response::Retry
    }
}

fn respond(mut call: InboundCall, response: &Response) {
    if let Some(sink) = call.sink.take() {
        sink.reply(&mut |buffer| {
            buffer.extend_from_slice(&response.encode());
            Ok(())
        });
    }
}
