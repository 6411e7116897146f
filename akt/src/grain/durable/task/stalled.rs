//! Remembers the grains that do not commit the claims of their tasks, so that those wait without capacity.
//!
//! The first attempt whose claim takes too long becomes its grain's *probe*, and keeps sending a report. The
//! grain's other attempts on this node send nothing until the probe has ended. Their next claims are
//! *patient*: they keep their capacity for longer, so one grain may have only a few of those.

use std::collections::{BTreeMap, VecDeque};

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
        let mark = self.grains.0.lock().remove(self.key);
        debug_assert!(mark.is_some(), "a stalled grain has one probe");
    }
}

pub(super) struct Recovery(watch::Receiver<()>);

impl Recovery {
    /// Completes when the grain's probe, or one of its patient claims, has ended.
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

/// One grain's patient claims may hold this fraction of a node's capacity.
const PATIENT_SHARE: usize = 4;

/// The patient claims of one task type on this node.
pub(super) struct PatientClaims {
    most_per_grain: usize,
    grains: Mutex<BTreeMap<Vec<u8>, GrainClaims>>,
}

#[derive(Default)]
struct GrainClaims {
    pending: usize,
    /// Dropping one ends the wait of an attempt.
    waiters: VecDeque<watch::Sender<()>>,
}

/// Counts a patient claim until it is dropped.
pub(super) struct PatientClaim<'a> {
    claims: &'a PatientClaims,
    key: &'a [u8],
}

impl PatientClaims {
    pub(super) fn new(node_limit: usize) -> Self {
        Self {
            most_per_grain: node_limit.div_ceil(PATIENT_SHARE),
            grains: Mutex::default(),
        }
    }

    /// If the grain has too many, this returns the wait for one of them to end.
    pub(super) fn add<'a>(&'a self, key: &'a [u8]) -> Result<PatientClaim<'a>, Recovery> {
        let mut grains = self.grains.lock();
        let grain = grains.entry(key.to_vec()).or_default();
        if grain.pending >= self.most_per_grain {
            let (sender, receiver) = watch::channel(());
            grain.waiters.push_back(sender);
            return Err(Recovery(receiver));
        }
        grain.pending += 1;
        Ok(PatientClaim { claims: self, key })
    }
}

impl Drop for PatientClaim<'_> {
    fn drop(&mut self) {
        let mut grains = self.claims.grains.lock();
        let Some(grain) = grains.get_mut(self.key) else {
            return;
        };
        debug_assert!(
            (1..=self.claims.most_per_grain).contains(&grain.pending),
            "a grain has only a few patient claims"
        );
        grain.pending -= 1;
        grain.waiters.pop_front();
        // A woken attempt may go to another node, so the last claim wakes all.
        if grain.pending == 0 {
            grains.remove(self.key);
        }
    }
}
