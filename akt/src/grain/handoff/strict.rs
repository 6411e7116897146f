//! The background work of strict grains and singletons.
//!
//! They are placed and handed off like other grains, a shard at a time. That decides only who
//! asks for a shard. Safety comes from the control log, which grants it to one lease at a time.

use std::sync::Arc;
use std::time::Duration;

use crate::base::time;
use crate::grain::host::AnyHost;
use crate::grain::proto::Status;
use crate::grain::service::Service;

const INTERVAL: Duration = Duration::from_millis(500);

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
    let mut epoch = 0;
    loop {
        let view = coordinator.snapshot();
        let has_moved = std::mem::replace(&mut epoch, view.epoch) != view.epoch;
        if has_moved && view.layout.is_legacy() {
            tracing::error!(
                "strict grains and singletons are unavailable while a node of version 0.1.0 is a member"
            );
        }
        coordinator
            .sessions
            .release_moved(has_moved, |(kind, shard)| {
                view.layout.owner(kind, shard) == Some(coordinator.me)
            });
        if matches!(coordinator.state.lock().roster.status, Status::Ready(_)) {
            service
                .hosts
                .values()
                .cloned()
                .for_each(AnyHost::start_singletons);
        }
        time::within(INTERVAL, coordinator.changed(epoch)).await;
    }
}
