//! The background work of strict grains and singletons.
//!
//! They are placed by shard and handed off like other grains. That decides only which node asks
//! for a lock. Safety comes from the control log, which grants it to one lease at a time.

use std::sync::Arc;
use std::time::Duration;

use crate::base::time;
use crate::grain::directory::host::Host;
use crate::grain::handoff::ViewEpoch;
use crate::grain::proto::Status;
use crate::grain::service::Service;

const INTERVAL: Duration = Duration::from_millis(500);
/// How long a stopping activation can delay the other grains of its shard.
const SPLIT_AFTER: Duration = Duration::from_millis(100);

/// Keeps the node's lease, and stops the actors of each one that is lost.
pub(in crate::grain) async fn keep_lease(service: Arc<Service>) {
    let lost = || {
        service
            .entries()
            .filter(|entry| entry.is_strict())
            .for_each(|entry| entry.check_fence());
        service.directory.check_leases();
    };
    service.coordinator().sessions.run(lost).await;
}

/// Releases the shards that have moved, and activates this node's singletons.
pub(in crate::grain) async fn follow_placement(service: Arc<Service>) {
    let coordinator = service.coordinator();
    coordinator.sessions.start();
    let mut epoch = ViewEpoch::default();
    loop {
        let view = coordinator.snapshot();
        let has_moved = std::mem::replace(&mut epoch, view.epoch) != view.epoch;
        coordinator.sessions.release_moved(has_moved, |shard| {
            view.layout.owner_of_group(shard.kind, shard.number) == Some(coordinator.me)
        });
        if matches!(coordinator.state.lock().roster.status, Status::Ready(_)) {
            service
                .hosts
                .values()
                .cloned()
                .for_each(Host::start_singletons);
        }
        let mut pause = INTERVAL;
        if coordinator.sessions.is_moving() {
            let began = time::now();
            if !has_moved {
                exchange_locks(&service).await;
            }
            // On a node with many grains, the scan takes at most a fifth of the time.
            pause = SPLIT_AFTER.max(began.elapsed() * 4);
        }
        time::within(pause, coordinator.changed(epoch)).await;
    }
}

/// Splits the shards that are slow to leave, and joins those that have arrived.
async fn exchange_locks(service: &Service) {
    for entry in service.entries().filter(|entry| entry.is_strict()) {
        tokio::task::consume_budget().await;
        let is_stopping = !entry.is_running();
        if let Some(lock) = &mut *entry.shard_lock().lock()
            && let Some(next) = lock.exchange(entry.hash(), is_stopping)
        {
            *lock = next;
        }
    }
}
