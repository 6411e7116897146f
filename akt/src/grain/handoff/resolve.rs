//! Decides what happens to held calls: the grain is claimed and activated, or they are forwarded.

use std::sync::Arc;

use crate::actor::SendFault;
use crate::base::join::join_all;
use crate::base::{limits, time};
use crate::cluster::control::{Shard, ShardLock};
use crate::dispatch::task;
use crate::grain::directory::entry::Entry;
use crate::grain::handoff::coordinator::RETRY;
use crate::grain::handoff::{Coordinator, View};
use crate::grain::migration::first_grain::compare_with_successors;
use crate::grain::proto::{Request, Response};
use crate::remote::{ControlError, NodeId};

/// An entry whose calls are held. It exists until they are delivered, forwarded or rejected.
pub(super) struct Resolving {
    entry: Arc<Entry>,
    /// Whether another node owned the grain when the first call was held.
    was_foreign: bool,
}

fn is_foreign(coordinator: &Coordinator, entry: &Entry) -> bool {
    entry.owner_in(&coordinator.view().layout) != Some(coordinator.me)
}

/// Starts the task that resolves an entry whose calls are held. Each such entry has exactly one.
pub(in crate::grain) fn resolve(coordinator: &Arc<Coordinator>, entry: Arc<Entry>) {
    let runtime = coordinator.cluster.system().runtime();
    let coordinator = Arc::clone(coordinator);
    let resolving = Arc::new(Resolving {
        was_foreign: is_foreign(&coordinator, &entry),
        entry,
    });
    let slot = coordinator
        .resolving
        .lock()
        .insert(Arc::downgrade(&resolving));
    task::spawn_on(runtime, async move {
        let entry = &resolving.entry;
        let resolved = async {
            loop {
                // After a round, the calls that were routed here by older views are held too.
                let view = coordinator.barrier().await;
                let attempt = attempt(&coordinator, &view, entry);
                match coordinator.during(view.epoch, attempt).await {
                    Some(true) => return,
                    Some(false) => time::sleep(RETRY).await,
                    None => {}
                }
            }
        };
        if time::within(limits::GRAIN_HANDOFF_TIMEOUT, resolved)
            .await
            .is_none()
        {
            tracing::warn!(grain = ?entry.grain_path(), "grain handoff timed out; failing held calls");
            entry.reject(&SendFault::GrainMoving);
        }
        coordinator.resolving.lock().try_remove(slot);
    });
}

/// Waits until the calls received so far for grains of other nodes have reached those nodes.
pub(in crate::grain) async fn flush_forwarded(coordinator: &Coordinator) {
    let mut held: Vec<_> = coordinator
        .resolving
        .lock()
        .iter()
        .map(|(_, entry)| entry.clone())
        .collect();
    // If the grain has returned to this node, later calls may be forwarded here and take precedence.
    let must_forward =
        |held: Arc<Resolving>| held.was_foreign || is_foreign(coordinator, &held.entry);
    time::poll_until(|| {
        held.retain(|entry| entry.upgrade().is_some_and(must_forward));
        held.is_empty()
    })
    .await;
    if let Some(remote) = coordinator.cluster.remote() {
        remote.flush_forwarded().await;
    }
}

/// Resolves the held calls according to `view`. Returns `false` if they are still held.
async fn attempt(coordinator: &Coordinator, view: &View, entry: &Arc<Entry>) -> bool {
    match entry.owner_in(&view.layout) {
        Some(owner) if owner == coordinator.me => activate_here(coordinator, view, entry).await,
        Some(owner) => {
            // The state goes first, so that the forwarded calls do not activate the grain without it.
            if !transfer_state(coordinator, view, entry, owner).await {
                return false;
            }
            time::poll_until(|| entry.forward(owner)).await;
            true
        }
        None if view.is_withdrawn => {
            let reason = "this node has withdrawn, and knows no host of the grain";
            entry.reject(&SendFault::Unreachable(reason.into()));
            true
        }
        None => {
            entry.reject(&coordinator.report_no_host(entry.key.kind().text));
            true
        }
    }
}

/// Obtains what the grain needs to be activated on this node. Each `activate` checks the current
/// view again, so it is safe for `view` to be replaced meanwhile.
async fn activate_here(coordinator: &Coordinator, view: &View, entry: &Arc<Entry>) -> bool {
    let activate = |claimed| Arc::clone(entry).activate(claimed);
    if activate(None) {
        return true;
    }
    if entry.is_new()
        && let Some(kind) = entry.host.upgrade().and_then(|host| host.kind.clone())
        && kind.migration.is_some()
    {
        let key = entry.key_bytes();
        let compared = Box::pin(compare_with_successors(&coordinator.cluster, &kind, &key));
        // The grain's state may have arrived meanwhile.
        if let Err(fault) = compared.await
            && entry.is_new()
        {
            entry.reject(&fault);
            return true;
        }
    }

    let is_locked = || (entry.shard_lock().lock().as_deref()).is_some_and(ShardLock::admits_grain);
    if entry.is_strict() && !is_locked() {
        let shard = Shard::containing(entry.kind(), entry.hash());
        let Ok(lock) = Box::pin(coordinator.sessions.acquire(shard, entry.hash())).await else {
            entry.reject(&SendFault::NoQuorum);
            return true;
        };
        *entry.shard_lock().lock() = Some(lock);
        if activate(None) {
            return true;
        }
    }
    // A peer's grant holds only while this node stays in `view`, so `admit` compares the epoch.
    claim(coordinator, view, entry).await && activate(Some(view.epoch))
}

/// Returns `true` if every other participant has granted the claim. Asking only the previous owner
/// would not do: it may not have received the grain yet, or this node may never have seen its layout.
async fn claim(coordinator: &Coordinator, view: &View, entry: &Entry) -> bool {
    debug_assert_eq!(
        entry.owner_in(&view.layout),
        Some(coordinator.me),
        "only the owner claims a grain"
    );
    let claim = Request::Claim {
        digest: view.layout.digest,
        kind: entry.kind(),
        key: entry.key_bytes(),
    };
    let claims = view
        .peers
        .iter()
        .map(|peer| coordinator.request(*peer, &claim));
    let replies = join_all(claims).await;
    replies.iter().all(|reply| *reply == Ok(Response::Done))
}

/// Sends the grain's migrating state, if it has any. Returns `false` if that must be retried.
async fn transfer_state(
    coordinator: &Coordinator,
    view: &View,
    entry: &Entry,
    owner: NodeId,
) -> bool {
    let is_ordered = !view.is_unordered && !view.is_withdrawn;
    let Some(state) = entry.state().filter(|_| is_ordered) else {
        return true;
    };
    let bytes = state.fields.as_ref().map_or(0, bytes::Bytes::len);
    let transfer = Request::Transfer {
        digest: view.layout.digest,
        kind: entry.kind(),
        key: entry.key_bytes(),
        fields: state.fields.map(Vec::from),
        timers: state
            .timers
            .into_iter()
            .map(super::timers::to_wire)
            .collect(),
    };
    match coordinator.request(owner, &transfer).await {
        Ok(Response::Done) => {}
        Err(ControlError::TooLarge) => {
            tracing::error!(grain = ?entry.grain_path(), bytes, "grain state too large to migrate; raise `message_limit`");
            entry.report_unsent_timers(&entry.take_state().unwrap_or_default().timers);
        }
        _ => return false,
    }
    entry.take_state();
    true
}
