//! Remembers the grains that do not commit the claims of their tasks, so that those wait without capacity.
//!
//! The first attempt whose claim takes too long becomes its grain's *probe*, and keeps sending a report. The
//! grain's other attempts on this node send nothing until the probe has ended.

use std::collections::BTreeMap;

use parking_lot::Mutex;
use tokio::sync::watch;

use crate::base::limits::TASK_STALLED_GRAINS;

/// The stalled grains of one task type on this node, by their keys.
#[derive(Default)]
pub(super) struct StalledGrains(Mutex<BTreeMap<Vec<u8>, watch::Sender<()>>>);

/// What an attempt does about its stalled grain.
pub(super) enum Role<'a> {
    Probe(Probe<'a>),
    Follower(Recovery),
}

/// Marks a grain as stalled until it is dropped.
pub(super) struct Probe<'a> {
    grains: &'a StalledGrains,
    key: &'a [u8],
}

impl Drop for Probe<'_> {
    fn drop(&mut self) {
        self.grains.0.lock().remove(self.key);
    }
}

pub(super) struct Recovery(watch::Receiver<()>);

impl Recovery {
    /// Completes when the grain's probe has ended.
    pub(super) async fn wait(mut self) {
        // Nothing is ever sent, so this returns when the sender is dropped.
        let _ = self.0.changed().await;
    }
}

impl StalledGrains {
    /// Returns `None` unless the grain is stalled.
    pub(super) fn recovery(&self, key: &[u8]) -> Option<Recovery> {
        let grains = self.0.lock();
        Some(Recovery(grains.get(key)?.subscribe()))
    }

    /// Marks a grain as stalled. Returns `None` if too many are, which suggests that the store is slow.
    /// Starting further attempts would then only add to its load.
    pub(super) fn add<'a>(&'a self, key: &'a [u8]) -> Option<Role<'a>> {
        let mut grains = self.0.lock();
        if let Some(probe) = grains.get(key) {
            return Some(Role::Follower(Recovery(probe.subscribe())));
        }
        if grains.len() >= TASK_STALLED_GRAINS {
            return None;
        }
        grains.insert(key.to_vec(), watch::Sender::new(()));
        Some(Role::Probe(Probe { grains: self, key }))
    }
}
