//! Ends the activations whose move was canceled, because a newer view returned them to this node.
//!
//! Such an activation cannot resume: it is draining, and its slot holds new calls for the next one.
//! The limits of that drain ended with the epoch, and no later handoff includes the grain.

use std::sync::Arc;

use super::{Coordinator, View, pipes};
use crate::actor::StopKind;
use crate::base::time;
use crate::dispatch::task::{self, TaskHandle};
use crate::grain::directory::entry::Entry;

/// Limits the drains of those `entries` that are moving, although this node owns them in `view`.
pub(super) fn limit_drains(
    coordinator: &Coordinator,
    view: &View,
    entries: impl Iterator<Item = Arc<Entry>>,
) {
    let mut returned = Vec::new();
    let mut draining = Vec::new();
    for entry in entries.filter(|entry| entry.is_moving()) {
        // The flag is cleared before a new activation is stored, so the second check excludes one.
        if entry.owner_in(&view.layout) == Some(coordinator.me)
            && let Some(activation) = entry.activation()
            && entry.is_moving()
        {
            returned.push(entry);
            draining.push(activation);
        }
    }
    if returned.is_empty() {
        return;
    }
    let limiting = task::spawn(pipes::limit(&returned, &coordinator.hosting));
    let limiting = TaskHandle::new(&limiting);
    let timeout = coordinator.hosting.drain_timeout;
    // The task outlives the epoch, so that frequent changes of view cannot postpone the deadline.
    task::spawn(async move {
        let drained = time::poll_until(|| {
            draining.retain(|activation| !activation.is_stopped());
            draining.is_empty()
        });
        time::within(timeout, drained).await;
        drop(limiting);
        for activation in draining {
            activation.stop(StopKind::Stop);
        }
    });
}
