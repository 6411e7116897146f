//! Decides what happens to held calls: the grain is claimed and activated, or they are forwarded.

use std::sync::Arc;

use bytes::Bytes;
use futures_util::future::{BoxFuture, join_all};
use parking_lot::Mutex;

use crate::actor::{ActorPath, AnyRef, SendFault, StopKind};
use crate::base::{limits, time};
use crate::cluster::control::ShardLock;
use crate::cluster::shard_of;
use crate::dispatch::task;
use crate::grain::handoff::coordinator::RETRY;
use crate::grain::handoff::{Coordinator, View};
use crate::grain::proto::{Layout, Request, Response};
use crate::remote::{ControlError, NodeId};

/// A grain's directory entry, with its type erased.
pub(in crate::grain) trait AnyEntry: Send + Sync + 'static {
    fn kind(&self) -> u64;

    fn hash(&self) -> u64;
    fn is_strict(&self) -> bool;
    fn activation(&self) -> Option<AnyRef>;

    /// Keeps a strict grain on this node until the entry is removed.
    fn shard_lock(&self) -> &Mutex<Option<Arc<ShardLock>>>;

    /// Returns `true` if there is an activation that is not stopping.
    fn is_running(&self) -> bool;

    fn key_bytes(&self) -> Vec<u8>;

    fn owner_in(&self, layout: &Layout) -> Option<NodeId> {
        layout.owner_with_hash(self.kind(), self.hash(), || self.key_bytes())
    }

    fn grain_path(&self) -> ActorPath;

    /// Stops the activation, if there is one.
    fn stop(&self, how: StopKind);

    /// Stops the activation for a handoff, keeping its state if the kind migrates.
    fn move_out(&self, how: StopKind);

    /// Gives the activation a turn, in which it terminates if it is stale.
    fn check_fence(&self);

    /// Returns `true` if a caller is waiting for a reply from a durable activation.
    #[cfg(feature = "persistence")]
    fn has_open_replies(&self) -> bool;

    /// Kills the activation without running its stop hook. Its mailbox goes to the next one.
    fn discard(&self);

    fn is_removed(&self) -> bool;

    fn removed(&self) -> BoxFuture<'_, ()>;

    /// Returns the serialized state that waits for the next activation.
    fn state(&self) -> Option<Bytes>;

    fn clear_state(&self);

    /// Activates the grain for its held calls. Returns `false` if they are still held.
    fn activate(self: Arc<Self>, claimed: Option<u64>) -> bool;

    /// Sends the held calls to `owner` and removes the entry. Returns `false` on backpressure.
    fn forward(&self, owner: NodeId) -> bool;

    /// Fails the held calls and removes the entry.
    fn reject(&self, fault: &SendFault);
}

/// An entry whose calls are held. It exists until they are delivered, forwarded or rejected.
pub(super) struct Resolving {
    entry: Arc<dyn AnyEntry>,
    /// Whether another node owned the grain when the first call was held.
    was_foreign: bool,
}

fn is_foreign(coordinator: &Coordinator, entry: &dyn AnyEntry) -> bool {
    entry.owner_in(&coordinator.view().layout) != Some(coordinator.me)
}

/// Starts the task that resolves an entry whose calls are held. Each such entry has exactly one.
pub(in crate::grain) fn resolve(coordinator: &Arc<Coordinator>, entry: Arc<dyn AnyEntry>) {
    let runtime = coordinator.cluster.system().runtime();
    let coordinator = Arc::clone(coordinator);
    let resolving = Arc::new(Resolving {
        was_foreign: is_foreign(&coordinator, &*entry),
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
            tracing::warn!(grain = %entry.grain_path(), "grain handoff timed out; failing held calls");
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
        |held: Arc<Resolving>| held.was_foreign || is_foreign(coordinator, &*held.entry);
    time::poll_until(|| {
        held.retain(|entry| entry.upgrade().is_some_and(must_forward));
        held.is_empty()
    })
    .await;
    if let Some(remote) = coordinator.cluster.remote() {
        remote.flush_forwarded().await;
    }
}

async fn attempt(coordinator: &Coordinator, view: &View, entry: &Arc<dyn AnyEntry>) -> bool {
    let digest = view.layout.digest;
    let kind = entry.kind();
    let key = entry.key_bytes();
    let Some(owner) = entry.owner_in(&view.layout) else {
        entry.reject(&if view.is_withdrawn {
            SendFault::Unreachable("this node has withdrawn, and knows no host of the grain".into())
        } else {
            coordinator.no_host(kind)
        });
        return true;
    };
    if owner == coordinator.me {
        if Arc::clone(entry).activate(None) {
            return true;
        }
        let is_locked = (entry.shard_lock().lock().as_deref()).is_some_and(ShardLock::admits_grain);
        if entry.is_strict() && !is_locked {
            let shard = (kind, shard_of(entry.hash()));
            let hash = entry.hash();
            let Ok(lock) = Box::pin(coordinator.sessions.acquire(shard, hash)).await else {
                entry.reject(&SendFault::NoQuorum);
                return true;
            };
            *entry.shard_lock().lock() = Some(lock);
            if Arc::clone(entry).activate(None) {
                return true;
            }
        }
        let claim = Request::Claim { digest, kind, key };
        let claims = view
            .peers
            .iter()
            .map(|peer| coordinator.request(*peer, &claim));
        let granted = join_all(claims)
            .await
            .iter()
            .all(|reply| *reply == Ok(Response::Done));
        return granted && Arc::clone(entry).activate(Some(view.epoch));
    }
    if let Some(state) = entry
        .state()
        .filter(|_| !view.is_unordered && !view.is_withdrawn)
    {
        let bytes = state.len();
        let state = state.into();
        let transfer = Request::Transfer {
            digest,
            kind,
            key,
            state,
        };
        match coordinator.request(owner, &transfer).await {
            Ok(Response::Done) => {}
            Err(ControlError::TooLarge) => {
                tracing::error!(grain = %entry.grain_path(), bytes, "grain state too large to migrate; raise `message_limit`");
            }
            _ => return false,
        }
        entry.clear_state();
    }
    time::poll_until(|| entry.forward(owner)).await;
    true
}
